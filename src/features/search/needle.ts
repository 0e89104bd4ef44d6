// One part of a searched text: how it is found, and the terms that every text with it has.
import { type Edge, Pattern } from './pattern.ts';
import { findTerms } from './terms.ts';
import { type Ends, standsAlone } from './word-ends.ts';

/** `length` is that of its text: longer ones are rarer. */
export type Term = { readonly hash: number; readonly length: number };

/** Words in a usual case, unlike an id. Their terms would miss other spellings, such as `Schloßstraße` in capitals. */
const isName = (text: string): boolean => /^[\p{L}\p{M}'’ -]+$/u.test(text) && !/\p{Ll}\p{Lu}/u.test(text);

export class Needle {
  /** Only a `GroupedNumber` has some. */
  readonly alternatives: readonly number[] = [];
  /** The rarest first. */
  readonly terms: readonly Term[];
  /** Whether its ends leave out some occurrences. */
  readonly isNarrowed: boolean;
  readonly #makePattern: () => Pattern;
  #pattern: Pattern | undefined;

  /** `text` neither begins nor ends with a space. A whole end cuts no number or code, and with `isExact` no word. */
  constructor(text: string, ends: Ends, isExact: boolean) {
    const { isStartWhole, isEndWhole } = ends;
    const terms: Term[] = [];
    // A few digits at the end of a long id are no number to people.
    let start: Edge = isStartWhole && /^\d[a-z\d]{0,10}(?![a-z\d])/i.test(text) ? 'number' : 'open';
    let end: Edge = isEndWhole && /(?<![a-z\d])[a-z\d]{0,10}\d$/i.test(text) ? 'number' : 'open';
    findTerms(isName(text) ? '' : text, (hash, kind, from, to) => {
      if (kind === 'grouped') return;
      if (kind === 'number' || kind === 'code') {
        if ((from === 0 && !isStartWhole) || (to === text.length && !isEndWhole)) return;
        if (from === 0) start = kind;
        if (to === text.length) end = kind;
      }
      terms.push({ hash, length: to - from });
    });
    this.terms = terms.toSorted((a, b) => b.length - a.length);
    this.isNarrowed = start !== 'open' || end !== 'open';
    const accepts = (searched: string, from: number, to: number): boolean =>
      !isExact || standsAlone(searched, from, to, ends);
    // The filters of the archive do not know that ß is SS, so that holds only for texts that need none.
    this.#makePattern = () => new Pattern(text, { start, end, isLoose: terms.length === 0, accepts });
  }

  /** Most needles of a pasted body never need theirs. */
  get pattern(): Pattern {
    return (this.#pattern ??= this.#makePattern());
  }
}
