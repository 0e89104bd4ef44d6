// How far the entries of a partition have left its log.
import type { Redis } from 'ioredis';
import { type IdRange, NO_ID } from '../../items/log-id.ts';
import { readKeptCounts } from '../data/kept-counts.ts';
import type { Keyspace } from '../data/keys.ts';

/** The ids whose items are only in the archive: contents before them have expired, and later ones are in the log. */
export async function readArchivedRange(redis: Redis, keyspace: Keyspace, partition: number): Promise<IdRange> {
  const [expired, trimmed] = await readKeptCounts(redis, keyspace, partition, 'expired', 'trimmed');
  return { after: expired ?? NO_ID, last: trimmed ?? NO_ID };
}
