// The cache of log entries has a limited size, and never gives out an entry that may be gone or replaced.
import { beforeEach, expect, test } from 'vitest';
import type { LogReader } from '../../../../src/redis/data/log-reader.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { entryFieldsOf } from '../../../../src/redis/data/stream-entry.ts';
import type { LogState } from '../../../../src/redis/deliver/delivery-calls.ts';
import { LogCache } from '../../../../src/redis/deliver/log-cache.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

beforeEach(() => useFakeTime());
const LOG: LogState = { partition: 0, id: '0-0', saved: 9, deleted: 0, expired: '0-0', replay: 0, isBlocked: false };

/** Each read finds one entry with this text. Reads of single entries find none, so `has` shows what is cached. */
function cacheOf(text = 'order') {
  const redis = { stream: {} };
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
  const cache = new LogCache({ deliveries: { redis } } as Shard, log);
  cache.observe([LOG]);
  return {
    cache,
    reconnect: () => void (redis.stream = {}),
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

test('large entries push the oldest ones out', async () => {
  const { read, has } = cacheOf('x'.repeat(2_097_152));
  for (let ms = 1; ms <= 9; ms++) await read(ms);
  expect([await has(1), await has(9)]).toEqual([false, true]);
});
