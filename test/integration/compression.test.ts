// Contents are compressed, and programs cannot tell.
import { expect, test } from 'vitest';
import type { ItemPosition } from '../../src/model/log-id.ts';
import { itemsKey } from '../../src/redis/data/keys.ts';
import { redisLogs } from '../../src/features/items/redis/read/read-log.ts';
import { event } from '../../stack/events.ts';
import { webhook } from '../support/archive.ts';
import {
  command,
  DECIDES_AT_ONCE,
  decided,
  openTestStore,
  redisAtMaster,
  saved,
  type TestStore,
} from '../support/open-store.ts';

const redis = await redisAtMaster();
/** Forty items with this text, each with its own key. */
const keyed = (text: string) => Array.from({ length: 40 }, (_, n) => command(text, { dedupKey: `${n}` }));

/** The content as Redis has it. */
async function storedText({ keyspace }: TestStore, { partition, ms, seq }: ItemPosition): Promise<string | undefined> {
  const [entry] = await redis.xrange(itemsKey(keyspace, partition), `${ms}-${seq}`, `${ms}-${seq}`);
  return entry?.[1][1];
}

test('new data has compressed contents, which are read, compared and erased as they were sent', async () => {
  await using store = await openTestStore(DECIDES_AT_ONCE);
  const first = webhook(1);
  const [position] = await saved(store, first);
  expect(await storedText(store, position!)).not.toBe(event(1).body);
  expect(await store.items.find(position!)).toMatchObject({ content: { text: event(1).body } });

  const changed = { ...first, item: { ...first.item, content: webhook(2).item.content } };
  expect(await decided(store, [changed])).toMatchObject([{ kind: 'duplicate', item: first.item }]);
  expect(await store.erasure.erase(position!)).toBe('erased');
});

test('a page is limited by the size of the contents as they were sent', async () => {
  await using store = await openTestStore(DECIDES_AT_ONCE);
  await saved(store, ...Array.from({ length: 40 }, (_, n) => command(`${n}`.padEnd(100_000, 'x'))));
  const range = { partition: 0, order: 'asc', first: '-', last: '+', count: 40, maxBytes: 250_000 } as const;
  const { entries, isLast } = await redisLogs(store.keyspace).part(redis, range);
  expect([entries.length, isLast]).toEqual([2, false]);
});

test('a page is limited by the size of the requests, too', async () => {
  await using store = await openTestStore(DECIDES_AT_ONCE);
  const original = { method: 'POST', query: '', headers: {}, around: ['x'.repeat(100_000), ''] } as const;
  await saved(store, ...keyed('1').map((one) => ({ ...one, item: { ...one.item, original } })));
  const range = { partition: 0, order: 'desc', first: '+', last: '-', count: 40, maxBytes: 150_000 } as const;
  const { entries, isLast } = await redisLogs(store.keyspace).part(redis, range);
  expect([entries.length, isLast]).toEqual([1, false]);
});

test('the originals in the reply to one commit are limited in the same way', async () => {
  await using store = await openTestStore(DECIDES_AT_ONCE);
  await saved(store, ...keyed('x'.repeat(1_000_000)));
  const kinds = (await decided(store, keyed('other'))).map(({ kind }) => kind);
  expect(new Set(kinds)).toEqual(new Set(['duplicate', 'postponed']));
});
