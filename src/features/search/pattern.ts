// Finds a short text in a long one, in any case and with other spaces. It follows all possible matches at once, with a bit for
// each (the shift-and algorithm), so it reads each character once. A regular expression would read a repetitive text again
// for each possible beginning, and could not pause.
import { classOf, folded, isSkipped, looselyFolded, SKIPPED } from './letters.ts';
import { STEP_LENGTH, type Work } from './work.ts';

/** What an end of the text must not cut. */
export type Edge = 'open' | 'number' | 'code';

/** `isLoose`: ß is ss, the Turkish İ and ı are i, and invisible characters in a word do not count. */
type Rules = {
  readonly start: Edge;
  readonly end: Edge;
  readonly isLoose: boolean;
  /** The search goes on after an occurrence that this rejects. */
  readonly accepts: (text: string, start: number, end: number) => boolean;
};

/** `text` has one space for each run of them. */
export type Occurrence = { readonly start: number; readonly end: number; readonly text: string };

/** A bit for each character of the pattern but spaces. */
type Bits = Int32Array;

const IS_WORD_CHAR = /^[a-z\d]$/i;
/** A formatter may put spaces around these. */
const IS_PUNCTUATION = /^[{}[\]:,<>]$/;
/** Leading zeros do not make another number. */
const MAX_LEADING_ZEROS = 20;
const CUTS_START = { number: new RegExp(`[1-9]0*$|0{${MAX_LEADING_ZEROS + 1}}$`), code: /[a-z\d]$/i };
const CUTS_END = { number: /\d/, code: IS_WORD_CHAR };
const MAX_HEAD_LENGTH = 8;

const SPACE = ' '.charCodeAt(0);
const SHARP_S = new Set(['ß', 'ẞ'].map((char) => char.charCodeAt(0)));

/** Whether a number that begins here is the end of a longer one. */
export const cutsNumberAt = (text: string, start: number): boolean => cutsAt('number', text, start);

const cutsAt = (edge: Exclude<Edge, 'open'>, text: string, start: number): boolean =>
  CUTS_START[edge].test(text.slice(Math.max(0, start - MAX_LEADING_ZEROS - 1), start));

export class Pattern {
  readonly #rules: Rules;
  readonly #fold: (code: number) => number;
  readonly #length: number;
  /** Where the pattern has each character. */
  readonly #indexes = new Map<number, Bits>();
  /** Where a ß can begin, which takes two positions. */
  readonly #sharpS: Bits;
  /** The positions that can follow a space, and those that can follow another character. */
  readonly #afterSpace: Bits;
  readonly #afterChar: Bits;
  /** Its first characters. The engine skips to them much faster than a loop. */
  readonly #head: RegExp;

