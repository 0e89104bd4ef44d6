// What the operator is told about refused webhooks.
import { expect, test } from 'vitest';
import { problemsOfRefusals, type Refusals, tooManyText } from '../../../src/features/status/refusal-problems.ts';

const minute = (n: number): number => Date.UTC(2026, 10, 27, 12, n);
const span = (n: number, overloaded: number, limited = 0) => ({
  fromMs: minute(n),
  toMs: minute(n + 1),
  overloaded,
  limited,
});
const BURSTS: Refusals = {
  senderRetries: false,
  tooLarge: [],
  spans: [span(0, 7), span(30, 1_000), span(33, 200), span(36, 34)],
};

test('a burst is reported from its start, without an earlier one', () => {
  expect(problemsOfRefusals('code', BURSTS, minute(37))).toMatchObject([
    {
      kind: 'source-overloaded',
      text: 'Source code has refused 1,234 webhooks between 2026-11-27 12:30 and 2026-11-27 12:37 UTC, because they came faster than the service could save them. Its sender does not retry, so they are lost until you have it send them again. Some may have been saved when nginx tried again: the delivery log of the sender shows which. If Redis was slow then, fix that, and let the source hold webhooks. Otherwise add CPU cores and instances.',
    },
  ]);
});

test('afterwards, all bursts of the day stay visible', () => {
  expect(problemsOfRefusals('code', BURSTS, minute(41))).toMatchObject([
    { kind: 'source-refusals', summary: expect.stringContaining('1,241 webhooks') as string },
  ]);
});

test.each([
  [true, 'Its sender retries them'],
  [null, 'They are lost unless'],
])('the text names the rateLimit, and whether the sender retries: %s', (senderRetries, fate) => {
  const text = tooManyText('shop', { senderRetries, tooLarge: [], spans: [span(0, 0, 1)] }, minute(1));
  expect(text?.join(' ')).toContain(`over its "rateLimit" or a limit for each client. ${fate}`);
});
