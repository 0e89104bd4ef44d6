// An item as a line of JSON. All lines have the same fields, and none is an object, so that DuckDB finds one schema.
import { isUtf8 } from 'node:buffer';
import { free } from './free.ts';
import { escapeInto, maxEscapedBytes } from './json-escapes.ts';
import { type IdRange, isAfter, type LogId, msOf, splitItemId } from '../../../model/log-id.ts';

/** What the index needs of an item. `source` is empty if the content expired before the item was archived. */
export type ItemKey = {
  readonly partition: number;
  /** Within the partition. */
  readonly id: string;
  /** In hexadecimal. */
  readonly digest: string;
  readonly source: string;
};

export type ArchivedItem = ItemKey & {
  readonly kind: 'json' | 'string';
  /** Of the request that saved it. */
  readonly token: string;
  /** JSON text. */
  readonly details: string | null;
  /** JSON text: the request of a webhook. */
  readonly original: string | null;
  readonly content: string;
};

/** A content that comes from Redis is never decoded. */
export type ItemToWrite = Omit<ArchivedItem, 'content'> & { readonly content: string | Buffer };

/** A line as it is stored, with its line feed. Only wanted lines need to be parsed. */
export type Line = Pick<ItemKey, 'partition' | 'id'> & { readonly bytes: Buffer };

const LINE_FEED = 0x0a;
const QUOTE = 0x22;
const ESCAPED_AT_ONCE = 16_384;
const BEFORE_DIGEST = '"digest":"';
const ID_AT = '{"id":"'.length;

/** Valid UTF-8, as `toString` would read it. */
export const utf8Of = (content: string | Buffer): Buffer =>
  typeof content !== 'string' && isUtf8(content) ? content : Buffer.from(content.toString());

/** Lines, one after the other in a buffer that is used again. */
export class LineBuffer {
  #bytes = Buffer.allocUnsafe(0);
  length = 0;

  /** They last only until the next line is added. */
  takeAll(): Buffer {
    const lines = this.#bytes.subarray(0, this.length);
    this.length = 0;
    return lines;
  }

  free(): void {
    free(this.#bytes);
  }

  addLine(line: Buffer): void {
    this.#reserve(line.length);
    this.length += line.copy(this.#bytes, this.length);
  }

  add({ partition, id, source, kind, digest, token, details, original, content }: ItemToWrite): void {
    const first = JSON.stringify({
      id: `${id}-${partition}`,
      createdAt: new Date(msOf(id)).toISOString(),
      source,
      kind,
    });
    this.#write(`${first.slice(0, -1)},"content":"`);
    if (typeof content === 'string') this.#write(JSON.stringify(content).slice(1, -1));
    else this.#writeEscaped(utf8Of(content));
    this.#write(`",${JSON.stringify({ details, original, digest, token }).slice(1)}\n`);
  }

  #write(text: string): void {
    this.#reserve(Buffer.byteLength(text));
    this.length += this.#bytes.write(text, this.length);
  }

  /** Like `JSON.stringify`, which escapes only ASCII. */
  #writeEscaped(content: Buffer): void {
    for (let from = 0; from < content.length; from += ESCAPED_AT_ONCE) {
      const part = content.subarray(from, from + ESCAPED_AT_ONCE);
      this.#reserve(maxEscapedBytes(part));
      this.length = escapeInto(this.#bytes, this.length, part);
    }
  }

  #reserve(bytes: number): void {
    if (this.length + bytes <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.ceil(1.5 * (this.length + bytes)));
    this.#bytes.copy(larger, 0, 0, this.length);
    free(this.#bytes);
    this.#bytes = larger;
  }
}

export function lineOf(item: ItemToWrite): Buffer {
  const lines = new LineBuffer();
  lines.add(item);
  return Buffer.from(lines.takeAll());
}

export const itemIn = (line: Line): ArchivedItem => itemWith(line, JSON.parse(line.bytes.toString()) as object);

/** The digest, without parsing the content. It is near the end, and quotes inside of values are escaped. */
export function digestIn({ bytes }: Line): string {
  const at = bytes.lastIndexOf(BEFORE_DIGEST) + BEFORE_DIGEST.length;
  return bytes.toString('latin1', at, bytes.indexOf(QUOTE, at));
}

/** For a line that is parsed already. */
export function itemWith({ partition, id }: Line, fields: object): ArchivedItem {
  const { source, kind, digest, token, details, original, content } = fields as ArchivedItem;
  return { partition, id, source, kind, digest, token, details, original, content };
}

export function splitLines(block: Buffer): Line[] {
  const lines: Line[] = [];
  for (let at = 0, end = 0; (end = block.indexOf(LINE_FEED, at) + 1) > 0; at = end) {
    const itemId = block.toString('latin1', at + ID_AT, block.indexOf(QUOTE, at + ID_AT));
    const { id, partition } = splitItemId(itemId);
    lines.push({ id, partition, bytes: block.subarray(at, end) });
  }
  return lines;
}

/** How many elements of a list come before the first for which `isReached` is true, as it is for all later ones. */
export function countBefore<T>(sorted: readonly T[], isReached: (element: T) => boolean): number {
  let low = 0;
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >> 1;
    if (isReached(sorted[middle] as T)) high = middle;
    else low = middle + 1;
  }
  return low;
}

type WithId = { readonly id: LogId };

/** Those of the lines or keys of a segment that are in a range. */
export function partIn<T extends WithId>(sorted: readonly T[], { after, last }: IdRange): T[] {
  const countUpTo = (end: LogId): number => countBefore(sorted, ({ id }) => isAfter(id, end));
  return sorted.slice(countUpTo(after), countUpTo(last));
}

/** That of the lines or keys of a segment which has this id, or null. */
export function oneAt<T extends WithId>(sorted: readonly T[], id: LogId): T | null {
  const found = sorted[countBefore(sorted, (one) => !isAfter(id, one.id))];
  return found?.id === id ? found : null;
}

/** Names of sources contain no space. */
export const keyText = ({ partition, id, digest, source }: ItemKey): string =>
  `${id}-${partition} ${digest} ${source}\n`;

export function keysIn(text: string): ItemKey[] {
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => {
      const [itemId = '', digest = '', source = ''] = line.split(' ');
      return { ...splitItemId(itemId), digest, source };
    });
}
