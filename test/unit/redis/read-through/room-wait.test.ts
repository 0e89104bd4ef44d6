// When a new item waits for the archiver to make room in a full Redis.
import { expect, test, vi } from 'vitest';
import type { SaveStore, Verdict } from '../../../../src/items/ports.ts';
import { isStillFull } from '../../../../src/items/still-full.ts';
import { openArchive } from '../../../../src/redis/read-through/open-archive.ts';
import { RoomWait } from '../../../../src/redis/read-through/room-wait.ts';
import { countsKey } from '../../../../src/redis/data/keys.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { MemoryFiles } from '../../../support/memory-files.ts';
import { command, singleShard } from '../../../support/open-store.ts';

const KEYSPACE = { prefix: '', partitions: 3, buckets: 8 };
const NOW_MS = 1_000_000;

const FULL = { kind: 'full' };
const RETRY = { kind: 'making_room' };
const WAIT = { kind: 'making_room', wait: expect.any(Function) };

/** A master without a limit, and a store that gives these verdicts. */
function answering(verdicts: readonly object[], relievedAt = async (): Promise<number | null> => NOW_MS) {
  const info = vi.fn<() => Promise<string>>(async () => '');
  const commands = {
    info,
    time: async () => [NOW_MS / 1_000, 0],
    hget: async (key: string) => (key === countsKey(KEYSPACE, 2) ? relievedAt() : null),
  };
  const saves = { shardOf: () => 'only', commit: async () => verdicts } as unknown as SaveStore;
  const shards = singleShard({ commands } as unknown as Shard, KEYSPACE);
  return { info, saves, shards, store: new RoomWait(saves, shards) };
}

async function finalOf(store: SaveStore, ...contents: string[]): Promise<(Verdict | Error)[]> {
  const verdicts = await store.commit(contents.map((content) => command(content)));
  return Promise.all(verdicts.map(async (verdict) => ('later' in verdict ? verdict.later : verdict)));
}

test.each([
  ['has just freed some, in any partition', async () => NOW_MS - 9_000, RETRY],
  ['has freed none for ten seconds', async () => NOW_MS - 10_000, FULL],
  ['has freed some by a clock that was far ahead', async () => NOW_MS + 60_000, FULL],
  ['has never freed any', async () => null, FULL],
  ['cannot be asked for', () => Promise.reject(new Error('Connection is closed.')), RETRY],
])('with an archiver that %s', async (_, relievedAt, verdict) => {
  const known = { kind: 'duplicate', unrecorded: [] };
  expect(await finalOf(answering([known, FULL], relievedAt).store, 'known', 'new')).toEqual([known, verdict]);
});

test.each([
  ['with', new MemoryFiles(), RETRY],
  ['without', null, FULL],
])('in an instance %s an archive', async (_, files, verdict) => {
  const { saves, shards } = answering([FULL]);
  const archive = openArchive(shards, files, { archiveFailed() {} });
  expect(await finalOf(archive.withOriginals(saves), 'new')).toEqual([verdict]);
  expect(archive.roomWaits()).toBe(files === null ? 0 : 1);
});

test('only the items that fit are sent again, a large one delays no other, and all share one look at the memory', async () => {
  const { store, info } = answering([FULL, FULL, FULL]);
  info.mockResolvedValue('used_memory:85000\r\nmaxmemory:100000\r\n');
  const first = await finalOf(store, ...[20_000, 10_000, 10_000].map((length) => 'x'.repeat(length)));
  expect([first, info.mock.calls.length]).toEqual([[WAIT, RETRY, WAIT], 1]);
  const second = await Promise.all(first.filter(isStillFull).map(({ wait }) => wait()));
  expect([second, info.mock.calls.length]).toEqual([[WAIT, RETRY], 2]);
});

test('a duplicate with a new idempotency key waits too, but only for an archiver that works', async () => {
  const known = { kind: 'duplicate', item: {}, unrecorded: ['token'] };
  expect(await finalOf(answering([known]).store, 'known')).toEqual([RETRY]);
  expect(await finalOf(answering([known], async () => null).store, 'known')).toEqual([known]);
});

test('if the archiver stops during the wait, Redis decides again, because the original may have been erased', async () => {
  let relievedAt = NOW_MS;
  const { store, info } = answering([{ kind: 'duplicate', item: {}, unrecorded: ['token'] }], async () => relievedAt);
  info.mockResolvedValue('used_memory:100000\r\nmaxmemory:100000\r\n');
  const waiting = (await finalOf(store, 'known')).find(isStillFull);
  relievedAt = 0;
  expect(await waiting?.wait()).toEqual(RETRY);
});

test('Redis is asked for its memory after a pause of 100 ms', async () => {
  useFakeTime();
  const { store, info } = answering([FULL]);
  await store.commit([command('new')]);
  await vi.advanceTimersByTimeAsync(99);
  expect(info).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(info).toHaveBeenCalled();
});
