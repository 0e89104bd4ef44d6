// A partition of a Redis Cluster that another tool has moved only in part.
import { randomUUID } from 'node:crypto';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { placementOf } from '../../src/redis/data/keys.ts';
import { slotOf } from '../../src/redis/masters/cluster-nodes.ts';
import { FeedTails } from '../../src/features/items/redis/read/feed-tails.ts';
import { RedisSaveStore } from '../../src/features/items/redis/save/save-store.ts';
import { clientOptions } from '../../stack/ask-redis.ts';
import { atEnd } from '../support/ending.ts';
import { command, onlyShard, recordingObservers, sameData } from '../support/open-store.ts';
import { ownRedisCluster } from '../support/own-redis.ts';

test('it holds up no other partition', async () => {
  const cluster = await ownRedisCluster({ downAfterMs: 60_000 });
  const redis = new Redis(clientOptions(await cluster.masterNode(0)));
  const voter = new Redis(clientOptions(cluster.voters[0]!));
  for (const client of [redis, voter]) atEnd(() => client.disconnect());
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 4, buckets: 1 };
  const shards = { ...onlyShard(redis, keyspace), isCluster: true };
  const saves = new RedisSaveStore({ shards, data: sameData, observer: recordingObservers([]) });
  const tails = new FeedTails(shards);
  const commands = Array.from({ length: 20 }, (_, i) => command(`item ${i}`));
  const isMoving = commands.map(({ identity }) => placementOf(keyspace, identity).partition === 2);
  const slot = slotOf(2);
  await redis.cluster('SETSLOT', slot, 'MIGRATING', await voter.cluster('MYID'));
  const results = await saves.commit(commands);
  expect(results.map(({ kind }) => kind)).toEqual(isMoving.map((moving) => (moving ? 'unknown' : 'saved')));
  await tails.poll(shards.shardOf(0));
  expect(tails.all.map((tail) => tail !== null)).toEqual([true, true, false, true]);
  await redis.cluster('SETSLOT', slot, 'STABLE');
  await tails.poll(shards.shardOf(0));
  expect(tails.all[2]).not.toBeNull();
});
