// Says where a body or line stops being JSON or UTF-8. It quotes nothing, because problems are logged.
import { isUtf8 } from 'node:buffer';
import { jsonErrorOffset, skipSpace } from '../../../model/body/json-check.ts';
import { ProblemError } from '../response/problems.ts';

const LINE_FEED = 0x0a;
const CHUNK_BYTES = 4_096;

const isContinuation = (byte = 0): boolean => (byte & 0xc0) === 0x80;

export const isBlank = (bytes: Buffer): boolean => skipSpace(bytes, 0) === bytes.length;

/** `bytes` must be valid UTF-8, and no JSON from `offset` on. */
export function notJson(bytes: Buffer, offset = jsonErrorOffset(bytes) ?? 0): ProblemError {
  const isNumber = /^(?:NaN|Infinity)/.test(bytes.toString('latin1', offset, offset + 'Infinity'.length));
  let hint = '';
  if (isNumber) hint = ': JSON has no NaN or Infinity; send null or a string instead';
  if (offset >= bytes.length) hint = ': it ends too early';
  return new ProblemError('malformed-json', `the body is not valid JSON at ${positionOf(bytes, offset)}${hint}`);
}

/** `bytes` must not be valid UTF-8. */
export function notUtf8(bytes: Buffer): ProblemError {
  const offset = utf8ErrorOffset(bytes);
  const isUtf16 = ['fffe', 'feff'].includes(bytes.toString('hex', 0, 2));
  const hint = isUtf16 ? 'it is UTF-16; convert it' : 'it can be Latin-1 or Windows-1252; convert it';
  return new ProblemError(
    'malformed-json',
    `the body is not valid UTF-8 at ${positionOf(bytes, offset)} (byte offset ${offset}): ${hint}`,
  );
}

/** As an editor shows it: in characters, from 1. */
function positionOf(bytes: Buffer, offset: number): string {
  let [line, column] = [1, 1];
  for (let at = 0; at < offset; at++) {
    const byte = bytes[at];
    if (byte === LINE_FEED) {
      line++;
      column = 1;
    } else if (!isContinuation(byte)) column++;
  }
  return bytes.includes(LINE_FEED) ? `line ${line}, column ${column}` : `column ${column}`;
}

/** Skips valid chunks natively, because a body can have millions of characters. */
function utf8ErrorOffset(bytes: Buffer): number {
  let at = 0;
  while (at + CHUNK_BYTES < bytes.length) {
    let end = at + CHUNK_BYTES;
    for (let back = 0; back < 3 && isContinuation(bytes[end]); back++) end--;
    if (!isUtf8(bytes.subarray(at, end))) break;
    at = end;
  }
  while (at < bytes.length) {
    const first = bytes[at] as number;
    const length = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (length > 1 && !isUtf8(bytes.subarray(at, at + length))) break;
    at += length;
  }
  return at;
}
