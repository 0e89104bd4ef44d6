// forgetAfter of a source, with real Redis and a real archive: what it erases, when, and through which faults.
import { randomUUID } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { DAY_MS, type Schedule } from '../../src/features/erasure/retention/schedule.ts';
import { formatItemId, type ItemPosition } from '../../src/model/log-id.ts';
import { archiveKeys, countsKey, keysOfSubscription, metaKey } from '../../src/redis/data/keys.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import type { RedisDeliveries } from '../../src/features/delivery/redis/deliveries.ts';
import { erasedKeyStart } from '../../src/features/items/redis/save/erased-note.ts';
import type { Subscription } from '../../src/features/delivery/deliveries.ts';
import { event } from '../../stack/events.ts';
import { waitFor } from '../../stack/wait.ts';
import {
  backUp,
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  textOfFiles,
  webhook,
} from '../support/archive.ts';
import { DONE, idsOf, LATER, ofType, ORDERED, PARK, positionAt, subscribe } from '../support/delivery-examples.ts';
import {
  accessTo,
  command,
  DECIDES_AT_ONCE,
  expire,
  openTestStore,
  redisAtMaster,
  saveAged,
  saved,
  type TestStore,
} from '../support/open-store.ts';
import { ownSentinelDeployment } from '../support/own-redis.ts';
import { RedisServer } from '../support/redis-server.ts';
import { retentionOn, WEEK_MS } from '../support/retention.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { newKeyFile } from '../support/setup-app.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const redis = await redisAtMaster();
const sorted = (positions: readonly ItemPosition[]): string[] => positions.map(formatItemId).toSorted();
const idsIn = async (store: TestStore, space = ''): Promise<string[]> =>
  (await listAll(store, 'asc', { space })).map(({ id }) => id).toSorted();
const events = (source: string, first: number, count: number, space = '') =>
  Array.from({ length: count }, (_, i) => webhook(first + i, { source, space }));
const json = (value: object, source = 'health') => command({ kind: 'json', text: JSON.stringify(value) }, { source });

/** Has six old events of the source, and four of another one. */
async function opened(partitions = 2) {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions, buckets: 8 };
  const store = await openTestStore({ ...DECIDES_AT_ONCE, keyspace });
  const old = await saved(store, ...events('health', 0, 6));
  const others = sorted(await saved(store, ...events('payments', 10, 4)));
  const { store: jobStore, ...retention } = retentionOn(store);
  return { store, old, others, jobStore, ...retention, job: retention.instance() };
}

async function subscribed(store: TestStore, all: Subscription[], more: Partial<Subscription>) {
  all.push({ name: 'example', from: 'beginning', ...more });
  return subscribe(store, more);
}

test('after a day of waiting it erases the old events of its source, and each day the next ones', async () => {
  const { store, old, others, state, clock, job, pass, waitADay } = await opened();
  const inSpace = sorted(await saved(store, ...events('health', 20, 3, 'acme')));
  // They become a week old on the third day.
  await redis.hset(countsKey(store.keyspace, 0), 'clock', `${Date.now() + clock.aheadMs - 5 * DAY_MS}-0`);
  const young = await saved(store, ...events('health', 30, 2));
  expect(await job.countFor({ source: 'health', periodMs: WEEK_MS }, Infinity)).toEqual({
    events: 6,
    isComplete: true,
  });

  await waitADay(job);
  expect(state.erased).toEqual([]);
  expect(job.problemsOf('health')).toMatchObject([
    { kind: 'source-erasure-announced', summary: expect.stringContaining('6 events older than 7 days') },
  ]);
  await job.round();
  expect(state.erased.toSorted()).toEqual(sorted(old));
  expect(await idsIn(store)).toEqual([...others, ...sorted(young)]);
  expect(job.problemsOf('health')).toEqual([]);

  await pass(48.5, job);
  expect([await idsIn(store), await idsIn(store, 'acme'), state.failures]).toEqual([others, inSpace, []]);
  // It leaves no note, and a duplicate is a new event.
  const first = webhook(0, { source: 'health' });
  expect(await redis.exists(erasedKeyStart(store.keyspace, old[0]!.partition) + first.identity.hex)).toBe(0);
  expect(await store.saves.commit([first])).toMatchObject([{ kind: 'saved' }]);
});

