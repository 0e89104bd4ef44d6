// Reads in rare states: a log that is empty or ends with large items, contents that have expired, a Redis that fails once.
import { randomUUID } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { RedisEventLog } from '../../src/features/archive/redis/event-log.ts';
import { countsKey, feedMarkKey, indexKey, itemsKey, placementOf } from '../../src/redis/data/keys.ts';
import { FeedTails } from '../../src/features/items/redis/read/feed-tails.ts';
import { RedisItemFeed } from '../../src/features/items/redis/read/item-feed.ts';
import { readStorage, RedisItemStore } from '../../src/features/items/redis/read/item-store.ts';
import { redisLogs } from '../../src/features/items/redis/read/read-log.ts';
import { event } from '../../stack/events.ts';
import { atEnd } from '../support/ending.ts';
import { command, onlyShard, redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();

function own(partitions = 1) {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions, buckets: 1 };
  const shards = onlyShard(redis, keyspace);
  const logs = redisLogs(keyspace);
  const tails = new FeedTails(shards);
  atEnd(() => tails.close());
  async function add(partition: number, id: string, text = 'text', source = 'anonymous'): Promise<void> {
    await redis.xadd(itemsKey(keyspace, partition), id, 'c', text, 'm', `s ${source} token`);
    await redis.hincrby(countsKey(keyspace, partition), 'saved', 1);
  }
  const items = new RedisItemStore(shards, logs, 600_000);
  return { keyspace, shards, logs, tails, add, items, feed: new RedisItemFeed(tails, 600_000) };
}

test('the poll of a feed writes, because WAIT confirms nothing without a write', async () => {
  const { keyspace, shards, tails } = own();
  await tails.poll(shards.shardOf(0));
  expect(await redis.exists(feedMarkKey(keyspace, 0))).toBe(1);
});

test.each([
  [{ expired: '9-0' }, 9],
  [{ expired: '9-0', trimmed: '10-0' }, 10],
  [{ expired: '10-0', trimmed: '9-0' }, 10],
])('a feed that begins at an empty log with %j has missed nothing', async (marks, ms) => {
  const { keyspace, feed } = own();
  await redis.hset(countsKey(keyspace, 0), marks);
  const { start } = await feed.open('latest');
  expect(start.positions).toMatchObject([{ ms }]);
  expect(await feed.skipExpired(start)).toBeNull();
});

test('a partition with a backlog does not hold up the others in a feed', async () => {
  const { add, feed } = own(2);
  for (let n = 1; n <= 50; n++) await add(0, `${n}-0`);
  await add(1, '1-0', 'of the other');
  const reader = await feed.open('beginning');
  await reader.next(600_000);
  expect(await reader.next(600_000)).toMatchObject([{ item: { content: { text: 'of the other' } } }]);
});

test('a feed from the beginning goes on if items expire before it reads them', async () => {
  const { keyspace, add, feed } = own();
  await add(0, '1-0');
  const reader = await feed.open('beginning');
  await reader.next(600_000);
  await redis.hset(countsKey(keyspace, 0), 'expired', '2-0');
  await add(0, '3-0');
  expect(await reader.next(600_000)).toMatchObject([{ item: { id: '3-0-0' } }]);
});

test('a feed that returns too late skips only in partitions where it has missed items', async () => {
  const { keyspace, add, feed } = own(3);
  for (const partition of [0, 1, 2]) await redis.hset(countsKey(keyspace, partition), 'expired', '5-0');
  await add(2, '6-0');
  const positions = [{ ms: 4, seq: 0 }, { ms: 9, seq: 0 }, null];
  const skipped = await feed.skipExpired({ order: 'asc', positions });
  expect(skipped?.positions).toMatchObject([{ ms: 5 }, { ms: 9 }, null]);
  expect(await (await feed.open(skipped!)).next(600_000)).toMatchObject([{ item: { id: '6-0-2' } }]);
});

test('a feed has an item that is larger than one read', async () => {
  const { add, feed } = own();
  const text = event(0).body.padEnd(1_048_577);
  await add(0, '1-0', text);
  await add(0, '2-0');
  const [first] = (await (await feed.open('beginning')).next(600_000)) ?? [];
  expect([first?.item.id, first?.item.content.text.length]).toEqual(['1-0-0', text.length]);
});

