// The dispatcher keeps the secret of receipts, but not a failure to read it.
import { expect, test } from 'vitest';
import { Dispatcher } from '../../../src/subscriptions/dispatcher.ts';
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
