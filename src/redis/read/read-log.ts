// Reads parts of the logs in limited memory.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import type { ListOrder } from '../../items/ports.ts';
import { itemsKey, type Keyspace } from '../data/keys.ts';
import type { LogPosition } from '../data/log-reader.ts';
import type { StreamEntry } from '../data/stream-entry.ts';

const SCRIPT = readFileSync(new URL('read-log.lua', import.meta.url), 'utf8');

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
  part: (redis, range) => readLog(redis, keyspace, range),
  async at(redis, { partition, id }) {
    const [entry = null] = (await redis.xrange(itemsKey(keyspace, partition), id, id)) as StreamEntry[];
    return entry;
  },
});

/** Reads a part of a range. Throws the errors of ioredis. */
async function readLog(
  redis: Redis,
  keyspace: Keyspace,
  { partition, order, first, last, count, maxBytes }: LogRange,
): Promise<LogPart> {
  const reply = await redis.eval(SCRIPT, 1, itemsKey(keyspace, partition), order, first, last, count, maxBytes);
  const [isLast, ...entries] = reply as [number, ...ReadEntry[]];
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
