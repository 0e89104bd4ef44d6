// The migrations that instances run, on data in the shape that release 0.3.0 gave it. The data of real releases is in test/system.
import { randomUUID } from 'node:crypto';
import fc from 'fast-check';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ArchiveFailure, ServiceFailure } from '../../src/model/errors.ts';
import { expiredItemAt } from '../../src/model/item.ts';
import { migrate } from '../../src/migrations/migrate.ts';
import { roundedOrderKeyOf } from '../../src/migrations/rounded-order-key.ts';
import type { MigrationDeps, Step } from '../../src/migrations/step.ts';
import { countsKey, keysOfSubscription, metaKey, partitionLockKey } from '../../src/redis/data/keys.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import { DeliveryScript } from '../../src/features/delivery/redis/delivery-script.ts';
import type { Delivery, Subscription } from '../../src/features/delivery/deliveries.ts';
import { orderKeyOf } from '../../src/features/delivery/item-filter.ts';
import { backUp, newArchiveStorage, openArchiver, openStoreAt, webhooks } from '../support/archive.ts';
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
import { command, onlyShard, redisAtMaster, saved, type TestStore } from '../support/open-store.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';
import { RedisServer } from '../support/redis-server.ts';

type Store = Awaited<ReturnType<typeof openRedisStore>>;

const NAME = 'example';
const redis = await redisAtMaster();

/** With this configuration of the subscription, or with none. */
function migrated({ shards, items }: Store, rules: Partial<Subscription> | null, more: Partial<MigrationDeps> = {}) {
  const configured = new Map(rules === null ? [] : [[NAME, { name: NAME, from: 'beginning', ...rules } as const]]);
  return migrate({ shards, items, subscriptions: () => configured, notice() {}, ...more });
}

/** Removes from the subscription what release 0.3.0 does not write. */
async function makeOld({ keyspace }: Store): Promise<void> {
  for (const partition of allPartitions(keyspace)) {
    const keys = keysOfSubscription(keyspace, partition, NAME);
    await redis.del(keys.keys, keys.marks);
    await redis.hdel(keys.state, 'own', 'filter');
  }
}

const progressOf = ({ keyspace }: Pick<Store, 'keyspace'>, field = 'migrated') =>
  Promise.all(allPartitions(keyspace).map((partition) => redis.hget(countsKey(keyspace, partition), field)));

const metasOf = ({ keyspace }: Pick<Store, 'keyspace'>, field: string) =>
  Promise.all(allPartitions(keyspace).map((partition) => redis.hget(metaKey(keyspace, partition), field)));

/** Its steps only note that they have run. Those in `failing` throw once. */
function notingSteps(failing: number[] = []) {
  const runs: string[] = [];
  const steps = [1, 2, 4].map((number): Step => ({
    number,
    async run({ metas }) {
      runs.push(`${number} in ${[...metas.keys()].join()}`);
      if (failing[0] === number) throw new Error(`step ${failing.shift()} is killed`);
      return {};
    },
  }));
  const run = ({ shards, items }: Pick<Store, 'shards' | 'items'>) =>
    migrate({ shards, items, subscriptions: () => new Map(), notice() {} }, steps).then(() => runs.splice(0));
  return run;
}

const asStore = (store: TestStore) => ({ ...store, shards: store.data.shards }) as unknown as Store;

describe('the steps', () => {
  test('run once, in their order, and go on with the one that was interrupted', async () => {
    const store = await openRedisStore(2);
    const run = notingSteps([2]);
    await expect(run(store)).rejects.toThrow('is killed');
    expect(await run(store)).toEqual(['1 in 0,1', '2 in 0,1', '2 in 0,1', '4 in 0,1']);
    expect(await run(store)).toEqual([]);
  });

  test('do not count in a partition that is being moved', async () => {
    const store = await openRedisStore(2);
    const run = notingSteps();
    await redis.set(partitionLockKey(store.keyspace, 1), 'a mover');
    await run(store);
    expect(await run(store)).toEqual(['1 in 1', '2 in 1', '4 in 1']);
  });

  test('write nothing into a Redis whose data has vanished', async () => {
    const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 2, buckets: 8 };
    await migrated({ shards: onlyShard(redis, keyspace) } as Store, null);
    expect([await progressOf({ keyspace }), await metasOf({ keyspace }, 'digests')].flat()).toEqual(
      Array(4).fill(null),
    );
  });

  test('wait for a master that is down, but not for one shard of a cluster', async () => {
    const store = await openRedisStore(1);
    const [shard] = store.shards.all;
    const closed = await redisAtMaster();
    closed.disconnect();
    const down = { ...shard!, commands: closed };
    const withDown = (isCluster: boolean) => ({
      ...store,
      shards: {
        keyspace: store.keyspace,
        isCluster,
        all: [down, shard!],
        partitionsOf: (one: unknown) => [one === down ? 1 : 0],
        shardOf: (partition: number) => (partition === 1 ? down : shard!),
      },
    });
    expect(await notingSteps()(withDown(true))).toEqual(['1 in 0', '2 in 0', '4 in 0']);
    await expect(notingSteps()(withDown(false))).rejects.toThrow('Connection is closed');
  });

  test('run again after a restore and after a rebuild, but the journal keeps what the digests are', async () => {
    const storage = newArchiveStorage();
    const store = await openStoreAt(storage);
    const run = notingSteps();
    const { journal } = await openArchiver(storage);
    await run(asStore(store));
    await journal();
    const backup = await backUp(redis, storage);
    await saved(store, ...webhooks(0, 10));
    await journal();

    for (const next of [backup, newArchiveStorage(storage.files)]) {
      await (await openArchiver(next, { rebuilds: true })).states();
      const restored = await openStoreAt(next);
      expect(await run(asStore(restored))).toEqual(['1 in 0,1,2', '2 in 0,1,2', '4 in 0,1,2']);
      expect(restored.items.hasOldDigests()).toBe(false);
    }
  });
});

