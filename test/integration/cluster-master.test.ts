// Scripts at a master of a real Redis Cluster that has several partitions, but not all.
import { Redis } from 'ioredis';
import { describe, expect, test, vi } from 'vitest';
import type { ServiceFailure } from '../../src/model/errors.ts';
import { MAX_ID, NO_ID } from '../../src/model/log-id.ts';
import { requestToken } from '../../src/model/request-token.ts';
import { ArchiverStore } from '../../src/features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../../src/features/archive/redis/store/partition-reader.ts';
import { feedMarkKey, itemsKey, keysOfSubscription, partitionOf, partitionOfToken } from '../../src/redis/data/keys.ts';
import { redisLogReader } from '../../src/redis/data/log-reader.ts';
import type { Shards } from '../../src/redis/data/shards.ts';
import { RedisDeliveries } from '../../src/features/delivery/redis/deliveries.ts';
import type { LogState } from '../../src/features/delivery/redis/delivery-calls.ts';
import { LogCache } from '../../src/features/delivery/redis/log-cache.ts';
import { WorkWatch } from '../../src/features/delivery/redis/work-watch.ts';
import { FeedTails } from '../../src/features/items/redis/read/feed-tails.ts';
import { KeyReservations } from '../../src/features/items/redis/save/key-reservations.ts';
import { RedisSaveStore } from '../../src/features/items/redis/save/save-store.ts';
import { Ports } from '../../stack/ports.ts';
import { waitFor } from '../../stack/wait.ts';
import { webhooks } from '../support/archive.ts';
import { subscribe } from '../support/delivery-examples.ts';
import { atEnd, opened } from '../support/ending.ts';
import { onlyShard, recordingObservers, sameData, saved } from '../support/open-store.ts';
import { RedisServer } from '../support/redis-server.ts';

const AWAY = 1;
const keyspace = { prefix: '', partitions: 3, buckets: 1 };

const ports = await opened(Ports.reserve());

async function masterOf(...partitions: number[]) {
  const [server, busPort] = [await RedisServer.reserve(), await ports.get(`bus of ${partitions.join()}`)];
  server.start(undefined, {
    'cluster-enabled': 'yes',
    'cluster-port': `${busPort}`,
    'cluster-require-full-coverage': 'no',
    // No master counts as down on a busy machine.
    'cluster-node-timeout': '3600000',
  });
  const client = new Redis(server.url, { protocol: 2, maxRetriesPerRequest: null }).on('error', () => {});
  atEnd(() => client.disconnect());
  for (const partition of partitions)
    await client.cluster('ADDSLOTS', await client.cluster('KEYSLOT', itemsKey(keyspace, partition)));
  return { client, address: ['127.0.0.1', server.port, busPort] };
}

const [{ client: redis }, other] = [await masterOf(0, 2), await masterOf(AWAY)];
await redis.call('CLUSTER', 'MEET', ...other.address);
for (const client of [redis, other.client]) {
  const isWhole = async () => /cluster_state:ok\s+cluster_slots_assigned:3/.test(await client.cluster('INFO'));
  await waitFor(isWhole, { what: 'the cluster is down' });
}

const shards = { ...onlyShard(redis, keyspace), isCluster: true };
const [here, there] = [shards.shardOf(0), onlyShard(other.client, keyspace).shardOf(AWAY)];
/** Both masters. The instance still names the partition that is away to the first one, before its own. */
const both: Shards = {
  ...shards,
  all: [here, there],
  shardOf: (partition) => (partition === AWAY ? there : here),
  partitionsOf: (shard) => (shard === there ? [AWAY] : [AWAY, 0, 2]),
};
const observer = recordingObservers([]);
const saves = new RedisSaveStore({ shards, data: sameData, observer });
const reservations = new KeyReservations(shards, observer);

