// What only subscriptions in Redis have: several instances, connections that break, and limited memory. See
// delivery-examples.test.ts for the states of an item.
import { Redis } from 'ioredis';
import { describe, expect, test, vi } from 'vitest';
import { ServiceFailure } from '../../src/model/errors.ts';
import { itemAt } from '../../src/model/item.ts';
import {
  countsKey,
  givenKey,
  itemsKey,
  keysOfSubscription,
  type Keyspace,
  partitionLockKey,
  subscriptionsKey,
} from '../../src/redis/data/keys.ts';
import { type LogReader, redisLogReader } from '../../src/redis/data/log-reader.ts';
import { DeliveryScript } from '../../src/features/delivery/redis/delivery-script.ts';
import { Dispatcher, type Report } from '../../src/features/delivery/dispatcher.ts';
import { readSubscriptions } from '../../src/features/delivery/subscription-file.ts';
import {
  AT_ONCE,
  DONE,
  ENDED,
  idsOf,
  LATER,
  numbered,
  ofType,
  ORDERED,
  PARK,
  positionAt,
  subscribe,
} from '../support/delivery-examples.ts';
import { atEnd } from '../support/ending.ts';
import {
  onlyShard,
  openTestStore,
  openUncheckedStore,
  redisAtMaster,
  saveAged,
  singleShard,
} from '../support/open-store.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';
import { RedisServer } from '../support/redis-server.ts';

const WAITS = { waitMs: 600_000 };
const HOUR_MS = 3_600_000;

/** A subscription, the same at another instance, and items. */
async function twoInstances(contents: readonly object[], more = {}) {
  const store = await openRedisStore();
  const [here, there] = [await subscribe(store, more), await subscribe({ deliveries: await store.instance() }, more)];
  return { ...store, here, there, ids: await store.save(contents) };
}

describe('a waiting pull', () => {
  test('gets an item that is saved later, and one that another instance gives back', async () => {
    const { here, there, save } = await twoInstances([]);
    const waiting = here.take(WAITS);
    await here.take();
    const ids = await save(numbered(1));
    const first = await waiting;
    expect(idsOf(first)).toEqual(ids);
    const again = here.take(WAITS);
    await here.take();
    await there.settle(first, { disposition: 'release' });
    expect(await again).toMatchObject([{ item: { id: ids[0] }, attemptNumber: 1 }]);
  });

  test('gets an item that has failed at another instance, when its retry is due', async () => {
    const { here, there, ids } = await twoInstances(numbered(1));
    const first = await there.take();
    const waiting = here.take(WAITS);
    await here.take();
    await there.settle(first, AT_ONCE);
    expect(await waiting).toMatchObject([{ item: { id: ids[0] }, attemptNumber: 2 }]);
  });

  test('gets the slot that another instance frees', async () => {
    const { here, there, ids } = await twoInstances(numbered(2));
    const limits = { leased: 1 };
    const first = await there.take({ limits });
    const waiting = here.take({ ...WAITS, limits });
    await here.take({ limits });
    await there.settle(first, DONE);
    expect(idsOf(await waiting)).toEqual([ids[1]]);
  });

  test('notices a seek at another instance', async () => {
    const { here, there, ids, deliveries } = await twoInstances(numbered(1));
    await there.settle(await there.take(), DONE);
    const waiting = there.take(WAITS);
    await there.take();
    await deliveries.seek(here.name, 'beginning');
    expect(idsOf(await waiting)).toEqual(ids);
  });

  test('ends when it is aborted, and takes nothing away from others', async () => {
    const { here, ids } = await twoInstances(numbered(1));
    const ending = new AbortController();
    const waiting = here.take({ ...WAITS, signal: ending.signal });
    ending.abort();
    expect(await waiting).toEqual([]);
    expect(await here.take(WAITS)).toMatchObject([{ item: { id: ids[0] }, attemptNumber: 1 }]);
  });
});

describe('two instances', () => {
  test('hand out each item once, and count each unwanted one once', async () => {
    const contents = numbered(300).map(({ n }) => ({ n, type: n % 3 === 0 ? 'paid' : 'draft' }));
    const { here, there, ids } = await twoInstances(contents, ofType('paid'));
    const drain = async (one: typeof here): Promise<string[]> => {
      const taken = idsOf(await one.take({ max: 3 }));
      return taken.length === 0 ? [] : [...taken, ...(await drain(one))];
    };
    const all = await Promise.all([here, there, here, there].map(drain));
    expect(all.flat().toSorted()).toEqual(ids.filter((_, n) => n % 3 === 0).toSorted());
    expect(await here.state()).toMatchObject({ unread: 0, leased: 100, filtered: 200 });
  });

  test('leave no gap when one joins the other, which was alone for long', async () => {
    const { here, there, ids } = await twoInstances(numbered(120));
    const taken: string[] = [];
    const turns = [...Array.from({ length: 30 }, () => here), there, there, here, there, here, here];
    for (const instance of turns) taken.push(...idsOf(await instance.take({ ...WAITS, max: 3 })));
    while (taken.length < ids.length) taken.push(...idsOf(await here.take({ ...WAITS, max: 100 })));
    expect(taken.toSorted()).toEqual(ids.toSorted());
  });

  test('leave no gap if one has moved the position back', async () => {
    const { here, there, ids, save, deliveries } = await twoInstances(numbered(8), ORDERED);
    await there.settle(await there.take(), DONE);
    ids.push(...(await save(numbered(8, { order: 1 }))));
    await deliveries.seek(here.name, 'beginning');
    expect(idsOf(await there.take({ max: 1 }))).toEqual([ids[0]]);
  });

  test('hand out no item that the other has erased after it was read', async () => {
    const { there, ids, erase } = await twoInstances(numbered(3));
    await there.take({ max: 1 });
    await erase(ids[1]!);
    expect(idsOf(await there.take())).toEqual([ids[2]]);
  });
});

