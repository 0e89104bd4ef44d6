// The tails and reads of a feed are valid for their connection only, because the next one may lead to another master.
import { setImmediate } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { beforeEach, expect, test, vi } from 'vitest';
import type { Shards } from '../../../../src/redis/data/shards.ts';
import { FeedTails } from '../../../../src/features/items/redis/read/feed-tails.ts';
import { RedisItemFeed } from '../../../../src/features/items/redis/read/item-feed.ts';
import { waitFor } from '../../../../stack/wait.ts';
import { atEnd } from '../../../support/ending.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { onlyShard } from '../../../support/open-store.ts';

const newSocket = () => ({ writableCorked: 0, cork() {}, uncork() {} });

/** Has one item in one partition. `hold` delays the replies of scripts. */
class StubRedis {
  stream = newSocket();
  hold: Promise<void> | null = null;
  confirmations = 0;
  reads = 0;
  saved = '1';
  tail = '5-0';

  reconnect(): void {
    this.stream = newSocket();
  }

  pipeline() {
    return { hget() {}, exec: async () => [[null, this.saved]] };
  }

  callBuffer() {
    this.reads++;
    const fields = ['c', 'text', 'm', 's anonymous '].map((text) => Buffer.from(text));
    return this.#answer([1, [Buffer.from('5-0'), fields]]);
  }

  evalsha() {
    this.confirmations++;
    return this.#answer([[this.saved, this.tail]]);
  }

  async hget(): Promise<null> {
    return null;
  }

  async #answer<T>(reply: T): Promise<T> {
    await this.hold;
    return reply;
  }
}

const TAIL = { ms: 5, seq: 0, partition: 0 };
let redis: StubRedis;
let shards: Shards;
let tails: FeedTails;

const poll = (): Promise<void> => tails.poll(shards.shardOf(0));
const isAsked = (what: 'confirmations' | 'reads', times: number) =>
  waitFor(() => redis[what] === times, { everyMs: 1, what: `${what}: not asked` });

/** Returns the function that lets the replies go. */
function holdReplies(): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  redis.hold = promise;
  return resolve;
}

beforeEach(() => {
  redis = new StubRedis();
  shards = onlyShard(redis as unknown as Redis, { prefix: '', partitions: 1, buckets: 1 });
  tails = new FeedTails(shards);
});

test('a tail is valid for one connection, and is confirmed again on the next one', async () => {
  expect(tails.all).toEqual([null]);
  await poll();
  await poll();
  expect([tails.all, redis.confirmations]).toEqual([[TAIL], 1]);
  redis.reconnect();
  expect([tails.all, tails.areCheckedSince(0)]).toEqual([[null], false]);
  await poll();
  expect([tails.all, redis.confirmations]).toEqual([[TAIL], 2]);
});

test('replies from a closed connection confirm nothing', async () => {
  const release = holdReplies();
  const polling = poll();
  await isAsked('confirmations', 1);
  redis.reconnect();
  release();
  await polling;
  expect([tails.all, tails.areCheckedSince(0)]).toEqual([[null], false]);
  await poll();
  expect(tails.areCheckedSince(0)).toBe(true);
});

test('a poll shows nothing about the time after its start', async () => {
  const release = holdReplies();
  const polling = poll();
  await isAsked('confirmations', 1);
  const duringMs = performance.now();
  release();
  await polling;
  expect([tails.areCheckedSince(0), tails.areCheckedSince(duringMs)]).toEqual([true, false]);
});

test('a tail that the replicas have not confirmed is not known', async () => {
  Object.assign(shards.shardOf(0).feeds, { ackRule: () => ({ commands: [], judge: () => 'short_wait' }) });
  await poll();
  expect([redis.confirmations, tails.all]).toEqual([1, [null]]);
});

test('a read without a reply from its connection has no result', async () => {
  expect(await tails.read(0, null)).toBeNull();
  await poll();
  expect((await tails.read(0, null))?.entries).toHaveLength(1);
  const release = holdReplies();
  const reading = tails.read(0, null);
  await isAsked('reads', 2);
  redis.reconnect();
  release();
  expect(await reading).toBeNull();
});

test('at most eight reads run at once, because Redis closes connections with too many waiting replies', async () => {
  await poll();
  const release = holdReplies();
  const readings = Array.from({ length: 20 }, (_, seq) => tails.read(0, { ms: 1, seq }));
  await setImmediate();
  expect(redis.reads).toBe(8);
  release();
  expect(await Promise.all(readings)).toHaveLength(20);
  expect(redis.reads).toBe(20);
});

test('readers at the same place share one read', async () => {
  await poll();
  await Promise.all([tails.read(0, null), tails.read(0, null)]);
  expect(redis.reads).toBe(1);
});

test('a shard has one poll at a time, which wakes the readers and counts from its start', async () => {
  let isAwake = false;
  const waiting = tails.change(600_000).then(() => (isAwake = true));
  await Promise.all([poll(), poll()]);
  await setImmediate();
  expect([redis.confirmations, isAwake, tails.areCheckedSince(performance.now())]).toEqual([1, true, false]);
  await waiting;
});

