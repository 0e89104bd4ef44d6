// Keys can be deleted while a connection stays open. Until the gate closes, an empty partition must not look like one without items.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import { notAccepted } from '../connection/gated-redis.ts';
import { countsKey, type Keyspace } from './keys.ts';

const MARKS_SCRIPT = readFileSync(new URL('read-marks.lua', import.meta.url), 'utf8');

/** So few commands cost less than a script. */
export const MAX_SINGLE_READS = 2;

/** The fields of read-marks.lua for each partition. Not for a Redis Cluster, where their keys are in different slots. */
export async function readMarks(redis: Redis, keyspace: Keyspace, partitions: readonly number[]): Promise<string[][]> {
  const keys = partitions.map((partition) => countsKey(keyspace, partition));
  const text = (await redis.eval(MARKS_SCRIPT, keys.length, ...keys)) as string;
  return text.split('\n').map((line) => line.split(' '));
}

/** Reads fields of the counts. Throws LOADING if the partition has lost the id of its archive. */
export async function readKeptCounts(
  redis: Redis,
  keyspace: Keyspace,
  partition: number,
  ...fields: string[]
): Promise<(string | null)[]> {
  const isArchived = keyspace.archived?.has(partition) === true;
  const values = await redis.hmget(countsKey(keyspace, partition), ...fields, 'archive');
  if (isArchived && values[fields.length] === null) throw notAccepted();
  return values;
}

/**
 * Send it behind a read of the index, with the number of buckets that was used. Throws LOADING if the index has another one, or is
 * being resized: a missing entry may then be in another bucket.
 */
export async function checkBuckets(redis: Redis, keyspace: Keyspace, partition: number, used: number): Promise<void> {
  const [buckets = null] = await readKeptCounts(redis, keyspace, partition, 'buckets');
  if (buckets !== null && Number(buckets) !== used) throw new Error('LOADING the index is being resized');
}
