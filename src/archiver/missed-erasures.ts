// Finds the erased items that an older Redis still has. Saves wait meanwhile, so the whole index is only the last resort.
import { type Listing, readErasedList } from '../features/archive/format/erased-file.ts';
import { openSegment } from '../features/archive/format/file-reader.ts';
import { IdSet } from '../features/archive/format/id-set.ts';
import type { ItemKey } from '../features/archive/format/line.ts';
import { ERASED, listOurs } from '../features/archive/format/names.ts';
import { FileError, unlessLost } from '../lib/object-store/errors.ts';
import { compareIds, idBefore, isAfter, isIn, latest, NO_ID, splitItemId } from '../model/log-id.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { isOlder } from '../redis/data/epochs.ts';
import { chunksOf, type Context } from './context.ts';

/** Of one partition. With more, its index is usually the shorter way. */
const MAX_LOOKUPS = { ids: 10_000, segments: 100 };
const ENTRIES_AT_ONCE = 16;

/** An erasure that Redis may lack. `isDated` is false if its list does not say when it was written. */
export type Suspect = { readonly id: string; readonly isDated: boolean };

export type Erasures = {
  readonly erased: IdSet;
  /** By partition. Null if they are too many. */
  readonly suspects: ReadonlyMap<number, readonly Suspect[] | null>;
  readonly losses: string[];
};

/** The count reveals an older Redis also if an archiver that knew only an older journal has raised its round. */
const hasSeen = (state: PartitionState, listing: Listing | undefined): boolean =>
  listing?.archive === state.archive && !isOlder(state, listing) && state.deleted >= listing.deleted;

export async function readErasures({ files }: Context, states: readonly PartitionState[]): Promise<Erasures> {
  const erased = new IdSet();
  const losses: string[] = [];
  const known = new Map(states.map((state) => [state.partition, state]));
  const suspects = new Map<number, Suspect[] | null>(states.map(({ partition }) => [partition, []]));
  for (const file of await listOurs(files, ERASED)) {
    const list = await unlessLost(readErasedList(files, file));
    if (list === null) losses.push(`the list of erased items ${file.name}`);
    const listings = new Map(list?.listings.map((listing) => [listing.partition, listing]));
    for (const position of list?.itemIds.map(splitItemId) ?? []) {
      erased.add(position);
      const { partition, id } = position;
      const [state, own, listing] = [known.get(partition), suspects.get(partition), listings.get(partition)];
      if (state === undefined || !own || !isIn(id, indexedIn(state)) || hasSeen(state, listing)) continue;
      if (own.push({ id, isDated: listing !== undefined }) > MAX_LOOKUPS.ids) suspects.set(partition, null);
    }
  }
  return { erased, suspects, losses };
}

/** The rest of a catch-up removes what an earlier attempt has added to an empty Redis. */
const indexedIn = ({ unindexed, tail, left }: PartitionState) => ({
  after: unindexed,
  last: tail === NO_ID ? NO_ID : latest(tail, left),
});

/** Keys among which are those of all suspects that the index has. */
export async function* keysOfSuspects(
  context: Context,
  state: PartitionState,
  suspects: readonly Suspect[] | null,
): AsyncGenerator<ItemKey[]> {
  if (suspects?.length === 0) return;
  const reader = new PartitionReader(context.store.keyspace, state);
  const keys = suspects && (await lookUp(context, state, reader, suspects));
  if (keys === null) yield* reader.index();
  else yield keys;
}

/** Lists have no digests, so these come from the log, or from the segments in the catalog of this Redis. Null if that fails. */
async function lookUp(
  { files }: Context,
  state: PartitionState,
  reader: PartitionReader,
  suspects: readonly Suspect[],
): Promise<ItemKey[] | null> {
  const found: ItemKey[] = [];
  const readEntry = async ({ id }: Suspect): Promise<void> => {
    for await (const { items } of reader.items({ after: idBefore(id), last: id }))
      found.push(...items.map(({ partition, digest, source }) => ({ partition, id, digest, source })));
  };
  const inLog = suspects.filter(({ id }) => isAfter(id, state.left));
  for (const some of chunksOf(inLog, ENTRIES_AT_ONCE)) await Promise.all(some.map(readEntry));

  const left = await reader.left();
  let rest = suspects.filter(({ id }) => !isAfter(id, left)).toSorted((a, b) => compareIds(a.id, b.id));
  try {
    for (let count = 0; rest[0] !== undefined; count++) {
      if (count === MAX_LOOKUPS.segments) return null;
      const segment = await reader.catalog.continuing(idBefore(rest[0].id));
      const keys = new Map((await (await openSegment(files, segment, 'parts')).keys()).map((key) => [key.id, key]));
      for (const { id, isDated } of rest.filter((one) => isIn(one.id, segment))) {
        const key = keys.get(id);
        if (key !== undefined) found.push(key);
        // Without a date, it is an old erasure that this Redis has swept.
        else if (isDated) return null;
      }
      rest = rest.filter(({ id }) => isAfter(id, segment.last));
    }
  } catch (error) {
    // Usually a sweep has deleted the file since.
    if (error instanceof FileError) return null;
    throw error;
  }
  return found;
}
