// Says how a change could lose or double events, one sentence each.
import { isDeepStrictEqual } from 'node:util';
import { inSpace, nameIn, SERVICE_SPACE } from '../../model/space.ts';
import { isSignature } from '../sources/signing/auth-scheme.ts';
import type { Source } from '../sources/source.ts';
import type { SubscriptionState } from '../delivery/deliveries.ts';
import { warningsOf } from '../delivery/filter-warnings.ts';
import { shownAddress } from '../delivery/shown-setup.ts';
import type { SubscriptionConfig } from '../delivery/subscription-file.ts';
import { takesSource, takesSpace } from '../delivery/taken-spaces.ts';
import { asWritten, withoutPlaceholders } from '../delivery/templates/url-template.ts';

/** A start this recent is the way to include the first event of a new source. */
const RECENT_MS = 3_600_000;

const COULD_BE_SECRET = /[^/]{16}/;

const sentences = (texts: readonly (string | false)[]): string[] => texts.filter((text) => text !== false);
const asSentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;

const identityOf = ({ key, ignored, items }: Source) => [key, ignored, items];

const isOpen = (source: Source | undefined): boolean => source?.asksFor === 'nothing' && source.allow === undefined;

/** `before` is the last source under this name, which can have been deleted. */
export function sourceWarnings(next: Source, before: Source | undefined, isNew: boolean): string[] {
  const differs = (partOf: (source: Source) => unknown): boolean =>
    before !== undefined && !isDeepStrictEqual(partOf(before), partOf(next));
  const had = isNew ? 'An earlier source with this name had' : 'Until now it had';
  const allowed = new Set(next.allow?.rules);
  return sentences([
    differs(({ space }) => space) &&
      `${had} another space. Duplicates of saved events are saved again, and the subscriptions of the former space get nothing more from it.`,
    differs(identityOf) &&
      `${had} another dedupKey, ignore or items. Duplicates of saved events are saved again, and a key that different events share loses all but the first.`,
    differs(({ object }) => object?.key) &&
      `${had} another versionOf, or none. New events are not compared with those that were saved under the former rule.`,
    !isNew &&
      next.asksFor !== 'nothing' &&
      differs(({ asksFor, signer }) => [asksFor, signer?.ways]) &&
      'Webhooks are verified in another way. They are rejected unless the sender does the same.',
    !isNew &&
      next.allow !== undefined &&
      (before?.allow?.rules.some((rule) => !allowed.has(rule)) ?? true) &&
      'Webhooks from IP addresses that are not in "allow" are rejected, and cannot be recovered.',
    before?.clients !== undefined &&
      next.asksFor === 'api-key' &&
      next.clients === undefined &&
      'Every client with the scope items:write can post to it, because it names no "clients" any more.',
    isOpen(next) &&
      (isNew || !isOpen(before)) &&
      'Anybody who knows the URL can post events, and can make a real one a duplicate.',
    before?.holds === true &&
      !next.holds &&
      'Its webhooks are no longer held while Redis is down. They are lost unless the sender retries.',
    before?.keepsRejected === true &&
      !next.keepsRejected &&
      'Webhooks with a wrong signature are no longer kept, so they cannot be accepted later.',
    ...next.warnings.map(asSentence),
  ]);
}

export type Delivering = { readonly subscription: SubscriptionConfig; readonly address: URL | null };
type Surroundings = {
  /** Null if the store has no position under this name. */
  readonly state: SubscriptionState | null;
  readonly others: readonly Delivering[];
  readonly sources: readonly Source[];
  /** See `warningsOf`. */
  readonly senders: readonly string[];
  readonly nowMs: number;
};

/** `before` is undefined for a new subscription. */
export function subscriptionWarnings(next: Delivering, before: Delivering | undefined, around: Surroundings): string[] {
  return [
    ...(before === undefined
      ? startWarnings(next.subscription, around)
      : changeWarnings(next.subscription, before.subscription)),
    ...endpointWarnings(next, before, around),
    ...warningsOf(next.subscription, around.senders).map((text) => `In ${text}.`),
  ];
}

function startWarnings({ from }: SubscriptionConfig, { state, nowMs }: Surroundings): string[] {
  if (state !== null)
    return ['This name has been in use. The subscription continues where that one stopped, and "from" has no effect.'];
  const timeMs = typeof from === 'object' && 'timeMs' in from ? from.timeMs : nowMs;
  return sentences([
    (from === 'beginning' || timeMs < nowMs - RECENT_MS) &&
      'It also gets events that are already saved. A handler that has had them gets them a second time.',
    timeMs > nowMs + RECENT_MS && '"from" is in the future. It may skip the events that are saved until then.',
  ]);
}

/** Undefined for all. */
const spacesOf = ({ space = '', spaces = [space] }: SubscriptionConfig) => (spaces === 'all' ? undefined : spaces);

