// The copy of a partition equals its source, whatever changes there meanwhile.
import { Redis } from 'ioredis';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import {
  archiveKeys,
  countsKey,
  expiredSourcesKey,
  indexKey,
  itemsKey,
  metaKey,
  newRecordsKey,
  partitionLockKey,
  recordKey,
  repeatsKey,
} from '../../src/redis/data/keys.ts';
import type { OpenStore } from '../../src/model/ports.ts';
import { RedisItemErasure } from '../../src/features/erasure/redis/item-erasure.ts';
import { RedisRejectedStore } from '../../src/features/rejected/redis/rejected.ts';
import { slotOf } from '../../src/redis/masters/cluster-nodes.ts';
import type { WatchedShard } from '../../src/redis/masters/watched-shard.ts';
import { KeyReservations } from '../../src/features/items/redis/save/key-reservations.ts';
import { RedisSaveStore } from '../../src/features/items/redis/save/save-store.ts';
import { RedisSetupStore } from '../../src/features/setup/redis/setup-store.ts';
import { clearPartition, ERASED, MOVING, PartitionCopy } from '../../src/operator/reshard/partition-copy.ts';
import { begin, copyAndHandOver, type Move, unlock } from '../../src/operator/reshard/transfer.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { numbered } from '../support/feed-reading.ts';
import { command, expire, onlyShard, recordingObservers, sameData, saved } from '../support/open-store.ts';
import { RedisServer } from '../support/redis-server.ts';
import { headsIn, versionsIn } from '../support/version-store.ts';
import { recordOf, storeRecords } from '../support/stored-records.ts';

const keyspace = { prefix: 'own:', partitions: 1, buckets: 2 };
const [LOG, COUNTS, LOCK] = [itemsKey(keyspace, 0), countsKey(keyspace, 0), partitionLockKey(keyspace, 0)];

/** A cluster of one node that has the slot of the partition. */
async function startNode(): Promise<Redis> {
  const server = await RedisServer.reserve();
  const bus = await RedisServer.reserve();
  server.start(undefined, {
    'cluster-enabled': 'yes',
    'cluster-port': String(bus.port),
    'cluster-require-full-coverage': 'no',
  });
  const redis = new Redis(server.url, { protocol: 2, maxRetriesPerRequest: null }).on('error', () => {});
  atEnd(() => redis.disconnect());
  await redis.cluster('ADDSLOTS', slotOf(0));
  await waitFor(() => redis.get(LOCK).then(() => true), { what: 'the node did not serve its slot' });
  return redis;
}

const [source, target] = await Promise.all([startNode(), startNode()]);
beforeEach(async () => void (await Promise.all([source.flushall(), target.flushall()])));

const observer = recordingObservers([]);
const shards = { ...onlyShard(source, keyspace), isCluster: true };
const saves = new RedisSaveStore({ shards, data: sameData, observer });
const erasure = new RedisItemErasure({ shards, observer, deadlineMs: 600_000, trimmedKeysAt: async () => [] });
const reservations = new KeyReservations(shards, observer);
const save = (...texts: string[]) => saved({ saves }, ...texts.map((text) => command(text)));
const reserve = (token: string) =>
  reservations.reserve({ token, identity: command(token).identity, deadlineMs: Infinity });

const withoutView = (name: string) => ({ name, master: name, fresh: () => null }) as unknown as WatchedShard;
const moveBy = (mover: string) =>
  ({
    keyspace,
    partition: 0,
    source,
    target,
    mover,
    lock: LOCK,
    counts: COUNTS,
    say() {},
    from: withoutView('the source'),
    to: withoutView('the target'),
  }) as unknown as Move;

/** Copies the partition, with a change between the two parts. Then the source looks as after a move. */
async function copyWhile(change: () => Promise<unknown>): Promise<void> {
  const move = moveBy('mover');
  const copy = new PartitionCopy(keyspace, 0, source, target);
  await begin(move);
  await copy.copyMost();
  await change();
  await copy.copyRest();
  await unlock(move);
}

async function valueOf(redis: Redis, key: string): Promise<unknown> {
  const type = await redis.type(key);
  if (type === 'stream') return redis.xrangeBuffer(key, '-', '+');
  if (type === 'hash') return redis.hgetall(key);
  if (type === 'zset') return redis.call('ZRANGE', key, 0, -1, 'WITHSCORES');
  if (type === 'set') return redis.smembers(key);
  return [await redis.get(key), await redis.call('PEXPIRETIME', key)];
}

