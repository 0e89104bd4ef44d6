// The rows of the filter builder mean the same as the filter that they come from.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  keyPartOf,
  fieldPathOf,
  fieldPathsIn,
  type Row,
  rowsOf,
  whereOf,
} from '../../../console/src/setup/conditions.ts';
import { inWordsOfForm } from '../../../console/src/setup/labels.ts';
import { warningsOf } from '../../../src/features/delivery/filter-warnings.ts';
import { meets, where } from '../../../src/features/delivery/item-filter.ts';

const value = fc.constantFrom('a', 'a.b', 'a,b', ' a', '', '17', 17, 2.5, true);
const oneOrMore = <T>(one: fc.Arbitrary<T>) => fc.oneof(one, fc.array(one, { minLength: 1, maxLength: 3 }));
const prefix = oneOrMore(fc.constantFrom('a', 'a,'));
const operators = fc
  .record(
    {
      prefix,
      contains: prefix,
      not: oneOrMore(fc.oneof(value, fc.record({ prefix }))),
      exists: fc.boolean(),
      gt: fc.constantFrom(2, '16'),
      lte: fc.constantFrom(17, 3),
    },
    { requiredKeys: [] },
  )
  .filter((one) => Object.keys(one).length > 0);
const filter = fc.dictionary(fc.constantFrom('/x', '/y'), oneOrMore(fc.oneof(value, operators)));
const content = fc.record({ x: value, y: oneOrMore(value) }, { requiredKeys: [] });

test('a filter takes the same events after it has been in the form', () => {
  fc.assert(
    fc.property(filter, fc.array(content, { minLength: 10 }), (given, contents) => {
      const { where: written, mistakes } = whereOf(rowsOf(given));
      expect(mistakes.join('')).toBe('');
      const items = contents.map(
        (one) => ({ content: { kind: 'json', text: JSON.stringify(one) }, details: {} }) as const,
      );
      const takenBy = (one: unknown) => items.map((item) => meets(where.parse(one), item));
      expect(takenBy(written)).toEqual(takenBy(given));
    }),
    { numRuns: 500 },
  );
});

test('a condition on the object of a version stays the only one about it when another is added', () => {
  const before = { versionOf: { prefix: 'eu-' }, versionNumber: { gt: 1 } };
  const rows: Row[] = [...rowsOf(before), { fieldPath: 'type', test: 'is', text: 'price' }];
  expect(whereOf(rows, before).where).toEqual({ ...before, '/type': 'price' });
});

test('two rows about one field path are joined, or else the second is a mistake', () => {
  const rows: Row[] = [
    { fieldPath: '/total', test: 'gte', text: '100' },
    { fieldPath: '/total', test: 'lt', text: '1000' },
    { fieldPath: '/type', test: 'is', text: 'paid, voided' },
    { fieldPath: '/type', test: 'is', text: 'created' },
    { fieldPath: '/id', test: 'json', text: '[820982911946154502' },
    { fieldPath: '/note', test: 'is', text: ' ' },
  ];
  expect(whereOf(rows)).toEqual({
    where: { '/total': { gte: '100', lt: '1000' }, '/type': ['paid', 'voided'] },
    mistakes: ['', '', '', ...['already', 'JSON', 'Complete'].map((text): unknown => expect.stringContaining(text))],
  });
});

test('suggests the field paths of an event that have a value', () => {
  expect(fieldPathsIn({ data: { lines: [{ 'a/b': 1 }], none: null }, type: 'paid' }, { 'x-topic': 'orders' })).toEqual([
    'header:x-topic',
    '/type',
    '/data/lines/*/a~1b',
  ]);
});

test.each([
  ['type', '/type', 'body:/type'],
  ['data.object.amount', '/data/object/amount', 'body:/data/object/amount'],
  ['$.lines[0].sku', '/lines/0/sku', 'body:/lines/0/sku'],
  ['.lines[*].a~b', '/lines/*/a~0b', 'body:/lines/*/a~0b'],
  ['/a.b', '/a.b', 'body:/a.b'],
  ['header:x.y', 'header:x.y', 'header:x.y'],
  ['X-Event-Id', '/X-Event-Id', 'header:x-event-id'],
  ['event-id', '/event-id', 'body:/event-id'],
  ['path', 'path', 'path'],
  ['versionOf', 'versionOf', 'body:/versionOf'],
  ['versionNumber', 'versionNumber', 'body:/versionNumber'],
  ['delivery', '/delivery', 'delivery'],
])('%s is the field path %s, and %s in a deduplication key', (typed, fieldPath, keyPart) => {
  expect([fieldPathOf(typed), keyPartOf(typed)]).toEqual([fieldPath, keyPart]);
});

test('the advice for a * names the choice in the form', () => {
  const [warning = ''] = warningsOf({ where: where.parse({ '/type': 'payment_intent.*' }) }, []);
  expect(inWordsOfForm(warning)).toMatch(/choose “begins with”, and leave out the \*$/);
});
