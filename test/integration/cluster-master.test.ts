// Scripts at a master of a real Redis Cluster that has several partitions, but not all.
import { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { requestToken } from '../../src/items/request-token.ts';
import { itemsKey, partitionOf, partitionOfToken } from '../../src/redis/data/keys.ts';
import { KeyClaims } from '../../src/redis/save/key-claims.ts';
import { RedisSaveStore } from '../../src/redis/save/save-store.ts';
import { Ports } from '../../stack/ports.ts';
import { waitFor } from '../../stack/wait.ts';
import { webhooks } from '../support/archive.ts';
import { atEnd, opened } from '../support/ending.ts';
import { onlyShard, recordingObservers, sameData, saved } from '../support/open-store.ts';
import { RedisServer } from '../support/redis-server.ts';

const AWAY = 1;
const keyspace = { prefix: '', partitions: 3, buckets: 1 };

const busPort = await (await opened(Ports.reserve())).get('bus');
const server = await RedisServer.reserve();
server.start(undefined, {
  'cluster-enabled': 'yes',
  'cluster-port': `${busPort}`,
  'cluster-require-full-coverage': 'no',
});
const redis = new Redis(server.url, { protocol: 2, maxRetriesPerRequest: null }).on('error', () => {});
atEnd(() => redis.disconnect());
for (const partition of [0, 2])
  await redis.cluster('ADDSLOTS', await redis.cluster('KEYSLOT', itemsKey(keyspace, partition)));
await waitFor(async () => (await redis.cluster('INFO')).includes('cluster_state:ok'), { what: 'the cluster is down' });

const shards = { ...onlyShard(redis, keyspace), isCluster: true };
const observer = recordingObservers([]);
const saves = new RedisSaveStore({ shards, data: sameData, observer });
const claims = new KeyClaims(shards, observer);

const commands = webhooks(0, 20);
const isItemHere = commands.map(({ identity }) => partitionOf(keyspace, identity) !== AWAY);
const keys = commands.map(({ identity }, n) => {
  const { token } = requestToken({ source: 'shop', idempotencyKey: `${n}` });
  return { token, identity, deadlineMs: 0 };
});
const isKeyHere = keys.map(({ token }) => partitionOfToken(keyspace, token) !== AWAY);

await saved({ saves }, ...commands.filter((_, n) => isItemHere[n]));
for (const key of keys.filter((_, n) => isKeyHere[n])) await claims.claim(key);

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
    const answers = await Promise.all(keys.map((key) => claims.claim(key).catch(() => 'unknown')));
    expect(answers).toEqual(isKeyHere.map((isHere) => isHere || 'unknown'));
  });
});