async function dataAt(redis: Redis): Promise<Record<string, unknown>> {
  const keys = await redis.keys('*');
  return Object.fromEntries(await Promise.all(keys.map(async (key) => [key, await valueOf(redis, key)] as const)));
}

const expectEqualData = async (): Promise<void> => expect(await dataAt(target)).toEqual(await dataAt(source));

describe('the copy equals the source', () => {
  test('with many items before and meanwhile, and a large one', async () => {
    await save(...numbered('before', 1_100), 'large'.padEnd(5_000_000, 'x'), 'after the large one');
    await copyWhile(() => save(...numbered('meanwhile', 1_100)));
    await expectEqualData();
  });

  test('with rejected webhooks, if one is removed and another added meanwhile', async () => {
    const kept = new RedisRejectedStore(shards);
    const keep = (id: string) => {
      const webhook = { source: 'shop', id, atMs: Date.now(), costBytes: 1, record: Buffer.from(id) };
      return kept.add({ webhooks: [webhook], notKept: [], sources: 1 });
    };
    await save('an item');
    for (const id of ['removed', 'stays']) await keep(id);
    await copyWhile(async () => {
      await kept.remove('shop', (await kept.read('shop', 0)).oldest ?? 0);
      await keep('added');
    });
    await expectEqualData();
    expect(await target.keys('*kept.webhook.*')).toHaveLength(2);
  });

  test('with the stored configuration and its history, also a change from meanwhile', async () => {
    const setup = new RedisSetupStore(shards, observer);
    await storeRecords(setup, recordOf('before', 1));
    await save('an item');
    await copyWhile(() => storeRecords(setup, recordOf('meanwhile', 2)));
    await expectEqualData();
    expect(await target.keys('*setup.*')).toHaveLength(3);
  });

  test('if items are erased meanwhile, and one is saved again', async () => {
    const [, ...erased] = await save('stays', 'erased', 'comes back');
    await copyWhile(async () => {
      for (const position of erased) await erasure.erase(position);
      await save('comes back');
    });
    // The target has it from the move, and the source from undoing it.
    for (const node of [source, target]) {
      expect(Number(await node.hget(COUNTS, 'erasedAgainMs'))).toBeGreaterThan(erased[1]!.ms);
      await node.hdel(COUNTS, 'erasedAgainMs');
    }
    await expectEqualData();
  });

  test('with objects that get, lose and name versions meanwhile, and with the records of their requests', async () => {
    const store = { saves, erasure, reserveKey: null, checks: { savesForbiddenBy: null }, answerCounter: { add() {} } };
    const { post, postAll, erase } = versionsIn(store as unknown as OpenStore);
    const [, cut, gone] = await Promise.all(['stays', 'cut', 'gone', 'grows'].map((key) => postAll(key, 1, 2)));
    await post('named', 'a', { version: 1 });
    await copyWhile(async () => {
      await erase(cut![1], ...gone!);
      await Promise.all(['grows', 'new'].map((key) => post(key, 3)));
      await post('named', 'a', { version: 2 });
    });
    for (const node of [source, target]) await node.hdel(COUNTS, 'erasedAgainMs');
    await expectEqualData();
    const heads = await headsIn(source, keyspace);
    expect([heads.length, await headsIn(target, keyspace)]).toEqual([5, heads]);
    await clearPartition(target, keyspace, 0);
    expect(await target.keys('*')).toEqual([]);
  });

  test.each([
    ['some', ['new']],
    ['all', []],
  ])('if %s contents expire meanwhile', async (_, later) => {
    await save('old 1', 'old 2');
    await copyWhile(async () => {
      await expire(source, keyspace, -60_000);
      await save(...later);
    });
    await expectEqualData();
  });

  test('with idempotency keys from before and meanwhile, and the times when they end', async () => {
    await save('any');
    await reserve('key-before');
    await copyWhile(() => Promise.all(numbered('key', 1_100).map((token) => reserve(token.replace(' ', '-')))));
    expect(await target.exists(recordKey(keyspace, 'key-1099'))).toBe(1);
    await expectEqualData();
  });

  test('if an idempotency key ends meanwhile, before it is copied', async () => {
    await save('any');
    await copyWhile(async () => {
      await reserve('key-gone');
      await source.del(recordKey(keyspace, 'key-gone'));
    });
    await expectEqualData();
  });

  test('with the layout, the repeats, the sources of expired items and the notes of the archive', async () => {
    await save('any');
    await copyWhile(async () => {
      await source.hset(metaKey(keyspace, 0), 'version', '5');
      await source.xadd(repeatsKey(keyspace, 0), '*', 'i', '1-1');
      await source.xadd(expiredSourcesKey(keyspace, 0), '1-1', 's', 'acme/shop');
      await source.sadd(archiveKeys(keyspace, 0).erased, '1-1');
    });
    await expectEqualData();
  });
});

