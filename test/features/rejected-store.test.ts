// Rejected webhooks in Redis: their order, their age, and a budget that a flood neither exceeds nor takes from others.
import { randomBytes, randomUUID } from 'node:crypto';
import { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { RejectedQueue } from '../../src/features/rejected/rejected-queue.ts';
import { MAX_REJECTED_AGE_MS, type RejectedStore, type ToKeep } from '../../src/features/rejected/rejected-store.ts';
import { RedisRejectedStore } from '../../src/features/rejected/redis/rejected.ts';
import { atEnd } from '../support/ending.ts';
import { historyKeysIn } from '../support/history-service.ts';
import { onlyShard, openTestStore, redisAtMaster } from '../support/open-store.ts';
import { RedisServer } from '../support/redis-server.ts';

const MIB = 1_048_576;

const webhook = (source: string, more: Partial<ToKeep> = {}): ToKeep => ({
  source,
  id: randomUUID(),
  atMs: Date.now(),
  costBytes: 2_048,
  record: randomBytes(40),
  ...more,
});
const add = (rejected: RejectedStore, ...webhooks: ToKeep[]) => rejected.add({ webhooks, notKept: [], sources: 4 });

async function recordsOf(rejected: RejectedStore, source: string): Promise<(Buffer | null)[]> {
  const records = [];
  for (let after = 0; ;) {
    const { webhooks } = await rejected.read(source, after);
    if (webhooks.length === 0) return records;
    records.push(...webhooks.map(({ record }) => record));
    after = webhooks.at(-1)?.position ?? 0;
  }
}

describe('with the rights of an instance', async () => {
  const redis = await redisAtMaster();

  test('webhooks come back byte for byte and in order, once each, and only for their source', async () => {
    const { rejected } = await openTestStore();
    const atMs = Date.now();
    const many = Array.from({ length: 250 }, () => webhook('shop', { atMs }));
    await add(rejected, ...many, webhook('acme/shop'));
    await add(rejected, ...many.slice(0, 3), webhook('shop', { id: many[3]!.id, costBytes: 2_049 }));
    expect(await recordsOf(rejected, 'shop')).toEqual(many.map(({ record }) => record));
    expect(await rejected.read('acme/shop', 0)).toMatchObject({ count: 1, notKept: [] });
  });

  test('a removed webhook leaves no copy, and only one caller has removed it', async () => {
    const { rejected, keyspace } = await openTestStore();
    await add(rejected, webhook('shop'), webhook('shop'), webhook('shop'), webhook('other'));
    const { oldest } = await rejected.read('shop', 0);
    expect(await Promise.all([1, 2].map(() => rejected.remove('shop', oldest ?? 0)))).toEqual([true, false]);
    expect(await rejected.removeAll('shop')).toBe(2);
    expect(await rejected.read('shop', 0)).toMatchObject({ count: 0, oldest: null, newest: null });
    const records = (await historyKeysIn(redis, keyspace.prefix)).filter((key) => key.includes('kept.webhook.'));
    expect(records).toHaveLength(1);
  });

  test('after seven days, Redis removes a webhook by itself, and its room and its counts are free', async () => {
    const { rejected, keyspace } = await openTestStore();
    const atMs = Date.now() - MAX_REJECTED_AGE_MS;
    const notKept = [{ source: 'shop', reason: 'too-large', count: 1, firstMs: atMs, lastMs: atMs - 60_000 }] as const;
    const quota = await rejected.add({ webhooks: [webhook('shop', { atMs: atMs - 60_000 })], notKept, sources: 4 });
    expect(await add(rejected, webhook('shop'))).toEqual(quota);
    expect(await rejected.read('shop', 0)).toMatchObject({ count: 1, notKept: [] });
    const keys = await historyKeysIn(redis, keyspace.prefix);
    expect(keys).toHaveLength(3);
    for (const key of keys)
      expect(Math.round((await redis.pttl(key)) / 86_400_000), key).toBe(key.endsWith('kept.sources') ? 14 : 7);
  });

  test('an erasure learns what is left from before it in its own space, and when the last one has left', async () => {
    const { rejected } = await openTestStore();
    const atMs = Date.now() - 60_000;
    const earlier = (source: string): ToKeep => webhook(source, { atMs });
    await add(rejected, earlier('shop'), earlier('acme/shop'), earlier('acme/shop'), webhook('acme/shop'));
    await add(rejected, webhook('old/shop', { atMs: atMs - MAX_REJECTED_AGE_MS }));
    expect(await rejected.remains('', atMs)).toMatchObject({ sources: [{ name: 'shop', count: 1 }], goneMs: 0 });
    expect(await rejected.remains('acme', atMs)).toMatchObject({ sources: [{ name: 'shop', count: 2 }], goneMs: 0 });
    expect(await rejected.remains('old', atMs)).toMatchObject({ sources: [], goneMs: atMs });

    await rejected.removeAll('shop');
    expect((await rejected.remains('', atMs)).goneMs).toBeGreaterThan(atMs);
    expect(await rejected.remains('acme', atMs)).toMatchObject({ goneMs: 0 });
    expect(await rejected.remains(null, atMs)).toMatchObject({ sources: [{ name: 'acme/shop', count: 2 }] });
  });
});

describe('with little memory', async () => {
  const server = await RedisServer.started();
  const redis = new Redis(server.url, { protocol: 2, maxRetriesPerRequest: null }).on('error', () => {});
  atEnd(() => redis.disconnect());
  const opened = async (maxmemory: string): Promise<RejectedStore> => {
    await redis.flushall();
    await redis.config('SET', 'maxmemory', maxmemory);
    return new RedisRejectedStore(onlyShard(redis, { prefix: '', partitions: 1, buckets: 1 }));
  };

  test('floods stay within 5 % of it, push nothing out, leave each source its reserve, and are counted', async () => {
    const rejected = await opened('40mb');
    const first = webhook('a');
    await add(rejected, first);
    const queue = new RejectedQueue(rejected, () => 4);
    for (const source of ['a', 'b', 'c'])
      for (let n = 0; n < 400; n++)
        queue.keep({ source, id: randomUUID(), atMs: Date.now(), bodyBytes: 4_100, pack: () => randomBytes(4_100) });
    await queue.close();
    const { count, notKept } = await rejected.read('a', 0);
    expect(notKept).toMatchObject([{ reason: 'no-room', count: 401 - count }]);
    expect((await recordsOf(rejected, 'a'))[0]).toEqual(first.record);

    const sizes = await Promise.all((await historyKeysIn(redis)).map((key) => redis.memory('USAGE', key)));
    const usedBytes = sizes.reduce<number>((sum, bytes) => sum + (bytes ?? 0), 0);
    expect(usedBytes).toBeGreaterThan(MIB);
    expect(usedBytes).toBeLessThan(1.75 * MIB);
    await add(rejected, webhook('d', { costBytes: MIB / 4 }));
    expect(await rejected.read('d', 0)).toMatchObject({ count: 1, notKept: [] });
  });

  test('a full Redis keeps none, counts them, and still removes', async () => {
    await add(await opened('40mb'), webhook('a'));
    await redis.config('SET', 'maxmemory', '100kb');
    const rejected = new RedisRejectedStore(onlyShard(redis, { prefix: '', partitions: 1, buckets: 1 }));
    await add(rejected, webhook('a'));
    expect(await rejected.read('a', 0)).toMatchObject({ count: 1, notKept: [{ reason: 'no-room', count: 1 }] });
    expect(await rejected.removeAll('a')).toBe(1);
  });

  test('they are kept if the provider refuses INFO', async () => {
    const rejected = await opened('40mb');
    await redis.call('ACL', 'SETUSER', 'default', '-info');
    await add(rejected, webhook('a'));
    await redis.call('ACL', 'SETUSER', 'default', '+info');
    expect(await rejected.read('a', 0)).toMatchObject({ count: 1 });
  });
});
