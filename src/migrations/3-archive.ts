// Brings the archive in line with what old releases have done to Redis: it notes erasures, and repairs catalogs.
import { readWhole } from '../features/archive/format/file-reader.ts';
import { JOURNAL, listOurs, type Segment } from '../features/archive/format/names.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import type { FileStore, StoredFile } from '../lib/object-store/file-store.ts';
import { NO_ID } from '../model/log-id.ts';
import type { ArchiverStore } from '../features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { memberOf } from '../features/archive/redis/catalog.ts';
import { finishedStepIn, progressOf } from './progress.ts';

const STEP = 3;

type Deps = {
  readonly files: FileStore;
  readonly store: ArchiverStore;
  /** Notes the items of a file that the index lacks, so that a sweep removes them. */
  readonly noteErasuresIn: (file: StoredFile) => Promise<void>;
  /** Null if the segment is in a storage class that cannot be read at once. */
  readonly unlessCold: <T>(segment: Segment, work: () => Promise<T>) => Promise<T | null>;
  readonly notice: (text: string) => void;
};

/** Must have ended before a file of the partition is deleted. It promises the same as a `Step`. */
export async function migrateArchive(state: PartitionState, deps: Deps): Promise<void> {
  const unnoted = state.deleted - state.noted;
  if (finishedStepIn(state.archiveMigrated, state.catchUps) >= STEP && unnoted <= 0) return;
  const isRepaired = await removeDuplicateSegments(state, deps);
  if (unnoted > 0) await noteErasures(state, deps);
  const progress = progressOf(isRepaired ? STEP : 0, state.catchUps);
  await deps.store.step(state, 'migrated', { progress, unnoted });
}

const segmentsOf = (state: PartitionState, { store }: Deps): AsyncIterable<Segment> =>
  new PartitionReader(store.keyspace, state).catalog.allAfter(NO_ID);

/** Release 0.3.0 leaves no note when it erases, so its erasures show only as archived items that the index lacks. */
async function noteErasures(state: PartitionState, deps: Deps): Promise<void> {
  const journalFiles = await listOurs(deps.files, JOURNAL);
  for (const file of [...journalFiles, ...(await Array.fromAsync(segmentsOf(state, deps)))])
    await deps.noteErasuresIn(file);
}

/**
 * Up to release 1.2.0, two archivers that caught up at once could each put a segment for the same range into the catalog. Their
 * sweeps have usually deleted the file of the first. Returns whether none is left.
 */
async function removeDuplicateSegments(state: PartitionState, deps: Deps): Promise<boolean> {
  async function keepOne(first: Segment, second: Segment): Promise<Segment> {
    const isLost = (await unlessLost(readWhole(deps.files, second))) === null;
    const [kept, removed] = isLost ? [first, second] : [second, first];
    // A sweep may have rewritten only the other file.
    await deps.noteErasuresIn(kept);
    await deps.store.step(state, 'replace', { old: memberOf(removed), member: memberOf(kept) });
    deps.notice(`migration ${STEP}: ${removed.name} is not needed, because ${kept.name} has the same range`);
    return kept;
  }

  let previous: Segment | null = null;
  let isClean = true;
  for await (const segment of segmentsOf(state, deps)) {
    const first: Segment | null = previous;
    if (first?.after === segment.after && first.last === segment.last) {
      // Another archiver can have replaced one of them meanwhile, so only a run that finds none counts.
      isClean = false;
      previous = await deps.unlessCold(segment, () => keepOne(first, segment));
    } else previous = segment;
  }
  return isClean;
}
