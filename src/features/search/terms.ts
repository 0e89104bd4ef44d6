// The terms of a text: hashes of the parts that tell orders and ids apart. A word is a run of ASCII letters and digits, in any case.
//   number  the digits between other characters, without leading zeros, if there are at least 4
//   code    a word of 6 to 11 characters with letters and digits, but no number
//   piece   7 characters of a word with a letter: of each 12 in a row, those with the least hash. So a text with 12
//           characters of an id has a term of that id, wherever it was cut
//   grouped two or more groups of digits that follow each other, as one number
import { DigitGroups, SEPARATOR } from './digit-groups.ts';
import { LONG_WORD_LENGTH, offsetInNextWord } from './word-scan.ts';

/**
 * Files keep their filters for ever. Raise this whenever a text gets a term of a present kind that it did not have, here
 * or in searched-texts.ts: files with another version are then read whole. Version 1 lacks the path of a webhook.
 */
export const TERMS_VERSION = 2;

const MIN_NUMBER_DIGITS = 4;
const MIN_CODE_LENGTH = 6;
const PIECE_LENGTH = 7;
const WINDOW_LENGTH = LONG_WORD_LENGTH;

/** `start` and `end` say where the term is in the text. A piece holds also if the word goes on; a number or code does not. */
export type TermSink = (
  term: number,
  kind: 'number' | 'code' | 'piece' | 'grouped',
  start: number,
  end: number,
) => void;

const ZERO = 0x30;
const NINE = 0x39;
/** The character in lower case if it can be in a word, else 0. */
const IN_WORD = Uint8Array.from({ length: 256 }, (_, code) => {
  const char = String.fromCharCode(code).toLowerCase();
  return /[a-z\d]/.test(char) ? char.charCodeAt(0) : 0;
});

/** A text in UTF-8. V8 has many kinds of strings, and a loop that meets several is slow. */
type Chars = Buffer;
/** A string gets one byte for each of its code units: outside of ASCII, it only matters whether a character is a separator. */
const charsOf = (text: string | Buffer): Chars =>
  typeof text === 'string'
    ? Buffer.from(
        text.replaceAll(/[\u0080-\uffff]/g, (char) => (SEPARATOR.test(char) ? ' ' : '_')),
        'latin1',
      )
    : text;
const charAt = (chars: Chars, at: number): number => IN_WORD[chars[at] as number] as number;

/** The finalizer of MurmurHash3: each bit changes all others. */
export function mixed(value: number): number {
  const a = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const b = Math.imul(a ^ (a >>> 13), 0xc2b2ae35);
  return b ^ (b >>> 16);
}

const FNV_OFFSET = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;

function hashOf(chars: Chars, start: number, end: number): number {
  let hash = FNV_OFFSET;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ charAt(chars, at), FNV_PRIME);
  return mixed(hash);
}

const termOf = (text: string): number => hashOf(charsOf(text), 0, text.length);

/** The term for the items of a source, or of a space. */
export const termOfOrigin = (kind: 'source' | 'space', name: string): number => termOf(`${kind} ${name}`);

/** `digits` has no leading zeros. */
export const termOfNumber = (digits: string): number => termOf(digits);

/** Another term, so that 4711 does not read each block with the price 47.11. Only its last bit differs. */
export const groupedTermOf = (numberTerm: number): number => numberTerm ^ 1;

/** Stands for the further grouped terms of a table of numbers. With all of them, its filter would be larger than it is. */
export const MANY_GROUPS = termOf('many groups');

const groups = new DigitGroups();

/**
 * A text in valid UTF-8 has the same terms, and need not be decoded. Their offsets then count in bytes.
 * After about `mostGrouped` grouped terms, `MANY_GROUPS` stands for the rest of them.
 */
export function findTerms(text: string | Buffer, sink: TermSink, mostGrouped = 200 + text.length / 10): void {
  const chars = charsOf(text);
  const { length } = chars;
  const view = new DataView(chars.buffer, chars.byteOffset, length);
  let remaining = mostGrouped;
  let endOfGroups = 0;
  for (let end = offsetInNextWord(view, length, 0); end < length; end = offsetInNextWord(view, length, end)) {
    let start = end;
    let digits = 0;
    for (let char; start > 0 && (char = charAt(chars, start - 1)) !== 0; start--) digits += +(char <= NINE);
    for (let char; end < length && (char = charAt(chars, end)) !== 0; end++) digits += (char - NINE - 1) >>> 31;
    findInWord(chars, start, end, digits, sink);
    if (end <= endOfGroups) continue;
    endOfGroups = groups.read(chars, end);
    if (groups.count === 0) continue;
    if (remaining >= 0) remaining -= findInGroups(chars, sink);
    else {
      sink(MANY_GROUPS, 'grouped', groups.starts[0] as number, length);
      endOfGroups = length;
    }
  }
}

/** Finds the number of each two or more groups in a row, as `termOfNumber` would hash it. Returns how many. */
function findInGroups(chars: Chars, sink: TermSink): number {
  const { starts, ends, count } = groups;
  let found = 0;
  for (let first = 0; first < count - 1; first++) {
    let hash = FNV_OFFSET;
    let digits = 0;
    for (let last = first; last < count; last++) {
      const end = ends[last] as number;
      for (let at = starts[last] as number; at < end; at++) {
        const char = chars[at] as number;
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

/** In variables and not in arrays, because pieces are most of all terms. */
function findPieces(chars: Chars, start: number, end: number, sink: TermSink): void {
  // The hash of each piece that is not complete yet, by its number of characters so far.
  let h1 = 0,
    h2 = 0,
    h3 = 0,
    h4 = 0,
    h5 = 0,
    h6 = 0;
  // The least hash of so many last pieces.
  let l1 = 0,
    l2 = 0,
    l3 = 0,
    l4 = 0,
    l5 = 0;
  let previous = 0;
  for (let at = start; at < end; at++) {
    const char = charAt(chars, at);
    const hash = mixed(Math.imul(h6 ^ char, FNV_PRIME));
    h6 = Math.imul(h5 ^ char, FNV_PRIME);
    h5 = Math.imul(h4 ^ char, FNV_PRIME);
    h4 = Math.imul(h3 ^ char, FNV_PRIME);
    h3 = Math.imul(h2 ^ char, FNV_PRIME);
    h2 = Math.imul(h1 ^ char, FNV_PRIME);
    h1 = Math.imul(FNV_OFFSET ^ char, FNV_PRIME);
    const read = at + 1 - start;
    if (read < PIECE_LENGTH) continue;
    const least = Math.min(l5, hash);
    l5 = Math.min(l4, hash);
    l4 = Math.min(l3, hash);
    l3 = Math.min(l2, hash);
    l2 = Math.min(l1, hash);
    l1 = hash;
    if (read < WINDOW_LENGTH) continue;
    // Mixed again, because the least hashes are not spread evenly.
    if (least !== previous || read === WINDOW_LENGTH) sink(mixed(least), 'piece', at + 1 - WINDOW_LENGTH, at + 1);
    previous = least;
  }
}