const commands = webhooks(0, 20);
const isItemHere = commands.map(({ identity }) => partitionOf(keyspace, identity) !== AWAY);
const keys = commands.map(({ identity }, n) => {
  const { token } = requestToken({ source: 'shop', idempotencyKey: `${n}` });
  return { token, identity, deadlineMs: 0 };
});
const isKeyHere = keys.map(({ token }) => partitionOfToken(keyspace, token) !== AWAY);

await saved({ saves }, ...commands.filter((_, n) => isItemHere[n]));
for (const key of keys.filter((_, n) => isKeyHere[n])) await reservations.reserve(key);

describe.each([
  ['with room', '0'],
  ['that is full', '1'],
])('a master %s', (_name, maxmemory) => {
  test('decides the items of its partitions in a commit that also has others', async () => {
    await redis.config('SET', 'maxmemory', maxmemory);
    const kinds = (await saves.commit(commands)).map(({ kind }) => kind);
    expect(kinds).toEqual(isItemHere.map((isHere) => (isHere ? 'duplicate' : 'unknown')));
  });

  test('decides the idempotency keys of its partitions in a batch that also has others', async () => {
    await redis.config('SET', 'maxmemory', maxmemory);
    const answers = await Promise.all(
      keys.map((key) => reservations.reserve(key).catch(({ code, message }: ServiceFailure) => `${code}: ${message}`)),
    );
    expect(answers).toEqual(
      isKeyHere.map((isHere) => isHere || 'store-unavailable: the idempotency key is not confirmed: moved'),
    );
  });

  test('confirms the ends of its logs for a feed that also asks for another, and writes for that', async () => {
    await redis.config('SET', 'maxmemory', maxmemory);
    await redis.del(feedMarkKey(keyspace, 0));
    const tails = new FeedTails(both);
    await tails.poll(here);
    expect(tails.all.map((tail) => tail !== null)).toEqual([true, false, true]);
    expect(await redis.exists(feedMarkKey(keyspace, 0))).toBe(1);
  });

  test('hands out the items of its partitions, and none to a subscription that begins now', async () => {
    await redis.config('SET', 'maxmemory', maxmemory);
    const deliveries = new RedisDeliveries({
      shards: both,
      observer,
      items: { find: async () => null },
      deadlineMs: 0,
    });
    atEnd(() => deliveries.close());
    const takeFrom = async (from: 'beginning' | 'now') =>
      (await subscribe({ deliveries }, { name: `${from}-${maxmemory}`, from })).take();
    expect(await takeFrom('beginning')).toHaveLength(isItemHere.filter(Boolean).length);
    expect(await takeFrom('now')).toEqual([]);
  });

  test('wakes a pull for an item that is due, although it has also waited for another partition', async () => {
    await redis.config('SET', 'maxmemory', '0');
    await redis.zadd(keysOfSubscription(keyspace, 2, 'waiting').open, 0, '1-0');
    await redis.config('SET', 'maxmemory', maxmemory);
    const logs = both.partitionsOf(here).map((partition) => ({ partition, replay: 0 }) as LogState);
    const wake = vi.fn<() => void>();
    const watch = new WorkWatch(both, here, new LogCache(here, redisLogReader(both)));
    atEnd(watch.add({ name: 'waiting', logs, newAfter: [], open: 'due' }, wake));
    await expect.poll(() => wake.mock.calls).toHaveLength(1);
  });

  test('gives the archiver the states and the index of its partitions, although it also asks for another', async () => {
    await redis.config('SET', 'maxmemory', maxmemory);
    const states = await new ArchiverStore(shards, observer).states({ archive: null, roundOf: () => 0 });
    const all = { after: NO_ID, last: MAX_ID };
    const indexed = await Promise.all(states.map((state) => new PartitionReader(keyspace, state).indexedKeys(all)));
    expect(states).toMatchObject([{ partition: 0 }, { partition: 2 }]);
    expect(indexed.flat()).toHaveLength(isItemHere.filter(Boolean).length);
  });
});
