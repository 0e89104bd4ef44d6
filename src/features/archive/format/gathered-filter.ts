// A gathered filter says which of many segments can have a term, with one read. Each segment has a Bloom filter of its own in
// it, a column, so that one can be taken out without reading the others. Each page has one slice of every column.
//
// A file begins with a table in JSON and its CRC-32: the version of the terms, and each column's segment and width. Each page
// then has `width` bytes of each column in turn, and a checksum.
import { randomBytes } from 'node:crypto';
import type { TermLists } from '../../search/query.ts';
import { mixed, TERMS_VERSION } from '../../search/terms.ts';
import { checksum } from '../../../lib/zstd.ts';
import { damaged } from './errors.ts';
import { type FileStore, type StoredFile, writeVerified } from '../../../lib/object-store/file-store.ts';
import { fromSortable, type IdRange, sortable } from '../../../model/log-id.ts';

const FOLDER = 'filters';
const NAME = /^filters\/(\d{3})_(\d{15}-\d{15})_(\d{15}-\d{15})_(\d{1,6})_[0-9a-f]{16}\.filter$/;

const PAGES = 1_024;
const CRC_BYTES = 4;
/** With these three, a segment without the term is opened in about 1 of 2,000 cases. */
const BITS_PER_TERM = 17;
const PROBES = 10;
/** The terms of a small segment are spread unevenly over the pages. */
const SPARE_BYTES = 4;

/** It can have columns for the segments of the partition in its range. `tableBytes` is the length of its beginning. */
export type GatheredFile = StoredFile & IdRange & { readonly partition: number; readonly tableBytes: number };

/** `width` is the bytes of its slice on each page. The name of a segment stands for its bytes, so no column is ever wrong. */
export type ColumnHead = { readonly segment: string; readonly width: number };
export type Column = ColumnHead & { readonly bits: Buffer };
export type GatheredTable = { readonly columns: readonly ColumnHead[]; readonly crc: number };

type Read = Pick<FileStore, 'read'>;

/** A number has the same page with and without groups. */
const pageOf = (term: number): number => (term >>> 1) % PAGES;
/** With two unsigned numbers, V8 divides integers, which is much faster. */
const bitOf = (term: number, probe: number, width: number): number =>
  (mixed((term + Math.imul(probe + 1, 0x9e3779b1)) | 0) >>> 0) % ((8 * width) >>> 0);
export const widthOf = (columns: readonly ColumnHead[]): number => columns.reduce((sum, { width }) => sum + width, 0);
/** A page from another offset or file does not pass either. */
const crcOf = (bits: Buffer, page: number, tableCrc: number): number => (checksum(bits) ^ mixed(tableCrc + page)) >>> 0;

/** The section of a segment with its column. Those of release 0.5.0 and earlier have none. */
export const COLUMN_SECTION = `column-${TERMS_VERSION}`;

export const columnOf = (segment: string, bits: Buffer): Column => ({ segment, width: bits.length / PAGES, bits });

/** `terms` has each term once. */
export function columnBitsOf(terms: Int32Array): Buffer {
  const width = Math.ceil((terms.length * BITS_PER_TERM) / 8 / PAGES) + SPARE_BYTES;
  const bits = Buffer.alloc(PAGES * width);
  for (let i = 0; i < terms.length; i++) addTerm(bits, width, terms[i] as number);
  return bits;
}

function addTerm(bits: Buffer, width: number, term: number): void {
  const start = pageOf(term) * width;
  for (let probe = 0; probe < PROBES; probe++) {
    const bit = bitOf(term, probe, width);
    const at = start + (bit >> 3);
    bits[at] = (bits[at] as number) | (1 << (bit & 7));
  }
}

/** Ordered by partition and beginning. */
export async function listGathered(files: Pick<FileStore, 'list'>): Promise<GatheredFile[]> {
  const found: GatheredFile[] = [];
  for await (const file of files.list(FOLDER)) {
    const [, partition, after, last, tableBytes] = NAME.exec(file.name) ?? [];
    if (after === undefined || last === undefined) continue;
    const range = { after: fromSortable(after), last: fromSortable(last) };
    found.push({ ...file, ...range, partition: Number(partition), tableBytes: Number(tableBytes) });
  }
  return found;
}

