// When a save counts: only when every member of the open level has it.
import { expect, test, vi } from 'vitest';
import type { ItemPosition } from '../../src/model/log-id.ts';
import { BEGINNING, justAfter } from '../../src/features/search/event-log.ts';
import { keepsAll } from '../support/memory-event-log.ts';
import { accessTo, command, confirmed, openTestStore, saved, unconfirmed } from '../support/open-store.ts';
import { ownDeploymentWithoutKeeper, pauseAll, resumeAll } from '../support/own-redis.ts';

const redis = await ownDeploymentWithoutKeeper();
const store = await openTestStore({ access: accessTo(redis.sentinels), ackTimeoutMs: 300 });

test('one silent replica of two makes the result unknown, for new contents and for duplicates', async () => {
  const [before, meanwhile] = [command('before'), command('while one is silent')];
  expect(await confirmed(store, [before])).toMatchObject([{ token: before.token }]);
  const replica = redis.nodes[1]!;
  await pauseAll(replica);
  await unconfirmed(store, [meanwhile], 'not-replicated');
  await unconfirmed(store, [command('before')], 'not-replicated');
  expect(store.seen).toContain('unconfirmed short_wait');
  await resumeAll(replica);
  // The unknown commit was executed: the retry finds the item.
  expect(await confirmed(store, [meanwhile])).toMatchObject([{ kind: 'duplicate', token: meanwhile.token }]);
});

test('with a silent replica, items are found, but nothing is called absent or complete', async () => {
  await using hasty = await openTestStore({ access: accessTo(redis.sentinels), ackTimeoutMs: 300, deadlineMs: 2_000 });
  const [position] = (await saved(hasty, command('there'))) as [ItemPosition];
  const replica = redis.nodes[1]!;
  await pauseAll(replica);
  const { items, eventLog } = hasty;
  const range = { partition: 0, after: BEGINNING, before: justAfter(position) };
  const options = { terms: [[]], keeps: keepsAll, pace: async () => {} };
  const page = await items.list('asc', 10);
  const doubtful = await Promise.allSettled([
    items.find({ ...position, seq: 99 }),
    items.find(position, 'another space'),
    items.lookup(command('absent').identity),
    items.list('desc', 10),
    items.list(page.next!, 10),
    items.list('asc', 1, { untilMs: 0 }),
    eventLog.ends(),
    eventLog.scan(range, options).next(),
  ]);
  const found = await Promise.all([items.find(position), items.lookup(command('there').identity)]);
  await resumeAll(replica);
  expect(doubtful).toMatchObject(doubtful.map(() => ({ reason: { code: 'store-unavailable' } })));
  expect([...found, ...page.items]).toMatchObject([1, 2, 3].map(() => ({ content: { text: 'there' } })));
  await expect.poll(() => items.list(page.next!, 10)).toMatchObject({ items: [], next: null });
});

test('reads that find nothing share their writes', async () => {
  using scripts = vi.spyOn(store.data.shards.shardOf(0).feeds.redis, 'evalsha');
  const lookups = Array.from({ length: 500 }, (_, i) => store.items.lookup(command(`absent ${i}`).identity));
  expect(new Set(await Promise.all(lookups))).toEqual(new Set([null]));
  expect(scripts.mock.calls.length).toBeGreaterThan(0);
  expect(scripts.mock.calls.length).toBeLessThan(100);
});

test('while a majority of the Sentinels is silent, a save counts when every node has it, and not before', async () => {
  const [, ...others] = redis.sentinelNodes;
  await pauseAll(...others);
  await expect.poll(() => store.reports.shards()[0]?.master).toBeNull();
  expect(await confirmed(store, [command('on every node')])).toHaveLength(1);
  const replica = redis.nodes[1]!;
  await pauseAll(replica);
  await unconfirmed(store, [command('not on every node')], 'not-replicated');
  await resumeAll(replica, ...others);
  expect(await confirmed(store, [command('not on every node')])).toHaveLength(1);
});

test('a deployment that loses a replica for good confirms again without it, once a keeper has seen that', async () => {
  await redis.nodes[1]!.kill();
  await unconfirmed(store, [command('too early')], 'not-replicated');
  await redis.keepers[0]!.start();
  expect(await confirmed(store, [command('without it')])).toHaveLength(1);
});
