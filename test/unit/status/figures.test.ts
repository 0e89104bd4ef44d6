// The forecast of full memory, compared with a simulated Redis.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { latest, sumBySource, sumOfHistories } from '../../../src/features/status/figures.ts';
import { forecastOf, secondsUntilFull } from '../../../src/features/status/forecast.ts';

const EXPIRED_BYTES = 50;

/** Saves items at a steady rate, and lets contents expire in order. */
function fill(start: { items: number; itemBytes: number; free: number; retention: number }, rate: number): number {
  const { items, itemBytes, free, retention } = start;
  let used = 0;
  for (let second = 1; ; second++) {
    used += rate * itemBytes;
    // The initial items were saved at a steady rate, too.
    used -= (second <= retention ? items / retention : rate) * (itemBytes - EXPIRED_BYTES);
    if (used > free) return second;
  }
}

test('is the time until memory is full, with and without expiry', () => {
  const start = fc.record({
    items: fc.integer({ min: 1_000, max: 100_000 }),
    itemBytes: fc.integer({ min: 100, max: 1_000 }),
    free: fc.integer({ min: 10_000_000, max: 50_000_000 }),
    retention: fc.oneof(fc.constant(Infinity), fc.integer({ min: 100, max: 2_000 })),
  });
  fc.assert(
    fc.property(start, fc.integer({ min: 20, max: 200 }), (given, rate) => {
      const { items, itemBytes, free, retention } = given;
      const expired = 500;
      const storage = {
        items,
        expired,
        usedBytes: 1_000,
        dataBytes: items * itemBytes + expired * EXPIRED_BYTES,
        limitBytes: 1_000 + free,
        retentionMs: retention === Infinity ? null : retention * 1_000,
      };
      const filled = fill(given, rate);
      const forecast = secondsUntilFull(storage, rate) ?? 0;
      expect(Math.abs(forecast - filled)).toBeLessThanOrEqual(1.5);
    }),
  );
});

test('is unknown without a limit, a rate or enough items', () => {
  const storage = { items: 5_000, expired: 0, usedBytes: 1, dataBytes: 1, limitBytes: 2, retentionMs: null };
  expect(secondsUntilFull(storage, 1)).toBeGreaterThan(0);
  expect(secondsUntilFull({ ...storage, limitBytes: null }, 1)).toBeNull();
  expect(secondsUntilFull(storage, 0)).toBeNull();
  expect(secondsUntilFull({ ...storage, items: 10 }, 1)).toBeNull();
});

test('sources are added up and sorted, and their last webhook is the latest at any instance', () => {
  const counts = { saved: 1, duplicate: 2, invalid: 3, failed: 4 };
  const [chat, shop] = [
    { name: 'chat', ...counts },
    { name: 'shop', ...counts, expectEveryMs: 60 },
  ];
  const twice = { saved: 2, duplicate: 4, invalid: 6, failed: 8 };
  expect(sumBySource([{ ...shop, lastAt: 9 }, chat, { ...shop, lastAt: 5 }, chat])).toEqual([
    { ...chat, ...twice },
    { ...shop, ...twice, lastAt: 9 },
  ]);
});

test('the short history of a new instance is added to the last seconds of the others', () => {
  const sums = sumOfHistories([[[1], [2], [3]], [[10]]]);
  expect(sums.map(([first]) => first)).toEqual([1, 2, 13]);
});

test('the latest failover is found wherever it stands', () => {
  const failovers = [1, 3, null, 2].map((at) => (at === null ? null : { from: 'a', to: 'b', at, withoutMasterMs: 0 }));
  expect(latest(failovers)?.at).toBe(3);
});

test('counts only the index while the archiver trims, and the contents when it has stopped', () => {
  const storage = { items: 100_000, archived: 95_000, expired: 0, limitBytes: 100_000_000, retentionMs: null };
  expect(secondsUntilFull({ ...storage, usedBytes: 50_000_000, dataBytes: 50_000_000 }, 1)).toBe(1_900_000);
  expect(secondsUntilFull({ ...storage, usedBytes: 84_000_000, dataBytes: 84_750_000 }, 1)).toBe(1_000);
});

test('counts on an archive before its first trim, and on none without one', () => {
  const storage = { items: 1_000, expired: 0, usedBytes: 8e6, dataBytes: 8e6, limitBytes: 100e6, retentionMs: null };
  expect(secondsUntilFull({ ...storage, hasArchive: true }, 1)).toBe(1_999_000);
  expect(secondsUntilFull({ ...storage, hasArchive: false }, 1)).toBe(11_500);
});

test('with an archive, expired items stay in the index, and a full index leaves no time', () => {
  const storage = {
    items: 1_000,
    usedBytes: 8e6,
    dataBytes: 8e6,
    limitBytes: 100e6,
    retentionMs: null,
    hasArchive: true,
  };
  expect([999_000, 3_000_000].map((expired) => secondsUntilFull({ ...storage, expired }, 10))).toEqual([100_000, 0]);
});

test.each([
  ['with an archive, the index of one period fits', { hasArchive: true }, 10, null],
  ['with an archive, it does not', { hasArchive: true }, 2_001, 999],
  ['without one, contents and index fit', {}, 10, null],
  ['without one, the contents do not', {}, 1_100, 83],
])('with FORGET_AFTER and %s', (_name, more, rate, seconds) => {
  const items = { items: 1_000, expired: 501_000, forgotten: 500_000, retentionMs: 100_000, forgetAfterMs: 1_000_000 };
  const storage = { ...items, usedBytes: 10e6, dataBytes: 1.05e6, limitBytes: 100e6, ...more };
  const { fullInSeconds, steadyIndexBytes } = forecastOf(storage, rate);
  expect([fullInSeconds, steadyIndexBytes]).toEqual([seconds, seconds === null ? 500_000 : undefined]);
});

const DAY = 86_400;
const YOUNG = { items: 2_000, expired: 0, usedBytes: 8e6, dataBytes: 1e6, retentionMs: null, hasArchive: true };

test('counts the growth of each entry when the buckets overflow', () => {
  const storage = { ...YOUNG, limitBytes: 2 ** 31, forgetAfterMs: 30 * DAY * 1_000 };
  const [few, enough] = [4_096, 8_192].map((buckets) =>
    forecastOf({ ...storage, layout: { partitions: 12, buckets } }, 14),
  );
  expect(Math.round((few?.fullInSeconds ?? 0) / DAY)).toBe(19);
  expect(enough).toEqual({ fullInSeconds: null, steadyIndexBytes: 14 * 30 * DAY * EXPIRED_BYTES });
});

test.each([
  ['no item has one', { expiringKeys: 0 }, 93],
  ['each item of a new installation has one', { expiringKeys: 2_000 }, 23],
  ['those of a day exist already', { items: 10e6, expiringKeys: 2e6 }, 19],
])('counts the records of an Idempotency-Key if %s', (_name, more, hours) => {
  expect(Math.round((secondsUntilFull({ ...YOUNG, limitBytes: 1e9, ...more }, 60) ?? 0) / 3_600)).toBe(hours);
});