export async function storeGathered(
  files: FileStore,
  { partition, after, last }: IdRange & { readonly partition: number },
  columns: readonly Column[],
): Promise<void> {
  const heads = columns.map(({ segment, width }) => ({ segment, width }));
  const table = Buffer.from(JSON.stringify({ version: TERMS_VERSION, columns: heads }));
  const bytes = Buffer.alloc(table.length + CRC_BYTES + PAGES * (widthOf(columns) + CRC_BYTES));
  const tableCrc = checksum(table);
  let at = bytes.writeUInt32LE(tableCrc, table.copy(bytes));
  for (let page = 0; page < PAGES; page++) {
    const start = at;
    for (const { bits, width } of columns) at += bits.copy(bytes, at, page * width, (page + 1) * width);
    at = bytes.writeUInt32LE(crcOf(bytes.subarray(start, at), page, tableCrc), at);
  }
  const range = `${String(partition).padStart(3, '0')}_${sortable(after)}_${sortable(last)}`;
  const name = `${FOLDER}/${range}_${table.length + CRC_BYTES}_${randomBytes(8).toString('hex')}.filter`;
  await writeVerified(files, name, bytes);
}

/** A file with another version of terms counts as damaged. All readers throw `FileError`. */
export async function readGatheredTable(files: Read, { name, size, tableBytes }: GatheredFile): Promise<GatheredTable> {
  const bytes = await files.read(name, 0, tableBytes);
  const text = bytes.subarray(0, -CRC_BYTES);
  const crc = checksum(text);
  if (text.length === 0 || bytes.readUInt32LE(text.length) !== crc) throw damaged(name);
  const { version, columns } = JSON.parse(text.toString()) as { version: number; columns: ColumnHead[] };
  if (version !== TERMS_VERSION || size !== tableBytes + PAGES * (widthOf(columns) + CRC_BYTES)) throw damaged(name);
  return { columns, crc };
}

async function readPage(files: Read, file: GatheredFile, table: GatheredTable, page: number): Promise<Buffer> {
  const width = widthOf(table.columns);
  const bytes = await files.read(file.name, file.tableBytes + page * (width + CRC_BYTES), width + CRC_BYTES);
  const bits = bytes.subarray(0, width);
  const isIntact = bytes.length === width + CRC_BYTES && bytes.readUInt32LE(width) === crcOf(bits, page, table.crc);
  if (!isIntact) throw damaged(file.name);
  return bits;
}

/** Reads all of the file. */
export async function readColumns(files: Read, file: GatheredFile): Promise<Column[]> {
  const bytes = await files.read(file.name, 0, file.size);
  const whole: Read = { read: async (_name, at, length) => bytes.subarray(at, at + length) };
  const table = await readGatheredTable(whole, file);
  const columns = table.columns.map((head) => ({ ...head, bits: Buffer.alloc(PAGES * head.width) }));
  for (let page = 0; page < PAGES; page++) {
    const slices = await readPage(whole, file, table, page);
    let at = 0;
    for (const { bits, width } of columns) at += slices.copy(bits, page * width, at, at + width);
  }
  return columns;
}

/** The names of the segments that lack a term of each list. */
export async function segmentsWithout(
  files: Read,
  file: GatheredFile,
  table: GatheredTable,
  lists: TermLists,
): Promise<Set<string>> {
  let end = 0;
  const without = new Set(table.columns.map((head) => ({ ...head, at: (end += head.width) - head.width })));
  const pages = new Map<number, Buffer>();
  for (const terms of lists) {
    let left = [...without];
    for (const term of terms) {
      if (left.length === 0) break;
      const page = pages.get(pageOf(term)) ?? (await readPage(files, file, table, pageOf(term)));
      pages.set(pageOf(term), page);
      left = left.filter(({ at, width }) => hasTerm(page, at, width, term));
    }
    for (const column of left) without.delete(column);
  }
  return new Set([...without].map(({ segment }) => segment));
}

function hasTerm(page: Buffer, at: number, width: number, term: number): boolean {
  for (let probe = 0; probe < PROBES; probe++) {
    const bit = bitOf(term, probe, width);
    if (((page[at + (bit >> 3)] as number) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}