test('old formats are raised, also during a resize, and no newer one is lowered', async () => {
  const store = await openRedisStore(4);
  for (const [partition, version] of [5, 6, 8, 1_005].entries())
    await redis.hset(metaKey(store.keyspace, partition), { version });
  await migrated(store, null);
  expect(await metasOf(store, 'version')).toEqual(['7', '7', '8', '1007']);
});

test('a Redis that refuses to raise the format is a problem, but the later steps run', async () => {
  await using server = await RedisServer.started();
  const own = new Redis(server.url, { protocol: 2 });
  onTestFinished(() => own.disconnect());
  await own.hset('meta:{0}', { version: 5, partitions: 1, buckets: 8 });
  const store = { shards: onlyShard(own, { prefix: '', partitions: 1, buckets: 8 }) } as Store;
  await own.acl('SETUSER', 'default', '-hset');
  expect(await migrated(store, null)).toEqual([expect.stringContaining('refuses HSET on meta:{*}')]);
  expect(await own.hmget('meta:{0}', 'version', 'digests')).toEqual(['5', 'old']);
  await own.acl('SETUSER', 'default', '+hset');
  expect([await migrated(store, null), await own.hget('meta:{0}', 'version')]).toEqual([[], '7']);
});

describe('old digests', () => {
  test('are recorded for data that began before, and not for new data', async () => {
    const [old, recent] = [await openRedisStore(1), await openRedisStore(1)];
    await redis.hdel(metaKey(old.keyspace, 0), 'digests');
    for (const store of [old, recent]) await migrated(store, null);
    expect([await metasOf(old, 'digests'), await metasOf(recent, 'digests')]).toEqual([['old'], ['new']]);
  });

  test('come back with the journal of an earlier release, also if an instance has found Redis empty', async () => {
    const storage = newArchiveStorage();
    await saved(await openStoreAt(storage), ...webhooks(0, 10));
    for (const partition of allPartitions(storage.keyspace))
      await redis.hdel(metaKey(storage.keyspace, partition), 'digests');
    await (await openArchiver(storage)).journal();

    const empty = newArchiveStorage(storage.files);
    const blind = await openStoreAt(empty, { archive: undefined });
    expect(blind.items.hasOldDigests()).toBe(false);
    await (await openArchiver(empty, { rebuilds: true })).states();
    await blind.checkDataVersion();
    expect(blind.items.hasOldDigests()).toBe(true);
  });
});

test("the archiver's step runs once, and again after a catch-up", async () => {
  const storage = newArchiveStorage();
  await saved(await openStoreAt(storage), ...webhooks(0, 10));
  const { archiverStore, sweep } = await openArchiver(storage);
  const step = vi.spyOn(archiverStore, 'step');
  await sweep();
  step.mockClear();
  await sweep();
  expect(step.mock.calls.map(([, name]) => name)).not.toContain('migrated');

  const empty = newArchiveStorage(storage.files);
  await (await openArchiver(empty, { rebuilds: true })).sweep();
  expect([await progressOf(storage, 'archiveMigrated'), await progressOf(empty, 'archiveMigrated')]).toEqual([
    ['3 0', '3 0', '3 0'],
    ['3 1', '3 1', '3 1'],
  ]);
});

/** The first item with the key is done, the second has failed, and the others wait for it. The filter was not applied. */
async function queued() {
  const store = await openRedisStore(1);
  const ids = await store.save(['paid', 'paid', 'paid', 'draft', 'paid'].map((type, n) => ({ type, n, order: 1 })));
  const subscription = await subscribe(store, ORDERED);
  await subscription.settle(await subscription.take(), DONE);
  await subscription.settle(await subscription.take(), LATER);
  await makeOld(store);
  subscription.change(ofType('paid'));
  return { store, ids, ...subscription };
}

