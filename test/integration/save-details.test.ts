// What the save script stores beside a content, and what a duplicate is told about the item that was there first.
import { randomUUID } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { identityOfEvent, type NewItem, NO_DETAILS, type Original } from '../../src/model/content.ts';
import type { ItemPosition } from '../../src/model/log-id.ts';
import type { SaveCommand } from '../../src/model/ports.ts';
import { countsKey, itemsKey, partitionOf, recordKey, sentinelRecordKey } from '../../src/redis/data/keys.ts';
import { RedisSaveStore } from '../../src/features/items/redis/save/save-store.ts';
import { newItem } from '../support/new-item.ts';
import {
  command,
  confirmed,
  decided,
  DECIDES_AT_ONCE,
  expire,
  lockItem,
  onlyShard,
  openTestStore,
  recordingObservers,
  redisAtMaster,
  sameData,
  saveAged,
  saved,
} from '../support/open-store.ts';

const store = await openTestStore(DECIDES_AT_ONCE);
const redis = await redisAtMaster();
const observer = recordingObservers([]);

const requestWith = (topic: string): Original => ({ method: 'POST', query: '', headers: { 'x-topic': topic } });
const having = (one: SaveCommand, fields: Partial<NewItem>): SaveCommand => ({
  ...one,
  item: { ...one.item, ...fields },
});
const eventOf = (text: string, source: string): SaveCommand => ({
  ...command(text, { source }),
  identity: identityOfEvent(newItem(text), source),
});

test('the request of a webhook is stored, also without other details', async () => {
  const original = { ...requestWith('paid'), body: Buffer.from([0xff, 0]) };
  const [position] = await saved(store, having(command(randomUUID()), { original }));
  expect(await store.items.find(position!)).toMatchObject({ original, details: NO_DETAILS });
});

test.each<[string, Partial<NewItem>]>([
  ['kind of content', { content: { kind: 'json', text: '17' } }],
  ['details', { details: { dedupKey: 'key', headers: { 'x-topic': 'other' } } }],
  ['request', { original: requestWith('other') }],
])('a duplicate that differs only in its %s gets the item as it was saved', async (_, fields) => {
  const first = having(command('17', { dedupKey: randomUUID() }), {
    details: { dedupKey: 'key' },
    original: requestWith('first'),
  });
  await decided(store, [first]);
  const [result] = await decided(store, [having(first, fields)]);
  expect(result).toEqual(expect.objectContaining({ kind: 'duplicate', item: first.item }));
});

test('stored requests count towards the limit of a reply', async () => {
  const commands = Array.from({ length: 36 }, () => command(randomUUID()));
  const original = requestWith('x'.repeat(1_048_576));
  for (const one of commands) await decided(store, [having(one, { original })]);
  expect(new Set((await decided(store, commands)).map(({ kind }) => kind))).toEqual(
    new Set(['duplicate', 'postponed']),
  );
});

test('an item that must wait for its lock passes none of its requests to the next item', async () => {
  const requesters = ['a', 'b', 'c'].map((source) => ({ token: randomUUID(), isIdempotencyKey: false, source }));
  const [held, next] = [command(randomUUID(), { requesters }), command(randomUUID(), { source: 'next' })];
  await lockItem(redis, store.keyspace, held.identity);
  expect(await decided(store, [held, next])).toMatchObject([{ kind: 'busy' }, { kind: 'saved' }]);
  expect(await decided(store, [next])).toMatchObject([{ kind: 'duplicate', source: 'next', token: next.token }]);
});

test('of two requests for a new item, one with a used key is told so, and the other one saves it', async () => {
  const used = { token: randomUUID(), isIdempotencyKey: true, source: 'first' };
  const other = { token: randomUUID(), isIdempotencyKey: false, source: 'second' };
  await decided(store, [command(randomUUID(), used)]);
  expect(await decided(store, [command(randomUUID(), { requesters: [used, other] })])).toMatchObject([
    { kind: 'saved', source: 'second', token: other.token, reused: [used.token] },
  ]);
});

describe('an item that has left the log', () => {
  test('is still a duplicate if it is an event without a key', async () => {
    await using own = await openTestStore(DECIDES_AT_ONCE);
    const [position] = await saved(own, eventOf('old event', 'shop'));
    await expire(redis, own.keyspace, -60_000);
    expect(await decided(own, [eventOf('old event', 'shop')])).toMatchObject([{ kind: 'duplicate', position }]);
  });

  test.each(['expired', 'trimmed'])('is damaged if it is newer than the mark %s', async (mark) => {
    await using own = await openTestStore(DECIDES_AT_ONCE);
    const { ms, seq, partition } = await saveAged(redis, own.keyspace, 'gone', 0);
    await redis.xdel(itemsKey(own.keyspace, partition), `${ms}-${seq}`);
    await redis.hset(countsKey(own.keyspace, partition), mark, `${ms - 1}-0`);
    expect(await decided(own, [command('gone')])).toMatchObject([{ kind: 'damaged' }]);
    await redis.hset(countsKey(own.keyspace, partition), mark, `${ms}-${seq}`);
    expect(await decided(own, [command('gone')])).toMatchObject([{ kind: 'duplicate', item: null }]);
  });
});

