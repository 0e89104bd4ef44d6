// When a new item waits for the archiver to free memory in a full Redis.
import { expect, test, vi } from 'vitest';
import type { SaveStore, SaveResult } from '../../../../src/model/ports.ts';
import { openArchive } from '../../../../src/features/archive/redis/open-archive.ts';
import { MemoryWait } from '../../../../src/features/archive/redis/memory-wait.ts';
import { ClockAhead } from '../../../../src/redis/data/clock-ahead.ts';
import { countsKey } from '../../../../src/redis/data/keys.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { openSaveLayers } from '../../../../src/app/save-layers.ts';
import { RedisSaveStore } from '../../../../src/features/items/redis/save/save-store.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { MemoryFiles } from '../../../support/memory-files.ts';
import { command, recordingObservers, sameData, singleShard } from '../../../support/open-store.ts';

const KEYSPACE = { prefix: '', partitions: 3, buckets: 8 };
const NOW_MS = 1_000_000;

const FULL = { kind: 'full' };
const RETRY = { kind: 'freeing_memory', nextFreeMemory: expect.any(Function) };

/** A master without a limit, and a store that gives these results. */
function answering(results: readonly object[], relievedAt = async (): Promise<number | null> => NOW_MS) {
  const info = vi.fn<() => Promise<string>>(async () => '');
  const commands = {
    info,
    time: async () => [NOW_MS / 1_000, 0],
    hget: async (key: string) => (key === countsKey(KEYSPACE, 2) ? relievedAt() : null),
  };
  const saves = { shardOf: () => 'only', commit: async () => results } as unknown as SaveStore;
  const shards = singleShard({ commands } as unknown as Shard, KEYSPACE);
  return { info, saves, shards, store: new MemoryWait(saves, shards) };
}

const finalOf = (store: SaveStore, ...contents: string[]) => store.commit(contents.map((content) => command(content)));

const memoryAfter = async (result: SaveResult | undefined) =>
  result?.kind === 'freeing_memory' ? result.nextFreeMemory() : 'no wait';

test.each([
  ['has just freed some, in any partition', async () => NOW_MS - 9_000, RETRY],
  ['has freed none for ten seconds', async () => NOW_MS - 10_000, FULL],
  ['has freed some by a clock that was far ahead', async () => NOW_MS + 60_000, FULL],
  ['has never freed any', async () => null, FULL],
  ['cannot be asked for', () => Promise.reject(new Error('Connection is closed.')), RETRY],
])('with an archiver that %s', async (_, relievedAt, result) => {
  const known = { kind: 'duplicate', unrecorded: [] };
  expect(await finalOf(answering([known, FULL], relievedAt).store, 'known', 'new')).toEqual([known, result]);
});

test.each([
  ['with', new MemoryFiles(), RETRY],
  ['without', null, FULL],
])('in an instance %s an archive', async (_name, files, result) => {
  const { saves, shards } = answering([FULL]);
  const archive = openArchive(shards, files, { archiveFailed() {} });
  using _ = vi.spyOn(RedisSaveStore.prototype, 'commit').mockImplementation((all) => saves.commit(all));
  const deps = { shards, data: sameData, observer: recordingObservers([]) };
  const results = await finalOf(
    openSaveLayers({ ...deps, archive, clock: new ClockAhead(shards), loss: null, hasOldDigests: () => false }),
    'new',
  );
  expect(results).toEqual([result]);
  await memoryAfter(results[0]);
  expect(archive.memoryWaits()).toBe(files === null ? 0 : 1);
});

test('all who wait share one look at the memory', async () => {
  const { store, info } = answering([FULL, FULL]);
  info.mockResolvedValue('used_memory:85000\r\nmaxmemory:100000\r\n');
  const memories = await Promise.all((await finalOf(store, 'a', 'b')).map(memoryAfter));
  expect([memories, info.mock.calls.length]).toEqual([[{ freeBytes: 15_000 }, { freeBytes: 15_000 }], 1]);
});

test('a duplicate with a new idempotency key waits too, but only for an archiver that works', async () => {
  const known = { kind: 'duplicate', item: {}, unrecorded: ['token'] };
  expect(await finalOf(answering([known]).store, 'known')).toEqual([RETRY]);
  expect(await finalOf(answering([known], async () => null).store, 'known')).toEqual([known]);
});

test('if the archiver stops during the wait, the wait ends', async () => {
  let relievedAt = NOW_MS;
  const { store, info } = answering([{ kind: 'duplicate', item: {}, unrecorded: ['token'] }], async () => relievedAt);
  info.mockResolvedValue('used_memory:100000\r\nmaxmemory:100000\r\n');
  const [waiting] = await finalOf(store, 'known');
  relievedAt = 0;
  expect(await memoryAfter(waiting)).toBeNull();
});

test('Redis is asked for its memory after a pause of 100 ms', async () => {
  useFakeTime();
  const { store, info } = answering([FULL]);
  void memoryAfter((await finalOf(store, 'new'))[0]);
  await vi.advanceTimersByTimeAsync(99);
  expect(info).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(info).toHaveBeenCalled();
});
