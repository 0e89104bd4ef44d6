// The failure rate and the response times of a subscription, from the reports of its workers to its problems.
import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { figuresOf, type Points } from '../../../src/features/history/attempt-figures.ts';
import { roundedMs } from '../../../src/features/history/attempt-counter.ts';
import { troubleOf } from '../../../src/features/history/attempt-trouble.ts';
import { countAttempts } from '../../../src/features/history/attempts.ts';
import { causeOf } from '../../../src/features/history/failure-causes.ts';
import { Recorder } from '../../../src/features/history/recorder.ts';
import type { HistoryStore } from '../../../src/features/history/store.ts';
import { reasonOf } from '../../../src/push/failure-reasons.ts';
import { problemsOfSubscription } from '../../../src/features/status/problems.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { NO_HISTORY } from '../../support/no-history.ts';

const push = { url: 'https://crm.example/hooks', secretFile: 'crm.secret', timeoutSeconds: 15 };
const configs = readSubscriptions(JSON.stringify({ subscriptions: { crm: { push }, pulled: {} } }));

type Attempt = {
  readonly durationMs?: number;
  readonly status?: number;
  readonly error?: string;
  readonly answer?: string;
  readonly result?: 'postponed';
};
const ok = (durationMs = 50): Attempt => ({ durationMs, status: 200 });
const failed = (status = 500): Attempt => ({ durationMs: 50, status, error: `status ${status}` });
const times = (count: number, ...attempts: Attempt[]): Attempt[] =>
  Array.from({ length: count }, () => attempts).flat();

/** What is written for these attempts, which are reported one by one. The item of attempt `n` has the id `n-0-0`. */
async function stepOf(attempts: readonly Attempt[], name = 'crm'): Promise<Points[number]> {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  attempts.forEach(({ error = null, result, ...details }, n) => {
    const attempt = { position: { ms: n, seq: 0, partition: 0 }, receipt: 'receipt', attemptNumber: 1, error, details };
    countAttempts(recorder, configs.get(name)!, [
      { ...attempt, result: result ?? (error === null ? 'delivered' : 'failed') },
    ]);
  });
  await recorder.flush();
  return { atMs: 0, counts: [], ...addCounters.mock.lastCall?.[0].counts[0] };
}

test('the median and the p95 are at most 8 % off, however the attempts are spread over the steps', async () => {
  const steps = fc.array(fc.array(fc.integer({ min: 0, max: 300_000 }), { minLength: 1 }), { minLength: 1 });
  await fc.assert(
    fc.asyncProperty(steps, async (durations) => {
      const { medianMs, p95Ms } = figuresOf(await Promise.all(durations.map((some) => stepOf(some.map(ok)))));
      const sorted = durations.flat().toSorted((a, b) => a - b);
      for (const [shown, percent] of [[medianMs, 50] as const, [p95Ms, 95] as const]) {
        const exact = sorted.find((_, i) => 100 * (i + 1) >= percent * sorted.length)!;
        expect(Math.abs(shown! - exact)).toBeLessThanOrEqual(0.08 * exact);
      }
    }),
  );
});

test('all durations that a worker can report have 135 values', () => {
  const values = new Set<number>();
  for (let ms = 0.1; ms < 2_592_000_000; ms *= 1.005) values.add(roundedMs(ms));
  expect(values.size).toBe(135);
});

test('failures are counted by cause with their last item, and a failed connection has no response time', async () => {
  const refused = { durationMs: 1, error: 'the endpoint refuses connections' };
  const timeout = { durationMs: 15_004, error: 'no answer within 15 s' };
  expect(figuresOf([await stepOf([ok(11_020), timeout, ...times(2, refused)])])).toMatchObject({
    failureRate: 0.75,
    medianMs: 11_000,
    p95Ms: 15_000,
    failures: [
      { cause: 'no-connection', status: null, count: 2, lastId: '3-0-0' },
      { cause: 'timeout', status: null, count: 1, lastId: '1-0-0' },
    ],
  });
});

test('the peak of a cause is its outage, without the stray failures before and after', async () => {
  const steps = [[failed()], [ok()], times(3, failed()), times(4, failed()), [failed(422)], [ok(), failed()]];
  const [most] = figuresOf(await Promise.all(steps.map((step) => stepOf(step)))).failures;
  expect(most).toMatchObject({ status: 500, count: 9, lastId: '1-0-0', peak: { count: 7, lastId: '3-0-0' } });
});

test('the example of a cause has its most frequent error, whatever numbers that has', async () => {
  const answers = ['database 1 is down', 'database 22 is down', 'coupon is undefined'];
  const step = await stepOf(answers.map((answer) => ({ ...failed(), answer })));
  expect(figuresOf([step]).failures).toMatchObject([{ count: 3, lastId: '2-0-0', example: { id: '1-0-0' } }]);
});

test('postponed attempts are in the span of their cause, and neither in the failure rate nor in the times', async () => {
  const step = await stepOf([ok(900), ...times(9, { ...failed(503), result: 'postponed' })]);
  expect(figuresOf([step])).toMatchObject({
    failed: 0,
    medianMs: 900,
    failures: [{ status: 503, count: 0, postponed: 9 }],
  });
});

test('the error of a worker is not among the counts, which no erasure reaches', async () => {
  const step = await stepOf([{ durationMs: 20, error: 'no customer erika@example.com' }], 'pulled');
  expect(JSON.stringify(step)).not.toContain('erika');
  expect(figuresOf([step])).toMatchObject({ medianMs: 20, failures: [{ cause: 'other', count: 1 }] });
});

