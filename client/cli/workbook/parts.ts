// A workbook is a ZIP archive of XML files, its parts.
import { posix } from 'node:path';
import zlib from 'node:zlib';
import { unzipSync } from 'fflate';
import { Parser } from 'saxen';
import { UsageError } from '../command.ts';
import { encodingOf } from '../text-encoding.ts';

/** Without namespace prefixes, which differ from writer to writer. */
export type Attributes = Readonly<Record<string, string | undefined>>;

export type XmlListener = {
  readonly open?: (name: string, attributes: () => Attributes) => void;
  readonly close?: (name: string) => void;
  readonly text?: (text: string) => void;
  /** Ends the reading early. */
  readonly hasEnough?: () => boolean;
};

/** A link to another part. `type` is in lower case, such as `worksheet`. */
export type Link = { readonly id: string; readonly type: string; readonly path: string };

const MAX_PART_BYTES = 2_000_000_000;
const CHUNK_BYTES = 65_536;

export const damaged = (why: string): UsageError =>
  new UsageError(`The workbook is damaged or incomplete: ${why}. Download or save it again.`);

export const tooLarge = (what: string): UsageError =>
  new UsageError(`The workbook has more than ${what}. Save the sheet as "CSV UTF-8", which can have any size.`);

/** A value from a fixed list, such as a state or a type. Writers differ in case and spaces. */
export const wordOf = (attribute = ''): string => attribute.trim().toLowerCase();

/** Some writers have the `True` of their language, the -1 of Visual Basic, or the `on` of Word. */
export const isOn = (attribute: string | undefined): boolean => ['1', '-1', 'true', 'on'].includes(wordOf(attribute));

export class Parts {
  readonly #file: Uint8Array;
  /** The name of each part in the archive, by `keyOf`. */
  readonly #names = new Map<string, string>();

  constructor(file: Uint8Array) {
    this.#file = file;
    this.#unzip((name) => {
      this.#names.set(keyOf(name), name);
      return false;
    });
  }

  has(path: string): boolean {
    return this.#names.has(keyOf(path));
  }

  /** Throws a `UsageError` if the part is missing or damaged. */
  read(path: string, listener: XmlListener): void {
    const wanted = this.#names.get(keyOf(path));
    const [bytes] = this.#unzip((name) => name === wanted);
    if (wanted === undefined || bytes === undefined) throw damaged(`${path} is missing`);
    // fflate checks none, and Node has `crc32` since 20.15.
    const checksum = 'crc32' in zlib ? checksumOf(this.#file, wanted) : null;
    if (checksum !== null && checksum !== zlib.crc32(bytes)) throw damaged(`${path} has a wrong checksum`);
    const parser = parserFor(listener, path);
    const decoder = new TextDecoder(encodingOf(Buffer.from(bytes.subarray(0, 100)), undefined).name);
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      parser.write(decoder.decode(bytes.subarray(at, at + CHUNK_BYTES), { stream: true }));
      if (listener.hasEnough?.() === true) return;
    }
    parser.end();
  }

  /** The links of a part; for an empty path, those of the archive. */
  linksOf(path: string): Link[] {
    const folder = posix.dirname(path);
    const list = posix.join(folder, '_rels', `${posix.basename(path)}.rels`);
    const links: Link[] = [];
    if (!this.has(list)) return links;
    this.read(list, {
      open(name, attributes) {
        if (name !== 'Relationship') return;
        const { Id: id = '', Type: type = '', Target: target = '' } = attributes();
        links.push({ id, type: wordOf(posix.basename(type)), path: posix.resolve('/', folder, target).slice(1) });
      },
    });
    return links;
  }

  #unzip(isWanted: (name: string) => boolean): Uint8Array[] {
    const filter = ({ name, originalSize }: { name: string; originalSize: number }): boolean => {
      if (!isWanted(name)) return false;
      if (originalSize > MAX_PART_BYTES) throw tooLarge('2 GB in one sheet');
      return true;
    };
    try {
      return Object.values(unzipSync(this.#file, { filter }));
    } catch (error) {
      throw error instanceof UsageError ? error : damaged((error as Error).message);
    }
  }
}

/** An entry in the directory at the end of a ZIP archive: its signature, and where its fields are. */
const ENTRY = { signature: 0x02014b50, checksumAt: 16, nameLengthAt: 28, nameAt: 46 } as const;

/** The CRC-32 that the archive has for a part; null if its name is written in another encoding. */
function checksumOf(file: Uint8Array, name: string): number | null {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.length);
  for (let at = bytes.lastIndexOf(name); at >= ENTRY.nameAt; at = bytes.lastIndexOf(name, at - 1)) {
    const entry = bytes.subarray(at - ENTRY.nameAt);
    if (entry.readUInt32LE() === ENTRY.signature && entry.readUInt16LE(ENTRY.nameLengthAt) === Buffer.byteLength(name))
      return entry.readUInt32LE(ENTRY.checksumAt);
  }
  return null;
}

/** Names of parts are not case-sensitive, and some Windows programs write backslashes. */
const keyOf = (path: string): string => path.replaceAll('\\', '/').replace(/^\//, '').toLowerCase();

const withoutPrefix = (name: string): string => name.slice(name.indexOf(':') + 1);

function parserFor({ open, close, text }: XmlListener, path: string): Parser {
  return new Parser()
    .on('openTag', (name, attributes) => open?.(withoutPrefix(name), () => plainAttributes(attributes() || {})))
    .on('closeTag', (name) => close?.(withoutPrefix(name)))
    .on('text', (raw) => text?.(withoutEntities(raw)))
    .on('cdata', (raw) => text?.(raw))
    .on('error', ({ message }) => {
      throw damaged(`${path} is not valid XML (${message})`);
    });
}

function plainAttributes(raw: Readonly<Record<string, string>>): Attributes {
  const attributes: Record<string, string> = {};
  for (const name in raw) attributes[withoutPrefix(name)] = withoutEntities(raw[name] ?? '');
  return attributes;
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };
const MAX_CODE_POINT = 0x10_ff_ff;

/** saxen's own function cuts characters to 16 bits, which breaks emojis. */
function withoutEntities(raw: string): string {
  if (!raw.includes('&')) return raw;
  return raw.replaceAll(/&(amp|lt|gt|quot|apos|#\d+|#x[\da-fA-F]+);/g, (whole, name: string) => {
    const code = Number(name.replace('#', '0'));
    return ENTITIES[name] ?? (code <= MAX_CODE_POINT ? String.fromCodePoint(code) : whole);
  });
}
