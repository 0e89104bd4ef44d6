// What a typed text finds. docs/console.md#search has the rules.
import { GroupedNumber } from './grouped-number.ts';
import { readJson } from './json-tokens.ts';
import { cleaned } from './letters.ts';
import { Needle } from './needle.ts';
import type { Occurrence } from './pattern.ts';
import { allWays, asMeant, type Searchable, type SearchedText, searchedTexts, unescaped } from './searched-texts.ts';
import type { Ends } from './word-ends.ts';
import { MAX_WORDS_LENGTH, readingsOf } from './words.ts';
import { trimmed, type Work } from './work.ts';

/** `whole`: the ends of the text do not cut a number or a code. `exact`: nor a word, and its words are in a row. */
export type Match = 'exact' | 'whole' | 'anywhere';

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
export const MAX_NEEDLES = 2_000;
/** Each costs a small read in each file that it does not rule out. */
const MAX_TERMS = 12;
export const MAX_LENGTH = MAX_NEEDLES * MAX_NEEDLE_LENGTH;
const SNIPPET_SIDE = 60;

type Part = Ends & { readonly text: string; readonly isWord?: true };
type Wanted = Needle | GroupedNumber;

/** An item must have all needles of one spelling. `isAsTyped`: it takes the text as one, and no number in other groups. */
type Spelling = { readonly needles: readonly Wanted[]; readonly terms: readonly number[]; readonly isAsTyped: boolean };

export class Query {
  /** `anywhere` also if `whole` was asked for and makes no difference. */
  readonly match: Match;
  /** The same for the text as it was typed. */
  readonly matchAsTyped: Match;
  readonly terms: TermLists;
  readonly #spellings: readonly Spelling[];
  /** What this one finds is left out. */
  readonly #except: Query | null;
  readonly #foundAsTyped = new WeakSet<Snippet>();

  private constructor(spellings: readonly Spelling[], asked: Match, except: Query | null = null) {
    const matchOf = (some: readonly Spelling[]): Match =>
      asked === 'exact' || some.some(({ needles }) => needles.some(({ isNarrowed }) => isNarrowed))
        ? asked
        : 'anywhere';
    this.match = matchOf(spellings);
    this.matchAsTyped = matchOf(spellings.filter(({ isAsTyped }) => isAsTyped));
    this.terms = spellings.flatMap(({ needles, terms }) => {
      const grouped = needles.find(({ alternatives }) => alternatives.length > 0);
      return grouped?.alternatives.map((term) => [term, ...terms]) ?? [terms];
    });
    this.#spellings = spellings;
    this.#except = except;
  }

  /** The text must have more than spaces. */
  static *of(typed: string, match: Match): Work<Query> {
    const text = yield* trimmed(typed);
    const clean = yield* trimmed(yield* inPieces(text, cleaned));
    const fields = yield* fieldsIn(text);
    const asOne = (one: string): Part[] => [{ text: one.slice(0, MAX_LENGTH), ...endsOf(one, match) }];
    const asTyped = yield* spellingsOf([fields ?? asOne(text)]);
    const cleanFields = clean === text ? fields : yield* fieldsIn(clean);
    const readings =
      cleanFields === null && fields === null && text.length <= MAX_WORDS_LENGTH
        ? [...new Set([text, clean])].flatMap((one) => wordsOf(one, match))
        : clean === text
          ? []
          : [cleanFields ?? asOne(clean)];
    const spellings: Spelling[] = [];
    for (const parts of [...asTyped, ...(yield* spellingsOf(readings))]) {
      const needles: Wanted[] = [];
      for (const part of parts) {
        yield;
        needles.push((part.isWord && numberOf(part.text, match)) ?? new Needle(part.text, part, match === 'exact'));
      }
      const isAsTyped = asTyped.includes(parts);
      const isNew = needles.some((one) => one instanceof GroupedNumber) || !asTyped.some((one) => isSame(one, parts));
      if (isAsTyped || isNew) spellings.push({ needles, terms: yield* rarestTerms(needles), isAsTyped });
    }
    return new Query(spellings, match === 'whole' && fields !== null ? 'anywhere' : match);
  }

  /** Finds the items that any of the texts finds. */
  static *ofAny(typed: readonly string[], match: Match): Work<Query> {
    const queries: Query[] = [];
    for (const text of typed) queries.push(yield* Query.of(text, match));
    if (queries.length === 1) return queries[0] as Query;
    const spellings = queries.flatMap((query) => query.#spellings);
    return new Query(spellings, queries.some((query) => query.match === match) ? match : 'anywhere');
  }

  /** Finds the text as it was typed inside longer numbers and codes, in the items that `whole` does not find. */
  static *beyondWhole(typed: string): Work<Query> {
    const asTyped = (yield* Query.of(typed, 'anywhere')).#spellings.filter(({ isAsTyped }) => isAsTyped);
    return new Query(asTyped, 'anywhere', yield* Query.of(typed, 'whole'));
  }

  /** Whether the filters of the archive rule out nothing. */
  get readsAll(): boolean {
    return this.terms.some(({ length }) => length === 0);
  }

  /** Where the item has the text; null if it does not. */
  *findIn(item: Searchable): Work<Snippet | null> {
    return yield* this.#findUnlessExcepted(yield* searchedTexts(item));
  }

  /** The same for the text of its delivery history. */
  *findInHistory(text: string): Work<Snippet | null> {
    return yield* this.#findUnlessExcepted(yield* allWays('history', text));
  }

  *#findUnlessExcepted(texts: readonly SearchedText[]): Work<Snippet | null> {
    const snippet = yield* this.#findIn(this.match === 'exact' ? yield* asMeant(texts) : texts);
    return snippet !== null && this.#except !== null && (yield* this.#except.#findIn(texts)) !== null ? null : snippet;
  }

