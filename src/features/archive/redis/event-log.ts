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
import { itemOf, rawEntry, readExpired, type StoredEntry } from '../../../redis/data/stream-entry.ts';
import { retryRead } from '../../delivery/redis/retry-read.ts';
import { type Logs, MAX_ENTRIES_PER_READ, readStored, redisLogs } from '../../items/redis/read/read-log.ts';
import { entryOf } from './archived-entry.ts';
import type { ArchiveObserver } from './archived-items.ts';
import { Catalog, ifOfFiles } from './catalog.ts';
import { GatheredFiles, GatheredScan } from './gathered-scan.ts';
import { existing } from './index-entries.ts';
import { scanSegment } from './segment-scan.ts';
import { divide, readWatermarks, type Watermarks } from './watermarks.ts';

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

function* itemInSteps(stored: StoredEntry, partition: number): Work<Item> {
  const [id, fields] = rawEntry(stored);
  const texts: string[] = [];
  for (const field of fields) texts.push(typeof field === 'string' ? field : yield* textOf(field));
  return itemOf([id, texts], partition);
}

export class RedisEventLog implements EventLog {
  readonly #deps: Deps;
  readonly #inRedis: Logs;
  readonly #gathered: GatheredFiles | null;
  #distrustedUntilMs = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#inRedis = redisLogs(deps.shards.keyspace);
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
    let count = FIRST_ENTRIES_PER_READ;
    for (let last = idBefore(idOf(before)); isAfter(last, idOf(after));) {
      const { expired, trimmed, sealed } = await this.#marks(partition);
      // Filters spare Redis the reading of what is in segments, long before it is trimmed.
      const usesFilters = hasTerms && this.#deps.files !== null && performance.now() >= this.#distrustedUntilMs;
      const inFiles = usesFilters ? latest(sealed, trimmed) : trimmed;
      const { archived, inRedis } = divide({ after: idOf(after), last }, { expired, trimmed: inFiles });
      if (isEmpty(archived) && isEmpty(inRedis)) return;
      const steps = isEmpty(inRedis)
        ? this.#stepsInArchive(partition, archived, trimmed, options, gathered)
        : [await this.#stepInLog(partition, inRedis, count, options)];
      for await (const { last: rest, ...slice } of steps) {
        last = rest;
        // Redis copies all entries that are asked for, also if only few of them fit into the reply.
        count =
          slice.covered < count ? Math.max(1, Math.floor(slice.covered)) : Math.min(MAX_ENTRIES_PER_READ, 2 * count);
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

  async #stepInLog(partition: number, range: IdRange, count: number, { keeps, pace }: ScanOptions): Promise<Step> {
    await pace();
    const { keyspace } = this.#deps.shards;
    const readLarge = async (redis: Redis, id: string): Promise<StoredEntry | null> =>
      (await redis.xrangeBuffer(itemsKey(keyspace, partition), id, id, 'COUNT', 1))[0] ?? null;
    const wanted = { partition, first: range.last, last: `(${range.after}`, count, maxBytes: BYTES_PER_READ };
    const { entries, isLast, isOvertaken } = await this.#read(partition, async (redis) => {
      const part = await readStored(redis, keyspace, { ...wanted, order: 'desc' });
      const whole = await Promise.all(
        part.entries.map(async (entry) => (entry.length === 2 ? entry : readLarge(redis, entry[0].toString()))),
      );
      const found = part.entries.map(([id], i) => ({ id: id.toString(), entry: whole[i] ?? null }));
      // Entries that are missing may have been trimmed since the marks were read.
      const mayLack = part.isLast || whole.includes(null);
      const trimmed = mayLack ? (await readWatermarks(redis, keyspace, partition)).trimmed : NO_ID;
      return { entries: found, isLast: part.isLast, isOvertaken: isAfter(trimmed, range.after) };
    });
    if (isOvertaken) return { ...NOTHING, last: range.last };
    const items: Item[] = [];
    for (const { entry } of entries) {
      const item = entry && (await paced(itemInSteps(entry, partition), pace));
      if (item !== null && (await keeps(item))) items.push(item);
    }
    const last = isLast ? range.after : idBefore(entries.at(-1)?.id ?? range.last);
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
      const items = new Map<string, Item>();
      const keeps = (line: ArchivedItem): Promise<boolean> => {
        const item = itemOf(entryOf(line), partition);
        items.set(line.id, item);
        return options.keeps(item);
      };
      for await (const step of scanSegment(files, segment, range, options, keeps)) {
        const { kept, damage, covered, archiveBytes } = step;
        if (damage !== undefined) return yield unreadable(damage, step.last);
        const found = await this.#read(partition, (redis) => existing(redis, shards.keyspace, kept));
        last = step.last;
        yield { items: found.map((line) => items.get(line.id) as Item), covered, archiveBytes, last };
        items.clear();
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
    return this.#read(partition, (redis) => readWatermarks(redis, this.#deps.shards.keyspace, partition));
  }

  #read<T>(partition: number, read: (redis: Redis) => Promise<T>): Promise<T> {
    const { shards, deadlineMs } = this.#deps;
    return retryRead(performance.now() + deadlineMs, async () => read(shards.shardOf(partition).pages));
  }
}
