// When a new item waits for the archiver to make room in a full Redis.
import { expect, test, vi } from 'vitest';
import type { SaveStore } from '../../../../src/items/ports.ts';
import { openArchive } from '../../../../src/redis/read-through/open-archive.ts';
import { RoomWait } from '../../../../src/redis/read-through/room-wait.ts';
import { countsKey } from '../../../../src/redis/data/keys.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { MemoryFiles } from '../../../support/memory-files.ts';
import { command, singleShard } from '../../../support/open-store.ts';

const KEYSPACE = { prefix: '', partitions: 3, buckets: 8 };
const NOW_MS = 1_000_000;

test.each([
  ['has just freed some, in any partition', async () => NOW_MS - 9_000, 'making_room'],
  ['has freed none for ten seconds', async () => NOW_MS - 10_000, 'full'],
  ['has freed some by a clock that was far ahead', async () => NOW_MS + 60_000, 'full'],
  ['has never freed any', async () => null, 'full'],
  ['cannot be asked for', () => Promise.reject(new Error('Connection is closed.')), 'full'],
])('with an archiver that %s', async (_, relievedAt, kind) => {
  const commands = {
    time: async () => [NOW_MS / 1_000, 0],
    hget: async (key: string) => (key === countsKey(KEYSPACE, 2) ? relievedAt() : null),
  };
  const saves = { commit: async () => [{ kind: 'duplicate' }, { kind: 'full' }] } as unknown as SaveStore;
  const store = new RoomWait(saves, singleShard({ commands } as unknown as Shard, KEYSPACE));
  const [known, waiting] = await store.commit([command('known'), command('new')]);
  expect(known).toEqual({ kind: 'duplicate' });
  expect(await (waiting as { later?: unknown }).later).toEqual({ kind });
});

test.each([
  ['with', new MemoryFiles(), { kind: 'making_room' }],
  ['without', null, undefined],
])('in an instance %s an archive', async (_, files, later) => {
  const commands = { time: async () => [NOW_MS / 1_000, 0], hget: async () => NOW_MS };
  const archive = openArchive(singleShard({ commands } as unknown as Shard, KEYSPACE), files, { archiveFailed() {} });
  const store = archive.withOriginals({ commit: async () => [{ kind: 'full' }] } as unknown as SaveStore);
  const [verdict] = await store.commit([command('new')]);

  expect(await (verdict as { later?: unknown }).later).toEqual(later);
});

test('an item pauses for 100 ms before it is sent again, which leaves the CPU to the archiver', async () => {
  useFakeTime();
  const commands = { time: async () => [NOW_MS / 1_000, 0], hget: async () => NOW_MS };
  const saves = { commit: async () => [{ kind: 'full' }] } as unknown as SaveStore;
  const store = new RoomWait(saves, singleShard({ commands } as unknown as Shard, KEYSPACE));
  const [verdict] = await store.commit([command('new')]);
  const decided = vi.fn<() => void>();
  void (verdict as { later: Promise<unknown> }).later.then(decided);
  await vi.advanceTimersByTimeAsync(99);
  expect(decided).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(decided).toHaveBeenCalled();
});
