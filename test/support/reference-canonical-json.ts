// The canonical form as releases up to 1.2.2 made it. Stored identities depend on it, so never change what it returns.
import { canonicalNumber } from '../../src/model/json/canonical-number.ts';

const codeOf = (char: string): number => char.charCodeAt(0);
const QUOTE = codeOf('"');
const BACKSLASH = codeOf('\\');
const COMMA = codeOf(',');
const COLON = codeOf(':');
const SPACE = codeOf(' ');
const ZERO = codeOf('0');
const NINE = codeOf('9');
const MINUS = codeOf('-');
const OPEN_OBJECT = codeOf('{');
const CLOSE_OBJECT = codeOf('}');
const OPEN_ARRAY = codeOf('[');
const CLOSE_ARRAY = codeOf(']');

/** A name or a value. Its bytes reach from `start` to `end`. */
class Token {
  readonly start: number;
  end = 0;
  /** Whether it is not written in its canonical form for sure: a string with escapes, or a number that is no small integer. */
  mayChange = false;
  /** The elements of an array, or the names of an object. */
  parts: Token[] | null = null;
  /** Of a name. */
  value: Token | null = null;
  /** The characters of a name, once they were needed. */
  text: string | null = null;

  constructor(start: number) {
    this.start = start;
  }
}

/**
 * Returns the canonical form of valid JSON; null for repeated names and lone surrogates. Numbers that a double cannot
 * represent keep their digits, see `canonicalNumber`. Iterative, so nesting has no limit.
 */
export function referenceBytes(json: Buffer): Buffer | null {
  const output = new Output(json);
  /** What is left to write, the next one last. A number is a comma or a closing bracket. */
  const rest: (Token | number)[] = tokensOf(json);
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    if (typeof next === 'number') {
      output.byte(next);
    } else if (next.parts === null) {
      if (!output.scalar(next)) return null;
      if (next.value !== null) {
        output.byte(COLON);
        rest.push(next.value);
      }
    } else {
      const isObject = json[next.start] === OPEN_OBJECT;
      if (isObject && !sortNames(json, next.parts)) return null;
      output.byte(isObject ? OPEN_OBJECT : OPEN_ARRAY);
      rest.push(isObject ? CLOSE_OBJECT : CLOSE_ARRAY);
      for (let i = next.parts.length - 1; i >= 0; i--) {
        rest.push(next.parts[i] as Token);
        if (i > 0) rest.push(COMMA);
      }
    }
  }
  return output.bytes;
}

/** A list with the outermost value. */
function tokensOf(json: Buffer): Token[] {
  const outermost: Token[] = [];
  const outer: Token[][] = [];
  let parts = outermost;
  /** The name whose value is next. */
  let name: Token | null = null;
  for (let at = 0; at < json.length;) {
    const byte = json[at] as number;
    if (byte <= SPACE || byte === COMMA) {
      at++;
    } else if (byte === COLON) {
      name = parts[parts.length - 1] as Token;
      at++;
    } else if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) {
      parts = outer.pop() ?? outermost;
      at++;
    } else {
      const token = new Token(at);
      if (name === null) parts.push(token);
      else name.value = token;
      name = null;
      if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) {
        outer.push(parts);
        parts = token.parts = [];
        at++;
      } else {
        at = token.end = byte === QUOTE ? endOfString(json, token) : endOfWord(json, token);
      }
    }
  }
  return outermost;
}

function endOfString(json: Buffer, token: Token): number {
  const { length } = json;
  for (let at = token.start + 1; at < length; at++) {
    const byte = json[at];
    if (byte === QUOTE) return at + 1;
    if (byte !== BACKSLASH) continue;
    token.mayChange = true;
    at++;
  }
  return length;
}

/** A double holds every integer of this many digits. */
const EXACT_DIGITS = 15;

/** Of a number, `true`, `false` or `null`. */
function endOfWord(json: Buffer, token: Token): number {
  let hasOnlyDigits = true;
  let at = token.start;
  for (; at < json.length; at++) {
    const byte = json[at] as number;
    if (byte <= SPACE || byte === COMMA || byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) break;
    if (byte < ZERO || byte > NINE) hasOnlyDigits = false;
  }
  const first = json[token.start] as number;
  const isNumber = first === MINUS || first <= NINE;
  token.mayChange = isNumber && !(hasOnlyDigits && at - token.start <= EXACT_DIGITS);
  return at;
}

/** Sorts names by their UTF-16 code units (RFC 8785, section 3.2.3). Returns false if one is repeated. */
function sortNames(json: Buffer, names: Token[]): boolean {
  let isRepeated = false;
  // Every way of sorting has to compare equal names with each other.
  names.sort((a, b) => {
    const order = compareNames(json, a, b);
    if (order === 0) isRepeated = true;
    return order;
  });
  return !isRepeated;
}

/** UTF-8 has the order of UTF-16, except among the characters from U+E000 on, whose first byte is at least this. */
const FIRST_OUT_OF_ORDER = 0xee;

function compareNames(json: Buffer, a: Token, b: Token): number {
  if (a.mayChange || b.mayChange) return compareTexts(json, a, b);
  const lengthOfA = a.end - a.start;
  const lengthOfB = b.end - b.start;
  // Without the quotes.
  const length = Math.min(lengthOfA, lengthOfB) - 1;
  for (let i = 1; i < length; i++) {
    const ofA = json[a.start + i] as number;
    const ofB = json[b.start + i] as number;
    if (ofA !== ofB) return Math.min(ofA, ofB) >= FIRST_OUT_OF_ORDER ? compareTexts(json, a, b) : ofA - ofB;
  }
  return lengthOfA - lengthOfB;
}

function compareTexts(json: Buffer, a: Token, b: Token): number {
  a.text ??= JSON.parse(json.toString('utf8', a.start, a.end)) as string;
  b.text ??= JSON.parse(json.toString('utf8', b.start, b.end)) as string;
  return a.text < b.text ? -1 : Number(a.text > b.text);
}

function canonicalScalar(written: string): string | null {
  if (!written.startsWith('"')) return canonicalNumber(written);
  const decoded = JSON.parse(written) as string;
  return decoded.isWellFormed() ? JSON.stringify(decoded) : null;
}

/** The canonical form so far. It always has room for the rest of the JSON as it is written. */
class Output {
  readonly #json: Buffer;
  #bytes: Buffer;
  #length = 0;
  /** Free bytes beyond that. */
  #spare = 0;

  constructor(json: Buffer) {
    this.#json = json;
    this.#bytes = Buffer.allocUnsafe(json.length);
  }

  get bytes(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  byte(value: number): void {
    this.#bytes[this.#length++] = value;
  }

  /** Returns false if the token has no canonical form. */
  scalar({ start, end, mayChange }: Token): boolean {
    const json = this.#json;
    if (!mayChange) {
      // Tokens are short, and `copy` costs more for each call than this loop.
      const bytes = this.#bytes;
      let length = this.#length;
      for (let at = start; at < end; at++) bytes[length++] = json[at] as number;
      this.#length = length;
      return true;
    }
    const canonical = canonicalScalar(json.toString('utf8', start, end));
    if (canonical === null) return false;
    // A number can get longer, as 1e20 does.
    this.#spare -= Buffer.byteLength(canonical) - (end - start);
    if (this.#spare < 0) this.#grow(this.#bytes.length - this.#spare);
    this.#length += this.#bytes.write(canonical, this.#length);
    return true;
  }

  #grow(bytes: number): void {
    this.#bytes = Buffer.concat([this.bytes], this.#bytes.length + bytes);
    this.#spare += bytes;
  }
}
