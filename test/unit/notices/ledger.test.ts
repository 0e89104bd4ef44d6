// Which notices are due, over hours and days.
import { expect, test } from 'vitest';
import type { Ending } from '../../../src/features/notices/endings.ts';
import {
  EMPTY_LEDGER,
  goneIn,
  keyOf,
  type Ledger,
  nextLedger,
  type Outgoing,
  type Round,
} from '../../../src/features/notices/ledger.ts';
import { problem, webhooksHeld } from '../../../src/features/status/problems.ts';
import type { Problem, ProblemKind } from '../../../src/features/status/report.ts';

const START_MS = 1_800_000_000_000;
const [MINUTE, HOUR, DAY] = [60, 3_600, 86_400];
const one = (kind: ProblemKind, name = 'crm'): Problem => problem(kind, name, '/console/x', 'It is wrong.', 'Mend it.');
const PARKED = one('items-parked');

/** Runs a round every 15 s, and returns the notices with their second. */
function run(
  seconds: number,
  at: (second: number) => Problem[] | Partial<Round>,
  endingAt = (_second: number): Ending => ({ state: 'resolved', text: 'It works.' }),
) {
  let ledger: Ledger = { ...EMPTY_LEDGER, consoleOrigin: 'https://hooks.example' };
  const told: (Outgoing['notice'] & { second: number; dedupKey: string })[] = [];
  for (let second = 0; second <= seconds; second += 15) {
    const given = at(second);
    const round = { problems: [], savedHeld: null, listeners: ['ops'], nowMs: START_MS + 1_000 * second };
    const whole = { ...round, ...(Array.isArray(given) ? { problems: given } : given) };
    const endings = new Map(goneIn(ledger, whole.problems).map((gone) => [keyOf(gone), endingAt(second)]));
    const next = nextLedger(ledger, { ...whole, endings });
    told.push(...next.outbox.map(({ notice, dedupKey }) => ({ ...notice, second, dedupKey })));
    ledger = JSON.parse(JSON.stringify({ ...next, outbox: [] })) as Ledger;
  }
  return { told, ledger, brief: told.map(({ second, kind, state }) => `${second} ${kind} ${state}`) };
}

test('a problem is told once, then daily, and when it is over', () => {
  const { told, brief, ledger } = run(3 * DAY, (second) => (second < 2.5 * DAY ? [PARKED] : []));
  expect(brief).toEqual([
    '30 items-parked open',
    `${DAY} items-parked reminder`,
    `${2 * DAY} items-parked reminder`,
    `${2.5 * DAY + MINUTE} items-parked resolved`,
  ]);
  expect(told[0]).toMatchObject({
    name: 'crm',
    since: new Date(START_MS).toISOString(),
    text: 'It is wrong. Mend it.',
    url: 'https://hooks.example/console/x',
  });
  expect(told.at(-1)?.text).toBe('It works. The problem lasted 2 days.');
  expect([new Set(told.map((it) => it.problem)).size, new Set(told.map((it) => it.dedupKey)).size]).toEqual([1, 4]);
  expect([ledger.open, ledger.closed]).toEqual([{}, {}]);
});

const forAMinute = (second: number) => (second < MINUTE ? [PARKED] : []);

test('a problem that is gone stays open until it is known how it has ended', () => {
  const { told } = run(2 * HOUR, forAMinute, (second) =>
    second < HOUR ? null : { state: 'closed', text: 'Dropped.' },
  );
  expect(told).toMatchObject([{ state: 'open' }, { state: 'closed', second: HOUR, text: 'Dropped.' }]);
});

test('if that is still unknown after a day, it is closed, and not resolved', () => {
  expect(run(2 * DAY, forAMinute, () => null).brief).toEqual([
    '30 items-parked open',
    `${DAY + MINUTE} items-parked closed`,
  ]);
});

test('a problem that was first seen while the clock was ahead is told in time', () => {
  const { brief } = run(MINUTE, (second) => ({ problems: [PARKED], ...(second === 0 && { nowMs: 2 * START_MS }) }));
  expect(brief).toEqual(['45 items-parked open']);
});

