// An item that comes alone is taken without a look at the other partitions. Nothing in those may be missed.
import { Redis } from 'ioredis';
import { expect, test, vi } from 'vitest';
import type { TakeArgs } from '../../src/features/delivery/redis/delivery-calls.ts';
import { DeliveryScript } from '../../src/features/delivery/redis/delivery-script.ts';
import { Passed, WorkWatch } from '../../src/features/delivery/redis/work-watch.ts';
import { DONE, idsOf, ofType, subscribe } from '../support/delivery-examples.ts';
import { atEnd } from '../support/ending.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

const PARTITIONS = 12;
const WAITING = { waitMs: 600_000 };

async function open() {
  const store = await openRedisStore(PARTITIONS);
  const subscription = await subscribe(store, ofType('paid'));
  const [add, run] = [vi.spyOn(WorkWatch.prototype, 'add'), vi.spyOn(DeliveryScript.prototype, 'run')];
  const end = new AbortController();
  atEnd(() => [end.abort(), add.mockRestore(), run.mockRestore()]);
  /** Resolves when the pull waits. A short pull comes first, or it could join a wait that has begun earlier. */
  const wait = async () => {
    await subscription.take();
    add.mockClear();
    const taking = subscription.take({ ...WAITING, signal: end.signal });
    await expect.poll(() => add.mock.calls).not.toHaveLength(0);
    return { taking };
  };
  let n = 0;
  const savePaid = () => store.save([{ type: 'paid', n: n++ }]);
  /** For each take: how many logs it was offered, and how many its reply has. */
  const takes = async () => {
    const replies = await Promise.all(run.mock.results.map(({ value }) => value));
    return run.mock.calls.flatMap(([, calls], i) =>
      calls.flatMap((line, k) => {
        const { kind, offer } = JSON.parse(line) as TakeArgs & { kind: string };
        const told = replies[i].replies?.[k]?.[2]?.split('\n').length;
        return kind === 'take' ? [{ offered: offer?.logs.length, told }] : [];
      }),
    );
  };
  return { ...store, ...subscription, wait, savePaid, takes };
}

/** The regular count would end the wait before the new item comes. */
function withoutCounts() {
  const run = Reflect.get(Redis.prototype, 'eval');
  return vi.spyOn(Redis.prototype, 'eval').mockImplementation(function (this: Redis, ...args) {
    return String(args[0]).includes('Counts open items') ? Promise.reject(new Error('not now')) : run.apply(this, args);
  });
}

test('its take reads at most two partitions, but all of them while an item is open', async () => {
  const { wait, savePaid, takes } = await open();
  for (const told of [[1, 2], [PARTITIONS]]) {
    const { taking } = await wait();
    const ids = await savePaid();
    expect(idsOf(await taking)).toEqual(ids);
    expect(await takes()).toContainEqual({ offered: 1, told: expect.toBeOneOf(told) });
  }
});

test('its take reads all partitions when the positions of passed items are due to be stored', async () => {
  const { wait, savePaid, takes } = await open();
  using spies = new DisposableStack();
  spies.use(withoutCounts());
  spies.use(vi.spyOn(Passed.prototype, 'isOld').mockReturnValue(true));
  const { taking } = await wait();
  const ids = await savePaid();
  expect(idsOf(await taking)).toEqual(ids);
  expect(new Set((await takes()).map(({ told }) => told))).toEqual(new Set([PARTITIONS]));
});

test.each(['seek', 'remove'] as const)(
  'after a %s by another instance, the earlier items of other partitions come, too',
  async (change) => {
    const { name, instance, wait, savePaid, take, settle } = await open();
    const other = await instance();
    const ids = [...(await savePaid()), ...(await savePaid())];
    await settle(await take(), DONE);
    using scripts = withoutCounts();
    const { taking } = await wait();
    await (change === 'seek' ? other.seek(name, 'beginning') : other.remove(name));
    const taken = [...(await (await subscribe({ deliveries: other }, ofType('paid'))).take({ max: 1 }))];
    ids.push(...(await savePaid()));
    taken.push(...(await taking));
    scripts.mockRestore();
    if (taken.length < ids.length) taken.push(...(await take(WAITING)));
    expect(idsOf(taken).toSorted()).toEqual(ids.toSorted());
  },
);
