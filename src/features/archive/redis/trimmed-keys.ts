// What erasure and expiry need to know of the items whose entries are only in the archive.
import type { Redis } from 'ioredis';
import type { IdRange, LogId } from '../../../model/log-id.ts';
import type { ItemKey } from '../format/line.ts';

/**
 * Returns the first such items in a range, at most `count`, and none only if there are none. Throws the errors of ioredis, or
 * `ServiceFailure` if the archive cannot be read.
 */
export type TrimmedKeys = (
  redis: Redis,
  partition: number,
  range: IdRange,
  count: number,
) => Promise<readonly ItemKey[]>;

/** Returns those that have one of these ids, which are sorted. Throws like `TrimmedKeys`. */
export type TrimmedKeysAt = (redis: Redis, partition: number, ids: readonly LogId[]) => Promise<readonly ItemKey[]>;
