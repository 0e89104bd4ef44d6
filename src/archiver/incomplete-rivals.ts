// Finds the files that a catch-up must not take in the place of segments whose items have left Redis.
import { openSegment } from '../features/archive/format/file-reader.ts';
import type { IdSet } from '../features/archive/format/id-set.ts';
import type { Segment } from '../features/archive/format/names.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import { earliest, type IdRange, isIn, NO_ID, overlaps } from '../model/log-id.ts';
import type { Context } from './context.ts';

export const rangeText = ({ after, last }: IdRange): string => `${after} ${last}`;

/**
 * Those of the files with a range that the catalog does not have, which lack a trimmed item of the index. A late file of a former
 * history lacks an item whose erasure Redis has lost, and that item exists again.
 */
export async function incompleteRivals(
  { files, store }: Context,
  state: PartitionState,
  listed: readonly Segment[],
  erased: IdSet,
): Promise<Set<Segment>> {
  const reader = new PartitionReader(store.keyspace, state);
  const trimmed = { after: state.forgotten.last, last: earliest(state.left, state.sealed) };
  const ranges = new Set(await Array.fromAsync(reader.catalog.allAfter(NO_ID), rangeText));
  const rivals = new Map<Segment, ReadonlySet<string>>();
  for (const file of listed.filter((one) => overlaps(one, trimmed) && !ranges.has(rangeText(one)))) {
    const keys = await unlessLost(openSegment(files, file, 'parts').then((opened) => opened.keys()));
    if (keys !== null) rivals.set(file, new Set(keys.map(({ id }) => id)));
  }
  const incomplete = new Set<Segment>();
  if (rivals.size === 0) return incomplete;
  for await (const keys of reader.index()) {
    const kept = keys.filter((key) => isIn(key.id, trimmed) && !erased.has(key));
    for (const [file, ids] of rivals) if (kept.some(({ id }) => isIn(id, file) && !ids.has(id))) incomplete.add(file);
  }
  return incomplete;
}
