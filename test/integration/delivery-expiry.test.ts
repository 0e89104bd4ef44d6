// Unfinished items whose contents have expired count as missed, wherever they wait.
import { expect, test } from 'vitest';
import { idOf } from '../../src/model/log-id.ts';
import { ownItemsKey } from '../../src/redis/data/keys.ts';
import { DONE, idsOf, LATER, numbered, ORDERED, PARK, positionAt, subscribe } from '../support/delivery-examples.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

async function start(contents: readonly object[], more = {}) {
  const store = await openRedisStore();
  const deliveries = await store.instance();
  return { ...store, deliveries, ...(await subscribe(store, more)), ids: await store.save(contents) };
}

test('parked, waiting and unread items are missed without a pull, and lose their errors; leased ones go on', async () => {
  const { deliveries, ids, take, settle, state, outcomes, expireAll } = await start(numbered(5));
  const [parked, waiting, succeeds, fails] = await take({ max: 4 });
  await settle([parked], PARK);
  await settle([waiting], LATER);
  await deliveries.finishExpired();
  expect(await state()).toMatchObject({ missed: 0, oldestParkedMs: positionAt(parked?.item.id).ms });
  await expireAll();
  await deliveries.finishExpired();
  expect(await state()).toMatchObject({
    parked: 0,
    waiting: 0,
    leased: 2,
    missed: 3,
    missedWanted: 2,
    lastFailure: null,
  });
  await settle([succeeds], DONE);
  await settle([fails], PARK);
  await deliveries.finishExpired();
  expect(await state()).toMatchObject({ parked: 0, unread: 0, missed: 4, done: 1, lastFailure: null });
  expect((await outcomes(ids)).filter((outcome) => outcome === 'expired')).toHaveLength(4);
});

test('a long order queue behind a parked item is missed, and the first living item has its turn', async () => {
  const { deliveries, save, take, settle, state, expireAll } = await start(numbered(500, { order: 1 }), ORDERED);
  await settle(await take(), PARK);
  await take();
  await expireAll();
  const living = await save([{ order: 1 }]);
  expect(await take()).toEqual([]);
  await deliveries.finishExpired();
  expect(await state()).toMatchObject({ parked: 0, waiting: 1, missed: 500, missedWanted: 500 });
  expect(idsOf(await take())).toEqual(living);
});

test('a retry counts only the items that it can send', async () => {
  const { deliveries, name, ids, save, take, settle, state, expireAll } = await start(numbered(3));
  await settle(await take(), PARK);
  await expireAll();
  await save([{ isLiving: true }]);
  await settle(await take(), PARK);
  expect(await deliveries.resendUnfinished(name, [positionAt(ids[0])])).toEqual([]);
  expect([await deliveries.retryParked(name, 'all'), await state()]).toMatchObject([1, { missed: 3, waiting: 1 }]);
});

test('an expired heartbeat is no loss', async () => {
  const { deliveries, redis, keyspace, ids, save, state, expireAll } = await start(numbered(1));
  const position = positionAt(ids[0]);
  await redis.zadd(ownItemsKey(keyspace, position.partition), position.ms, idOf(position));
  await expireAll();
  await save(numbered(20, { isLiving: true }));
  expect(await state()).toMatchObject({ missed: 0, unread: 20 });
  await deliveries.finishExpired();
  expect(await state()).toMatchObject({ missed: 0, unread: 20 });
});

test('a dismissal covers only what was missed until then', async () => {
  const { deliveries, name, save, take, settle, state, expireAll } = await start(numbered(3));
  await settle(await take({ max: 1 }), PARK);
  await expireAll();
  await deliveries.retryParked(name, 'all');
  await deliveries.dismissMissed(name);
  await save([{ isLater: true }]);
  await expireAll();
  expect(await state()).toMatchObject({ missed: 4, missedDismissed: 3, missedWanted: 0 });
});
