// Reads the index, which decides whether an archived item exists. All functions throw the errors of ioredis.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import type { ItemKey } from '../format/line.ts';
import { Identity } from '../../../model/content.ts';
import { holdWrites } from '../../../redis/connection/connect.ts';
import { checkBuckets, MAX_SINGLE_READS } from '../../../redis/data/kept-counts.ts';
import { indexKey, type Keyspace, packedDigests, placementOf } from '../../../redis/data/keys.ts';

const READ_BUCKETS = readFileSync(new URL('read-buckets.lua', import.meta.url), 'utf8');
const INDEXED_IDS = readFileSync(new URL('indexed-ids.lua', import.meta.url), 'utf8');
/** Reading them blocks Redis for 3 ms if each has 500 entries. */
const BUCKETS_PER_READ = 16;
const KEYS_PER_READ = 1_000;
/** A script takes less than a millisecond for them, also if their buckets are full. */
const KEYS_PER_SCRIPT = 128;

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

/** The ids that the index has for a few digests of a partition, with one script. Those of unknown digests are empty. */
export async function indexedIds(
  redis: Redis,
  keyspace: Keyspace,
  partition: number,
  digests: readonly string[],
): Promise<string[]> {
  const keys = digests.map((digest) => indexKey(keyspace, partition, bucketOf(keyspace, digest)));
  return String(await redis.eval(INDEXED_IDS, keys.length, ...keys, packedDigests(digests))).split(' ');
}

/** Those of some keys of one partition that are not erased. */
async function existingIn<T extends ItemKey>(redis: Redis, keyspace: Keyspace, partition: number, keys: readonly T[]) {
  holdWrites(redis);
  const read = async (some: readonly T[]): Promise<T[]> => {
    if (some.length <= MAX_SINGLE_READS) {
      const exists = await Promise.all(some.map((key) => isInBucket(redis, keyspace, key)));
      return some.filter((_, i) => exists[i]);
    }
    const digests = some.map(({ digest }) => digest);
    const ids = await indexedIds(redis, keyspace, partition, digests);
    return some.filter(({ id }, i) => id === ids[i]);
  };
  const [found] = await Promise.all([
    Promise.all(partsOf(keys, KEYS_PER_SCRIPT).map(read)),
    checkBuckets(redis, keyspace, partition, keyspace.buckets),
  ]);
  return ([] as T[]).concat(...found);
}

const partsOf = <T>(all: readonly T[], size: number): T[][] =>
  Array.from({ length: Math.ceil(all.length / size) }, (_, i) => all.slice(i * size, (i + 1) * size));

/** Those that are not erased, in their order. */
export async function existing<T extends ItemKey>(redis: Redis, keyspace: Keyspace, keys: readonly T[]): Promise<T[]> {
  const found: T[] = [];
  for (const some of partsOf(keys, KEYS_PER_READ)) {
    const partitions = [...new Set(some.map(({ partition }) => partition))];
    const ofEach = partitions.map((one) =>
      existingIn(
        redis,
        keyspace,
        one,
        some.filter(({ partition }) => partition === one),
      ),
    );
    const kept = new Set(([] as T[]).concat(...(await Promise.all(ofEach))));
    found.push(...some.filter((key) => kept.has(key)));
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