test('a rule in a space leaves the source of the same name outside of it', async () => {
  const { store, old, others, state, job, pass } = await opened();
  await saved(store, ...events('health', 20, 3, 'acme'));
  state.rules = [{ source: 'acme/health', periodMs: WEEK_MS }];
  await pass(24, job);
  expect([await idsIn(store), await idsIn(store, 'acme')]).toEqual([[...sorted(old), ...others].toSorted(), []]);
});

describe('nothing is erased', () => {
  test('if the rule is removed within its day, and then it leaves Redis alone', async () => {
    const { store, state, job, instance, pass, waitADay } = await opened();
    await waitADay(job);
    const { rules } = state;
    state.rules = [];
    await job.round();
    expect(await redis.hget(countsKey(store.keyspace, 0), 'retentionSchedule')).toBe('');
    const fresh = instance();
    await fresh.round();
    expect([job.isIdle, fresh.isIdle]).toEqual([false, true]);
    state.rules = rules;
    await pass(1, job);
    expect(state.erased).toEqual([]);
  });

  test('while another instance lacks the rule, or has a longer one', async () => {
    const { state, job, instance, pass } = await opened();
    await pass(25, job, instance({ rules: async () => [] }));
    await pass(25, job, instance({ rules: async () => [{ source: 'health', periodMs: 9 * DAY_MS }] }));
    expect(state.erased).toEqual([]);
  });

  test('for a day after all clocks have jumped, or a backup was restored', async () => {
    const { state, clock, job, pass } = await opened();
    state.rules = [{ source: 'health', periodMs: 30 * DAY_MS }];
    await pass(25, job);
    clock.aheadMs += 365 * DAY_MS;
    await pass(23.5, job);
    expect([state.erased, job.problemsOf('health')]).toMatchObject([[], [{ kind: 'source-erasure-announced' }]]);
    await pass(0.5, job);
    expect(state.erased).toHaveLength(6);
  });

  test.each(['the instance', 'the master of the partition'])('while the clock of %s is behind', async (which) => {
    const { state, jobStore, instance, pass } = await opened();
    const read: typeof jobStore.read = async (name, partition) => {
      const found = await jobStore.read(name, partition);
      return name === 'progress' ? { ...found, nowMs: Date.now() } : found;
    };
    const job = instance(which === 'the instance' ? { dateMs: Date.now } : { store: { ...jobStore, read } });
    await pass(31, job);
    expect([state.erased, job.problemsOf('health')]).toMatchObject([[], [{ kind: 'source-erasure-late' }]]);
  });

  test('after the current batch, if the rule is removed during a run', async () => {
    const { store, state, instance, waitADay } = await opened(1);
    const job = instance({ limits: { batch: 2 }, erased: () => void (state.rules = []) });
    await waitADay(job);
    await job.round();
    expect(await idsIn(store)).toHaveLength(8);
  });

  test('of the events whose content has expired', async () => {
    const { store, state, job, pass } = await opened();
    await expire(redis, store.keyspace, -60_000);
    await pass(24, job);
    expect([state.erased, state.failures, job.planOf('health')?.announced]).toEqual([[], [], undefined]);
  });
});

test('a master that has lost its data gets no key', async () => {
  const { store, job } = await opened(1);
  await redis.del(metaKey(store.keyspace, 0), countsKey(store.keyspace, 0));
  await job.round();
  expect(await redis.exists(countsKey(store.keyspace, 0))).toBe(0);
});

