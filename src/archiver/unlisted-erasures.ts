// Finds erasures that no list in the archive has. They show only in the counts, and as archived items that the index lacks.
import { unlessLost } from '../lib/object-store/errors.ts';
import type { StoredFile } from '../lib/object-store/file-store.ts';
import { openFile } from '../features/archive/format/file-reader.ts';
import type { IdSet } from '../features/archive/format/id-set.ts';
import type { ItemKey } from '../features/archive/format/line.ts';
import { isIn } from '../model/log-id.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { chunksOf, type Context } from './context.ts';

const IDS_PER_STEP = 1_000;
/** Of one partition. They come in one reply, because the archiver may not use SSCAN. */
const MAX_LISTED_AGAIN = 100_000;

/**
 * How many erasures the archive counts that are neither in this Redis nor in a list, as after a restore of the archive.
 * The listed ones must have reached Redis. `state` is from before that.
 */
export async function countUnlisted(
  { store }: Context,
  { partition, tail }: PartitionState,
  deletedInArchive: number,
  listed: IdSet,
): Promise<number> {
  const states = await store.states({ archive: null, roundOf: () => 0 });
  const deleted = states.find((state) => state.partition === partition)?.deleted ?? deletedInArchive;
  return deletedInArchive - deleted - listed.countAfter({ partition, id: tail });
}

/** Notes the items of a file that the index lacks, so that a sweep removes them. */
export async function noteErasuresIn(
  { files, store }: Context,
  state: PartitionState,
  file: StoredFile,
): Promise<void> {
  const keys = (await unlessLost(openFile(files, file, 'parts').then((opened) => opened.keys()))) ?? [];
  const remembered = { after: state.forgotten.last, last: state.tail };
  const own = keys.filter(({ partition, id }) => partition === state.partition && isIn(id, remembered));
  const existing = new Set<ItemKey>(await new PartitionReader(store.keyspace, state).existing(own));
  const ids = own.filter((key) => !existing.has(key)).map(({ id }) => id);
  for (const some of chunksOf(ids, IDS_PER_STEP)) await store.step(state, 'note', { ids: some });
}

/** Has the erasures that wait for a sweep listed once more, because a restored copy of the archive can lack their lists. */
export async function listErasuresAgain({ store }: Context, state: PartitionState): Promise<void> {
  const ids = await new PartitionReader(store.keyspace, state).erasuresToSweep(MAX_LISTED_AGAIN);
  for (const some of chunksOf(ids, IDS_PER_STEP)) await store.step(state, 'note', { ids: some });
}

/** The same unless the archive still has the newest list. A sweep would otherwise leave no trace of these erasures. */
export async function listAgainIfLost(context: Context, states: readonly PartitionState[]): Promise<void> {
  const waiting = states.filter(({ erasures, unlistedErasures }) => erasures > unlistedErasures.length);
  for (const [name, some] of Map.groupBy(waiting, ({ lastList }) => lastList)) {
    if (name === null || (await unlessLost(context.files.read(name, 0, 1))) !== null) continue;
    for (const state of some) await listErasuresAgain(context, state);
  }
}
