// The labels of a plot's time axis, and of a rate limit.
import { expect, test } from 'vitest';
import { rateText, tickText } from '../../../console/src/format.ts';

// Without a zone, these are local times, as the labels are.
test.each([
  ['2026-03-05T14:02:10', 10_000, '14:02:10'],
  ['2026-03-05T14:00:00', 7_200_000, '14:00'],
  ['2026-03-05T00:00:00', 7_200_000, '5 Mar'],
  ['2026-03-06T00:00:00', 86_400_000, '6 Mar'],
])('%s, with labels %i ms apart, is %s', (time, stepMs, label) => {
  expect(tickText(Date.parse(time), stepMs)).toBe(label);
});

test.each([
  [20, '20 per second'],
  [100 / 60, '100 per minute'],
  [0.2, '12 per minute'],
  [1 / 60, '1 per minute'],
  [0.001, '3.6 per hour'],
  [0.0001, '8.64 per day'],
])('a limit of %d per second is %s', (perSecond, text) => {
  expect(rateText(perSecond)).toBe(text);
});
