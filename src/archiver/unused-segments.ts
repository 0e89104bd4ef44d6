// Finds the segments that a sweep may delete. It lists all each time, because the upload of any process can arrive late.
import { listSegments, type Segment } from '../features/archive/format/names.ts';
import { isAfter, NO_ID, overlaps } from '../model/log-id.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { Context } from './context.ts';
import type { Damage } from './damage.ts';
import { mayBecomeStub } from './forgetter.ts';

export type Comparison = {
  readonly needless: readonly Segment[];
  /** The other files outside the catalog: a step may still put them there, or they lie beside a lost segment. */
  readonly spared: readonly Segment[];
  /** The names of all files outside the catalog. */
  readonly outside: ReadonlySet<string>;
  /** The segments of the catalog that are lost. Any other file with their range may be the last copy of some items. */
  readonly unreadable: readonly Segment[];
};

/** `written` has the names of the segments that the caller has just read back. */
export async function compareWithCatalog(
  context: Context,
  damage: Damage,
  state: PartitionState,
  written: ReadonlySet<string>,
): Promise<Comparison> {
  const listed = await Array.fromAsync(listSegments(context.files, state.partition));
  const current = await Array.fromAsync(new PartitionReader(context.store.keyspace, state).catalog.allAfter(NO_ID));
  const names = new Set(listed.map(({ name }) => name));
  const unused = unusedIn(listed, current);
  // A segment must be readable before a file beside it goes. One that is not listed was usually written after the listing.
  const doubtful = current.filter(
    (segment) =>
      !names.has(segment.name) || (!written.has(segment.name) && unused.some((file) => overlaps(file, segment))),
  );
  let hasChanged = false;
  for (const segment of doubtful) {
    const isRight = await damage.unlessCold(segment, () => damage.check(state, segment));
    hasChanged ||= isRight === false && !damage.lost.has(segment.name);
  }
  if (hasChanged) return compareWithCatalog(context, damage, state, written);
  const unreadable = [...damage.lost.values()].filter(({ partition }) => partition === state.partition);
  const needless = unused.filter((file) => !unreadable.some((one) => overlaps(one, file)));
  const decided = new Set([...current, ...needless].map(({ name }) => name));
  const spared = listed.filter((file) => !decided.has(file.name) && file.items > 0);
  return { needless, spared, outside: names.difference(new Set(current.map(({ name }) => name))), unreadable };
}

/** The files that are not in the catalog, and that no step can put there. The listing must be older than the catalog. */
function unusedIn(listed: readonly Segment[], catalog: readonly Segment[]): Segment[] {
  const sealed = catalog.at(-1)?.last ?? NO_ID;
  const byRange = new Map(catalog.map((segment) => [`${segment.after} ${segment.last}`, segment]));
  return listed.filter((file) => {
    if (mayBecomeStub(file, catalog)) return false;
    const same = byRange.get(`${file.after} ${file.last}`);
    if (same === undefined) return isAfter(sealed, file.after);
    return same.name !== file.name && file.version !== same.version + 1;
  });
}