test('subscriptions of one instance read each content once', async () => {
  const { redis, keyspace, save, instance } = await openRedisStore();
  const log = redisLogReader(onlyShard(redis, keyspace));
  let read = 0;
  const after: LogReader['after'] = async (...args) => {
    const pages = await log.after(...args);
    read += pages.flatMap(({ entries }) => entries).length;
    return pages;
  };
  const deliveries = await instance({ log: { ...log, after } });
  await save(numbered(10));
  for (const name of ['first', 'second'])
    expect(await (await subscribe({ deliveries }, { name })).take()).toHaveLength(10);
  expect(read).toBe(10);
});

test('the rate counts only wanted items', async () => {
  const contents = numbered(100).map(({ n }) => ({ n, type: n % 50 === 49 ? 'paid' : 'draft' }));
  const { here, ids } = await twoInstances(contents, ofType('paid'));
  const limits = { perSecond: 0.001 };
  expect(idsOf(await here.take({ limits }))).toEqual([ids[49]]);
  expect(await here.take({ limits })).toEqual([]);
  expect(await here.state()).toMatchObject({ isAtRate: true });
});

test('no second has more items than the rate, over all instances, and a waiting pull gets the next one', async () => {
  const { here, there } = await twoInstances(numbered(150));
  const limits = { perSecond: 60 };
  const times: number[] = [];
  const work = async ({ take }: typeof here): Promise<void> => {
    while (times.length < 100) {
      const taken = await take({ ...WAITS, limits, max: 20 });
      times.push(...taken.map(({ leasedUntilMs }) => leasedUntilMs));
    }
  };
  await Promise.all([work(here), work(there)]);
  times.sort((a, b) => a - b);
  expect(Math.min(...times.slice(60).map((ms, i) => ms - times[i]!))).toBeGreaterThan(1_000);
});

test('leases, retries and pauses end after the times that were given, and a parked item has its time', async () => {
  const { there, ids, deliveries } = await twoInstances(numbered(5));
  const [, extended, failed, putOff, parked] = await there.take({ leaseMs: HOUR_MS });
  await there.settle([extended], { disposition: 'extend', leaseMs: 2 * HOUR_MS });
  await there.settle([failed], { ...LATER, afterMs: 3 * HOUR_MS });
  await there.settle([putOff], { disposition: 'release', afterMs: 4 * HOUR_MS });
  await there.settle([parked], PARK);
  await deliveries.pause(there.name, 5 * HOUR_MS);
  const times = [
    (await deliveries.parked(there.name, null, 1)).items[0]?.parkedAtMs,
    ...(await Promise.all(ids.slice(0, 4).map(async (id) => (await there.history(id))?.dueMs))),
    (await there.state())?.pausedUntilMs,
  ];
  expect(times.map((ms) => (Number(ms) - Date.now()) / HOUR_MS)).toEqual(
    [0, 1, 2, 3, 4, 5].map((n) => expect.closeTo(n, 0)),
  );
});

test('the order queues have the room of all partitions', async () => {
  const store = await openRedisStore(4);
  const { take, state } = await subscribe({ deliveries: await store.instance({ maxWaiting: 2 }) }, ORDERED);
  await store.save(numbered(7, { order: 1 }));
  await take();
  expect(await state()).toMatchObject({ unread: 0, blockedBy: null });
  await store.save(numbered(2, { order: 1, isLater: true }));
  await take();
  expect(await state()).toMatchObject({ unread: 1, blockedBy: { limit: 'order-queue' } });
});

test('an item that was alone in its pull is to blame for a silence, also after a longer lease', async () => {
  const { take, settle } = (await twoInstances(numbered(1))).there;
  await settle(await take(), { disposition: 'extend', ...ENDED });
  expect(await take()).toMatchObject([{ attemptNumber: 2, mayBeParked: true }]);
});

test('a pull that fails in the middle passes no item', async () => {
  const { there, ids, redis, keyspace } = await twoInstances(numbered(1, { order: 1 }), ORDERED);
  const { keys } = keysOfSubscription(keyspace, positionAt(ids[0]).partition, there.name);
  await redis.set(keys, 'of the wrong type');
  await expect(there.take()).rejects.toThrow('WRONGTYPE');
  await redis.del(keys);
  expect(idsOf(await there.take())).toEqual(ids);
});

