// Finds all values of valid JSON in one pass over its UTF-8, and links the fields of each object in the order of their names.
// The values are rows of numbers in one array, because an object for each took most of the time.
import type { Steps } from '../../lib/slices.ts';

// The columns of a row. A row is named by its offset, and 0 stands for none.
/** The name of a field with its quotes. Both are 0 for other values. */
export const NAME = 0;
export const NAME_END = 1;
export const START = 2;
/** For an object or array, its first part instead. */
export const END = 3;
export const NEXT = 4;
export const PARENT = 5;
export const FLAGS = 6;
/** The first four bytes of the name as one number, which decides most comparisons. -1 if they are not ASCII. */
const PREFIX = 7;
const COLUMNS = 8;
/** The row of the outermost value. */
export const ROOT = COLUMNS;

/** The value may not be in its canonical form: a string with `\u` or `\/`, or a long or unusual number. */
export const MAY_CHANGE = 1;
const HAS_ESCAPE = 2;
/** The flags of a name are those of a value, shifted by this. */
const OF_NAME = 2;
export const NAME_MAY_CHANGE = MAY_CHANGE << OF_NAME;
const NAME_HAS_ESCAPE = HAS_ESCAPE << OF_NAME;
export const IS_CONTAINER = 16;

const codeOf = (char: string): number => char.charCodeAt(0);
const QUOTE = codeOf('"');
const SLASH = codeOf('/');
const LOWER_U = codeOf('u');
const COMMA = codeOf(',');
const COLON = codeOf(':');
const SPACE = codeOf(' ');
const MINUS = codeOf('-');
const DOT = codeOf('.');
const ZERO = codeOf('0');
const NINE = codeOf('9');
const OPEN_OBJECT = codeOf('{');
const CLOSE_OBJECT = codeOf('}');
const OPEN_ARRAY = codeOf('[');
const CLOSE_ARRAY = codeOf(']');

/** Values that are read, sorted or written without a pause. */
export const STEP_VALUES = 4_096;
const STEP_COLUMNS = STEP_VALUES * COLUMNS;
/** Enough for usual events. A text with more values gets its own, which is not kept. */
const sharedRows = new Int32Array(STEP_COLUMNS);

/** Rows that stay valid during a pause. */
export const ownRows = (rows: Int32Array): Int32Array => (rows === sharedRows ? rows.slice() : rows);

/** The rows, which are valid until the next call, see `ownRows`. Null if an object has a name twice. */
export function* sortedValues(json: Buffer, view: DataView): Steps<Int32Array | null> {
  const reader = new RowReader(json, view);
  for (let stop = reader.goOn(); stop !== 'end'; stop = reader.goOn()) {
    if (stop === 'repeated') return null;
    if (stop === 'unsorted' && !(yield* sortAnyFields(json, reader.rows, reader.closed))) return null;
    if (reader.rows !== sharedRows) yield;
  }
  return reader.rows;
}

/** Not a generator itself, whose loop would be slower. */
class RowReader {
  rows = sharedRows;
  /** The last value that was read to its end. */
  closed = 0;
  readonly #json: Buffer;
  readonly #view: DataView;
  #at = 0;
  #free = ROOT;
  #parent = 0;
  #stepEnd = STEP_COLUMNS;

  constructor(json: Buffer, view: DataView) {
    this.#json = json;
    this.#view = view;
  }

  /** `unsorted`: the caller must sort the fields of `closed`. */
  goOn(): 'end' | 'step' | 'unsorted' | 'repeated' {
    const json = this.#json;
    const view = this.#view;
    const stepEnd = this.#stepEnd;
    const { length } = json;
    const { rows } = this;
    let free = this.#free;
    let parent = this.#parent;
    let previous = this.closed;
    let isInObject = isObject(json, rows, parent);
    for (let at = this.#at; at < length;) {
      let byte = json[at] as number;
      if (byte <= SPACE || byte === COMMA) {
        at++;
        continue;
      }
      if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) {
        const order = isInObject ? sortFields(json, view, rows, parent) : 'sorted';
        previous = parent;
        parent = rows[parent + PARENT] as number;
        isInObject = isObject(json, rows, parent);
        at++;
        if (order === 'sorted') continue;
        this.#stopAt(at, free, parent, previous);
        return order;
      }
      if (free === stepEnd) {
        this.#stopAt(at, free, parent, previous);
        this.#stepEnd += STEP_COLUMNS;
        if (rows === sharedRows) this.rows = withCapacityFor(rows, length - at);
        return 'step';
      }

      const row = free;
      free += COLUMNS;
      rows[previous === 0 ? parent + END : previous + NEXT] = row;
      rows[row + PARENT] = parent;
      rows[row + NEXT] = rows[row + FLAGS] = rows[row + NAME] = rows[row + NAME_END] = 0;
      if (isInObject) {
        at = afterName(json, view, rows, row, at);
        while ((byte = json[at] as number) <= SPACE || byte === COLON) at++;
      }
      rows[row + START] = at;
      if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) {
        rows[row + FLAGS]! |= IS_CONTAINER;
        rows[row + END] = previous = 0;
        parent = row;
        isInObject = byte === OPEN_OBJECT;
        at++;
      } else {
        if (byte === QUOTE) rows[row + END] = at = afterString(json, view, rows, row, at);
        else at = afterWord(json, rows, row, at);
        previous = row;
      }
    }
    return 'end';
  }

  #stopAt(at: number, free: number, parent: number, previous: number): void {
    this.#at = at;
    this.#free = free;
    this.#parent = parent;
    this.closed = previous;
  }
}

