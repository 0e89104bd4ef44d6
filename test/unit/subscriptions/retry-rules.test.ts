// The pauses between the attempts of an item, and when it gets no more.
import { expect, test } from 'vitest';
import { isHopeless, pauseAfter } from '../../../src/subscriptions/retry-rules.ts';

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
