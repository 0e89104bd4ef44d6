// What only runs with an archive can have: files, erasures, and reads of single items.
import type { Attempt } from '../journal/attempt.ts';
import type { Erasures, Read } from '../journal/journal.ts';
import type { Entry, NamedListing } from './copy.ts';
import type { FindingList } from './findings.ts';
import type { ArchiveFile } from './read-archive.ts';

/** Returns each item of the files once. `indexed` has the ids of the items that Redis knows. */
export function checkFiles(
  files: readonly ArchiveFile[],
  indexed: ReadonlySet<string>,
  erased: Erasures,
  found: FindingList,
): Entry[] {
  const items = new Map<string, Entry>();
  for (const { name, entries } of files) {
    for (const entry of entries) {
      const { id, content, rest } = entry;
      const earlier = items.get(id);
      items.set(id, entry);
      if (earlier !== undefined && earlier.rest !== rest)
        found.add('altered', () => ({ what: `${name} and another file differ in ${id}`, content }));
      if (earlier === undefined && !indexed.has(id) && !erased.has(id))
        found.add('stray', () => ({ what: `${name} has ${id}`, content }));
    }
  }
  return [...items.values()];
}

/** Finds erased items that a place still has, or that a later response names. */
export function checkErasures(
  erased: Erasures,
  locations: readonly NamedListing[],
  attempts: Iterable<Attempt>,
  found: FindingList,
): void {
  const erasedAtMs = (id: string): number => erased.get(id) ?? Infinity;
  for (const { name, items } of locations) {
    for (const { id, content } of items)
      if (erasedAtMs(id) < Infinity) found.add('revived', () => ({ what: `${name} has ${id}`, content }));
  }
  for (const { n, content, outcome, sentAtMs } of attempts) {
    if ('id' in outcome && sentAtMs > erasedAtMs(outcome.id))
      found.add('revived', () => ({ what: `a later response names ${outcome.id}`, content, attempts: [n] }));
  }
}

/** An erased item need not exist and can be saved again, just like one whose request got no response. */
export function forgetErased(
  attempts: Iterable<Attempt>,
  erased: Erasures,
  erasedHeld: ReadonlySet<string> = new Set(),
): Iterable<Attempt> {
  return {
    *[Symbol.iterator]() {
      for (const attempt of attempts) {
        const isErased = 'id' in attempt.outcome ? erased.has(attempt.outcome.id) : erasedHeld.has(attempt.content);
        yield isErased ? { ...attempt, outcome: { kind: 'unknown', why: 'erased' } } : attempt;
      }
    },
  };
}

export function checkReads(reads: readonly Read[], erased: Erasures, found: FindingList): void {
  for (const { id, content, shown } of reads) {
    if (shown === null && !erased.has(id)) found.add('hidden', () => ({ what: `404 for ${id}`, content }));
    if (shown !== null && (shown.content !== content || shown.isAltered === true))
      found.add('altered', () => ({ what: `GET returned another content for ${id}`, content }));
  }
}
