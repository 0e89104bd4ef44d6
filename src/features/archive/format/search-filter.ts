// The filter of a segment says which blocks can have a term, so that a search reads only those. It is a Bloom filter of pairs
// of term and block. All pairs of a term are on one small page, so a search reads only that page of it.
import { type ItemDetails, NO_DETAILS, type Original } from '../../../model/content.ts';
import { spaceOf } from '../../../model/space.ts';
import type { TermLists } from '../../search/query.ts';
import { partsWithEscapes, searchedTexts, unescaped } from '../../search/searched-texts.ts';
import { findTerms, mixed, termOfOrigin } from '../../search/terms.ts';
import { atOnce } from '../../search/work.ts';
import { free } from './free.ts';
import { type ItemToWrite, utf8Of } from './line.ts';
import { TermSet } from './term-set.ts';
import { checksum } from '../../../lib/zstd.ts';

const BITS_PER_PAGE = 4_096;
const DATA_BYTES = BITS_PER_PAGE / 8;
/** With the CRC-32 of its bits. */
export const PAGE_BYTES = DATA_BYTES + 4;
/** With these two, a block without the term is read in about 1 of 200 cases. */
const BITS_PER_PAIR = 11;
const PROBES = 7;

const pageOf = (term: number, pages: number): number => (term >>> 0) % (pages >>> 0);
const seedOf = (term: number, block: number): number => mixed((term + Math.imul(block + 1, 0x9e3779b1)) | 0);
const bitOf = (seed: number, probe: number): number =>
  (seed + Math.imul(probe, (seed >>> 16) | 1)) & (BITS_PER_PAGE - 1);

export function addTermsOf(
  { source, kind, content, details, original }: ItemToWrite,
  terms: Pick<TermSet, 'add'>,
): void {
  const add = (term: number): void => terms.add(term);
  const addAll = (text: Buffer): void => findTerms(text, add);
  const bytes = kind === 'json' ? utf8Of(content) : null;
  const texts = searchedTexts({
    content: { kind, text: bytes === null ? content.toString() : '' },
    details: details === null ? NO_DETAILS : (JSON.parse(details) as ItemDetails),
    original: original === null ? undefined : (JSON.parse(original) as Original),
  });
  // No term reaches beyond a quote.
  const parts = atOnce(texts).map(({ text, isEscaped }) =>
    isEscaped === true ? partsWithEscapes(Buffer.from(text)) : text,
  );
  if (parts.length > 0) addAll(Buffer.from(parts.join('"')));
  if (bytes !== null) {
    // JSON is searched as it was sent, and without its escapes. Only the parts with escapes must be decoded for that.
    addAll(bytes);
    const escaped = partsWithEscapes(bytes);
    const plain = atOnce(unescaped(escaped));
    if (plain !== escaped) addAll(Buffer.from(plain));
  }
  for (const term of termsOfOrigin(source)) add(term);
}

/** Most items have the source of the one before. */
let lastOrigin: { readonly source: string; readonly terms: readonly number[] } | undefined;

function termsOfOrigin(source: string): readonly number[] {
  if (lastOrigin?.source !== source)
    lastOrigin = { source, terms: [termOfOrigin('source', source), termOfOrigin('space', spaceOf(source))] };
  return lastOrigin.terms;
}

export class FilterWriter {
  readonly #blocks: Int32Array[] = [];
  readonly #open = new TermSet();

  add(item: ItemToWrite): void {
    addTermsOf(item, this.#open);
  }

  closeBlock(): void {
    this.#blocks.push(this.#open.takeAll());
  }

  /** Those of all closed blocks, each once. */
  terms(): Int32Array {
    const all = new TermSet();
    for (const terms of this.#blocks) all.addAll(terms);
    const terms = all.takeAll();
    all.free();
    return terms;
  }

  finish(): Buffer {
    const pairs = this.#blocks.reduce((sum, { length }) => sum + length, 0);
    const pages = Math.ceil((pairs * BITS_PER_PAIR) / BITS_PER_PAGE);
    const bytes = Buffer.alloc(pages * PAGE_BYTES);
    for (const [block, terms] of this.#blocks.entries()) addPairs(bytes, pages, block, terms);
    for (let at = 0; at < bytes.length; at += PAGE_BYTES) {
      bytes.writeUInt32LE(checksum(bytes.subarray(at, at + DATA_BYTES)), at + DATA_BYTES);
    }
    return bytes;
  }

  /** The writer cannot be used afterwards. */
  free(): void {
    for (const terms of this.#blocks) free(terms);
    this.#open.free();
  }
}

function addPairs(bytes: Buffer, pages: number, block: number, terms: Int32Array): void {
  for (let i = 0; i < terms.length; i++) {
    const term = terms[i] as number;
    const at = pageOf(term, pages) * PAGE_BYTES;
    const seed = seedOf(term, block);
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = bitOf(seed, probe);
      bytes[at + (bit >> 3)] = (bytes[at + (bit >> 3)] as number) | (1 << (bit & 7));
    }
  }
}

export type FilterPages = { readonly pages: number; readonly read: (page: number) => Promise<Buffer> };

/** Those of these blocks, by their number, that can have all terms of one list. */
export async function blocksWith(lists: TermLists, blocks: readonly number[], filter: FilterPages): Promise<number[]> {
  const pages = new Map<number, Buffer>();
  const possible = new Set<number>();
  for (const terms of lists) {
    let left = blocks.filter((block) => !possible.has(block));
    for (const term of terms) {
      if (left.length === 0) break;
      const number = pageOf(term, filter.pages);
      const page = pages.get(number) ?? (await filter.read(number));
      pages.set(number, page);
      // A damaged page rules out nothing.
      if (isIntact(page)) left = left.filter((block) => hasPair(page, seedOf(term, block)));
    }
    for (const block of left) possible.add(block);
  }
  return blocks.filter((block) => possible.has(block));
}

const isIntact = (page: Buffer): boolean =>
  page.length === PAGE_BYTES && page.readUInt32LE(DATA_BYTES) === checksum(page.subarray(0, DATA_BYTES));

function hasPair(page: Buffer, seed: number): boolean {
  for (let probe = 0; probe < PROBES; probe++) {
    const bit = bitOf(seed, probe);
    if (((page[bit >> 3] as number) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}
