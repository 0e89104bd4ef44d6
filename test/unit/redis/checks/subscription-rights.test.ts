// The rights of subscriptions in a Redis Cluster, where each master has its own users.
import { expect, test } from 'vitest';
import type { Shards } from '../../../../src/redis/data/shards.ts';
import { subscriptionRightsProblem } from '../../../../src/redis/checks/subscription-rights.ts';

test('each master is asked about a partition of its own, and each command that one denies is named once', async () => {
  const all = [['zadd'], ['zadd', 'xadd']].map((denied, partition) => ({
    partitions: [partition],
    commands: {
      eval: async (_script: string, _keys: number, key: string) =>
        key.includes(`{${partition}}`) ? denied : Promise.reject(new Error('MOVED 1 elsewhere')),
    },
  }));
  const shards = { keyspace: { prefix: '' }, all, partitionsOf: ({ partitions }: (typeof all)[number]) => partitions };
  expect((await subscriptionRightsProblem(shards as unknown as Shards))?.text).toContain('may not send ZADD, XADD for');
});
