// Delays, low rates, timed pauses and replays of a span in Redis. The items are minutes apart, and a shorter delay stands for time that passes.
import { describe, expect, test, vi } from 'vitest';
import { countsKey, itemsKey, keysOfSubscription } from '../../src/redis/data/keys.ts';
import { DeliveryScript } from '../../src/features/delivery/redis/delivery-script.ts';
import type { Delivery, Subscription } from '../../src/features/delivery/deliveries.ts';
import { orderKeyOf } from '../../src/features/delivery/item-filter.ts';
import { outdatedRule } from '../../src/features/delivery/outdated-rule.ts';
import { AT_ONCE, DONE, idsOf, numbered, PARK, positionAt, subscribe } from '../support/delivery-examples.ts';
import { atEnd } from '../support/ending.ts';
import { entryFieldsOf } from '../support/entry-fields.ts';
import { onlyShard } from '../support/open-store.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

const MINUTE_MS = 60_000;
const WAITS = { waitMs: 600_000 };
const minutes = (count: number) => ({ delayMs: count * MINUTE_MS });
const rule = (action: string) => outdatedRule.parse(JSON.parse(`{"version":"/v","then":"${action}"}`));
const BURSTS = { orderKey: '/id', outdated: rule('skip'), ...minutes(60) };

/** Its age in minutes, and its content. */
type Aged = readonly [age: number, content: object];
/** Versions of one object that were saved in the same moment. */
const burst = (age: number, versions: readonly unknown[], id = 'a'): Aged[] => versions.map((v) => [age, { id, v }]);
const told = (taken: readonly Delivery[]): string[] =>
  taken.map(({ item }) => Object.values(JSON.parse(item.content.text) as object).join(''));

/** The oldest item comes first. */
async function start(items: readonly Aged[], more: Partial<Subscription>, maxWaiting?: number) {
  const store = await openRedisStore();
  const { redis, keyspace } = store;
  const deliveries = maxWaiting === undefined ? store.deliveries : await store.instance({ maxWaiting });
  const subscription = await subscribe({ deliveries }, more);
  const nowMs = Date.now();
  const write = async ([age, content]: Aged, n: number): Promise<string> => {
    const [id, partition] = [`${nowMs - age * MINUTE_MS}-${n}`, n % keyspace.partitions];
    const item = { content: { kind: 'json', text: JSON.stringify(content) }, details: {} } as const;
    await Promise.all([
      redis.xadd(itemsKey(keyspace, partition), id, ...entryFieldsOf(item, 'shop', `token-${n}`)),
      redis.hincrby(countsKey(keyspace, partition), 'saved', 1),
      redis.hset(countsKey(keyspace, 0), 'clock', id),
    ]);
    return `${id}-${partition}`;
  };
  /** Confirms all that comes, one at a time. */
  const drain = async (): Promise<string[]> => {
    const taken = await subscription.take({ max: 1 });
    await subscription.settle(taken, DONE);
    return taken.length === 0 ? [] : [...told(taken), ...(await drain())];
  };
  return { ...store, ...subscription, deliveries, drain, ids: await Promise.all(items.map(write)) };
}

describe('a delayed item', () => {
  test('stays unread until it is due, and nothing is stored for it', async () => {
    const items = [90, 70, ...Array<number>(200).fill(30)].map((age, n): Aged => [age, { n }]);
    const { take, settle, ids, state, change, redis, keyspace, name } = await start(items, minutes(60));
    const due = await take();
    expect(idsOf(due)).toEqual(ids.slice(0, 2));
    await settle(due, DONE);
    expect(await take()).toEqual([]);
    expect(await state()).toMatchObject({ unread: 200, waiting: 0, leased: 0 });
    const { open, tried } = keysOfSubscription(keyspace, 2, name);
    expect(await redis.exists(open, tried)).toBe(0);
    change(minutes(20));
    expect(idsOf(await take())).toEqual(ids.slice(2, 102));
  });

  test('comes to a waiting pull when it is due', async () => {
    const { take, save } = await start([], { delayMs: 300 });
    const waiting = take({ ...WAITS, leaseMs: 1_000 });
    const [id] = await save(numbered(1));
    const [taken] = await waiting;
    expect(taken!.leasedUntilMs - 1_000).toBeGreaterThanOrEqual(positionAt(id).ms + 300);
  });

  test('does not hold back a retry', async () => {
    const { take, settle, ids } = await start([...burst(90, [1]), ...burst(0, [2])], minutes(60));
    await settle(await take(), { ...AT_ONCE, afterMs: 50 });
    expect(idsOf(await take(WAITS))).toEqual([ids[0]]);
  });

  test('waits no longer if the clock has gone back since it was saved', async () => {
    const { take, change, ids } = await start(burst(-600_000, [1, 2, 3]), minutes(60));
    expect(await take()).toEqual([]);
    change({ delayMs: 1 });
    expect(idsOf(await take(WAITS))).toEqual(ids);
  });
});