  /** Whether this query has found the snippet with the text as it was typed. */
  isAsTyped(snippet: Snippet): boolean {
    return this.#foundAsTyped.has(snippet);
  }

  *#findIn(texts: readonly SearchedText[]): Work<Snippet | null> {
    for (const { needles, isAsTyped } of this.#spellings) {
      const snippet = yield* findAll(needles, texts);
      if (snippet === null) continue;
      if (isAsTyped) this.#foundAsTyped.add(snippet);
      return snippet;
    }
    return null;
  }
}

/** The longest word comes first: it rules out most items, and makes the best snippet. */
const wordsOf = (text: string, match: Match): Part[][] =>
  readingsOf(text).map((words) =>
    (match === 'exact' ? [words.join(' ')] : [...new Set(words)])
      .toSorted((a, b) => b.length - a.length)
      .map((word) => ({ text: word, ...endsOf(word, match), isWord: true })),
  );

const numberOf = (word: string, match: Match): GroupedNumber | null =>
  match === 'exact' ? GroupedNumber.exactly(word) : GroupedNumber.of(word, match === 'whole');

const endsOf = (text: string, match: Match): Ends => ({
  isStartWhole: match !== 'anywhere',
  isEndWhole: match !== 'anywhere' && text.length <= MAX_LENGTH,
});

/** The fields of pasted JSON, so that neither their order nor the others matter. Null for other texts. */
function* fieldsIn(text: string): Work<Part[] | null> {
  if (!text.startsWith('{') && !text.startsWith('[')) return null;
  const fields = new Set<string>();
  let length = 0;
  let hasString = false;
  let name: readonly [start: number, end: number] | null = null;
  const add = (start: number, end: number): void => {
    if (fields.size >= MAX_NEEDLES || length >= MAX_LENGTH) return;
    fields.add(text.slice(start, Math.min(end, start + MAX_LENGTH)));
    length += end - start;
  };
  const isJson = yield* readJson(text, (token, start, end) => {
    hasString ||= text[start] === '"';
    if (token === 'scalar') add(name?.[0] ?? start, end);
    else if (name !== null) add(...name);
    name = token === 'name' ? [start, end] : null;
  });
  return isJson && hasString ? [...fields].map(partOfField) : null;
}

function partOfField(field: string): Part {
  // Formatters write 10.50 as 10.5, and 10.0 as 10.
  const [fraction] = /\.\d+$/.exec(field.slice(-40)) ?? [];
  if (fraction === undefined) return { text: field, isStartWhole: true, isEndWhole: field.length < MAX_LENGTH };
  const text = field.slice(0, -fraction.length) + fraction.replace(/\.?0+$/, '');
  return { text, isStartWhole: true, isEndWhole: false };
}

/** As typed, and without escapes in both forms of Unicode: names of files from a Mac have an umlaut as two characters. */
function* spellingsOf(readings: readonly (readonly Part[])[]): Work<Part[][]> {
  const spellings: Part[][] = [];
  for (const parts of readings) {
    for (const form of [null, 'NFC', 'NFD'] as const) {
      const spelling: Part[] = [];
      for (const part of parts) {
        const text =
          form === null ? part.text : yield* inPieces(yield* unescaped(part.text), (piece) => piece.normalize(form));
        yield* cutInto(spelling, { ...part, text: yield* trimmed(text) });
      }
      if (spelling.length > 0 && !spellings.some((other) => isSame(other, spelling))) spellings.push(spelling);
    }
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

function* inPieces(text: string, change: (piece: string) => string): Work<string> {
  const pieces: string[] = [];
  for (const [piece] of text.matchAll(NORMALIZED_AT_ONCE)) {
    pieces.push(change(piece));
    yield;
  }
  return pieces.join('');
}

function* cutInto(parts: Part[], { text, isStartWhole, isEndWhole, isWord }: Part): Work<void> {
  for (let at = 0; at < text.length && parts.length < MAX_NEEDLES; at += MAX_NEEDLE_LENGTH) {
    yield;
    const end = at + MAX_NEEDLE_LENGTH;
    const ends = { isStartWhole: isStartWhole && at === 0, isEndWhole: isEndWhole && end >= text.length };
    const part = {
      text: text.slice(at, end).trim(),
      ...ends,
      ...(isWord && text.length <= MAX_NEEDLE_LENGTH && { isWord }),
    };
    if (part.text !== '') parts.push(part);
  }
}

/** Needles take turns, because one that all items have can have many terms. */
function* rarestTerms(needles: readonly Wanted[]): Work<number[]> {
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
function* findAll(needles: readonly Wanted[], texts: readonly SearchedText[]): Work<Snippet | null> {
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
