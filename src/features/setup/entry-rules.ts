// What a changed entry must meet besides its schema, because of the other entries and the operator's settings.
import { doubtsAbout } from '../../lib/json-file/file-findings.ts';
import { inSpace, MANY_SPACES } from '../../model/space.ts';
import { exposedSecretsOf, withForgeryGuard } from '../sources/response-secrets.ts';
import { MAX_SOURCES } from '../sources/source-schema.ts';
import type { Source } from '../sources/source.ts';
import type { Deliveries } from '../delivery/deliveries.ts';
import { expiryWarnings } from '../delivery/expiry.ts';
import { hasSecretPath } from '../delivery/secret-path.ts';
import { type SubscriptionConfig, MAX_SUBSCRIPTIONS } from '../delivery/subscription-file.ts';
import { addressOf } from './definition.ts';
import type { KnownSetup } from './known-setup.ts';
import type { OpenEntry } from './open-entry.ts';
import { whyNotAllowed } from './push-targets.ts';
import { invalid } from './refusal.ts';
import { type Definition, fieldOf, type Kind, NO_SECRETS } from './stored-entry.ts';
import { type Delivering, sourceWarnings, subscriptionWarnings } from './warnings.ts';

export type Surroundings = {
  readonly known: KnownSetup;
  /** The entries of a file as they are written, by name. */
  readonly inFile: (kind: Kind) => ReadonlyMap<string, Definition>;
  /** Those in force, from both origins. */
  readonly sources: () => ReadonlyMap<string, Source>;
  readonly subscriptionConfigs: () => ReadonlyMap<string, SubscriptionConfig>;
  /** The clients of the API keys, with their spaces. */
  readonly clients: () => ReadonlySet<string>;
  /** See `warningsOf`. */
  readonly senders: () => readonly string[];
  readonly deliveries: Pick<Deliveries, 'supportsOrderKeys' | 'spaces' | 'state' | 'create' | 'remove'>;
  readonly pushTargets: readonly string[];
  readonly contentRetentionMs: number | null;
};

const LIMITS = { sources: MAX_SOURCES, subscriptions: MAX_SUBSCRIPTIONS };
/** Of all stored entries with their secrets. Every instance reads them all after each change. */
export const MAX_STORED_LENGTH = 4_194_304;

/** Returns the warnings. `former` is the last source under this name. Throws `SetupRefusal` and `ServiceFailure`. */
export async function judge(next: OpenEntry, former: Source | undefined, around: Surroundings): Promise<string[]> {
  const { action, entry } = next.record;
  // As in a file, but not again when only the secrets change.
  const doubts = action === 'secrets' ? [] : doubtsAbout({ path: '', texts: new Map([['', JSON.stringify(entry)]]) });
  return [
    ...doubts.map(({ message }) => `${message.replace(/^(.*?): /, 'The field $1 ')}.`),
    ...(await applyRules(next, former, around)),
    ...(action === 'secrets' ? [] : expiryWarningsOf(next, around)),
  ];
}

function expiryWarningsOf({ source, subscription }: OpenEntry, around: Surroundings): string[] {
  if (subscription !== undefined)
    return expiryWarnings(subscription, around.sources().values(), around.contentRetentionMs);
  return source === undefined
    ? []
    : [...around.subscriptionConfigs().values()].flatMap((one) => expiryWarnings(one, [source], null));
}

