// Finds a number however its digits are grouped: a telephone number, an IBAN or an amount.
import { GAP, MAX_RUN_LENGTH } from './digit-groups.ts';
import type { Term } from './needle.ts';
import { cutsNumberAt, type Occurrence } from './pattern.ts';
import { findTerms, groupedTermOf, MANY_GROUPS, termOfNumber, type TermSink } from './terms.ts';
import { standsAlone } from './word-ends.ts';
import { STEP_LENGTH, type Work } from './work.ts';

/** As long as the longest IBAN. */
const MAX_CHARS = 34;
/** With the longest gaps. */
const MAX_MATCH_LENGTH = 10 * MAX_CHARS;
/** So much of a text decides about the terms of a number in it. */
const CONTEXT_LENGTH = MAX_RUN_LENGTH + 20;
const MIN_DIGITS = 4;
/** A shorter number without groups is an order number, and must not find the price 47.11. */
const MIN_PHONE_DIGITS = 7;
/** Fewer digits are too often a year or a postcode. */
const MIN_CENTS_DIGITS = 5;

const GAPS = new RegExp(GAP, 'g');
const DIGIT_GROUPS = new RegExp(String.raw`^\+? ?\(?\+?\d+(?:${GAP}\d+)*\)?$`);
const AMOUNT = /^(\d+|\d{1,3}(?:,\d{2,3})*,\d{3}|\d{1,3}(?:[.'’ ]\d{3})+)[.,](\d{1,2})$/;
const IP_ADDRESS = /^\d{1,3}(?:\.\d{1,3}){3}$/;
/** Without its gaps. Also a VAT number. A hash in hexadecimal can begin like an IBAN. */
const ACCOUNT = /^[a-z]{2}\d{7,32}$|^(?![\da-f]+$)[a-z]{2}\d\d[a-z\d]{11,30}$/i;
const THOUSANDS = String.raw`[.,'’ \u00a0\u2009\u202f]?`;
/** The 0 of `+49 (0) 151` belongs to the gap. */
const sourceOf = (char: string): string => (char === '0' ? String.raw`(?!(?<=\()0\))0` : char);
const significant = (digits: string): string => digits.replace(/^0+/, '');
/** The digits of a customer's number can also be those of a price, or of two numbers in a list. */
const MAY_BE_OTHER_NUMBER = /,|^[^.]*\.[^.]*$/;

function isExactIn(text: string, { start, end, text: found }: Occurrence): boolean {
  const [zeros = ''] = /0*$/.exec(text.slice(Math.max(0, start - MAX_CHARS), start)) ?? [];
  const ends = { isStartWhole: true, isEndWhole: true };
  return !MAY_BE_OTHER_NUMBER.test(found) && standsAlone(text, start - zeros.length, end, ends);
}

export class GroupedNumber {
  /** A text with the number has one of these terms. Empty if the filters cannot tell. */
  readonly alternatives: readonly number[];
  readonly terms: readonly Term[] = [];
  readonly isNarrowed: boolean;
  readonly pattern: Pick<GroupedNumber, 'findIn'> = this;
  readonly #regex: RegExp;
  readonly #isStartWhole: boolean;
  #isExact = false;

  private constructor(source: string, alternatives: readonly number[], isStartWhole: boolean, isNarrowed: boolean) {
    this.#regex = new RegExp(source, 'gi');
    this.alternatives = alternatives;
    this.#isStartWhole = isStartWhole;
    this.isNarrowed = isNarrowed;
  }

  /** Null if the text is no such number. */
  static of(typed: string, isWhole: boolean): GroupedNumber | null {
    if (typed.length > MAX_RUN_LENGTH) return null;
    const text = typed.replaceAll(/\s+/g, ' ').replaceAll(/^\p{Sc} ?| ?\p{Sc}$/gu, '');
    const [, units, fraction] = AMOUNT.exec(text) ?? [];
    if (units !== undefined && fraction !== undefined)
      return GroupedNumber.#ofAmount(units.replaceAll(/\D/g, ''), fraction);
    const compact = text.replaceAll(GAPS, '').replaceAll('+', '');
    if (compact.length > MAX_CHARS) return null;
    const isAccount = ACCOUNT.test(compact) && /^[a-z\d .-]+$/i.test(text) && !/[a-z]-/i.test(text);
    if (!isAccount && (!DIGIT_GROUPS.test(text) || IP_ADDRESS.test(text))) return null;
    const chars = significant(compact);
    const isShort = /^\d+$/.test(text) && chars.length < MIN_PHONE_DIGITS;
    if (chars.length < MIN_DIGITS || (isShort && isWhole)) return null;
    const gapBefore = (i: number): string => `${isShort && chars.length - i !== 3 ? '(?![.,])' : ''}(?:${GAP})?`;
    const source = Array.from(chars, (char, i) => (i === 0 ? '' : gapBefore(i)) + sourceOf(char)).join('');
    if (!isWhole) return new GroupedNumber(source, [], false, false);
    const [longest = ''] = (chars.match(/[1-9]\d*/g) ?? []).toSorted((a, b) => b.length - a.length);
    return new GroupedNumber(String.raw`${source}(?!\d)`, termsOf(longest), !isAccount, true);
  }

  /** Finds the number only where it is no part of a longer word or code. */
  static exactly(typed: string): GroupedNumber | null {
    const number = GroupedNumber.of(typed, true);
    if (number !== null) number.#isExact = true;
    return number;
  }

  /** `1219.90` is also `1.219,90`, `1219.9`, and `121990` in cents. An amount is always whole. */
  static #ofAmount(units: string, fraction: string): GroupedNumber | null {
    if (units.length > MAX_CHARS / 2) return null;
    const grouped = Array.from(units).join(THOUSANDS);
    const needed = fraction.replace(/0+$/, '');
    const forms = [
      needed === ''
        ? String.raw`${grouped}(?:\.0{1,8}|,00?)`
        : String.raw`${grouped}(?:\.${needed}0{0,6}|,${needed}${needed.length === 1 ? '0?' : ''})`,
      // Only as a value of its own: 20.00 must not find each time of day with 20.
      ...(needed === '' ? [String.raw`(?<=":\s?"?|[=>])${units}(?=$|["&<}\s]|,(?!\d))`] : []),
    ];
    const cents = significant(units + fraction.padEnd(2, '0'));
    const hasCents = cents.length >= MIN_CENTS_DIGITS;
    const terms = termsOf(significant(units));
    const alternatives = terms.length > 0 && hasCents ? [...terms, termOfNumber(cents)] : terms;
    const source = String.raw`(?:${[...forms, ...(hasCents ? [cents] : [])].join('|')})(?!\d)`;
    return new GroupedNumber(source, alternatives, true, false);
  }

  /** The first occurrence. */
  *findIn(text: string, _from: number): Work<Occurrence | null> {
    for (let at = 0; at < text.length;) {
      yield;
      const offset = Math.max(0, at - MAX_CHARS);
      this.#regex.lastIndex = at - offset;
      const found = this.#regex.exec(text.slice(offset, at + STEP_LENGTH + MAX_MATCH_LENGTH));
      const start = offset + (found?.index ?? Infinity);
      if (found === null || start >= at + STEP_LENGTH) {
        at += STEP_LENGTH;
        continue;
      }
      const occurrence = { start, end: start + found[0].length, text: found[0] };
      const isCut =
        (this.#isStartWhole && cutsNumberAt(text, start)) || (this.#isExact && !isExactIn(text, occurrence));
      if (!isCut && this.#hasTerm(text, occurrence)) return occurrence;
      at = start + 1;
    }
    return null;
  }

  /** Groups in a long list of numbers have no term. They are no occurrence, so that Redis and the archive agree. */
  #hasTerm(text: string, { start, end }: Occurrence): boolean {
    if (this.alternatives.length === 0) return true;
    const offset = Math.max(0, start - CONTEXT_LENGTH);
    const context = text.slice(offset, end + CONTEXT_LENGTH);
    let hasTerm = false;
    const sink: TermSink = (term, _kind, from, to) => {
      hasTerm ||= offset + from < end && offset + to > start && this.alternatives.includes(term);
    };
    findTerms(context, sink, Infinity);
    return hasTerm;
  }
}

function termsOf(digits: string): number[] {
  return digits.length < MIN_DIGITS ? [] : [termOfNumber(digits), groupedTermOf(termOfNumber(digits)), MANY_GROUPS];
}