test('later calls of the same script do not see how far a failed pull has come', async () => {
  const { there, ids, redis, keyspace } = await twoInstances(numbered(1, { order: 1 }), ORDERED);
  const { partition } = positionAt(ids[0]);
  await redis.set(keysOfSubscription(keyspace, partition, there.name).keys, 'of the wrong type');
  const run = vi.spyOn(DeliveryScript.prototype, 'run');
  atEnd(() => run.mockRestore());
  await expect(there.take()).rejects.toThrow('WRONGTYPE');

  const script = run.mock.contexts.at(-1) as DeliveryScript;
  const [shard, failing] = run.mock.lastCall!;
  const state = JSON.stringify({ kind: 'state', name: there.name, partitions: [partition] });
  const { replies } = (await script.run(shard, [state, ...failing, state])) as { replies: readonly unknown[] };
  expect(replies).toEqual([
    [[partition, expect.any(String)]],
    ['!error', expect.stringContaining('WRONGTYPE')],
    replies[0],
  ]);
});

test('an item is not given up because a node that is behind lacks it', async () => {
  const { redis, keyspace, deliveries, save, instance } = await openRedisStore();
  const ids = await save(numbered(1));
  await (await subscribe({ deliveries })).take(ENDED);
  const log = redisLogReader(onlyShard(redis, keyspace));
  vi.spyOn(log, 'at').mockResolvedValueOnce(null);
  const { take } = await subscribe({ deliveries: await instance({ log }) });
  expect(await take({ waitMs: 120_000 })).toMatchObject([{ item: { id: ids[0] }, attemptNumber: 2 }]);
});

const givenKeysIn = async (redis: Redis, keyspace: Keyspace) =>
  (await redis.scanStream({ match: givenKey(keyspace, 0, '*'), count: 10_000 }).toArray()).flat() as string[];

test('a repeated report writes, because WAIT confirms nothing without a write, and what it writes expires', async () => {
  const { redis, keyspace, save, instance } = await openRedisStore();
  await save(numbered(1));
  const { take, settle } = await subscribe({ deliveries: await instance() });
  const taken = await take();
  await settle(taken, DONE);
  await redis.del(await givenKeysIn(redis, keyspace));
  await settle(taken, DONE);
  const [key = ''] = await givenKeysIn(redis, keyspace);
  expect(await redis.pttl(key)).toBeGreaterThan(0);
});

test('reading a state writes, too, or deliveries would wait up to a second for its confirmation', async () => {
  const { redis, keyspace, instance } = await openRedisStore();
  const { state } = await subscribe({ deliveries: await instance() });
  await redis.del(await givenKeysIn(redis, keyspace));
  await state();
  expect(await givenKeysIn(redis, keyspace)).not.toEqual([]);
});

test('the last failure is the latest of all partitions', async () => {
  const { here } = await twoInstances(numbered(40));
  const taken = await here.take();
  const [first, second] = Map.groupBy(taken, ({ item }) => positionAt(item.id).partition).values();
  await here.settle([first![0]], { ...LATER, reason: 'earlier' });
  // Two failures can be in the same millisecond.
  const failAgain = async () => {
    await here.settle([second!.pop()], { ...LATER, reason: 'later' });
    return (await here.state())?.lastFailure?.reason;
  };
  await expect.poll(failAgain).toBe('later');
});

test('the history numbers an attempt as its worker saw it, also after a release', async () => {
  const { here, ids } = await twoInstances(numbered(1));
  await here.settle(await here.take(), { disposition: 'release' });
  const [delivery] = await here.take();
  await here.settle([delivery], LATER);
  expect(delivery?.attemptNumber).toBe(1);
  expect(await here.history(ids[0])).toMatchObject({ attempts: [{ attemptNumber: 1 }] });
});

test('`unread` is an estimate after a seek into a long log, until its end is read', async () => {
  const { here, ids, deliveries } = await twoInstances(numbered(400));
  await deliveries.seek(here.name, positionAt(ids[200]));
  expect(await here.state()).toMatchObject({ isUnreadGuessed: true });
  for (let n = 0; n < 3; n++) await here.take();
  expect(await here.state()).toMatchObject({ isUnreadGuessed: false, unread: 0, leased: 200 });
});

