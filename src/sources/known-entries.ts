// Well-known senders that need no code. senders.json has their entries for the sources file, by the name of the scheme.
import { readFileSync } from 'node:fs';

type Entry = Readonly<Record<string, unknown>>;
type SignedEntry = Entry & { readonly verify: Entry };

const text = readFileSync(new URL('senders.json', import.meta.url), 'utf8');
const ENTRIES = new Map(Object.entries(JSON.parse(text) as Record<string, SignedEntry>));

const isEntry = (given: unknown): given is Entry => typeof given === 'object' && given !== null;

/** Adds the defaults of a well-known sender to an entry of the sources file. */
export function withKnownEntry(given: unknown): unknown {
  if (!isEntry(given) || !isEntry(given['verify'])) return given;
  const known = ENTRIES.get(String(given['verify']['scheme']));
  if (known === undefined) return given;
  const { dedupKey, ignore, ...rest } = known;
  const hasOwnRule = given['dedupKey'] !== undefined || given['ignore'] !== undefined;
  return {
    ...rest,
    ...(hasOwnRule ? {} : { dedupKey, ignore }),
    ...given,
    verify: { ...known.verify, ...given['verify'], scheme: known.verify['scheme'] },
  };
}
