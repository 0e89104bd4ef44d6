// The terms of a text: hashes of the parts that tell orders and ids apart. A word is a run of ASCII letters and digits, in any case.
//   number  the digits between other characters, without leading zeros, if there are at least 4
//   code    a word of 6 to 11 characters with letters and digits, but no number
//   piece   7 characters of a word with a letter: of each 12 in a row, those with the least hash. So a text with 12
//           characters of an id has a term of that id, wherever it was cut

/**
 * Files keep their filters for ever. Raise this whenever a text gets a term that it did not have, here or in
 * searched-texts.ts: files with another version are then read whole.
 */
export const TERMS_VERSION = 1;

const MIN_NUMBER_DIGITS = 4;
const MIN_CODE_LENGTH = 6;
const PIECE_LENGTH = 7;
const WINDOW_LENGTH = 12;

/** `start` and `end` say where the term is in the text. A piece holds also if the word goes on; a number or code does not. */
export type TermSink = (term: number, kind: 'number' | 'code' | 'piece', start: number, end: number) => void;

const ZERO = 0x30;
const NINE = 0x39;
/** The character in lower case if it can be in a word, else 0. */
const IN_WORD = Uint8Array.from({ length: 128 }, (_, code) => {
  const char = String.fromCharCode(code).toLowerCase();
  return /[a-z\d]/.test(char) ? char.charCodeAt(0) : 0;
});
const charAt = (text: string, at: number): number => {
  const code = text.charCodeAt(at);
  return code < 128 ? (IN_WORD[code] as number) : 0;
};

/** The finalizer of MurmurHash3: each bit changes all others. */
export function mixed(value: number): number {
  const a = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const b = Math.imul(a ^ (a >>> 13), 0xc2b2ae35);
  return b ^ (b >>> 16);
}

const FNV_OFFSET = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;

function hashOf(text: string, start: number, end: number): number {
  let hash = FNV_OFFSET;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ charAt(text, at), FNV_PRIME);
  return mixed(hash);
}

/** The term for the items of a source, or of a space. */
export const termOfOrigin = (kind: 'source' | 'space', name: string): number =>
  hashOf(`${kind} ${name}`, 0, kind.length + 1 + name.length);

export function findTerms(text: string, sink: TermSink): void {
  let start = 0;
  let digits = 0;
  for (let at = 0; at <= text.length; at++) {
    const char = at < text.length ? charAt(text, at) : 0;
    if (char === 0) {
      if (digits > 0 || at - start >= WINDOW_LENGTH) findInWord(text, start, at, digits, sink);
      start = at + 1;
      digits = 0;
    } else if (char <= NINE) digits++;
  }
}

function findInWord(text: string, start: number, end: number, digits: number, sink: TermSink): void {
  const hasNumber = digits >= MIN_NUMBER_DIGITS && findNumbers(text, start, end, sink);
  const length = end - start;
  if (digits === length) return;
  if (length >= WINDOW_LENGTH) findPieces(text, start, end, sink);
  else if (length >= MIN_CODE_LENGTH && !hasNumber) sink(hashOf(text, start, end), 'code', start, end);
}

function findNumbers(text: string, wordStart: number, wordEnd: number, sink: TermSink): boolean {
  let isFound = false;
  for (let start = wordStart, end = start; start < wordEnd; start = ++end) {
    while (end < wordEnd && text.charCodeAt(end) <= NINE) end++;
    let first = start;
    while (first < end && text.charCodeAt(first) === ZERO) first++;
    if (end - first < MIN_NUMBER_DIGITS) continue;
    sink(hashOf(text, first, end), 'number', start, end);
    isFound = true;
  }
  return isFound;
}

const PIECES_IN_WINDOW = WINDOW_LENGTH - PIECE_LENGTH + 1;
const lastHashes = new Int32Array(PIECES_IN_WINDOW);

function findPieces(text: string, start: number, end: number, sink: TermSink): void {
  let previous: number | null = null;
  for (let i = 0; start + i + PIECE_LENGTH <= end; i++) {
    const pieceEnd = start + i + PIECE_LENGTH;
    lastHashes[i % PIECES_IN_WINDOW] = hashOf(text, start + i, pieceEnd);
    if (i < PIECES_IN_WINDOW - 1) continue;
    let least = lastHashes[0] as number;
    for (let j = 1; j < PIECES_IN_WINDOW; j++) least = Math.min(least, lastHashes[j] as number);
    // Mixed again, because the least hashes are not spread evenly.
    if (least !== previous) sink(mixed(least), 'piece', pieceEnd - WINDOW_LENGTH, pieceEnd);
    previous = least;
  }
}