describe('a connection', () => {
  test.each([{}, ORDERED])(
    'that loses a reply gives its items back at once, as if nobody had tried: %j',
    async (more) => {
      const { redis, keyspace, save, instance } = await openRedisStore();
      let lost = 0;
      const ackRule = () => ({ commands: [], judge: () => (lost-- > 0 ? ('short_wait' as const) : null) });
      const shards = singleShard(
        { ...onlyShard(redis, keyspace).shardOf(0), deliveries: { redis, ackRule } },
        keyspace,
      );
      const deliveries = await instance({ shards });
      const { name, take } = await subscribe({ deliveries }, more);
      // A seek raises the replay number that attempts carry, so this test does not use its default.
      await deliveries.seek(name, 'beginning');
      await take();
      const ids = await save(numbered(5).map(({ n }) => ({ order: n })));
      lost = 3;
      expect(await take()).toMatchObject(ids.map((id) => ({ item: { id }, attemptNumber: 1, isRetry: false })));
      expect(lost).toBeLessThan(0);
    },
  );

  test.each([0, 2])('that loses %i replies counts each attempt once, however often it is reported', async (losses) => {
    const { redis, keyspace, save, instance } = await openRedisStore();
    let lost = 0;
    const ackRule = () => ({ commands: [], judge: () => (lost-- > 0 ? ('short_wait' as const) : null) });
    const shards = singleShard({ ...onlyShard(redis, keyspace).shardOf(0), deliveries: { redis, ackRule } }, keyspace);
    const counted: string[] = [];
    const dispatcher = new Dispatcher({
      deliveries: await instance({ shards }),
      onEnded: (_subscription, ended) => void counted.push(...ended.map(({ result }) => result)),
      nowMs: Date.now,
      random: () => 0,
    });
    const subscription = readSubscriptions('{"subscriptions":{"shop":{"from":"beginning"}}}').get('shop')!;
    const take = () => dispatcher.take(subscription, { max: 1, leaseMs: HOUR_MS, ...WAITS });
    await save(numbered(4));
    const reports: Report[] = [];
    for (const disposition of ['done', 'park', 'release', 'retry'] as const) {
      const { receipt } = (await take())[0]!;
      reports.push({ receipt, disposition, reason: 'down', afterMs: disposition === 'retry' ? 0 : HOUR_MS });
    }
    for (let n = 0; n < 2; n++) {
      lost = losses;
      expect(await dispatcher.report(subscription, reports)).toEqual(reports.map(() => 'settled'));
    }
    await take();
    expect((await dispatcher.report(subscription, reports)).at(-1)).toBe('taken-over');
    expect(counted).toEqual(['delivered', 'parked', 'postponed', 'failed']);
  });

  test('that loses a reply takes nothing away from the consumers of another instance', async () => {
    const { redis, save, instance } = await openRedisStore();
    const other = await subscribe({ deliveries: await instance() });
    const beforeReply = vi.fn<() => Promise<void>>();
    const evalsha = async (...args: Parameters<Redis['evalsha']>) => {
      const reply = await redis.evalsha(...args);
      await beforeReply();
      return reply;
    };
    const breaking = new Proxy(redis, {
      get: (target, name) => (name === 'evalsha' ? evalsha : Reflect.get(target, name, target)),
    });
    const { take } = await subscribe({ deliveries: await instance({ deadlineMs: 600_000 }, breaking) });
    beforeReply.mockImplementationOnce(async () => {
      // So that it has sent more batches.
      for (let n = 0; n < 5; n++) await other.take();
      await save(numbered(1));
      await other.take();
      throw new Error('Connection is closed.');
    });
    expect(await take()).toEqual([]);
    expect(await other.state()).toMatchObject({ leased: 1 });
  });

  test('that breaks before a call takes nothing away from consumers', async () => {
    const { redis, save, instance } = await openRedisStore();
    await save(numbered(1));
    let isBroken = false;
    const evalsha = async (...args: Parameters<Redis['evalsha']>) => {
      if (!isBroken) return redis.evalsha(...args);
      isBroken = false;
      throw new Error('Connection is closed.');
    };
    const breaking = new Proxy(redis, {
      get: (target, name) => (name === 'evalsha' ? evalsha : Reflect.get(target, name, target)),
    });
    const { take } = await subscribe({ deliveries: await instance({}, breaking) });
    expect(await take()).toHaveLength(1);
    isBroken = true;
    expect(await take()).toEqual([]);
    expect(isBroken).toBe(false);
  });

  test('that is replaced after a read hands out nothing that a failover has removed', async () => {
    const { redis, keyspace, save, instance } = await openRedisStore(1);
    const own = await redisAtMaster();
    const log = redisLogReader(onlyShard(own, keyspace));
    let unconfirmed: string | undefined;
    const after: LogReader['after'] = async (...args) => {
      const pages = await log.after(...args);
      if (unconfirmed === undefined) return pages;
      await redis.xdel(itemsKey(keyspace, 0), unconfirmed.replace(/-0$/, ''));
      unconfirmed = undefined;
      own.disconnect(true);
      await new Promise((resolve) => own.once('ready', resolve));
      return pages;
    };
    const { take } = await subscribe({ deliveries: await instance({ log: { ...log, after } }, own) });
    const ids = await save(numbered(2));
    unconfirmed = ids[1];
    expect(idsOf(await take())).toEqual([ids[0]]);
  });
});