const isObject = (json: Buffer, rows: Int32Array, row: number): boolean =>
  row !== 0 && json[rows[row + START] as number] === OPEN_OBJECT;

/** A value takes at least two bytes, with its comma or closing bracket. Rows that stay unused take no memory. */
function withCapacityFor(rows: Int32Array, bytes: number): Int32Array<ArrayBuffer> {
  const more = new Int32Array(rows.length + Math.ceil(bytes / 2) * COLUMNS);
  more.set(rows);
  return more;
}

function afterString(json: Buffer, view: DataView, rows: Int32Array, row: number, start: number): number {
  const { length } = json;
  for (let at = start + 1; at < length;) {
    // The XORs make a quote and a backslash zero, and the subtractions then set the top bit of the first such byte.
    const four = at + 4 <= length ? view.getInt32(at, true) : (json[at] as number) * 0x01010101;
    const quotes = four ^ 0x22222222;
    const backslashes = four ^ 0x5c5c5c5c;
    const stops = (((quotes - 0x01010101) & ~quotes) | ((backslashes - 0x01010101) & ~backslashes)) & 0x80808080;
    if (stops === 0) {
      at += at + 4 <= length ? 4 : 1;
      continue;
    }
    at += (31 - Math.clz32(stops & -stops)) >> 3;
    if (json[at] === QUOTE) return at + 1;
    const escaped = json[at + 1];
    rows[row + FLAGS]! |= escaped === LOWER_U || escaped === SLASH ? HAS_ESCAPE | MAY_CHANGE : HAS_ESCAPE;
    at += 2;
  }
  return length;
}

function afterName(json: Buffer, view: DataView, rows: Int32Array, row: number, start: number): number {
  const end = afterString(json, view, rows, row, start);
  const flags = rows[row + FLAGS] as number;
  const length = end - start - 2;
  // The shortest rest of a text is `":0}`, so these four bytes exist.
  const four = view.getInt32(start + 1);
  const prefix = length >= 4 ? four : four & ~(-1 >>> (8 * length));
  rows[row + NAME] = start;
  rows[row + NAME_END] = end;
  rows[row + FLAGS] = flags << OF_NAME;
  rows[row + PREFIX] = (prefix & 0x80808080) === 0 ? prefix : -1;
  return end;
}

/** A double holds every number of this many digits. */
const EXACT_DIGITS = 15;
/** A smaller number has an exponent in its canonical form. */
const MAX_LEADING_ZEROS = 5;

/** Of a number, `true`, `false` or `null`. A short decimal ends before its last zeros in its row, and is then canonical. */
function afterWord(json: Buffer, rows: Int32Array, row: number, start: number): number {
  const first = json[start] === MINUS ? start + 1 : start;
  let dot = 0;
  let firstNonZero = -1;
  let afterNonZero = 0;
  let isPlain = true;
  let at = first;
  for (; at < json.length; at++) {
    const byte = json[at] as number;
    if (byte > ZERO && byte <= NINE) {
      if (firstNonZero === -1) firstNonZero = at;
      afterNonZero = at + 1;
    } else if (byte === DOT) dot = at;
    else if (byte <= SPACE || byte === COMMA || byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) break;
    else if (byte !== ZERO) isPlain = false;
  }
  const end = dot === 0 ? at : Math.max(dot, afterNonZero);
  // Zero loses its sign.
  const isUsual = firstNonZero === -1 ? first === start : dot === 0 || firstNonZero - dot - 1 <= MAX_LEADING_ZEROS;
  const isCanonical = isPlain && isUsual && end - first <= EXACT_DIGITS;
  rows[row + END] = isCanonical ? end : at;
  if (!isCanonical && (json[start] as number) <= NINE) rows[row + FLAGS]! |= MAY_CHANGE;
  return at;
}

/** Sorting more fields is a step of its own. */
const FEW_FIELDS = 128;
/** A loop moves so many faster than a call of `copyWithin`. */
const FEW_MOVES = 32;
/** Inserting each field is faster than `sort`, which calls a function for each comparison. */
const inOrder = new Int32Array(STEP_VALUES);

