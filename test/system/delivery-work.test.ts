// The work of a delivery script does not grow with the backlog, the size of contents or the number of subscriptions.
import type { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { idOf } from '../../src/model/log-id.ts';
import { event } from '../../stack/events.ts';
import {
  AT_ONCE,
  DONE,
  LATER,
  numbered,
  ofType,
  ORDERED,
  positionAt,
  subscribe,
} from '../support/delivery-examples.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

/** The budget in logs.lua, and what the last call may add. */
const MOST_COMMANDS = 5_000;

/** How often Redis has run each command on data. */
const callsIn = (stats: unknown): Map<string, number> =>
  new Map([...String(stats).matchAll(/cmdstat_([hsxz]\w+):calls=(\d+)/g)].map(([, name = '', n]) => [name, Number(n)]));

/** `watch` counts the commands in the scripts that some work runs. */
async function watchedStore(options = {}) {
  const store = await openRedisStore();
  const { redis } = store;
  let scripts: Map<string, number>[] = [];
  // In a transaction, because other tests use the same server.
  const evalsha = async (...args: string[]): Promise<unknown> => {
    const stats = ['info', 'commandstats'];
    const [before, [error, reply] = [], after] = (await redis.multi([stats, ['evalsha', ...args], stats]).exec()) ?? [];
    if (error) throw error;
    const earlier = callsIn(before?.[1]);
    scripts.push(new Map([...callsIn(after?.[1])].map(([name, calls]) => [name, calls - (earlier.get(name) ?? 0)])));
    return reply;
  };
  const counting: Redis = new Proxy(redis, {
    get: (target, name) => (name === 'evalsha' ? evalsha : Reflect.get(target, name, target)),
  });
  const deliveries = await store.instance(options, counting);
  async function watch(work: () => Promise<unknown>) {
    scripts = [];
    await work();
    const counts = scripts.map((script) => script.values().reduce((sum, calls) => sum + calls, 0));
    return { scripts, commands: counts.reduce((sum, count) => sum + count, 0), most: Math.max(...counts) };
  }
  const saveMany = async (contents: readonly object[]): Promise<string[]> => {
    const ids: string[] = [];
    for (let from = 0; from < contents.length; from += 500)
      ids.push(...(await store.save(contents.slice(from, from + 500))));
    return ids;
  };
  const erase = async (id: string): Promise<void> =>
    deliveries.forget(positionAt(id).partition, [{ id: idOf(positionAt(id)), wasErased: true }]);
  return { deliveries, other: store.deliveries, erase, watch, saveMany };
}

/** A subscription with a failing item, and so many behind it. */
async function stuck(count: number) {
  const store = await watchedStore();
  const subscription = await subscribe(store, ORDERED);
  const ids = await store.saveMany(numbered(count, { order: 'hot' }));
  const reading = await store.watch(async () => {
    await subscription.settle(await subscription.take(), LATER);
    while ((await subscription.state())?.unread !== 0) await subscription.take();
  });
  return { ...store, ...subscription, ids, reading };
}

test('a backlog behind an order key makes no lookup or pull dearer, and no script longer', async () => {
  const costs = [];
  for (const count of [40, 4_000]) {
    const { ids, name, deliveries, reading, watch, history, take, resend, erase, state } = await stuck(count);
    const last = ids.at(-1)!;
    const calls = [() => history(last), () => take(), () => resend(last), () => erase(last)];
    const commands = [];
    for (const call of calls) commands.push((await watch(call)).commands);
    costs.push(commands);
    const seeking = await watch(() => deliveries.seek(name, 'now'));
    expect(Math.max(reading.most, seeking.most)).toBeLessThan(MOST_COMMANDS);
    expect(await state()).toMatchObject({ waiting: 1 });
  }
  expect(costs[1]).toEqual(costs[0]);
});

test('unwanted items cost the script nothing each', async () => {
  const { saveMany, watch, ...store } = await watchedStore();
  const { take, state } = await subscribe(store, ofType('paid'));
  await saveMany(numbered(4_000));
  const { commands } = await watch(async () => {
    while ((await state())?.unread !== 0) await take({ max: 1 });
  });
  expect(commands).toBeLessThan(1_000);
});

test('many subscriptions make more scripts, not longer ones', async () => {
  const { saveMany, watch, ...store } = await watchedStore();
  const all = await Promise.all(numbered(60).map(({ n }) => subscribe(store, { name: `s${n}`, ...ORDERED })));
  const [id] = await saveMany(numbered(100).map(({ n }) => ({ order: n })));
  const { commands, most } = await watch(async () => {
    await Promise.all(all.map(async ({ take, settle }) => settle(await take(), DONE)));
    await Promise.all([all[0]!.history(id), store.erase(id!), ...all.map(({ state }) => state())]);
  });
  expect(commands).toBeGreaterThan(5 * MOST_COMMANDS);
  expect(most).toBeLessThan(MOST_COMMANDS);
});

test('no script reads an entry', async () => {
  const { saveMany, watch, deliveries } = await watchedStore();
  await saveMany(numbered(12).map(({ n }) => ({ order: n % 4, body: event(n).body })));
  const { scripts } = await watch(async () => {
    const { name, take, settle } = await subscribe({ deliveries }, ORDERED);
    await settle(await take(), AT_ONCE);
    for (let n = 0; n < 3; n++) await settle(await take(), DONE);
    for (const to of ['beginning', { timeMs: 1 }, 'now'] as const) await deliveries.seek(name, to);
  });
  const names = new Set(scripts.flatMap((script) => [...script.keys()].filter((name) => script.get(name) !== 0)));
  expect([...names].filter((name) => name.startsWith('x')).toSorted()).toEqual(['xadd', 'xlen']);
});

test('a pull that waits at a limit runs no further script', async () => {
  const { saveMany, watch, ...store } = await watchedStore();
  const { take } = await subscribe(store);
  await saveMany(numbered(5));
  const limits = { leased: 1 };
  await take({ limits });
  const { scripts } = await watch(() => take({ limits, waitMs: 1_000 }));
  expect(scripts.length).toBeLessThan(3);
});

test('a pull that waits for room in the order queues runs no further script', async () => {
  const { saveMany, watch, ...store } = await watchedStore({ maxWaiting: 1 });
  const { take } = await subscribe(store, ORDERED);
  await saveMany(numbered(10, { order: 1 }));
  await take();
  const { scripts } = await watch(() => take({ waitMs: 1_000 }));
  expect(scripts.length).toBeLessThan(3);
});

test('an instance that was alone needs one script for a pull again, once it has noticed a second one', async () => {
  const { saveMany, watch, deliveries, other } = await watchedStore();
  const [first, second] = [await subscribe({ deliveries }), await subscribe({ deliveries: other })];
  await saveMany(numbered(100));
  for (let n = 0; n < 20; n++) await first.take({ max: 1 });
  const scriptsAfterSecond = async (): Promise<number> => {
    await second.take({ max: 1 });
    return (await watch(() => first.take({ max: 1 }))).scripts.length;
  };
  await scriptsAfterSecond();
  expect([await scriptsAfterSecond(), await scriptsAfterSecond()]).toEqual([1, 1]);
});
