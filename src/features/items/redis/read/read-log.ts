// Reads parts of the logs in limited memory.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import type { LogId, LogPosition } from '../../../../model/log-id.ts';
import type { ListOrder } from '../../../../model/ports.ts';
import { holdWrites } from '../../../../redis/connection/connect.ts';
import { withLogEntries } from '../../../../redis/data/ids-in-lua.ts';
import { itemsKey, type Keyspace } from '../../../../redis/data/keys.ts';
import {
  entriesIn,
  readEntry,
  type StoredEntry,
  type StreamEntry,
  textEntry,
} from '../../../../redis/data/stream-entry.ts';

const SCRIPT = withLogEntries(readFileSync(new URL('read-log.lua', import.meta.url), 'utf8'));

const BY_IDS_SCRIPT = withLogEntries(readFileSync(new URL('read-entries.lua', import.meta.url), 'utf8'));
/** Of the entries that are read by their ids. */
const BYTES_PER_READ = 262_144;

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
  part(redis, range) {
    return readPart(redis, keyspace, range, (entry): ReadEntry =>
      entry.length === 2 ? textEntry(entry) : [entry[0].toString()],
    );
  },
  at(redis, { partition, id }) {
    holdWrites(redis);
    return readEntry(redis, itemsKey(keyspace, partition), id);
  },
});

/** A `ReadEntry` as Redis has it. */
export type StoredOrId = StoredEntry | readonly [id: Buffer];

async function runScript(redis: Redis, keyspace: Keyspace, range: LogRange, form: 'stored' | 'joined') {
  const { partition, order, first, last, count, maxBytes } = range;
  const log = itemsKey(keyspace, partition);
  const reply = await redis.callBuffer('EVAL', SCRIPT, 1, log, order, first, last, count, maxBytes, form);
  const [isLast, ...entries] = reply as [number, ...(StoredOrId | Buffer)[]];
  return { entries, isLast: isLast === 1 };
}

/** A `LogPart` in which `read` converts the entries that are not small. Throws the errors of ioredis. */
export async function readPart<Entry>(
  redis: Redis,
  keyspace: Keyspace,
  range: LogRange,
  read: (entry: StoredOrId) => Entry,
) {
  // Other partitions, and the marks of the archive, are read next.
  holdWrites(redis);
  const { entries, isLast } = await runScript(redis, keyspace, range, 'joined');
  return { entries: entriesIn(entries, read), isLast };
}

/** A `LogPart` as Redis has it. Throws the errors of ioredis. */
export async function readStored(redis: Redis, keyspace: Keyspace, range: LogRange) {
  const { entries, isLast } = await runScript(redis, keyspace, range, 'stored');
  return { entries: entries as StoredOrId[], isLast };
}

/**
 * The entries with the first of these ids, at least one. An entry is undefined if it is large, or not in Redis; that holds for
 * at most `maxAbsent`. Throws the errors of ioredis.
 */
export async function readSome(
  redis: Redis,
  log: string,
  ids: readonly LogId[],
  maxAbsent: number,
): Promise<(StreamEntry | undefined)[]> {
  const reply = await redis.callBuffer('EVAL', BY_IDS_SCRIPT, 1, log, ids.join(' '), BYTES_PER_READ, maxAbsent);
  const [count, ...elements] = reply as [number, ...(StoredEntry | Buffer)[]];
  const entries = entriesIn(elements, textEntry);
  let next = 0;
  return ids.slice(0, count).map((id) => (entries[next]?.[0] === id ? entries[next++] : undefined));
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