test('a read after new items does not share the reply of one that ends before them', async () => {
  await poll();
  const release = holdReplies();
  const earlier = tails.read(0, null);
  await isAsked('reads', 1);
  [redis.hold, redis.saved, redis.tail] = [null, '2', '6-0'];
  await poll();
  const later = tails.read(0, null);
  release();
  expect([(await earlier)?.tail.ms, (await later)?.tail.ms]).toEqual([5, 6]);
});

test('the newest items are those of a poll that begins later', async () => {
  await poll();
  [redis.saved, redis.tail] = ['2', '6-0'];
  const fresh = tails.fresh(600_000);
  tails.use();
  atEnd(() => tails.close());
  expect(await fresh).toEqual([{ ...TAIL, ms: 6 }]);
});

test('polls go on until the last reader has closed, however often another one closes', async () => {
  useFakeTime();
  const feed = new RedisItemFeed(tails, 0);
  atEnd(() => feed.close());
  const [first, last] = [await feed.open('beginning'), await feed.open('beginning')];
  const isPolled = async (): Promise<boolean> => {
    await vi.advanceTimersByTimeAsync(1);
    const sinceMs = performance.now();
    await vi.advanceTimersByTimeAsync(100);
    return tails.areCheckedSince(sinceMs);
  };
  for (let n = 0; n < 2; n++) first.close();
  expect(await isPolled()).toBe(true);
  last.close();
  expect(await isPolled()).toBe(false);
});

test('a partition that has moved does not keep the items of the others from the feed', async () => {
  const moved = new Error('MOVED 1 other:6379');
  Object.assign(redis, {
    pipeline: () => ({ hget() {}, exec: async () => [[moved], [null, '1']] }),
    evalsha: async () => [[], ['1', '5-0']],
  });
  shards = onlyShard(redis as unknown as Redis, { prefix: '', partitions: 2, buckets: 1 });
  tails = new FeedTails(shards);
  await poll();
  expect(tails.all).toEqual([null, { ...TAIL, partition: 1 }]);
});

test('a poll does not count if a partition that was known has moved, because it may have new items there', async () => {
  useFakeTime();
  await poll();
  vi.advanceTimersByTime(10);
  const sinceMs = performance.now() - 5;
  Object.assign(redis, { saved: '2', evalsha: async () => [[]] });
  await poll();
  expect(tails.areCheckedSince(sinceMs)).toBe(false);
});

const fail = () => Promise.reject(new Error('LOADING Redis is loading the dataset in memory'));

test('errors of Redis end no feed: a read has no result, and no item is known to be missed', async () => {
  await poll();
  Object.assign(redis, { callBuffer: fail, hget: fail });
  expect(await tails.read(0, null)).toBeNull();
  expect(await new RedisItemFeed(tails, 0).skipExpired({ order: 'asc', positions: [TAIL] })).toBeNull();
});

test('a feed from the newest item fails after its deadline if nothing is confirmed', async () => {
  useFakeTime();
  Object.assign(shards.shardOf(0).feeds, { ackRule: () => 'no_view' });
  const feed = new RedisItemFeed(tails, 1_000);
  atEnd(() => feed.close());
  const errors: unknown[] = [];
  feed.open('latest').catch((error: unknown) => errors.push(error));
  await vi.advanceTimersByTimeAsync(900);
  expect(errors).toEqual([]);
  await vi.advanceTimersByTimeAsync(200);
  expect(errors).toMatchObject([{ code: 'store-unavailable' }]);
});

test('a reader that closes during a read gets no items', async () => {
  const feed = new RedisItemFeed(tails, 0);
  atEnd(() => feed.close());
  await poll();
  const reader = await feed.open('beginning');
  const reading = reader.next(600_000);
  reader.close();
  expect(await reading).toBeNull();
});

test('a poll does not count if an empty partition has moved', async () => {
  useFakeTime();
  redis.saved = '0';
  await poll();
  vi.advanceTimersByTime(10);
  const moved = new Error('MOVED 1 other:6379');
  Object.assign(redis, { pipeline: () => ({ hget() {}, exec: async () => [[moved]] }), evalsha: async () => [[]] });
  await poll();
  expect(tails.areCheckedSince(5)).toBe(false);
});

test('a reader that is woken leaves no timer behind', async () => {
  useFakeTime();
  const waiting = tails.change(600_000);
  tails.wake();
  await waiting;
  expect(vi.getTimerCount()).toBe(0);
});

test('a closed feed polls no more, although its readers are open', async () => {
  useFakeTime();
  const feed = new RedisItemFeed(tails, 0);
  await feed.open('beginning');
  await vi.advanceTimersByTimeAsync(1);
  feed.close();
  expect(vi.getTimerCount()).toBe(0);
});

test('a reader without new items waits for as long as it was asked to', async () => {
  useFakeTime();
  vi.advanceTimersByTime(60_000);
  const feed = new RedisItemFeed(tails, 0);
  atEnd(() => feed.close());
  const reader = await feed.open({ order: 'asc', positions: [TAIL] });
  const results: unknown[] = [];
  void reader.next(1_000).then((events) => results.push(events));
  await vi.advanceTimersByTimeAsync(999);
  expect(results).toEqual([]);
  await vi.advanceTimersByTimeAsync(1);
  expect(results).toEqual([[]]);
});
