// Splits a JSON document into the values to import: the elements of an array, or consecutive objects.
import { type Line, LineParts } from '../line-splitter.ts';

const [QUOTE, BACKSLASH, COMMA] = [0x22, 0x5c, 0x2c];
const [OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

/** `depth`: the brackets around it. `opens`: the bracket that ended it, if it is no value but the names before one. */
export type JsonPart = Line & { readonly depth: number; readonly opens?: '[' | '{' | undefined };

export class JsonSplitter {
  readonly #parts: LineParts;
  readonly #valueDepth: number;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  /** `valueDepth`: the number of brackets around each value, such as 1 in an array. */
  constructor(maxBytes: number, valueDepth: number) {
    this.#parts = new LineParts(maxBytes);
    this.#valueDepth = valueDepth;
  }

  /** Whether an object, array or string is still open. */
  get isOpen(): boolean {
    return this.#depth > 0 || this.#isInString;
  }

  /** The values that end in this chunk, and white space between them. */
  push(chunk: Uint8Array): JsonPart[] {
    const values: JsonPart[] = [];
    let start = 0;
    const cut = (end: number, next: number, depth: number, opens?: '[' | '{'): void => {
      this.#parts.add(chunk.subarray(start, end));
      if (!this.#parts.isEmpty || opens !== undefined) values.push({ ...this.#parts.take(), depth, opens });
      start = next;
    };
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at];
      if (this.#isInString) at = this.#endOfString(chunk, at);
      else if (byte === QUOTE) this.#isInString = true;
      else if (byte === COMMA && this.#depth === this.#valueDepth) cut(at, at + 1, this.#depth);
      else if (byte === OPEN_LIST || byte === OPEN_OBJECT) {
        // The brackets of the array belong to no value.
        if (this.#depth++ < this.#valueDepth) cut(at, at + 1, this.#depth - 1, byte === OPEN_LIST ? '[' : '{');
      } else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) {
        this.#depth--;
        if (this.#depth < this.#valueDepth) cut(at, at + 1, this.#depth + 1);
        else if (this.#depth === 0) cut(at + 1, at + 1, 0);
      }
    }
    this.#parts.add(chunk.subarray(start));
    return values;
  }

  /** Where the open string has its closing quote, or the end of the chunk. */
  #endOfString(chunk: Uint8Array, start: number): number {
    let at = start + Number(this.#isEscaped);
    while (at < chunk.length && chunk[at] !== QUOTE) at += chunk[at] === BACKSLASH ? 2 : 1;
    this.#isEscaped = at > chunk.length;
    this.#isInString = at >= chunk.length;
    return at;
  }

  /** The text after the last value, or null. */
  end(): Line | null {
    return this.#parts.isEmpty ? null : this.#parts.take();
  }
}