async function applyRules(next: OpenEntry, former: Source | undefined, around: Surroundings): Promise<string[]> {
  const { record, source, subscription } = next;
  const { kind, name } = record;
  const present = around.known.find(kind, name);
  const stored = around.known.entries.filter((one) => one.record.kind === kind).map((one) => one.record.name);
  const isNew = present === undefined && !around.inFile(kind).has(name);
  if (isNew && new Set([...stored, ...around.inFile(kind).keys()]).size >= LIMITS[kind])
    throw invalid('', `there can be at most ${LIMITS[kind]} ${kind}; delete one first`);
  checkTotalLength(next, around);
  checkSharedSecrets(next, around);
  if (source !== undefined) {
    checkSource(source, around);
    return sourceWarnings(source, former, isNew);
  }
  if (subscription === undefined) return [];
  const address = addressOf(record.entry, next.secrets ?? NO_SECRETS);
  const refusal = address && whyNotAllowed(address, around.pushTargets);
  if (refusal !== null) throw invalid(subscription.push?.url === undefined ? '/url' : '/push/url', refusal);
  const url = subscription.push?.url;
  // One that is stored in the clear already must not prevent other changes.
  if (url !== undefined && hasSecretPath(url) && url.href !== present?.subscription?.push?.url?.href)
    throw invalid('/push/url', 'has a secret in its path; leave url out, and set such a URL among the secrets');
  const ofToken = subscription.push?.oauth2 && whyNotAllowed(subscription.push.oauth2.url, around.pushTargets);
  if (ofToken) throw invalid('/push/oauth2/url', ofToken);
  const space = (await around.deliveries.spaces()).get(name);
  if (space !== undefined && space !== (subscription.space ?? ''))
    throw invalid(
      [space, subscription.space].includes(MANY_SPACES) ? '/spaces' : '/space',
      'cannot change, because the waiting and parked items belong to it; choose another name',
    );
  const delivering = (one: SubscriptionConfig): Delivering => ({
    subscription: one,
    address: one.push?.url ?? URL.parse(around.known.find(kind, one.name)?.secrets?.url ?? ''),
  });
  // That of a file, if there is one.
  const inForce = around.subscriptionConfigs().get(name) ?? present?.subscription;
  return subscriptionWarnings({ subscription, address }, inForce && delivering(inForce), {
    state: space === undefined ? null : await around.deliveries.state(name),
    others: [...around.subscriptionConfigs().values()].filter((one) => one.name !== name).map(delivering),
    sources: [...around.sources().values()],
    senders: around.senders(),
    nowMs: record.atMs,
  });
}

/** A change that takes no more room is always allowed. */
function checkTotalLength({ record }: OpenEntry, { known }: Surroundings): void {
  const lengthOf = (one: OpenEntry | undefined): number =>
    (one && known.snapshot.records[fieldOf(one.record)]?.length) ?? 0;
  const growth = JSON.stringify(record).length - lengthOf(known.find(record.kind, record.name));
  if (growth > 0 && known.entries.reduce((sum, one) => sum + lengthOf(one), growth) > MAX_STORED_LENGTH)
    throw invalid(
      '',
      `all stored sources and subscriptions can have at most ${MAX_STORED_LENGTH} characters together; shorten or delete one first`,
    );
}

function checkSource(source: Source, { clients, sources }: Surroundings): void {
  if (clients().has(inSpace(source.space, source.name)))
    throw invalid('', 'an API client has this name, and would share its deduplication keys; choose another name');
  const all = [source, ...[...sources().values()].filter(({ name }) => name !== source.name)];
  const exposed = exposedSecretsOf(all);
  for (const one of all) {
    withForgeryGuard(one, exposed, (_field, mistake) => {
      throw invalid('', `the source ${one.name}: ${mistake}`);
    });
  }
}

/** Sources can share a secret. A push shares its own with nobody. */
function checkSharedSecrets({ record, secrets }: OpenEntry, { known, sources }: Surroundings): void {
  const ofPushes = known.entries
    .filter((one) => one.record.kind === 'subscriptions' && one !== known.find(record.kind, record.name))
    .map((one) => [`the subscription ${one.record.name}`, one.secrets?.secrets] as const);
  const ofSources = [...sources().values()].map(({ name, signer }) => [`the source ${name}`, signer?.secrets] as const);
  const [owner] =
    [...ofPushes, ...(record.kind === 'sources' ? [] : ofSources)].find(([, theirs]) =>
      theirs?.some((secret) => secrets?.secrets.includes(secret)),
    ) ?? [];
  if (owner !== undefined)
    throw invalid('/secrets', `${owner} has the same secret; who can check a signature can forge it`);
}
