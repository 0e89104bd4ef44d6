// In a cluster, an idempotency key belongs to one item before the item is saved.
import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import type { AckRule } from '../../src/redis/confirm/acknowledgement.ts';
import { countsKey, newRecordsKey, partitionOfToken, recordKey } from '../../src/redis/data/keys.ts';
import { openArchive } from '../../src/features/archive/redis/open-archive.ts';
import { KeyReservations } from '../../src/features/items/redis/save/key-reservations.ts';
import type { Shard } from '../../src/redis/data/shards.ts';
import { atEnd } from '../support/ending.ts';
import { MemoryFiles } from '../support/memory-files.ts';
import { identityOfContent } from '../support/new-item.ts';
import { onlyShard, redisAtMaster, singleShard } from '../support/open-store.ts';
import { RedisServer } from '../support/redis-server.ts';

const SPACE = { prefix: `test-${randomUUID()}:`, partitions: 4, buckets: 1 };
const OBSERVER = { acknowledged: () => {}, unconfirmed: () => {} };

const redis = await redisAtMaster();
const reservations = new KeyReservations({ ...onlyShard(redis, SPACE), isCluster: true }, OBSERVER);

const reserve = (key: string, text: string, by = reservations) =>
  by.reserve({ token: key, identity: identityOfContent(text), deadlineMs: performance.now() + 60_000 });

test('if many requests use one key for two items at once, only those of one item get it, for a day', async () => {
  const key = randomUUID();
  const texts = Array.from({ length: 40 }, (_, i) => `item ${i % 2}`);
  const isOurs = await Promise.all(texts.map((text) => reserve(key, text)));
  expect(isOurs.filter(Boolean)).toHaveLength(20);
  expect(isOurs).toEqual(texts.map((text) => (text === 'item 0') === isOurs[0]));
  const seconds = await redis.ttl(recordKey(SPACE, key));
  expect(seconds).toBeGreaterThan(86_000);
  await redis.expire(recordKey(SPACE, key), 1_000);
  expect(await reserve(key, 'item 0')).toBe(isOurs[0]);
  expect(await redis.ttl(recordKey(SPACE, key))).toBeLessThanOrEqual(1_000);
});

test('keys of all partitions at once get their own answers', async () => {
  const keys = Array.from({ length: 50 }, () => randomUUID());
  expect(await Promise.all(keys.map((key) => reserve(key, key)))).not.toContain(false);
  expect(await Promise.all(keys.map((key) => reserve(key, 'another')))).not.toContain(true);
  const mixed = keys.map((key, index) => reserve(key, index < 25 ? key : 'another'));
  expect(await Promise.all(mixed)).toEqual(keys.map((_key, index) => index < 25));
  // One by one, so that a mix-up within a batch does not happen again in the same way.
  for (const key of keys) expect(await reserve(key, key)).toBe(true);
});

test('new keys are listed while their partition is copied to another master', async () => {
  const key = randomUUID();
  const list = newRecordsKey(SPACE, partitionOfToken(SPACE, key));
  await reserve(randomUUID(), 'not listed');
  expect(await redis.exists(list)).toBe(0);
  await redis.rpush(list, '');
  for (const text of ['new', 'new', 'another']) await reserve(key, text);
  expect(await redis.lrange(list, 1, -1)).toEqual([recordKey(SPACE, key)]);
  await redis.del(list);
});

test('reservations wait for those under way, because each WAIT blocks the connection of the saves', async () => {
  let underWay = 0;
  let most = 0;
  const { commits, ...rest } = onlyShard(redis, SPACE).all[0] as Shard;
  const ackRule: AckRule = () => {
    most = Math.max(most, ++underWay);
    return {
      commands: [],
      judge() {
        underWay--;
        return null;
      },
    };
  };
  const shard = { ...rest, commits: { ...commits, ackRule } };
  const counted = new KeyReservations({ ...singleShard(shard, SPACE), isCluster: true }, OBSERVER);
  const reserved: Promise<boolean>[] = [];
  for (let i = 0; i < 50; i++) {
    reserved.push(reserve(randomUUID(), 'item', counted));
    await setImmediate();
  }
  expect(await Promise.all(reserved)).not.toContain(false);
  expect(most).toBe(1);
});

