// Reading items from a real Redis: by content, by id and in a listing.
import { expect, test } from 'vitest';
import type { Content } from '../../src/model/content.ts';
import type { Item } from '../../src/model/item.ts';
import { formatItemId, type ItemPosition } from '../../src/model/log-id.ts';
import type { SaveCommand } from '../../src/model/ports.ts';
import { indexKey, itemsKey, placementOf } from '../../src/redis/data/keys.ts';
import { command, openTestStore, redisAtMaster, saved } from '../support/open-store.ts';

const store = await openTestStore();
const redis = await redisAtMaster();

const json = (text: string): Content => ({ kind: 'json', text });

test.each<[string, SaveCommand]>([
  ['a string', command('plain \u00e9\0', { source: 'acme' })],
  ['a string that spells JSON', command('{"a":1}', { source: 'acme' })],
  ['the JSON value', command(json('{ "b": 1.0, "a": 1 }'), { source: 'acme' })],
  ['an item with a deduplication key', command('any', { source: 'acme', dedupKey: 'order 17' })],
])('%s is the same by identity, by id and in the listing', async (_name, wanted) => {
  expect(await store.items.lookup(wanted.identity)).toBeNull();
  const [position] = (await saved(store, wanted)) as [ItemPosition];
  const item = await store.items.lookup(wanted.identity);
  expect(item).toEqual({
    id: formatItemId(position),
    ...wanted.item,
    source: 'acme',
    createdAt: new Date(position.ms).toISOString(),
  });
  expect(await store.items.find(position)).toEqual(item);
  expect((await store.items.list('asc', 100)).items).toContainEqual(item);
  expect((await store.items.list('desc', 1)).items).toEqual([item]);
});

test('an index entry without an item is an error, not a 404', async () => {
  const wanted = command('damaged');
  const [{ ms, seq, partition }] = (await saved(store, wanted)) as [ItemPosition];
  await redis.xdel(itemsKey(store.keyspace, partition), `${ms}-${seq}`);
  await expect(store.items.lookup(wanted.identity)).rejects.toThrow(
    `${ms}-${seq}-${partition}, which the log does not have`,
  );
});

test('an item that is erased and saved again during the lookup is found or missing, never an error', async () => {
  const wanted = command('erased');
  const { partition, bucket } = placementOf(store.keyspace, wanted.identity);
  const looks: Promise<unknown>[] = [];
  for (let round = 0; round < 100; round++) {
    const [{ ms, seq }] = (await saved(store, wanted)) as [ItemPosition];
    looks.push(...Array.from({ length: 3 }, () => store.items.lookup(wanted.identity)));
    await redis
      .multi()
      .xdel(itemsKey(store.keyspace, partition), `${ms}-${seq}`)
      .hdel(indexKey(store.keyspace, partition, bucket), wanted.identity.digest)
      .exec();
    looks.push(store.items.lookup(wanted.identity));
  }
  const found = (await Promise.all(looks)) as (Item | null)[];
  expect(new Set(found.map((item) => item && item.content.text))).toEqual(new Set([null, 'erased']));
});
