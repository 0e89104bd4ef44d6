// How subscriptions read and count the logs in Redis.
import type { Redis } from 'ioredis';
import { expect, test, vi } from 'vitest';
import { redisLogReader } from '../../../../src/redis/data/log-reader.ts';

const keyspace = { prefix: '', partitions: 2, buckets: 1 };
const POSITIONS = [0, 1].map((partition) => ({ partition, id: `${partition}-0` }));

/** Only the second log has a further entry. */
function reading(isCluster: boolean) {
  const entry = [Buffer.from('5-0'), ['c', 'item', 'm', 's shop token'].map((field) => Buffer.from(field))];
  const callBuffer = vi.fn<(...words: unknown[]) => Promise<unknown>>(async (...words) =>
    words.includes('items:{1}') ? [[Buffer.from('items:{1}'), [entry]]] : null,
  );
  async function read(count: number, blockMs?: number) {
    const pages = await redisLogReader({ keyspace, isCluster }).after(
      { callBuffer } as never,
      POSITIONS,
      count,
      blockMs,
    );
    return pages.map(({ partition, entries, isEnd }) => [partition, entries.length, isEnd]);
  }
  return { read, commands: () => callBuffer.mock.calls.map((words) => words.join(' ')) };
}

test('after a wait, a log without entries is left out, because Redis may not have looked at it again', async () => {
  const { read, commands } = reading(false);
  expect(await read(2, 500)).toEqual([[1, 1, true]]);
  expect(commands()).toEqual(['XREAD COUNT 2 BLOCK 500 STREAMS items:{0} items:{1} 0-0 1-0']);
});

test('in a cluster, each log is read by itself, and none is waited for', async () => {
  const { read, commands } = reading(true);
  expect(await read(1, 500)).toEqual([
    [0, 0, true],
    [1, 1, false],
  ]);
  expect(commands()).toEqual(['XREAD COUNT 1 STREAMS items:{0} 0-0', 'XREAD COUNT 1 STREAMS items:{1} 1-0']);
});

const steady = (count: number, firstMs: number): number[] => Array.from({ length: count }, (_, n) => firstMs + n);

test.each([
  ['few exactly', steady(101, 1_000), 1_085, 15],
  ['all exactly, also within one millisecond', Array<number>(100).fill(1_000), 0, 100],
  ['many by their share of the time', steady(101, 1_000), 1_074, 25],
  ['at least those that it has seen, after a burst', [1, ...steady(100, 1_000_000)], 1_000_009, 16],
])('it counts %s', async (_name, times, afterMs, expected) => {
  const entries = times.map((ms, seq) => [`${ms}-${seq}`, []]);
  const redis = {
    xlen: async () => entries.length,
    xrange: async (_log: string, first: string, _last: string, _word: string, count: number) =>
      entries.filter((_, n) => first === '-' || times[n]! > afterMs).slice(0, count),
    xrevrange: async () => entries.slice(-1),
  } as unknown as Redis;
  const reader = redisLogReader({ keyspace, isCluster: false });
  expect(await reader.countAfter(redis, { partition: 0, id: `${afterMs}-999` })).toBe(expected);
});
