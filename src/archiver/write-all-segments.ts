// Writes all items that exist now into segments, for a sweep or a command that needs them there.
import { earliest, isAfter, NO_ID } from '../model/log-id.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { Overtaken } from './build-segment.ts';
import type { ArchiveReconciler } from './reconciler.ts';
import type { SegmentWriter } from './segment-writer.ts';

export type SegmentDeps = { readonly reconciler: ArchiveReconciler; readonly segmentWriter: SegmentWriter };

/** Later items are left out, because under load it would otherwise never end. */
export async function writeAllSegments({ reconciler, segmentWriter }: SegmentDeps): Promise<void> {
  const first = await reconciler.allStates();
  const isBehind = ({ partition, tail, sealed }: PartitionState): boolean =>
    isAfter(earliest(tail, first[partition]?.tail ?? NO_ID), sealed);
  for (let states = first; states.some(isBehind); states = await reconciler.allStates()) {
    for (const state of states.filter(isBehind)) {
      await segmentWriter.writeAll(state).catch((error: unknown) => {
        if (!(error instanceof Overtaken)) throw error;
      });
    }
  }
}