  /** `text` neither begins nor ends with a space. */
  constructor(text: string, rules: Rules) {
    this.#rules = rules;
    this.#fold = rules.isLoose ? looselyFolded : folded;
    const parts = Array.from(text.matchAll(rules.isLoose ? /(\s*)(ss|ß|ẞ|\S)/gi : /(\s*)(\S)/g));
    const isSharp = (part: string): boolean => part.length === 2 || (rules.isLoose && SHARP_S.has(part.charCodeAt(0)));
    this.#length = parts.reduce((sum, [, , part = '']) => sum + (isSharp(part) ? 2 : 1), 0);
    const noBits = (): Bits => new Int32Array(Math.ceil(this.#length / 32));
    [this.#sharpS, this.#afterSpace, this.#afterChar] = [noBits(), noBits(), noBits()];
    const head: string[] = [];
    let [index, previous, isInHead] = [0, '', true];
    const mark = (bits: Bits): void => void (bits[index >> 5] = (bits[index >> 5] as number) | (1 << index));
    for (const [, spaces, part = ''] of parts) {
      const gap = index === 0 ? 'optional' : gapBetween(previous, part.slice(0, 1), spaces !== '');
      isInHead &&= index === 0 || (gap === 'none' && !isSharp(part) && index < MAX_HEAD_LENGTH);
      if (isInHead) head.push(isSharp(part) ? '[sſßẞ]' : classOf(part));
      isInHead &&= !isSharp(part);
      if (gap !== 'none') mark(this.#afterSpace);
      if (isSharp(part)) mark(this.#sharpS);
      for (const [i, char] of (isSharp(part) ? ['s', 's'] : [part]).entries()) {
        const code = this.#fold(char.charCodeAt(0));
        if (!this.#indexes.has(code)) this.#indexes.set(code, noBits());
        mark(this.#indexes.get(code) as Bits);
        if (i > 0 || gap !== 'needed') mark(this.#afterChar);
        index++;
      }
      previous = part.slice(-1);
    }
    this.#head = new RegExp(
      rules.isLoose ? head.reduceRight((rest, one) => `${one}(?:${rest}|[${SKIPPED}])`) : head.join(''),
      'gi',
    );
  }

  /** The first occurrence at or after `from`, or else before it. */
  *findIn(text: string, from: number): Work<Occurrence | null> {
    return (yield* this.#findFrom(text, from)) ?? (from > 0 ? yield* this.#findFrom(text, 0) : null);
  }

  *#findFrom(text: string, from: number): Work<Occurrence | null> {
    let scan: Scan | undefined;
    for (let at = from; at < text.length; at += STEP_LENGTH) {
      yield;
      const window = text.slice(at, at + STEP_LENGTH + MAX_HEAD_LENGTH);
      for (let next = 0; next < STEP_LENGTH && next < window.length;) {
        if (scan?.isOpen !== true) {
          this.#head.lastIndex = next;
          next = this.#head.exec(window)?.index ?? STEP_LENGTH;
          if (next >= STEP_LENGTH) break;
        }
        scan ??= new Scan(this.#length);
        const found = this.#read(scan, text, at + next++);
        if (found !== null) return found;
      }
    }
    return null;
  }

  /** Reads one character, and returns the occurrence that ends with it. */
  #read(scan: Scan, text: string, at: number): Occurrence | null {
    const code = this.#fold(text.charCodeAt(at));
    if (code === SPACE) {
      scan.isAfterSpace = true;
      return null;
    }
    if (this.#rules.isLoose && isSkipped(code) && !this.#indexes.has(code)) return null;
    const gaps = scan.isAfterSpace ? this.#afterSpace : this.#afterChar;
    if (this.#rules.isLoose && code > 127 && SHARP_S.has(code)) {
      scan.advance(at, this.#sharpS, gaps, true);
      scan.advance(at, this.#afterChar, this.#afterChar, false);
    } else scan.advance(at, this.#indexes.get(code), gaps, true);
    if (!scan.isComplete) return null;
    const { start, end, accepts } = this.#rules;
    if (end !== 'open' && CUTS_END[end].test(text.charAt(at + 1))) return null;
    if (start !== 'open' && cutsAt(start, text, scan.start)) return null;
    return accepts(text, scan.start, at + 1) ? scan.occurrenceIn(text) : null;
  }
}

/** The matches that have begun in a text. */
class Scan {
  isOpen = false;
  isAfterSpace = false;
  /** A bit is set if the pattern up to this position ends at the last character. */
  readonly #matched: Bits;
  /** A ring with the positions of the last characters. */
  readonly #positions: number[] = [];
  readonly #length: number;
  #oldest = 0;

  constructor(length: number) {
    this.#length = length;
    this.#matched = new Int32Array(Math.ceil(length / 32));
  }

  get isComplete(): boolean {
    return ((this.#matched[(this.#length - 1) >> 5] as number) & (1 << (this.#length - 1))) !== 0;
  }

  /** Of the complete match. */
  get start(): number {
    return this.#positions[this.#oldest] as number;
  }

  /** Each match goes on to its next position, if both sets have that. */
  advance(at: number, indexes: Bits | undefined, gaps: Bits, mayBegin: boolean): void {
    const matched = this.#matched;
    let [carry, any] = [mayBegin ? 1 : 0, 0];
    for (let i = 0; i < matched.length; i++) {
      const bits = matched[i] as number;
      any |= matched[i] = ((bits << 1) | carry) & (indexes?.[i] ?? 0) & (gaps[i] as number);
      carry = bits >>> 31;
    }
    this.isOpen = any !== 0;
    this.isAfterSpace = false;
    this.#positions[this.#oldest] = at;
    this.#oldest = (this.#oldest + 1) % this.#length;
  }

  occurrenceIn(text: string): Occurrence {
    const positions = [...new Set([...this.#positions.slice(this.#oldest), ...this.#positions.slice(0, this.#oldest)])];
    const gapBefore = (at: number, i: number): string =>
      at > (positions[i - 1] ?? at) + 1 ? text.charAt(at - 1).replace(/\s/, ' ') : '';
    const chars = positions.map((at, i) => gapBefore(at, i) + text.charAt(at));
    return { start: this.start, end: (positions.at(-1) as number) + 1, text: chars.join('') };
  }
}

/** Spaces never join or split words, so the terms stay the same. */
function gapBetween(left: string, right: string, hasSpaces: boolean): 'needed' | 'optional' | 'none' {
  if (IS_WORD_CHAR.test(left) && IS_WORD_CHAR.test(right)) return hasSpaces ? 'needed' : 'none';
  return hasSpaces || IS_PUNCTUATION.test(left) || IS_PUNCTUATION.test(right) ? 'optional' : 'none';
}
