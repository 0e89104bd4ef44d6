// Parsing of item ids and cursors: only valid ones are accepted.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EncodedContent } from '../../../src/model/content.ts';
import { itemAt, itemBytes, itemJson, onOneLine, withoutOrigin } from '../../../src/model/item.ts';
import { decodeCursor, encodeCursor, MAX_CURSOR_LENGTH } from '../../../src/model/list-cursor.ts';
import { comparePositions, formatItemId, parseItemId } from '../../../src/model/log-id.ts';
import type { ListCursor } from '../../../src/model/ports.ts';
import { newItem } from '../../support/new-item.ts';

const position = fc.record({
  ms: fc.nat({ max: 8_000_000_000_000 }),
  seq: fc.nat({ max: 1_000_000 }),
  partition: fc.nat({ max: 255 }),
});

test('an id is parsed to the position that it was made from', () => {
  fc.assert(
    fc.property(position, (at) => {
      expect(parseItemId(formatItemId(at))).toEqual(at);
    }),
  );
});

test.each([
  '01-0-0',
  '1-00-0',
  '1-0-07',
  'x1-0-0',
  '1-0-0x',
  '1-0',
  '1-0-10000',
  '9007199254740993-0-0',
  '1-9007199254740993-0',
])('%s is no id', (id) => expect(parseItemId(id)).toBeNull());

test('an id has the time of creation, and orders by it, then by sequence and partition', () => {
  const item = itemAt({ ms: 1_763_712_000_000, seq: 0, partition: 7 }, newItem('x'), 'acme');
  expect(item).toMatchObject({ id: '1763712000000-0-7', source: 'acme', createdAt: '2025-11-21T08:00:00.000Z' });
  const ids = ['2-0-0', '1-0-1', '1-1-0', '1-0-0'].map((id) => parseItemId(id)!);
  expect(ids.toSorted(comparePositions).map(formatItemId)).toEqual(['1-0-0', '1-0-1', '1-1-0', '2-0-0']);
});

describe('a cursor', () => {
  const stream = fc.record({ ms: fc.nat({ max: 8_000_000_000_000 }), seq: fc.nat({ max: 1_000_000 }) });
  const cursor: fc.Arbitrary<ListCursor> = fc.record({
    order: fc.constantFrom('asc' as const, 'desc' as const),
    positions: fc.array(fc.option(stream), { minLength: 1, maxLength: 256 }),
  });

  test('is parsed to what it was made from, and has a limited length and URL-safe characters', () => {
    fc.assert(
      fc.property(cursor, (value) => {
        const text = encodeCursor(value);
        expect(text).toMatch(/^[A-Za-z0-9_-]+$/);
        expect(text.length).toBeLessThanOrEqual(MAX_CURSOR_LENGTH);
        expect(decodeCursor(text, value.positions.length)).toEqual(value);
        expect(decodeCursor(text, value.positions.length + 1)).toBeNull();
      }),
    );
  });

  test('has exactly one valid form', () => {
    const plain = 'a x1~0.0 a1~ a1~0.0~0.0 a1~2.0 a1~0.-1 a1~0 a01~0.0 a1~0.0+ aNaN~0.x'.split(' ');
    const similar = fc.constantFrom(...plain).map((text) => Buffer.from(text).toString('base64url'));
    fc.assert(
      fc.property(fc.oneof(fc.string(), similar), (text) => {
        const value = decodeCursor(text, 1);
        expect(value === null || encodeCursor(value) === text).toBe(true);
      }),
    );
    expect(decodeCursor(Buffer.from('a1~2.0').toString('base64url'), 1)).toBeNull();
  });
});

test('JSON on one line has the same value, and no character at which a client could split it', () => {
  const json = '{\r\n"a\u2028":"\u0085\u2029ä"}';
  const line = onOneLine(json);
  expect(JSON.parse(line)).toEqual(JSON.parse(json));
  expect(line).toBe('{ "a\\u2028":"\\u0085\\u2029ä"}');
});

test.each(['\r', '\n', '\u0085', '\u2028', '\u2029'])('%j alone is also taken out of a line', (char) => {
  expect(onOneLine(char < ' ' ? `[1,${char}2]` : `"${char}"`)).not.toContain(char);
});

const AT = { ms: 1, seq: 0, partition: 0 };

test.each(['json', 'string'] as const)('an item with bytes of the kind %s has the same JSON in bytes', (kind) => {
  const content = new EncodedContent(kind, Buffer.from('{"für":"März"}'));
  const item = itemAt(AT, { content, details: { dedupKey: 'Köln 17 €' } }, 'acme/shop');
  expect(itemBytes(item).toString()).toBe(itemJson(item));
  expect(JSON.parse(itemJson(item))).toMatchObject({ source: 'shop', dedupKey: 'Köln 17 €' });
});

test.each([{}, { dedupKey: 'order 17' }])('without its origin, an item has only its content and %j', (kept) => {
  const headers = { 'x-topic': 'paid' };
  const original = { method: 'POST', query: 'shop=7', headers };
  const item = itemAt(AT, { ...newItem('paid'), details: { ...kept, headers }, original }, 'shop');
  expect(withoutOrigin(item)).toEqual(itemAt(AT, { ...newItem('paid'), details: kept }, '*'));
});

test('`createdAt` is the time of the id, whichever item was made before', () => {
  fc.assert(
    fc.property(position, fc.array(fc.nat(2_000)), (at, offsets) => {
      for (const ms of offsets.map((offset) => at.ms + offset))
        expect(itemAt({ ...at, ms }, newItem('a'), 'shop').createdAt).toBe(new Date(ms).toISOString());
    }),
  );
});
