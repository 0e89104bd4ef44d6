// Up to release 1.2.0, two archivers that caught up at once could each put a segment for the same range into the catalog.
import type { Segment } from '../archive/names.ts';
import { NO_ID } from '../items/log-id.ts';
import { PartitionReader } from '../redis/archiver-store/partition-reader.ts';
import type { PartitionState } from '../redis/archiver-store/partition-state.ts';
import { memberOf } from '../redis/read-through/catalog.ts';
import type { Context } from './context.ts';

/** Keeps the last segment of each range, because the sweeps of those releases deleted the files of the others. */
export async function removeDuplicateSegments({ store, observer }: Context, state: PartitionState): Promise<void> {
  let previous: Segment | undefined;
  for await (const segment of new PartitionReader(store.keyspace, state).catalog.allAfter(NO_ID)) {
    if (previous?.after === segment.after && previous.last === segment.last) {
      await store.step(state, 'replace', { old: memberOf(previous), member: memberOf(segment) });
      observer.noticed('info', `${previous.name} is not needed: ${segment.name} has its items`);
    }
    previous = segment;
  }
}
