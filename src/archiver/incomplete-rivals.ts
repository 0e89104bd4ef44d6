// Finds the files that a catch-up must not put into the catalog, because an item would then be in the index and in no file.
import { openSegment } from '../features/archive/format/file-reader.ts';
import { IdSet } from '../features/archive/format/id-set.ts';
import type { ItemKey } from '../features/archive/format/line.ts';
import type { Segment } from '../features/archive/format/names.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import {
  compareIds,
  earliest,
  type IdRange,
  isAfter,
  isIn,
  latest,
  type LogPosition,
  NO_ID,
  overlaps,
} from '../model/log-id.ts';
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
   * if Redis has lost its erasure and has counted other erasures since. `areAll` means that no other listed item is in the index.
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

  /** The keys of the catalog's segment that the file lacks. Null if only the whole index can tell. */
  async function lackedBy(file: Segment, { keys, lacks }: Contents): Promise<ItemKey[] | null> {
    const own = catalog.get(rangeText(file));
    if (own === undefined) return null;
    const ofOwn = await unlessLost(readContents(files, own));
    if (ofOwn !== null) return ofOwn.keys.filter(lacks);
    // An expiry replaces many segments by ones with the same keys, and reading the index makes saves wait.
    return file.items >= own.items && (await reader.existing(keys)).length >= own.items ? [] : null;
  }

  const rivals: Rival[] = [];
  const lacked: ItemKey[][] = [];
  for (const file of listed.filter((one) => overlaps(one, trimmed) && catalog.get(rangeText(one))?.name !== one.name)) {
    const contents = await unlessLost(readContents(files, file));
    if (contents === null) continue;
    const keys = await lackedBy(file, contents);
    if (keys?.length !== 0) rivals.push({ file, lacks: contents.lacks });
    if (keys?.length) lacked.push(keys);
  }
  const needsIndex = lacked.length < rivals.length;
  const rivalsAt = finderOf(rivals);
  const incomplete = new Set<Segment>();
  const excused: ItemKey[] = [];
  for await (const keys of needsIndex ? reader.index() : [await reader.existing(lacked.flat())]) {
    for (const key of keys.filter((one) => isIn(one.id, trimmed) && !erased.has(one)))
      for (const { file, lacks } of rivalsAt(key.id)) if (lacks(key)) incomplete.add(file);
    // With too many suspects, the catch-up compares the whole index with the lists anyway.
    if (suspects !== null) excused.push(...keys.filter((key) => isAfter(key.id, trimmed.after) && erased.has(key)));
  }
  return { incomplete, excused: { keys: excused, areAll: needsIndex && suspects !== null } };
}

type Rival = { readonly file: Segment; readonly lacks: Lacks };

/** Finds the rivals that may have an id. A sweep can have replaced thousands of segments, so it does not try each. */
function finderOf(rivals: readonly Rival[]): (id: string) => readonly Rival[] {
  const groups: { last: string; readonly rivals: Rival[] }[] = [];
  for (const rival of rivals.toSorted((a, b) => compareIds(a.file.after, b.file.after))) {
    const [group, { after, last }] = [groups.at(-1), rival.file];
    if (group !== undefined && isAfter(group.last, after)) {
      group.rivals.push(rival);
      group.last = latest(group.last, last);
    } else groups.push({ last, rivals: [rival] });
  }
  return (id) => {
    let [low, high] = [0, groups.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isAfter(id, groups[middle]?.last ?? NO_ID)) low = middle + 1;
      else high = middle;
    }
    return groups[low]?.rivals ?? [];
  };
}

export type Lacks = (item: LogPosition) => boolean;
type Contents = { readonly keys: readonly ItemKey[]; readonly lacks: Lacks };

export async function readContents(files: FileStore, file: Segment): Promise<Contents> {
  const opened = await openSegment(files, file, 'parts');
  const keys = await opened.keys();
  const ids = new IdSet();
  for (const key of keys) ids.add(key);
  // A copy of an archive can have a file without forgotten items, and no journal file that says so.
  const range = { after: latest(file.after, opened.table.about.forgotten?.last ?? NO_ID), last: file.last };
  return { keys, lacks: (item) => isIn(item.id, range) && !ids.has(item) };
}
