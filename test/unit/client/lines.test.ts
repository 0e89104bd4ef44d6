// The client's parsers: the same lines and events, however the bytes are divided into chunks.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readResult } from '../../../client/batch-results.ts';
import { MAX_EVENT_LENGTH } from '../../../client/limits.ts';
import { LineSplitter } from '../../../client/line-splitter.ts';
import { readRetryAfterMs } from '../../../client/retry-after.ts';
import { SseParser } from '../../../client/sse-parser.ts';

/** Cuts a text at these positions, in any order and beyond the end. */
function chunksOf<T extends { length: number; slice: (a: number, b?: number) => T }>(whole: T, cuts: number[]): T[] {
  const places = [0, ...cuts.map((cut) => cut % (whole.length + 1)).toSorted((a, b) => a - b), whole.length];
  return places.slice(1).map((end, n) => whole.slice(places[n] ?? 0, end));
}
const cuts = fc.array(fc.nat(10_000), { maxLength: 20 });

test('any chunks give the same lines; those over the limit keep their beginning', () => {
  const text = fc.string({ unit: fc.constantFrom('a', '\n', '\r', 'é', '{'), maxLength: 200 });
  fc.assert(
    fc.property(text, cuts, fc.integer({ min: 1, max: 100 }), (lines, at, maxBytes) => {
      const splitter = new LineSplitter(maxBytes);
      const found = chunksOf(Buffer.from(lines), at).flatMap((chunk) => splitter.push(chunk));
      const last = splitter.end();
      if (last !== null) found.push(last);
      const expected = lines.split('\n').map((line) => Buffer.from(line));
      if (expected.at(-1)?.length === 0) expected.pop();
      expect(found.map(({ bytes }) => Buffer.from(bytes))).toEqual(expected.map((line) => line.subarray(0, maxBytes)));
      expect(found.map(({ isTooLong }) => isTooLong)).toEqual(expected.map(({ length }) => length > maxBytes));
    }),
  );
});

test('any chunks and any line ends give the same events', () => {
  const stream =
    '\u{feff}retry: 1500\n\n: beat\n\nid: c1\nevent: item\ndata: {"a":1}\n\nid: c2\ndata\ndata: x\n\nid: c3\n\n';
  fc.assert(
    fc.property(cuts, fc.constantFrom('\n', '\r', '\r\n'), (at, end) => {
      const parser = new SseParser();
      // The last chunk begins an event that does not end.
      const chunks = [...chunksOf(stream.replaceAll('\n', end), at), `id: c4${end}data: x${end}`];
      expect(chunks.flatMap((chunk) => parser.push(chunk))).toEqual([
        { type: 'item', data: '{"a":1}', lastEventId: 'c1' },
        { type: 'message', data: '\nx', lastEventId: 'c2' },
      ]);
      expect([parser.retryMs, parser.lastEventId]).toEqual([1_500, 'c3']);
    }),
  );
});

test('an endless event is rejected', () => {
  expect(() => new SseParser().push('data: '.padEnd(MAX_EVENT_LENGTH + 1))).toThrow(RangeError);
});

test('the limit is for all lines of one event, and not for the whole stream', () => {
  const half = `data: ${'x'.repeat(MAX_EVENT_LENGTH / 2)}\n`;
  const parser = new SseParser();
  expect([`${half}\n`, half, half].map((text) => parser.push(text).length)).toEqual([1, 0, 0]);
  expect(() => parser.push('data: x\n')).toThrow(RangeError);
});

test('an id with a zero byte and a number in an unknown field are ignored', () => {
  const parser = new SseParser();
  parser.push('id: c1\nid: c\u00002\nage: 7\n\n');
  expect([parser.lastEventId, parser.retryMs]).toEqual(['c1', null]);
});

test.each<[string | null, number | null]>([
  [null, null],
  ['', null],
  ['3', 3_000],
  ['0', 0],
  ['soon', null],
  ['-1', null],
  ['Fri, 21 Nov 2025 08:00:05 GMT', 5_000],
  ['Friday, 21-Nov-25 08:00:05 GMT', 5_000],
  ['Fri, 21 Nov 2025 07:00:00 GMT', 0],
])('Retry-After: %s', (header, expected) => {
  expect(readRetryAfterMs(header, Date.parse('2025-11-21T08:00:00Z'))).toBe(expected);
});

test('anything but a result is an error', () => {
  for (const wire of [null, {}, { status: 201 }, 'x']) expect(() => readResult(wire)).toThrow('invalid response');
});

test('a failed result with only a status has all members of a failure', () => {
  expect(readResult({ status: 502 })).toEqual({
    kind: 'failed',
    status: 502,
    code: 'http-502',
    detail: '',
    errors: [],
  });
});
