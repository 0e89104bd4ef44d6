// Keeps the gathered filters in step with the catalog. They are derived data: a search without one is only slower.
import { ColdFile, isLost } from '../lib/object-store/errors.ts';
import { openSegment } from '../features/archive/format/file-reader.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import {
  type Column,
  COLUMN_SECTION,
  columnBitsOf,
  columnOf,
  type GatheredFile,
  type GatheredTable,
  listGathered,
  readColumns,
  readGatheredTable,
  storeGathered,
  widthOf,
} from '../features/archive/format/gathered-filter.ts';
import { earliest, isAfter, latest, NO_ID } from '../model/log-id.ts';
import { itemIn } from '../features/archive/format/line.ts';
import type { Segment } from '../features/archive/format/names.ts';
import { addTermsOf } from '../features/archive/format/search-filter.ts';
import { TermSet } from '../features/archive/format/term-set.ts';
import type { Catalog } from '../features/archive/redis/catalog.ts';
import { Overtaken } from './build-segment.ts';

type Upload = (write: () => Promise<void>) => Promise<void>;
const atOnce: Upload = (write) => write();

/** Contents up to `expired` are gone. */
export type Catalogued = {
  readonly partition: number;
  readonly expired: string;
  readonly catalog: Pick<Catalog, 'allAfter'>;
  /** Runs the write of a file, see uploads.ts. */
  readonly upload?: Upload;
};

/** A file takes no more columns when it has so many, or when its pages have so many bytes. It then has up to about 32 MB. */
const FULL = { columns: 128, width: 32_768 };
/** So that a restart loses little work. */
const SEGMENTS_PER_WRITE = 32;

type Known = { readonly file: GatheredFile; readonly table: GatheredTable };

/** The files of a partition that stay, and its segments without a column, in order. */
type Tidied = { readonly known: readonly Known[]; readonly uncovered: readonly Segment[] };
type Start = { readonly partition: number; readonly after: string };

/** Where the first of the files begins that reach beyond this id. */
const beginningOf = (files: readonly GatheredFile[], id: string): string =>
  earliest(id, ...files.filter(({ last }) => isAfter(last, id)).map(({ after }) => after));

const isFull = (columns: GatheredTable['columns']): boolean =>
  columns.length >= FULL.columns || widthOf(columns) >= FULL.width;

/** A lifecycle rule of a bucket can make any file cold. */
const unlessUnreadable = <T>(read: Promise<T>): Promise<T | null> =>
  read.catch((error: Error) => (isLost(error) || error instanceof ColdFile ? null : Promise.reject(error)));

export class Gatherer {
  readonly #files: FileStore;
  /** By the name of the file. A bucket charges for reads. */
  readonly #tables = new Map<string, GatheredTable>();
  /** Segments that are lost or cold. `Damage` reports them. */
  readonly #unreadable = new Set<string>();

  constructor(files: FileStore) {
    this.#files = files;
  }

  /** Afterwards no file has a column of a segment that had left the catalog, such as one with an erased item. */
  async tidy(partitions: readonly Catalogued[]): Promise<void> {
    this.#unreadable.clear();
    await this.#tidy(partitions);
  }

