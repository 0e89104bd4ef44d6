// Subscriptions on logs and queues in the shape that earlier releases gave them.
import { describe, expect, test } from 'vitest';
import { sortable } from '../../src/model/log-id.ts';
import { itemsKey, keysOfSubscription } from '../../src/redis/data/keys.ts';
import { DeliveryScript } from '../../src/features/delivery/redis/delivery-script.ts';
import { MAX_WAITING } from '../../src/features/delivery/deliveries.ts';
import { DONE, idsOf, numbered, ORDERED, PARK, positionAt, subscribe } from '../support/delivery-examples.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

describe('what earlier versions have left', () => {
  // In 0.2.0, each log had its own clock, so ids were equal in a batch, and reversed after a failover.
  test.each(['1000-0', '2000-0'])('keeps its order if the first id is %s', async (id) => {
    const store = await openRedisStore();
    const saveAt = (partition: number, at: string, n: number) =>
      store.redis.xadd(itemsKey(store.keyspace, partition), at, 'c', `{"order":1,"n":${n}}`, 'm', 'j anonymous token');
    const { take, settle } = await subscribe(store, ORDERED);
    await saveAt(3, id, 1);
    const first = await take();
    await saveAt(2, '1000-0', 2);
    expect(await take()).toEqual([]);
    await settle(first, DONE);
    expect(idsOf(await take())).toEqual(['1000-0-2']);
  });

  test('lists each parked item once, although several partitions have its id', async () => {
    const { redis, keyspace, deliveries } = await openRedisStore();
    const { name, take, settle } = await subscribe({ deliveries });
    for (const partition of [0, 1, 2])
      await redis.xadd(itemsKey(keyspace, partition), '1000-0', 'c', '{}', 'm', 'j anonymous token');
    await settle(await take(), PARK);
    const { items } = await deliveries.parked(name, positionAt('1000-0-1'), 10);
    expect(items.map(({ item }) => item?.id)).toEqual(['1000-0-2']);
  });

  test('does not hand out a parked item because an item with an earlier id has overtaken it', async () => {
    const store = await openRedisStore();
    const saveAt = (partition: number, at: string) =>
      store.redis.xadd(itemsKey(store.keyspace, partition), at, 'c', '{"order":1}', 'm', 'j anonymous token');
    const { name, take, settle } = await subscribe(store, ORDERED);
    await saveAt(3, '2000-0');
    await settle(await take(), PARK);
    await saveAt(2, '1000-0');
    await take();
    expect(await store.deliveries.drop(name, positionAt('1000-0-2'))).toBe('dropped');
    expect(await take()).toEqual([]);
  });

  test('keeps two long numbers apart that round to the same double', async () => {
    const { redis, keyspace, deliveries } = await openRedisStore(1);
    const { take } = await subscribe({ deliveries }, ORDERED);
    for (const order of ['9007199254740995', '9007199254740997'])
      await redis.xadd(itemsKey(keyspace, 0), '*', 'c', `{"order":${order}}`, 'm', 'j anonymous token');
    expect(await take()).toHaveLength(2);
  });

  test('starts afresh where 0.3.0 has removed a subscription, and left the keys that it does not know', async () => {
    const store = await openRedisStore(1);
    const ids = await store.save(numbered(1));
    const { name, take, settle, outcomes } = await subscribe(store);
    await settle(await take(), PARK);
    await store.deliveries.dropParked(name, 'all');
    await store.redis.del(keysOfSubscription(store.keyspace, 0, name).state);
    await settle(await (await subscribe({ deliveries: await store.instance() })).take(), DONE);
    expect(await outcomes(ids)).toEqual(['done']);
  });

  test('begins after the last item of a log that has no clock, also if that item has expired', async () => {
    const store = await openRedisStore(1);
    await store.redis.xadd(itemsKey(store.keyspace, 0), '1000-0', 'c', '{}', 'm', 'j anonymous token');
    const first = await subscribe(store, { from: 'now' });
    expect(await first.take()).toEqual([]);
    await store.expireAll();
    const second = await subscribe(store, { name: 'second', from: 'now' });
    expect(await second.outcomes(['1000-0-0'])).toEqual(['skipped']);
  });

  test('shows how a parked item ends, although release 1.3.1 has stored a doubt about that', async () => {
    const store = await openRedisStore(1);
    const ids = await store.save(numbered(1));
    const { name, take, settle, outcomes } = await subscribe(store);
    await settle(await take(), PARK);
    const { ms, seq } = positionAt(ids[0]);
    await store.redis.zadd(
      keysOfSubscription(store.keyspace, 0, name).endings,
      0,
      `${sortable(`${ms}-${seq}`)} unknown`,
    );
    await store.deliveries.retryParked(name, 'all');
    await settle(await take(), DONE);
    expect(await outcomes(ids)).toEqual(['done']);
  });
});

test('a call about one item first finishes a seek that was interrupted', async () => {
  const store = await openRedisStore(1);
  const ids = await store.save(numbered(3, { order: 1 }));
  const { name, take, history } = await subscribe(store, ORDERED);
  await take();
  const script = new DeliveryScript(store.shards, { acknowledged() {}, unconfirmed() {} }, MAX_WAITING);
  const seek = JSON.stringify({ kind: 'seek', name, from: 'now', token: 'once' });
  await expect.poll(async () => (await script.run(store.shards.shardOf(0), [seek])).kind).toBe('confirmed');
  expect(await history(ids[2])).toMatchObject({ state: 'finished', outcome: 'skipped' });
});
