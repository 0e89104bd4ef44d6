// What an import of versions adds: its totals, and a note about keys that the file has several times.
import type { KeptResult } from '../contract.ts';
import { EqualRows } from './equal-rows.ts';
import type { ImportCounts } from './import-state.ts';

const NAMED_LINES = 5;

export class RepeatedKeys {
  readonly #keys = new EqualRows(false, NAMED_LINES);

  /** `key` is JSON. */
  add(key: string, line: number): void {
    this.#keys.requestFor(key, line);
  }

  /** Sentences for the user. */
  notes(isDryRun = false): string[] {
    const { count, named } = this.#keys;
    if (count === 0) return [];
    return [
      ...named.map(({ line, earlier }) => `Line ${line} has the same key as line ${earlier}.`),
      `Lines with the key of an earlier one: ${count}. They are taken in order. ` +
        'If they differ and have no --version, each import of the file saves new versions.' +
        (isDryRun ? ' This dry run compares each of them with what is saved now.' : ''),
    ];
  }
}

/** Counts what only versions have. `isVersion`: the line is known to have `versionOf`. */
export function countVersion(counts: ImportCounts, { versionNumber, outdated }: KeptResult, isVersion: boolean): void {
  if (!isVersion && versionNumber === undefined && outdated === undefined) return;
  counts.changed = (counts.changed ?? 0) + Number((versionNumber ?? 1) > 1);
}

/** Null unless the import has met a version. */
export function changesIn({ saved, replayed, duplicates, changed, outdated = 0 }: ImportCounts) {
  return changed === undefined ? null : { new: saved + replayed - changed, changed, unchanged: duplicates, outdated };
}
