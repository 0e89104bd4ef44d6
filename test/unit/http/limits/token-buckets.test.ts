// Token buckets: what they remember, and that their memory is bounded.
import { expect, test } from 'vitest';
import { TokenBuckets } from '../../../../src/http/admission/limits/token-buckets.ts';

test.each(['take', 'charge'] as const)('%s remembers at most so many keys, however many there are', (use) => {
  const buckets = new TokenBuckets({ perSecond: 1, burst: 1, maxKeys: 100 });
  const keys = Array.from({ length: 10_000 }, (_, i) => `ip:${i}`);
  for (const key of keys) buckets[use](key, 0);
  // The newest first, because a key that was forgotten takes room again.
  const remembered = keys.toReversed().filter((key) => buckets.take(key, 0).waitMs > 0);
  expect(remembered.length).toBeGreaterThan(0);
  expect(remembered.length).toBeLessThanOrEqual(100);
});

test('an empty bucket is kept while there is room', () => {
  const buckets = new TokenBuckets({ perSecond: 1, burst: 10, maxKeys: 100 });
  for (let i = 0; i < 10; i++) expect(buckets.take('a', 0)).toEqual({ remaining: 9 - i, waitMs: 0 });
  for (let ms = 0; ms < 1_000; ms += 10) buckets.take('b', ms);
  expect(buckets.take('a', 999).waitMs).toBeCloseTo(1, 3);
  expect(buckets.take('a', 1_000).waitMs).toBe(0);
});

test('full buckets are forgotten before others', () => {
  const buckets = new TokenBuckets({ perSecond: 10, burst: 10, maxKeys: 100 });
  for (let i = 0; i < 99; i++) buckets.take(`ip:${i}`, 0);
  for (let i = 0; i < 10; i++) buckets.take('empty', 0);
  buckets.take('new', 101);
  expect(buckets.take('empty', 101).remaining).toBe(0);
});

test('a known key makes no room, so it cannot fill its own bucket that way', () => {
  const buckets = new TokenBuckets({ perSecond: 1, burst: 2, maxKeys: 2 });
  for (const key of ['other', 'other', 'own', 'own']) buckets.take(key, 0);
  expect(['other', 'own'].map((key) => buckets.take(key, 0).waitMs)).toEqual([1_000, 1_000]);
});

test('a pause saves up no more than the burst', () => {
  const buckets = new TokenBuckets({ perSecond: 1, burst: 2, maxKeys: 2 });
  buckets.take('a', 0);
  expect([1, 2, 3].map(() => buckets.take('a', 60_000).waitMs)).toEqual([0, 0, 1_000]);
});

test.each([3, 7, 30])('rounding errors cost no token at %i per second', (perSecond) => {
  const buckets = new TokenBuckets({ perSecond, burst: 10, maxKeys: 1 });
  const taken = Array.from({ length: 10 }, () => buckets.take('a', 123_456.789));
  expect(taken).toEqual([9, 8, 7, 6, 5, 4, 3, 2, 1, 0].map((remaining) => ({ remaining, waitMs: 0 })));
});
