// What a worker tells the service about the items that it holds. The test answers for the service, and moves the clock.
import { beforeEach, expect, test, vi } from 'vitest';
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

test('an instance of an earlier release gets a pull with plain receipts', async () => {
  const { leases, sent, take } = leasesWith([pulled('a'), problem(422)]);
  const delivery = await take();
  delivery.measured = { durationMs: 12 };
  leases.finish(delivery);
  await take();
  expect(sent.slice(1)).toMatchObject([{ done: [{ receipt: 'a', durationMs: 12 }] }, { action: 'pull', done: ['a'] }]);
});

test('with an instance of an earlier release, the lease is known by its end, and a retry by its number', async () => {
  const leasedUntil = new Date(Date.now() + 6_000).toISOString();
  const { sent, take } = leasesWith([{ deliveries: [{ receipt: 'a', attempt: 2, leasedUntil, item: {} }] }]);
  expect((await take()).redelivered).toBe(true);
  await vi.advanceTimersByTimeAsync(4_000);
  expect(sent).toMatchObject([{ action: 'pull' }, { extend: [{}] }, { extend: [{}] }]);
});

test('a pull waits at the service, so that an idle worker does not ask all the time', async () => {
  const { sent, take } = leasesWith([]);
  await take();
  expect(sent).toMatchObject([{ waitSeconds: expect.toSatisfy((seconds: number) => seconds >= 10) }]);
});