describe('a subscription of release 0.3.0', () => {
  const RULES = { ...ORDERED, ...ofType('paid') };

  test('is filtered, its items are found, and none has an outcome that nobody knows', async () => {
    const { store, ids, take, settle, state, outcomes } = await queued();
    await migrated(store, RULES);
    expect(await state()).toMatchObject({ hasLegacyDone: true, waiting: 3, filtered: 1 });
    expect(await store.deliveries.statesOf([NAME], [expiredItemAt(positionAt(ids[2]))])).toMatchObject([
      [{ isQueued: true }],
    ]);
    await store.erase(ids[1]!);
    for (const id of [ids[2], ids[4]]) {
      const taken = await take();
      expect(idsOf(taken)).toEqual([id]);
      await settle(taken, DONE);
    }
    expect(await outcomes(ids)).toEqual([null, null, 'done', 'filtered', 'done']);
  });

  test('keeps what a worker has failed at, whatever the filter says', async () => {
    const store = await openRedisStore(1);
    const ids = await store.save(numbered(3, { type: 'draft' }));
    const { take, settle, change } = await subscribe(store);
    const [failed, released] = await take(ENDED);
    await settle([failed], AT_ONCE);
    await settle([released], { disposition: 'release' });
    await redis.hset(keysOfSubscription(store.keyspace, 0, NAME).tried, ids[2]!.replace(/-0$/, ''), '1 1000 0');
    await makeOld(store);
    await migrated(store, ofType('paid'));
    change(ofType('paid'));
    expect(idsOf(await take())).toEqual([ids[0], ids[2]]);
  });

  test.each([
    ['has passed', (id: string) => ({ pos: id.replace(/-0$/, ''), passed: 2 }), ['dropped', null]],
    ['has used seek on', () => ({ pos: '0-0', passed: 0, replay: 1 }), ['done', 'done']],
  ])('has true outcomes for the items that it %s beside a later release', async (_, fieldsFor, expected) => {
    const store = await openRedisStore(1);
    const ids = await store.save(numbered(2));
    const { take, settle, outcomes } = await subscribe(store);
    await settle(await take({ max: 1 }), PARK);
    await store.deliveries.dropParked(NAME, 'all');
    await redis.hset(keysOfSubscription(store.keyspace, 0, NAME).state, fieldsFor(ids[1]!));
    await migrated(store, {});
    await settle(await (await subscribe({ deliveries: await store.instance() })).take(), DONE);
    expect(await outcomes(ids)).toEqual(expected);
  });

  test('that a restore brings back is not touched, but asks for its migration', async () => {
    const { store, state } = await queued();
    await redis.hset(countsKey(store.keyspace, 0), 'migrated', '4 0');
    const hurried = await store.instance({ deadlineMs: 0 });
    await expect(hurried.state(NAME)).rejects.toThrow(ServiceFailure);
    await migrated(store, RULES);
    expect(await state()).toMatchObject({ filtered: 1 });
  });

  const unreadable = { find: () => Promise.reject(new ArchiveFailure(new Error('a file is lost'))) };

  test('goes on beside an item that cannot be read, if no filter must be applied to that', async () => {
    const { store, ids, take, change } = await queued();
    change({ where: [] });
    expect(await migrated(store, ORDERED, { items: unreadable })).toEqual([]);
    await store.deliveries.resendWaiting(NAME);
    expect(idsOf(await take())).toEqual([ids[1]]);
  });

  test.each([
    ['is not configured', null, {}, [], '4 0'],
    ['has undecided items that cannot be read', RULES, { items: unreadable }, [/deliver nothing.*: example$/], '1 0'],
  ])('that %s delivers nothing until its filter is applied', async (_, rules, more, problems, progress) => {
    const { store, ids, take, settle } = await queued();
    expect(await migrated(store, rules, more)).toEqual(problems.map((text) => expect.stringMatching(text)));
    await store.erase(ids[1]!);
    await store.deliveries.drop(NAME, positionAt(ids[2]));
    expect(await progressOf(store)).toEqual([progress]);
    expect(await take({ searchMs: 0 })).toEqual([]);
    await migrated(store, RULES);
    const taken = await take();
    expect(idsOf(taken)).toEqual([ids[4]]);
    await settle(taken, DONE);
  });
});

