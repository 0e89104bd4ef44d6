// Reads segments for an instance, in limited memory and time. A name always has the same bytes, so nothing cached gets stale.
import { LRUCache } from 'lru-cache';
import pLimit, { type LimitFunction } from 'p-limit';
import { inTime, TooLate } from '../../../lib/object-store/in-time.ts';
import { type FileReader, openSegment } from './file-reader.ts';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import { type IdRange, isAfter, type LogId } from '../../../model/log-id.ts';
import { countBefore, type ItemKey, type Line, oneAt, partIn } from './line.ts';
import type { Segment } from './names.ts';
import type { AboutSegment, Block } from './table.ts';

/** Two blocks for each of 64 partitions. */
const CACHE_BYTES = 32 * 1024 * 1024;
const CACHED_TABLES = 256;
const CACHED_KEYS = 100_000;
/** Otherwise rare reads fill the cache for good, and erased items stay in it. */
const CACHED_MS = 5 * 60_000;
const READS_AT_ONCE = 16;
/** Only a large item makes a block so large. */
const LARGE_BLOCK_BYTES = 2 * 1024 * 1024;
const LARGE_READS_AT_ONCE = 3;
/** An item of control bytes is six times as long in its line. Such blocks are read one at a time. */
const HUGE_BLOCK_BYTES = 16 * 1024 * 1024;

type Load<T> = () => Promise<T>;

/** Concurrent reads of the same part share one load. Failures are not cached. */
const loadingCache = <T extends object>(maxSize: number, sizeOf: (value: T) => number) =>
  new LRUCache<string, T, Load<T>>({
    maxSize,
    ttl: CACHED_MS,
    ttlAutopurge: true,
    perf: performance,
    sizeCalculation: (value) => sizeOf(value) + 1,
    fetchMethod: (_key, _stale, { context: load }) => load(),
    ignoreFetchAbort: true,
  });

export class SegmentCache {
  readonly #files: FileStore;
  readonly #limited = pLimit(READS_AT_ONCE);
  readonly #largeLimited = pLimit(LARGE_READS_AT_ONCE);
  readonly #hugeTurns = pLimit(1);
  readonly #readers = loadingCache<FileReader<AboutSegment>>(CACHED_TABLES, () => 0);
  readonly #blocks = loadingCache<Line[]>(CACHE_BYTES, (lines) =>
    lines.reduce((sum, { bytes }) => sum + bytes.length + 200, 0),
  );
  readonly #keys = loadingCache<ItemKey[]>(CACHED_KEYS, ({ length }) => length);

  constructor(files: FileStore) {
    this.#files = files;
  }

  /** The lines in a range, one block at a time. */
  async *lines(segment: Segment, range: IdRange, order: 'asc' | 'desc'): AsyncGenerator<Line[]> {
    const reader = await this.#open(segment);
    const blocks = reader.table.blocks.filter(
      ({ last }, i, all) => isAfter(last, range.after) && isAfter(range.last, all[i - 1]?.last ?? segment.after),
    );
    for (const block of order === 'asc' ? blocks : blocks.toReversed()) {
      const lines = partIn(await this.#linesOf(segment, reader, block), range);
      yield order === 'asc' ? lines : lines.toReversed();
    }
  }

  /** Null if the segment has no line with this id. */
  async line(segment: Segment, id: LogId): Promise<Line | null> {
    const reader = await this.#open(segment);
    const { blocks } = reader.table;
    const block = blocks[countBefore(blocks, ({ last }) => !isAfter(id, last))];
    return block === undefined ? null : oneAt(await this.#linesOf(segment, reader, block), id);
  }

  async keys(segment: Segment): Promise<readonly ItemKey[]> {
    const reader = await this.#open(segment);
    return this.#cached(this.#keys, segment.name, () => reader.keys());
  }

  #linesOf({ name }: Segment, reader: FileReader, block: Block): Promise<Line[]> {
    return this.#cached(this.#blocks, `${name} ${block.at}`, () => reader.lines(block), this.#turnsFor(block.size));
  }

  #turnsFor(blockBytes: number): LimitFunction {
    if (blockBytes > HUGE_BLOCK_BYTES) return this.#hugeTurns;
    return blockBytes > LARGE_BLOCK_BYTES ? this.#largeLimited : this.#limited;
  }

  #open(segment: Segment): Promise<FileReader<AboutSegment>> {
    return this.#cached(this.#readers, segment.name, () => openSegment(this.#files, segment, 'parts'));
  }

  #cached<T extends object>(
    cache: LRUCache<string, T, Load<T>>,
    key: string,
    load: Load<T>,
    limited = this.#limited,
  ): Promise<T> {
    return cache.forceFetch(key, {
      context: () =>
        inTime((isLate) => limited(() => (isLate() ? Promise.reject(new TooLate(this.#files.noun)) : load()))),
    });
  }
}