test('undelivered events are announced, and count as missed where they were wanted', async () => {
  const store = await openTestStore(DECIDES_AT_ONCE);
  const { state, instance, waitADay } = retentionOn(store);
  const orders = [1, 2, 3, 4, 4].map((order, n) => json({ n, order, type: n < 2 ? 'a' : 'b' }));
  for (const one of orders) await saved(store, one);
  const kept = sorted(await saved(store, json({ order: 9, type: 'a' }, 'payments')));
  const add = (name: string, more: Partial<Subscription> = {}) =>
    subscribed(store, state.subscriptions, { name, ...more });
  const busy = await add('busy', { ...ORDERED, sources: ['health'] });
  const [done, parked, waiting, leased] = await busy.take();
  await Promise.all([busy.settle([done], DONE), busy.settle([parked], PARK), busy.settle([waiting], LATER)]);
  const [unread, filtered, other] = [
    await add('unread'),
    await add('filtered', ofType('a')),
    await add('other', { sources: ['payments'] }),
  ];
  const [onlyParked, finished] = [await add('parked'), await add('finished')];
  await onlyParked.settle(await onlyParked.take(), PARK);
  await finished.settle(await finished.take(), DONE);
  const dropping = await add('dropping');
  await store.deliveries.drop('dropping', positionAt(done?.item.id));

  const job = instance();
  await waitADay(job);
  await job.lookAtSubscriptions();
  expect(job.problemsOf('health').at(-1)?.summary).toMatch(
    /not be delivered to busy, unread, filtered, parked, dropping\.$/,
  );
  await job.round();
  await busy.settle([leased], PARK);
  expect(
    await Promise.all([busy, unread, filtered, other, onlyParked, finished, dropping].map((one) => one.state())),
  ).toMatchObject([
    { missed: 4, done: 1, unread: 0, waiting: 0, leased: 0, parked: 0, lastFailure: null },
    { missed: 5, unread: 1 },
    { missed: 2, unread: 1 },
    { missed: 0, unread: 1 },
    { missed: 5, parked: 1 },
    { missed: 0, done: 6 },
    { missed: 4, unread: 1 },
  ]);
  expect(idsOf(await unread.take())).toEqual(kept);
});

test('during a first run, each event is delivered or missed, and those of other sources are all delivered', async () => {
  const { store, others, state, instance, waitADay, finish } = await opened();
  await saved(store, ...Array.from({ length: 60 }, (_, n) => json({ n })));
  const consumer = await subscribed(store, state.subscriptions, {});
  const job = instance({ limits: { batch: 5 } });
  await waitADay(job);
  const delivered: string[] = [];
  const consume = async (): Promise<boolean> => {
    const taken = await consumer.take({ max: 1 });
    delivered.push(...idsOf(taken));
    await consumer.settle(taken, DONE);
    const { unread, leased, waiting } = (await consumer.state())!;
    return unread + leased + waiting === 0;
  };
  await Promise.all([finish(job), waitFor(consume, { everyMs: 1, what: 'the subscription did not finish' })]);
  const { done, missed } = (await consumer.state())!;
  // An event that is erased while a worker has it counts as missed, and can also be confirmed just then.
  expect(done + missed).toBeGreaterThanOrEqual(70);
  expect(missed).toBeLessThanOrEqual(66);
  expect(delivered.filter((id) => others.includes(id)).toSorted()).toEqual(others);
  expect([await idsIn(store), new Set(delivered).size]).toEqual([others, delivered.length]);
});

test.each([
  ['goes on', true, { parked: 4, missed: 6 }],
  ['erases no more if the rule is gone', false, { parked: 9, missed: 1 }],
])('after a kill within a batch, another instance removes the parked error, and %s', async (_, keepsRule, counts) => {
  const { store, state, clock, job, instance, waitADay } = await opened(1);
  const consumer = await subscribed(store, state.subscriptions, {});
  await consumer.settle(await consumer.take(), PARK);
  await waitADay(job);
  // It ends after the first erasure, before the subscriptions hear of it.
  vi.spyOn(store.deliveries as RedisDeliveries, 'forget').mockRejectedValueOnce(new Error('killed'));
  await instance().round();
  expect([await idsIn(store).then(({ length }) => length), await consumer.state()]).toMatchObject([9, { parked: 10 }]);

  if (!keepsRule) state.rules = [];
  await job.round();
  expect(await consumer.state()).toMatchObject({ parked: 10 });
  clock.aheadMs += 120_000;
  await job.round();
  expect(await consumer.state()).toMatchObject(counts);
  expect(await redis.xlen(keysOfSubscription(store.keyspace, 0, 'example').failures)).toBe(counts.parked);
});