describe('outcomes', () => {
  test('take no memory for items that are done or filtered out', async () => {
    const { here, redis, keyspace, save } = await twoInstances([], { ...ORDERED, ...ofType('paid') });
    const finish = async (from: number): Promise<number[]> => {
      await save(numbered(100).map(({ n }) => ({ order: from + n, type: n % 2 === 0 ? 'paid' : 'draft' })));
      await here.settle(await here.take(), DONE);
      const keys = Object.values(keysOfSubscription(keyspace, 0, here.name));
      const lengths = keys.map(async (key) =>
        (await redis.type(key)) === 'hash' ? redis.hlen(key) : redis.zcard(key),
      );
      return Promise.all(lengths);
    };
    const first = await finish(0);
    expect(await finish(100)).toEqual(first);
  });

  test('are unknown, and never done, when too many items were dropped since', async () => {
    const store = await openRedisStore(1);
    const deliveries = await store.instance({ maxWaiting: 2 });
    const { name, take, settle, outcomes } = await subscribe({ deliveries });
    const ids = await store.save(numbered(4));
    for (const result of [PARK, DONE, PARK, PARK]) {
      await settle(await take({ max: 1 }), result);
      await deliveries.dropParked(name, 'all');
    }
    expect(await outcomes(ids)).toEqual([null, 'done', 'dropped', 'dropped']);
    await deliveries.seek(name, 'beginning');
    await settle(await take(), DONE);
    expect(await outcomes(ids)).toEqual(['done', 'done', 'done', 'done']);
  });
});

test.each([
  ['holds up only its own items', {}, ['3000-0-1']],
  ['lets nothing overtake its items, with an order key', ORDERED, []],
])('a partition at its limit %s', async (_, more, expected) => {
  const { redis, keyspace, instance } = await openRedisStore();
  const saveAt = (partition: number, at: string, order: number) =>
    redis.xadd(itemsKey(keyspace, partition), at, 'c', `{"order":${order}}`, 'm', 'j anonymous token');
  const { take, settle } = await subscribe({ deliveries: await instance({ maxWaiting: 1 }) }, more);
  await saveAt(0, '1000-0', 1);
  await settle(await take(), LATER);
  await saveAt(0, '2000-0', 2);
  await saveAt(1, '3000-0', 2);
  expect(idsOf([...(await take()), ...(await take())])).toEqual(expected);
});

test('in a cluster, nothing is handed out of a partition that is being moved', async () => {
  const store = await openRedisStore();
  const shards = { ...onlyShard(store.redis, store.keyspace), isCluster: true };
  const { take } = await subscribe({ deliveries: await store.instance({ shards }) });
  const ids = await store.save(numbered(40));
  await store.redis.set(partitionLockKey(store.keyspace, 1), 'moving');
  expect(idsOf(await take())).toEqual(ids.filter((id) => !id.endsWith('-1')));
});

test('the retry that has been due for longest comes first', async () => {
  const store = await openRedisStore(1);
  const ids = await store.save(numbered(2));
  const { take, settle, resend } = await subscribe(store);
  const [, failed] = await take(ENDED);
  await settle([failed], LATER);
  await resend(ids[1]);
  expect(idsOf(await take({ max: 1 }))).toEqual([ids[1]]);
});

test('an item is failing if it has failed, was put off, or its lease has ended', async () => {
  const store = await openRedisStore(1);
  const ids = await store.save(numbered(7));
  const { name, take, settle, resend, state } = await subscribe(store);
  const [failed, putOff, released, resent, , again] = await take({ max: 6 });
  await settle([again], AT_ONCE);
  await take({ max: 1 });
  await take(ENDED);
  await settle([failed], LATER);
  await settle([putOff], { disposition: 'release', afterMs: LATER.afterMs });
  await settle([released], { disposition: 'release' });
  await settle([resent], DONE);
  await resend(ids[3]);
  const failure = { reason: LATER.reason };
  expect(await store.deliveries.newestIn(name, 'failing', 0, null, 10)).toMatchObject([
    { position: positionAt(ids[6]), failure: { reason: 'no response' } },
    { position: positionAt(ids[5]), failure },
    { position: positionAt(ids[1]), failure: null },
    { position: positionAt(ids[0]), failure },
  ]);
  expect(await state()).toMatchObject({ oldestUnfinishedMs: positionAt(ids[0]).ms });
});

test('items that expired before a subscription began count as expired only if it wanted them', async () => {
  const store = await openRedisStore(1);
  const ids = await store.save(numbered(1));
  await store.expireAll();
  expect(await (await subscribe(store)).outcomes(ids)).toEqual(['expired']);
  expect(await (await subscribe(store, { name: 'late', from: 'now' })).outcomes(ids)).toEqual(['skipped']);
});

test('a removed subscription leaves no key', async () => {
  const store = await openRedisStore(1);
  await store.save(numbered(2, { order: 1 }));
  const { name, take, settle } = await subscribe(store, ORDERED);
  await settle(await take(), PARK);
  await store.deliveries.remove(name);
  await store.deliveries.reportEndpoint(name, 'late');
  const keys = Object.values(keysOfSubscription(store.keyspace, 0, name));
  expect(await store.redis.exists(...keys, subscriptionsKey(store.keyspace, 0))).toBe(0);
});

