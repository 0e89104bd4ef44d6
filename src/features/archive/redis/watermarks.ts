// The one rule for where the content of an item is. archiver/README.md draws these marks on a line.
import type { Redis } from 'ioredis';
import { earliest, type IdRange, latest, type LogId, NO_ID } from '../../../model/log-id.ts';
import { holdWrites } from '../../../redis/connection/connect.ts';
import { notAccepted } from '../../../redis/connection/gated-redis.ts';
import { MAX_SINGLE_READS, readKeptCounts, readMarks } from '../../../redis/data/kept-counts.ts';
import type { Keyspace } from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { jointRead } from './joint-read.ts';

/** Contents up to `expired` are gone. Segments have those up to `sealed`, and the log those after `trimmed`. */
export type Watermarks = { readonly expired: LogId; readonly trimmed: LogId; readonly sealed: LogId };

/** Marks only move forward. So read them after the log: if entries were missing there, the marks show it. */
export async function readWatermarks(redis: Redis, keyspace: Keyspace, partition: number): Promise<Watermarks> {
  const [expired, trimmed, sealed] = await readKeptCounts(redis, keyspace, partition, 'expired', 'trimmed', 'sealed');
  return { expired: expired ?? NO_ID, trimmed: trimmed ?? NO_ID, sealed: sealed ?? NO_ID };
}

async function readAllWatermarks(
  redis: Redis,
  keyspace: Keyspace,
  partitions: readonly number[],
): Promise<Watermarks[]> {
  if (partitions.length <= MAX_SINGLE_READS)
    return Promise.all(partitions.map((one) => readWatermarks(redis, keyspace, one)));
  const areArchived = partitions.map((partition) => keyspace.archived?.has(partition) === true);
  const all = await readMarks(redis, keyspace, partitions);
  return all.map(([expired = NO_ID, trimmed = NO_ID, sealed = NO_ID, hasArchive], i) => {
    // See `readKeptCounts`.
    if (areArchived[i] && hasArchive !== '1') throw notAccepted();
    return { expired, trimmed, sealed };
  });
}

/** The same with one command for all who ask at the same moment. In a Redis Cluster, each partition needs its own. */
export function jointWatermarks(shards: Pick<Shards, 'keyspace' | 'isCluster'>) {
  const read = jointRead<number, Watermarks>(async (redis, _, asked) => {
    holdWrites(redis);
    const partitions = [...new Set(asked)];
    const all = await readAllWatermarks(redis, shards.keyspace, partitions);
    return asked.map((partition) => all[partitions.indexOf(partition)] as Watermarks);
  });
  return (redis: Redis, partition: number): Promise<Watermarks> =>
    read(redis, shards.isCluster ? partition : 0, partition);
}

/** The parts of a range by where their contents are. Each can be empty. */
export function divide(
  { after, last }: IdRange,
  { expired, trimmed }: Omit<Watermarks, 'sealed'>,
): Record<'expired' | 'archived' | 'inRedis', IdRange> {
  return {
    expired: { after, last: earliest(last, expired) },
    archived: { after: latest(after, expired), last: earliest(last, trimmed) },
    inRedis: { after: latest(after, expired, trimmed), last },
  };
}
