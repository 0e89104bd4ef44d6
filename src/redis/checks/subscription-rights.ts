// Asks Redis whether it would run the commands of subscriptions, so that an instance knows it before a consumer does.
import { readFileSync } from 'node:fs';
import { metaKey, subscriptionsKey } from '../data/keys.ts';
import type { Shards } from '../data/shards.ts';
import { certain, type SetupProblem } from './setup-problem.ts';

const DENIED_COMMANDS = readFileSync(new URL('denied-commands.lua', import.meta.url), 'utf8');

/** Those of the keys `sub:…` in ops/redis/users.acl. A test compares them. */
export const SUBSCRIPTION_COMMANDS =
  'del get set sadd srem smembers hget hdel hincrby hkeys hmget hset xadd xdel xrange xrevrange zadd zcard zcount zrange zrangebylex zrangebyscore zrem zremrangebylex zrevrangebyscore zscan zscore'.split(
    ' ',
  );

/** Returns the problem, or null. Throws the errors of ioredis. */
export async function subscriptionRightsProblem(shards: Shards): Promise<SetupProblem | null> {
  const { keyspace } = shards;
  const replies = await Promise.all(
    shards.all.map(async (shard): Promise<string[]> => {
      const [partition] = shards.partitionsOf(shard);
      if (partition === undefined) return [];
      const keys = [metaKey(keyspace, partition), subscriptionsKey(keyspace, partition)];
      return (await shard.commands.eval(DENIED_COMMANDS, 1, ...keys, ...SUBSCRIPTION_COMMANDS)) as string[];
    }),
  );
  const denied = [...new Set(replies.flat())];
  if (denied.length === 0) return null;
  const what = denied.length === SUBSCRIPTION_COMMANDS.length ? 'any command' : denied.join(', ').toUpperCase();
  return certain(
    'login',
    'warns',
    `subscriptions deliver nothing, because the Redis user may not send ${what} for the keys ${keyspace.prefix}sub:*: restart all Redis nodes with the users.acl of this version (sh ops/compose/restart-redis.sh), or allow it`,
  );
}
