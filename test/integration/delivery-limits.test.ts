// Limits inside the delivery script: its local names, the filters that it remembers, and how long a trial holds up others.
import { expect, test } from 'vitest';
import { keysOfSubscription } from '../../src/redis/data/keys.ts';
import { SOURCE } from '../../src/features/delivery/redis/delivery-script.ts';
import { DONE, ENDED, idsOf, numbered, ofType, subscribe } from '../support/delivery-examples.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

test('the outcome of an item is known under the last 1,000 filters, and unknown before them', async () => {
  const { deliveries, redis, keyspace, save } = await openRedisStore(1);
  const { name, change, take, settle, outcomes } = await subscribe({ deliveries });
  const ids: string[] = [];
  const finishOneUnderNewFilter = async (): Promise<void> => {
    change(ofType('paid', `other ${ids.length}`));
    ids.push(...(await save([{ type: 'paid', n: ids.length }])));
    await settle(await take(), DONE);
  };
  for (let n = 0; n < 2; n++) await finishOneUnderNewFilter();
  // Changing the filter 997 more times would be slow, so the test copies the second mark.
  const { marks } = keysOfSubscription(keyspace, 0, name);
  const [, second] = await redis.zrange(marks, '0', '-1');
  await redis.zadd(marks, ...numbered(997).flatMap(({ n }) => [0, second + ' '.repeat(n + 1)]));

  await finishOneUnderNewFilter();
  expect(await outcomes(ids)).toEqual(['done', 'done', 'done']);
  await finishOneUnderNewFilter();
  expect(await outcomes(ids)).toEqual([null, 'done', 'done', 'done']);
});

test('an item on trial holds up the next trial for 30 seconds, however long its lease is', async () => {
  const { deliveries, redis, keyspace, save } = await openRedisStore(1);
  const { name, take } = await subscribe({ deliveries });
  const ids = await save(numbered(2));
  for (let n = 0; n < 2; n++) await take(ENDED);
  const nowMs = async (): Promise<number> => {
    const [seconds, microseconds] = await redis.time();
    return Number(seconds) * 1_000 + Math.floor(Number(microseconds) / 1_000);
  };
  const [beforeMs, first, afterMs] = [await nowMs(), await take({ max: 1 }), await nowMs()];

  const { state } = keysOfSubscription(keyspace, 0, name);
  const [untilMs, ...item] = String(await redis.hget(state, 'trial')).split(' ');
  const beganMs = Number(untilMs) - 30_000;
  expect(beganMs).toBeGreaterThanOrEqual(beforeMs);
  expect(beganMs).toBeLessThanOrEqual(afterMs);

  // As if the 30 seconds had passed.
  await redis.hset(state, 'trial', [beganMs, ...item].join(' '));
  expect(idsOf([...first, ...(await take())]).toSorted()).toEqual(ids.toSorted());
});

test('new items do not wait for a great many that are on trial', async () => {
  const partitions = 12;
  const { deliveries, redis, keyspace, save } = await openRedisStore(partitions);
  const { name, take, settle, state } = await subscribe({ deliveries });
  await save(numbered(1_500));
  for (let silence = 0; silence < 2; silence++) {
    for (let leased = 0; leased < 1_500;) leased += (await take()).length;
    // As if the leases had ended.
    for (let partition = 0; partition < partitions; partition++) {
      const { open } = keysOfSubscription(keyspace, partition, name);
      await redis.zadd(open, ...(await redis.zrange(open, '0', '-1')).flatMap((member) => [1, member]));
    }
  }
  await save(numbered(200, { isNew: true }));
  for (let pulls = 0; pulls < 20; pulls++) await settle(await take(), DONE);
  expect(await state()).toMatchObject({ unread: 0 });
});

test('the script has room for 25 more of the 200 local names that Lua allows', async () => {
  const { redis } = await openRedisStore(1);
  const loadWith = (names: number) => redis.script('LOAD', SOURCE.replace('\n', `\n${'local spare\n'.repeat(names)}`));
  await expect(loadWith(25)).resolves.toHaveLength(40);
  await expect(loadWith(200)).rejects.toThrow('more than 200 local variables');
});