/** Whether `wide` certainly takes every item that `narrow` takes. */
function covers(wide: SubscriptionConfig, narrow: SubscriptionConfig): boolean {
  const hasSources = wide.sources === undefined || narrow.sources?.every((one) => wide.sources?.includes(one)) === true;
  const isImplied = ({ text, choices }: SubscriptionConfig['where'][number]): boolean =>
    narrow.where.some(
      (other) => other.text === text && other.choices.every((one) => choices.some((my) => isDeepStrictEqual(my, one))),
    );
  const hasSpaces = spacesOf(narrow)?.every((one) => takesSpace(wide, one)) ?? wide.spaces === 'all';
  return hasSpaces && hasSources && wide.where.every(isImplied);
}

function changeWarnings(next: SubscriptionConfig, before: SubscriptionConfig): string[] {
  return sentences([
    !covers(next, before) &&
      'The filter becomes narrower. Events that it leaves out are skipped, also saved ones that it has not looked at yet.',
    !covers(before, next) &&
      'The filter becomes wider. Events that it has left out so far do not come by themselves; a replay brings them, and sends the others again.',
    !isDeepStrictEqual(next.from, before.from) &&
      '"from" counts only for a new subscription. This one continues where it is; a replay moves it.',
    next.orderKey !== before.orderKey &&
      'The order key changes. Events that already wait keep the former one, so newer events can overtake them.',
    before.push !== undefined &&
      next.push === undefined &&
      'Nothing is pushed any more, and the secrets of the push are discarded. Events wait until a worker pulls them.',
    before.push === undefined && next.push !== undefined && 'Workers that pull this subscription get no more events.',
    before.push !== undefined &&
      next.push !== undefined &&
      (before.push.as !== next.push.as || (before.push.body === undefined) !== (next.push.body === undefined)) &&
      'The endpoint gets requests of another form, also for the events that wait.',
  ]);
}

/** Whether both can take the items of one source. */
function overlap(one: SubscriptionConfig, other: SubscriptionConfig): boolean {
  const spaces = spacesOf(one) ?? spacesOf(other) ?? [''];
  const names = other.sources?.map(nameIn);
  return (
    spaces.some((space) => takesSpace(one, space) && takesSpace(other, space)) &&
    (one.sources?.some((source) => names?.includes(nameIn(source)) !== false) ?? true)
  );
}

function endpointWarnings({ subscription, address }: Delivering, before: Delivering | undefined, around: Surroundings) {
  const { push } = subscription;
  if (push === undefined || address === null) return [];
  const isNewAddress = address.href !== before?.address?.href;
  const twins = around.others.filter(
    (other) => other.address?.href === address.href && overlap(subscription, other.subscription),
  );
  const withPasswords = around.sources.filter(
    (source) =>
      takesSource(subscription, inSpace(source.space, source.name)) &&
      source.signer?.ways.some((way) => !isSignature(way)) === true,
  );
  const accepted = push.accept.filter(
    (status) => status >= 300 && before?.subscription.push?.accept.includes(status) !== true,
  );
  return sentences([
    isNewAddress &&
      Boolean(before?.address) &&
      'Events that wait go to the new URL. Those that were delivered are not sent again.',
    isNewAddress &&
      twins.length > 0 &&
      `The same URL gets the events of ${twins.map((twin) => twin.subscription.name).join(', ')}, so it can get an event twice.`,
    isNewAddress &&
      push.url !== undefined &&
      COULD_BE_SECRET.test(withoutPlaceholders(address.pathname)) &&
      !shownAddress(address).includes(asWritten(address.pathname)) &&
      'The url is stored and shown in the clear. If it contains a secret, leave it out and set it among the secrets.',
    push.as === 'original' &&
      (isNewAddress || before?.subscription.push?.as !== 'original') &&
      withPasswords.length > 0 &&
      `The endpoint can learn the tokens and passwords of ${withPasswords.map(({ name }) => name).join(', ')}.`,
    accepted.length > 0 && `An event that gets ${accepted.join(' or ')} counts as delivered, and is not tried again.`,
  ]);
}

export function subscriptionDeletionWarnings(
  subscription: SubscriptionConfig | undefined,
  state: SubscriptionState | null,
): string[] {
  const { unread = 0, leased = 0, waiting = 0, parked = 0 } = state ?? {};
  const open = unread + leased + waiting + parked;
  return sentences([
    open > 0 &&
      `Up to ${open} ${open === 1 ? 'event is' : 'events are'} not delivered yet (${parked} parked), and never will be. The events themselves stay saved.`,
    subscription?.space === SERVICE_SPACE &&
      'Whoever gets the notices of the service through it is no longer notified of problems.',
    'Its position is deleted. A new subscription with this name starts from scratch; to stop only for a while, pause it.',
  ]);
}
