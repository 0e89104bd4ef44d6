// Files keep their filters for ever. If this fails, searches would miss items in them: undo the change, or raise TERMS_VERSION.
import { hash } from 'node:crypto';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { addTermsOf, FilterWriter } from '../../../src/features/archive/format/search-filter.ts';
import { searchedTexts } from '../../../src/features/search/searched-texts.ts';
import { findTerms, TERMS_VERSION, type TermSink } from '../../../src/features/search/terms.ts';
import { atOnce } from '../../../src/features/search/work.ts';
import { event } from '../../../stack/events.ts';
import { anyCharacter } from '../../support/any-character.ts';
import * as reference from '../../support/reference-terms.ts';

test('the same items give the same filter', () => {
  const writer = new FilterWriter();
  const key = { partition: 0, id: '1-0', digest: '', token: '' };
  const content = String.raw`{"a":"INV-0004711","b":"x\nK7Q2XZ9","c":"evt_3AbCdEfGhIjKlMnOp","d":"%3112345 &#50;2345"}`;
  writer.add({ ...key, source: 'acme/shop', kind: 'json', content, details: '{"dedupKey":"k-55555"}', original: null });
  writer.closeBlock();
  const original = '{"path":"/%366666","query":"n=%377777","headers":{"x-id":"88888"},"around":["","99999"]}';
  writer.add({ ...key, source: 'form', kind: 'string', content: 'a=ab12cd+1234', details: null, original });
  writer.closeBlock();
  expect([TERMS_VERSION, hash('sha256', writer.finish()).slice(0, 16)]).toEqual([2, 'ef440989dc57e94b']);
});

function foundBy(find: (sink: TermSink) => unknown): string[] {
  const found: string[] = [];
  find((...term) => found.push(term.join(' ')));
  return found.toSorted();
}
const withoutOffsets = (found: string[]) => found.map((term) => term.split(' ', 2).join(' ')).toSorted();

test('a text has the terms of the reference, at the same offsets, and so have its bytes', () => {
  const pieces = fc.oneof(
    fc.constantFrom(...'(0) ( ) 0 007 , . / - – \u00a0 \u2009 ’ é 😀 " _ Z'.split(' '), ' '),
    fc.stringMatching(/^\d{1,9}$/),
    fc.stringMatching(/^[a-zA-Z]{1,14}$/),
    anyCharacter,
  );
  const texts = fc.oneof(
    { weight: 100, arbitrary: fc.array(pieces, { maxLength: 40, size: 'max' }).map((all) => all.join('')) },
    {
      weight: 10,
      arbitrary: fc.tuple(pieces, pieces, fc.nat(30)).map(([a, b, times]) => `${a}12345${b}`.repeat(times)),
    },
    { weight: 1, arbitrary: fc.nat(1_000).map((n) => event(n).body) },
  );
  fc.assert(
    fc.property(texts, fc.constantFrom(0, 3, Infinity), (text, most) => {
      const expected = foundBy((sink) => [
        reference.findTerms(text, sink),
        reference.findGroupedTerms(text, sink, most),
      ]);
      expect(foundBy((sink) => findTerms(text, sink, most))).toEqual(expected);
      const inBytes = foundBy((sink) => findTerms(Buffer.from(text), sink, most));
      expect(withoutOffsets(inBytes)).toEqual(withoutOffsets(expected));
    }),
    { seed: 1, numRuns: 2_000 },
  );
});

test('an item has each term of its text, as it was sent and without its escapes', () => {
  const pieces = fc.constantFrom(
    '"',
    '\\',
    'n',
    'u0031',
    '%',
    '%25',
    '31',
    '&#50;',
    '+',
    ' ',
    '.',
    '4711',
    'abc',
    '(0)',
    '€',
    'é',
  );
  const texts = fc.array(pieces, { maxLength: 30, size: 'max' }).map((all) => all.join(''));
  fc.assert(
    fc.property(texts, fc.constantFrom('json', 'string'), (text, kind) => {
      const key = { partition: 0, id: '1-0', digest: '', token: '', source: 'shop' };
      const terms = new Set<number>();
      addTermsOf({ ...key, kind, content: Buffer.from(text), details: null, original: null }, terms);
      for (const searched of atOnce(searchedTexts({ content: { kind, text }, details: {} })))
        findTerms(searched.text, (term) => expect(terms).toContain(term));
    }),
    { numRuns: 2_000 },
  );
});

test.each([
  ['123 000123 ab1cd abcdefghijk', []],
  ['1234 0001234', ['number 1234', 'number 0001234']],
  ['so4711x', ['number 4711']],
  ['ab1cde a12b34 abcdefghij1', ['code ab1cde', 'code a12b34', 'code abcdefghij1']],
  ['abcdefghijkl', ['piece abcdefghijkl']],
  ['abcdefghijk1', ['piece abcdefghijk1']],
  ['123456789012', ['number 123456789012']],
  ['ü1234ü', ['number 1234']],
])('the terms of "%s" are %j', (text, expected) => {
  const found: string[] = [];
  findTerms(text, (_term, kind, start, end) => kind !== 'grouped' && found.push(`${kind} ${text.slice(start, end)}`));
  expect(found).toEqual(expected);
});

test.each([
  ['4711 and 4.71, 1', []],
  ['47.11', ['47.11']],
  ['+49 (0) 151 555', ['49 (0) 151', '49 (0) 151 555', '151 555']],
  ['1 '.repeat(13), []],
])('the grouped terms of "%s" are %j', (text, expected) => {
  const found: string[] = [];
  findTerms(text, (_term, kind, start, end) => kind === 'grouped' && found.push(text.slice(start, end)));
  expect(found).toEqual(expected);
});
