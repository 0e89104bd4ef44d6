// A step of a bulk action is repeated after its response was lost, and resent items keep their order.
import { expect, test } from 'vitest';
import { choicesFor, stepsFor } from '../../console/src/bulk/plan.ts';
import { historyService } from '../support/history-service.ts';

const { client } = await historyService({
  sources: {},
  subscriptions: { erp: { from: 'beginning', orderKey: '/cart' } },
});
const erp = client.subscription('erp');

async function handleOne(isParked = false): Promise<string> {
  let id = '';
  const end = new AbortController();
  for await (const delivery of erp.deliveries({ signal: end.signal })) {
    if (isParked) delivery.park('no such order');
    id = delivery.item.id;
    end.abort();
  }
  return id;
}

test.each(['parked', 'dropped', 'delivered'] as const)('a %s event is sent, counted and noted once', async (status) => {
  const { id } = (await client.save(status)).item;
  await handleOne(status !== 'delivered');
  if (status === 'dropped') await erp.drop(id);
  const events = [{ id, deliveries: [{ subscription: 'erp', status, httpStatus: null }] }];
  const [step] = stepsFor(client, 'resend', events, new Set(choicesFor('resend', events).map(({ key }) => key)));
  await step!.run();
  await handleOne();
  expect([await step!.run(), await erp.state()]).toMatchObject([1, { waiting: 0 }]);
  const entries = async () => (await client.timeline(id))?.entries ?? [];
  await expect
    .poll(async () => (await entries()).filter((one) => one.kind === 'action' && one.action === 'resend'))
    .toHaveLength(1);

  await erp.resend(id);
  expect(await erp.state()).toMatchObject({ waiting: 1 });
  await handleOne();
});

test('a list keeps its order, and waits for a parked item only in a bulk action', async () => {
  const ids: string[] = [];
  for (const n of [1, 2, 3]) {
    ids.push((await client.save({ cart: 1, n })).item.id);
    await handleOne(n === 3);
  }
  const done = ids.slice(0, 2);
  const outcomes = async () => (await erp.resend(done)).map(({ outcome }) => outcome);
  await erp.resend(done.toReversed());
  expect(await outcomes()).toEqual(['resent', 'queued']);
  expect([await handleOne(), await handleOne()]).toEqual(done);

  const deliveries = [{ subscription: 'erp', status: 'delivered', httpStatus: null }] as const;
  const events = done.map((id) => ({ id, deliveries }));
  await stepsFor(client, 'resend', events, new Set(choicesFor('resend', events).map(({ key }) => key)))[0]!.run();
  expect(await outcomes()).toEqual(['queued', 'queued']);
  await erp.resend(ids.slice(2));
  expect([await handleOne(), await handleOne(), await handleOne()]).toEqual(ids);
});

test('a list that needs several requests keeps its order, too', async () => {
  const ids: string[] = [];
  for (let n = 0; n < 101; n++) {
    await client.save({ cart: 2, n });
    ids.push(await handleOne());
  }
  const newestFirst = ids.toReversed();
  expect(await erp.resend(newestFirst)).toEqual(newestFirst.map((id) => ({ id, outcome: 'resent' })));
  const due = (await erp.resend(ids)).filter(({ outcome }) => outcome !== 'queued');
  expect(due.map(({ id }) => id)).toEqual([ids[0]]);
});
