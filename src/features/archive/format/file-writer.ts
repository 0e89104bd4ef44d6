// Builds a file: blocks of lines, then the keys and other sections, the search filter and the table in frames that other readers skip.
import { setImmediate, setTimeout } from 'node:timers/promises';
import { TERMS_VERSION } from '../../search/terms.ts';
import { type FileStore, writeVerified } from '../../../lib/object-store/file-store.ts';
import { free } from './free.ts';
import { COLUMN_SECTION, columnBitsOf } from './gathered-filter.ts';
import { itemIn, type ItemKey, type ItemToWrite, keyText, LineBuffer } from './line.ts';
import { newSegment, type Segment } from './names.ts';
import { FilterWriter, PAGE_BYTES } from './search-filter.ts';
import {
  type AboutSegment,
  type Block,
  type Filter,
  FOOTER_BYTES,
  FORMAT,
  type Frame,
  MAX_FRAME_BYTES,
  type Table,
} from './table.ts';
import { checksum, compress, skippableHeader } from '../../../lib/zstd.ts';

/** Larger blocks compress better, but reading one item decompresses its whole block. */
const BLOCK_BYTES = 256 * 1024;
/** An iteration of the event loop that takes longer has done other work. */
const EMPTY_ITERATION_MS = 0.1;
/** About twice the time of a block. */
const MAX_REST_MS = 40;

/** In the small deployment, requests share the event loop. Each needs several iterations, so one for each block would starve them. */
async function restWhileOthersWork(): Promise<void> {
  await setImmediate();
  const startedMs = performance.now();
  await setImmediate();
  if (performance.now() - startedMs < EMPTY_ITERATION_MS) return;
  const { idle } = performance.eventLoopUtilization();
  while (performance.now() - startedMs < MAX_REST_MS && performance.eventLoopUtilization().idle - idle < 0.5)
    await setTimeout(1);
}

export class FileWriter {
  readonly #blockBytes: number;
  readonly #parts: Buffer[] = [];
  #length = 0;
  readonly #blocks: Block[] = [];
  readonly #keys: string[] = [];
  readonly #sections: { readonly name: string; readonly frame: Buffer; readonly size: number }[] = [];
  readonly #filter: FilterWriter | null;
  /** The block that is being filled. */
  readonly #open = new LineBuffer();
  #lastInBlock = '';
  #closedBytes = 0;
  #blocksAtYield = 0;

  /** Only segments are searched, so other files need no filter. */
  constructor({ blockBytes = BLOCK_BYTES, hasFilter = true } = {}) {
    this.#blockBytes = blockBytes;
    this.#filter = hasFilter ? new FilterWriter() : null;
  }

  get items(): number {
    return this.#keys.length;
  }

  /** Of all lines, before compression. */
  get lineBytes(): number {
    return this.#closedBytes + this.#open.length;
  }

  add(item: ItemToWrite): void {
    this.#filter?.add(item);
    this.#open.add(item);
    this.#endLine(item);
  }

  addLine(key: ItemKey, line: Buffer): void {
    this.#filter?.add(itemIn({ ...key, bytes: line }));
    this.#open.addLine(line);
    this.#endLine(key);
  }

  /** Adds an item without its content. */
  addKey(key: ItemKey): void {
    this.#keys.push(keyText(key));
  }

  /** Await it after each item. On a slow CPU, a whole segment takes so long that connections to Redis time out. */
  async yieldAfterBlock(): Promise<void> {
    if (this.#blocksAtYield === this.#blocks.length) return;
    this.#blocksAtYield = this.#blocks.length;
    await restWhileOthersWork();
  }

  /** Returns its length in the file. */
  addSection(name: string, text: Buffer): number {
    const frame = compress(text);
    this.#sections.push({ name, frame, size: text.length });
    return frame.length;
  }

  /** Nothing can be added afterwards. */
  finish(about: unknown): Buffer {
    if (this.#open.length > 0) this.#closeBlock();
    // Some readers reject a file that begins with a skippable frame.
    if (this.#blocks.length === 0) this.#append(compress(Buffer.alloc(0)));
    if (this.#filter !== null) this.#addColumn(this.#filter.terms());
    const keys = this.#addSkipped(Buffer.from(this.#keys.join('')));
    const others = this.#sections.map(({ name, frame, size }) => [name, this.#addSkippedFrame(frame, size)] as const);
    const sections = { keys, ...Object.fromEntries(others) };
    const table: Table = { format: FORMAT, about, blocks: this.#blocks, sections, ...this.#addFilter() };
    const { length, size, crc } = this.#addSkipped(Buffer.from(JSON.stringify(table)));
    const footer = Buffer.alloc(FOOTER_BYTES);
    [length, size, crc].forEach((number, i) => footer.writeUInt32LE(number, 4 * i));
    const file = Buffer.concat([...this.#parts, skippableHeader(FOOTER_BYTES), footer]);
    for (const part of this.#parts) free(part);
    this.#open.free();
    this.#filter?.free();
    return file;
  }

  #endLine(key: ItemKey): void {
    this.addKey(key);
    this.#lastInBlock = `${key.id}-${key.partition}`;
    if (this.#open.length >= this.#blockBytes) this.#closeBlock();
  }

  #addColumn(terms: Int32Array): void {
    const bits = columnBitsOf(terms);
    this.addSection(COLUMN_SECTION, bits);
    free(bits);
    free(terms);
  }

  /** Not compressed: its bits are random, and a search reads single pages. */
  #addFilter(): { readonly filter?: Filter } {
    const bytes = this.#filter?.finish();
    if (bytes === undefined || bytes.length === 0) return {};
    this.#append(skippableHeader(bytes.length));
    const filter = {
      version: TERMS_VERSION,
      at: this.#length,
      pages: bytes.length / PAGE_BYTES,
    } as const;
    this.#append(bytes);
    return { filter };
  }

  #closeBlock(): void {
    this.#filter?.closeBlock();
    const text = this.#open.takeAll();
    this.#closedBytes += text.length;
    this.#blocks.push({ last: this.#lastInBlock, ...this.#addFrame(compress(text), text.length) });
  }

  #addSkipped(text: Buffer): Frame {
    return this.#addSkippedFrame(compress(text), text.length);
  }

  #addSkippedFrame(frame: Buffer, size: number): Frame {
    this.#append(skippableHeader(frame.length));
    return this.#addFrame(frame, size);
  }

  #addFrame(frame: Buffer, size: number): Frame {
    if (size > MAX_FRAME_BYTES) throw new Error(`a part of a file would have ${size} bytes, which no reader accepts`);
    const at = this.#length;
    this.#append(frame);
    return { at, length: frame.length, size, crc: checksum(frame) };
  }

  #append(bytes: Buffer): void {
    this.#parts.push(bytes);
    this.#length += bytes.length;
  }
}

export function finishSegment(
  writer: FileWriter,
  { partition, after, last, expired, forgotten }: AboutSegment,
  version: number,
): { readonly segment: Segment; readonly bytes: Buffer } {
  const bytes = writer.finish({ partition, after, last, expired, forgotten });
  return { segment: newSegment({ partition, after, last, version, items: writer.items }, bytes), bytes };
}

/** Finishes a segment, stores it and reads it back. */
export async function storeSegment(
  files: FileStore,
  writer: FileWriter,
  about: AboutSegment,
  version: number,
): Promise<Segment> {
  const { segment, bytes } = finishSegment(writer, about, version);
  await writeVerified(files, segment.name, bytes);
  return segment;
}
