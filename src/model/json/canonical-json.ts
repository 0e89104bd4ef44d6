// Creates the canonical form of JSON (RFC 8785), to compare values. It works on UTF-8 and decodes only the rare numbers that
// change, because decoding a whole event and encoding it again took longer than all the rest.
import { atOnce, type Steps } from '../../lib/slices.ts';
import { canonicalNumber } from './canonical-number.ts';
import { writeCanonicalString } from './canonical-string.ts';
import {
  END,
  FLAGS,
  IS_CONTAINER,
  MAY_CHANGE,
  NAME,
  NAME_END,
  NAME_MAY_CHANGE,
  NEXT,
  ownRows,
  PARENT,
  ROOT,
  sortedValues,
  START,
  STEP_VALUES,
} from './sorted-values.ts';

const COMMA = ','.charCodeAt(0);
const QUOTE = '"'.charCodeAt(0);
const COLON = ':'.charCodeAt(0);
/** From `[` to `]`, and from `{` to `}`. */
const TO_CLOSING = 2;
/** Bytes are copied in fours, so a copy can write this far beyond its end. */
const SLACK_BYTES = 3;
/** In a step, a token that may change counts as so many values. */
const COST_OF_CHANGE = 8;

const viewOf = (bytes: Buffer): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** The same as `canonicalBytes`, for a text. */
export const canonicalJson = (text: string): string | null => canonicalBytes(Buffer.from(text))?.toString() ?? null;

/**
 * Returns the canonical form of valid JSON; null for repeated names and lone surrogates. Numbers that a double cannot
 * represent keep their digits, see `canonicalNumber`. Iterative, so nesting has no limit.
 */
export const canonicalBytes = (json: Buffer): Buffer | null => atOnce(canonicalSteps(json));

/** The same in steps. It takes up to 16 times the size of the text meanwhile. */
export function* canonicalSteps(json: Buffer): Steps<Buffer | null> {
  const view = viewOf(json);
  let rows = yield* sortedValues(json, view);
  if (rows === null) return null;
  const output = new Output(json, view);
  for (let next: number | null = ROOT; ; yield) {
    next = writeValues(output, rows, next);
    if (next === null) return null;
    if (next === 0) return output.bytes;
    rows = ownRows(rows);
  }
}

/** Writes the values of one step. Returns the next row, 0 after the last one, and null if a value has no canonical form. */
function writeValues(output: Output, rows: Int32Array, first: number): number | null {
  let row = first;
  for (let count = 0; count < STEP_VALUES;) {
    count += ((rows[row + FLAGS] as number) & (MAY_CHANGE | NAME_MAY_CHANGE)) === 0 ? 1 : COST_OF_CHANGE;
    if (!output.beginning(rows, row)) return null;
    if (((rows[row + FLAGS] as number) & IS_CONTAINER) !== 0) {
      if (rows[row + END] !== 0) {
        row = rows[row + END] as number;
        continue;
      }
      output.closing(rows, row);
    }
    // Up to the first value that has a successor.
    while (row !== ROOT && rows[row + NEXT] === 0) output.closing(rows, (row = rows[row + PARENT] as number));
    if (row === ROOT) return 0;
    output.byte(COMMA);
    row = rows[row + NEXT] as number;
  }
  return row;
}

/** The canonical form so far. It always has room for the rest of the JSON as it is written. */
class Output {
  readonly #json: Buffer;
  readonly #from: DataView;
  #bytes: Buffer;
  #into: DataView;
  #length = 0;
  /** Free bytes beyond that. */
  #spare = 0;

  constructor(json: Buffer, view: DataView) {
    this.#json = json;
    this.#from = view;
    this.#bytes = Buffer.allocUnsafe(json.length + SLACK_BYTES);
    this.#into = viewOf(this.#bytes);
  }

  get bytes(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  byte(value: number): void {
    this.#bytes[this.#length++] = value;
  }

  /** Writes the name of a row, and its value or its opening bracket. Returns false if one has no canonical form. */
  beginning(rows: Int32Array, row: number): boolean {
    const flags = rows[row + FLAGS] as number;
    const nameEnd = rows[row + NAME_END] as number;
    const start = rows[row + START] as number;
    const end = (flags & IS_CONTAINER) === 0 ? (rows[row + END] as number) : start + 1;
    if (nameEnd !== 0) {
      const name = rows[row + NAME] as number;
      // As in most events, there is nothing but the colon between them.
      if (start === nameEnd + 1 && (flags & (NAME_MAY_CHANGE | MAY_CHANGE)) === 0) return this.#token(name, end, 0);
      if (!this.#token(name, nameEnd, flags & NAME_MAY_CHANGE)) return false;
      this.byte(COLON);
    }
    return this.#token(start, end, flags & MAY_CHANGE);
  }

  closing(rows: Int32Array, row: number): void {
    this.byte((this.#json[rows[row + START] as number] as number) + TO_CLOSING);
  }

  #token(start: number, end: number, mayChange: number): boolean {
    const json = this.#json;
    if (mayChange !== 0) return json[start] === QUOTE ? this.#string(start, end) : this.#number(start, end);
    const from = this.#from;
    const into = this.#into;
    const shift = this.#length - start;
    // Tokens are short, and `copy` costs more for each call than these loops.
    if (end + SLACK_BYTES <= json.length) {
      for (let at = start; at < end; at += 4) into.setInt32(at + shift, from.getInt32(at, true), true);
    } else {
      for (let at = start; at < end; at++) into.setUint8(at + shift, from.getUint8(at));
    }
    this.#length = end + shift;
    return true;
  }

  #string(start: number, end: number): boolean {
    this.#length = writeCanonicalString(this.#json, start, end, this.#bytes, this.#length);
    return this.#length !== -1;
  }

  #number(start: number, end: number): boolean {
    const canonical = canonicalNumber(this.#json.toString('latin1', start, end));
    if (canonical === null) return false;
    // A number can get longer, as 1e20 does.
    this.#spare -= canonical.length - (end - start);
    if (this.#spare < 0) this.#grow(this.#bytes.length - this.#spare);
    this.#length += this.#bytes.write(canonical, this.#length);
    return true;
  }

  #grow(bytes: number): void {
    this.#bytes = Buffer.concat([this.bytes], this.#bytes.length + bytes);
    this.#into = viewOf(this.#bytes);
    this.#spare += bytes;
  }
}