describe('of a burst', () => {
  test('only the highest version comes, and the others are skipped only after its confirmation', async () => {
    const versions = [3, 1, 20, 7, ...Array.from({ length: 12 }, (_, n) => n + 8), 2];
    const { take, settle, drain, ids, outcomes, history, state } = await start(burst(90, versions), BURSTS);
    const taken = await take({ max: 1 });
    expect(taken).toMatchObject([{ item: { id: ids[2] }, attemptNumber: 1, isRetry: false, freshness: 'newest' }]);
    expect(await take()).toEqual([]);
    expect(await outcomes(ids)).toEqual(ids.map(() => null));
    await settle(taken, DONE);
    expect(await drain()).toEqual([]);
    expect(await history(ids[0])).toMatchObject({ outcome: 'outdated', outdatedBy: ids[2], attempts: [] });
    expect(await state()).toMatchObject({ done: 1, waiting: 0, leased: 0, versions: { skipped: 16 } });
  });

  test('of events without a version or a common field, only the last one comes', async () => {
    const outdated = outdatedRule.parse(JSON.parse('{"version":"createdAt","then":"skip"}'));
    const pages = ['c', 'a', 'd', 'b'].map((page): Aged => [90, { page }]);
    const { drain, state } = await start(pages, { ...BURSTS, orderKey: 'source', outdated });
    expect(await drain()).toEqual(['b']);
    expect(await state()).toMatchObject({ done: 1, waiting: 0, versions: { skipped: 3 } });
  });

  test('the first waits until the last is due, but not for a later burst', async () => {
    const items = [...burst(100, [1]), ...burst(55, [2]), ...burst(10, [3])];
    const { drain, change, state } = await start(items, BURSTS);
    expect(await drain()).toEqual([]);
    expect(await state()).toMatchObject({ waiting: 1, unread: 2 });
    change(minutes(50));
    expect(await drain()).toEqual(['a2']);
  });

  test('a pull waits for the last without asking again and again', async () => {
    const { take } = await start([...burst(100, [1]), ...burst(55, [2])], BURSTS);
    await take();
    using run = vi.spyOn(DeliveryScript.prototype, 'run');
    expect(await take({ waitMs: 700 })).toEqual([]);
    expect(run.mock.calls.filter(([, calls]) => calls.join().includes('"gathers"'))).toHaveLength(1);
  });

  test('each object has its own last version', async () => {
    const items = [1, 2, 3].flatMap((v) => ['a', 'b', 'c'].flatMap((id) => burst(90, [v], id)));
    const { take } = await start(items, BURSTS);
    expect(told(await take())).toEqual(['a3', 'b3', 'c3']);
  });

  test.each([
    ['an item without a version', [1, 2, 'gone', 3, 4], ['a2', 'agone', 'a4']],
    ['a version of another kind', [1, 2, '2020-01-01T00:00Z', 3], ['a2', 'a2020-01-01T00:00Z', 'a3']],
    ['a tie', [1, 1, 2, 2], ['a2', 'a2']],
  ])('%s keeps its place', async (_what, versions, expected) => {
    expect(await (await start(burst(90, versions), BURSTS)).drain()).toEqual(expected);
  });

  test('a version that cannot be compared with the confirmed one overtakes nothing', async () => {
    const { drain } = await start(burst(90, ['2020-01-01T00:00Z', 1, 2]), BURSTS);
    expect(await drain()).toEqual(['a2020-01-01T00:00Z', 'a1', 'a2']);
  });

  test('all versions come with `mark`', async () => {
    const { drain } = await start(burst(90, [1, 2, 3]), { ...BURSTS, outdated: rule('mark') });
    expect(await drain()).toEqual(['a1', 'a2', 'a3']);
  });

  test('the next highest comes if the highest is dropped, and the first comes as a first attempt', async () => {
    const { take, settle, deliveries, name, ids } = await start(burst(90, [1, 2, 3]), BURSTS);
    for (const id of [ids[2], ids[1]]) {
      const taken = await take();
      expect(idsOf(taken)).toEqual([id]);
      await settle(taken, PARK);
      expect(await take()).toEqual([]);
      await deliveries.drop(name, positionAt(id));
    }
    expect(await take()).toMatchObject([{ item: { id: ids[0] }, attemptNumber: 1, isRetry: false }]);
  });

  test('the highest is not at a worker together with a version that is sent again', async () => {
    const items = [...burst(300, [1]), ...burst(30, [2, 3])];
    const { take, drain, change, resend, ids } = await start(items, BURSTS);
    expect(await drain()).toEqual(['a1']);
    change(minutes(20));
    expect(told(await take())).toEqual(['a3']);
    expect(await resend(ids[0])).toBe('resent');
    expect(await take()).toEqual([]);
  });

  test('only the highest comes if the reply is lost in which it overtakes the others', async () => {
    const { drain } = await start(burst(90, [1, 2, 3]), BURSTS);
    // oxlint-disable-next-line typescript/unbound-method -- it is applied to its object
    const { run } = DeliveryScript.prototype;
    const spy = vi.spyOn(DeliveryScript.prototype, 'run').mockImplementation(async function (
      this: DeliveryScript,
      ...args
    ) {
      const result = await run.apply(this, args);
      if (!args[1].join().includes('"overtake"')) return result;
      spy.mockRestore();
      return { kind: 'unknown', reason: 'timeout', mayHaveRun: 1 };
    });
    atEnd(() => spy.mockRestore());
    expect(await drain()).toEqual(['a3']);
  });

  test('no item waits for the last once too many do, so that the subscription is not blocked', async () => {
    const items = [...['a', 'b', 'c', 'd', 'e'].flatMap((id) => burst(100, [1], id)), ...burst(55, [2])];
    const { take } = await start(items, BURSTS, 10);
    expect(await take()).toHaveLength(5);
  });
});

