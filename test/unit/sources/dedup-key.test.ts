// Deduplication keys of sources: from a rule, or from the body without its ignored fields.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Body } from '../../../src/model/body/body.ts';
import { pathOf } from '../../../src/model/json/json-pointer.ts';
import { keyAt, keyOfRest, keyPart } from '../../../src/features/sources/dedup-key.ts';
import { anyCharacter } from '../../support/any-character.ts';

const key = (rules: readonly string[], json: string | null, headers: Record<string, string> = {}) =>
  keyAt(
    rules.map((rule) => keyPart(rule) ?? expect.fail(rule)),
    { headers, id: 'd1', query: 'order=a+b' },
    Body.ofRequest(Buffer.from(json ?? ''), ''),
  );
const idOf = (json: string) => key(['body:/id'], json);

test.each([
  ['a text', '{"id":"evt_1"}', 'evt_1'],
  ['a text with escapes', '{"\\u0069d":"\\u00e4\\n"}', 'ä\n'],
  ['a number', '{"id":1.70e1}', '17'],
  ['a 64-bit id', '{"id":9007199254740993}', '9007199254740993'],
  ['a 64-bit id that ends with zeros', '{"id":-9007199254740993000}', '-9007199254740993000'],
  ['a truth value', '{"id":false}', 'false'],
  ['the last one of two', '{"id":"a", "id":"b"}', 'b'],
])('the key of a field that is %s', (_name, json, expected) => expect(idOf(json)).toBe(expected));

test.each(['{"ID":"a"}', '{"id":null}', '{"id":""}', '{"id":{"a":1}}', '{"id": [1]}', '["id","a"]', '"id"', null])(
  'there is no key in %s',
  (json) => expect(key(['body:/id'], json)).toBe(null),
);

test('a rule can select fields of objects and arrays, and needs all of them', () => {
  const json = ' {"order": {"id": 7, "lines": [{"sku":"a"}, {"sku":"b"}]}, "a/b": {"~": "c"}}';
  expect(key(['body:/order/lines/1/sku'], json)).toBe('b');
  expect(key(['body:/a~1b/~0'], json)).toBe('c');
  expect(key(['header:X-Id'], null, { 'x-id': 'd' })).toBe('d');
  expect(key(['body:/order/id', 'header:x-id'], json, { 'x-id': 'd' })).toBe('["7","d"]');
  expect(key(['body:/order/id', 'header:x-id'], json)).toBeNull();
  expect([key(['query:order'], null), key(['query:other'], null)]).toEqual(['a b', null]);
  expect(key(['body'], '{"a": 1}')).toBe(key(['body'], '{"a":1.0}'));
  expect(key(['body'], 'a')).not.toBe(key(['body'], 'b'));
  expect(key(['delivery'], null)).toBe('d1');
});

test('keys are equal only for equal values, even if they are long, malformed or look like a digest', () => {
  const spellings = fc.oneof(
    fc.string({ unit: anyCharacter, maxLength: 400 }),
    fc.constantFrom('\ud800', '\ud801', '\ufffd', 'x'.repeat(255), 'x'.repeat(256), 'x'.repeat(257)),
  );
  fc.assert(
    fc.property(spellings, spellings, (a, b) => {
      fc.pre(a !== '' && b !== '');
      const [one, other] = [a, b].map((id) => idOf(JSON.stringify({ id })));
      expect(one === other).toBe(a === b);
      expect(one?.length).toBeLessThanOrEqual(255);
      // A key that looks like the digest of another key does not match it.
      expect(idOf(JSON.stringify({ id: one })) === one).toBe(one === a);
    }),
  );
});

test.each([
  ['255 characters', 'x'.repeat(255), true],
  ['256 characters', 'x'.repeat(256), false],
  ['the form of a digest', 'sha256:1', false],
])('a key with %s is replaced by its digest only if it must be', (_name, id, isPlain) => {
  expect(idOf(JSON.stringify({ id })) === id).toBe(isPlain);
});

test('as a key, a body that is no JSON counts with all its spaces and commas', () => {
  const texts = ['paid 17', 'paid  17', 'paid, 17', 'paid 18'];
  expect(new Set(texts.map((text) => key(['body'], text))).size).toBe(4);
});

const rest = (json: string, ...pointers: string[]) =>
  keyOfRest(
    json,
    pointers.map((pointer) => pathOf(pointer) ?? expect.fail(pointer)),
  );

const others = (body: object) => sorted(JSON.parse(JSON.stringify({ ...body, sentAt: 0 })));

describe('a body without some of its fields', () => {
  test('is the same whatever their values, and without them', () => {
    const first = rest('{"a":1,"sentAt":"12:00","meta":{"attempt":1,"b":2}}', '/sentAt', '/meta/attempt');
    expect(first).toMatch(/^sha256:[0-9a-f]{64}$/);
    expect(rest('{"meta": {"b":2.0, "attempt":{"n":[2]}}, "a":1}', '/sentAt', '/meta/attempt')).toBe(first);
    expect(rest('{"a":1,"meta":{"b":2}}', '/sentAt')).toBe(first);
    expect(rest('[{"t":1,"a":1},{"t":2}]', '/0/t')).toBe(rest('[{"a":1},{"t":2}]', '/0/t'));
    expect(rest('[{"t":1,"*":1},{"t":2}]', '/*/t')).toBe(rest('[{"t":3,"*":1},{}]', '/*/t'));
    expect(rest('{"a":1,"*":1}', '/*')).toBe(rest('{"a":1}', '/*'));
    expect(rest('"text"', '/sentAt')).not.toBeNull();
  });

  test('lacks each of several fields of one object', () => {
    const ignored = ['/meta/attempt', '/meta/sentAt'];
    expect(rest('{"meta":{"attempt":1,"sentAt":2,"id":3}}', ...ignored)).toBe(rest('{"meta":{"id":3}}'));
  });

  test('keeps a text where the path expects an object', () => {
    expect(rest('{"meta":"a"}', '/meta/attempt')).toBe(rest('{"meta":"a"}'));
  });

  test('has no key when it has no canonical form', () => {
    expect(rest('{"a":1,"a":2,"sentAt":1}', '/sentAt')).toBeNull();
  });

  test('differs if anything else differs', () => {
    const value = fc.dictionary(fc.constantFrom('a', 'b', 'sentAt', '__proto__'), fc.jsonValue({ maxDepth: 2 }));
    fc.assert(
      fc.property(value, value, (a, b) => {
        const [one, other] = [a, b].map((body) => rest(JSON.stringify(body), '/sentAt'));
        expect(one === other).toBe(JSON.stringify(others(a)) === JSON.stringify(others(b)));
      }),
    );
  });
});

/** The same value with the fields of all objects in order. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return fields.map(([name, field]) => [name, sorted(field)]);
}
