// The client's parsers: the same lines, however the bytes are divided into chunks.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readResult } from '../../../client/batch-results.ts';
import { LineSplitter } from '../../../client/line-splitter.ts';
import { readRetryAfterMs } from '../../../client/retry-after.ts';

/** Cuts a text at these positions, in any order and beyond the end. */
function chunksOf<T extends { length: number; slice: (a: number, b?: number) => T }>(whole: T, cuts: number[]): T[] {
  const offsets = [0, ...cuts.map((cut) => cut % (whole.length + 1)).toSorted((a, b) => a - b), whole.length];
  return offsets.slice(1).map((end, n) => whole.slice(offsets[n] ?? 0, end));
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

test('a failed result with only a status has all fields of a failure', () => {
  expect(readResult({ status: 502 })).toEqual({
    kind: 'failed',
    status: 502,
    code: 'http-502',
    detail: '',
    errors: [],
  });
});
