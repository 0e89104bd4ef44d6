// The dispatcher reads the secret of receipts again after a failure, and turns reports of workers into outcomes.
import { expect, test, vi } from 'vitest';
import { DEFAULT_RETRY } from '../../../client/retry.ts';
import { Dispatcher, type EndedAttempt } from '../../../src/features/delivery/dispatcher.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';

test('an instance whose first pull met a store that was down delivers once it is back', async () => {
  const deliveries = new MemoryDeliveries();
  const dispatcher = new Dispatcher({ deliveries, nowMs: Date.now, random: Math.random });
  const subscription = readSubscriptions('{"subscriptions":{"shop":{"from":"beginning"}}}').get('shop')!;
  const take = () => dispatcher.take(subscription, { max: 1, leaseMs: 1_000, waitMs: 0 });
  const item = deliveries.save('1');
  deliveries.isDown = true;
  await expect(take()).rejects.toThrow('the store is down');
  deliveries.isDown = false;
  expect(await take()).toMatchObject([{ item }]);
});

/** Takes so many new items. `ended` are the attempts that the history gets. */
async function afterTaking(count: number) {
  const deliveries = new MemoryDeliveries();
  const ended: EndedAttempt[] = [];
  const onReported = (_subscription: unknown, some: readonly EndedAttempt[]) => void ended.push(...some);
  const dispatcher = new Dispatcher({ deliveries, onReported, nowMs: () => deliveries.nowMs, random: () => 0 });
  const subscription = readSubscriptions('{"subscriptions":{"shop":{"from":"beginning","parkAfter":2}}}').get('shop')!;
  const take = (waitMs = 0) => dispatcher.take(subscription, { max: count, leaseMs: 1_000, waitMs });
  for (let n = 0; n < count; n++) deliveries.save(`${n}`);
  const receipts = (await take()).map(({ receipt }) => receipt);
  return { deliveries, take, receipts, ended, report: dispatcher.report.bind(dispatcher, subscription) };
}

test('an attempt ends with each report, except a longer lease and a release without a reason', async () => {
  const { receipts, report, ended } = await afterTaking(5);
  const dispositions = [
    { disposition: 'extend' },
    { disposition: 'release' },
    { disposition: 'release', reason: 'down' },
    { disposition: 'park', reason: 'broken' },
    { disposition: 'done' },
  ] as const;
  await report(dispositions.map((disposition, i) => ({ ...disposition, receipt: receipts[i]! })));
  expect(ended.map(({ result, error }) => [result, error])).toEqual([
    ['postponed', 'down'],
    ['parked', 'broken'],
    ['delivered', null],
  ]);
});

test('each report has its own outcome, also beside an invalid one', async () => {
  const { receipts, report } = await afterTaking(2);
  const outcomes = await report(['wrong', ...receipts].map((receipt) => ({ receipt, disposition: 'done' })));
  expect(outcomes).toEqual(['invalid', 'settled', 'settled']);
});

test('an attempt is noted as failed instead of parked if another worker has taken the item over', async () => {
  const { deliveries, take, receipts, report, ended } = await afterTaking(1);
  deliveries.nowMs += 1_001;
  expect(await take()).toHaveLength(1);
  await report([{ receipt: receipts[0]!, disposition: 'park', reason: 'broken' }]);
  expect(ended.at(-1)).toMatchObject({ receipt: receipts[0], result: 'failed' });
});

test('an attempt is noted as failed instead of parked if too many are parked', async () => {
  const { deliveries, receipts, report, ended } = await afterTaking(2);
  deliveries.maxWaiting = 1;
  await report(['wrong', ...receipts].map((receipt) => ({ receipt, disposition: 'park', reason: 'broken' })));
  expect(ended.map(({ receipt, result }) => [receipt, result])).toEqual([
    [receipts[0], 'parked'],
    [receipts[1], 'parked'],
    [receipts[1], 'failed'],
  ]);
});

test('an attempt is noted, even if its report cannot be stored', async () => {
  const { deliveries, receipts, report, ended } = await afterTaking(1);
  deliveries.isDown = true;
  await expect(report([{ receipt: receipts[0]!, disposition: 'retry', reason: 'broken' }])).rejects.toThrow('is down');
  expect(ended).toMatchObject([{ result: 'failed', error: 'broken' }]);
});

