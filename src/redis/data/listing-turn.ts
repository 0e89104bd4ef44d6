// See `ListingTurn`.
import { hash, randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import type { ListingTurn } from '../../lib/object-store/listing-turn.ts';
import { GatedRedis } from '../connection/gated-redis.ts';
import { partitionLockKey } from './keys.ts';
import type { Shards } from './shards.ts';

/** For the time that a listing takes, and for a late timer. */
const SPARE_MS = 1_500;

/** `folder` has the whole URL, so a process with a wrong one takes no turn from the others. The archiver may only read locks. */
export function listingTurnOf(shards: Shards, folder: string, user: 'service' | 'archiver'): ListingTurn {
  const key = `${partitionLockKey(shards.keyspace, 0)}:listing-${hash('sha256', folder).slice(0, 12)}`;
  const own = randomUUID();
  /** It passes a closed gate, because a site that has stepped down lists, too. */
  const send = async <T>(command: (redis: Redis) => Promise<T>): Promise<T> => {
    const redis = shards.shardOf(0).commands;
    return redis instanceof GatedRedis ? redis.inspect(() => command(redis)) : command(redis);
  };
  return {
    async isTaken() {
      const [holder = null] = await send((redis) => redis.mget(key)).catch(() => []);
      return holder !== null && holder !== own;
    },
    async take(intervalMs) {
      if (user === 'service') await send((redis) => redis.set(key, own, 'PX', intervalMs + SPARE_MS)).catch(() => {});
    },
  };
}