/** Sorts by the UTF-16 code units of the names (RFC 8785, section 3.2.3). It leaves very many names, and those with escapes. */
function sortFields(
  json: Buffer,
  view: DataView,
  rows: Int32Array,
  object: number,
): 'sorted' | 'step' | 'unsorted' | 'repeated' {
  let count = 0;
  for (let row = rows[object + END] as number; row !== 0; row = rows[row + NEXT] as number) {
    const prefix = rows[row + PREFIX] as number;
    if (count === STEP_VALUES || ((rows[row + FLAGS] as number) & NAME_HAS_ESCAPE) !== 0) return 'unsorted';
    // By halving, because names with a long common beginning make each comparison slow.
    let low = 0;
    for (let high = count; low < high;) {
      const middle = (low + high) >> 1;
      const other = inOrder[middle] as number;
      const ofOther = rows[other + PREFIX] as number;
      const order =
        ofOther === prefix || (ofOther | prefix) < 0 ? compareBytes(json, view, rows, other, row) : ofOther - prefix;
      if (order === 0) return 'repeated';
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    if (count - low > FEW_MOVES) inOrder.copyWithin(low + 1, low, count);
    else for (let at = count; at > low; at--) inOrder[at] = inOrder[at - 1] as number;
    inOrder[low] = row;
    count++;
  }
  link(rows, object, inOrder, count);
  return count > FEW_FIELDS ? 'step' : 'sorted';
}

type Field = { readonly row: number; readonly name: string };

/** Returns false if a name is repeated. */
function* sortAnyFields(json: Buffer, rows: Int32Array, object: number): Steps<boolean> {
  const fields: Field[] = [];
  for (let row = rows[object + END] as number; row !== 0; row = rows[row + NEXT] as number)
    if (fields.push({ row, name: nameOf(json, rows, row) }) % STEP_VALUES === 0) yield;
  const sorted = yield* byName(fields);
  const order = new Int32Array(sorted.length);
  for (let i = 0; i < sorted.length; i++) {
    const { row, name } = sorted[i] as Field;
    if (name === sorted[i + 1]?.name) return false;
    order[i] = row;
    if ((i + 1) % STEP_VALUES === 0) yield;
  }
  link(rows, object, order, order.length);
  return true;
}

/** A merge sort, because `sort` cannot pause. */
function* byName(fields: Field[]): Steps<Field[]> {
  if (fields.length <= STEP_VALUES) return fields.toSorted((a, b) => (a.name < b.name ? -1 : Number(a.name > b.name)));
  const half = fields.length >> 1;
  const left = yield* byName(fields.slice(0, half));
  yield;
  const right = yield* byName(fields.slice(half));
  for (let i = 0, j = 0; i + j < fields.length;) {
    const isLeft = j === right.length || (i < left.length && (left[i] as Field).name <= (right[j] as Field).name);
    fields[i + j] = (isLeft ? left[i++] : right[j++]) as Field;
    if ((i + j) % STEP_VALUES === 0) yield;
  }
  return fields;
}

function link(rows: Int32Array, object: number, fields: Int32Array, count: number): void {
  let next = 0;
  for (let i = count - 1; i >= 0; i--) {
    const row = fields[i] as number;
    rows[row + NEXT] = next;
    next = row;
  }
  rows[object + END] = next;
}

/** UTF-8 has the order of UTF-16, except that U+E000 to U+FFFF, which begin with these two bytes, come last. */
const rankOf = (byte: number): number => (byte === 0xee || byte === 0xef ? byte + 0x10 : byte);

/** For names without escapes. */
function compareBytes(json: Buffer, view: DataView, rows: Int32Array, a: number, b: number): number {
  const startOfA = rows[a + NAME] as number;
  const startOfB = rows[b + NAME] as number;
  const lengthOfA = (rows[a + NAME_END] as number) - startOfA;
  const lengthOfB = (rows[b + NAME_END] as number) - startOfB;
  // Without the quotes.
  const length = Math.min(lengthOfA, lengthOfB) - 1;
  let i = 1;
  while (i + 4 <= length && view.getInt32(startOfA + i, true) === view.getInt32(startOfB + i, true)) i += 4;
  for (; i < length; i++) {
    const ofA = json[startOfA + i] as number;
    const ofB = json[startOfB + i] as number;
    if (ofA !== ofB) return rankOf(ofA) - rankOf(ofB);
  }
  return lengthOfA - lengthOfB;
}

function nameOf(json: Buffer, rows: Int32Array, row: number): string {
  const written = json.toString('utf8', rows[row + NAME], rows[row + NAME_END]);
  return ((rows[row + FLAGS] as number) & NAME_HAS_ESCAPE) === 0
    ? written.slice(1, -1)
    : (JSON.parse(written) as string);
}
