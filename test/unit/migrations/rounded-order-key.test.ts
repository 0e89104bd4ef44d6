// The order key that release 0.3.0 gave to an item.
import { hash } from 'node:crypto';
import { expect, test } from 'vitest';
import { roundedOrderKeyOf } from '../../../src/migrations/rounded-order-key.ts';

const keyOf = (id: string, path = '/id'): string =>
  roundedOrderKeyOf(path, { content: { kind: 'json', text: `{"id":${id}}` }, details: { headers: { 'x-id': id } } });

test('there is none for a header, and for what is neither a text nor a number', () => {
  expect([keyOf('17', 'header:x-id'), keyOf('true'), keyOf('{}'), keyOf('[17]')]).toEqual(['', '', '', '']);
});

// The results of string.format('%.17g', …) in the Lua of Redis.
test.each([
  ['17', '17'],
  ['0', '0'],
  ['1000', '1000'],
  ['-0.1', '-0.10000000000000001'],
  ['0.0001', '0.0001'],
  ['1e16', '10000000000000000'],
  ['1e17', '1e+17'],
  ['0.00001', '1.0000000000000001e-05'],
  ['9007199254740993', '9007199254740992'],
  ['1234567890123456789', '1.2345678901234568e+18'],
  ['1e20', '1e+20'],
  ['"a"', 'a'],
])('that of %s is made from %s', (id, written) => {
  expect(keyOf(id)).toBe(hash('sha1', written).slice(0, 16));
});
