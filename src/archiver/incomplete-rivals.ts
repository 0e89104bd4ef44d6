// Finds the files that a catch-up must not put into the catalog, because an item would then be in the index and in no file.
import { openSegment } from '../features/archive/format/file-reader.ts';
import type { IdSet } from '../features/archive/format/id-set.ts';
import type { ItemKey } from '../features/archive/format/line.ts';
import type { Segment } from '../features/archive/format/names.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { earliest, type IdRange, isAfter, isIn, latest, NO_ID, overlaps } from '../model/log-id.ts';
import type { Context } from './context.ts';
import type { Suspect } from './missed-erasures.ts';

export const rangeText = ({ after, last }: IdRange): string => `${after} ${last}`;

/** The erasures that the archive lists, and those of them that Redis may lack. */
export type ListedErasures = { readonly erased: IdSet; readonly suspects: readonly Suspect[] | null };

export type Rivals = {
  /** The files that lack a trimmed item of the index. They were written after an erasure that Redis has lost, and no list has. */
  readonly incomplete: ReadonlySet<Segment>;
  /**
   * Indexed items that a list names as erased. A file may lack them, so the catch-up must erase them. `suspects` can miss one,
   * if Redis has lost its erasure and has counted other erasures since. `areAll` if the whole index was read for them.
   */
  readonly excused: { readonly keys: readonly ItemKey[]; readonly areAll: boolean };
};

export async function incompleteRivals(
  { files, store }: Context,
  state: PartitionState,
  listed: readonly Segment[],
  { erased, suspects }: ListedErasures,
): Promise<Rivals> {
  const reader = new PartitionReader(store.keyspace, state);
  const trimmed = { after: state.forgotten.last, last: earliest(state.left, state.sealed) };
  const catalog = new Map(
    await Array.fromAsync(reader.catalog.allAfter(NO_ID), (one) => [rangeText(one), one] as const),
  );
  const names = new Set(listed.map(({ name }) => name));
  const rivals = new Map<Segment, Lacks>();
  const lacked: (ItemKey[] | null)[] = [];
  for (const file of listed.filter((one) => overlaps(one, trimmed))) {
    const own = catalog.get(rangeText(file));
    // Reading the index makes saves wait, and an expiry replaces many segments by ones with as many items.
    if (own !== undefined && (names.has(own.name) ? own.name === file.name : file.items >= own.items)) continue;
    const lacks = await unlessLost(readLacking(files, file));
    if (lacks === null) continue;
    rivals.set(file, lacks);
    const keys = own && (await unlessLost(openSegment(files, own, 'parts').then((opened) => opened.keys())));
    lacked.push(keys?.filter(lacks) ?? null);
  }
  const needsIndex = lacked.includes(null);
  const incomplete = new Set<Segment>();
  const excused: ItemKey[] = [];
  for await (const keys of needsIndex
    ? reader.index()
    : [await reader.existing(lacked.flatMap((some) => some ?? []))]) {
    const kept = keys.filter((key) => isIn(key.id, trimmed) && !erased.has(key));
    for (const [file, lacks] of rivals) if (kept.some(lacks)) incomplete.add(file);
    // With too many suspects, the catch-up compares the whole index with the lists anyway.
    if (suspects !== null) excused.push(...keys.filter((key) => isAfter(key.id, trimmed.after) && erased.has(key)));
  }
  return { incomplete, excused: { keys: excused, areAll: needsIndex && suspects !== null } };
}

export type Lacks = (item: { readonly id: string }) => boolean;

/** A copy of an archive can have a file without forgotten items, and no journal file that says so. */
export async function readLacking(files: FileStore, file: Segment): Promise<Lacks> {
  const opened = await openSegment(files, file, 'parts');
  const ids = new Set((await opened.keys()).map(({ id }) => id));
  const range = { after: latest(file.after, opened.table.about.forgotten?.last ?? NO_ID), last: file.last };
  return ({ id }) => isIn(id, range) && !ids.has(id);
}