test('an item fails since its first failure, however it fails later', async () => {
  const { take, settle } = (await twoInstances(numbered(1))).here;
  await settle(await take(), AT_ONCE);
  const [{ failingSinceMs } = {}] = await take(ENDED);
  await expect.poll(() => Date.now()).toBeGreaterThan(failingSinceMs! + 1);
  await take(ENDED);
  await settle(await take(), AT_ONCE);
  expect(await take()).toMatchObject([{ attemptNumber: 5, failingSinceMs }]);
});

test('`unread` is right again at the end of a log that has lost an entry without a note', async () => {
  const { redis, keyspace, deliveries, save } = await openRedisStore(1);
  const { take, state } = await subscribe({ deliveries });
  const { ms, seq } = positionAt((await save(numbered(3)))[1]);
  await redis.xdel(itemsKey(keyspace, 0), `${ms}-${seq}`);
  expect(await take()).toHaveLength(2);
  await take();
  expect(await state()).toMatchObject({ unread: 0 });
});

test('the oldest unfinished item is found, whichever is due first', async () => {
  const { redis, keyspace, deliveries } = await openRedisStore(1);
  const { take, settle, state } = await subscribe({ deliveries });
  for (const id of ['1000-0', '2000-0'])
    await redis.xadd(itemsKey(keyspace, 0), id, 'c', '{}', 'm', 'j anonymous token');
  await settle((await take()).slice(0, 1), LATER);
  expect(await state()).toMatchObject({ oldestUnfinishedMs: 1_000 });
});

test('a start at a time has the items of that millisecond, and none before', async () => {
  const { redis, keyspace, deliveries } = await openRedisStore(1);
  for (const id of ['999-7', '1000-0'])
    await redis.xadd(itemsKey(keyspace, 0), id, 'c', '{}', 'm', 'j anonymous token');
  const { take } = await subscribe({ deliveries }, { from: { timeMs: 1_000 } });
  expect(idsOf(await take())).toEqual(['1000-0-0']);
});

test('a start at a time counts only later items as unread, in each partition', async () => {
  const { redis, keyspace, deliveries } = await openRedisStore(2);
  for (const [partition, ids] of [
    ['1-0', '2-0', '1000-0'],
    ['1000-0', '1001-0'],
  ].entries()) {
    for (const id of ids) await redis.xadd(itemsKey(keyspace, partition), id, 'c', '{}', 'm', 'j anonymous token');
    await redis.hset(countsKey(keyspace, partition), 'saved', ids.length);
  }
  const { state } = await subscribe({ deliveries }, { from: { timeMs: 1_000 } });
  expect(await state()).toMatchObject({ unread: 3 });
});

test('an item with the same time in another partition stays parked', async () => {
  const { redis, keyspace, deliveries } = await openRedisStore(2);
  const { name, take, settle } = await subscribe({ deliveries });
  for (const partition of [0, 1])
    await redis.xadd(itemsKey(keyspace, partition), '1000-0', 'c', '{}', 'm', 'j anonymous token');
  await settle(await take(), PARK);
  expect(await deliveries.dropParked(name, [positionAt('1000-0-1')])).toBe(1);
  expect((await deliveries.parked(name, null, 9)).items).toMatchObject([{ position: positionAt('1000-0-0') }]);
});

test('the pages of parked items have those of all partitions in order, and no content that has expired', async () => {
  const { here, ids, deliveries, expireAll } = await twoInstances(numbered(12));
  await here.settle(await here.take(), PARK);
  const first = await deliveries.parked(here.name, null, 7);
  await expireAll();
  const second = await deliveries.parked(here.name, first.next, 7);
  expect([...first.items, ...second.items].map(({ position }) => position)).toEqual(ids.map(positionAt));
  expect(second.items.map(({ item }) => item)).toEqual([null, null, null, null, null]);
});

test('a failing and a parked item are listed with their last failure', async () => {
  const store = await openRedisStore(1);
  await store.save(numbered(2));
  const { name, take, settle } = await subscribe(store);
  await settle(await take(), { ...AT_ONCE, reason: 'the first' });
  const [failing, parked] = await take();
  await settle([failing], LATER);
  await settle([parked], PARK);
  const newestIn = (state: 'failing' | 'parked') => store.deliveries.newestIn(name, state, 0, null, 9);
  expect(await newestIn('failing')).toMatchObject([{ failure: { reason: LATER.reason } }]);
  expect(await newestIn('parked')).toMatchObject([{ failure: { reason: PARK.reason } }]);
});

test('a full Redis still hands out items, and takes their reports', async () => {
  const server = await RedisServer.started();
  const own = new Redis(server.url, { protocol: 2, maxRetriesPerRequest: null }).on('error', () => {});
  atEnd(() => own.disconnect());
  const { keyspace, instance } = await openRedisStore(1);
  await saveAged(own, keyspace, 'the last that went in', 0);
  const { take, settle } = await subscribe({ deliveries: await instance({}, own) });
  await own.config('SET', 'maxmemory', '1');
  expect(await settle(await take(), DONE)).toEqual(['settled']);
});