test('the counts of version 1.0.0 give a failure rate, and no attempts give none', () => {
  expect(figuresOf([{ atMs: 0, counts: [9, 1] }])).toMatchObject({ failureRate: 0.1, p95Ms: null, failures: [] });
  expect(figuresOf([{ atMs: 0, counts: [] }]).failureRate).toBeNull();
});

test.each([
  ['ENOTFOUND', false, 'dns'],
  ['ECONNREFUSED', false, 'no-connection'],
  ['EHOSTUNREACH', false, 'no-connection'],
  ['ETIMEDOUT', false, 'no-connection'],
  ['CERT_HAS_EXPIRED', false, 'tls'],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', false, 'tls'],
  ['ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', true, 'tls'],
  ['ERR_SSL_WRONG_VERSION_NUMBER', false, 'tls'],
  ['ECONNRESET', false, 'broken-connection'],
  ['ECONNRESET', true, 'broken-connection'],
  ['HPE_INVALID_CONSTANT', true, 'broken-connection'],
])('the reason of a push for %s (connected: %s) has the cause %s', (code, isConnected, cause) => {
  const { reason } = reasonOf(Object.assign(new Error('failed'), { code }), { isConnected, mayRejectUs: true });
  expect(causeOf(null, reason)).toBe(cause);
});

describe('the problems of a subscription', () => {
  const IDLE = { name: 'crm', problem: null, behindSeconds: 0, waiting: 0, parked: 0, missed: 0 };
  /** The attempts by their age in minutes. */
  type Past = Readonly<Record<number, readonly Attempt[]>>;

  async function problemsAfter(past: Past, more: object = {}, name = 'crm') {
    const pointsOf = (steps: number, minutes: number): Promise<Points> =>
      Promise.all(
        Array.from({ length: steps }, (_, i) => {
          const inStep = Object.entries(past).filter(([age]) => Math.floor(Number(age) / minutes) === steps - 1 - i);
          return stepOf(
            inStep.toReversed().flatMap(([, attempts]) => attempts),
            name,
          );
        }),
      );
    const read = (range: string) => (range === 'hour' ? pointsOf(60, 1) : pointsOf(96, 15));
    const trouble = await troubleOf(configs.get(name)!, { done: 1, lastFailure: null }, read);
    return problemsOfSubscription({ ...IDLE, ...trouble, ...more });
  }
  const aTenth = (count: number): Attempt[] => times(count, failed(422), ...times(9, ok()));

  test.each<[string, Past, string[]]>([
    ['a tenth fails', { 0: aTenth(10) }, ['failure-rate']],
    ['a tenth of a few events a day fails', { 100: aTenth(3), 900: aTenth(3) }, ['failure-rate']],
    ['a tenth fails since a few minutes', { 0: aTenth(10), 30: times(1_000, ok()) }, ['failure-rate']],
    ['a hundredth fails', { 0: times(6, ...times(99, ok()), failed()) }, []],
    ['four accidents', { 0: times(4, failed()) }, []],
    ['a tenth failed until a fix', { 0: times(40, ok()), 1: aTenth(20).toReversed(), 2: aTenth(90) }, ['failure-rate']],
    ['the same, with enough successes since', { 0: times(50, ok()), 1: aTenth(100) }, []],
    ['an outage has just ended', { 0: [...times(300, failed(503)), ...times(2, ok())] }, []],
    ['a bad night, and one failure in a good morning', { 0: [...times(99, ok()), failed()], 400: aTenth(50) }, []],
    ['11 of 15 seconds', { 0: times(3, ok(11_000)) }, ['near-timeout']],
    ['a tenth needs 11 seconds', { 0: times(5, ok(11_000), ...times(9, ok())) }, ['near-timeout']],
    ['9 of 15 seconds', { 0: times(30, ok(9_000)) }, []],
    ['two slow starts', { 0: [ok(12_000)], 200: [ok(12_000)] }, []],
    ['a slow handler was made fast', { 0: times(5, ok()), 1: times(30, ok(11_000)) }, []],
  ])('%s', async (_name, past, kinds) => {
    expect((await problemsAfter(past)).map(({ kind }) => kind.replace('subscription-', ''))).toEqual(kinds);
  });

  test('name the figures, their period and the cause', async () => {
    const problems = await problemsAfter({ 20: times(3, ok(11_000)), 0: [...times(5, failed(422)), failed()] });
    expect(problems.map(({ text }) => text)).toEqual([
      expect.stringContaining(
        'timeout of 15 s: in the last hour, its median response time was 50 ms, and its p95 was 11 s.',
      ),
      'Subscription crm: 100% of its attempts failed in the last 15 minutes (6 of 6). The most frequent cause: HTTP 422.',
    ]);
  });

  test('do not repeat another problem, and a pull has no timeout', async () => {
    const past = { 0: times(9, { durationMs: 15_000, error: 'no answer within 15 s' }) };
    const kindsWith = async (more: object, name?: string) =>
      (await problemsAfter(past, more, name)).map(({ kind }) => kind);
    expect(await kindsWith({ timeouts: { own: 9, ofProxy: 0 } })).toEqual(['subscription-slow']);
    expect(await kindsWith({ problem: 'The endpoint is down.' })).toEqual(['subscription-stopped']);
    expect(await kindsWith({ pausedSeconds: 1 })).toEqual([]);
    expect(await kindsWith({}, 'pulled')).toEqual(['subscription-failure-rate']);
  });
});
