// The readers of the logs, with the archive behind them. Each reads its mark after the log: if entries were missing there,
// the mark shows it.
import type { Redis } from 'ioredis';
import {
  idBefore,
  type IdRange,
  isAfter,
  isEmpty,
  isIn,
  latest,
  type LogId,
  type LogPosition,
  MAX_ID,
  NO_ID,
  only,
} from '../../../model/log-id.ts';
import type { ItemKey } from '../format/line.ts';
import { LARGE_ENTRY_BYTES, type LogEntry, type LogPage, type LogReader } from '../../../redis/data/log-reader.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import type { StreamEntry } from '../../../redis/data/stream-entry.ts';
import type { LogPart, LogRange, Logs, ReadEntry } from '../../items/redis/read/read-log.ts';
import { entryOf } from './archived-entry.ts';
import { type ArchivedItems, HUGE_LINE_BYTES } from './archived-items.ts';
import { divide, jointWatermarks, type Watermarks } from './watermarks.ts';

/** Of the entries for subscriptions that one partition gives at a time. */
const PAGE_BYTES = 1024 * 1024;

/** The ids between the bounds of XRANGE or XREVRANGE. */
function idsOf({ order, first, last }: LogRange): IdRange {
  const [low, high] = order === 'asc' ? [first, last] : [last, first];
  const after = low === '-' ? NO_ID : low.startsWith('(') ? low.slice(1) : idBefore(low);
  return { after, last: high === '+' ? MAX_ID : high.startsWith('(') ? idBefore(high.slice(1)) : high };
}

const archivedBy = (marks: Watermarks): IdRange => divide({ after: NO_ID, last: MAX_ID }, marks).archived;

export class ReadThrough {
  readonly #archive: ArchivedItems;
  readonly #marksOf: ReturnType<typeof jointWatermarks>;
  /** The last `trimmed` that was seen for each partition. Before it, reading the log first would be wasted. */
  readonly #trimmed = new Map<number, string>();

  constructor(shards: Pick<Shards, 'keyspace' | 'isCluster'>, archive: ArchivedItems) {
    this.#archive = archive;
    this.#marksOf = jointWatermarks(shards);
  }

  /** For single items, pages and the feed. */
  logs(inRedis: Logs): Logs {
    return {
      part: (redis, range) =>
        range.order === 'asc' ? this.#up(inRedis, redis, range) : this.#down(inRedis, redis, range),
      at: async (redis, position) => (await inRedis.at(redis, position)) ?? this.entry(redis, position),
    };
  }

