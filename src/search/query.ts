// What a typed text finds. docs/search.md has the rules.
import { readJson } from './json-tokens.ts';
import { type Ends, Needle } from './needle.ts';
import type { Occurrence } from './pattern.ts';
import { type Searchable, type SearchedText, searchedTexts, unescaped } from './searched-texts.ts';
import { trimmed, type Work } from './work.ts';

/** `whole`: the ends of the text do not cut a number or a code. */
export type Match = 'whole' | 'anywhere';

export type Snippet = {
  readonly place: SearchedText['place'] | 'id';
  readonly before: string;
  readonly text: string;
  readonly after: string;
};

/** An item can be found only if it has all terms of one of these lists. An empty list rules out nothing. */
export type TermLists = readonly (readonly number[])[];

/** A longer text is cut into parts, because a pattern takes longer for each character of the content the longer it is. */
const MAX_NEEDLE_LENGTH = 200;
/** Of a larger text, only the beginning is compared. */
const MAX_NEEDLES = 2_000;
/** Each costs a small read in each file that it does not rule out. */
const MAX_TERMS = 12;
const MAX_LENGTH = MAX_NEEDLES * MAX_NEEDLE_LENGTH;
const SNIPPET_SIDE = 60;

type Part = Ends & { readonly text: string };

export class Query {
  /** `anywhere` also if `whole` was asked for and makes no difference. */
  readonly match: Match;
  readonly terms: TermLists;
  /** An item must have all needles of one spelling. */
  readonly #spellings: readonly (readonly Needle[])[];

  private constructor(match: Match, terms: TermLists, spellings: readonly (readonly Needle[])[]) {
    this.match = match;
    this.terms = terms;
    this.#spellings = spellings;
  }

  /** The text must have more than spaces. */
  static *of(typed: string, match: Match): Work<Query> {
    const text = yield* trimmed(typed);
    const members = yield* membersIn(text);
    const parts = members ?? [{ text: text.slice(0, MAX_LENGTH), ...endsOf(text, match === 'whole') }];
    const spellings: Needle[][] = [];
    const terms: number[][] = [];
    for (const spelling of yield* spellingsOf(parts)) {
      const needles: Needle[] = [];
      for (const part of spelling) {
        yield;
        needles.push(new Needle(part.text, part));
      }
      spellings.push(needles);
      terms.push(yield* rarestTerms(needles));
    }
    const isNarrowed = members === null && spellings.flat().some((needle) => needle.isNarrowed);
    return new Query(isNarrowed ? 'whole' : 'anywhere', terms, spellings);
  }

  /** Where the item has the text; null if it does not. */
  *findIn(item: Searchable): Work<Snippet | null> {
    const texts = yield* searchedTexts(item);
    for (const needles of this.#spellings) {
      const snippet = yield* findAll(needles, texts);
      if (snippet !== null) return snippet;
    }
    return null;
  }
}

const endsOf = (text: string, isWhole: boolean): Ends => ({
  isStartWhole: isWhole,
  isEndWhole: isWhole && text.length <= MAX_LENGTH,
});

/** The members of pasted JSON, so that neither their order nor the others matter. Null for other texts. */
function* membersIn(text: string): Work<Part[] | null> {
  if (!text.startsWith('{') && !text.startsWith('[')) return null;
  const members = new Set<string>();
  let length = 0;
  let hasString = false;
  let name: readonly [start: number, end: number] | null = null;
  const add = (start: number, end: number): void => {
    if (members.size >= MAX_NEEDLES || length >= MAX_LENGTH) return;
    members.add(text.slice(start, Math.min(end, start + MAX_LENGTH)));
    length += end - start;
  };
  const isJson = yield* readJson(text, (token, start, end) => {
    hasString ||= text[start] === '"';
    if (token === 'scalar') add(name?.[0] ?? start, end);
    else if (name !== null) add(...name);
    name = token === 'name' ? [start, end] : null;
  });
  return isJson && hasString ? [...members].map(partOfMember) : null;
}

function partOfMember(member: string): Part {
  // Formatters write 10.50 as 10.5, and 10.0 as 10.
  const [fraction] = /\.\d+$/.exec(member.slice(-40)) ?? [];
  if (fraction === undefined) return { text: member, isStartWhole: true, isEndWhole: member.length < MAX_LENGTH };
  const text = member.slice(0, -fraction.length) + fraction.replace(/\.?0+$/, '');
  return { text, isStartWhole: true, isEndWhole: false };
}

