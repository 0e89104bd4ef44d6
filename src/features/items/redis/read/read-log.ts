// Reads parts of the logs in limited memory.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import type { LogPosition } from '../../../../model/log-id.ts';
import type { ListOrder } from '../../../../model/ports.ts';
import { holdWrites } from '../../../../redis/connection/connect.ts';
import { itemsKey, type Keyspace } from '../../../../redis/data/keys.ts';
import { readEntry, type StoredEntry, type StreamEntry, textEntry } from '../../../../redis/data/stream-entry.ts';

const SCRIPT = readFileSync(new URL('read-log.lua', import.meta.url), 'utf8');

/** So many small entries take the script less time than one large entry. `maxBytes` limits the others. */
export const MAX_ENTRIES_PER_READ = 128;

export type LogRange = {
  readonly partition: number;
  readonly order: ListOrder;
  /** As for XRANGE or XREVRANGE. */
  readonly first: string;
  readonly last: string;
  readonly count: number;
  readonly maxBytes: number;
};

/** An entry, or only its id if it is too large; see `wholeEntry`. */
export type ReadEntry = StreamEntry | readonly [id: string];

/** `isLast`: the range has no further entry. Otherwise there is at least one entry. */
export type LogPart = { readonly entries: readonly ReadEntry[]; readonly isLast: boolean };

/**
 * Where single items, pages and the feed get their entries. Both methods throw the errors of ioredis, or a `ServiceFailure` if
 * an entry exists and cannot be read.
 */
export type Logs = {
  part(redis: Redis, range: LogRange): Promise<LogPart>;
  /** Null only if the item was erased, or its content has expired. */
  at(redis: Redis, position: LogPosition): Promise<StreamEntry | null>;
};

/** Reads what is in Redis. */
export const redisLogs = (keyspace: Keyspace): Logs => ({
  async part(redis, range) {
    // The marks of the archive are read next.
    holdWrites(redis);
    const { entries, isLast } = await readStored(redis, keyspace, range);
    return { entries: entries.map((entry) => (entry.length === 2 ? textEntry(entry) : [entry[0].toString()])), isLast };
  },
  at(redis, { partition, id }) {
    holdWrites(redis);
    return readEntry(redis, itemsKey(keyspace, partition), id);
  },
});

/** A `LogPart` as Redis has it. Throws the errors of ioredis. */
export async function readStored(
  redis: Redis,
  keyspace: Keyspace,
  { partition, order, first, last, count, maxBytes }: LogRange,
) {
  const log = itemsKey(keyspace, partition);
  const reply = await redis.callBuffer('EVAL', SCRIPT, 1, log, order, first, last, count, maxBytes);
  const [isLast, ...entries] = reply as [number, ...(StoredEntry | readonly [id: Buffer])[]];
  return { entries, isLast: isLast === 1 };
}

/** Reads the fields of a large entry. Returns null if it was erased. */
export async function wholeEntry(
  logs: Logs,
  redis: Redis,
  partition: number,
  entry: ReadEntry,
): Promise<StreamEntry | null> {
  return entry.length === 2 ? entry : logs.at(redis, { partition, id: entry[0] });
}
