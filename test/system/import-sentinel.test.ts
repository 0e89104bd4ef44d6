// The import of a Sentinel deployment into a Redis Cluster stops or waits wherever it could lose an item or save one twice.
import { Redis } from 'ioredis';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { requestToken } from '../../src/model/request-token.ts';
import { UNOBSERVED } from '../../src/redis/connection/connect.ts';
import type { StoreAccess } from '../../src/redis/connection/connection-options.ts';
import {
  countsKey,
  firstSeenKey,
  IN_CLUSTER,
  itemsKey,
  keysOfSubscription,
  partitionLockKey,
  placementOf,
  recordKey,
  sentinelRecordKey,
  sentinelLockKey,
  setupKeys,
  StoredKeyspace,
  subscriptionsKey,
} from '../../src/redis/data/keys.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import { watchMasters } from '../../src/redis/masters/master-watch.ts';
import { VIEW_OF_INSTANCES } from '../../src/redis/masters/times.ts';
import { openMigration } from '../../src/app/topology/open-migration.ts';
import { importFromSentinel } from '../../src/operator/reshard/import-sentinel.ts';
import { keysLike } from '../../src/operator/reshard/node-connection.ts';
import { clientOptions } from '../../stack/ask-redis.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { identityOfContent } from '../support/new-item.ts';
import { accessTo, saveAged } from '../support/open-store.ts';
import { ownSentinelDeployment } from '../support/own-redis.ts';
import { recordOf } from '../support/stored-records.ts';
import { twoShards } from '../support/two-shards.ts';

const [moves, servers] = await Promise.all([
  twoShards({ downAfterMs: 60_000 }),
  ownSentinelDeployment({ downAfterMs: 60_000 }),
]);
/** As data of the first release, whose records of idempotency keys are all in one slot. */
const keyspace = { ...moves.keyspace, records: 'k' } as const;
const watch = watchMasters(accessTo(servers.sentinels, 'operator'), UNOBSERVED, {
  ...VIEW_OF_INSTANCES,
  partitions: 1,
});
atEnd(() => watch.close());
const set = await waitFor(() => watch.shards.find((shard) => shard.fresh() !== null), { what: 'no master was found' });
const masterOfOrigin = await servers.masterNode();
const mastersOfCluster = await moves.cluster.masters();
for (const master of mastersOfCluster) await moves.shardOf(master);

const clients = [masterOfOrigin, ...mastersOfCluster].map((node) => new Redis({ ...clientOptions(node), protocol: 2 }));
atEnd(() => clients.forEach((client) => client.disconnect()));
const [inOrigin, inCluster, inOtherShard] = clients as [Redis, Redis, Redis];
const keysAt = async (redis: Redis): Promise<string[]> =>
  (await Array.fromAsync(keysLike(redis, `${keyspace.prefix}*`))).flat();
beforeEach(async () => {
  for (const client of clients) for (const key of await keysAt(client)) await client.del(key);
});

// These tests use partition 0, which the first shard has.
const [LOCK, LOG] = [partitionLockKey(keyspace, 0), itemsKey(keyspace, 0)];
const [FIRST = '', SECOND = ''] = Array.from({ length: 100 }, (_, n) => `${n}`).filter(
  (text) => placementOf(keyspace, identityOfContent(text)).partition === 0,
);
const idsAt = async (redis: Redis): Promise<string[]> => (await redis.xrange(LOG, '-', '+')).map(([id]) => id);

/** Gives up at a reason with this text, where the command would try again for two minutes. */
const importUntil = (reason: string): Promise<void> =>
  importFromSentinel(set, {
    ...moves,
    keyspace,
    say(line) {
      if (line.includes(reason)) throw new Error(line);
    },
  });

test('an item that is saved after the lock has expired arrives too, as do idempotency keys and the configuration, and the Sentinel deployment is closed', async () => {
  await saveAged(inOrigin, keyspace, FIRST, 1_000);
  const { token } = requestToken({ source: 'shop', idempotencyKey: 'order 4711' });
  await inOrigin.set(sentinelRecordKey(keyspace, token), 'used', 'EX', 3_600);
  await inOrigin.hset(setupKeys(keyspace).entries, recordOf('stripe', 1));
  let hasExpired = false;
  const through = await moves.throughProxy(set, masterOfOrigin, async (sent) => {
    if (!hasExpired && sent.includes(LOCK) && sent.includes(IN_CLUSTER)) {
      hasExpired = true;
      await inOrigin.del(LOCK);
      await saveAged(inOrigin, keyspace, SECOND, 0);
    }
    return sent;
  });
  await importFromSentinel(through, { ...moves, keyspace });
  expect(await inCluster.hgetall(setupKeys(keyspace).entries)).toEqual(recordOf('stripe', 1));
  expect(await idsAt(inOrigin)).toHaveLength(2);
  expect(await idsAt(inCluster)).toEqual(await idsAt(inOrigin));
  expect.soft([...(await keysAt(inCluster)), ...(await keysAt(inOtherShard))]).toContain(recordKey(keyspace, token));
  expect([await inOrigin.get(LOCK), await inOrigin.exists(sentinelLockKey(keyspace))]).toEqual([IN_CLUSTER, 1]);
});

