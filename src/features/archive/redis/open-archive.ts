// Opens what an instance needs of the archive. Also without one: items that have left Redis are then errors, not absent.
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import { SegmentCache } from '../format/segment-cache.ts';
import { redisLogReader } from '../../../redis/data/log-reader.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { redisLogs } from '../../items/redis/read/read-log.ts';
import { ArchiveHealth } from './archive-health.ts';
import { ArchiveWatch } from './archive-watch.ts';
import { ArchivedItems, type ArchiveObserver } from './archived-items.ts';
import { ReadThrough } from './read-through.ts';
import { FreeMemoryWatch } from './memory-wait.ts';

export function openArchive(shards: Shards, files: FileStore | null, given: ArchiveObserver) {
  const { keyspace } = shards;
  const health = files && new ArchiveHealth(shards, files);
  const observer: ArchiveObserver = {
    archiveFailed(error) {
      health?.readFailed(error);
      given.archiveFailed(error);
    },
  };
  const items = new ArchivedItems(keyspace, files && new SegmentCache(files), observer);
  const through = new ReadThrough(shards, items);
  const memoryWatch = files && new FreeMemoryWatch(shards);
  return {
    memoryWaits: () => memoryWatch?.waits ?? 0,
    isFreeingMemory: async (partition: number) =>
      memoryWatch !== null && (await memoryWatch.mayWait(partition)) && (await memoryWatch.next(partition)) !== null,
    observer,
    health,
    watch: new ArchiveWatch(shards, files, health),
    logs: through.logs(redisLogs(keyspace)),
    logReader: through.reader(redisLogReader(shards)),
    trimmedKeys: through.keys.bind(through),
    trimmedKeysAt: through.keysAt.bind(through),
    archivedItems: items,
    memoryWatch,
  };
}
