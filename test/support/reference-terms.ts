// The terms of a text in their plainest form, as release 1.2 found them. Files keep their filters, so the product must find the same.
import { GAP, MAX_RUN_LENGTH } from '../../src/features/search/digit-groups.ts';
import { groupedTermOf, MANY_GROUPS, mixed, type TermSink } from '../../src/features/search/terms.ts';

const MIN_NUMBER_DIGITS = 4;
const MIN_CODE_LENGTH = 6;
const PIECE_LENGTH = 7;
const WINDOW_LENGTH = 12;

const ZERO = 0x30;
const NINE = 0x39;
/** The character in lower case if it can be in a word, else 0. */
const IN_WORD = Uint8Array.from({ length: 256 }, (_, code) => {
  const char = String.fromCharCode(code).toLowerCase();
  return /[a-z\d]/.test(char) ? char.charCodeAt(0) : 0;
});

/** A text with one byte for each of its code units. V8 has many kinds of strings, and a loop that meets several is slow. */
type Chars = Uint8Array;
const charsOf = (text: string): Chars => Buffer.from(text.replaceAll(/[\u0100-\uffff]/g, ' '), 'latin1');
const charAt = (chars: Chars, at: number): number => IN_WORD[chars[at] as number] as number;

const FNV_OFFSET = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;

function hashOf(chars: Chars, start: number, end: number): number {
  let hash = FNV_OFFSET;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ charAt(chars, at), FNV_PRIME);
  return mixed(hash);
}

const GAP_TO_GROUP = String.raw`${GAP}(?!(?<=\()0\))`;
const GAP_AND_DIGITS = new RegExp(String.raw`${GAP_TO_GROUP}(\d+)`, 'y');
/** A digit that another group follows. Most digits are in ids, and the engine passes over them without a match. */
const END_OF_GROUP = new RegExp(String.raw`\d(?=${GAP_TO_GROUP}\d)`);
const isDigit = (char: number): boolean => char >= ZERO && char <= NINE;
const MAX_GROUPS = 12;

export function findGroupedTerms(text: string, sink: TermSink, most = 200 + text.length / 10): void {
  let remaining = most;
  const firstEnd = new RegExp(END_OF_GROUP, 'g');
  while (firstEnd.test(text)) {
    let start = firstEnd.lastIndex - 1;
    while (isDigit(text.charCodeAt(start - 1))) start--;
    if (start > 0 && text.startsWith('(0)', start - 1)) continue;
    const starts = [start];
    const ends = [firstEnd.lastIndex];
    GAP_AND_DIGITS.lastIndex = firstEnd.lastIndex;
    for (let next; (next = GAP_AND_DIGITS.exec(text)) !== null;) {
      firstEnd.lastIndex = GAP_AND_DIGITS.lastIndex;
      if (starts.length > MAX_GROUPS) continue;
      starts.push(firstEnd.lastIndex - (next[1] as string).length);
      ends.push(firstEnd.lastIndex);
    }
    if (starts.length > MAX_GROUPS || firstEnd.lastIndex - start > MAX_RUN_LENGTH) continue;
    if (remaining < 0) return sink(MANY_GROUPS, 'grouped', start, text.length);
    remaining -= findInGroups(text, starts, ends, sink);
  }
}

/** Finds the number of each two or more groups in a row, as `termOfNumber` would hash it. Returns how many. */
function findInGroups(text: string, starts: readonly number[], ends: readonly number[], sink: TermSink): number {
  let found = 0;
  for (let first = 0; first < starts.length - 1; first++) {
    let hash = FNV_OFFSET;
    let digits = 0;
    for (let last = first; last < starts.length; last++) {
      const end = ends[last] as number;
      for (let at = starts[last] as number; at < end; at++) {
        const char = text.charCodeAt(at);
        if (digits === 0 && char === ZERO) continue;
        hash = Math.imul(hash ^ char, FNV_PRIME);
        digits++;
      }
      if (last === first || digits < MIN_NUMBER_DIGITS) continue;
      sink(groupedTermOf(mixed(hash)), 'grouped', starts[first] as number, end);
      found++;
    }
  }
  return found;
}

/** A text in UTF-8 has the same terms, and need not be converted. Their offsets then count in bytes. */
export function findTerms(text: string | Buffer, sink: TermSink): void {
  const chars = typeof text === 'string' ? charsOf(text) : text;
  const { length } = chars;
  for (let at = 0; at < length; at++) {
    const start = at;
    let digits = 0;
    for (let char; at < length && (char = IN_WORD[chars[at] as number] as number) !== 0; at++)
      digits += +(char <= NINE);
    if (digits > 0 || at - start >= WINDOW_LENGTH) findInWord(chars, start, at, digits, sink);
  }
}

function findInWord(chars: Chars, start: number, end: number, digits: number, sink: TermSink): void {
  const hasNumber = digits >= MIN_NUMBER_DIGITS && findNumbers(chars, start, end, sink);
  const length = end - start;
  if (digits === length) return;
  if (length >= WINDOW_LENGTH) findPieces(chars, start, end, sink);
  else if (length >= MIN_CODE_LENGTH && !hasNumber) sink(hashOf(chars, start, end), 'code', start, end);
}

function findNumbers(chars: Chars, wordStart: number, wordEnd: number, sink: TermSink): boolean {
  let isFound = false;
  for (let start = wordStart, end = start; start < wordEnd; start = ++end) {
    while (end < wordEnd && charAt(chars, end) <= NINE) end++;
    let first = start;
    while (first < end && charAt(chars, first) === ZERO) first++;
    if (end - first < MIN_NUMBER_DIGITS) continue;
    sink(hashOf(chars, first, end), 'number', start, end);
    isFound = true;
  }
  return isFound;
}

const PIECES_IN_WINDOW = WINDOW_LENGTH - PIECE_LENGTH + 1;
const lastHashes = new Int32Array(PIECES_IN_WINDOW);

function findPieces(chars: Chars, start: number, end: number, sink: TermSink): void {
  let previous: number | null = null;
  for (let i = 0; start + i + PIECE_LENGTH <= end; i++) {
    const pieceEnd = start + i + PIECE_LENGTH;
    lastHashes[i % PIECES_IN_WINDOW] = hashOf(chars, start + i, pieceEnd);
    if (i < PIECES_IN_WINDOW - 1) continue;
    let least = lastHashes[0] as number;
    for (let j = 1; j < PIECES_IN_WINDOW; j++) least = Math.min(least, lastHashes[j] as number);
    // Mixed again, because the least hashes are not spread evenly.
    if (least !== previous) sink(mixed(least), 'piece', pieceEnd - WINDOW_LENGTH, pieceEnd);
    previous = least;
  }
}
