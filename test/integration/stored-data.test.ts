// The layout of the data comes from the data: at the first start, with data of the first release, and after a replacement.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import * as fc from 'fast-check';
import { Redis } from 'ioredis';
import { requestToken } from '../../src/model/request-token.ts';
import {
  IMPORTING,
  partitionLockKey,
  recordKey,
  sentinelRecordKey,
  sentinelLockKey,
  StoredKeyspace,
} from '../../src/redis/data/keys.ts';
import type { Shards } from '../../src/redis/data/shards.ts';
import { StoredData } from '../../src/redis/data/stored-data.ts';
import { spreadRecords } from '../../src/operator/reshard/import-sentinel.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import { waitFor } from '../../stack/wait.ts';
import { command, confirmed, onlyShard, openUncheckedStore, type TestStore } from '../support/open-store.ts';
import { RedisServer } from '../support/redis-server.ts';

const FORMER = { version: '2', partitions: '16', buckets: '2048' };
const MIGRATED = { version: '7', partitions: '16', buckets: '2048', records: 'k' };
const OTHER = { partitions: 3, buckets: 7 };

const redis = await RedisServer.started();
const ask = (...words: [string, ...string[]]): Promise<unknown> =>
  askRedis({ host: '127.0.0.1', port: redis.port }, words);
await waitFor(() => ask('PING'), { what: 'Redis did not start' });
beforeEach(async () => void (await ask('FLUSHALL')));

const write = (key: string, fields: object): Promise<unknown> => ask('HSET', key, ...Object.entries(fields).flat());
const isLayout = (name: string, i: number): boolean => i % 2 === 0 && !/^(id$|lost:|versions lost )/.test(name);
/** Without the random id of the data, and the record of a loss. */
const metaAt = async (key: string): Promise<unknown> => {
  const reply = (await ask('HGETALL', key)) as string[];
  return Object.fromEntries(reply.flatMap((name, i) => (isLayout(name, i) ? [[name, reply[i + 1]]] : [])));
};
const metas = (partitions: number): Promise<unknown[]> =>
  Promise.all(Array.from({ length: partitions }, (_, partition) => metaAt(`meta:{${partition}}`)));

/** A store with default settings, or another layout for an empty Redis. */
const open = (layout = { partitions: 12, buckets: 4_096 }): TestStore =>
  openUncheckedStore({
    access: { target: { kind: 'standalone', url: redis.url } },
    acks: 0,
    keyspace: { prefix: '', ...layout },
  });
const checked = (store: TestStore): Promise<unknown> =>
  waitFor(async () => ({ refusal: await store.checkDataVersion() }), { what: 'Redis did not respond' });

test('PARTITIONS and INDEX_BUCKETS are for an empty Redis only', async () => {
  await using first = open(OTHER);
  expect(() => first.partitions()).toThrow('has not read the layout');
  expect(await checked(first)).toEqual({ refusal: null });
  const items = Array.from({ length: 8 }, (_, n) => command(`item ${n}`));
  await confirmed(first, items);
  await using second = open();
  expect(await checked(second)).toEqual({ refusal: null });
  expect(second.partitions()).toBe(OTHER.partitions);
  expect((await confirmed(second, items)).map(({ kind }) => kind)).toEqual(items.map(() => 'duplicate'));
  expect(second.seen.filter((line) => line.startsWith('data '))).toEqual([
    'data info: the data has 3 partitions and 7 buckets; PARTITIONS and INDEX_BUCKETS are for an empty Redis only',
  ]);
});

test('instances with different settings agree if they start at once', async () => {
  for (let round = 0; round < 5; round++) {
    await ask('FLUSHALL');
    await using first = open(OTHER);
    await using second = open();
    expect(await Promise.all([first, second].map(checked))).toEqual([{ refusal: null }, { refusal: null }]);
    expect(first.partitions()).toBe(second.partitions());
  }
});

test('a first start beside the keys of others is reported, because the prefix could be wrong', async () => {
  await ask('SET', 'other:key', '1');
  await using store = open();
  await checked(store);
  expect(store.seen).toContainEqual(
    expect.stringMatching(/^data warn: no items yet .* 1 other keys: .*correct the prefix/),
  );
});

test('data of the first release is opened by several instances at once, wherever an earlier start was interrupted', async () => {
  await fc.assert(
    fc.asyncProperty(fc.uniqueArray(fc.nat(15)), async (finished) => {
      await ask('FLUSHALL');
      await write('meta', FORMER);
      for (const partition of finished) await write(`meta:{${partition}}`, MIGRATED);
      await using first = open();
      await using second = open(OTHER);
      expect(await Promise.all([first, second].map(checked))).toEqual([{ refusal: null }, { refusal: null }]);
      expect(await metas(17)).toEqual([...Array.from({ length: 16 }, () => MIGRATED), {}]);
      expect(await metaAt('meta')).toEqual(FORMER);
    }),
    { numRuns: 8 },
  );
});

