// The canonical form of JSON texts: one for each value, different for different values.
import canonicalize from 'canonicalize';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { canonicalJson } from '../../../src/model/json/canonical-json.ts';
import { canonicalNumber } from '../../../src/model/json/canonical-number.ts';
import { choices, jsonValues, spell } from '../../support/json-spelling.ts';

test('a JSON value has the form of RFC 8785, however it is spelled', () => {
  fc.assert(
    fc.property(jsonValues, choices, (value, choose) => {
      expect(canonicalJson(spell(value, choose))).toBe(canonicalize(value));
    }),
  );
});

// RFC 8785, sections 3.2.2 and 3.2.3.
test.each([
  [
    '[333333333.33333331, 1E30, 4.50, 2e-3, 0.000000000000000000000000001]',
    '[333333333.3333333,1e+30,4.5,0.002,1e-27]',
  ],
  ['{"\u20ac":1,"\\r":2,"\ufb33":3,"1":4,"\ud83d\ude00":5}', '{"\\r":2,"1":4,"\u20ac":1,"\u{1f600}":5,"\ufb33":3}'],
  ['"\\u20ac$\\u000F\\u000aA\'\\u0042\\u0022\\u005c\\\\\\"\\/"', '"\u20ac$\\u000f\\nA\'B\\"\\\\\\\\\\"/"'],
  ['{"\ue000":1,"\u{1f600}":2}', '{"\u{1f600}":2,"\ue000":1}'],
  [' -0.0 ', '0'],
  ['10e123456789012345', '1e123456789012346'],
  // Longer than it was written, and names of which one begins with the other.
  ['[1e20,1e20,"end"]', '[100000000000000000000,100000000000000000000,"end"]'],
  ['{"a b":1,"a":2,"a!":-0,"":1234567890123456789}', '{"":1234567890123456789e0,"a":2,"a b":1,"a!":0}'],
])('%j has the form %j', (text, canonical) => expect(canonicalJson(text)).toBe(canonical));

test.each([
  ['a name twice', '{"a":1,"b":2,"a":1}'],
  ['a name twice in two spellings', '[{"a\\/b":1,"\\u0061/b":2}]'],
  ['a lone surrogate', '["\\ud800"]'],
  ['a lone surrogate in a name', '{"\\udc00":1}'],
  ['a number that cannot be compared', '1e99999999999999999999'],
])('there is none with %s', (_name, text) => expect(canonicalJson(text)).toBeNull());

test('a value can be nested as deep as a body allows', () => {
  const deep = '['.repeat(500_000) + ']'.repeat(500_000);
  expect(canonicalJson(deep)).toBe(deep);
});

describe('a number', () => {
  test('that is a short decimal gets the form of the general rule', () => {
    const decimals = fc.stringMatching(
      /^-?(0|[1-9][09]{0,16}|[1-9]\d{0,8})(\.0{0,8}\d{0,12}0{1,4}|\.0{0,8}\d{1,12})?$/,
    );
    fc.assert(
      fc.property(fc.array(decimals, { minLength: 10 }), (numbers) => {
        expect(canonicalJson(`[${numbers.join()}]`)).toBe(`[${numbers.map(canonicalNumber).join()}]`);
        expect(canonicalJson(numbers[0]!)).toBe(canonicalNumber(numbers[0]!));
      }),
      { numRuns: 500 },
    );
  });

  test.each([
    // What BigDecimal(19.99) of Java writes.
    ['19.989999999999998436805981327779591083526611328125', '19.99'],
    ['31181.1407470703120', '31181.140747070312'],
    ['1.7976931348623157e308', '1.7976931348623157e+308'],
    ['9007199254740992', '9007199254740992'],
    ['1000000000000000000000', '1e+21'],
    ['4.9E-324', '5e-324'],
    ['0e99999999999999999999', '0'],
  ])('%s that a double holds is written as %s', (source, canonical) => expect(canonicalJson(source)).toBe(canonical));

  test.each([
    ['18446744073709551616', '18446744073709552000'],
    ['0.1000000000000000055', '0.1'],
    ['0.100000000000000006', '0.1'],
    ['1.0000000000000001', '1'],
    ['9.100000000000001', '9.100000000000002'],
    ['123456789012345.68', '123456789012345.69'],
    ['1e400', '2e400'],
    ['1e-400', '0'],
  ])('%s differs from %s', (a, b) => expect(canonicalJson(a)).not.toBe(canonicalJson(b)));

  test('different integers have different forms, and each integer has one', () => {
    const integers = fc.oneof(
      fc.bigInt({ min: -(2n ** 70n), max: 2n ** 70n }),
      fc.bigInt({ min: 2n ** 53n - 4n, max: 2n ** 53n + 9n }),
    );
    fc.assert(
      fc.property(integers, integers, fc.nat(3), (a, b, zeros) => {
        expect(canonicalJson(`${a}`) === canonicalJson(`${b}`)).toBe(a === b);
        expect(canonicalJson(`${a}${'0'.repeat(zeros)}e-${zeros}`)).toBe(canonicalJson(`${a}`));
      }),
      { numRuns: 1_000 },
    );
  });

  test('is the same for any number of digits that identify a double', () => {
    const doubles = fc.double({ noNaN: true, noDefaultInfinity: true, min: 1e-300, max: 1e15 });
    fc.assert(
      fc.property(doubles, (double) => {
        fc.pre(!Number.isInteger(double));
        expect(canonicalJson(double.toPrecision(17))).toBe(canonicalJson(String(double)));
      }),
    );
  });
});

test.each(['12345678901234567891', '1e400', '1e-400', '0.12345678901234567891'])(
  '%s differs from its negative',
  (number) => {
    expect(canonicalJson(`-${number}`)).toBe(`-${canonicalJson(number)}`);
  },
);
