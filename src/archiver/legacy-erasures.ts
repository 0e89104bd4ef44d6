// Release 0.3.0 leaves no note when it erases, so its erasures show only as archived items that the index lacks.
import { unlessLost } from '../files/errors.ts';
import type { StoredFile } from '../files/file-store.ts';
import { openFile } from '../archive/file-reader.ts';
import type { ItemKey } from '../archive/line.ts';
import { JOURNAL, listOurs } from '../archive/names.ts';
import { isIn, NO_ID } from '../items/log-id.ts';
import { PartitionReader } from '../redis/archiver-store/partition-reader.ts';
import type { PartitionState } from '../redis/archiver-store/partition-state.ts';
import { chunksOf, type Context } from './context.ts';

const IDS_PER_STEP = 1_000;

/** Reads the keys of all files, but only if there are such erasures. */
export async function noteLegacyErasures(context: Context, state: PartitionState): Promise<void> {
  const { files, store } = context;
  const unnoted = state.deleted - state.noted;
  if (unnoted <= 0) return;
  const journalFiles = await listOurs(files, JOURNAL);
  const segments = await Array.fromAsync(new PartitionReader(store.keyspace, state).catalog.allAfter(NO_ID));
  for (const file of [...journalFiles, ...segments]) await noteErasuresIn(context, state, file);
  await store.step(state, 'note', { ids: [], unnoted });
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
  for (const some of chunksOf(ids, IDS_PER_STEP)) await store.step(state, 'note', { ids: some, unnoted: 0 });
}