const parked = (second: number) => [{ ...PARKED, summary: `${second} items`, text: `${second} items` }];

test('the ledger stays the same while the figures of a problem change, so that the archive writes nothing', () => {
  expect(run(HOUR, parked).ledger).toEqual(run(MINUTE, parked).ledger);
});

test('a clock that was ahead is told once, without reminders', () => {
  expect(run(2 * DAY, () => [one('clock-ahead')]).brief).toEqual(['30 clock-ahead open']);
});

test('an expiry date is told', () => {
  expect(run(HOUR, () => [one('expiry')]).brief).toEqual(['30 expiry open']);
});

test('short problems, and those that are only shown, are not told', () => {
  const shown = (['source-rejections', 'items-failing', 'redis-away'] as const).map((kind) => one(kind));
  expect(run(HOUR, (second) => (second < 2 * MINUTE ? [one('redis-node'), ...shown] : shown)).brief).toEqual([]);
});

test.each([30, 90, 300, 1_200])(
  'a problem that comes and goes every %i s for a day causes at most ten notices',
  (period) => {
    const { told } = run(DAY - MINUTE, (second) => (second % (period + 45) < 45 ? [PARKED] : []));
    expect(told.length).toBeLessThanOrEqual(10);
    expect(told.map(({ state }) => state)).toEqual(told.map((_, n) => (n % 2 === 0 ? 'open' : 'resolved')));
    expect(told.at(-1)?.state).toBe('open');
  },
);

test('a problem that returns after a quiet day is resolved as quickly as the first time', () => {
  const { brief } = run(DAY + HOUR, (second) => (second % DAY < MINUTE ? [PARKED] : []));
  expect(brief.slice(2)).toEqual([`${DAY + 30} items-parked open`, `${DAY + 120} items-parked resolved`]);
});

test.each<[Problem, Problem]>([
  [one('subscription-stopped'), one('subscription-behind')],
  [one('subscription-slow'), one('subscription-behind')],
  [one('source-rejected'), one('source-quiet')],
  [one('source-rejected'), one('source-partly-rejected')],
  [one('redis-node', 'a:1'), one('setup', 'replicas')],
  [one('items-parked', 'ops'), one('subscription-behind', 'ops')],
])('$kind is told, and its consequence only if it stays', (cause, consequence) => {
  const { told } = run(2 * HOUR, (second) => (second < HOUR ? [cause, consequence] : [consequence]));
  expect(told.filter(({ state }) => state === 'open')).toMatchObject([
    { kind: cause.kind },
    { kind: consequence.kind, second: HOUR },
  ]);
});

test('held webhooks that came and went between two rounds are told in one notice', () => {
  const savedHeld = { webhooks: 2, sinceMs: START_MS - 5_000 };
  const { told } = run(HOUR, (second) => ({ savedHeld: second === 0 ? savedHeld : null }));
  expect(told).toMatchObject([
    { kind: 'webhooks-held', state: 'resolved', second: 15, text: expect.stringMatching(/^2 webhooks were held/) },
  ]);
});

test('held webhooks that wait are told, and then that they are saved', () => {
  const savedHeld = { webhooks: 3, sinceMs: START_MS };
  const { brief } = run(HOUR, (second) =>
    second < 60 ? [webhooksHeld(3)] : { savedHeld: second === 60 ? savedHeld : null },
  );
  expect(brief).toEqual(['30 webhooks-held open', '120 webhooks-held resolved']);
});

test('more than ten of a kind at once are one notice, and so is their end', () => {
  const many = Array.from({ length: 100 }, (_, n) => one('items-parked', `sub-${n}`));
  const { told } = run(HOUR, (second) => (second < 600 ? [...many, one('source-quiet')] : []));
  expect(told.filter(({ kind }) => kind === 'items-parked')).toMatchObject([
    { state: 'open', name: null, text: expect.stringMatching(/^100 problems.*sub-9\. /) },
    { state: 'resolved', name: null },
  ]);
  expect(told).toHaveLength(4);
});