test('an item that an operator parks lets the next one with its key go, on request', async () => {
  const continuing = { ...ORDERED, whenParked: 'continue' } as const;
  const { here, ids, deliveries } = await twoInstances(numbered(2, { order: 1 }), continuing);
  await here.settle(await here.take(), LATER);
  expect(await deliveries.park({ ...continuing, name: here.name }, positionAt(ids[0]))).toBe('parked');
  expect(idsOf(await here.take())).toEqual([ids[1]]);
});

test('the states of several items are in their order, for the subscriptions that the store knows', async () => {
  const contents = [{ type: 'paid', order: 1 }, { type: 'paid', order: 1, n: 2 }, { type: 'paid' }, { type: 'draft' }];
  const { here, ids, deliveries } = await twoInstances(contents, { ...ORDERED, ...ofType('paid') });
  const [failed, done] = await here.take();
  await here.settle([failed], LATER);
  await here.settle([done], DONE);
  const items = ids.map((id, n) =>
    itemAt(positionAt(id), { content: { kind: 'json', text: JSON.stringify(contents[n]) }, details: {} }, 'anonymous'),
  );
  const plain = { subscription: here.name, outcome: null, dueMs: null, isFailing: false, isQueued: false };
  expect(await deliveries.statesOf(['unknown', here.name], items)).toEqual([
    [{ ...plain, state: 'waiting', dueMs: expect.any(Number), isFailing: true }],
    [{ ...plain, state: 'waiting', isQueued: true }],
    [{ ...plain, state: 'finished', outcome: 'done' }],
    [{ ...plain, state: 'finished', outcome: 'filtered' }],
  ]);
});

test('failing and parked items have their last failure, and the attempts that have ended and count', async () => {
  const { here, ids, deliveries } = await twoInstances(numbered(5));
  const [twice, parked, putOff, done] = await here.take({ max: 4 });
  await here.settle([twice], { ...AT_ONCE, reason: 'first' });
  await here.settle([parked], { ...PARK, reason: 'for good' });
  await here.settle([putOff], { disposition: 'release', afterMs: HOUR_MS });
  await here.settle([done], DONE);
  const troubles = () => deliveries.troublesOf(here.name, ids.map(positionAt));
  const again = (await here.take()).filter(({ item }) => item.id === ids[0]);
  expect(await troubles()).toMatchObject([
    { state: 'failing', attempts: 1, failure: { reason: 'first' } },
    { state: 'parked', attempts: 1, failure: { reason: 'for good' } },
    { state: 'failing', attempts: 0, failure: null },
    null,
    null,
  ]);
  await here.settle(again, { ...LATER, reason: 'second' });
  expect((await troubles())[0]).toMatchObject({ attempts: 2, failure: { reason: 'second' } });
});

test('a long reason is cut, also in the middle of a character', async () => {
  const { take, settle, state } = (await twoInstances(numbered(1))).here;
  await settle(await take(), { ...LATER, reason: `x${'😀'.repeat(300)}` });
  expect(await state()).toMatchObject({ lastFailure: { reason: `x${'😀'.repeat(249)}\uFFFD` } });
});

test('no more unread items are dropped than the store can remember', async () => {
  const store = await openRedisStore(1);
  const ids = await store.save(numbered(3));
  const deliveries = await store.instance({ maxWaiting: 2 });
  const { name, take } = await subscribe({ deliveries });
  const outcomes = [];
  for (const id of ids) outcomes.push(await deliveries.drop(name, positionAt(id)));
  expect([outcomes, idsOf(await take())]).toEqual([['dropped', 'dropped', 'unread'], [ids[2]]]);
});

test('an id of a partition that does not exist is not found', async () => {
  const { deliveries, here } = await twoInstances([]);
  const [{ name }, position] = [here, positionAt('1000-0-4')];
  const outcomes = [deliveries.park({ name }, position), deliveries.drop(name, position), here.resend('1000-0-4')];
  expect(await Promise.all(outcomes)).toEqual(['not-found', 'not-found', 'not-found']);
  expect(await deliveries.historyOf(position)).toEqual([]);
});

test('closing ends a pull that waits, and later calls fail', async () => {
  const deliveries = await (await openRedisStore()).instance();
  const { take, state } = await subscribe({ deliveries });
  const waiting = take(WAITS);
  await take();
  deliveries.close();
  expect(await waiting).toEqual([]);
  await expect(state()).rejects.toThrow('the deliveries are closed');
});

test('a cluster refuses an order key, because it could not keep the order', async () => {
  const { redis, keyspace, instance } = await openRedisStore();
  const deliveries = await instance({ shards: { ...onlyShard(redis, keyspace), isCluster: true } });
  const { take, change } = await subscribe({ deliveries });
  change(ORDERED);
  await expect(take()).rejects.toThrow('cannot keep the order');
  await expect(subscribe({ deliveries }, ORDERED)).rejects.toThrow('cannot keep the order');
});