/** Its item has had two attempts without a response. */
async function afterSilence() {
  const started = await afterTaking(1);
  started.deliveries.nowMs += 2_000;
  await started.take();
  started.deliveries.nowMs += 2_000;
  return started;
}

test('a pull parks an item whose workers never respond, with the attempts that were made, and takes the next', async () => {
  useFakeTime();
  // The instance has run for long.
  vi.advanceTimersByTime(3_600_000);
  const { deliveries, take } = await afterSilence();
  const waiting = take(600_000);
  const parked = async () => (await deliveries.parked('shop', null, 9)).items;
  await vi.advanceTimersByTimeAsync(1);
  const item = deliveries.save('next');
  expect(await waiting).toMatchObject([{ item }]);
  expect(await parked()).toMatchObject([{ attempts: 2, reason: 'no response from a worker in 2 attempts' }]);
});

test('a pull that parks such an item hands out the others that it has taken', async () => {
  const deliveries = new MemoryDeliveries();
  const dispatcher = new Dispatcher({ deliveries, nowMs: () => deliveries.nowMs, random: () => 0 });
  const subscription = readSubscriptions('{"subscriptions":{"shop":{"from":"beginning","parkAfter":1}}}').get('shop')!;
  const take = () => dispatcher.take(subscription, { max: 2, leaseMs: 1_000, waitMs: 0 });
  deliveries.save('silent');
  await take();
  deliveries.nowMs += 2_000;
  const item = deliveries.save('next');
  expect(await take()).toMatchObject([{ item }]);
  expect(await deliveries.state('shop')).toMatchObject({ parked: 1, leased: 1 });
});

test('a pull does not fail because such an item cannot be parked', async () => {
  const { deliveries, take } = await afterSilence();
  using settle = vi.spyOn(deliveries, 'settle').mockRejectedValue(new Error('no replica'));
  expect(await take()).toEqual([]);
  expect(settle).toHaveBeenCalledOnce();
});

test('a pull that has parked such an item waits only for the rest of its time', async () => {
  useFakeTime();
  const { deliveries, take } = await afterSilence();
  const settle = deliveries.settle.bind(deliveries);
  using _ = vi.spyOn(deliveries, 'settle').mockImplementation((...args) => {
    vi.advanceTimersByTime(4_000);
    return settle(...args);
  });
  using takes = vi.spyOn(deliveries, 'take');
  const waiting = take(604_000);
  await vi.advanceTimersByTimeAsync(0);
  deliveries.save('next');
  await waiting;
  expect(takes.mock.lastCall?.[1]).toMatchObject({ waitMs: 600_000 });
});

test('a pull that finds only items to park looks for no more when its client is about to give up', async () => {
  useFakeTime();
  const { deliveries, take } = await afterSilence();
  const settle = deliveries.settle.bind(deliveries);
  using _ = vi.spyOn(deliveries, 'settle').mockImplementation((...args) => {
    vi.advanceTimersByTime(DEFAULT_RETRY.attemptTimeoutMs - 1_000);
    return settle(...args);
  });
  using takes = vi.spyOn(deliveries, 'take');
  expect([await take(), takes.mock.calls.length]).toEqual([[], 1]);
});

test('the store gets the times of a report, or else those of the subscription for that attempt', async () => {
  const deliveries = new MemoryDeliveries();
  const dispatcher = new Dispatcher({ deliveries, nowMs: () => deliveries.nowMs, random: () => 1 });
  const shop = { from: 'beginning', leaseSeconds: 7, retryAfter: ['1s', '10s'] };
  const subscription = readSubscriptions(JSON.stringify({ subscriptions: { shop } })).get('shop')!;
  const take = () => dispatcher.take(subscription, { max: 1, leaseMs: 1_000, waitMs: 0 });
  deliveries.save('1');
  await take();
  deliveries.nowMs += 2_000;
  const { receipt } = (await take())[0]!;
  using settle = vi.spyOn(deliveries, 'settle');
  await dispatcher.report(subscription, [
    { receipt, disposition: 'extend' },
    { receipt, disposition: 'extend', leaseMs: 500 },
    { receipt, disposition: 'retry', reason: 'down' },
    { receipt, disposition: 'retry', reason: 'down', afterMs: 0 },
  ]);
  expect(settle.mock.lastCall?.[1]).toMatchObject([
    { leaseMs: 7_000 },
    { leaseMs: 500 },
    { afterMs: 11_000 },
    { afterMs: 0 },
  ]);
});
