// Walks through the fields or elements of JSON that is known to be valid. It keeps none of them, so a list can have millions.
import { skipSpace, type Span } from './json-check.ts';

const codeOf = (char: string): number => char.charCodeAt(0);
const QUOTE = codeOf('"');
const BACKSLASH = codeOf('\\');
const COMMA = codeOf(',');
const BLANK = codeOf(' ');
const OPEN_OBJECT = codeOf('{');
const CLOSE_OBJECT = codeOf('}');
/** Turns `[` into `{`, and `]` into `}`. */
const TO_BRACE = 0x20;

/** The parts of the object or list in these bytes. */
export function* spansIn(bytes: Buffer): Generator<Span, void, void> {
  const opening = skipSpace(bytes, 0);
  const isObject = bytes[opening] === OPEN_OBJECT;
  let start = skipSpace(bytes, opening + 1);
  if (closes(bytes[start] as number)) return;
  for (;;) {
    const nameStart = isObject ? start : -1;
    const nameEnd = isObject ? afterString(bytes, start) : -1;
    if (isObject) start = skipSpace(bytes, skipSpace(bytes, nameEnd) + 1);
    const end = afterValue(bytes, start);
    yield { nameStart, nameEnd, start, end };
    const next = skipSpace(bytes, end);
    if (bytes[next] !== COMMA) return;
    start = skipSpace(bytes, next + 1);
  }
}

/** Where the last part of the object or list in these bytes ends. */
export function endOfParts(bytes: Buffer): number {
  const before = (from: number): number => {
    let at = from;
    while ((bytes[at - 1] as number) <= BLANK) at--;
    return at;
  };
  return before(before(bytes.length) - 1);
}

const opens = (byte: number): boolean => (byte | TO_BRACE) === OPEN_OBJECT;
const closes = (byte: number): boolean => (byte | TO_BRACE) === CLOSE_OBJECT;

function afterString(bytes: Buffer, start: number): number {
  let at = start + 1;
  for (let byte = bytes[at]; byte !== QUOTE; byte = bytes[at]) at += byte === BACKSLASH ? 2 : 1;
  return at + 1;
}

function afterValue(bytes: Buffer, start: number): number {
  let [at, depth] = [start, 0];
  for (;;) {
    const byte = bytes[at] as number;
    if (depth === 0 && (byte === COMMA || byte <= BLANK || closes(byte))) return at;
    if (byte === QUOTE) at = afterString(bytes, at);
    else {
      if (opens(byte)) depth++;
      else if (closes(byte)) depth--;
      at++;
    }
  }
}
