// How subscriptions read the logs. Scripts get only ids, so entries can also come from elsewhere.
import type { Redis } from 'ioredis';
import { type LogPosition, positionOf } from '../../items/log-id.ts';
import { holdWrites } from '../connection/connect.ts';
import { itemsKey } from './keys.ts';
import type { Shards } from './shards.ts';
import { rawEntry, type RawEntry, readEntry, type StoredEntry } from './stream-entry.ts';

/** A stream id in the log of a partition. */

export type LogPage = {
  readonly partition: number;
  /** The next entries, without a gap. Only erased and expired ones are missing. */
  readonly entries: readonly RawEntry[];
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
  /** Null only if the item was erased, or its content has expired. */
  at(redis: Redis, position: LogPosition): Promise<RawEntry | null>;
  /** How many entries follow. It may be an estimate. */
  countAfter(redis: Redis, position: LogPosition): Promise<number>;
};

type Streams = [key: Buffer, entries: StoredEntry[]][] | null;

/** Up to this number, entries are counted exactly. */
const COUNTED = 16;

/** Reads what is in Redis. */
export function redisLogReader(shards: Pick<Shards, 'keyspace' | 'isCluster'>): LogReader {
  const keyOf = ({ partition }: LogPosition): string => itemsKey(shards.keyspace, partition);

  async function read(redis: Redis, positions: readonly LogPosition[], count: number, blockMs?: number) {
    const block = blockMs === undefined ? [] : ['BLOCK', blockMs];
    const streams = ['STREAMS', ...positions.map(keyOf), ...positions.map(({ id }) => id)];
    const reply = (await redis.callBuffer('XREAD', 'COUNT', count, ...block, ...streams)) as Streams;
    const found = new Map(reply?.map(([key, entries]) => [key.toString(), entries]));
    const pages = positions.map((position): LogPage => {
      const entries = found.get(keyOf(position))?.map(rawEntry) ?? [];
      return { partition: position.partition, entries, isEnd: entries.length < count };
    });
    // After it has waited, Redis 7.0 returns only the log that ended the wait.
    return blockMs === undefined ? pages : pages.filter(({ entries }) => entries.length > 0);
  }

  return {
    async after(redis, positions, count, blockMs) {
      holdWrites(redis);
      if (!shards.isCluster) return read(redis, positions, count, blockMs);
      // In a Redis Cluster, one command can read only one partition, so none can wait for all.
      return (await Promise.all(positions.map((position) => read(redis, [position], count)))).flat();
    },

    at(redis, position) {
      holdWrites(redis);
      return readEntry(redis, keyOf(position), position.id);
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
