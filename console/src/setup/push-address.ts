// Saves a subscription together with the address of its push. An address with a secret in it is stored as a secret.
import type { EntryDefinition, ItemsClient, SetupCall, SetupEntry, SetupResult } from '../../../client/index.ts';
import { hasSecretPath } from '../../../src/features/delivery/secret-path.ts';
import type { Apply } from './apply.ts';
import { withValue } from './draft.ts';

const PLACEHOLDERS = /\{(?:id|source|link|body|(?:createdAt|nowMs)(?:\|[^{}]+)?|(?:body|header|query):[^{}]+)\}/g;

/** A password, a query with more than placeholders, or the URL of a chat. Only its owner can tell a secret in another path. */
export function mayHaveSecret(address: string): boolean {
  const url = URL.parse(address.replaceAll(PLACEHOLDERS, '{}'));
  if (url === null) return false;
  return (
    hasSecretPath(url) || url.username + url.password + url.search.replaceAll(/[?&][^&=]+=\{\}(?=&|$)/g, '') !== ''
  );
}

/** For a trial: the host and the placeholders of a URL, whose rest is a secret. Undefined if it is no URL. */
export function withoutSecret(address: string): string | undefined {
  if (!/^https?:/.test(address)) return undefined;
  const origin = URL.parse(address.replaceAll(PLACEHOLDERS, '{}'))?.origin;
  const used = address.match(PLACEHOLDERS);
  return origin && (used === null ? origin : `${origin}/?values=${used.join()}`);
}

export const NEW_URL_HINT = 'After a change, waiting events go to the new URL, and delivered ones are not sent again.';

/** People leave out the protocol, and copy quotes or invisible characters along. */
export function withProtocol(typed: string): string {
  const address = typed
    .replaceAll(/\p{Cf}/gu, '')
    .trim()
    .replace(/^["'`“‘<](.*)["'`”’>][,;]?$/, '$1');
  if (address === '' || address.includes('://')) return address;
  return `${/^(?:localhost|[\d.]+|\[::1\])(?:[:/]|$)/.test(address) ? 'http' : 'https'}://${address}`;
}

type SubscriptionDraft = {
  readonly name: string;
  readonly entry: EntryDefinition;
  /** Null for a new one. */
  readonly stored: SetupEntry | null;
  /** Replaces `push.url`. */
  readonly secretAddress: string | null;
};

/** Its warnings came with the first change. */
const UNASKED = { title: '', verb: '', expected: /^/ };

/** `onStored` learns of each of its two changes, because the second can fail. */
export async function saveSubscription(
  { setup }: ItemsClient,
  apply: Apply,
  { name, entry, stored, secretAddress: url }: SubscriptionDraft,
  onStored: (result: SetupResult) => void = () => {},
): Promise<void> {
  const put = (one: EntryDefinition, call: SetupCall) =>
    setup.put('subscriptions', name, one, { ...call, ...unlessChanged(stored?.etag ?? null) });
  if (url === null) return onStored(await apply((call) => put(entry, call)));

  const bare = withValue(entry, 'push.url', undefined);
  // Between the two changes, it has no address unless it had a secret one. So the host is tried before the first.
  const losesAddress = !stored?.secrets?.urlOrigin;
  const tried = losesAddress ? withValue(entry, 'push.url', withoutSecret(url) ?? url) : bare;
  const first = await apply((call) => put(call.dryRun ? tried : bare, call));
  onStored(first);
  const setAddress = (call: SetupCall) =>
    setup.setSecrets('subscriptions', name, { url }, { ...call, ...unlessChanged(first.etag) });
  onStored(await apply(setAddress, losesAddress ? UNASKED : undefined));
}

export const unlessChanged = (etag: string | null) => (etag === null ? { ifNew: true } : { ifMatch: etag });
