// Checks JSON in UTF-8 and finds its parts, in one pass over the bytes and without building its values.
import { atOnce, type Steps } from '../../lib/slices.ts';

/** A field or element. `nameStart` and `nameEnd` include the quotes; both are -1 for an element. */
export type Span = { readonly nameStart: number; readonly nameEnd: number; readonly start: number; end: number };

export type Outline = {
  /** The depth of objects and arrays. */
  readonly levels: number;
  /** One more than the number of commas, objects and arrays. */
  readonly values: number;
  /** The first parts of the outermost value, as many as were asked for. */
  readonly parts: readonly Span[];
  /** Of all its parts. */
  readonly partCount: number;
};

const codeOf = (char: string): number => char.charCodeAt(0);
const BLANK = codeOf(' ');
const QUOTE = codeOf('"');
const BACKSLASH = codeOf('\\');
const COMMA = codeOf(',');
const COLON = codeOf(':');
const MINUS = codeOf('-');
const PLUS = codeOf('+');
const DOT = codeOf('.');
const ZERO = codeOf('0');
const LOWER_U = codeOf('u');
const OPEN_OBJECT = codeOf('{');
const CLOSE_OBJECT = codeOf('}');
const OPEN_ARRAY = codeOf('[');
const CLOSE_ARRAY = codeOf(']');