test('before data of the first release moves to a Redis Cluster, its idempotency keys move to their partitions', async () => {
  const keyspace = { prefix: '', partitions: 16, buckets: 2_048, records: 'k' } as const;
  const tokens = Array.from({ length: 2_500 }, (_, n) => requestToken({ source: 'a', idempotencyKey: `${n}` }).token);
  const client = new Redis(redis.url, { protocol: 2 });
  try {
    await client.mset(tokens.flatMap((token) => [sentinelRecordKey(keyspace, token), token]));
    await spreadRecords(client, keyspace);
    expect(await client.mget(tokens.map((token) => recordKey(keyspace, token)))).toEqual(tokens);
    expect(await client.dbsize()).toBe(tokens.length);
  } finally {
    client.disconnect();
  }
});

test('data of the first release is opened while Redis is full', async () => {
  await write('meta', FORMER);
  await ask('CONFIG', 'SET', 'maxmemory', '1');
  try {
    await using store = open();
    expect(await checked(store)).toEqual({ refusal: null });
    expect(store.partitions()).toBe(16);
  } finally {
    await ask('CONFIG', 'SET', 'maxmemory', '0');
  }
});

test('after FLUSHALL, instances report the loss and continue with their layout', async () => {
  await using store = open(OTHER);
  await checked(store);
  await ask('FLUSHALL');
  expect(await store.checkDataVersion()).toBe(null);
  expect(store.seen).toContainEqual(expect.stringMatching(/^data error: data has vanished/));
  expect(await metas(4)).toEqual([
    ...Array.from({ length: 3 }, () => ({ version: '7', partitions: '3', buckets: '7', digests: 'new' })),
    {},
  ]);
});

test('the loss of the newest items is reported once, not by each check', async () => {
  await using store = open(OTHER);
  await checked(store);
  await confirmed(store, [command('lost')]);
  await ask('HSET', 'counts:{0}', 'clock', '1-0');
  for (let n = 0; n < 2; n++) await checked(store);
  expect(store.seen.filter((line) => line.includes('data has vanished'))).toEqual([
    expect.stringContaining('the newest items are missing'),
  ]);
});

test('after a restore of data with another layout, an instance saves nothing, and ends', async () => {
  await using store = open();
  await checked(store);
  await confirmed(store, [command('before')]);
  await ask('FLUSHALL');
  await write('meta', FORMER);
  await ask('CLIENT', 'KILL', 'TYPE', 'normal');
  const [result] = await waitFor(
    async () => {
      const results = await store.saves.commit([command('after')]);
      return results[0]?.kind === 'unknown' && results[0].detail.includes('connection') ? null : results;
    },
    { what: 'the store did not reconnect' },
  );
  expect(result).toMatchObject({ kind: 'unknown', detail: 'not confirmed: setup' });
  expect(await ask('KEYS', '*')).toEqual(['meta']);
  expect(await checked(store)).toEqual({
    refusal: expect.stringMatching(/was replaced, and now has 16 partitions .* instead of 12/),
  });
});

test.each([
  ['whose items have moved to a cluster', sentinelLockKey({ prefix: '' }), 'set REDIS_CLUSTER'],
  ['whose items are still being imported', partitionLockKey({ prefix: '' }, 1), 'set REDIS_SENTINELS'],
])('an instance does not start with a Redis %s', async (_, key, advice) => {
  await ask('SET', key, IMPORTING);
  await using store = open();
  expect(await checked(store)).toEqual({ refusal: expect.stringContaining(advice) });
  expect(await ask('KEYS', '*')).toEqual([key]);
});

test('no layout is written while some partitions do not respond, because they could have one', async () => {
  const client = new Redis(redis.url, { protocol: 2 });
  const keyspace = new StoredKeyspace('');
  const all = onlyShard(client, keyspace);
  function shardOf(partition: number) {
    if (partition === 2) throw new Error('CLUSTERDOWN');
    return all.shardOf(partition);
  }
  const options = { keyspace, whenEmpty: OTHER, kind: 'cluster', loss: null, notice() {} } as const;
  const check = new StoredData({ ...options, shards: { ...all, shardOf } }).check();
  await expect(check.finally(() => client.disconnect())).rejects.toThrow('some partitions do not respond');
  expect(await ask('KEYS', '*')).toEqual([]);
});

