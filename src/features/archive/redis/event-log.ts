// Goes through the items of a partition for lists and searches, newest first: through the log, then through the segments.
import type { Redis } from 'ioredis';
import { FileError, isLost, isMissing } from '../../../lib/object-store/errors.ts';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import {
  idBefore,
  idOf,
  type IdRange,
  isAfter,
  isEmpty,
  latest,
  msOf,
  NO_ID,
  positionOf,
  type StreamPosition,
} from '../../../model/log-id.ts';
import type { ArchivedItem } from '../format/line.ts';
import type { Segment } from '../format/names.ts';
import type { Item } from '../../../model/item.ts';
import { type EventLog, justAfter, type ScanOptions, type ScanRange, type Slice } from '../../search/event-log.ts';
import { paced, textOf, type Work } from '../../search/work.ts';
import { itemsKey } from '../../../redis/data/keys.ts';
import { allPartitions, type Shards } from '../../../redis/data/shards.ts';
import { itemOf, rawEntry, readExpired, type StoredEntry, type StreamEntry } from '../../../redis/data/stream-entry.ts';
import { retryRead } from '../../delivery/redis/retry-read.ts';
import { type Logs, MAX_ENTRIES_PER_READ, readPart, redisLogs } from '../../items/redis/read/read-log.ts';
import { entryOf } from './archived-entry.ts';
import type { ArchiveObserver } from './archived-items.ts';
import { Catalog, ifOfFiles } from './catalog.ts';
import { GatheredFiles, GatheredScan } from './gathered-scan.ts';
import { existing } from './index-entries.ts';
import { scanSegment } from './segment-scan.ts';
import { divide, jointWatermarks, type Watermarks } from './watermarks.ts';

/** A page of a list needs few entries of each partition. */
const FIRST_ENTRIES_PER_READ = 4;
const BYTES_PER_READ = 256 * 1024;
/** After a fault of the archive, items that Redis still has are read there for so long. */
const DISTRUST_MS = 60_000;

type Deps = {
  readonly shards: Shards;
  readonly files: FileStore | null;
  readonly observer: ArchiveObserver;
  /** How long to retry each read, such as during a failover. */
  readonly deadlineMs: number;
};

/** A slice, after which the ids up to `last` are left. */
type Step = Omit<Slice, 'before'> & { readonly last: string };

const NOTHING = { items: [], covered: 0, archiveBytes: 0 };

/** An entry that is not small stays as Redis has it, so that it is unpacked between two pauses. It is null if it was erased. */
type Found = StreamEntry | { readonly id: string; readonly stored: StoredEntry | null };

const idIn = (found: Found): string => ('id' in found ? found.id : found[0]);

function* textEntryOf(stored: StoredEntry): Work<StreamEntry> {
  const [id, fields] = rawEntry(stored);
  const texts: string[] = [];
  for (const field of fields) texts.push(typeof field === 'string' ? field : yield* textOf(field));
  yield;
  return [id, texts];
}

function* keptOf(entries: readonly Found[], partition: number, keeps: ScanOptions['keeps']): Work<Item[]> {
  const kept: Item[] = [];
  for (const found of entries) {
    const entry = 'id' in found ? found.stored && (yield* textEntryOf(found.stored)) : found;
    const item = entry && itemOf(entry, partition);
    if (item !== null && (yield* keeps(item))) kept.push(item);
    yield;
  }
  return kept;
}

