// One part of a searched text: the pattern that finds it, and the terms that every text with it has.
import { findTerms } from './terms.ts';

/** Whether each end must not cut a number or code in two. */
export type Ends = { readonly isStartWhole: boolean; readonly isEndWhole: boolean };

/** `length` is that of its text: longer ones are rarer. */
export type Term = { readonly hash: number; readonly length: number };

const IS_WORD_CHAR = /^[a-z\d]$/i;
/** A formatter may put spaces around these. */
const IS_PUNCTUATION = /^[{}[\]:,<>]$/;
/** Not the `s` of the pattern for a space. */
const SHARP_S = /(?<!\\)ss|ß|ẞ/gi;

/** What an end of the text must not cut. */
type Edge = 'open' | 'number' | 'code';

const AFTER_FIRST: Readonly<Record<Edge, (first: string) => string>> = {
  open: () => '',
  // Leading zeros do not make another number.
  number: (first) => `(?<=(?<!\\d)0{0,20}${first})`,
  code: (first) => `(?<![a-z\\d]${first})`,
};
const AT_END: Readonly<Record<Edge, string>> = { open: '', number: '(?!\\d)', code: '(?![a-z\\d])' };

export class Needle {
  readonly terms: readonly Term[];
  /** Whether its ends leave out some occurrences. */
  readonly isNarrowed: boolean;
  readonly #source: string;
  #pattern: RegExp | undefined;

  /** `text` neither begins nor ends with a space. */
  constructor(text: string, { isStartWhole, isEndWhole }: Ends) {
    const terms: Term[] = [];
    // A few digits at the end of a long id are no number to people.
    let start: Edge = isStartWhole && /^\d[a-z\d]{0,10}(?![a-z\d])/i.test(text) ? 'number' : 'open';
    let end: Edge = isEndWhole && /(?<![a-z\d])[a-z\d]{0,10}\d$/i.test(text) ? 'number' : 'open';
    findTerms(text, (hash, kind, from, to) => {
      if (kind !== 'piece') {
        if ((from === 0 && !isStartWhole) || (to === text.length && !isEndWhole)) return;
        if (from === 0) start = kind;
        if (to === text.length) end = kind;
      }
      terms.push({ hash, length: to - from });
    });
    this.terms = terms;
    this.isNarrowed = start !== 'open' || end !== 'open';
    // What comes before is checked after the first word, because the engine finds a plain beginning much faster.
    const parts = partsOf(text);
    // Capitals have SS for ß. The filters of the archive do not know that, so it holds only for texts that need none.
    const [first = '', ...rest] =
      terms.length > 0 ? parts : parts.map((part) => part.replaceAll(SHARP_S, '(?:ss|ß|ẞ)'));
    this.#source = first + AFTER_FIRST[start](first) + rest.join('') + AT_END[end];
  }

  /** The first occurrence at or after `from`, or else before it. */
  findIn(text: string, from: number): RegExpExecArray | null {
    // Without the flag u, which would let two characters outside of ASCII match s and k.
    const pattern = (this.#pattern ??= new RegExp(this.#source, 'gi'));
    pattern.lastIndex = from;
    return pattern.exec(text) ?? (from > 0 ? pattern.exec(text) : null);
  }
}

/** The pattern for each word and each other character, with the spaces that may come before it. */
function partsOf(text: string): string[] {
  let previous = '';
  return Array.from(text.matchAll(/(\s*)([a-z\d]+|\S)/gi), ([, spaces, part = '']) => {
    const gap = previous === '' ? '' : gapBetween(previous, part.slice(0, 1), spaces !== '');
    previous = part.slice(-1);
    return gap + part.replace(/[\\^$.*+?()[\]{}|]/, '\\$&');
  });
}

/** Spaces never join or split words, so the terms stay the same. */
function gapBetween(left: string, right: string, hasSpaces: boolean): string {
  if (IS_WORD_CHAR.test(left) && IS_WORD_CHAR.test(right)) return '\\s+';
  return hasSpaces || IS_PUNCTUATION.test(left) || IS_PUNCTUATION.test(right) ? '\\s*' : '';
}