test('a feed reads again after a read has failed', async () => {
  const { add, feed, tails } = own();
  await add(0, '1-0');
  vi.spyOn(tails, 'read').mockResolvedValueOnce(null);
  expect(await (await feed.open('beginning')).next(600_000)).toMatchObject([{ item: { id: '1-0-0' } }]);
});

test('a feed is not at its end before it has looked again', async () => {
  const { feed } = own();
  const reader = await feed.open('latest');
  expect([reader.isAtEnd(0), reader.isAtEnd(performance.now())]).toEqual([true, false]);
});

test('a feed is not at its end while it has items left', async () => {
  const { shards, tails, add, feed } = own();
  await add(0, '1-0');
  await tails.poll(shards.shardOf(0));
  const reader = await feed.open('beginning');
  expect(reader.isAtEnd(0)).toBe(false);
  await reader.next(600_000);
  expect(reader.isAtEnd(0)).toBe(true);
});

test('a feed that catches up reads no item that was saved after the last confirmation', async () => {
  const { shards, tails, add } = own();
  await add(0, '1-0');
  await tails.poll(shards.shardOf(0));
  await add(0, '2-0');
  expect((await tails.read(0, null))?.entries.map(([id]) => id)).toEqual(['1-0']);
});

test('feeds that read different partitions at once do not get the items of each other', async () => {
  const { shards, tails, add } = own(2);
  for (const partition of [0, 1]) await add(partition, `${partition + 1}-0`);
  await tails.poll(shards.shardOf(0));
  const parts = await Promise.all([tails.read(0, null), tails.read(1, null)]);
  expect(parts.map((part) => part?.entries.map(([id]) => id))).toEqual([['1-0'], ['2-0']]);
});

test('a large item that is erased while a feed reads it is left out', async () => {
  const { shards, logs, add } = own();
  await add(0, '1-0', event(0).body.padEnd(1_048_577));
  const tails = new FeedTails(shards, { ...logs, at: async () => null });
  await tails.poll(shards.shardOf(0));
  expect(await tails.read(0, null)).toMatchObject({ entries: [], isLast: true });
});

test.each([
  ['a small one', 'x'],
  ['another large one', 'x'.repeat(100)],
])('a log does not end before a large item that follows %s', async (_, first) => {
  const { add, logs } = own();
  await add(0, '1-0', first);
  await add(0, '2-0', 'x'.repeat(100));
  const part = await logs.part(redis, { partition: 0, order: 'asc', first: '-', last: '+', count: 10, maxBytes: 50 });
  expect(part).toMatchObject({ entries: { length: 1 }, isLast: false });
});

test('a listing names expired items only if it has missed them, and never to a space', async () => {
  const { keyspace, add, items } = own();
  await redis.hset(countsKey(keyspace, 0), 'expired', '5-0');
  for (const id of ['6-0', '7-0']) await add(0, id);
  const first = await items.list('asc', 1);
  expect(first.expiredUntilMs).toBe(5);
  expect((await items.list(first.next!, 1)).expiredUntilMs).toBeUndefined();
  const newest = await items.list('desc', 1);
  expect(newest.expiredUntilMs).toBeUndefined();
  expect(await items.list(newest.next!, 1)).toMatchObject({ next: null, expiredUntilMs: 5 });
  expect((await items.list('asc', 1, { space: 'acme' })).expiredUntilMs).toBeUndefined();
});

test('a space does not learn from a next page that another one has saved a large item', async () => {
  const { add, items } = own(16);
  await add(0, '1-0', event(0).body, 'acme/shop');
  await add(1, '2-0', event(1).body.padEnd(600_000), 'other/shop');
  expect(await items.list('asc', 1, { space: 'acme' })).toMatchObject({ items: [{ id: '1-0-0' }], next: null });
});

test('a lookup finds an item that was erased and saved again meanwhile, and fails if the log lacks it', async () => {
  const { keyspace, add, items, logs } = own();
  const { body } = event(0);
  const { identity } = command(body);
  const setIndex = (id: string) =>
    redis.hset(indexKey(keyspace, 0, placementOf(keyspace, identity).bucket), identity.digest, id);
  await setIndex('1-0');
  await expect(items.lookup(identity)).rejects.toThrow('which the log does not have');
  await add(0, '2-0', body);
  vi.spyOn(logs, 'at').mockImplementationOnce(() => setIndex('2-0').then(() => null));
  expect(await items.lookup(identity)).toMatchObject({ id: '2-0-0' });
});

