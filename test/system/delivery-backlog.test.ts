// The script works in small steps. A large backlog needs many, and none of its items may be left out.
import { expect, test } from 'vitest';
import { keysOfSubscription, repeatsKey } from '../../src/redis/data/keys.ts';
import { DONE, idsOf, LATER, numbered, ORDERED, PARK, positionAt, subscribe } from '../support/delivery-examples.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

const COUNT = 250;

/** One partition, and the items that a worker could take. */
async function backlog(contents = numbered(COUNT), more = {}) {
  const store = await openRedisStore(1);
  const subscription = await subscribe(store, more);
  const ids = await store.save(contents);
  const takeAll = async () => {
    const taken = [];
    for (let some; (some = await subscription.take()).length > 0;) taken.push(...some);
    return taken;
  };
  return { ...store, ...subscription, ids, takeAll, taken: await takeAll() };
}

test('all parked items are listed, retried and dropped', async () => {
  const { name, deliveries, ids, taken, takeAll, settle, state } = await backlog();
  await settle(taken, PARK);
  const newest = await deliveries.newestIn(name, 'parked', 0, null, 1_000);
  expect(newest.map(({ position }) => position)).toEqual(ids.toReversed().map(positionAt));
  expect(await deliveries.retryParked(name, 'all')).toBe(COUNT);
  await settle(await takeAll(), PARK);
  expect(await deliveries.dropParked(name, 'all')).toBe(COUNT);
  expect(await state()).toMatchObject({ parked: 0, waiting: 0 });
});

test('many named items are all retried, and each is named once', async () => {
  const { name, deliveries, ids, taken, takeAll, settle } = await backlog();
  await settle(taken, PARK);
  const positions = ids.slice(1).map(positionAt);
  const retried: unknown[] = [];
  expect(await deliveries.retryParked(name, positions, (some) => retried.push(...some))).toBe(COUNT - 1);
  expect(retried).toEqual(positions);
  await settle(await takeAll(), LATER);
  expect(await deliveries.resendUnfinished(name, positions)).toEqual(positions);
});

test('each of many items has its state', async () => {
  const { name, deliveries, taken, settle } = await backlog();
  await settle(taken.slice(-1), PARK);
  const states = await deliveries.statesOf(
    [name],
    taken.map(({ item }) => item),
  );
  expect(states.map(([one]) => one?.state)).toEqual([...taken.slice(1).map(() => 'leased'), 'parked']);
});

test('a page of parked items ends after 8 MiB, and the next one continues there', async () => {
  const { name, deliveries, ids, taken, settle } = await backlog(numbered(12, { text: 'x'.repeat(1_000_000) }));
  await settle(taken, PARK);
  const first = await deliveries.parked(name, null, 100);
  const second = await deliveries.parked(name, first.next, 100);
  expect([first.items.length, second.next]).toEqual([9, null]);
  expect([...first.items, ...second.items].map(({ item }) => item?.id)).toEqual(ids);
});

test('a full page of parked items of one partition leads to the next one', async () => {
  const { name, deliveries, ids, taken, settle } = await backlog(numbered(3));
  await settle(taken, PARK);
  const { next } = await deliveries.parked(name, null, 2);
  expect(next).toEqual(positionAt(ids[1]));
  expect(await deliveries.parked(name, next, 2)).toMatchObject({ items: [{ item: { id: ids[2] } }], next: null });
});

test('all failing items are listed and made due', async () => {
  const { name, deliveries, taken, takeAll, settle } = await backlog(numbered(1_500));
  await settle(taken, LATER);
  expect(await deliveries.newestIn(name, 'failing', 0, null, 2_000)).toHaveLength(1_500);
  expect(await deliveries.resendWaiting(name)).toBe(1_500);
  expect(await takeAll()).toHaveLength(1_500);
});

test.each([
  ['parked', PARK],
  ['failing', LATER],
] as const)('a page of %s items begins before its cursor, and ends at its limit', async (kind, result) => {
  const { name, deliveries, ids, taken, settle } = await backlog();
  await settle(taken, result);
  const page = await deliveries.newestIn(name, kind, 0, positionAt(ids[200]), 120);
  expect(page.map(({ position }) => position)).toEqual(ids.slice(80, 200).toReversed().map(positionAt));
});

test.each([
  ['waiting', LATER, false],
  ['parked', PARK, false],
  ['dropped', PARK, true],
])('after a seek back, all %s items are new again', async (_, result, drops) => {
  const { name, deliveries, ids, taken, takeAll, settle, state, outcomes } = await backlog();
  await settle(taken, result);
  if (drops) await deliveries.dropParked(name, 'all');
  await deliveries.seek(name, 'beginning');
  expect(await state()).toMatchObject({ unread: COUNT, waiting: 0, parked: 0 });
  const again = await takeAll();
  expect(idsOf(again)).toEqual(ids);
  await settle(again, DONE);
  expect(new Set(await outcomes(ids))).toEqual(new Set(['done']));
});

test('a pull finishes the seek of an instance that has died, before it hands out anything', async () => {
  const { redis, keyspace, name, ids, taken, take, takeAll, settle } = await backlog(numbered(1_500));
  await settle(taken, LATER);
  const begun = { pos: '0-0', passed: 0, replay: 1, own: '1 0-0', sought: '0-0', seeking: 'back', sweep: 'queues -' };
  await redis.hset(keysOfSubscription(keyspace, 0, name).state, begun);
  const again = [...(await take({ waitMs: 600_000 })), ...(await takeAll())];
  expect(again.map(({ item, attemptNumber }) => [item.id, attemptNumber])).toEqual(ids.map((id) => [id, 1]));
  await settle(again, LATER);
  expect(await redis.hget(keysOfSubscription(keyspace, 0, name).state, 'seeking')).toBeNull();
});

test('without its order key, a long queue is ready at once, and before newer items', async () => {
  const { ids, save, take, change } = await backlog(numbered(COUNT, { order: 1 }), ORDERED);
  await save([{ n: 'newer' }]);
  change({ orderKey: undefined });
  expect(idsOf(await take({ max: COUNT - 1 }))).toEqual(ids.slice(1));
});

test('all repeats of an item are found among those of others', async () => {
  const { redis, keyspace, deliveries, ids } = await backlog(numbered(2));
  const notes = redis.pipeline();
  for (let n = 0; n < 1_200; n++)
    notes.xadd(repeatsKey(keyspace, 0), '*', 'i', ids[n % 2]!.replace(/-0$/, ''), 'n', 1, 'd', 0);
  await notes.exec();
  expect(await deliveries.repeatsOf(positionAt(ids[0]))).toHaveLength(600);
});

test('only the newest failures are kept', async () => {
  const { ids, taken, settle, history } = await backlog(numbered(1_500));
  await settle(taken, LATER);
  expect([await history(ids[0]), await history(ids.at(-900))]).toMatchObject([
    { attempts: [] },
    { attempts: [{ outcome: LATER.reason }] },
  ]);
});