  /** For subscriptions. */
  reader(inRedis: LogReader): LogReader {
    return {
      after: (redis, positions, count, blockMs) => this.#pages(inRedis, redis, positions, count, blockMs),
      at: async (redis, position, maxBytes) =>
        (await inRedis.at(redis, position, maxBytes)) ?? this.#entryUpTo(redis, position, maxBytes),
      countAfter: async (redis, position) => {
        const [stored, archived] = await Promise.all([
          inRedis.countAfter(redis, position),
          this.#archivedAfter(redis, position),
        ]);
        return stored + (isEmpty(archived) ? 0 : await this.#archive.count(redis, position.partition, archived));
      },
    };
  }

  /** An entry that is only in the archive, or null. */
  async entry(redis: Redis, { partition, id }: LogPosition): Promise<StreamEntry | null> {
    if (!isIn(id, archivedBy(await this.#marksOf(redis, partition)))) return null;
    const item = await this.#archive.item(redis, partition, id);
    return item && entryOf(item);
  }

  /** The first keys after an id of the items that are only in the archive. None if there are none up to `last`. */
  async keys(redis: Redis, partition: number, range: IdRange, count: number): Promise<ItemKey[]> {
    const archived = await this.#archivedIn(redis, partition, range);
    return isEmpty(archived) ? [] : this.#archive.keys(redis, partition, archived, count);
  }

  /** See `TrimmedKeysAt`. */
  async keysAt(redis: Redis, partition: number, ids: readonly LogId[]): Promise<ItemKey[]> {
    const archived = archivedBy(await this.#marks(redis, partition));
    const wanted = ids.filter((id) => isIn(id, archived));
    return wanted.length === 0 ? [] : this.#archive.keysAt(redis, partition, wanted);
  }

  async #entryUpTo(redis: Redis, { partition, id }: LogPosition, entryBytes = Infinity): Promise<LogEntry | null> {
    if (isEmpty(await this.#archivedIn(redis, partition, only(id)))) return null;
    const read = { partition, range: only(id), order: 'asc', count: 1, maxBytes: 0 } as const;
    return (await this.#archive.entries(redis, read, entryBytes))[0] ?? null;
  }

  async #up(inRedis: Logs, redis: Redis, range: LogRange): Promise<LogPart> {
    const wanted = idsOf(range);
    const { partition } = range;
    for (let { after } = wanted; isAfter(wanted.last, after);) {
      const part = this.#seemsTrimmed({ partition, id: after })
        ? null
        : inRedis.part(redis, { ...range, first: `(${after}` });
      const [stored, marks] = await Promise.all([part, this.#marks(redis, partition)]);
      const { archived } = divide({ after, last: wanted.last }, marks);
      if (isEmpty(archived)) {
        if (stored !== null) return stored;
      } else {
        const entries = await this.#entriesIn(redis, range, archived);
        if (entries.length > 0) return { entries, isLast: false };
      }
      after = latest(after, marks.trimmed);
    }
    return { entries: [], isLast: true };
  }

  async #down(inRedis: Logs, redis: Redis, range: LogRange): Promise<LogPart> {
    const [stored, marks] = await Promise.all([inRedis.part(redis, range), this.#marks(redis, range.partition)]);
    const { archived } = divide(idsOf(range), marks);
    if (isEmpty(archived)) return stored;
    if (stored.entries.length > 0) return { entries: stored.entries, isLast: false };
    const entries = await this.#entriesIn(redis, range, archived);
    return { entries, isLast: entries.length === 0 };
  }

  /** A huge item comes as its id, as from Redis, because a listing keeps the next entry of every partition. */
  async #entriesIn(redis: Redis, range: LogRange, archived: IdRange): Promise<ReadEntry[]> {
    const entryBytes = Math.max(range.maxBytes, HUGE_LINE_BYTES);
    const entries = await this.#archive.entries(redis, { ...range, range: archived }, entryBytes);
    return entries.map(([id, fields, omittedBytes]) =>
      omittedBytes === undefined ? ([id, fields] as StreamEntry) : [id],
    );
  }

  async #pages(
    inRedis: LogReader,
    redis: Redis,
    positions: readonly LogPosition[],
    count: number,
    blockMs?: number,
  ): Promise<LogPage[]> {
    const recent = positions.filter((position) => !this.#seemsTrimmed(position));
    const waitMs = recent.length === positions.length ? blockMs : undefined;
    const [stored, marks] = await Promise.all([
      recent.length === 0 ? [] : inRedis.after(redis, recent, count, waitMs),
      Promise.all(positions.map(({ partition }) => this.#marks(redis, partition))),
    ]);
    const isInRedis = ({ id }: LogPosition, i: number): boolean => !isAfter((marks[i] as Watermarks).trimmed, id);
    if (recent.length === positions.length && positions.every(isInRedis)) return stored;
    const pages = positions.map(async (position, i): Promise<LogPage[]> => {
      const { partition, id } = position;
      const range = divide({ after: id, last: MAX_ID }, marks[i] as Watermarks).archived;
      if (isEmpty(range) && recent.includes(position)) return stored.filter((page) => page.partition === partition);
      const read = { partition, range, order: 'asc', count, maxBytes: PAGE_BYTES } as const;
      const entries = isEmpty(range) ? [] : await this.#archive.entries(redis, read, LARGE_ENTRY_BYTES);
      if (entries.length > 0) return [{ partition, entries, isEnd: false }];
      // All that was trimmed is erased or expired. This page is read later than the others, so it must not claim an end.
      const [next] = await this.#pages(inRedis, redis, [{ partition, id: latest(id, range.last) }], count);
      return next === undefined ? [] : [{ ...next, isEnd: next.entries.length === 0 }];
    });
    return (await Promise.all(pages)).flat();
  }

  #seemsTrimmed({ partition, id }: LogPosition): boolean {
    return isAfter(this.#trimmed.get(partition) ?? NO_ID, id);
  }

  #archivedAfter(redis: Redis, { partition, id }: LogPosition): Promise<IdRange> {
    return this.#archivedIn(redis, partition, { after: id, last: MAX_ID });
  }

  async #archivedIn(redis: Redis, partition: number, range: IdRange): Promise<IdRange> {
    return divide(range, await this.#marks(redis, partition)).archived;
  }

  async #marks(redis: Redis, partition: number): Promise<Watermarks> {
    const marks = await this.#marksOf(redis, partition);
    this.#trimmed.set(partition, marks.trimmed);
    return marks;
  }
}