test('a failover within a batch leaves no old event, and counts each once', async () => {
  const own = await ownSentinelDeployment();
  const store = await openTestStore({ access: accessTo(own.sentinels), acks: 1, deadlineMs: 60_000 });
  await saved(store, ...events('health', 0, 12));
  const others = sorted(await saved(store, ...events('payments', 20, 4)));
  const { state, store: jobStore, instance, waitADay, finish } = retentionOn(store);
  const consumer = await subscribed(store, state.subscriptions, {});
  let erasures = 0;
  const erase: typeof jobStore.erase = async (...args) => {
    if (++erasures === 2) {
      // Either replica can be promoted, so both need what was confirmed.
      const master = await redisAtMaster(own.sentinels);
      await Promise.all([master.set('mark', ''), master.wait(2, 0)]);
      master.disconnect();
      await (await own.masterNode()).kill();
    }
    return jobStore.erase(...args);
  };
  const job = instance({ store: { ...jobStore, erase } });
  await waitADay(job);
  await finish(job);
  expect([await idsIn(store), await consumer.state()]).toMatchObject([others, { missed: 12, unread: 4 }]);
});

/** Of each source, six events are only in the archive, and three are in Redis. */
async function archived() {
  const storage = newArchiveStorage();
  const [store, archiver] = [await openStoreAt(storage), await openArchiver(storage)];
  const others = await saved(store, ...events('payments', 10, 6));
  await saved(store, ...events('health', 0, 6));
  await archiver.trimAll();
  others.push(...(await saved(store, ...events('payments', 30, 3))));
  await saved(store, ...events('health', 20, 3));
  await archiver.journal();
  return { ...retentionOn(store), storage, store, others: sorted(others), archiver };
}

describe('with an archive', () => {
  test('the events leave its files, and neither a rebuild nor a restore brings them back', async () => {
    const { storage, others, archiver, instance, waitADay, finish } = await archived();
    const [job, backup] = [instance(), await backUp(redis, storage)];
    await waitADay(job);
    expect(job.planOf('health')?.announced).toEqual({ events: 9, isComplete: true });
    await finish(job);
    await archiver.sweep();
    const text = await textOfFiles(storage.files);
    expect([0, 20, 10].map((n) => text.includes(event(n).key))).toEqual([false, false, true]);
    for (const next of [backup, newArchiveStorage(storage.files)]) {
      await (await openArchiver(next, { rebuilds: true })).states();
      expect(await idsIn(await openStoreAt(next))).toEqual(others);
    }
  });

  test('while it is unavailable nothing is skipped, and a lost position only costs a search', async () => {
    const { storage, store, others, state, instance, pass, finish } = await archived();
    const [folder, job] = [`${storage.files.location}/items`, instance()];
    renameSync(folder, `${folder}.away`);
    await pass(31, job);
    expect([job.planOf('health')?.announced?.isComplete, job.problemsOf('health')]).toMatchObject([
      false,
      [{ kind: 'source-erasure-late' }],
    ]);
    renameSync(`${folder}.away`, folder);
    await finish(job);
    expect(await idsIn(store)).toEqual(others);
    for (const partition of allPartitions(storage.keyspace))
      await redis.hdel(countsKey(storage.keyspace, partition), 'retentionProgress');
    await pass(25, job);
    expect([await idsIn(store), state.erased.length]).toEqual([others, 9]);
  });

  test('no event is skipped that leaves Redis during the search', async () => {
    const { store, others, archiver, instance, waitADay, finish } = await archived();
    const job = instance();
    await waitADay(job);
    const send = Reflect.get(Redis.prototype, 'eval') as (...args: unknown[]) => Promise<unknown>;
    const spy = vi.spyOn(Redis.prototype, 'eval').mockImplementation(async function (this: Redis, ...args: unknown[]) {
      if (String(args[0]).includes('Reads the sources')) await archiver.trimAll();
      return send.apply(this, args);
    });
    onTestFinished(() => spy.mockRestore());
    await finish(job);
    expect(await idsIn(store)).toEqual(others);
  });

  test('a first run waits for the sweep after so many events, but not forever', async () => {
    const { storage, store, state, archiver, instance, pass, waitADay } = await archived();
    await saved(store, ...Array.from({ length: 60 }, (_, n) => json({ n })));
    const job = instance({ limits: { batch: 2, unswept: 2 } });
    await waitADay(job);
    await job.round();
    await job.round();
    expect(state.erased).toHaveLength(6);
    await archiver.sweep();
    expect(await redis.scard(archiveKeys(storage.keyspace, 0).sweep)).toBe(0);
    await job.round();
    expect(state.erased).toHaveLength(12);
    // The moved clock would make the last sweep look new.
    for (const partition of allPartitions(storage.keyspace))
      await redis.hdel(countsKey(storage.keyspace, partition), 'sweptMs');
    await pass(2.5, job);
    expect(state.erased).toHaveLength(18);
  });
});