  /** Adds the missing columns as long as `isWanted`, and returns how many. */
  async gather(partitions: readonly Catalogued[], isWanted: () => boolean): Promise<number> {
    let added = 0;
    const all = await this.#tidy(partitions);
    for (const { partition, expired, catalog, upload = atOnce } of partitions) {
      let { known, uncovered } = all.get(partition) ?? { known: [], uncovered: null };
      while (isWanted()) {
        uncovered ??= await Array.fromAsync(catalog.allAfter(expired));
        const missing = uncovered.filter(({ name, last }) => isAfter(last, expired) && !this.#unreadable.has(name));
        if (missing[0] === undefined) break;
        added += await this.#add(missing, known, isWanted, upload);
        // Another archiver can have swept meanwhile, and this one has then written the column of a replaced segment.
        const again = await this.#tidy(partitions, { partition, after: missing[0].after });
        ({ known, uncovered } = again.get(partition) ?? { known: [], uncovered: null });
      }
    }
    return added;
  }

  /** Returns what it has found in the partitions that have files. With `only`, it compares just the files after that start. */
  async #tidy(partitions: readonly Catalogued[], only?: Start): Promise<Map<number, Tidied>> {
    // The list comes before the catalog, which then has every segment that a listed file can rely on.
    const listed = await listGathered(this.#files);
    const names = new Set(listed.map(({ name }) => name));
    for (const name of this.#tables.keys()) if (!names.has(name)) this.#tables.delete(name);
    const result = new Map<number, Tidied>();
    let isChanged = false;
    for (const [partition, files] of Map.groupBy(listed, (file) => file.partition)) {
      if (only !== undefined && only.partition !== partition) continue;
      const from = only === undefined ? NO_ID : beginningOf(files, only.after);
      const { catalog, upload = atOnce } = partitions.find((one) => one.partition === partition) ?? {};
      const uncovered = new Map(
        await Array.fromAsync(catalog?.allAfter(from) ?? [], (one) => [one.name, one] as const),
      );
      const known: Known[] = [];
      // Two archivers, or one that was killed, leave a column twice. The larger file keeps it.
      for (const file of files.toSorted((a, b) => b.size - a.size)) {
        const table = this.#tables.get(file.name) ?? (await unlessUnreadable(readGatheredTable(this.#files, file)));
        if (table !== null) this.#tables.set(file.name, table);
        const isCompared = !isAfter(from, file.after);
        const kept = table?.columns.filter(({ segment }) => uncovered.delete(segment) || !isCompared) ?? [];
        if (kept.length === table?.columns.length) known.push({ file, table });
        else {
          await this.#keepOnly(file, new Set(kept.map(({ segment }) => segment)), upload);
          isChanged ||= kept.length > 0;
        }
      }
      result.set(partition, { known, uncovered: [...uncovered.values()] });
    }
    return isChanged ? this.#tidy(partitions, only) : result;
  }

  async #keepOnly(file: GatheredFile, segments: ReadonlySet<string>, upload: Upload): Promise<void> {
    const columns = segments.size === 0 ? null : await unlessUnreadable(readColumns(this.#files, file));
    // First, because the new file may not fit on the disk, and nothing may keep an erased item.
    await this.#files.remove(file.name);
    const kept = columns?.filter(({ segment }) => segments.has(segment)) ?? [];
    if (kept.length === 0) return;
    await upload(() => storeGathered(this.#files, file, kept)).catch((error: unknown) => {
      if (!(error instanceof Overtaken)) throw error;
    });
  }

  /** Adds the first missing segments to the file that is nearest before them, or to a new one. */
  async #add(
    missing: readonly Segment[],
    own: readonly Known[],
    isWanted: () => boolean,
    upload: Upload,
  ): Promise<number> {
    const first = missing[0] as Segment;
    const ordered = own.toSorted((a, b) => (a.file.name < b.file.name ? -1 : 1));
    const before = ordered.findLast(({ file }) => !isAfter(file.after, first.after));
    const next = ordered.find(({ file }) => isAfter(file.after, first.after));
    const old = before === undefined || isFull(before.table.columns) ? undefined : before.file;
    const columns = (old && (await unlessUnreadable(readColumns(this.#files, old)))) ?? [];
    const range = { partition: first.partition, after: old?.after ?? first.after, last: old?.last ?? NO_ID };
    let added = 0;
    for (const segment of missing.slice(0, SEGMENTS_PER_WRITE)) {
      if (!isWanted() || isFull(columns) || (next !== undefined && !isAfter(next.file.after, segment.after))) break;
      const column = await unlessUnreadable(this.#columnOf(segment));
      if (column === null) this.#unreadable.add(segment.name);
      else {
        columns.push(column);
        range.last = latest(range.last, segment.last);
        added++;
      }
    }
    if (added === 0) return 0;
    await upload(() => storeGathered(this.#files, range, columns));
    if (old !== undefined) await this.#files.remove(old.name);
    return added;
  }

  /** A segment without a column is read whole, because terms cannot be read back from its filter, and an old one lacks some. */
  async #columnOf(segment: Segment): Promise<Column> {
    const reader = await openSegment(this.#files, segment, 'parts');
    if (COLUMN_SECTION in reader.table.sections) return columnOf(segment.name, await reader.section(COLUMN_SECTION));
    const terms = new TermSet();
    for await (const line of (await openSegment(this.#files, segment, 'whole')).allLines())
      addTermsOf(itemIn(line), terms);
    return columnOf(segment.name, columnBitsOf(terms.takeAll()));
  }
}
