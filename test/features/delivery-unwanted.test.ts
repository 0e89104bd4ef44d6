// Items that a waiting subscription does not want: Redis learns of them late, and nobody may notice that.
import { expect, test, vi } from 'vitest';
import { formatItemId } from '../../src/model/log-id.ts';
import { redisLogReader } from '../../src/redis/data/log-reader.ts';
import { WorkWatch } from '../../src/features/delivery/redis/work-watch.ts';
import { idsOf, numbered, ofType, positionAt, subscribe } from '../support/delivery-examples.ts';
import { command, onlyShard, openTestStore, saved } from '../support/open-store.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

const PAID = { name: 'paid', from: 'beginning', ...ofType('paid') } as const;

/** A pull has found nothing, and then 20 unwanted items came. `other` is an instance without pulls. */
async function withUnwanted() {
  const store = await openRedisStore();
  const subscription = await subscribe(store, PAID);
  await subscription.take();
  const ids = await store.save(numbered(20, { type: 'draft' }));
  const log = redisLogReader(onlyShard(store.redis, store.keyspace));
  const read = vi.spyOn(log, 'after');
  const other = await store.instance({ log });
  other.expect([PAID]);
  return { ...store, ...subscription, ids, other, read };
}

test('another instance counts them as filtered, and shows the lag of the first wanted item', async () => {
  const { other, save, take } = await withUnwanted();
  expect(await other.state('paid')).toMatchObject({ unread: 0, filtered: 20, oldestUnfinishedMs: null });
  const [id] = await save([{ type: 'paid' }]);
  expect(await other.state('paid')).toMatchObject({ unread: 1, filtered: 20, oldestUnfinishedMs: positionAt(id).ms });
  await take();
  expect(await other.state('paid')).toMatchObject({ unread: 0, filtered: 20, leased: 1 });
});

test('they count as unread while they cannot be read, and a long backlog is not read at all', async () => {
  const { other, read, save } = await withUnwanted();
  read.mockRejectedValueOnce(new Error('Connection is closed.'));
  expect(await other.state('paid')).toMatchObject({ unread: 20, filtered: 0 });
  expect(await other.state('paid')).toMatchObject({ unread: 0, filtered: 20 });
  await save(numbered(200, { type: 'void' }));
  expect(await other.state('paid')).toMatchObject({ unread: 220, filtered: 0 });
});

test('an item without delivery goes only where a person sends it', async () => {
  const { keyspace, save, ...store } = await openRedisStore();
  const { take, settle, resend, outcomes } = await subscribe(store);
  const old = command('old');
  const history = { ...old, item: { ...old.item, details: { noDelivery: true as const } } };
  const [id] = (await saved(await openTestStore({ keyspace }), history)).map(formatItemId);
  const ids = await save([{ type: 'new' }]);
  expect(idsOf(await take())).toEqual(ids);
  expect(await outcomes([id])).toEqual(['filtered']);
  expect(await resend(id)).toBe('resent');
  await settle(await take(), { disposition: 'done' });
  expect(await outcomes([id])).toEqual(['done']);
});

test('the states of several subscriptions read each entry once', async () => {
  const store = await withUnwanted();
  const all = ['a', 'b', 'c'].map((name) => ({ ...PAID, name }));
  for (const one of all) await (await subscribe(store, one)).take();
  await store.save([{ type: 'void' }]);
  store.other.expect(all);
  const states = await Promise.all(all.map(({ name }) => store.other.state(name)));
  expect(states).toMatchObject(all.map(() => ({ unread: 0, filtered: 21 })));
  expect(store.read).toHaveBeenCalledOnce();
});

test('a wait with the former filter ends for an item that only the new one wants', async () => {
  const { take, change, save } = await withUnwanted();
  using add = vi.spyOn(WorkWatch.prototype, 'add');
  const taking = take({ waitMs: 600_000 });
  await expect.poll(() => add.mock.calls).toHaveLength(1);
  const [{ wants }] = add.mock.calls[0]!;
  change(ofType('void'));
  const ids = await save([{ type: 'void' }]);
  const taken = await taking;
  expect(idsOf(taken)).toEqual(ids);
  expect(wants?.({ id: '1-0', position: positionAt(ids[0]), item: taken[0]!.item, size: 1 })).toBe(true);
});
