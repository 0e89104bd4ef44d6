// What a worker tells the service about the items that it holds. The test answers for the service, and moves the clock.
import { beforeEach, expect, test, vi } from 'vitest';
import type { Report } from '../../../client/delivery.ts';
import { ProblemError } from '../../../client/errors.ts';
import { type Channel, type LeaseOptions, Leases } from '../../../client/leases.ts';
import { DEFAULT_RETRY } from '../../../client/retry.ts';
import { useFakeTime } from '../../support/fake-time.ts';

beforeEach(() => useFakeTime());

const problem = (status: number) => new ProblemError(status, new Headers(), {});
const pulled = (receipt: string, leaseSeconds = 600) => ({
  deliveries: [{ receipt, attempt: 1, item: {} }],
  leaseSeconds,
});
const NOTHING = { deliveries: [], results: [] };

/** The service gives these answers in turn, and then has nothing. */
function leasesWith(answers: object[], options: LeaseOptions = {}) {
  const sent: object[] = [];
  const send: Channel['send'] = async (action, body) => {
    sent.push({ action, ...body });
    const answer = answers.shift() ?? NOTHING;
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const leases = new Leases({ name: 'shop', retry: DEFAULT_RETRY, send }, options);
  const take = async () => (await leases.take({ max: 1 }))[0]!;
  return { leases, sent, take };
}

test('a lease is extended by the time that the worker has asked for', async () => {
  const { sent, take } = leasesWith([pulled('a', 9)], { leaseSeconds: 9 });
  await take();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(sent[1]).toEqual({ action: 'settle', extend: [{ receipt: 'a', leaseSeconds: 9 }] });
});

test('a short lease is extended in time, whether it comes before or after a long one', async () => {
  for (const seconds of [
    [3, 600],
    [600, 3],
  ]) {
    const { sent, take } = leasesWith(seconds.map((one) => pulled(`${one}`, one)));
    await take();
    await take();
    sent.length = 0;
    await vi.advanceTimersByTimeAsync(2_000);
    expect(sent).toMatchObject([{ extend: { length: 2 } }, { extend: { length: 2 } }]);
  }
});

test('an item that is confirmed is neither extended nor reported again, and no timer is left', async () => {
  const { leases, sent, take } = leasesWith([pulled('a'), pulled('b', 3)]);
  leases.finish(await take());
  leases.finish(await take(), { kind: 'park' });
  await leases.report();
  sent.length = 0;
  await vi.advanceTimersByTimeAsync(20_000);
  await leases.close();
  expect([sent, vi.getTimerCount()]).toEqual([[], 0]);
});

test('a result that a waiting pull carries is extended only before its lease would end', async () => {
  const { leases, sent, take } = leasesWith([pulled('a', 30), new Promise(() => {})]);
  leases.finish(await take());
  void take();
  await vi.advanceTimersByTimeAsync(15_000);
  expect(sent.slice(2)).toEqual([]);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(sent.slice(2)).toEqual([{ action: 'settle', extend: [{ receipt: 'a' }] }]);
});

test('of items that are given back together, the longest pause counts', async () => {
  const { leases, sent, take } = leasesWith([pulled('a'), pulled('b'), pulled('c')]);
  const taken = [await take(), await take(), await take()];
  for (const [n, pauseSeconds] of [1, 60, 2].entries())
    leases.finish(taken[n]!, { kind: 'release', details: { afterSeconds: 1 }, pauseSeconds });
  await leases.report();
  expect(sent.at(-1)).toMatchObject({ action: 'settle', pauseSeconds: 60 });
});

test('the end reports what a failed pull has carried, and tries that more than once', async () => {
  const { leases, sent, take } = leasesWith([pulled('a'), problem(401), problem(503)]);
  leases.finish(await take());
  await expect(take()).rejects.toMatchObject({ status: 401 });
  const closed = leases.close();
  await vi.advanceTimersByTimeAsync(1_000);
  await closed;
  const report = { action: 'settle', done: ['a'] };
  expect(sent.slice(2)).toMatchObject([report, report]);
});

test('a report is repeated until the service has it', async () => {
  const { leases, sent, take } = leasesWith([pulled('a'), problem(503)]);
  leases.finish(await take(), { kind: 'park' });
  await Promise.all([leases.report(), vi.advanceTimersByTimeAsync(1_000)]);
  const report = { park: [{ receipt: 'a' }] };
  expect(sent.slice(1)).toMatchObject([report, report]);
});

test('a pull waits at the service, so that an idle worker does not ask all the time', async () => {
  const { sent, take } = leasesWith([]);
  await take();
  expect(sent).toMatchObject([{ waitSeconds: expect.toSatisfy((seconds: number) => seconds >= 10) }]);
});

test('a result other than done is reported before the next pull, which does not confirm it', async () => {
  const { leases, sent, take } = leasesWith([pulled('a'), problem(503)]);
  leases.finish(await take(), { kind: 'retry' });
  await Promise.all([take(), vi.advanceTimersByTimeAsync(1_000)]);
  const report = { done: [], retry: [{ receipt: 'a' }] };
  expect(sent.slice(1)).toMatchObject([report, report, { action: 'pull', done: [] }]);
});

test.each([
  [1_000, [['pull', 1_000]]],
  [
    1_001,
    [
      ['settle', 1_000],
      ['settle', 1],
      ['pull', 0],
    ],
  ],
])('%i finished items are confirmed in the requests %j', async (count, requests) => {
  const deliveries = Array.from({ length: count }, (_, n) => ({ receipt: `${n}`, attempt: 1, item: {} }));
  const { leases, sent, take } = leasesWith([{ deliveries, leaseSeconds: 600 }]);
  for (const delivery of await leases.take({ max: count })) leases.finish(delivery);
  await take();
  expect(sent.slice(1)).toMatchObject(requests.map(([action, length]) => ({ action, done: { length } })));
});

test.each<[string, object, Report, object]>([
  [
    'a finished item has the time of its handler',
    pulled('a'),
    { kind: 'done' },
    { done: [{ receipt: 'a', durationMs: 250 }] },
  ],
  ['an item that is given back has no time', pulled('a'), { kind: 'release' }, { release: ['a'] }],
  [
    'a postponed attempt has its time and its error',
    pulled('a'),
    { kind: 'release', postponedBy: 'status 429' },
    { release: [{ receipt: 'a', durationMs: 250, error: 'status 429' }] },
  ],
])('in a report, %s', async (_name, answer, report, expected) => {
  const { leases, sent, take } = leasesWith([answer]);
  const delivery = await take();
  await vi.advanceTimersByTimeAsync(100);
  leases.limitTime(delivery, () => {});
  await vi.advanceTimersByTimeAsync(250);
  leases.finish(delivery, report);
  await leases.report();
  expect(sent[1]).toEqual({ action: 'settle', done: [], release: [], retry: [], park: [], ...expected });
});

test('a time limit beyond the range of timers is not over at once', async () => {
  const { leases, take } = leasesWith([pulled('a')], { timeLimitSeconds: 30 * 86_400 });
  const delivery = await take();
  leases.limitTime(delivery, () => {});
  await vi.advanceTimersByTimeAsync(60_000);
  expect(delivery.signal.aborted).toBe(false);
});

test('a lease that is nearly due is extended at once when a shorter one arrives', async () => {
  const { sent, take } = leasesWith([pulled('a', 9), pulled('b', 6)]);
  await take();
  await vi.advanceTimersByTimeAsync(2_900);
  await take();
  expect(sent.at(-1)).toEqual({ action: 'settle', extend: [{ receipt: 'a' }] });
});

test('a service that does not name the length of a lease ends the work with an error', async () => {
  const { take } = leasesWith([{ deliveries: [{ receipt: 'a', attempt: 1, item: {} }] }]);
  await expect(take()).rejects.toThrow('update the service');
});

test.each(['take', 'report'] as const)('after an outage, %s sends the same details again', async (action) => {
  const { leases, sent, take } = leasesWith([pulled('a'), problem(503)]);
  const delivery = await take();
  delivery.measured = { durationMs: 12 };
  leases.finish(delivery);
  await Promise.all([leases[action]({ max: 1 }), vi.advanceTimersByTimeAsync(1_000)]);
  const detailed = { done: [{ receipt: 'a', durationMs: 12 }] };
  expect(sent.slice(1)).toMatchObject([detailed, detailed]);
});
