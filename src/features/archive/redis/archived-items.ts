// Reads the items that have left Redis. The index decides whether they exist, so an erasure acts at once, despite any cache.
import type { Redis } from 'ioredis';
import { FileError, isMissing } from '../../../lib/object-store/errors.ts';
import { earliest, idBefore, type IdRange, isAfter, isEmpty, latest, type LogId } from '../../../model/log-id.ts';
import {
  type ArchivedItem,
  digestIn,
  itemIn,
  type ItemKey,
  itemWith,
  type Line,
  oneAt,
  partIn,
} from '../format/line.ts';
import type { Segment } from '../format/names.ts';
import type { SegmentCache } from '../format/segment-cache.ts';
import { ArchiveFailure } from '../../../model/errors.ts';
import { parseInSteps } from '../../../model/json/parse-in-steps.ts';
import type { ListOrder } from '../../../model/ports.ts';
import { aloneInSlices, yieldIfDue } from '../../../lib/slices.ts';
import type { Keyspace } from '../../../redis/data/keys.ts';
import type { LogEntry } from '../../../redis/data/log-reader.ts';
import { entryOf } from './archived-entry.ts';
import { Catalog } from './catalog.ts';
import { existing } from './index-entries.ts';
import { jointRead } from './joint-read.ts';

export type ArchiveObserver = { archiveFailed(error: FileError): void };

export type ArchiveRead = {
  readonly partition: number;
  /** Of ids that are in segments. */
  readonly range: IdRange;
  readonly order: ListOrder;
  readonly count: number;
  /** The first item may exceed it. */
  readonly maxBytes: number;
};

/** Parsing hundreds of these, as the duplicates of one batch need, would keep others waiting. */
const LARGE_LINE_BYTES = 32_768;

const pauseFor = (lines: readonly Line[]): Promise<void> | undefined =>
  lines.some(({ bytes }) => bytes.length > LARGE_LINE_BYTES) ? yieldIfDue() : undefined;

/** Parsing a longer line at once would stall the instance, and take several times its size. */
export const HUGE_LINE_BYTES = 2_097_152;

/** Concurrent reads of a line have the same object, and share its parsing. */
const parsing = new WeakMap<Line, Promise<ArchivedItem>>();

function parsed(line: Line): ArchivedItem | Promise<ArchivedItem> {
  if (line.bytes.length <= HUGE_LINE_BYTES) return itemIn(line);
  const item =
    parsing.get(line) ??
    aloneInSlices(parseInSteps(line.bytes))
      .then((fields) => itemWith(line, fields as object))
      .finally(() => parsing.delete(line));
  parsing.set(line, item);
  return item;
}

type OmittedItem = ItemKey & { readonly omittedBytes: number };

const omitted = (line: Line): OmittedItem => ({
  partition: line.partition,
  id: line.id,
  digest: digestIn(line),
  source: '',
  omittedBytes: line.bytes.length,
});

const NOT_SET = 'items are in the archive, and ARCHIVE_URL is not set';

/** All methods throw the errors of ioredis, or `ArchiveFailure` if the archive cannot be read. None returns "absent" for that. */
export class ArchivedItems {
  readonly #keyspace: Keyspace;
  readonly #cache: SegmentCache | null;
  readonly #observer: ArchiveObserver;
  readonly #segmentOf = jointRead<LogId, Segment>((redis, partition, ids) =>
    new Catalog(redis, this.#keyspace, partition).having(ids),
  );
  readonly #exists = jointRead<ItemKey, boolean>(async (redis, _, keys) => {
    const found = new Set(await existing(redis, this.#keyspace, keys));
    return keys.map((key) => found.has(key));
  });

  constructor(keyspace: Keyspace, cache: SegmentCache | null, observer: ArchiveObserver) {
    this.#keyspace = keyspace;
    this.#cache = cache;
    this.#observer = observer;
  }

