// The scaling benchmark must not report a rate that only a filling Redis has carried.
import { expect, test } from 'vitest';
import { trendOf } from '../../../bench/scaling/level.ts';

const MB = 1e6;

test.each([
  ['both go up and down', (i: number) => [(30 + (i % 5) * 4) * MB, 5 + (i % 7) * 3], true],
  ['the lag has a late peak and returns', (i: number) => [30 * MB, i > 75 && i < 97 ? 3 * (i - 73) : 8], true],
  ['only the index grows', (i: number) => [(30 + i * 0.12) * MB, 10], true],
  ['contents pile up', (i: number) => [(30 + i * 0.3) * MB, 10], false],
  ['the archive falls behind', (i: number) => [30 * MB, 10 + i / 2], false],
  ['the lag is unknown', () => [30 * MB, Number.NaN], false],
])('whether a rate counts when %s', (_, at, isLevel) => {
  const readings = Array.from({ length: 100 }, (__, i) => ({ memoryBytes: at(i)[0]!, lagSeconds: at(i)[1]! }));
  expect(trendOf(readings, { savedItems: 200_000, limitBytes: 64 * MB }).isLevel).toBe(isLevel);
});
