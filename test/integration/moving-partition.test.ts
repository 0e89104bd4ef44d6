// While a partition moves, nothing changes it: the change could be missing at its new master.
import { randomUUID } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { parseItemId } from '../../src/model/log-id.ts';
import { countsKey, itemsKey, partitionLockKey, recordKey, sentinelLockKey } from '../../src/redis/data/keys.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import { ContentExpiry } from '../../src/features/erasure/redis/content-expiry.ts';
import { RedisItemErasure } from '../../src/features/erasure/redis/item-erasure.ts';
import { MasterProofs } from '../../src/features/items/redis/read/master-proofs.ts';
import { RedisAnswerCounter } from '../../src/features/items/redis/save/answer-counter.ts';
import { KeyReservations } from '../../src/features/items/redis/save/key-reservations.ts';
import { RedisSaveStore } from '../../src/features/items/redis/save/save-store.ts';
import { idsOf, numbered, PARK, subscribe } from '../support/delivery-examples.ts';
import { command, onlyShard, recordingObservers, redisAtMaster, sameData, saveAged } from '../support/open-store.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

const redis = await redisAtMaster();
const observer = recordingObservers([]);

/** Partition 0 is locked. */
async function moving(partitions = 1) {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions, buckets: 1 };
  const lock = partitionLockKey(keyspace, 0);
  await redis.set(lock, 'the mover');
  return { keyspace, shards: onlyShard(redis, keyspace), end: () => redis.del(lock) };
}

test('an erasure fails, and the item stays', async () => {
  const { keyspace, shards } = await moving();
  const position = await saveAged(redis, keyspace, 'stays', 0);
  const erasure = new RedisItemErasure({ shards, observer, deadlineMs: 300, trimmedKeysAt: async () => [] });
  await expect(erasure.erase(position)).rejects.toMatchObject({ code: 'store-unavailable' });
  expect(await redis.xlen(itemsKey(keyspace, 0))).toBe(1);
});

test('a read that finds nothing is confirmed in the other partitions only', async () => {
  const { shards, end } = await moving(2);
  const proofs = new MasterProofs(shards);
  const sinceMs = performance.now();
  expect(await proofs.obtain([1], sinceMs, sinceMs + 600_000)).toBe(true);
  expect(proofs.hold([0], sinceMs)).toBe(false);
  await end();
  expect(await proofs.obtain([0], sinceMs, sinceMs + 600_000)).toBe(true);
});

test('contents expire in the other partitions only', async () => {
  const { keyspace, shards } = await moving(2);
  const logs = allPartitions(keyspace).map((partition) => itemsKey(keyspace, partition));
  for (const log of logs) await redis.xadd(log, '1-0', 'c', 'old', 'm', 's anonymous token');
  await expect(new ContentExpiry(shards, 1_000).expireSome()).rejects.toThrow('TRYAGAIN');
  expect(await Promise.all(logs.map((log) => redis.xlen(log)))).toEqual([1, 0]);
});

test('an idempotency key is not recorded before the move has ended', async () => {
  const { keyspace, shards, end } = await moving();
  const reservations = new KeyReservations({ ...shards, isCluster: true }, observer);
  const { token, identity } = command('keyed');
  await expect(reservations.reserve({ token, identity, deadlineMs: 0 })).rejects.toThrow('not confirmed: moved');
  expect(await redis.exists(recordKey(keyspace, token))).toBe(0);
  const reserved = reservations.reserve({ token, identity, deadlineMs: Infinity });
  await end();
  expect(await reserved).toBe(true);
});

test('duplicates are counted afterwards', async () => {
  const { keyspace, shards, end } = await moving();
  const counted = () => redis.hget(countsKey(keyspace, 0), 'duplicates');
  using writes = vi.spyOn(redis, 'eval');
  const answerCounter = new RedisAnswerCounter(shards);
  answerCounter.add(command('again').identity, 'duplicates');
  await expect.poll(() => writes.mock.calls.length).toBeGreaterThan(0);
  expect(await counted()).toBeNull();
  await end();
  await expect.poll(counted).toBe('1');
  answerCounter.close();
});

test('a Sentinel deployment that is being imported into a cluster saves nothing for an instance that knows no cluster', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
  await redis.set(sentinelLockKey(keyspace), '1');
  const saves = new RedisSaveStore({ shards: onlyShard(redis, keyspace), data: sameData, observer });
  expect(await saves.commit([command('new')])).toMatchObject([{ kind: 'unknown', detail: 'not confirmed: moved' }]);
  expect(await redis.xlen(itemsKey(keyspace, 0))).toBe(0);
});

test('such a deployment hands out nothing for that instance, because the cluster would hand it out again', async () => {
  const store = await openRedisStore();
  const { take } = await subscribe(store);
  const ids = await store.save(numbered(1));
  await redis.set(sentinelLockKey(store.keyspace), '1');
  expect(await take()).toEqual([]);
  await redis.del(sentinelLockKey(store.keyspace));
  expect(idsOf(await take())).toEqual(ids);
});

test('an operator cannot drop an item', async () => {
  const store = await openRedisStore(1);
  const { name, take, settle } = await subscribe(store);
  const [id] = await store.save(numbered(1));
  await settle(await take(), PARK);
  const shards = { ...onlyShard(redis, store.keyspace), isCluster: true };
  const deliveries = await store.instance({ shards, deadlineMs: 300 });
  await redis.set(partitionLockKey(store.keyspace, 0), 'the mover');
  await expect(deliveries.drop(name, parseItemId(id!)!)).rejects.toMatchObject({ code: 'store-unavailable' });
  expect(await store.deliveries.state(name)).toMatchObject({ parked: 1 });
});