test('the storage adds up the partitions and the memory of all masters', async () => {
  const { keyspace, shards, add } = own(2);
  await add(1, '9-0');
  await redis.hset(countsKey(keyspace, 0), { saved: 7, archived: 4, deleted: 1, expired: '5-0', archive: 'any' });
  const masterWith = (maxmemory: number) => {
    const info = async () =>
      `used_memory:30\r\nused_memory_dataset:20\r\nmaxmemory:${maxmemory}\r\ndb0:keys=9,expires=3`;
    return { ...shards.shardOf(0), commands: { info } as unknown as typeof redis };
  };
  expect(await readStorage({ ...shards, all: [masterWith(100), masterWith(200)] }, 1_000)).toEqual({
    items: 5,
    archived: 4,
    hasArchive: true,
    expired: 2,
    usedBytes: 60,
    dataBytes: 40,
    limitBytes: 300,
    retentionMs: 1_000,
    layout: { partitions: 2, buckets: keyspace.buckets },
    expiringKeys: 6,
  });
  expect(await readStorage({ ...own().shards, all: [masterWith(0)] }, null)).toMatchObject({
    hasArchive: false,
    limitBytes: null,
  });
});

test('a read is repeated while Redis loads its data, but not after another error', async () => {
  const { add, items } = own();
  await add(0, '1-0');
  using reads = vi.spyOn(redis, 'xrangeBuffer');
  reads.mockRejectedValueOnce(new Error('LOADING Redis is loading the dataset in memory'));
  expect(await items.find({ ms: 1, seq: 0, partition: 0 })).toMatchObject({ id: '1-0-0' });
  reads.mockRejectedValueOnce(new Error('NOPERM'));
  await expect(items.find({ ms: 1, seq: 0, partition: 0 })).rejects.toMatchObject({ code: 'store-unavailable' });
});

test('an id of a partition that does not exist is not read, because no master of a cluster is known for it', async () => {
  using reads = vi.spyOn(redis, 'xrangeBuffer');
  expect(await own().items.find({ ms: 1, seq: 0, partition: 1 })).toBeNull();
  expect(reads).not.toHaveBeenCalled();
});

test('a feed that cannot begin leaves no poll running', async () => {
  const { tails } = own();
  vi.spyOn(tails, 'fresh').mockResolvedValue(null);
  const release = vi.spyOn(tails, 'release');
  await expect(new RedisItemFeed(tails, 0).open('latest')).rejects.toMatchObject({ code: 'store-unavailable' });
  expect(release).toHaveBeenCalledOnce();
});

test('no item counts as expired in a partition where none has, whatever its other counts say', async () => {
  const { keyspace, items } = own(2);
  await redis.hset(countsKey(keyspace, 0), { saved: 3 });
  await redis.hset(countsKey(keyspace, 1), { saved: 1, deleted: 2, expired: '5-0' });
  expect(await items.counts()).toMatchObject({ expired: 0 });
});

function ownEvents() {
  const { keyspace, shards, add } = own(4);
  const events = new RedisEventLog({ shards, files: null, observer: { archiveFailed() {} }, deadlineMs: 600_000 });
  return { events, add, mark: (partition: number, marks: object) => redis.hset(countsKey(keyspace, partition), marks) };
}

test('a list of events begins just after the newest item of each partition, also if that is in the archive', async () => {
  const { events, add, mark } = ownEvents();
  for (const id of ['6-0', '7-3']) await add(0, id);
  await mark(0, { trimmed: '5-0' });
  await add(1, '8-0', '');
  await mark(2, { expired: '2-0', trimmed: '9-1' });
  expect(await events.ends()).toEqual([
    { ms: 7, seq: 4 },
    { ms: 8, seq: 1 },
    { ms: 9, seq: 2 },
    { ms: 0, seq: 1 },
  ]);
});

test('a search learns of the newest expired content of all partitions', async () => {
  const { events, mark } = ownEvents();
  expect(await events.expiredUntilMs()).toBeNull();
  for (const [partition, ms] of [5, 9, 7].entries()) await mark(partition, { expired: `${ms}-0` });
  expect(await events.expiredUntilMs()).toBe(9);
});