test('an instance does not go on with its layout if another one writes a different one after FLUSHALL', async () => {
  const client = new Redis(redis.url, { protocol: 2 });
  onTestFinished(() => client.disconnect());
  const keyspace = new StoredKeyspace('');
  const options = { keyspace, whenEmpty: OTHER, kind: 'cluster', loss: null, notice() {} } as const;
  const data = new StoredData({ ...options, shards: onlyShard(client, keyspace) });
  expect(await data.check()).toBeNull();
  await ask('FLUSHALL');
  const checking = data.check();
  // On the same connection, so that it arrives between the reads and the writes of the check.
  await client.hset('meta:{0}', { version: '5', partitions: '12', buckets: '4096' });
  await expect(checking).rejects.toThrow('another layout was written');
  expect(await data.check()).toEqual(expect.any(String));
});

/** The data as one instance sees it, on a connection of its own. */
function storedData(kind: 'cluster' | 'migrating' | 'sentinel', change: (all: Shards) => Partial<Shards> = () => ({})) {
  const client = new Redis(redis.url, { protocol: 2 });
  onTestFinished(() => client.disconnect());
  const keyspace = new StoredKeyspace('');
  const all = { ...onlyShard(client, keyspace), isCluster: kind !== 'sentinel' };
  const notices: string[] = [];
  const notice = (_level: string, text: string) => void notices.push(text);
  const shards = { ...all, ...change(all) };
  const data = new StoredData({ keyspace, shards, whenEmpty: OTHER, kind, loss: null, notice });
  return { data, client, keyspace, notices };
}

test('a first start in an empty Redis has nothing to report', async () => {
  const { data, notices } = storedData('sentinel');
  expect([await data.check(), notices]).toEqual([null, []]);
});

test('an instance starts with existing data although a partition does not respond', async () => {
  await storedData('cluster').data.check();
  const { data, keyspace } = storedData('cluster', (all) => ({
    shardOf(partition) {
      if (partition === 0) throw new Error('CLUSTERDOWN');
      return all.shardOf(partition);
    },
  }));
  expect([await data.check(), keyspace.layout]).toEqual([null, OTHER]);
});

test('an instance that knows the Sentinel deployment and the cluster starts during an import', async () => {
  await ask('MSET', sentinelLockKey({ prefix: '' }), '1', partitionLockKey({ prefix: '' }, 1), IMPORTING);
  expect(await storedData('migrating').data.check()).toBeNull();
});

test('after data with old digests was restored, the saves that were prepared without them are repeated', async () => {
  const { data, client } = storedData('sentinel');
  expect(data.hasOldDigests()).toBe(true);
  await data.check();
  expect([await data.problemAt(client, 0), data.hasOldDigests()]).toEqual([null, false]);
  await ask('HDEL', 'meta:{0}', 'digests');
  expect([await data.problemAt(client, 0), data.hasOldDigests()]).toEqual(['setup', true]);
  expect([await data.problemAt(client, 0), await data.check(), data.hasOldDigests()]).toEqual([null, null, true]);
});

test('data that vanishes is described again as it was, because its archive can bring it back', async () => {
  const old = { version: '8', partitions: '3', buckets: '7' };
  await write('meta:{0}', old);
  const { data } = storedData('sentinel');
  await data.check();
  await ask('FLUSHALL');
  expect([await data.check(), data.hasOldDigests(), await metas(3)]).toEqual([null, true, [old, old, old]]);
});

test('a connection counts as checked only after it has shown the layout', async () => {
  const { data, client } = storedData('sentinel');
  await data.check();
  using _ = vi.spyOn(client, 'hgetall').mockRejectedValueOnce(new Error('LOADING Redis is loading the dataset'));
  expect([await data.problemAt(client, 0), data.isCheckedAt(client)]).toEqual(['loading', false]);
  await write('meta:{1}', { buckets: 8 });
  expect([await data.problemAt(client, 1), data.isCheckedAt(client)]).toEqual(['setup', false]);
  expect([await data.problemAt(client, 0), data.isCheckedAt(client)]).toEqual([null, true]);
});

test('a running instance notices data of a newer version', async () => {
  const { data } = storedData('sentinel');
  await data.check();
  await write('meta:{2}', { version: 9 });
  expect(await data.check()).toContain('has format 9');
});

test('each optional file that was in use is remembered for other instances', async () => {
  const [{ data }, { data: other }] = [storedData('sentinel'), storedData('sentinel')];
  await data.check();
  await data.remember('API_KEYS_FILE');
  expect([await other.wasUsed('API_KEYS_FILE'), await other.wasUsed('SOURCES_FILE')]).toEqual([true, false]);
});

test('a running instance learns of the newest backup', async () => {
  await using store = open(OTHER);
  await checked(store);
  expect(store.lastBackup()).toBe(0);
  for (const [partition, backup] of [1_700, 1_900].entries()) await write(`meta:{${partition}}`, { backup });
  await expect.poll(() => checked(store).then(store.lastBackup)).toBe(1_900);
});
