// See `SiteStore`. The notes are fields of the first meta hash.
import type { Redis } from 'ioredis';
import type { SiteStore } from '../site-watch.ts';
import { GatedRedis } from '../../../redis/connection/gated-redis.ts';
import { countsKey, metaKey } from '../../../redis/data/keys.ts';
import { listingTurnOf } from '../../../redis/data/listing-turn.ts';
import { addToMeta } from '../../../redis/data/meta-hash.ts';
import { allPartitions, type Shards } from '../../../redis/data/shards.ts';

/** The two Redis users have the rights for different commands. */
export function siteStoreOf(shards: Shards, user: 'service' | 'archiver'): SiteStore {
  const meta = (): string => metaKey(shards.keyspace, 0);
  /** It passes a closed gate, because its replies decide whether the gate opens. */
  const send = async <T>(commands: (redis: Redis) => Promise<T>, partition = 0): Promise<T> => {
    const redis = shards.shardOf(partition).commands;
    return redis instanceof GatedRedis ? redis.inspect(() => commands(redis)) : commands(redis);
  };
  return {
    async read() {
      const [archive, fields] = await send((redis) =>
        Promise.all([redis.hget(countsKey(shards.keyspace, 0), 'archive'), redis.hgetall(meta())]),
      );
      return { archive, notes: Object.keys(fields) };
    },
    readMetas: () =>
      Promise.all(
        allPartitions(shards.keyspace).map((one) => send((redis) => redis.hgetall(metaKey(shards.keyspace, one)), one)),
      ),
    listingTurn: (folder) => listingTurnOf(shards, folder, user),
    async note(text) {
      await send<unknown>((redis) =>
        user === 'service' ? addToMeta(redis, meta(), { [text]: '1' }) : redis.hset(meta(), text, '1'),
      );
    },
  };
}
