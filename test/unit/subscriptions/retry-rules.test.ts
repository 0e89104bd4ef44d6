// The pauses between the attempts of an item.
import { expect, test } from 'vitest';
import { pauseAfter } from '../../../src/subscriptions/retry-rules.ts';

test('the last pause of the list holds for all further attempts', () => {
  const rules = { retryAfterMs: [10_000, 60_000], parkAfter: { attempts: 100 } };
  expect([1, 2, 3, 99].map((attempt) => pauseAfter(rules, attempt, 0))).toEqual([10_000, 60_000, 60_000, 60_000]);
});
