// The identity of items, and request tokens.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type Content,
  comparedForm,
  contentDiffers,
  identityOf,
  IMPORTED,
  type ItemDetails,
  NO_DETAILS,
  type Original,
} from '../../../src/model/content.ts';
import { itemTokens, requestToken } from '../../../src/model/request-token.ts';

const text = (value: string): Content => ({ kind: 'string', text: value });
const json = (value: string): Content => ({ kind: 'json', text: value });
const idOf = (content: Content, details: ItemDetails = NO_DETAILS, source = 'acme') =>
  identityOf({ content, details }, source).hex;
const differ = (a: Content, b: Content) =>
  contentDiffers({ content: a, details: { dedupKey: 'order 1' } }, { content: b, details: NO_DETAILS });

describe('an item without a deduplication key', () => {
  test('is the same for equal texts and different for all others', () => {
    const texts = fc.string({ unit: 'grapheme' });
    fc.assert(
      fc.property(texts, texts, (a, b) => {
        expect(idOf(text(a)) === idOf(text(b))).toBe(a === b);
      }),
    );
  });

  test.each([
    ['Unicode normal form', text('\u00e9'), text('e\u0301')],
    ['being JSON or its text', json('[1]'), text('[1]')],
    ['a value', json('{"a":1}'), json('{"a":2}')],
    ['64-bit integers that are the same double', json('9007199254740993'), json('9007199254740992')],
    ['white space where there is no canonical form', json('{"a":1,"a":2}'), json('{"a":1, "a":2}')],
    ['the canonical form of a text without one', json('["\\ud800"]'), text('["\\ud800"]')],
  ])('differs by %s', (_name, a, b) => {
    expect(idOf(a)).not.toBe(idOf(b));
    expect(differ(a, b)).toBe(true);
  });

  test('is the same in every spelling of a JSON value, whoever sends it', () => {
    const [a, b] = [json('{"price":19.99,"id":1}'), json(' { "id": 1.0, "price": 19.989999999999998 }')];
    expect(idOf(a, NO_DETAILS, 'acme')).toBe(idOf(b, NO_DETAILS, 'other'));
    expect(differ(a, b)).toBe(false);
    expect(comparedForm(b)).toEqual({ kind: 'json', value: Buffer.from('{"id":1,"price":19.99}') });
    expect(comparedForm(json('{"a":1,"a":2}'))).toEqual({ kind: 'text', value: Buffer.from('{"a":1,"a":2}') });
  });
});

test('a deduplication key is compared with those of its source only, whatever the contents', () => {
  const k = { dedupKey: 'k' };
  expect(idOf(text('a'), k)).toBe(idOf(json('[1]'), k));
  const others = [
    idOf(text('k'), { dedupKey: 'l' }),
    idOf(text('k'), k, 'other'),
    idOf(text('k')),
    idOf(text('acme\nk')),
  ];
  expect(new Set([idOf(text('k'), k), ...others]).size).toBe(5);
});

describe('the request token', () => {
  const source = 'anonymous';
  const key = { source, idempotencyKey: 'k' };

  test('is the same for the same idempotency key of the same source, and for the same attempt', () => {
    expect(requestToken({ ...key, attemptId: '1' })).toEqual(requestToken({ ...key, attemptId: '2' }));
    expect(requestToken({ source, attemptId: '1' })).toEqual(requestToken({ source, attemptId: '1' }));
    const [first, again] = [itemTokens({ ...key, attemptId: '1' }), itemTokens(key)];
    first(1);
    expect(again(7)).toEqual(first(7));
  });

  test('differs by source, kind of id and item, and for each request without an id', () => {
    const [batch, attempt] = [itemTokens(key), itemTokens({ source, attemptId: 'k' })];
    const tokens = [
      requestToken(key),
      requestToken({ ...key, source: 'acme' }),
      requestToken({ source, idempotencyKey: 'l' }),
      requestToken({ source, attemptId: 'k' }),
      ...Array.from({ length: 1_000 }, () => requestToken({ source })),
      itemTokens({ source })(1),
      itemTokens({ source })(1),
      itemTokens({ ...key, source: 'acme' })(1),
      ...[1, 2, 255, 256, 65_536, 2 ** 47].flatMap((number) => [batch(number), attempt(number)]),
    ].map(({ token }) => token);
    expect(new Set(tokens).size).toBe(tokens.length);
    for (const token of tokens) expect(token).toMatch(/^[A-Za-z0-9_-]{16}$/);
  });

  test('says which requests can share it', () => {
    const ids = [{}, { attemptId: 'a' }, { idempotencyKey: 'k' }];
    expect(ids.map((id) => requestToken({ source, ...id }).tokenKind)).toEqual(['random', 'attempt', 'key']);
    expect(ids.map((id) => itemTokens({ source, ...id })(1).tokenKind)).toEqual(['random', 'attempt', 'batch']);
  });
});

test('texts that would be equal as JSON still differ', () => {
  expect([differ(json('{"a":1}'), json('{ "a": 1.0 }')), differ(text('{"a":1}'), text('{ "a": 1 }'))]).toEqual([
    false,
    true,
  ]);
});

const sentWith = (query: string, way?: string): Original => ({
  method: 'POST',
  query,
  headers: {},
  ...(way !== undefined && { proof: { way } }),
});

test.each([
  ['a query in another order does not differ', sentWith('a=1&b=2'), sentWith('b=2&a=1'), undefined],
  ['another query differs', sentWith('a=1'), sentWith('a=2'), true],
  ['the same query does not', sentWith('a=1'), sentWith('a=1'), undefined],
  ['the query of an imported original is unknown', sentWith('a=1'), sentWith('', IMPORTED), undefined],
  ['so is that of an imported duplicate', sentWith('', IMPORTED), sentWith('a=1'), undefined],
  ['and that of an earlier release', sentWith('a=1'), undefined, undefined],
])('of a webhook without a key, %s', (_name, sent, saved, expected) => {
  const item = { content: text('paid'), details: NO_DETAILS };
  expect(contentDiffers({ ...item, original: sent }, { ...item, ...(saved && { original: saved }) })).toBe(expected);
});

test('the item of a client has no query that could differ from that of a saved webhook', () => {
  const item = { content: text('paid'), details: NO_DETAILS };
  expect(contentDiffers(item, { ...item, original: sentWith('a=1') })).toBeUndefined();
});
