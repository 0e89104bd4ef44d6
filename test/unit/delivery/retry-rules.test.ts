// The pauses between the attempts of an item, and when it gets no more.
import { expect, test } from 'vitest';
import { isHopeless, isLastAttempt, pauseAfter } from '../../../src/features/delivery/retry-rules.ts';

test('the last pause of the list holds for all further attempts', () => {
  const rules = { retryAfterMs: [10_000, 60_000], parkAfter: { attempts: 100 } };
  expect([1, 2, 3, 99].map((attempt) => pauseAfter(rules, attempt, 0))).toEqual([10_000, 60_000, 60_000, 60_000]);
});

// With these pauses, attempts are at 0, 10, 40 and 70 seconds. So the fourth is the first after the minute of `parkAfter`.
test.each([
  ['after four attempts in more than its minute', 5, 70_000, true, true],
  ['not after a pause of all workers, in which it had fewer', 4, 3_600_000, true, false],
  ['not before its minute is over', 9, 59_000, true, false],
  ['not if the store does not blame the item', 5, 70_000, false, false],
])('an item whose workers crash is given up %s', (_name, attemptNumber, laterMs, mayBeParked, expected) => {
  const rules = { retryAfterMs: [10_000, 30_000], parkAfter: { ms: 60_000 } };
  expect(isHopeless(rules, { attemptNumber, failingSinceMs: 1_000, mayBeParked }, 1_000 + laterMs)).toBe(expected);
});

test('a pause is up to a tenth longer, so that items that failed together do not come together', () => {
  const rules = { retryAfterMs: [10_001], parkAfter: { attempts: 100 } };
  expect([0, 0.5, 1].map((random) => pauseAfter(rules, 1, random))).toEqual([10_001, 10_501, 11_001]);
});

test('a failure parks an item from the moment at which its time is over', () => {
  const rules = { retryAfterMs: [10_000], parkAfter: { ms: 60_000 } };
  const attempt = { attemptNumber: 2, failingSinceMs: 1_000 };
  expect([60_999, 61_000].map((nowMs) => isLastAttempt(rules, attempt, nowMs))).toEqual([false, true]);
});

test.each([[{ attempts: 3 }], [{ ms: 20_000 }]])(
  'with pauses of ten seconds and the limit %j, an item whose workers crash gets three attempts',
  (parkAfter) => {
    const isGivenUpBefore = (attemptNumber: number) =>
      isHopeless(
        { retryAfterMs: [10_000], parkAfter },
        { attemptNumber, failingSinceMs: 0, mayBeParked: true },
        90_000,
      );
    expect([3, 4].map(isGivenUpBefore)).toEqual([false, true]);
  },
);
