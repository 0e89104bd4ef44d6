// Choices that replace fields of an entry, such as push or pull. Going back to a choice brings back what it had.
import type { EntryDefinition } from '../../../client/index.ts';
import { starterFor } from './body-draft.ts';
import { knownChatAt } from './chat-address.ts';
import { textOf, valueAt, withValue } from './draft.ts';

/** A symbol, because copies of the entry keep it, and its JSON leaves it out. */
const LEFT = Symbol('the entry as it was when each choice was left');
type Draft = EntryDefinition & { readonly [LEFT]?: Readonly<Record<string, EntryDefinition>> };

type Choice<T> = {
  /** The fields that belong to it. */
  readonly paths: readonly string[];
  readonly from: T;
  readonly to: T;
};

/** `fresh` is the result if `to` is chosen for the first time. */
function switched<T>(entry: Draft, { paths, from, to }: Choice<T>, fresh: EntryDefinition): Draft {
  if (from === to) return entry;
  const keyOf = (choice: T): string => JSON.stringify([paths, choice]);
  const former = entry[LEFT]?.[keyOf(to)];
  const next = former ? paths.reduce((one, path) => withValue(one, path, valueAt(former, path)), fresh) : fresh;
  return { ...next, [LEFT]: { ...entry[LEFT], [keyOf(from)]: entry } };
}

const without = (entry: EntryDefinition, paths: readonly string[]): EntryDefinition =>
  paths.reduce((one, path) => withValue(one, path, undefined), entry);

/** For a field that has fields of its own, such as `push.oauth2`. */
export const withPart = (entry: EntryDefinition, path: string, isOn: boolean): EntryDefinition =>
  switched(
    entry,
    { paths: [path], from: valueAt(entry, path) !== undefined, to: isOn },
    withValue(entry, path, isOn ? {} : undefined),
  );

export const PULL = 'pull';
export const OWN_BODY = 'body';
const OF_WAY = ['push.as', 'push.body', 'push.type', 'push.appendPath'];

export const formatOf = (entry: EntryDefinition): string => textOf(valueAt(entry, 'push.as')) || 'item';

export function wayOf(entry: EntryDefinition): string {
  if (entry['push'] === undefined) return PULL;
  return valueAt(entry, 'push.body') === undefined ? formatOf(entry) : OWN_BODY;
}

export function withWay(draft: EntryDefinition, way: string): EntryDefinition {
  const entry = withPart(draft, 'push', way !== PULL);
  if (way === PULL) return entry;
  const choice = { paths: OF_WAY, from: wayOf(entry), to: way };
  const bare = without(entry, OF_WAY);
  if (way !== OWN_BODY) return switched(entry, choice, withValue(bare, 'push.as', way));
  const chat = knownChatAt(textOf(valueAt(entry, 'push.url'))) ?? 'item';
  const as = ['item', 'original'].includes(formatOf(entry)) ? chat : formatOf(entry);
  const body = starterFor(as, entry['space'] === '_service');
  return switched(entry, choice, withValue(withValue(bare, 'push.as', as), 'push.body', body));
}

/** Who reads a body of its own. A chat has its own content type. */
export const withReader = (entry: EntryDefinition, as: string): EntryDefinition =>
  switched(
    entry,
    { paths: ['push.as', 'push.type'], from: formatOf(entry), to: as },
    withValue(without(entry, ['push.type']), 'push.as', as),
  );

/** Empty if outdated events are delivered like any other. */
export const outdatedOf = (entry: EntryDefinition): string =>
  entry['outdated'] === undefined ? '' : textOf(valueAt(entry, 'outdated.then')) || 'mark';

export function withOutdated(draft: EntryDefinition, then: string): EntryDefinition {
  const entry = withPart(draft, 'outdated', then !== '');
  return outdatedOf(entry) === then ? entry : withValue(entry, 'outdated.then', then);
}

export const isByArrival = (entry: EntryDefinition): boolean =>
  textOf(valueAt(entry, 'outdated.version')) === 'createdAt';

/** Without an order key of its own, all events of a source make one burst. */
export function withArrival(entry: EntryDefinition, isOn: boolean): EntryDefinition {
  const paths = (entry['orderKey'] ?? 'source') === 'source' ? ['outdated', 'orderKey'] : ['outdated'];
  const ordered = withValue(entry, 'orderKey', entry['orderKey'] ?? 'source');
  const fresh = isOn
    ? withValue(withValue(ordered, 'outdated.version', 'createdAt'), 'outdated.then', 'skip')
    : without(entry, paths);
  return switched(entry, { paths, from: isByArrival(entry), to: isOn }, fresh);
}

export const API_KEY = 'api-key';
const VERIFY: Readonly<Record<string, unknown>> = {
  hmac: { scheme: 'hmac', encoding: 'hex' },
  token: { scheme: 'token', in: 'query:token' },
  none: 'none',
  [API_KEY]: undefined,
};

export const schemeOf = (entry: EntryDefinition): string =>
  entry['verify'] === 'none' ? 'none' : textOf(valueAt(entry, 'verify.scheme')) || API_KEY;

export const needsSecret = (entry: EntryDefinition): boolean => !['none', API_KEY].includes(schemeOf(entry));

export const withScheme = (entry: EntryDefinition, scheme: string): EntryDefinition =>
  switched(
    entry,
    { paths: ['verify', 'clients'], from: schemeOf(entry), to: scheme },
    withValue(without(entry, ['clients']), 'verify', Object.hasOwn(VERIFY, scheme) ? VERIFY[scheme] : { scheme }),
  );
