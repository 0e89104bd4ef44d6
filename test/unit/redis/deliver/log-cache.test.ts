// The cache of log entries has a limited size, and never gives out an entry that may be gone or replaced.
import { beforeEach, expect, test, vi } from 'vitest';
import type { LogReader } from '../../../../src/redis/data/log-reader.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import type { LogState } from '../../../../src/features/delivery/redis/delivery-calls.ts';
import { LogCache } from '../../../../src/features/delivery/redis/log-cache.ts';
import { entryFieldsOf } from '../../../support/entry-fields.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

beforeEach(() => useFakeTime());
const LOG: LogState = { partition: 0, id: '0-0', saved: 9, deleted: 0, expired: '0-0', replay: 0, isBlocked: false };

/** Each read finds one entry with this text. Reads of single entries find none, so `has` shows what is cached. */
function cacheOf(text = 'order') {
  const server = { remoteAddress: 'master', remotePort: 1 };
  const [redis, waits] = [{ stream: { ...server } }, { stream: { ...server } }];
  const fields = entryFieldsOf({ content: { kind: 'string', text }, details: {} }, 'shop', 'token');
  const log: LogReader = {
    after: async (_redis, positions) =>
      positions.map(({ partition, id }) => ({
        partition,
        entries: [[`${Number.parseInt(id, 10) + 1}-0`, fields]],
        isEnd: false,
      })),
    at: async () => null,
    countAfter: async () => 0,
  };
  const cache = new LogCache({ deliveries: { redis }, waits } as Shard, log);
  cache.observe([LOG]);
  return {
    cache,
    log,
    waits,
    reconnect: () => void (redis.stream = { ...server }),
    read: (ms: number) => cache.read([{ partition: 0, id: `${ms - 1}-0` }], 1),
    has: async (ms: number) => (await cache.at({ partition: 0, id: `${ms}-0` })) !== null,
  };
}

test.each([
  ['an erasure', { deleted: 1 }],
  ['its expiry', { expired: '1-0' }],
])('an entry is forgotten after %s', async (_, changes) => {
  const { cache, read, has } = cacheOf();
  await read(1);
  expect(await has(1)).toBe(true);
  cache.observe([{ ...LOG, ...changes }]);
  expect(await has(1)).toBe(false);
});

test('no entry of a former connection is used, because its id can belong to another item after a failover', async () => {
  const { cache, reconnect, read, has } = cacheOf();
  await read(1);
  const reading = read(2);
  reconnect();
  // Another pull notices the new connection before that read ends.
  cache.epoch();
  await reading;
  expect([await has(1), await has(2)]).toEqual([false, false]);
});

test('a single entry of a former connection is not used either', async () => {
  const { reconnect, read, has } = cacheOf();
  await read(1);
  reconnect();
  expect(await has(1)).toBe(false);
});

test('an expiry leaves later entries in the cache', async () => {
  const { cache, read, has } = cacheOf();
  for (const ms of [1, 2]) await read(ms);
  cache.observe([{ ...LOG, expired: '1-0' }]);
  expect([await has(1), await has(2)]).toEqual([false, true]);
});

test('a log keeps its newest 16 pages', async () => {
  const { read, has } = cacheOf();
  for (let ms = 1; ms <= 17; ms++) await read(ms);
  expect([await has(1), await has(2)]).toEqual([false, true]);
});

test.each([
  ['many have passed', false],
  ['the connection has changed', true],
])('the cache has room for seven entries of 2 MiB, also after %s', async (_, isReconnected) => {
  const { reconnect, read, has } = cacheOf('x'.repeat(2_097_152));
  for (let ms = 1; ms <= 12; ms++) await read(ms);
  if (isReconnected) reconnect();
  for (let ms = 13; ms <= 20; ms++) await read(ms);
  expect([await has(13), await has(14)]).toEqual([false, true]);
});

test.each([
  ['as many entries as are wanted', 1, 5, 5],
  ['at most 192 small entries', 1, 1_000, 192],
  ['at most 192 of all logs together', 4, 1_000, 48],
  ['at least one of each log', 256, 5, 1],
])('a read asks for %s', async (_, partitions, wanted, count) => {
  const { cache, log, read } = cacheOf();
  for (let ms = 1; ms <= 9; ms++) await read(ms);
  using after = vi.spyOn(log, 'after');
  await cache.read(
    Array.from({ length: partitions }, (_entry, partition) => ({ partition, id: '9-0' })),
    wanted,
  );
  expect(after.mock.lastCall?.[2]).toBe(count);
});

test('pulls that want the same entries at the same time share one read', async () => {
  const { log, read } = cacheOf();
  using after = vi.spyOn(log, 'after');
  await Promise.all([read(1), read(1)]);
  expect(after).toHaveBeenCalledOnce();
});

test('large entries push the oldest ones out', async () => {
  const { read, has } = cacheOf('x'.repeat(2_097_152));
  for (let ms = 1; ms <= 9; ms++) await read(ms);
  expect([await has(1), await has(9)]).toEqual([false, true]);
});

test('after a large entry, few are read at once, because Redis closes a connection with too large a reply', async () => {
  const { cache, log, read } = cacheOf('x'.repeat(1_048_576));
  await read(1);
  using after = vi.spyOn(log, 'after');
  await cache.read([{ partition: 0, id: '1-0' }], 100);
  expect(after.mock.lastCall?.[2]).toBeLessThan(8);
});

test('an entry is not kept if an item was erased while it was read', async () => {
  const { cache, read, has } = cacheOf();
  const reading = read(1);
  cache.observe([{ ...LOG, deleted: 1 }]);
  await reading;
  expect(await has(1)).toBe(false);
});

test('an entry is forgotten when no pull has come for a while, because nothing tells of erasures then', async () => {
  const { read, has } = cacheOf();
  await read(1);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await has(1)).toBe(false);
});

test.each([
  ['the same server', true, {}],
  ['another port', false, { remotePort: 2 }],
  ['another machine', false, { remoteAddress: 'former' }],
])('an entry that was waited for at %s is kept: %s', async (_, isKept, changes) => {
  const { cache, waits, has } = cacheOf();
  Object.assign(waits.stream, changes);
  expect(await cache.readWaiting([{ partition: 0, id: '0-0' }], 1, 200)).toHaveLength(1);
  expect(await has(1)).toBe(isKept);
});

test('a page is given only for a position that it follows without a gap', async () => {
  const { cache, read } = cacheOf();
  await read(5);
  const isGiven = [3, 4, 5, 6].map((ms) => cache.pageAfter({ ms, seq: 0, partition: 0 }) !== undefined);
  expect(isGiven).toEqual([false, true, true, false]);
});

test('a pull does not join a read of a former connection', async () => {
  const { reconnect, read, has } = cacheOf();
  const former = read(1);
  reconnect();
  const [[first], [second]] = await Promise.all([former, read(1)]);
  expect(second).not.toBe(first);
  expect(await has(1)).toBe(true);
});