test('the id of an erased last item is not given again', async () => {
  const aheadId = `${Date.now() + 3_600_000}-7`;
  await source.xadd(LOG, aheadId, 'c', 'erased', 'm', 's anonymous token');
  await source.xdel(LOG, aheadId);
  await copyWhile(async () => {});
  expect(await target.xadd(LOG, '*', 'c', 'next')).toBe(aheadId.replace(/7$/, '8'));
});

test.each([
  ['an entry of the log', async () => target.xtrim(LOG, 'MAXLEN', 1)],
  ['the index', async () => target.del(indexKey(keyspace, 0, 0), indexKey(keyspace, 0, 1))],
])('a copy that lacks %s is refused', async (_, damage) => {
  await save('a', 'b');
  await expect(copyWhile(damage)).rejects.toThrow('the copy differs');
});

test.each(['0', '4'])('a copy is refused if a resize has left %s buckets meanwhile', async (buckets) => {
  await save('a');
  await expect(copyWhile(() => source.hset(COUNTS, 'buckets', buckets))).rejects.toThrow('the index was resized');
});

test('few commands compare all buckets of a large index, because saves wait meanwhile', async () => {
  const large = { ...keyspace, buckets: 10_000 };
  await save('a');
  const copy = new PartitionCopy(large, 0, source, target);
  await copy.copyMost();
  using sent = vi.spyOn(source, 'pipeline');
  await copy.copyRest();
  expect(sent.mock.results.reduce((sum, { value }) => sum + (value as { length: number }).length, 0)).toBeLessThan(100);
  await target.hset(indexKey(large, 0, large.buckets - 1), 'digest', '1-1');
  await expect(copy.copyRest()).rejects.toThrow('the copy differs');
});

describe('clearing a partition', () => {
  test('removes all of its keys but the one to keep', async () => {
    await save('any');
    await Promise.all(['a', 'b'].map((name) => reserve(`key-${name}`)));
    await source.set(LOCK, 'importing');
    await clearPartition(source, keyspace, 0, LOCK);
    expect(await source.keys('*')).toEqual([LOCK]);
  });

  test('never removes the data of a service with another prefix', async () => {
    await source.set('other:items:{0}', 'theirs');
    await expect(clearPartition(source, keyspace, 0)).rejects.toThrow('another service has data');
    expect(await source.get('other:items:{0}')).toBe('theirs');
  });
});

const handOver = () => Promise.reject(new Error('it was handed over'));

describe('a mover', () => {
  test('hands nothing over before the replicas of the source have the lock', async () => {
    await begin(moveBy('ours'));
    await expect(copyAndHandOver(moveBy('ours'), handOver)).rejects.toThrow('the source cannot confirm');
    expect(await source.pttl(LOCK)).not.toBe(-1);
  });

  test('gives way to one that began later, and leaves its notes alone', async () => {
    await begin(moveBy('ours'));
    await begin(moveBy('later'));
    await source.hset(COUNTS, `${ERASED}1-1`, 'digest');
    await expect(copyAndHandOver(moveBy('ours'), handOver)).rejects.toThrow('another process');
    expect(await unlock(moveBy('ours'))).toBe(false);
    expect(await source.hgetall(COUNTS)).toEqual({ [MOVING]: 'later', [`${ERASED}1-1`]: 'digest' });
    expect([await source.exists(newRecordsKey(keyspace, 0)), await source.exists(LOCK)]).toEqual([1, 0]);
  });

  test('neither takes nor releases the lock of another one', async () => {
    await begin(moveBy('ours'));
    await source.set(LOCK, 'theirs');
    await expect(copyAndHandOver(moveBy('ours'), handOver)).rejects.toThrow('another process');
    await unlock(moveBy('ours'));
    expect(await source.get(LOCK)).toBe('theirs');
  });
});
