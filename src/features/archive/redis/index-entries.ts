// Reads the index, which decides whether an archived item exists. All functions throw the errors of ioredis.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import type { ItemKey } from '../format/line.ts';
import { Identity } from '../../../model/content.ts';
import { holdWrites } from '../../../redis/connection/connect.ts';
import { checkBuckets } from '../../../redis/data/kept-counts.ts';
import { indexKey, type Keyspace, placementOf } from '../../../redis/data/keys.ts';

const READ_BUCKETS = readFileSync(new URL('read-buckets.lua', import.meta.url), 'utf8');
/** Reading them blocks Redis for 3 ms if each has 500 entries. */
const BUCKETS_PER_READ = 16;
const KEYS_PER_READ = 1_000;

export const bucketOf = (keyspace: Keyspace, digest: string): number =>
  placementOf(keyspace, new Identity(digest)).bucket;

/** Whether the index has this digest with this id. */
export async function isIndexed(redis: Redis, keyspace: Keyspace, key: Omit<ItemKey, 'source'>): Promise<boolean> {
  const { buckets } = keyspace;
  if (await isInBucket(redis, keyspace, key)) return true;
  await checkBuckets(redis, keyspace, key.partition, buckets);
  return false;
}

async function isInBucket(redis: Redis, keyspace: Keyspace, key: Omit<ItemKey, 'source'>): Promise<boolean> {
  holdWrites(redis);
  const index = indexKey(keyspace, key.partition, bucketOf(keyspace, key.digest));
  return (await redis.hget(index, Buffer.from(key.digest, 'hex'))) === key.id;
}

/** Those that are not erased. */
export async function existing<T extends ItemKey>(redis: Redis, keyspace: Keyspace, keys: readonly T[]): Promise<T[]> {
  const found: T[] = [];
  for (let first = 0; first < keys.length; first += KEYS_PER_READ) {
    const some = keys.slice(first, first + KEYS_PER_READ);
    const [exists] = await Promise.all([
      Promise.all(some.map((key) => isInBucket(redis, keyspace, key))),
      ...[...new Set(some.map(({ partition }) => partition))].map((one) =>
        checkBuckets(redis, keyspace, one, keyspace.buckets),
      ),
    ]);
    found.push(...some.filter((_, i) => exists[i]));
  }
  return found;
}

/** The whole index of a partition, a part at a time and in no order. It does not know sources. */
export async function* indexEntries(redis: Redis, keyspace: Keyspace, partition: number): AsyncGenerator<ItemKey[]> {
  const all = keyspace.buckets;
  for (let first = 0; first < all; first += BUCKETS_PER_READ) {
    const buckets = Array.from({ length: Math.min(BUCKETS_PER_READ, all - first) }, (_, i) => first + i);
    // In a script, because ioredis would turn the binary digests of HGETALL into the names of an object.
    const keys = buckets.map((bucket) => indexKey(keyspace, partition, bucket));
    const [reply] = await Promise.all([
      redis.callBuffer('EVAL', READ_BUCKETS, keys.length, ...keys),
      checkBuckets(redis, keyspace, partition, all),
    ]);
    const values = (reply as Buffer[][]).flat();
    yield values.flatMap((digest, i) =>
      i % 2 === 0 ? [{ partition, id: String(values[i + 1]), digest: digest.toString('hex'), source: '' }] : [],
    );
  }
}