/** The first three had one queue. */
const ORDERS = ['9007199254740993', '9007199254740992', '9007199254740992.5', '19.99', '"text"'];
const textOf = (order: string, n: number, type = 'paid') => `{"order":${order},"n":${n},"type":"${type}"}`;
const orderOf = ({ item }: Delivery): string => /"order":([^,]+)/.exec(item.content.text)![1]!;
const keysOf = (order: string) => {
  const item = command({ kind: 'json', text: textOf(order, 0) }).item;
  return [orderKeyOf('/order', item), roundedOrderKeyOf('/order', item)] as const;
};

/** Reads all items ahead as release 0.3.0 does, and returns the first ones, which are leased. */
async function takeWithRoundedKeys(store: Store): Promise<readonly Delivery[]> {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
  const { run } = DeliveryScript.prototype;
  using _ = vi.spyOn(DeliveryScript.prototype, 'run').mockImplementation(function (this: unknown, shard, calls, at) {
    const rounded = calls.map((call) => ORDERS.map(keysOf).reduce((text, keys) => text.replaceAll(...keys), call));
    return run.call(this as DeliveryScript, shard, rounded, at);
  });
  return await (await subscribe({ deliveries: await store.instance() }, ORDERED)).take();
}

/** Kills the migration before its call with this number, if it has so many. */
async function killAt(number: number, store: Store, rules: Partial<Subscription>): Promise<void> {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
  const { run } = DeliveryScript.prototype;
  let calls = 0;
  using _ = vi.spyOn(DeliveryScript.prototype, 'run').mockImplementation(function (this: unknown, ...args) {
    return calls++ === number ? Promise.reject(new Error('killed')) : run.apply(this as DeliveryScript, args);
  });
  await migrated(store, rules).catch((error: Error) => error.message === 'killed' || Promise.reject(error));
}

describe('queues with a rounded order key', () => {
  const sent = fc.record({ order: fc.constantFrom(...ORDERS), type: fc.constantFrom('paid', 'paid', 'draft') });

  test('deliver each wanted item once and in its order, after any kill, and after two migrations at once', async () => {
    const rules = { ...ORDERED, ...ofType('paid') };
    const cases = fc.record({
      before: fc.array(sent, { minLength: 8 }),
      heads: fc.array(fc.constantFrom('leased', 'parked', 'waiting', 'ready'), { minLength: 3, maxLength: 3 }),
      kills: fc.array(fc.nat(12), { maxLength: 2 }),
    });
    // Its queues have more than one page.
    const long = { ...fc.sample(cases, 1)[0]!, before: fc.sample(sent, 110), kills: [4] };
    await fc.assert(
      fc.asyncProperty(cases, async ({ before, heads, kills }) => {
        const store = await openRedisStore(2);
        const saveAll = (some: typeof before, first: number) =>
          store.saveTexts(some.map(({ order, type }, i) => textOf(order, first + i, type)));
        const { take, settle, state } = await subscribe(store, rules);
        const ids = await saveAll(before, 0);
        const firsts = await takeWithRoundedKeys(store);
        const leased = firsts.filter((one, i) => heads[i] === 'leased' && one.item.content.text.includes('paid'));
        const tried = firsts.filter((_, i) => heads[i] === 'parked' || heads[i] === 'waiting');
        for (const [i, one] of firsts.entries()) {
          const result =
            { parked: PARK, waiting: AT_ONCE }[heads[i] as string] ?? ({ disposition: 'release' } as const);
          if (!leased.includes(one)) await settle([one], result);
        }
        await makeOld(store);

        for (const kill of kills) await killAt(kill, store, rules);
        await Promise.all([migrated(store, rules), migrated(store, rules)]);

        const after = ORDERS.map((order) => ({ order, type: 'paid' as const }));
        ids.push(...(await saveAll(after, before.length)));
        const expected = [...before, ...after].flatMap(({ order, type }, i) =>
          type === 'paid' || idsOf(tried).includes(ids[i]!) ? [{ order, id: ids[i]! }] : [],
        );
        const got: typeof expected = [];
        await store.deliveries.retryParked(NAME, 'all');
        for (let taken = [...leased, ...(await take())]; taken.length > 0; taken = [...(await take())]) {
          // Each order with items left has its turn, and only once.
          const left = expected.filter(({ id }) => !got.some((one) => one.id === id));
          expect(taken.map(orderOf).toSorted()).toEqual([...new Set(left.map(({ order }) => order))].toSorted());
          got.push(...taken.map((one) => ({ order: orderOf(one), id: one.item.id })));
          expect(new Set(await settle(taken, DONE))).toEqual(new Set(['settled']));
        }
        expect(Object.groupBy(got, ({ order }) => order)).toEqual(Object.groupBy(expected, ({ order }) => order));
        expect(await state()).toMatchObject({ unread: 0, leased: 0, waiting: 0, parked: 0, done: got.length });
      }),
      { numRuns: 8, examples: [[long]], endOnFailure: true },
    );
  });
});
