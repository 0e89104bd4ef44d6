// Examples of JSON that is easy to misread without parsing it. test/unit/http/items/body-scan.test.ts has random ones.
import { expect, test } from 'vitest';
import { hasMoreValues, partsOf } from '../../../src/model/json/json-scan.ts';

test.each([
  ['1', 1],
  ['[1,2,3]', 4],
  ['{"a":{"b":[1]}}', 4],
  ['{"content":"a, b, [c], {d}"}', 2],
  [String.raw`["\",\",\"",1]`, 3],
  [String.raw`["\\",1,2]`, 4],
])('%s has %i values', (text, values) => {
  expect(hasMoreValues(text, values)).toBe(false);
  expect(hasMoreValues(text, values - 1)).toBe(values > 1);
});

test('a text is counted from its beginning, also after one with too many values', () => {
  expect([hasMoreValues(`[${' '.repeat(100)}1,2,3]`, 2), hasMoreValues('[1,2,3]', 2)]).toEqual([true, true]);
});

test.each([
  ['{ "a"  :  1  ,\r\n\t"b" : true }', { a: '1', b: 'true' }],
  ['{"a":["]}",{"b":"{["}],"c":null}', { a: '["]}",{"b":"{["}]', c: 'null' }],
  [String.raw`{"a\\":"\\","\u0062":"\\\"","":""}`, { 'a\\': String.raw`"\\"`, b: String.raw`"\\\""`, '': '""' }],
  [' [-1e+2,[],0]', { 0: '-1e+2', 1: '[]', 2: '0' }],
  ['{ }', {}],
])('%j has the parts %j', (text, expected) => {
  const parts = partsOf(text).map(({ name, start, end }, index) => [name ?? index, text.slice(start, end)]);
  expect(Object.fromEntries(parts)).toEqual(expected);
});
