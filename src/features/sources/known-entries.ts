// Adds the entry of a well-known sender to an entry of the sources file. senders.json has them by the name of the scheme.
import { readFileSync } from 'node:fs';
import { type Sender, SENDERS } from './senders.ts';

type Entry = Readonly<Record<string, unknown>>;
type SignedEntry = Entry & { readonly verify: Entry };

const text = readFileSync(new URL('senders.json', import.meta.url), 'utf8');
const ENTRIES = new Map(Object.entries(JSON.parse(text) as Record<string, SignedEntry>));

export const SENDER_NAMES: readonly string[] = [...ENTRIES.keys()];

/** What the entry cannot hold. It is a class, so that no file can have one. */
export class Preset {
  /** The scheme that the file names, such as `stripe`. */
  readonly name: string;
  readonly sender: Sender;
  /** Whether webhooks are compared in the sender's way, because the file names none. */
  readonly compares: boolean;

  constructor(name: string, compares: boolean) {
    this.name = name;
    this.sender = SENDERS[name] ?? {};
    this.compares = compares;
  }
}

const isEntry = (given: unknown): given is Entry => typeof given === 'object' && given !== null;

/** What the file says has priority. */
export function withKnownEntry(given: unknown): unknown {
  if (!isEntry(given) || !isEntry(given['verify'])) return given;
  const name = String(given['verify']['scheme']);
  const known = ENTRIES.get(name);
  if (known === undefined) return given;
  const { dedupKey, ignore, ...rest } = known;
  // The key of such a sender is that of one event, and does not fit a whole list.
  const isWholeList = given['items'] === 'none' && (known['items'] ?? SENDERS[name]?.events) !== undefined;
  // Versions need both: the id of an event to know a redelivery, and `ignore` to compare contents.
  const comparesContents = given['ignore'] !== undefined && given['versionOf'] === undefined;
  const compares = given['dedupKey'] === undefined && !comparesContents && !isWholeList;
  return {
    ...rest,
    ...(compares && { dedupKey, ignore }),
    preset: new Preset(name, compares),
    ...given,
    ...(Array.isArray(given['checks']) && { checks: [given['checks'], known['checks'] ?? []].flat() }),
    verify: { ...known.verify, ...given['verify'], scheme: known.verify['scheme'] },
  };
}