export class RedisEventLog implements EventLog {
  readonly #deps: Deps;
  readonly #inRedis: Logs;
  readonly #gathered: GatheredFiles | null;
  readonly #marksOf: ReturnType<typeof jointWatermarks>;
  #distrustedUntilMs = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#inRedis = redisLogs(deps.shards.keyspace);
    this.#marksOf = jointWatermarks(deps.shards);
    this.#gathered = deps.files && new GatheredFiles(deps.files);
  }

  async ends(): Promise<StreamPosition[]> {
    const endOf = async (partition: number): Promise<StreamPosition> => {
      const newest = { partition, order: 'desc', first: '+', last: '-', count: 1, maxBytes: 0 } as const;
      const { entries } = await this.#read(partition, (redis) => this.#inRedis.part(redis, newest));
      const id = entries[0]?.[0] ?? (await this.#marks(partition)).trimmed;
      return justAfter(positionOf(id, partition));
    };
    return Promise.all(allPartitions(this.#deps.shards.keyspace).map(endOf));
  }

  async expiredUntilMs(): Promise<number | null> {
    const { shards, deadlineMs } = this.#deps;
    const expired = await retryRead(performance.now() + deadlineMs, () => readExpired(shards));
    return Math.max(...expired.map((newest) => newest?.ms ?? 0)) || null;
  }

  readonly scan = (range: ScanRange, options: ScanOptions): AsyncGenerator<Slice, void> => this.#scan(range, options);

  async *#scan({ partition, after, before }: ScanRange, options: ScanOptions): AsyncGenerator<Slice, void> {
    const hasTerms = options.terms.every(({ length }) => length > 0);
    const readCatalog = (id: string, most: number): Promise<Segment[]> =>
      this.#inCatalog(partition, (catalog) => catalog.after(id, most));
    const gathered = hasTerms && this.#gathered ? new GatheredScan(this.#gathered, readCatalog, options) : null;
    for (let last = idBefore(idOf(before)); isAfter(last, idOf(after));) {
      const { expired, trimmed, sealed } = await this.#marks(partition);
      // Filters spare Redis the reading of what is in segments, long before it is trimmed.
      const usesFilters = hasTerms && this.#deps.files !== null && performance.now() >= this.#distrustedUntilMs;
      const inFiles = usesFilters ? latest(sealed, trimmed) : trimmed;
      const { archived, inRedis } = divide({ after: idOf(after), last }, { expired, trimmed: inFiles });
      if (isEmpty(archived) && isEmpty(inRedis)) return;
      const steps = isEmpty(inRedis)
        ? this.#stepsInArchive(partition, archived, trimmed, options, gathered)
        : this.#stepsInLog(partition, inRedis, options);
      for await (const { last: rest, ...slice } of steps) {
        last = rest;
        // The id before one with the sequence 0 has a number that no cursor holds.
        const { ms, seq } = positionOf(last, partition);
        const archiveBytes = slice.archiveBytes + (gathered?.takeBytes() ?? 0);
        yield {
          ...slice,
          archiveBytes,
          before: idBefore(`${ms + 1}-0`) === last ? { ms: ms + 1, seq: 0 } : justAfter({ ms, seq }),
        };
      }
    }
  }

  /** The steps through a range of the log. They end early if it is trimmed meanwhile. */
  async *#stepsInLog(partition: number, { after, last }: IdRange, options: ScanOptions): AsyncGenerator<Step> {
    for (let count = FIRST_ENTRIES_PER_READ; isAfter(last, after);) {
      const step = await this.#stepInLog(partition, { after, last }, count, options);
      yield step;
      if (step.last === last) return;
      last = step.last;
      // Redis also copies the first entry that does not fit into the reply.
      count = step.covered < count ? Math.max(1, step.covered) : Math.min(MAX_ENTRIES_PER_READ, 2 * count);
    }
  }

  async #stepInLog(partition: number, range: IdRange, count: number, { keeps, pace }: ScanOptions): Promise<Step> {
    await pace();
    const { keyspace } = this.#deps.shards;
    const readLarge = async (redis: Redis, id: string): Promise<StoredEntry | null> =>
      (await redis.xrangeBuffer(itemsKey(keyspace, partition), id, id, 'COUNT', 1))[0] ?? null;
    const wanted = { partition, first: range.last, last: `(${range.after}`, count, maxBytes: BYTES_PER_READ };
    const { entries, isLast, isOvertaken } = await this.#read(partition, async (redis) => {
      const part = await readPart(redis, keyspace, { ...wanted, order: 'desc' }, (entry) => ({
        id: entry[0].toString(),
        stored: entry.length === 2 ? entry : null,
      }));
      // Only the first can be too large for the reply.
      const [first] = part.entries;
      const large = first !== undefined && 'id' in first && first.stored === null ? first : null;
      if (large !== null) large.stored = await readLarge(redis, large.id);
      // Entries that are missing may have been trimmed since the marks were read.
      const mayLack = part.isLast || large?.stored === null;
      const trimmed = mayLack ? (await this.#marksOf(redis, partition)).trimmed : NO_ID;
      return { ...part, isOvertaken: isAfter(trimmed, range.after) };
    });
    if (isOvertaken) return { ...NOTHING, last: range.last };
    const items = await paced(keptOf(entries, partition, keeps), pace);
    const oldest = entries.at(-1);
    const last = isLast ? range.after : idBefore(oldest === undefined ? range.last : idIn(oldest));
    return { ...NOTHING, items, covered: entries.length, last };
  }

  /** The steps through the segment with the newest items of the range. */
  async *#stepsInArchive(
    partition: number,
    range: IdRange,
    trimmed: string,
    options: ScanOptions,
    gathered: GatheredScan | null,
  ): AsyncGenerator<Step> {
    const { files, shards, observer } = this.#deps;
    let { last } = range;
    let segment: Segment | undefined;
    const unreadable = (error: FileError, after: string): Step => {
      observer.archiveFailed(error);
      if (!isAfter(last, trimmed)) {
        const detail = isLost(error) ? 'a file of the archive is missing or damaged' : 'the archive is not available';
        return { ...NOTHING, last: after, unreadable: { sinceMs: msOf(after), untilMs: msOf(last), detail } };
      }
      this.#distrustedUntilMs = performance.now() + DISTRUST_MS;
      return { ...NOTHING, last };
    };
    try {
      if (files === null) throw new FileError('unavailable', 'items are in the archive, and ARCHIVE_URL is not set');
      segment = await this.#segmentWith(partition, last);
      const skip = await gathered?.skip(segment, range);
      if (skip) return yield { ...NOTHING, ...skip };
      const itemIn = (line: ArchivedItem): Item => itemOf(entryOf(line), partition);
      const keeps = (line: ArchivedItem): Work<boolean> => options.keeps(itemIn(line));
      for await (const step of scanSegment(files, segment, range, options, keeps)) {
        const { kept, damage, covered, archiveBytes } = step;
        if (damage !== undefined) return yield unreadable(damage, step.last);
        const found = await this.#read(partition, (redis) => existing(redis, shards.keyspace, kept));
        last = step.last;
        yield { items: found.map(itemIn), covered, archiveBytes, last };
      }
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      // A sweep can replace a segment at any time. The next steps then go through the new one.
      if (isMissing(error) && (await this.#segmentWith(partition, last)).name !== segment?.name) return;
      yield unreadable(error, isLost(error) ? latest(range.after, segment?.after ?? NO_ID) : range.after);
    }
  }

  #segmentWith(partition: number, id: string): Promise<Segment> {
    return this.#inCatalog(partition, (catalog) => catalog.continuing(idBefore(id)));
  }

  async #inCatalog<T>(partition: number, read: (catalog: Catalog) => Promise<T>): Promise<T> {
    const { keyspace } = this.#deps.shards;
    const found = await this.#read(partition, (redis) =>
      read(new Catalog(redis, keyspace, partition)).catch(ifOfFiles),
    );
    if (found instanceof FileError) throw found;
    return found;
  }

  #marks(partition: number): Promise<Watermarks> {
    return this.#read(partition, (redis) => this.#marksOf(redis, partition));
  }

  #read<T>(partition: number, read: (redis: Redis) => Promise<T>): Promise<T> {
    const { shards, deadlineMs } = this.#deps;
    return retryRead(performance.now() + deadlineMs, async () => read(shards.shardOf(partition).pages));
  }
}
