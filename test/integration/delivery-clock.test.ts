// After a clock that was ahead is corrected, no stored time is further away than its own pause allows.
import { expect, test } from 'vitest';
import { keysOfSubscription, partitionLockKey } from '../../src/redis/data/keys.ts';
import { AT_ONCE, DONE, ENDED, idsOf, LATER, numbered, subscribe } from '../support/delivery-examples.ts';
import { openTestStore, redisAtMaster } from '../support/open-store.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

const HOUR_MS = 3_600_000;
const AHEAD_MS = 3 * HOUR_MS;
const EXAMPLE = { name: 'example', from: 'beginning' } as const;

async function start(count = 0) {
  const store = await openRedisStore(1);
  const { redis } = store;
  const keys = keysOfSubscription(store.keyspace, 0, EXAMPLE.name);
  /** The same as if the clock had gone back. */
  async function moveTimesAhead(): Promise<void> {
    const transaction = redis.multi();
    for (const id of await redis.zrangebyscore(keys.open, '(0', '+inf')) transaction.zincrby(keys.open, AHEAD_MS, id);
    for (const id of await redis.zrangebyscore(keys.open, '-inf', '(-1')) transaction.zincrby(keys.open, -AHEAD_MS, id);
    for (const key of [keys.state, keys.tried])
      for (const [field, text] of Object.entries(await redis.hgetall(key)))
        transaction.hset(
          key,
          field,
          text.replaceAll(/\b\d{13}(?= |$)/g, (ms) => String(Number(ms) + AHEAD_MS)),
        );
    await transaction.exec();
  }
  return { ...store, ...(await subscribe(store)), ids: await store.save(numbered(count)), moveTimesAhead };
}

test('a retry that was due and a lease that had ended come at once, and others keep their length', async () => {
  const { ids, take, settle, history, moveTimesAhead } = await start(4);
  const [due, later, leased, ended] = await take();
  await settle([due], AT_ONCE);
  await settle([later], LATER);
  await settle([ended], { disposition: 'extend', ...ENDED });
  await moveTimesAhead();
  const again = await take();
  expect(idsOf(again)).toEqual([ids[0], ids[3]]);
  expect(again[0]?.failingSinceMs).toBeLessThanOrEqual(Date.now());
  for (const id of ids.slice(1, 3)) expect((await history(id))?.dueMs).toBeLessThanOrEqual(Date.now() + LATER.afterMs);
  expect([await take(), await settle([leased], DONE)]).toEqual([[], ['settled']]);
});

test('the pause of a worker keeps its length', async () => {
  const { deliveries, name, state, moveTimesAhead } = await start();
  await deliveries.pause(name, HOUR_MS);
  await moveTimesAhead();
  expect((await state())?.pausedUntilMs).toBeLessThanOrEqual(Date.now() + HOUR_MS);
});

test('the pause of a person keeps its length, its time of day, or its lack of an end', async () => {
  const { deliveries, take, state, moveTimesAhead } = await start(1);
  const endAfter = async (end?: Parameters<typeof deliveries.halt>[2]) => {
    await deliveries.halt(EXAMPLE, 'ops', end);
    await moveTimesAhead();
    const { halt } = (await state())!;
    expect([await take(), halt!.atMs <= Date.now()]).toEqual([[], true]);
    return halt?.untilMs;
  };
  expect(await endAfter({ forMs: HOUR_MS })).toBeLessThanOrEqual(Date.now() + HOUR_MS);
  const untilMs = Date.now() + HOUR_MS;
  expect([await endAfter({ untilMs }), await endAfter()]).toEqual([untilMs + AHEAD_MS, undefined]);
});

test('a turn to report problems that does not end keeps nobody from reporting', async () => {
  const [{ notices, keyspace }, redis] = [await openTestStore(), await redisAtMaster()];
  await redis.set(`${partitionLockKey(keyspace, 0)}:notices`, 'of another instance', 'PX', AHEAD_MS);
  expect([await notices.takeTurn(HOUR_MS), await notices.takeTurn(HOUR_MS)]).toEqual([false, false]);
  await expect.poll(() => notices.takeTurn(50)).toBe(true);
});
