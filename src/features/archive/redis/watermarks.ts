// The one rule for where the content of an item is. archiver/README.md draws these marks on a line.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import { earliest, type IdRange, latest, type LogId, NO_ID } from '../../../model/log-id.ts';
import { holdWrites } from '../../../redis/connection/connect.ts';
import { notAccepted } from '../../../redis/connection/gated-redis.ts';
import { readKeptCounts } from '../../../redis/data/kept-counts.ts';
import { countsKey, type Keyspace } from '../../../redis/data/keys.ts';
import { jointRead } from './joint-read.ts';

const MARKS_SCRIPT = readFileSync(new URL('read-marks.lua', import.meta.url), 'utf8');

/** Contents up to `expired` are gone. Segments have those up to `sealed`, and the log those after `trimmed`. */
export type Watermarks = { readonly expired: LogId; readonly trimmed: LogId; readonly sealed: LogId };

/** Marks only move forward. So read them after the log: if entries were missing there, the marks show it. */
export async function readWatermarks(redis: Redis, keyspace: Keyspace, partition: number): Promise<Watermarks> {
  const [expired, trimmed, sealed] = await readKeptCounts(redis, keyspace, partition, 'expired', 'trimmed', 'sealed');
  return { expired: expired ?? NO_ID, trimmed: trimmed ?? NO_ID, sealed: sealed ?? NO_ID };
}

/** The same for callers that ask at the same moment, with one command. */
export const jointWatermarks = (shards: { readonly keyspace: Keyspace }) =>
  jointRead<void, Watermarks>(async (redis, partition, callers) => {
    holdWrites(redis);
    const marks = await readWatermarks(redis, shards.keyspace, partition);
    return callers.map(() => marks);
  });

/** The same for several partitions, in one command. Not for a Redis Cluster, where their keys are in different slots. */
export async function readAllWatermarks(
  redis: Redis,
  keyspace: Keyspace,
  partitions: readonly number[],
): Promise<Watermarks[]> {
  const areArchived = partitions.map((partition) => keyspace.archived?.has(partition) === true);
  const keys = partitions.map((partition) => countsKey(keyspace, partition));
  const text = (await redis.eval(MARKS_SCRIPT, keys.length, ...keys)) as string;
  return text.split('\n').map((line, i) => {
    const [expired = NO_ID, trimmed = NO_ID, sealed = NO_ID, hasArchive] = line.split(' ');
    // See `readKeptCounts`.
    if (areArchived[i] && hasArchive !== '1') throw notAccepted();
    return { expired, trimmed, sealed };
  });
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
