// The check of contents against the JSON Schema of a client.
import { Ajv2020 } from 'ajv/dist/2020.js';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { compileSchema } from '../../../src/features/auth/schema/compile-schema.ts';

const checker = (schema: object) => {
  const check = compileSchema(schema);
  return (value: unknown) =>
    check({ kind: 'json', text: JSON.stringify(value) }).map(({ path, detail }) =>
      `${path.join('|')} ${detail}`.trim(),
    );
};
const times = <T>(length: number, make: (index: number) => T) => Array.from({ length }, (_, index) => make(index));
const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)]);
const TOO_COSTLY = [expect.stringContaining('takes too much work') as unknown];
const DRAFT_7 = 'http://json-schema.org/draft-07/schema#';

test('each violation names its field, and none of its values', () => {
  const check = checker({
    required: ['price', 'constructor'],
    additionalProperties: false,
    properties: { 'a/~b': { items: { enum: ['EUR', { a: 1 }] } }, day: { format: 'date' } },
    'x-owner': 'purchasing',
  });
  expect(check({ prize: 'abc', 'a/~b': [{ a: 1 }, { valueOf: 1 }], day: '2027-02-30' })).toEqual([
    'price is missing',
    'constructor is missing',
    'prize is not a known field',
    'a/~b|1 must be "EUR" or {"a":1}',
    'day must match format "date"',
  ]);
  expect(checker({ items: { type: 'string' } })(times(500, Number))).toHaveLength(20);
});

test('a string content is a string, also if it has JSON', () => {
  const content = { kind: 'string', text: '{"a":1}' } as const;
  expect(compileSchema({ type: 'object' })(content)).toEqual([{ path: [], detail: 'must be object' }]);
  expect(compileSchema({ type: 'string', maxLength: 7 })(content)).toEqual([]);
});

test('every amount in cents is a multiple of 0.01, and no other one', () => {
  const check = checker({ multipleOf: 0.01 });
  fc.assert(
    fc.property(fc.integer({ min: -1e13, max: 1e13 }), (tenthsOfCent) => {
      expect(check(Number(`${tenthsOfCent}e-3`)).length === 0).toBe(tenthsOfCent % 10 === 0);
    }),
    { numRuns: 1_000, examples: [[19_990], [19_991], [0]] },
  );
});

test('the draft decides what a list of schemas is called', () => {
  const tuple = [{ type: 'string' }];
  expect(checker({ $schema: DRAFT_7, items: tuple })([1, 2])).toEqual(['0 must be string']);
  expect(checker({ prefixItems: tuple })([1, 2])).toEqual(['0 must be string']);
});

test('our replacements of keywords decide as those of the library do', () => {
  const leaf = fc.constantFrom<unknown>(0, 1, '1', null, true, 'null', [], {}, [1], { a: 1, b: 2 }, { b: 2, a: 1 });
  const value = fc.oneof(leaf, fc.array(leaf, { maxLength: 3 }));
  const ajv = new Ajv2020({ strict: false });
  fc.assert(
    fc.property(value, fc.array(value, { minLength: 10 }), (one, contents) => {
      for (const schema of [{ const: one }, { enum: [one, 'x'] }, { uniqueItems: true }]) {
        const check = checker(schema);
        for (const content of contents) expect(check(content).length === 0).toBe(ajv.validate(schema, content));
      }
    }),
    { numRuns: 30 },
  );
});

test.each([
  String.raw`^\S+$`,
  String.raw`^[\s.]+$`,
  String.raw`^[^\S\n]`,
  '^.{2}$',
  String.raw`\p{L}\.\d`,
  '^[\\u00e0-\\u00ff]',
])('the pattern %s matches as in JavaScript', (pattern) => {
  const check = checker({ pattern });
  const unit = fc.constantFrom('a', 'ä', '.', '1', ' ', '\u00a0', '\r', '\n', '\u2028', '😀');
  fc.assert(
    fc.property(fc.string({ unit, maxLength: 3 }), (text) => {
      expect(check(text).length === 0).toBe(new RegExp(pattern, 'u').test(text));
    }),
    { numRuns: 500 },
  );
});

test('checks that would take years end', () => {
  expect(checker({ pattern: '^(a+)+$' })(`${'a'.repeat(100)}!`)).toEqual(['must match pattern "^(a+)+$"']);
  const twice = { type: 'array', anyOf: times(2, () => ({ items: { $ref: '#' } })) };
  expect(checker(twice)(nested(60))).toEqual(TOO_COSTLY);
  expect(checker({ $ref: '#a', $defs: { a: { $anchor: 'a', allOf: [{ $ref: '#a' }] } } })(1)).toEqual(TOO_COSTLY);
});

test('checks whose time grows with the square of the content end', () => {
  const $defs = { text: { type: 'string' } };
  const text = { $ref: '#/$defs/text' };
  expect(checker({ $defs, contains: text })(times(20_000, () => 1))).toEqual(TOO_COSTLY);
  const longName = { ['x'.repeat(20_000)]: times(5_000, () => '') };
  expect(checker({ $defs, additionalProperties: { items: text } })(longName)).toEqual(TOO_COSTLY);
});

test('large contents pass ordinary schemas', () => {
  expect(checker({ uniqueItems: true })(times(20_000, (id) => ({ id })))).toEqual([]);
  const codes = times(250, (index) => ({ const: `C${index}` }));
  expect(checker({ items: { oneOf: codes } })(times(500, () => 'C9'))).toEqual([]);
  expect(checker({ items: { pattern: '^.{1,1000}$' } })(times(100, () => 'a'.repeat(1_000)))).toEqual([]);
  expect(checker({ anyOf: [{ type: 'number' }, { items: { $ref: '#' } }] })(nested(90))).toEqual([]);
});

test.each([
  [{ properties: { a: { minimun: 1 } } }, /^#\/properties\/a has the keyword "minimun".*did you mean "minimum"/],
  [{ $schema: DRAFT_7, prefixItems: [{}] }, /"prefixItems", which this draft does not know/],
  [{ type: 'float' }, /^#\/type must be one of .*number/],
  [{ format: 'phone' }, /^#\/format must be one of date/],
  [{ $schema: 'http://json-schema.org/draft-04/schema#' }, /drafts 07/],
  [{ $ref: 'offer.json' }, /"offer.json". No other file or URL is loaded/],
  [{ $ref: '#/x-a', 'x-a': {} }, /has no part for the \$ref/],
  [{ items: { $ref: '#/$defs/a' }, $defs: { a: { not: { $ref: '#/$defs/a' } } } }, /^#\/\$defs\/a refers to itself/],
  [{ $async: true }, /not supported/],
  [{ pattern: '^(?!a)' }, /lookaheads/],
  [{ patternProperties: { '(a)\\1': {} } }, /backreferences/],
  [{ pattern: '(' }, /has the pattern "\("/],
  [{ pattern: 'a[ab]{1000}$' }, /too large/],
  [{ anyOf: times(1_000, () => ({})) }, /more than 1000 subschemas/],
  [{ const: nested(64) }, /more than 64 levels/],
  [{ title: 'a'.repeat(262_144) }, /more than 262144 bytes/],
  [[], /must be an object/],
])('a broken schema is refused with its cause, %#', (schema, cause) => {
  expect(() => compileSchema(schema)).toThrow(cause);
});
