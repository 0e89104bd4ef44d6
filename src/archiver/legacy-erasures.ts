// Release 0.3.0 leaves no note when it erases, so its erasures show only as archived items that the index lacks.
import { JOURNAL, listOurs } from '../archive/names.ts';
import { NO_ID } from '../items/log-id.ts';
import { PartitionReader } from '../redis/archiver-store/partition-reader.ts';
import type { PartitionState } from '../redis/archiver-store/partition-state.ts';
import type { Context } from './context.ts';
import { noteErasuresIn } from './unlisted-erasures.ts';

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
