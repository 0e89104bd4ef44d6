// Passes over the words that cannot have a term, eight bytes at a time. A branch for each word would take most of the time.

/** A word without a digit has a term from this length on. `hitsIn` is written for it. */
export const LONG_WORD_LENGTH = 12;
const STEP_BYTES = 8;

/** 1 for a letter, and also 0x100 for a digit. */
const KINDS = Uint16Array.from({ length: 256 }, (_, byte) => {
  const char = String.fromCharCode(byte);
  return /\d/.test(char) ? 0x101 : +/[a-zA-Z]/.test(char);
});
const kindOf = (byte: number): number => KINDS[byte] as number;
const PAIRS = new Uint16Array(65_536);
for (let pair = 0; pair < PAIRS.length; pair++) PAIRS[pair] = (kindOf(pair >> 8) << 1) | kindOf(pair & 0xff);

const kindsOf = (four: number): number => ((PAIRS[four >>> 16] as number) << 2) | (PAIRS[four & 0xffff] as number);

/** A bit for each byte of the last step that is a digit or ends enough characters. `inWord` has the bits of earlier steps, too. */
function hitsIn(kinds: number, inWord: number): number {
  const two = inWord & (inWord >>> 1);
  const four = two & (two >>> 2);
  return ((four & (four >>> 4) & (four >>> 8)) | (kinds >>> 8)) & 0xff;
}

/** An offset in the next word that has a digit or is long, or the length of the text. No word may go on at `from`. */
export function offsetInNextWord(text: DataView, length: number, from: number): number {
  let inWord = 0;
  for (let at = from; at < length; at += STEP_BYTES) {
    let kinds = 0;
    if (at + STEP_BYTES <= length) kinds = (kindsOf(text.getInt32(at)) << 4) | kindsOf(text.getInt32(at + 4));
    else for (let i = at; i < at + STEP_BYTES; i++) kinds = (kinds << 1) | (i < length ? kindOf(text.getUint8(i)) : 0);
    inWord = (inWord << STEP_BYTES) | (kinds & 0xff);
    const hits = hitsIn(kinds, inWord);
    if (hits !== 0) return at + Math.clz32(hits << 24);
  }
  return length;
}