describe('a pause with an end', () => {
  const SUBSCRIPTION = { name: 'example', from: 'now' } as const;

  test('lets a waiting pull go on by itself', async () => {
    const { deliveries, take } = await start(burst(0, [1]), {});
    const untilMs = Date.now() + 500;
    await deliveries.halt(SUBSCRIPTION, 'ada', { untilMs });
    const [taken] = await take({ ...WAITS, leaseMs: 1_000 });
    expect(taken!.leasedUntilMs - 1_000).toBeGreaterThanOrEqual(untilMs);
  });

  test("is in force by the field of a worker's pause alone", async () => {
    const { deliveries, redis, keyspace, state, name } = await start([], {});
    await deliveries.halt(SUBSCRIPTION, 'ada');
    await deliveries.halt(SUBSCRIPTION, 'ada', { forMs: 60 * MINUTE_MS });
    const keys = [0, 1, 2, 3].map((partition) => keysOfSubscription(keyspace, partition, name).state);
    expect(await redis.hmget(keys[0]!, 'halted', 'paused')).toEqual([null, String((await state())?.halt?.untilMs)]);
    for (const key of keys) await redis.hdel(key, 'halted', 'paused');
    expect((await state())?.halt).toBeNull();
  });
});

test('a replayed item is skipped if it is outdated, and waits for the version that a worker has', async () => {
  const entry = { name: 'example', from: 'now', orderKey: '/id', outdated: rule('skip') } as const;
  const { deliveries, take, settle, drain, ids, outcomes } = await start(burst(0, [1, 2, 3]), {
    ...entry,
    from: 'beginning',
  });
  for (let n = 0; n < 2; n++) await settle(await take(), DONE);
  const running = await take();
  const key = orderKeyOf('/id', running[0]!.item);
  await deliveries.replay(
    entry,
    ids.slice(0, 2).map((id) => ({ position: positionAt(id), key })),
  );
  expect(await take()).toEqual([]);
  await settle(running, DONE);
  expect(await drain()).toEqual([]);
  expect(await outcomes(ids)).toEqual(['outdated', 'outdated', 'done']);
});

test('with several masters, all instances together get one item for each turn of a low rate', async () => {
  const { instance, redis, keyspace, save } = await start([], {});
  const { all, ...shards } = onlyShard(redis, keyspace);
  // The second master is the first one again, and would hand out the next item.
  const twice = { ...shards, all: [...all, { ...all[0]! }] };
  const open = async () => subscribe({ deliveries: await instance({ shards: twice }) });
  const [here, there] = [await open(), await open()];
  const limits = { perSecond: 0.001 };
  expect(await here.take({ limits })).toEqual([]);
  await save(numbered(5));
  const taken = await Promise.all([here, here, there].map(({ take }) => take({ limits })));
  expect(taken.flat()).toHaveLength(1);
  expect(await there.take({ limits })).toEqual([]);
});

test('a higher rate applies at once, although the last one allowed no item for hours', async () => {
  const { take } = await start(burst(0, [1, 2]), {});
  expect(await take({ limits: { perSecond: 0.0001 } })).toHaveLength(1);
  expect(await take({ ...WAITS, limits: { perSecond: 100 } })).toHaveLength(1);
});