test('each partition knows when a request with versions was first seen', async () => {
  await inOrigin.set(firstSeenKey(keyspace, 0, 'token'), '1-0 attempt 0 -1', 'EX', 3_600);
  await importUntil('not moved');
  const records = allPartitions(keyspace).map((partition) => firstSeenKey(keyspace, partition, 'token'));
  expect([...(await keysAt(inCluster)), ...(await keysAt(inOtherShard))]).toEqual(expect.arrayContaining(records));
});

test('items that the cluster has from elsewhere are not overwritten, and the Sentinel deployment stays open', async () => {
  await saveAged(inCluster, keyspace, FIRST, 1_000);
  await expect(importUntil('not moved')).rejects.toThrow('the cluster already has data in partition 0');
  expect([await inCluster.xlen(LOG), await keysAt(inOrigin)]).toEqual([1, []]);
});

test('nothing moves if an idempotency key would be left behind', async () => {
  await saveAged(inOrigin, keyspace, FIRST, 1_000);
  const { token } = requestToken({ source: 'shop', idempotencyKey: 'order 4711' });
  await inOrigin.set(sentinelRecordKey(keyspace, token), 'used', 'EX', 3_600);
  const through = await moves.throughProxy(set, masterOfOrigin, (sent) =>
    Buffer.from(sent.toString('latin1').replace('RENAMENX', 'REJECTED'), 'latin1'),
  );
  await expect(importFromSentinel(through, { ...moves, keyspace })).rejects.toThrow('unknown command');
  expect([await idsAt(inCluster), await inOrigin.get(LOCK)]).toEqual([[], null]);
});

test('nothing moves while items wait in order queues', async () => {
  await inOrigin.sadd(subscriptionsKey(keyspace, 0), 'billing');
  await inOrigin.zadd(keysOfSubscription(keyspace, 0, 'billing').orderQueues, 0, 'c7 1-0 0');
  await expect(importUntil('cannot keep the order')).rejects.toThrow('remove orderKey from the subscription "billing"');
  expect(await inOrigin.get(LOCK)).toBeNull();
});

test('a partition that has moved to another cluster does not count as imported', async () => {
  await inOrigin.set(LOCK, IN_CLUSTER);
  await inOrigin.hset(countsKey(keyspace, 0), 'saved', 5);
  await expect(importUntil('another cluster')).rejects.toThrow('partition 0 was not moved');
});

const clientListings = async (): Promise<number> =>
  Number(/cmdstat_client\|list:calls=(\d+)/.exec(await inOrigin.info('commandstats'))?.[1] ?? 0);

test.each([
  ['knows only the set', 'items-commit'],
  ['knows another cluster', 'items-migrating-commit'],
])('the import waits for an instance that %s', async (_, connectionName) => {
  const instance = new Redis({ ...clientOptions(masterOfOrigin), connectionName });
  onTestFinished(() => instance.disconnect());
  await instance.ping();
  const before = await clientListings();
  const importing = importFromSentinel(set, { ...moves, keyspace });
  // Each check lists the clients twice.
  await expect.poll(clientListings).toBeGreaterThan(before + 6);
  const isClosed = (await inOrigin.exists(sentinelLockKey(keyspace))) === 1;
  instance.disconnect();
  await importing;
  expect(isClosed).toBe(false);
});

test('a process that does not use the cluster yet, such as an archiver, connects to it for the import', async () => {
  const access = accessTo(servers.sentinels);
  const target = { kind: 'migrating', from: access.target, to: moves.access.target } as StoreAccess['target'];
  const stored = new StoredKeyspace(keyspace.prefix);
  const topology = openMigration(
    { access: { ...access, target }, keyspace: stored, acks: 'all', ackTimeoutMs: 1_000 },
    { ...UNOBSERVED, masterChanged() {} },
  );
  onTestFinished(() => topology.close(0));
  for (const master of clients)
    await expect.poll(() => master.call('CLIENT', 'LIST')).toContain(' name=items-migrating-commit ');
});