/** 1 for each byte that the expression matches. */
const tableOf = (chars: RegExp): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_, code) => (chars.test(String.fromCharCode(code)) ? 1 : 0));
const SPACE = tableOf(/[ \t\r\n]/);
const DIGIT = tableOf(/\d/);
const HEX_DIGIT = tableOf(/[\da-f]/i);
const EXPONENT = tableOf(/e/i);
const ESCAPED = tableOf(/["\\/bfnrt]/);
const PLAIN = tableOf(/[ !#-[\]-\xff]/);
const WORDS = ['true', 'false', 'null'];

/** The functions below return the position after what they read, or this negative number. It is its own inverse. */
const invalidAt = (at: number): number => -1 - at;
const END = 0;

const byteAt = (bytes: Buffer, at: number): number => (at < bytes.length ? (bytes[at] as number) : END);

function skip(table: Uint8Array, bytes: Buffer, from: number): number {
  const { length } = bytes;
  let at = from;
  while (at < length && table[bytes[at] as number] === 1) at++;
  return at;
}

export const skipSpace = (bytes: Buffer, from: number): number =>
  byteAt(bytes, from) > BLANK ? from : skip(SPACE, bytes, from);

/** The same as `skip(PLAIN, …)`, four bytes at a time. Most of a real event is strings, and its check takes a quarter less time. */
function skipPlain(bytes: Buffer, view: DataView, from: number): number {
  const last = bytes.length - 4;
  let at = from;
  for (; at <= last; at += 4) {
    const four = view.getInt32(at, true);
    // A subtraction sets the top bit of an ASCII byte that is too small. The XORs make quote and backslash such bytes.
    const stops = (((four ^ 0x02020202) - 0x21212121) | ((four ^ 0x5c5c5c5c) - 0x01010101)) & ~four & 0x80808080;
    if (stops !== 0) return at + ((31 - Math.clz32(stops & -stops)) >> 3);
  }
  return skip(PLAIN, bytes, at);
}

/** Stops at the closing quote, at what no string can have, or at the first escape from `limit` on. */
function skipCharacters(bytes: Buffer, view: DataView, from: number, limit: number): number {
  for (let at = from; ; at += 2) {
    at = skipPlain(bytes, view, at);
    if (byteAt(bytes, at) !== BACKSLASH || at >= limit) return at;
    const escaped = byteAt(bytes, at + 1);
    if (escaped === LOWER_U ? !hasFourHexDigits(bytes, at + 2) : ESCAPED[escaped] !== 1) return at;
  }
}

function hasFourHexDigits(bytes: Buffer, start: number): boolean {
  for (let at = start; at < start + 4; at++) if (HEX_DIGIT[byteAt(bytes, at)] !== 1) return false;
  return true;
}

function afterDigits(bytes: Buffer, start: number): number {
  const end = skip(DIGIT, bytes, start);
  return end === start ? invalidAt(start) : end;
}

function afterNumber(bytes: Buffer, start: number): number {
  let at = byteAt(bytes, start) === MINUS ? start + 1 : start;
  at = byteAt(bytes, at) === ZERO ? at + 1 : afterDigits(bytes, at);
  if (at >= 0 && byteAt(bytes, at) === DOT) at = afterDigits(bytes, at + 1);
  if (at < 0 || EXPONENT[byteAt(bytes, at)] !== 1) return at;
  const sign = byteAt(bytes, at + 1);
  return afterDigits(bytes, sign === PLUS || sign === MINUS ? at + 2 : at + 1);
}

function afterWord(bytes: Buffer, start: number): number {
  for (const word of WORDS) {
    let same = 0;
    while (same < word.length && byteAt(bytes, start + same) === word.charCodeAt(same)) same++;
    if (same === word.length) return start + same;
  }
  return invalidAt(start);
}

/** Accepts the same texts as `JSON.parse`, and returns null for others. Iterative, so nesting has no limit. */
export function checkJson(bytes: Buffer, maxParts: number): Outline | null {
  const found = atOnce(checkJsonSteps(bytes, maxParts));
  return typeof found === 'number' ? null : found;
}

/** Where the bytes stop being JSON: their length if they end too early, and null if they are JSON. */
export function jsonErrorOffset(bytes: Buffer): number | null {
  const found = atOnce(checkJsonSteps(bytes, 0));
  return typeof found === 'number' ? found : null;
}

/** What is checked without a pause. */
const STEP_BYTES = 131_072;

/** The same as `checkJson`, with the offset of an error in place of null. */
export function* checkJsonSteps(bytes: Buffer, maxParts: number, stepBytes = STEP_BYTES): Steps<Outline | number> {
  const scan = new Scan(bytes, maxParts);
  for (;;) {
    const found = scan.goOn(stepBytes);
    if (found !== null) return found;
    yield;
  }
}

/** Enough for usual texts. A scan that pauses, or goes deeper, gets its own. */
const sharedClosers = new Uint8Array(256);

/** Not a generator itself, whose loop would be slower. */
class Scan {
  readonly #bytes: Buffer;
  readonly #view: DataView;
  readonly #maxParts: number;
  readonly #parts: Span[] = [];
  /** The closing bracket for each depth, from 1. */
  #closers = sharedClosers;
  #partCount = 0;
  #levels = 0;
  #values = 1;
  #depth = 0;
  #at = 0;
  /** Whether it has paused within a value that is a string. Otherwise it pauses before a field or element. */
  #isInString = false;

  constructor(bytes: Buffer, maxParts: number) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#maxParts = maxParts;
  }

  /** Null if it pauses after about so many bytes. */
  goOn(stepBytes: number): Outline | number | null {
    const bytes = this.#bytes;
    const view = this.#view;
    const limit = this.#at + stepBytes;
    let at = this.#at;
    let depth = this.#depth;
    let closer = this.#closers[depth] as number;
    for (let isInString = this.#isInString; ; isInString = false) {
      if (!isInString) {
        at = skipSpace(bytes, at);
        if (at >= limit) return this.#pause(at, depth, false);
        // In an object, a name comes first.
        let nameStart = -1;
        let nameEnd = -1;
        if (closer === CLOSE_OBJECT) {
          nameStart = at;
          if (byteAt(bytes, at) !== QUOTE) return at;
          at = skipCharacters(bytes, view, at + 1, bytes.length);
          if (byteAt(bytes, at) !== QUOTE) return at;
          nameEnd = at + 1;
          at = skipSpace(bytes, nameEnd);
          if (byteAt(bytes, at) !== COLON) return at;
          at = skipSpace(bytes, at + 1);
        }
        if (depth === 1 && this.#partCount++ < this.#maxParts)
          this.#parts.push({ nameStart, nameEnd, start: at, end: at });
      }

      // The value, or its beginning.
      const first = isInString ? QUOTE : byteAt(bytes, at);
      if (first === QUOTE) {
        at = skipCharacters(bytes, view, isInString ? at : at + 1, limit);
        if (byteAt(bytes, at) !== QUOTE) return at >= limit ? this.#pause(at, depth, true) : at;
        at++;
      } else if (first === OPEN_OBJECT || first === OPEN_ARRAY) {
        closer = first === OPEN_OBJECT ? CLOSE_OBJECT : CLOSE_ARRAY;
        if (++depth > this.#levels) this.#deepen(depth);
        this.#closers[depth] = closer;
        this.#values++;
        at = skipSpace(bytes, at + 1);
        if (byteAt(bytes, at) !== closer) continue;
      } else {
        at = first === MINUS || DIGIT[first] === 1 ? afterNumber(bytes, at) : afterWord(bytes, at);
        if (at < 0) return invalidAt(at);
      }

      // Closing brackets, up to the next comma or the end.
      for (;;) {
        if (depth === 1) this.#endPart(at);
        at = skipSpace(bytes, at);
        if (depth === 0) return at === bytes.length ? this.#outline : at;
        const next = byteAt(bytes, at++);
        if (next === COMMA) break;
        if (next !== closer) return at - 1;
        closer = this.#closers[--depth] as number;
      }
      this.#values++;
    }
  }

  get #outline(): Outline {
    return { levels: this.#levels, values: this.#values, parts: this.#parts, partCount: this.#partCount };
  }

  #endPart(at: number): void {
    if (this.#partCount > 0 && this.#partCount <= this.#maxParts) (this.#parts[this.#partCount - 1] as Span).end = at;
  }

  #deepen(levels: number): void {
    this.#levels = levels;
    if (levels < this.#closers.length) return;
    const more = new Uint8Array(2 * levels);
    more.set(this.#closers);
    this.#closers = more;
  }

  #pause(at: number, depth: number, isInString: boolean): null {
    if (this.#closers === sharedClosers) this.#closers = sharedClosers.slice();
    this.#at = at;
    this.#depth = depth;
    this.#isInString = isInString;
    return null;
  }
}
