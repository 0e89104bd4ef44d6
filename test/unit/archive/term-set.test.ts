import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TermSet } from '../../../src/features/archive/format/term-set.ts';

test('it holds each term once, also 0, beyond its first size, and after it was emptied', () => {
  const set = new TermSet();
  fc.assert(
    fc.property(fc.int32Array(), fc.integer({ min: 0, max: 10_000 }), (some, count) => {
      const terms = [...some, ...Array.from({ length: count }, (_, n) => n << 12), ...some, 0];
      for (const term of terms) set.add(term);
      expect(set.takeAll().join()).toBe([...new Set(terms)].join());
    }),
    { seed: 1, numRuns: 30 },
  );
});
