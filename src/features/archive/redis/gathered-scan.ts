// Passes over the segments that the gathered filters rule out. Whatever is wrong with such a file, it then rules out nothing.
import { LRUCache } from 'lru-cache';
import { FileError, isMissing } from '../../../lib/object-store/errors.ts';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import {
  type GatheredFile,
  type GatheredTable,
  listGathered,
  readGatheredTable,
  segmentsWithout,
} from '../format/gathered-filter.ts';
import { earliest, type IdRange, isAfter, isIn, latest, msOf } from '../../../model/log-id.ts';
import type { Segment } from '../format/names.ts';
import { inTime } from '../../../lib/object-store/in-time.ts';
import type { ScanOptions } from '../../search/event-log.ts';

/** All partitions of a page share one listing. */
const LISTING_MS = 1_000;
/** Each has up to 128 names of segments, and takes about 25 KB. */
const CACHED_TABLES = 256;
/** Twice what a file has. The range of one can have further segments, which were unreadable. */
const SEGMENTS_PER_FILE = 256;

/** The files and their tables, for all searches of an instance. */
export class GatheredFiles {
  readonly #files: FileStore;
  readonly tables = new LRUCache<string, GatheredTable>({ max: CACHED_TABLES });
  #listing: Promise<GatheredFile[]> | null = null;
  #listedMs = Number.POSITIVE_INFINITY;

  constructor(files: FileStore) {
    this.#files = files;
  }

  /** The last listing, however old. A file that it lacks, or that is gone, only rules out nothing. */
  known(): Promise<GatheredFile[]> {
    return this.#listing ?? this.list();
  }

  list(): Promise<GatheredFile[]> {
    if (this.#listing !== null && performance.now() - this.#listedMs < LISTING_MS) return this.#listing;
    this.#listedMs = Number.POSITIVE_INFINITY;
    return (this.#listing = this.#list().finally(() => (this.#listedMs = performance.now())));
  }

  read(name: string, at: number, length: number): Promise<Buffer> {
    return inTime(() => this.#files.read(name, at, length));
  }

  async #list(): Promise<GatheredFile[]> {
    return inTime(() => listGathered(this.#files)).catch(orElse<GatheredFile[]>([]));
  }
}

/** The first segments that end after an id. */
type ReadCatalog = (after: string, count: number) => Promise<Segment[]>;

/** The ids up to `last` are left. */
export type Skip = { readonly last: string; readonly covered: number };

/** For one scan of one partition. */
export class GatheredScan {
  readonly #files: GatheredFiles;
  readonly #readCatalog: ReadCatalog;
  readonly #options: Pick<ScanOptions, 'terms' | 'pace'>;
  #listed: readonly GatheredFile[] | undefined;
  /** By the name of a file: the segments in the catalog that it rules out, by their last id. Null if it is gone. */
  readonly #ruledOut = new Map<string, ReadonlyMap<string, Segment> | null>();
  #readBytes = 0;
  #isListedAnew = false;

  constructor(files: GatheredFiles, readCatalog: ReadCatalog, options: Pick<ScanOptions, 'terms' | 'pace'>) {
    this.#files = files;
    this.#readCatalog = readCatalog;
    this.#options = options;
  }

  /** The bytes that were read since the last call. */
  takeBytes(): number {
    const bytes = this.#readBytes;
    this.#readBytes = 0;
    return bytes;
  }

  /** Passes over this segment, which has the end of the range, and those before it. Null if it must be opened. */
  async skip(segment: Segment, range: IdRange): Promise<Skip | null> {
    const own = (files: readonly GatheredFile[]) => files.filter(({ partition }) => partition === segment.partition);
    this.#listed ??= own(await this.#files.known());
    if (!this.#isListedAnew && !(await this.#isCovered(segment, this.#listed))) {
      this.#isListedAnew = true;
      this.#listed = own(await this.#files.list());
    }
    for (const file of this.#listed) {
      if (!isIn(segment.last, file)) continue;
      const ruledOut = await this.#ruledOutBy(file);
      if (ruledOut?.get(segment.last)?.name !== segment.name) continue;
      let [last, covered] = [segment.last, 0];
      for (let next; isAfter(last, range.after) && (next = ruledOut.get(last)) !== undefined; last = next.after)
        covered += itemsIn(next, range);
      return { last: latest(last, range.after), covered };
    }
    return null;
  }

  /** The archiver replaces a file to change it, so a listing is good for as long as its files exist. */
  async #isCovered(segment: Segment, listed: readonly GatheredFile[]): Promise<boolean> {
    for (const file of listed) if (isIn(segment.last, file) && (await this.#ruledOutBy(file)) !== null) return true;
    return false;
  }

  async #ruledOutBy(file: GatheredFile): Promise<ReadonlyMap<string, Segment> | null> {
    if (!this.#ruledOut.has(file.name)) {
      const found = await this.#ruleOut(file).catch((error: unknown) =>
        isMissing(error) ? null : orElse(NONE)(error),
      );
      this.#ruledOut.set(file.name, found);
    }
    return this.#ruledOut.get(file.name) ?? null;
  }

  async #ruleOut(file: GatheredFile): Promise<ReadonlyMap<string, Segment>> {
    const { terms, pace } = this.#options;
    const read: FileStore['read'] = async (name, at, length) => {
      this.#readBytes += length;
      const bytes = await this.#files.read(name, at, length);
      await pace();
      return bytes;
    };
    const table = this.#files.tables.get(file.name) ?? (await readGatheredTable({ read }, file));
    this.#files.tables.set(file.name, table);
    const names = await segmentsWithout({ read }, file, table, terms);
    const segments = names.size === 0 ? [] : await this.#readCatalog(file.after, SEGMENTS_PER_FILE);
    return new Map(segments.filter(({ name }) => names.has(name)).map((segment) => [segment.last, segment]));
  }
}

const NONE: ReadonlyMap<string, Segment> = new Map();

const orElse =
  <T>(value: T) =>
  (error: unknown): T => {
    if (error instanceof FileError) return value;
    throw error;
  };

const lengthOf = (after: string, last: string): number => msOf(last) - msOf(after) + 1;

/** An estimate by time. */
function itemsIn(segment: Segment, range: IdRange): number {
  const inRange = lengthOf(latest(segment.after, range.after), earliest(segment.last, range.last));
  return (segment.items * inRange) / lengthOf(segment.after, segment.last);
}
