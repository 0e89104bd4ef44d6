// What a batch of saves passes between the commit queue and the save script. Each layer wraps the one before it.
import type { SaveStore } from '../model/ports.ts';
import type { ClockAhead } from '../redis/data/clock-ahead.ts';
import type { DataLoss } from '../redis/data/data-loss.ts';
import { type OldDigestDeps, OldDigestSaves } from '../features/old-digests/redis/old-digest-saves.ts';
import type { ArchivedItems } from '../features/archive/redis/archived-items.ts';
import { ArchivedOriginals } from '../features/archive/redis/archived-originals.ts';
import { MemoryWait, type FreeMemoryWatch } from '../features/archive/redis/memory-wait.ts';
import type { Logs } from '../features/items/redis/read/read-log.ts';
import { ContestedVersions } from '../features/items/redis/save/contested-versions.ts';
import { RedisSaveStore, type SaveStoreDeps } from '../features/items/redis/save/save-store.ts';

type SaveLayersDeps = SaveStoreDeps &
  Omit<OldDigestDeps, 'archive'> & {
    /** `memoryWatch` is null without an archive. */
    readonly archive: {
      readonly archivedItems: ArchivedItems;
      readonly logs: Logs;
      readonly memoryWatch: FreeMemoryWatch | null;
    };
    readonly clock: ClockAhead;
    /** Null in a Redis Cluster. */
    readonly loss: DataLoss | null;
  };

export function openSaveLayers(deps: SaveLayersDeps): SaveStore {
  const { shards, archive, clock, loss } = deps;
  // Takes the Redlock locks, runs the save script, and waits for the replicas.
  let saves: SaveStore = new RedisSaveStore(deps);
  // While Redis is full and the archiver frees memory, a new item waits instead of being rejected.
  if (archive.memoryWatch !== null) saves = new MemoryWait(saves, shards, archive.memoryWatch);
  // A duplicate gets its original from the archive, if that has left Redis.
  saves = new ArchivedOriginals(saves, shards, archive.archivedItems);
  // A repeated or late version of an object is compared with those that were saved since.
  saves = new ContestedVersions(saves, shards, archive.logs);
  // Notes what was acknowledged, so that a wrong clock and vanished items are noticed.
  saves = watched(saves, clock, loss);
  // Only in data from before 2.0: also looks for the other digest that a content can have there.
  return new OldDigestSaves(saves, { ...deps, archive: archive.archivedItems });
}

const watched = (saves: SaveStore, clock: ClockAhead, loss: DataLoss | null): SaveStore => ({
  shardOf: (identity) => saves.shardOf(identity),
  async commit(commands, overtaking) {
    const results = await saves.commit(clock.dated(commands), overtaking);
    clock.acknowledged(results);
    loss?.acknowledged(results);
    return results;
  },
});
