// Subscriptions whose items are not in the log of Redis, as those of the archive.
import { describe, expect, test } from 'vitest';
import { ServiceFailure } from '../../src/model/errors.ts';
import { itemsKey } from '../../src/redis/data/keys.ts';
import { type LogReader, redisLogReader } from '../../src/redis/data/log-reader.ts';
import { AT_ONCE, DONE, ENDED, idsOf, numbered, ORDERED, subscribe } from '../support/delivery-examples.ts';
import { onlyShard } from '../support/open-store.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

/** Moves the log to another key, which only the reader knows. */
async function archived(contents: readonly object[], more = {}) {
  const { redis, keyspace, save, instance } = await openRedisStore(1);
  const ids = await save(contents);
  const elsewhere = { ...keyspace, prefix: `${keyspace.prefix}elsewhere:` };
  await redis.rename(itemsKey(keyspace, 0), itemsKey(elsewhere, 0));
  const reader = redisLogReader(onlyShard(redis, elsewhere));
  const broken = new Set<'after' | 'at'>();
  const failure = new ServiceFailure('store-unavailable', 'the archive is away');
  const log: LogReader = {
    ...reader,
    after: (...args) => (broken.has('after') ? Promise.reject(failure) : reader.after(...args)),
    at: (...args) => (broken.has('at') ? Promise.reject(failure) : reader.at(...args)),
  };
  const open = async () => subscribe({ deliveries: await instance({ log }) }, more);
  return { ids, broken, failure, open };
}

describe('entries from elsewhere', () => {
  test('are delivered in order, and again', async () => {
    const { ids, open } = await archived(numbered(2, { order: 1 }), ORDERED);
    for (const [id, result] of [
      [ids[0], AT_ONCE],
      [ids[0], DONE],
      [ids[1], DONE],
    ] as const) {
      const { take, settle } = await open();
      const taken = await take();
      expect(idsOf(taken)).toEqual([id]);
      await settle(taken, result);
    }
  });

  test('that are too large for one pull come with the next', async () => {
    const { ids, open } = await archived(numbered(20, { text: 'x'.repeat(600_000) }));
    const first = await open();
    const failed = [];
    while (failed.length < ids.length) failed.push(...(await first.take()));
    await first.settle(failed, AT_ONCE);
    const { take } = await open();
    const some = await take();
    expect(some.length).toBeLessThan(ids.length);
    expect(idsOf([...some, ...(await take())]).toSorted()).toEqual(ids.toSorted());
  });

  test('are never skipped while they cannot be read, and hold up no others', async () => {
    const { ids, broken, failure, open } = await archived(numbered(3));
    await (await open()).take({ ...ENDED, max: 1 });
    broken.add('after');
    const { take, state } = await open();
    expect(idsOf(await take(ENDED))).toEqual([ids[0]]);
    broken.add('at');
    await expect(take()).rejects.toBe(failure);
    broken.delete('after');
    expect(idsOf(await take())).toEqual(ids.slice(1));
    expect(await state()).toMatchObject({ waiting: 1, leased: 2, missed: 0 });
  });
});