/** Saves one item in each partition, from the last to the first. */
async function idsIn(own: typeof store): Promise<[number, number][]> {
  const commands = Array.from({ length: 200 }, () => command(randomUUID()));
  const some = [3, 2, 1, 0].map((n) => commands.find(({ identity }) => partitionOf(own.keyspace, identity) === n)!);
  return (await saved(own, ...some)).map(({ ms, seq }: ItemPosition) => [ms, seq]);
}

test('while ids are ahead of the clock, the store says so, and new items have their true time', async () => {
  await using own = await openTestStore(DECIDES_AT_ONCE);
  const [before] = await saved(own, command('before'));
  expect([own.clockProblems(), (await own.items.find(before!))?.createdAt]).toEqual([[], expect.any(String)]);
  expect(await own.items.find(before!)).not.toHaveProperty('details.savedAt');

  const [startMs, aheadMs] = [Date.now(), Date.UTC(2100, 0, 1)];
  await redis.hset(countsKey(own.keyspace, 0), 'clock', `${aheadMs}-0`);
  await using restarted = await openTestStore({ ...DECIDES_AT_ONCE, keyspace: own.keyspace });
  expect(restarted.clockProblems()).toEqual([expect.stringContaining('Until 2100-01-01T00:00:00Z')]);
  const [after] = await saved(restarted, command('after'));
  const isNow = (time: string): boolean => Date.parse(time) >= startMs && Date.parse(time) <= Date.now() + 1_000;
  expect(await restarted.items.find(after!)).toMatchObject({
    createdAt: '2100-01-01T00:00:00.000Z',
    details: { savedAt: expect.toSatisfy(isNow) },
  });
  expect(await decided(restarted, [command('after')])).toMatchObject([{ kind: 'duplicate', position: after }]);
});

describe('ids go on in order', () => {
  const aheadMs = Date.now() + 3_600_000;

  test('if the clock of a new master is behind', async () => {
    await using own = await openTestStore(DECIDES_AT_ONCE);
    await redis.hset(countsKey(own.keyspace, 0), 'clock', `${aheadMs}-7`);
    expect(await idsIn(own)).toEqual([8, 9, 10, 11].map((seq) => [aheadMs, seq]));
  });

  test('in the commit that meets a log which is ahead of the clock', async () => {
    await using own = await openTestStore(DECIDES_AT_ONCE);
    await redis.xadd(itemsKey(own.keyspace, 3), `${aheadMs}-7`, 'c', 'by hand', 'm', 's anonymous token');
    expect(await idsIn(own)).toEqual([8, 9, 10, 11].map((seq) => [aheadMs, seq]));
  });
});

test('the first of two equal events can be erased, and is then saved again', async () => {
  const text = randomUUID();
  const [position] = await saved(store, eventOf(text, 'shop'));
  expect(await store.erasure.erase(position!)).toBe('erased');
  expect(await decided(store, [eventOf(text, 'shop')])).toMatchObject([{ kind: 'saved' }]);
});

test('commits in the same millisecond get different ids', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 4, buckets: 1 };
  const saves = new RedisSaveStore({ shards: onlyShard(redis, keyspace), data: sameData, observer });
  const commits = await Promise.all(Array.from({ length: 200 }, (_, n) => saved({ saves }, command(`${n}`))));
  expect(new Set(commits.flat().map(({ ms, seq }) => `${ms}-${seq}`)).size).toBe(200);
});

test('in a cluster, a commit uses neither the record of its key nor a common clock, which can be on another master', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
  const shards = { ...onlyShard(redis, keyspace), isCluster: true };
  const keyed = command('keyed', { isIdempotencyKey: true });
  await saved({ saves: new RedisSaveStore({ shards, data: sameData, observer }) }, keyed);
  expect(await redis.exists(recordKey(keyspace, keyed.token))).toBe(0);
  expect(await redis.hget(countsKey(keyspace, 0), 'clock')).toBeNull();
});

test('in data of the first release, an idempotency key is looked up where that release has recorded it', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 4, buckets: 1, records: 'k' } as const;
  const keyed = command('keyed', { isIdempotencyKey: true });
  await redis.set(sentinelRecordKey(keyspace, keyed.token), command('another').identity.digest);
  const saves = new RedisSaveStore({ shards: onlyShard(redis, keyspace), data: sameData, observer });
  expect(await confirmed({ saves }, [keyed])).toEqual([{ kind: 'key_reused' }]);
});

test('the time of an item is that of Redis, to the millisecond', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
  const saves = new RedisSaveStore({ shards: onlyShard(redis, keyspace), data: sameData, observer });
  const timeMs = async (): Promise<number> => {
    const [seconds, micros] = await redis.time();
    return Number(seconds) * 1_000 + Math.floor(Number(micros) / 1_000);
  };
  const times = [await timeMs(), (await saved({ saves }, command('now')))[0]!.ms, await timeMs()];
  expect(times).toEqual(times.toSorted((a, b) => a - b));
});
