// Reads the parts of a file. Each is checked before it is used, so the result is what was written, or an `FileError`.
import type { TermLists } from '../../search/query.ts';
import { TERMS_VERSION } from '../../search/terms.ts';
import { FileError } from '../../../lib/object-store/errors.ts';
import { damaged } from './errors.ts';
import type { FileStore, StoredFile } from '../../../lib/object-store/file-store.ts';
import { type ItemKey, keysIn, type Line, splitLines } from './line.ts';
import type { Segment } from './names.ts';
import { hasChecksumOf } from '../../../lib/object-store/checked-name.ts';
import { blocksWith, PAGE_BYTES } from './search-filter.ts';
import {
  type AboutSegment,
  type Block,
  FOOTER_BYTES,
  FORMAT,
  type Frame,
  MAX_FRAME_BYTES,
  type Table,
} from './table.ts';
import { checksum, decompressAside, SKIPPABLE_HEADER_BYTES } from '../../../lib/zstd.ts';

/** Most tables are within so many bytes of the end, so that one read gets them. A search reads them of each file. */
const tailBytesOf = (fileSize: number): number => Math.min(4_096, 512 + Math.floor(fileSize / 512));
const END_BYTES = SKIPPABLE_HEADER_BYTES + FOOTER_BYTES;
/** Far more than any file that we write. */
const MAX_FILE_BYTES = 256 * 1024 * 1024;

type ReadPart = (at: number, length: number) => Promise<Buffer>;

export class FileReader<About = unknown> {
  readonly table: Table<About>;
  readonly #name: string;
  readonly #read: ReadPart;

  constructor(name: string, table: Table<About>, read: ReadPart) {
    this.table = table;
    this.#name = name;
    this.#read = read;
  }

  async lines(block: Block): Promise<Line[]> {
    return splitLines(await this.#frame(block));
  }

  async *allLines(): AsyncGenerator<Line> {
    for (const block of this.table.blocks) yield* await this.lines(block);
  }

  /** Those of these blocks that can have an item with the terms. Without a filter that we know: all. */
  async blocksWith(
    terms: TermLists,
    blocks: readonly Block[],
    originTerms: TermLists = [[]],
  ): Promise<readonly Block[]> {
    const { filter, blocks: all } = this.table;
    if (filter === undefined || filter.version > TERMS_VERSION) return blocks;
    const read = (page: number): Promise<Buffer> => this.#read(filter.at + page * PAGE_BYTES, PAGE_BYTES);
    const numbers = blocks.map((block) => all.indexOf(block));
    // An earlier version lacks terms of texts, and would hide items.
    const known = filter.version === TERMS_VERSION ? terms : originTerms;
    return (await blocksWith(known, numbers, { pages: filter.pages, read })).map((number) => all[number] as Block);
  }

  /** In the order of the lines, after those of items without a line. */
  async keys(): Promise<ItemKey[]> {
    return keysIn((await this.section('keys')).toString());
  }

  async section(name: string): Promise<Buffer> {
    const frame = this.table.sections[name];
    if (frame === undefined) throw damaged(this.#name);
    return this.#frame(frame);
  }

  async #frame(frame: Frame): Promise<Buffer> {
    return unpack(this.#name, await this.#read(frame.at, frame.length), frame);
  }
}

/** Reads a section later, without keeping the table of its file in memory. */
export const sectionOf =
  (files: Pick<FileStore, 'read'>, { name }: StoredFile, frame: Frame) =>
  async (): Promise<Buffer> =>
    unpack(name, await files.read(name, frame.at, frame.length), frame);

/** `whole` reads all of the file at once and checks every byte. `parts` reads only what is asked for. */
export type ReadMode = 'whole' | 'parts';

export async function openFile<About>(
  files: Pick<FileStore, 'read'>,
  file: StoredFile,
  mode: ReadMode,
): Promise<FileReader<About>> {
  const { name } = file;
  let read: ReadPart = (at, length) => files.read(name, at, length);
  if (mode === 'whole') {
    const bytes = await readWhole(files, file);
    read = async (at, length) => bytes.subarray(at, at + length);
  }
  return new FileReader(name, await readTable<About>(file, read), read);
}

export async function openSegment(
  files: Pick<FileStore, 'read'>,
  segment: Segment,
  mode: ReadMode,
): Promise<FileReader<AboutSegment>> {
  const reader = await openFile<AboutSegment | null>(files, segment, mode);
  const { about } = reader.table;
  const isSame = about?.partition === segment.partition && about.after === segment.after && about.last === segment.last;
  if (!isSame) throw damaged(segment.name, new Error('it has the contents of another file'));
  return reader as FileReader<AboutSegment>;
}

/** The bytes of a file, checked against its name. */
export async function readWhole(files: Pick<FileStore, 'read'>, { name, size }: StoredFile): Promise<Buffer> {
  if (size > MAX_FILE_BYTES) throw damaged(name);
  const bytes = await files.read(name, 0, size + 1);
  if (!hasChecksumOf(name, bytes)) throw damaged(name);
  return bytes;
}

async function readTable<About>({ name, size: fileSize }: StoredFile, read: ReadPart): Promise<Table<About>> {
  if (fileSize < END_BYTES) throw damaged(name);
  const tailAt = Math.max(0, fileSize - tailBytesOf(fileSize));
  const tail = await read(tailAt, fileSize - tailAt);
  if (tail.length !== fileSize - tailAt) throw damaged(name);
  const footer = tail.subarray(-FOOTER_BYTES);
  const length = footer.readUInt32LE(0);
  const frame = {
    at: fileSize - END_BYTES - length,
    length,
    size: footer.readUInt32LE(4),
    crc: footer.readUInt32LE(8),
  };
  if (frame.at < 0 || length === 0 || length > MAX_FRAME_BYTES) throw damaged(name);
  const stored = frame.at >= tailAt ? tail.subarray(frame.at - tailAt, -END_BYTES) : await read(frame.at, length);
  const table = JSON.parse((await unpack(name, stored, frame)).toString()) as Table<About>;
  if (table.format !== FORMAT) throw newerFormat(name, table.format);
  return table;
}

export const newerFormat = (name: string, format: number): FileError =>
  new FileError('refused', `${name} in the archive has format ${format}: start the newer version that wrote it`);

async function unpack(name: string, stored: Buffer, { length, size, crc }: Frame): Promise<Buffer> {
  if (stored.length !== length || size > MAX_FRAME_BYTES || checksum(stored) !== crc) throw damaged(name);
  try {
    const bytes = await decompressAside(stored, size);
    if (bytes.length !== size) throw new Error('a frame has another size');
    return bytes;
  } catch (error) {
    throw damaged(name, error);
  }
}
