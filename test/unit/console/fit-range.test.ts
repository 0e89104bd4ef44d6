// A plot begins with its data, and hides none of it.
import { expect, test } from 'vitest';
import { fitRange } from '../../../console/src/ui/fit-range.ts';

const zeros = (count: number): number[] => Array<number>(count).fill(0);

test.each([
  ['the empty start goes, and gaps and the empty end stay', [...zeros(30), 1, 0, 2, ...zeros(27)], 30],
  ['new data still gets ten steps', [...zeros(59), 5], 10],
  ['data in the first step keeps all', [1, ...zeros(59)], 60],
  ['no data keeps all', zeros(60), 60],
  ['few steps stay', [0, 0, 1], 3],
])('%s', (_, counts, steps) => {
  expect(fitRange(counts, (count) => count === 0)).toEqual(counts.slice(-steps));
});
