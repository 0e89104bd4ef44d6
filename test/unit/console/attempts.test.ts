// How the console words and groups the figures of attempts.
import { expect, test } from 'vitest';
import { byHour } from '../../../console/src/overview/by-hour.ts';
import { slowdownOf } from '../../../console/src/subscriptions/slowdown.ts';
import { percentText } from '../../../src/features/status/attempt-texts.ts';

test('a failure rate is 0% or 100% only if it is exactly so', () => {
  const shares = [0, 0.000_01, 0.012_3, 0.1, 0.999_9, 1];
  expect(shares.map(percentText)).toEqual(['0%', '<0.1%', '1.2%', '10%', '99%', '100%']);
});

test.each([
  [900, 300, 20, "Last hour: 3× the week's median"],
  [400, 300, 20, null],
  [9, 3, 20, null],
  [900, 300, 2, null],
  [null, 300, 20, null],
])('a median of %s ms against %s ms, in %i attempts: %s', (nowMs, usualMs, delivered, text) => {
  const figures = (medianMs: number | null) => ({
    medianMs,
    p95Ms: null,
    delivered,
    failed: 0,
    failureRate: 0,
    failures: [],
  });
  expect(slowdownOf({ lastHour: figures(nowMs), lastWeek: figures(usualMs) })).toBe(text);
});

const at = (minutes: number): Date => new Date(2026, 0, 5, 10, minutes);

test('the steps of a day add up in the hours of the clock', () => {
  const { fromMs, valuesOf } = byHour(
    [30, 45, 60, 75, 90, 105, 120].map((minutes) => ({ at: at(minutes).toISOString() })),
  );
  expect([fromMs, valuesOf(() => 1)]).toEqual([at(0).getTime(), [2, 4, 1]]);
});
