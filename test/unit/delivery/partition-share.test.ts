// How the partitions are divided among instances.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { partitionsIn, shareIn, shareText } from '../../../src/features/delivery/partition-share.ts';

const upTo = (length: number) => Array.from({ length }, (_, i) => i);

test('the shares have all partitions, and overlap only if there are too few', () => {
  const number = fc.integer({ min: 1, max: 64 });
  fc.assert(
    fc.property(number, number, (count, partitions) => {
      const all = upTo(count).flatMap((index) => partitionsIn(shareIn(shareText({ index, count }))!, upTo(partitions)));
      expect(new Set(all)).toEqual(new Set(upTo(partitions)));
      expect(all).toHaveLength(Math.max(count, partitions));
    }),
  );
});

test.each([undefined, '', '1', '1/0', '-1/2', '0/2, 1/2', '1/1000'])('the header %j names no share', (header) => {
  expect(shareIn(header)).toBeUndefined();
});
