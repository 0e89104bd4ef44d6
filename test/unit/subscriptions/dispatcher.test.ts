// The dispatcher reads the secret of receipts again after a failure, and turns reports of workers into outcomes.
import { expect, test } from 'vitest';
import { Dispatcher, type EndedAttempt } from '../../../src/subscriptions/dispatcher.ts';
import { readSubscriptions } from '../../../src/subscriptions/subscription-file.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';

test('an instance whose first pull met a store that was down delivers once it is back', async () => {
  const deliveries = new MemoryDeliveries();
  const dispatcher = new Dispatcher({ deliveries, nowMs: Date.now, random: Math.random });
  const consumer = readSubscriptions('{"subscriptions":{"shop":{"from":"beginning"}}}').get('shop')!;
  const take = () => dispatcher.take(consumer, { max: 1, leaseMs: 1_000, waitMs: 0 });
  const item = deliveries.save('1');
  deliveries.isDown = true;
  await expect(take()).rejects.toThrow('the store is down');
  deliveries.isDown = false;
  expect(await take()).toMatchObject([{ item }]);
});

/** Takes so many new items. `ended` are the attempts that the evidence gets. */
async function afterTaking(count: number) {
  const deliveries = new MemoryDeliveries();
  const ended: EndedAttempt[] = [];
  const onEnded = (_consumer: unknown, some: readonly EndedAttempt[]) => void ended.push(...some);
  const dispatcher = new Dispatcher({ deliveries, onEnded, nowMs: () => deliveries.nowMs, random: () => 0 });
  const consumer = readSubscriptions('{"subscriptions":{"shop":{"from":"beginning","parkAfter":2}}}').get('shop')!;
  const take = () => dispatcher.take(consumer, { max: count, leaseMs: 1_000, waitMs: 0 });
  for (let n = 0; n < count; n++) deliveries.save(`${n}`);
  const receipts = (await take()).map(({ receipt }) => receipt);
  return { deliveries, take, receipts, ended, report: dispatcher.report.bind(dispatcher, consumer) };
}

test('an attempt ends with each report, except a longer lease and a release without a reason', async () => {
  const { receipts, report, ended } = await afterTaking(5);
  const verdicts = [
    { verdict: 'extend' },
    { verdict: 'release' },
    { verdict: 'release', reason: 'down' },
    { verdict: 'park', reason: 'broken' },
    { verdict: 'done' },
  ] as const;
  await report(verdicts.map((verdict, i) => ({ ...verdict, receipt: receipts[i]! })));
  expect(ended.map(({ result, error }) => [result, error])).toEqual([
    ['postponed', 'down'],
    ['parked', 'broken'],
    ['delivered', null],
  ]);
});

test('each report has its own outcome, also beside an invalid one', async () => {
  const { receipts, report } = await afterTaking(2);
  const outcomes = await report(['wrong', ...receipts].map((receipt) => ({ receipt, verdict: 'done' })));
  expect(outcomes).toEqual(['invalid', 'settled', 'settled']);
});
