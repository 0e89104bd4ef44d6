// What a typed text finds. docs/search.md has the rules.
import { type Ends, Needle } from './needle.ts';
import type { Pace } from './pace.ts';
import { type Searchable, type SearchedText, searchedTexts, unescaped } from './searched-texts.ts';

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

/** A longer text is cut into parts, because a pattern can take its length times that of the content. */
const MAX_NEEDLE_LENGTH = 200;
/** Of a larger text, only the beginning is compared. */
const MAX_NEEDLES = 2_000;
/** Each costs a small read in each file that it does not rule out. */
const MAX_TERMS = 12;
const SNIPPET_SIDE = 60;

type Part = Ends & { readonly text: string };

const SPELLINGS: readonly ((text: string) => string)[] = [
  (text) => text,
  (text) => unescaped(text).normalize('NFC'),
  // Names of files from a Mac have an umlaut as two characters.
  (text) => unescaped(text).normalize('NFD'),
];

export class Query {
  /** `anywhere` also if `whole` was asked for and makes no difference. */
  readonly match: Match;
  readonly terms: TermLists;
  /** An item must have all needles of one spelling. */
  readonly #spellings: readonly (readonly Needle[])[];

  /** The text must have more than spaces. */
  constructor(typed: string, match: Match) {
    const text = typed.trim();
    const members = membersIn(text);
    const isWhole = match === 'whole';
    const parts = members ?? [{ text: text.slice(0, MAX_NEEDLES * MAX_NEEDLE_LENGTH), ...endsOf(text, isWhole) }];
    const spelled = SPELLINGS.map((spell) => parts.flatMap((part) => cut({ ...part, text: spell(part.text).trim() })));
    const distinct = new Map(spelled.filter(({ length }) => length > 0).map((one) => [JSON.stringify(one), one]));
    this.#spellings = [...distinct.values()].map((one) =>
      one.slice(0, MAX_NEEDLES).map((part) => new Needle(part.text, part)),
    );
    const isNarrowed = members === null && this.#spellings.flat().some((needle) => needle.isNarrowed);
    this.match = isNarrowed ? 'whole' : 'anywhere';
    this.terms = this.#spellings.map(rarestTerms);
  }

  /** Where the item has the text; null if it does not. */
  async findIn(item: Searchable, pace: Pace): Promise<Snippet | null> {
    const texts = searchedTexts(item);
    for (const needles of this.#spellings) {
      const snippet = await findAll(needles, texts, pace);
      if (snippet !== null) return snippet;
    }
    return null;
  }
}

const endsOf = (text: string, isWhole: boolean): Ends => ({
  isStartWhole: isWhole,
  isEndWhole: isWhole && text.length <= MAX_NEEDLES * MAX_NEEDLE_LENGTH,
});

const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/.source;
const SCALAR = `${STRING}|[\\w.+-]+`;
const MEMBER = new RegExp(`(?:${STRING}\\s*:\\s*)?(?:${SCALAR})`, 'g');

/** The members of pasted JSON, so that neither their order nor the others matter. Null for other texts. */
function membersIn(text: string): Part[] | null {
  if (!/^[{[]/.test(text) || !text.includes('"') || !isJson(text)) return null;
  const members = new Set<string>();
  let length = 0;
  for (const [member] of text.matchAll(MEMBER)) {
    members.add(member.slice(0, MAX_NEEDLES * MAX_NEEDLE_LENGTH));
    length += member.length;
    if (members.size >= MAX_NEEDLES || length >= MAX_NEEDLES * MAX_NEEDLE_LENGTH) break;
  }
  return [...members].map((member) => {
    // Formatters write 10.50 as 10.5, and 10.0 as 10.
    const hasFraction = /\.\d+$/.test(member.slice(-40));
    const kept = hasFraction ? member.replace(/\.?0{1,40}$/, '') : member;
    return {
      text: kept,
      isStartWhole: true,
      isEndWhole: !hasFraction && kept.length < MAX_NEEDLES * MAX_NEEDLE_LENGTH,
    };
  });
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function cut({ text, isStartWhole, isEndWhole }: Part): Part[] {
  const parts: Part[] = [];
  for (let at = 0; at < text.length; at += MAX_NEEDLE_LENGTH) {
    const end = at + MAX_NEEDLE_LENGTH;
    parts.push({
      text: text.slice(at, end).trim(),
      isStartWhole: isStartWhole && at === 0,
      isEndWhole: isEndWhole && end >= text.length,
    });
  }
  return parts.filter((part) => part.text !== '');
}

/** Needles take turns, because one that all items have can have many terms. */
function rarestTerms(needles: readonly Needle[]): number[] {
  const ranked = needles.flatMap(({ terms }) =>
    terms.toSorted((a, b) => b.length - a.length).map((term, turn) => ({ ...term, turn })),
  );
  const hashes = ranked.toSorted((a, b) => a.turn - b.turn || b.length - a.length).map(({ hash }) => hash);
  return [...new Set(hashes)].slice(0, MAX_TERMS);
}

/** The snippet of the first needle, if the texts have all. */
async function findAll(
  needles: readonly Needle[],
  texts: readonly SearchedText[],
  pace: Pace,
): Promise<Snippet | null> {
  let snippet: Snippet | null = null;
  // The parts of a pasted body mostly come in order.
  const reached = texts.map(() => 0);
  for (const needle of needles) {
    await pace();
    const isFound = texts.some((searched, i) => {
      const found = needle.findIn(searched.text, reached[i] as number);
      if (found === null) return false;
      reached[i] = found.index;
      snippet ??= snippetOf(searched, found.index, found.index + found[0].length);
      return true;
    });
    if (!isFound) return null;
  }
  return snippet;
}

function snippetOf({ place, text }: SearchedText, start: number, end: number): Snippet {
  const oneLine = (from: number, to: number): string => text.slice(Math.max(0, from), to).replaceAll(/\s+/g, ' ');
  // Indentation takes most of the room in formatted JSON.
  const before = oneLine(start - 4 * SNIPPET_SIDE, start).slice(-SNIPPET_SIDE);
  const after = oneLine(end, end + 4 * SNIPPET_SIDE).slice(0, SNIPPET_SIDE);
  return {
    place,
    before: before.toWellFormed(),
    text: oneLine(start, end).toWellFormed(),
    after: after.toWellFormed(),
  };
}
