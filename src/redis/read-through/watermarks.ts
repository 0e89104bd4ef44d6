// The one rule for where the content of an item is. archiver/README.md draws these marks on a line.
import type { Redis } from 'ioredis';
import { earliest, type IdRange, latest, type LogId, NO_ID } from '../../items/log-id.ts';
import { readKeptCounts } from '../data/kept-counts.ts';
import type { Keyspace } from '../data/keys.ts';

/** Contents up to `expired` are gone. Segments have those up to `sealed`, and the log those after `trimmed`. */
export type Watermarks = { readonly expired: LogId; readonly trimmed: LogId; readonly sealed: LogId };

/** Marks only move forward. So read them after the log: if entries were missing there, the marks show it. */
export async function readWatermarks(redis: Redis, keyspace: Keyspace, partition: number): Promise<Watermarks> {
  const [expired, trimmed, sealed] = await readKeptCounts(redis, keyspace, partition, 'expired', 'trimmed', 'sealed');
  return { expired: expired ?? NO_ID, trimmed: trimmed ?? NO_ID, sealed: sealed ?? NO_ID };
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
