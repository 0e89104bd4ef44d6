// The totals in Redis equal the responses of two instances.
import { randomUUID } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { formatItemId, type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import { countsKey, placementOf, repeatsKey } from '../../src/redis/data/keys.ts';
import { RedisAnswerCounter } from '../../src/features/items/redis/save/answer-counter.ts';
import { waitFor } from '../../stack/wait.ts';
import { command, DECIDES_AT_ONCE, onlyShard, openTestStore, redisAtMaster } from '../support/open-store.ts';

const store = await openTestStore(DECIDES_AT_ONCE);
const redis = await redisAtMaster();

async function totals(): Promise<Record<string, number>> {
  const sums: Record<string, number> = { saved: 0, duplicate: 0, replayed: 0 };
  for (let partition = 0; partition < store.keyspace.partitions; partition++) {
    const { saved = 0, duplicates = 0, replayed = 0 } = await redis.hgetall(countsKey(store.keyspace, partition));
    sums['saved']! += Number(saved);
    sums['duplicate']! += Number(duplicates);
    sums['replayed']! += Number(replayed);
  }
  return sums;
}

test('unwritten counts are written when the store disconnects', async () => {
  const before = await totals();
  const leaving = await openTestStore({ keyspace: store.keyspace });
  await waitFor(() => leaving.ping(), { what: 'the connection for counts is not up' });
  for (const answer of ['duplicates', 'duplicates', 'replayed'] as const) {
    leaving.answerCounter.add(command(randomUUID()).identity, answer);
  }
  await leaving[Symbol.asyncDispose]();
  // It is sent before the disconnect, so a slow Redis still reads it.
  await expect
    .poll(totals)
    .toEqual({ ...before, duplicate: before['duplicate']! + 2, replayed: before['replayed']! + 1 });
});

test('an item shows when it was sent again, and how often with another content', async () => {
  const id = '1700000000000-5-3';
  const [first, other] = ['a', 'b'].map((text) => command(text).identity);
  const { partition } = placementOf(store.keyspace, first!);
  const position = { ...(parseItemId(id) as ItemPosition), partition };
  const repeated = formatItemId(position);
  for (const contentDiffers of [false, true, false])
    store.answerCounter.add(first!, 'duplicates', { id: repeated, contentDiffers });
  store.answerCounter.add(other!, 'replayed', { id: '1700000000000-6-3', contentDiffers: false });
  await expect
    .poll(() => store.deliveries.repeatsOf(position), { timeout: 20_000 })
    .toEqual([{ atMs: expect.any(Number), count: 3, differing: 1 }]);
});

test('a partition keeps only about its last 10,000 notes of repeats', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
  const key = repeatsKey(keyspace, 0);
  await redis.eval("for n = 1, 10500 do redis.call('XADD', KEYS[1], '*', 'i', '1-0', 'n', 1, 'd', 0) end", 1, key);
  const answerCounter = new RedisAnswerCounter(onlyShard(redis, keyspace));
  answerCounter.add(command('x').identity, 'duplicates', { id: '2-0-0', contentDiffers: false });
  answerCounter.close();
  // Redis removes them a hundred at a time.
  expect(Math.floor((await redis.xlen(key)) / 200)).toBe(50);
});

test('failed writes are retried', async () => {
  const before = await totals();
  const cut = redis.duplicate({ lazyConnect: true });
  cut.disconnect();
  const answerCounter = new RedisAnswerCounter(onlyShard(cut, store.keyspace));
  const writes = vi.spyOn(cut, 'eval');
  answerCounter.add(command('x').identity, 'duplicates');
  answerCounter.add(command('x').identity, 'replayed');
  await vi.waitUntil(() => writes.mock.calls.length > 0, { timeout: 20_000 });
  expect(await totals()).toEqual(before);
  await cut.connect();
  answerCounter.add(command('y').identity, 'duplicates');
  await waitFor(async () => (await totals())['duplicate'] === before['duplicate']! + 2, {
    what: 'both were not counted',
  });
  expect((await totals())['replayed']).toBe(before['replayed']! + 1);
  cut.disconnect();
});