const tooLate: AckRule = () => ({ commands: [], judge: () => 'short_wait' });

test('a reservation that the replicas do not confirm fails', async () => {
  const { commits, ...rest } = onlyShard(redis, SPACE).all[0] as Shard;
  const late = new KeyReservations(
    singleShard({ ...rest, commits: { ...commits, ackRule: tooLate } }, SPACE),
    OBSERVER,
  );
  const reserved = late.reserve({ token: randomUUID(), identity: identityOfContent('item'), deadlineMs: 0 });
  await expect(reserved).rejects.toMatchObject({ code: 'not-replicated' });
});

test('a reservation waits until the master of its key is known', async () => {
  const shards = onlyShard(redis, SPACE);
  let looks = 0;
  function shardOf(partition: number): Shard {
    if (looks++ < 2) throw new Error('CLUSTERDOWN unknown master');
    return shards.shardOf(partition);
  }
  expect(await reserve(randomUUID(), 'item', new KeyReservations({ ...shards, shardOf }, OBSERVER))).toBe(true);
});

test('10,000 reservations can wait, and each makes room when it ends', async () => {
  const results = await Promise.allSettled(Array.from({ length: 10_001 }, () => reserve('the-same-key', 'item')));
  expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'overloaded' } }]);
  expect(await reserve('the-same-key', 'item')).toBe(true);
});

async function reservationsAtOwnRedis() {
  const server = await RedisServer.started();
  const own = new Redis(server.url, { protocol: 2, maxRetriesPerRequest: null }).on('error', () => {});
  atEnd(() => own.disconnect());
  await own.ping();
  return { own, by: new KeyReservations(onlyShard(own, SPACE), OBSERVER) };
}

test('a known key is written again, because WAIT confirms nothing without a write', async () => {
  const { own, by } = await reservationsAtOwnRedis();
  const changes = async () => Number(/rdb_changes_since_last_save:(\d+)/.exec(await own.info('persistence'))?.[1]);
  await reserve('known', 'item', by);
  const before = await changes();
  await reserve('known', 'item', by);
  expect(await changes()).toBeGreaterThan(before);
});

test('a full Redis knows its keys, and refuses a new one without a retry', async () => {
  const { own, by } = await reservationsAtOwnRedis();
  await reserve('known', 'item', by);
  await own.config('SET', 'maxmemory', '1');
  expect([await reserve('known', 'item', by), await reserve('known', 'another', by)]).toEqual([true, false]);
  const endless = { token: 'new-key', identity: identityOfContent('item'), deadlineMs: Infinity };
  await expect(by.reserve(endless)).rejects.toMatchObject({ code: 'storage-full' });
});

test('while an archiver frees memory, a new key waits for it, and times out as an overload', async () => {
  const { own } = await reservationsAtOwnRedis();
  const shards = onlyShard(own, SPACE);
  const { isFreeingMemory, memoryWaits } = openArchive(shards, new MemoryFiles(), { archiveFailed() {} });
  const by = new KeyReservations(shards, OBSERVER, isFreeingMemory);
  // Each counts for ten seconds before and after its time, so together they outlast a slow test.
  for (let i = 0; i < SPACE.partitions; i++) await own.hset(countsKey(SPACE, i), 'relieved', Date.now() + i * 18_000);
  await own.config('SET', 'maxmemory', '1');
  const late = { token: 'late-key', identity: identityOfContent('item'), deadlineMs: 0 };
  await expect(by.reserve(late)).rejects.toMatchObject({ code: 'overloaded' });
  const waiting = reserve('new-key', 'item', by);
  await expect.poll(memoryWaits).toBeGreaterThan(1);
  await own.config('SET', 'maxmemory', '0');
  expect(await waiting).toBe(true);
});
