// A numbered partition that can forget: its ids are from 1970, so each item is old enough as soon as it has expired.
import type { Redis } from 'ioredis';
import { openFile } from '../../src/features/archive/format/file-reader.ts';
import { ERASED, JOURNAL, listOurs } from '../../src/features/archive/format/names.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import { msOf } from '../../src/model/log-id.ts';
import { countsKey } from '../../src/redis/data/keys.ts';
import { allPartitions, type Shards } from '../../src/redis/data/shards.ts';
import { Forgetting } from '../../src/features/erasure/redis/forgetting.ts';
import { entryOf } from '../../src/features/archive/redis/archived-entry.ts';
import { itemOf, numberedPartition } from './numbered-partition.ts';
import { onlyShard } from './open-store.ts';

export const PERIOD_MS = 30 * 86_400_000;

const ascending = (a: number, b: number): number => a - b;

/** Does all that an instance would do now, without its pause between two walks. */
export async function forget(redis: Redis, shards: Shards): Promise<void> {
  const { keyspace } = shards;
  for (const partition of allPartitions(keyspace)) await redis.hdel(countsKey(keyspace, partition), 'walkedAt');
  const forgetting = new Forgetting(shards, PERIOD_MS);
  while (await forgetting.forgetSome());
}

export async function forgettingPartition(redis: Redis) {
  const partition = await numberedPartition(redis);
  const { keys, keyspace, files, context } = partition;
  const asInstance = () => forget(redis, onlyShard(redis, keyspace));
  const wipe = () => redis.del(Object.values(keys));
  return {
    ...partition,
    asInstance,
    wipe,
    /** A new process, which also fills an empty Redis. */
    restarted: () => new Archiver(context, { rebuilds: true }),

    /** The items up to this one expire, and become forgettable. */
    age: async (n: number): Promise<void> => {
      await asInstance();
      await partition.leaveLog('expired', n);
      await asInstance();
    },

    /** Sends the content of this item again. Returns the number of the item that has it afterwards. */
    sendAgain: async (n: number): Promise<number> => {
      const digest = Buffer.from(itemOf(n).digest, 'hex');
      const known = await redis.hget(keys.index, digest);
      if (known !== null) return msOf(known);
      const next = await redis.hincrby(keys.counts, 'saved', 1);
      const [id, fields] = entryOf(itemOf(next, 0, `order ${n}`));
      await Promise.all([redis.xadd(keys.log, id, ...fields), redis.hset(keys.index, digest, id)]);
      return next;
    },

    /** Returns a function that restores it. */
    backUp: async (): Promise<() => Promise<void>> => {
      const dumps = await Promise.all(
        Object.values(keys).map(async (key) => [key, await redis.dumpBuffer(key)] as const),
      );
      return async () => {
        await wipe();
        for (const [key, dump] of dumps) if (dump !== null) await redis.restore(key, 0, dump);
      };
    },

    indexed: async (): Promise<number[]> => (await redis.hvals(keys.index)).map(msOf).toSorted(ascending),

    /** The items of which any file has the id. */
    filed: async (): Promise<number[]> => {
      const all = (await Promise.all(['items/000', JOURNAL, ERASED].map((folder) => listOurs(files, folder)))).flat();
      const found = await Promise.all(all.map(async (file) => (await openFile(files, file, 'whole')).keys()));
      return [...new Set(found.flat().map(({ id }) => msOf(id)))].toSorted(ascending);
    },

    counts: async () => {
      const { saved, deleted, forgotten } = await partition.state();
      return { saved, deleted, forgotten: forgotten.items };
    },
  };
}