/** As typed, and without escapes in both forms of Unicode: names of files from a Mac have an umlaut as two characters. */
function* spellingsOf(parts: readonly Part[]): Work<Part[][]> {
  const spellings: Part[][] = [];
  for (const form of [null, 'NFC', 'NFD'] as const) {
    const spelling: Part[] = [];
    for (const part of parts) {
      const text = form === null ? part.text : yield* normalized(yield* unescaped(part.text), form);
      yield* cutInto(spelling, { ...part, text: yield* trimmed(text) });
    }
    if (spelling.length > 0 && !spellings.some((other) => isSame(other, spelling))) spellings.push(spelling);
  }
  return spellings;
}

const isSame = (a: readonly Part[], b: readonly Part[]): boolean =>
  a.length === b.length &&
  a.every(
    ({ text, isStartWhole, isEndWhole }, i) =>
      text === b[i]?.text && isStartWhole === b[i].isStartWhole && isEndWhole === b[i].isEndWhole,
  );

/**
 * Some characters, and the accents or parts of a Korean syllable that follow. Normalising sorts accents, which takes the square
 * of their number, so a longer run is cut. No real text has more than 30 (Unicode UAX #15, section 13).
 */
const NORMALIZED_AT_ONCE = /.{1,256}[\p{M}\u1160-\u11ff\u{16d67}]{0,256}/gsu;

function* normalized(text: string, form: 'NFC' | 'NFD'): Work<string> {
  const pieces: string[] = [];
  for (const [piece] of text.matchAll(NORMALIZED_AT_ONCE)) {
    pieces.push(piece.normalize(form));
    yield;
  }
  return pieces.join('');
}

function* cutInto(parts: Part[], { text, isStartWhole, isEndWhole }: Part): Work<void> {
  for (let at = 0; at < text.length && parts.length < MAX_NEEDLES; at += MAX_NEEDLE_LENGTH) {
    yield;
    const end = at + MAX_NEEDLE_LENGTH;
    const ends = { isStartWhole: isStartWhole && at === 0, isEndWhole: isEndWhole && end >= text.length };
    const part = { text: text.slice(at, end).trim(), ...ends };
    if (part.text !== '') parts.push(part);
  }
}

/** Needles take turns, because one that all items have can have many terms. */
function* rarestTerms(needles: readonly Needle[]): Work<number[]> {
  const hashes = new Set<number>();
  for (let turn = 0; hashes.size < MAX_TERMS; turn++) {
    yield;
    const offered = needles.flatMap(({ terms }) => terms[turn] ?? []);
    if (offered.length === 0) break;
    for (const { hash } of offered.toSorted((a, b) => b.length - a.length)) hashes.add(hash);
  }
  return [...hashes].slice(0, MAX_TERMS);
}

/** The snippet of the first needle, if the texts have all. */
function* findAll(needles: readonly Needle[], texts: readonly SearchedText[]): Work<Snippet | null> {
  let snippet: Snippet | null = null;
  // The parts of a pasted body mostly come in order.
  const reached = texts.map(() => 0);
  for (const { pattern } of needles) {
    let found: Occurrence | null = null;
    for (const [i, searched] of texts.entries()) {
      found = yield* pattern.findIn(searched.text, reached[i] as number);
      if (found === null) continue;
      reached[i] = found.start;
      snippet ??= snippetOf(searched, found);
      break;
    }
    if (found === null) return null;
  }
  return snippet;
}

function snippetOf({ place, text }: SearchedText, { start, end, text: found }: Occurrence): Snippet {
  const oneLine = (from: number, to: number): string => text.slice(Math.max(0, from), to).replaceAll(/\s+/g, ' ');
  // Indentation takes most of the room in formatted JSON.
  const before = oneLine(start - 4 * SNIPPET_SIDE, start).slice(-SNIPPET_SIDE);
  const after = oneLine(end, end + 4 * SNIPPET_SIDE).slice(0, SNIPPET_SIDE);
  return { place, before: before.toWellFormed(), text: found.toWellFormed(), after: after.toWellFormed() };
}
