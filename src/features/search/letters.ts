// Which characters count as the same in a search, and which do not count.

const INVISIBLE = /\p{Default_Ignorable_Code_Point}/gu;
/** Those that a content can have inside a word. U+0307 is the dot that lower case leaves of a Turkish İ. */
export const SKIPPED = String.raw`\u00ad\u0307\u034f\u061c\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufe0e\ufe0f`;
const IS_SKIPPED = new RegExp(`[${SKIPPED}]`);

export const DASHES = '‐‑‒–—−';
export const QUOTES = '“”„‟«»';
const PLAIN_OF = new Map(
  Object.entries({ "'": '‘’‚‛ʼʻ´`′', '"': QUOTES, '-': DASHES }).flatMap(([plain, others]) =>
    Array.from(others, (other) => [other, plain] as const),
  ),
);
/** Turkish İ and ı, the long s and the sign for kelvin. */
const ASCII_OF = new Map(Object.entries({ İ: 'I', ı: 'I', ſ: 'S', '\u212a': 'K' }));
const ASCII_CODE_OF = new Map([...ASCII_OF].map(([char, ascii]) => [char.charCodeAt(0), ascii.charCodeAt(0)]));
/** Greek has no accents in capitals. */
const GREEK = 'ΆΈΉΊΌΎΏΪΫάέήίόύώϊϋΐΰ';

/** Filled as characters are met. */
const FOLDED = new Uint16Array(65_536);
const SKIPS = new Uint8Array(65_536);

/** No other character becomes a letter or digit of ASCII, so the terms stay the same. All spaces become one. */
export function folded(code: number): number {
  if (FOLDED[code] !== 0 || code === 0) return FOLDED[code] as number;
  const char = String.fromCharCode(code);
  const bare = GREEK.includes(char) ? char.normalize('NFD').charAt(0) : char;
  const upper = char.trim() === '' ? ' ' : bare.toUpperCase();
  const stays = upper !== ' ' && (upper.length > 1 || (code >= 128 && upper < '\x80'));
  SKIPS[code] = IS_SKIPPED.test(char) ? 1 : 0;
  return (FOLDED[code] = (PLAIN_OF.get(char) ?? (stays ? char : upper)).charCodeAt(0));
}

/** Also across the border of ASCII, which the filters of the archive do not know. */
export const looselyFolded = (code: number): number =>
  (code > 127 ? ASCII_CODE_OF.get(code) : undefined) ?? folded(code);

/** `code` is folded. */
export const isSkipped = (code: number): boolean => SKIPS[code] === 1;

const VARIANTS = Map.groupBy([...PLAIN_OF.keys(), ...ASCII_OF.keys(), ...Array.from(GREEK)], (char) =>
  looselyFolded(char.charCodeAt(0)),
);

/** For a regular expression with the flag i: at least all characters that are folded like this one. */
export function classOf(char: string): string {
  const code = looselyFolded(char.charCodeAt(0));
  const all = [char, String.fromCharCode(code), ...(VARIANTS.get(code) ?? [])];
  return `[${all.map((one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`).join('')}]`;
}

/** The ligatures of a PDF, and the wide characters of East Asian keyboards. */
const COMPATIBLE = /[\ufb00-\ufb06\uff01-\uff5e]/g;
/** Arabic and Persian. The last four bits are the value. */
const OTHER_DIGITS = /[\u0660-\u0669\u06f0-\u06f9]/g;

/** A short text without what copying or a keyboard has added. */
export const cleaned = (text: string): string =>
  text
    .replaceAll(INVISIBLE, '')
    .replaceAll('i\u0307', 'i')
    .replaceAll(COMPATIBLE, (char) => char.normalize('NFKC'))
    .replaceAll(OTHER_DIGITS, (digit) => String(digit.charCodeAt(0) & 15));
