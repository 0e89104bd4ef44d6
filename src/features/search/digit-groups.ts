// Reads a run of groups of digits in UTF-8, such as "+49 (0) 151 555".
import { DASHES } from './letters.ts';

const SEPARATORS = String.raw` ./()'’${DASHES}\u00a0\u00ad\u2009\u200b-\u200f\u202a-\u202f\u2060-`;
export const SEPARATOR = new RegExp(`[${SEPARATORS}]`);
const MAX_GAP_PARTS = 3;
/** What can stand between two groups of digits, for a regular expression. `gapAt` reads the same. */
export const GAP = String.raw`(?:,|(?:\(0\)|[${SEPARATORS}]){1,${MAX_GAP_PARTS}})`;

/** A longer run of groups is a list of numbers, and would have too many terms. */
export const MAX_RUN_LENGTH = 80;
const MAX_GROUPS = 12;

const OPENING = 0x28;
const CLOSING = 0x29;
const COMMA = 0x2c;
const ZERO = 0x30;
const IS_SEPARATOR = Uint8Array.from({ length: 128 }, (_, code) => +SEPARATOR.test(String.fromCharCode(code)));

const byteAt = (text: Buffer, at: number): number => (at >= 0 && at < text.length ? (text[at] as number) : 0);
const isDigitAt = (text: Buffer, at: number): boolean => (byteAt(text, at) - ZERO) >>> 0 < 10;

/** Whether "(0)" stands there, as in a phone number. */
const isTrunkPrefix = (text: Buffer, at: number): boolean =>
  byteAt(text, at) === OPENING && byteAt(text, at + 1) === ZERO && byteAt(text, at + 2) === CLOSING;

/** The bytes of the separator there, or 0. */
function separatorAt(text: Buffer, at: number): number {
  const first = byteAt(text, at);
  if (first < 0x80) return IS_SEPARATOR[first] as number;
  const bytes = first < 0xe0 ? 2 : 3;
  return SEPARATOR.test(text.toString('utf8', at, at + bytes)) ? bytes : 0;
}

/** The bytes of the gap there if digits follow it, or 0. */
function gapAt(text: Buffer, start: number): number {
  let at = start;
  if (byteAt(text, start) === COMMA) at++;
  else
    for (let parts = 0; parts < MAX_GAP_PARTS; parts++) {
      const bytes = separatorAt(text, at);
      if (bytes === 0) break;
      at += isTrunkPrefix(text, at) ? '(0)'.length : bytes;
    }
  return isDigitAt(text, at) ? at - start : 0;
}

/** The run that was read last. One object serves for all, because a text has many. */
export class DigitGroups {
  readonly starts = new Int32Array(MAX_GROUPS);
  readonly ends = new Int32Array(MAX_GROUPS);
  /** 0 if there is no run, or if it is too long. */
  count = 0;

  /** Reads the run whose first group ends at `firstEnd`, and returns its end. */
  read(text: Buffer, firstEnd: number): number {
    this.count = 0;
    let gap = isDigitAt(text, firstEnd - 1) ? gapAt(text, firstEnd) : 0;
    if (gap === 0) return firstEnd;
    let start = firstEnd - 1;
    while (isDigitAt(text, start - 1)) start--;
    if (isTrunkPrefix(text, start - 1)) return firstEnd;
    this.starts[0] = start;
    this.ends[0] = firstEnd;
    let end = firstEnd;
    let count = 1;
    for (; gap > 0; gap = gapAt(text, end), count++) {
      const groupStart = (end += gap);
      while (isDigitAt(text, end)) end++;
      if (count >= MAX_GROUPS) continue;
      this.starts[count] = groupStart;
      this.ends[count] = end;
    }
    const isLong = end - start > MAX_RUN_LENGTH && text.toString('utf8', start, end).length > MAX_RUN_LENGTH;
    if (count <= MAX_GROUPS && !isLong) this.count = count;
    return end;
  }
}
