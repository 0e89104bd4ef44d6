// What only runs with a holding location can have: files that remain, and erased webhooks that are saved again.
import type { Erasures } from '../journal/journal.ts';
import type { NamedListing } from './copy.ts';
import type { FindingList } from './findings.ts';

export type Holding = {
  /** Those of the place, when saving them had ended or stalled. */
  readonly files: readonly string[];
  /** See `Journal.erasedHeld`. */
  readonly erased: ReadonlySet<string>;
};

export function checkHolding(
  holding: Holding,
  locations: readonly NamedListing[],
  erased: Erasures,
  found: FindingList,
): void {
  for (const name of holding.files) found.add('stranded', () => ({ what: name }));
  for (const { name, items } of locations) {
    for (const { id, content } of items) {
      if (holding.erased.has(content) && !erased.has(id))
        found.add('revived', () => ({ what: `${name} has it again, as ${id}`, content }));
    }
  }
}
