// A notice about refused webhooks links to the page of their source, which must repeat it.
import { expect, test } from 'vitest';
import { isLossOfSource } from '../../../console/src/overview/problems.ts';
import { problemsOfRefusals } from '../../../src/features/status/refusal-problems.ts';

test.each([60_000, 3_600_000])('too many and too large webhooks have a banner after %i ms', (nowMs) => {
  const spans = [{ fromMs: 0, toMs: 60_000, overloaded: 1, limited: 0 }];
  const tooLarge = [{ atMs: 0, count: 1, detail: 'too large' }];
  const problems = problemsOfRefusals('code', { senderRetries: false, spans, tooLarge }, nowMs);
  expect(problems.map(isLossOfSource)).toEqual([true, true]);
});

test('an erasure has a banner, and rejections have their card instead', () => {
  const kinds = ['source-erasure-announced', 'source-rejections'] as const;
  expect(kinds.map((kind) => isLossOfSource({ kind }))).toEqual([true, false]);
});