test('an instance follows its sources file and the stored sources', async () => {
  const [server, folder] = [await RedisServer.started(), temporaryFolder('retention')];
  const [SOURCES_FILE, AUDIT_LOG] = [join(folder, 'sources.json'), join(folder, 'audit.log')];
  const settings = { REDIS_URL: server.url, HOST: '127.0.0.1', SOURCES_FILE, AUDIT_LOG, SETUP_KEY_FILE: newKeyFile() };
  const write = (health: object): void => writeFileSync(SOURCES_FILE, JSON.stringify({ sources: { health } }));
  write({ verify: 'none' });
  const service = new ServiceProcess({ ...settings, PARTITIONS: '1', INDEX_BUCKETS: '8' });
  const client = new ItemsClient({ baseUrl: await service.ready() });
  const own = new Redis(server.url);
  onTestFinished(() => own.disconnect());
  const keyspace = { prefix: '', partitions: 1, buckets: 8 };
  const old = formatItemId(await saveAged(own, keyspace, 'old', 40 * DAY_MS, 'health'));
  await saveAged(own, keyspace, 'paid', 39 * DAY_MS, 'payments');
  await saveAged(own, keyspace, 'young', 20 * DAY_MS, 'health');
  const told = (text: string) =>
    service.until(async () => (await client.sources())[0]?.problems?.some((one) => one.text.includes(text)), text);
  const schedule = () => own.hget('counts:{0}', 'retentionSchedule');
  expect(await schedule()).toBeNull();

  write({ verify: 'none', forgetAfter: '30d' });
  await told('1 event older than 30 days will be erased');
  write({ verify: 'none', forgetAfter: '30 years' });
  await told('sources file is invalid');
  write({ verify: 'none', forgetAfter: '31d' });
  await told('1 event older than 31 days will be erased');
  const isAged = async (): Promise<boolean> => {
    const stored = JSON.parse((await schedule()) ?? '') as Schedule;
    const plans = stored.plans.map((plan) => ({ ...plan, dueMs: plan.dueMs - DAY_MS }));
    return (
      stored.turn === null &&
      (await own.hset('counts:{0}', 'retentionSchedule', JSON.stringify({ ...stored, plans }))) === 0
    );
  };
  await service.until(isAged, 'the instance kept its turn');
  const put = (dryRun: boolean) =>
    client.setup.put('sources', 'payments', { verify: 'none', forgetAfter: '7d' }, { dryRun });
  await service.until(
    async () => (await put(true)).warnings[0]?.includes('erases 1 saved event'),
    'it was not counted',
  );
  // Each change of a source also begins a round.
  await put(false);
  await service.until(() => readFileSync(AUDIT_LOG, 'utf8').includes(old), 'it was not erased');
  expect(await own.xlen('items:{0}')).toBe(2);
});
