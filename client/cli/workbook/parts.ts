// A workbook is a ZIP archive of XML files, its parts.
import { posix } from 'node:path';
import { type FileEntry, Uint8ArrayReader, ZipReader } from '@zip.js/zip.js/lib/zip-core-custom.js';
import { UsageError } from '../command.ts';
import { checkLimit, limited, type LimitName, WORKBOOK_LIMITS } from './limits.ts';
import { readXml, type XmlListener } from './xml.ts';

/** A link to another part. `type` is in lower case, such as `worksheet`. */
export type Link = { readonly id: string; readonly type: string; readonly path: string };

/** Writers differ in details of the archive that do not matter, because each part has a checksum. */
const ZIP_OPTIONS = { strictness: 'tolerant', checkCrc32: true, useWebWorkers: false } as const;
/** The shortest cell or text with a value, such as `<c><v>1</v></c>`. */
const MIN_VALUE_BYTES = 15;

export const damaged = (why: string): UsageError =>
  new UsageError(`The workbook is damaged or incomplete: ${why}. Download or save it again.`);

/** A value from a fixed list, such as a state or a type. Writers differ in case and spaces. */
export const wordOf = (attribute = ''): string => attribute.trim().toLowerCase();

/** Some writers have the `True` of their language, the -1 of Visual Basic, or the `on` of Word. */
export const isOn = (attribute: string | undefined): boolean => ['1', '-1', 'true', 'on'].includes(wordOf(attribute));

export class Parts {
  /** By `keyOf`. */
  readonly #entries = new Map<string, FileEntry>();
  /** Several sheets can name the same part, so each reading counts. */
  readonly #addUnpacked = limited('unpackedBytes');

  /** Throws a `UsageError`. */
  static async open(file: Uint8Array): Promise<Parts> {
    const parts = new Parts();
    const addPart = limited('parts');
    try {
      for await (const entry of new ZipReader(new Uint8ArrayReader(file), ZIP_OPTIONS).getEntriesGenerator()) {
        addPart();
        if (!entry.directory) parts.#entries.set(keyOf(entry.filename), entry);
      }
    } catch (error) {
      throw error instanceof UsageError ? error : damaged((error as Error).message);
    }
    return parts;
  }

  has(path: string): boolean {
    return this.#entries.has(keyOf(path));
  }

  /** In bytes, when it is unpacked. */
  sizeOf(path: string): number {
    return this.#entryAt(path).uncompressedSize;
  }

  /** Throws a `UsageError` if the part is missing, damaged or too large. */
  async read(path: string, listener: XmlListener): Promise<void> {
    await this.#unpack(path, (chunks) => readXml(this.#counted(chunks), listener));
  }

  /** Like `read`, for the parts that only list things. */
  async readList(path: string, listener: XmlListener): Promise<void> {
    checkLimit('listBytes', this.sizeOf(path));
    await this.read(path, listener);
  }

  /**
   * Throws a `UsageError` if the part is too large, or has more closing `tags` than the limit allows. Counting them takes a
   * fraction of the time of parsing, and no memory.
   */
  async checkSize(path: string, tags: readonly string[], limit: LimitName): Promise<void> {
    checkLimit('unpackedBytes', this.sizeOf(path));
    if (this.sizeOf(path) <= MIN_VALUE_BYTES * WORKBOOK_LIMITS[limit][0]) return;
    const closing = new RegExp(`</(?:\\w+:)?(?:${tags.join('|')})>`, 'g');
    const add = limited(limit);
    await this.#unpack(path, async (chunks) => {
      for await (const chunk of chunks) add(Buffer.from(chunk).toString('latin1').match(closing)?.length ?? 0);
    });
  }

  /** The links of a part; for an empty path, those of the archive. */
  async linksOf(path: string): Promise<Link[]> {
    const folder = posix.dirname(path);
    const list = posix.join(folder, '_rels', `${posix.basename(path)}.rels`);
    const links: Link[] = [];
    if (!this.has(list)) return links;
    await this.readList(list, {
      open(name, attributes) {
        if (name !== 'Relationship') return;
        const { Id: id = '', Type: type = '', Target: target = '' } = attributes();
        links.push({ id, type: wordOf(posix.basename(type)), path: posix.resolve('/', folder, target).slice(1) });
        checkLimit('parts', links.length);
      },
    });
    return links;
  }

  #entryAt(path: string): FileEntry {
    const entry = this.#entries.get(keyOf(path));
    if (entry === undefined) throw damaged(`${path} is missing`);
    return entry;
  }

  async #unpack(path: string, use: (chunks: AsyncIterable<Uint8Array>) => Promise<void>): Promise<void> {
    try {
      await use(this.#entryAt(path).createReadable());
    } catch (error) {
      throw error instanceof UsageError ? error : damaged(`${path} cannot be read: ${(error as Error).message}`);
    }
  }

  async *#counted(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of chunks) {
      this.#addUnpacked(chunk.length);
      yield chunk;
    }
  }
}

/** Names of parts are not case-sensitive, and some Windows programs write backslashes. */
const keyOf = (path: string): string => path.replaceAll('\\', '/').replace(/^\//, '').toLowerCase();