  /**
   * The first items in a range, as log entries. It may stop early, but returns none only if the range has none. A line over
   * `entryBytes` is not parsed, and its fields are omitted.
   */
  entries(redis: Redis, read: ArchiveRead, entryBytes: number): Promise<LogEntry[]> {
    const { partition, range, order, count, maxBytes } = read;
    return this.#reading(async (cache) => {
      for await (const segment of this.#segments(redis, partition, range, order)) {
        for await (const lines of cache.lines(segment, range, order)) {
          while (lines.length > 0) {
            const next = lines.splice(0, countWithin(lines, count, maxBytes));
            const pause = pauseFor(next);
            if (pause !== undefined) await pause;
            const all: (ArchivedItem | OmittedItem)[] = [];
            for (const line of next) {
              const one = line.bytes.length <= entryBytes ? parsed(line) : omitted(line);
              all.push(one instanceof Promise ? await one : one);
            }
            const items = await existing(redis, this.#keyspace, all);
            if (items.length > 0)
              return items.map((one) => ('omittedBytes' in one ? [one.id, [], one.omittedBytes] : entryOf(one)));
          }
        }
      }
      return [];
    });
  }

  /** Null if it is erased, or never existed. Calls at the same moment share their reads of Redis. */
  item(redis: Redis, partition: number, id: string): Promise<ArchivedItem | null> {
    return this.#reading(async (cache) => {
      const line = await cache.line(await this.#segmentOf(redis, partition, id), id);
      if (line === null) return null;
      const pause = pauseFor([line]);
      if (pause !== undefined) await pause;
      const item = await parsed(line);
      return (await this.#exists(redis, partition, item)) ? item : null;
    });
  }

  /** The first keys in a range. It may stop early, but returns none only if the range has none. */
  keys(redis: Redis, partition: number, range: IdRange, count: number): Promise<ItemKey[]> {
    return this.#reading(async (cache) => {
      for await (const segment of this.#segments(redis, partition, range, 'asc')) {
        const keys = partIn(await cache.keys(segment), range);
        while (keys.length > 0) {
          const found = await existing(redis, this.#keyspace, keys.splice(0, count));
          if (found.length > 0) return found;
        }
      }
      return [];
    });
  }

  /** The keys of those of these items that exist. The ids are sorted. It reads only the segments that have one of them. */
  keysAt(redis: Redis, partition: number, ids: readonly LogId[]): Promise<ItemKey[]> {
    return this.#reading(async (cache) => {
      const catalog = new Catalog(redis, this.#keyspace, partition);
      const found: ItemKey[] = [];
      for (let left = ids; left[0] !== undefined;) {
        const segment = await catalog.continuing(idBefore(left[0]));
        const keys = await cache.keys(segment);
        found.push(...left.flatMap((id) => oneAt(keys, id) ?? []));
        left = left.filter((id) => isAfter(id, segment.last));
      }
      return existing(redis, this.#keyspace, found);
    });
  }

  /** How many items the files have in a range that ends with a segment. Erased ones count until the next sweep. */
  count(redis: Redis, partition: number, range: IdRange): Promise<number> {
    return this.#reading(async (cache) => {
      let count = 0;
      for await (const segment of new Catalog(redis, this.#keyspace, partition).allAfter(range.after)) {
        if (isAfter(segment.last, range.last)) break;
        const isWhole = !isAfter(range.after, segment.after);
        count += isWhole ? segment.items : partIn(await cache.keys(segment), range).length;
      }
      return count;
    });
  }

  async *#segments(redis: Redis, partition: number, range: IdRange, order: ListOrder): AsyncGenerator<Segment> {
    const catalog = new Catalog(redis, this.#keyspace, partition);
    for (let { after, last } = range; !isEmpty({ after, last });) {
      const segment = await catalog.continuing(order === 'asc' ? after : idBefore(last));
      yield segment;
      if (order === 'asc') after = latest(after, segment.last);
      else last = earliest(last, segment.after);
    }
  }

  async #reading<T>(read: (cache: SegmentCache) => Promise<T>): Promise<T> {
    const cache = this.#cache;
    try {
      if (cache === null) throw new FileError('unavailable', NOT_SET);
      // A sweep can replace a segment between the look into the catalog and the read.
      return await read(cache).catch((error: unknown) => (isMissing(error) ? read(cache) : Promise.reject(error)));
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      this.#observer.archiveFailed(error);
      throw new ArchiveFailure(error);
    }
  }
}

/** How many of the first lines are within the limits; at least one. */
function countWithin(lines: readonly Line[], count: number, maxBytes: number): number {
  let bytes = 0;
  const tooMuch = lines.findIndex((line, i) => i >= count || (bytes += line.bytes.length) > maxBytes);
  return tooMuch === -1 ? lines.length : Math.max(1, tooMuch);
}