test('an id that is not erased lowers no count', async () => {
  const { here, erase } = await twoInstances(numbered(20));
  await erase('99999999999999-0-0');
  expect(await here.state()).toMatchObject({ unread: 20 });
});

test('a changed space gets nothing of what waits in the former one', async () => {
  const { here, deliveries } = await twoInstances(numbered(1));
  await here.take(ENDED);
  const changed = { name: here.name, space: 'acme', from: 'now' } as const;
  expect(await deliveries.create(changed)).toBe(false);
  expect(await deliveries.take(changed, { max: 1, leaseMs: 1, waitMs: 0 })).toEqual([]);
  expect(await here.take()).toHaveLength(1);
  await deliveries.remove(here.name);
  expect(await deliveries.create(changed)).toBe(true);
});

test('a call fails while the instance does not know the layout of the data', async () => {
  const { deliveries } = openUncheckedStore({ deadlineMs: 100 });
  const taking = deliveries.take({ name: 'early', from: 'now' }, { max: 1, leaseMs: 1, waitMs: 0 });
  await expect(taking).rejects.toThrow(ServiceFailure);
});

test('the last report about an endpoint is kept', async () => {
  const store = await openRedisStore();
  await store.deliveries.reportEndpoint('example', 'too early');
  const { state } = await subscribe(store);
  expect(await state()).toMatchObject({ endpoint: null });
  await store.deliveries.reportEndpoint('example', 'it is down \ud83d');
  expect((await state())?.endpoint).toEqual({ ageMs: expect.any(Number), problem: 'it is down \ufffd' });
});

test('a report about an endpoint has its age, which shows that the push workers have stopped', async () => {
  const { here, redis, keyspace, deliveries } = await twoInstances([]);
  const hoursOld = async () => Number((await here.state())?.endpoint?.ageMs) / HOUR_MS;
  await redis.hset(keysOfSubscription(keyspace, 0, here.name).state, 'receiver', `${Date.now() - HOUR_MS} `);
  expect(await hoursOld()).toBeCloseTo(1, 0);
  await deliveries.reportEndpoint(here.name, '');
  expect(await hoursOld()).toBeCloseTo(0, 0);
});

test('all instances sign receipts with the same secret', async () => {
  const { deliveries, keyspace } = await openRedisStore();
  const secret = await deliveries.receiptSecret();
  expect(secret).toHaveLength(32);
  expect(await (await openTestStore({ keyspace })).deliveries.receiptSecret()).toEqual(secret);
});

describe('the limit of leased retries', () => {
  const limits = { leased: 6, leasedRetries: 3 };

  test.each([
    ['failed', {}],
    ['lost their lease', { leaseMs: 0 }],
  ])('holds over all instances for items that have %s, and leaves the rest to new ones', async (how, lease) => {
    const { here, there, save } = await twoInstances(numbered(8));
    const first = await here.take(lease);
    if (how === 'failed') await here.settle(first, AT_ONCE);
    const retries = await here.take({ max: 2, limits });
    expect([retries.length, (await there.take({ limits })).length]).toEqual([2, 1]);

    const fresh = await save(numbered(2, { isNew: true }));
    // An item that was given back untouched is no retry.
    await there.settle(await there.take({ limits }), { disposition: 'release' });
    expect(idsOf(await there.take({ limits })).toSorted()).toEqual(fresh.toSorted());
    await here.settle(retries.slice(0, 1), DONE);
    expect(await there.take({ limits })).toMatchObject([{ isRetry: true }]);
  });
});

describe('a pull with a share of the partitions', () => {
  const share = { index: 1, count: 2 };

  test('reads only that share while it has items, and then takes the others', async () => {
    const { save, instance, redis, keyspace } = await openRedisStore();
    const log = redisLogReader(onlyShard(redis, keyspace));
    const after = vi.spyOn(log, 'after');
    const { take } = await subscribe({ deliveries: await instance({ log }) });
    const ids = await save(numbered(24));
    const { own = [], others = [] } = Object.groupBy(ids, (id) => (positionAt(id).partition % 2 ? 'own' : 'others'));

    expect(idsOf(await take({ share })).toSorted()).toEqual(own.toSorted());
    const read = after.mock.calls.flatMap(([, positions]) => positions.map(({ partition }) => partition));
    expect(new Set(read)).toEqual(new Set([1, 3]));
    expect(idsOf(await take({ share })).toSorted()).toEqual(others.toSorted());
    expect(await take({ share })).toEqual([]);
  });

  test('keeps the order of an order key', async () => {
    const store = await openRedisStore();
    const { take } = await subscribe(store, ORDERED);
    const [first] = await store.save(numbered(12, { order: 'a' }));
    const without = { index: positionAt(first).partition + 1, count: 2 };
    expect(idsOf(await take({ share: without }))).toEqual([first]);
  });
});
