// How subscriptions read the logs. Scripts get only ids, so entries can also come from elsewhere.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import { type LogPosition, positionOf } from '../../model/log-id.ts';
import { holdWrites } from '../connection/connect.ts';
import { plainBytes } from './compression.ts';
import { withLogEntries } from './ids-in-lua.ts';
import { itemsKey } from './keys.ts';
import type { Shards } from './shards.ts';
import { entriesIn, rawEntry, type RawEntry, type StoredEntry } from './stream-entry.ts';

const SCRIPT = withLogEntries(readFileSync(new URL('read-pages.lua', import.meta.url), 'utf8'));

/** Of all pages of one read, without the last entry of each. */
export const READ_BYTES = 4_194_304;
/** A larger entry is read only when it is needed, and by itself. */
export const LARGE_ENTRY_BYTES = 262_144;

/** With `omittedBytes`, the entry was too large for this read, and has no fields. */
export type LogEntry = readonly [...RawEntry, omittedBytes?: number];

export type LogPage = {
  readonly partition: number;
  /** The next entries, without a gap. Only erased and expired ones are missing. */
  readonly entries: readonly LogEntry[];
  /** The log had no further entry. Outside a Redis Cluster, all pages of one read end at the same instant. */
  readonly isEnd: boolean;
};

/**
 * `redis` is the connection to use for the master of the partitions. All methods throw the errors of ioredis, or a
 * `ServiceFailure` if an entry exists and cannot be read.
 */
export type LogReader = {
  /**
   * Up to `count` entries after each position. With `blockMs`, it may wait so long for the first one, and may leave out the
   * pages of other logs.
   */
  after(redis: Redis, positions: readonly LogPosition[], count: number, blockMs?: number): Promise<LogPage[]>;
  /** Null only if the item was erased, or its content has expired. The fields of an entry over `maxBytes` are omitted. */
  at(redis: Redis, position: LogPosition, maxBytes?: number): Promise<LogEntry | null>;
  /** How many entries follow. It may be an estimate. */
  countAfter(redis: Redis, position: LogPosition): Promise<number>;
};

type Streams = [key: Buffer, entries: StoredEntry[]][] | null;
type ScriptEntry = readonly [...StoredEntry, omittedBytes?: number];
type ScriptPage = [isEnd: number, ...(ScriptEntry | Buffer)[]];

/** Up to this number, entries are counted exactly. */
const COUNTED = 16;

/** Reads what is in Redis. */
export function redisLogReader(shards: Pick<Shards, 'keyspace' | 'isCluster'>): LogReader {
  const keyOf = ({ partition }: LogPosition): string => itemsKey(shards.keyspace, partition);

  /** The arguments are those of read-pages.lua. */
  async function readBounded(redis: Redis, positions: readonly LogPosition[], ...args: (string | number)[]) {
    const reply = await redis.callBuffer('EVAL', SCRIPT, positions.length, ...positions.map(keyOf), ...args);
    return (reply as ScriptPage[]).map(([isEnd, ...entries], i): LogPage => ({
      partition: positions[i]!.partition,
      entries: entriesIn(entries, ([id, fields, size]: ScriptEntry): LogEntry =>
        size === undefined ? rawEntry([id, fields]) : [id.toString(), [], size],
      ),
      isEnd: isEnd === 1,
    }));
  }

  /** No script can wait. This read begins at the end of the logs, so it brings only what was saved a moment ago. */
  async function readNew(redis: Redis, positions: readonly LogPosition[], count: number, blockMs?: number) {
    const block = blockMs === undefined ? [] : ['BLOCK', blockMs];
    const streams = ['STREAMS', ...positions.map(keyOf), ...positions.map(({ id }) => id)];
    const reply = (await redis.callBuffer('XREAD', 'COUNT', count, ...block, ...streams)) as Streams;
    const found = new Map(reply?.map(([key, entries]) => [key.toString(), entries]));
    let bytes = 0;
    const unpacked = (entry: StoredEntry): LogEntry => {
      const [id, fields] = entry;
      const size = plainBytes(fields[1]!) + (fields[7]?.length ?? 0);
      if (bytes >= READ_BYTES && size > LARGE_ENTRY_BYTES) return [id.toString(), [], size];
      bytes += size;
      return rawEntry(entry);
    };
    const pages = positions.map((position): LogPage => {
      const entries = found.get(keyOf(position))?.map(unpacked) ?? [];
      return { partition: position.partition, entries, isEnd: entries.length < count };
    });
    // After it has waited, Redis 7.0 returns only the log that ended the wait.
    return blockMs === undefined ? pages : pages.filter(({ entries }) => entries.length > 0);
  }

  return {
    async after(redis, positions, count, blockMs) {
      holdWrites(redis);
      const pageBytes = Math.ceil(READ_BYTES / positions.length);
      const read = (some: readonly LogPosition[]): Promise<LogPage[]> =>
        blockMs === undefined
          ? readBounded(redis, some, count, pageBytes, LARGE_ENTRY_BYTES, '+', ...some.map(({ id }) => `(${id}`))
          : readNew(redis, some, count, shards.isCluster ? undefined : blockMs);
      if (!shards.isCluster) return read(positions);
      // In a Redis Cluster, one command can read only one partition, so none can wait for all.
      return (await Promise.all(positions.map((position) => read([position])))).flat();
    },

    async at(redis, position, maxBytes) {
      holdWrites(redis);
      const { id } = position;
      if (maxBytes === undefined)
        return (await redis.xrangeBuffer(keyOf(position), id, id, 'COUNT', 1)).map(rawEntry)[0] ?? null;
      return (await readBounded(redis, [position], 1, READ_BYTES, maxBytes, id, id))[0]?.entries[0] ?? null;
    },

    async countAfter(redis, position) {
      const key = keyOf(position);
      const next = await redis.xrange(key, `(${position.id}`, '+', 'COUNT', COUNTED);
      if (next.length < COUNTED) return next.length;
      const [length, [first], [last]] = await Promise.all([
        redis.xlen(key),
        redis.xrange(key, '-', '+', 'COUNT', 1),
        redis.xrevrange(key, '+', '-', 'COUNT', 1),
      ]);
      if (first?.[0] === next[0]?.[0]) return length;
      // As if the items had come at a steady rate.
      const share = (timeOf(last) - timeOf(next[0])) / Math.max(1, timeOf(last) - timeOf(first));
      return Math.max(COUNTED, Math.round(length * share));
    },
  };
}

const timeOf = (entry: [id: string, fields: unknown] | undefined): number => positionOf(entry?.[0] ?? '0-0', 0).ms;
