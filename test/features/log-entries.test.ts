// Small entries come from Redis as JSON, and the others as bytes. No reader can tell.
import { expect, test } from 'vitest';
import { readStored } from '../../src/features/items/redis/read/read-log.ts';
import type { Item } from '../../src/model/item.ts';
import { idOf, NO_ID } from '../../src/model/log-id.ts';
import { itemsKey } from '../../src/redis/data/keys.ts';
import { redisLogReader } from '../../src/redis/data/log-reader.ts';
import { itemOf } from '../../src/redis/data/stream-entry.ts';
import { command, DECIDES_AT_ONCE, openTestStore, redisAtMaster, saved } from '../support/open-store.ts';
import { SOURCE, versionsIn } from '../support/version-store.ts';

const redis = await redisAtMaster();
const FIRST_CHARACTERS = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code));
const TEXTS = [
  ...FIRST_CHARACTERS,
  ...String.raw`\u0041 \" "]] ж😀`.split(' '),
  '\ufeff\u2028\ufffd',
  ...[1_023, 1_024, 1_025, 5_000].flatMap((length) => ['x', '\0', 'ж'].map((one) => one.repeat(length))),
];
const textsOf = (items: readonly Item[]): string[] => items.map(({ content }) => content.text);

test('lists and subscriptions get each text as it was sent, in the order of the log', async () => {
  await using store = await openTestStore(DECIDES_AT_ONCE);
  const positions = await saved(store, ...TEXTS.map((text) => command(text)));
  expect(textsOf((await store.items.list('asc', 1_000)).items).toSorted()).toEqual(TEXTS.toSorted());

  const reader = redisLogReader({ keyspace: store.keyspace, isCluster: false });
  const starts = Array.from({ length: store.keyspace.partitions }, (_, partition) => ({ partition, id: NO_ID }));
  for (const { partition, entries } of await reader.after(redis, starts, 1_000)) {
    const ids = (await redis.xrange(itemsKey(store.keyspace, partition), '-', '+')).map(([id]) => id);
    const sent = ids.map((id) => TEXTS[positions.findIndex((at) => at.partition === partition && idOf(at) === id)]);
    expect(textsOf(entries.map(([id, fields]) => itemOf([id, fields], partition)))).toEqual(sent);
  }
});

test('a copy of the log gets the bytes of a small entry, also if they are no text', async () => {
  await using store = await openTestStore(DECIDES_AT_ONCE);
  const fields = ['c', '\xc3(', 'm', 's shop token'].map((field) => Buffer.from(field, 'latin1'));
  await redis.xadd(itemsKey(store.keyspace, 0), '1-0', ...fields);
  const range = { partition: 0, order: 'asc', first: '-', last: '+', count: 9, maxBytes: 1_000 } as const;
  expect((await readStored(redis, store.keyspace, range)).entries).toEqual([[Buffer.from('1-0'), fields]]);
});

test('a history has small, large and no erased versions, in their order', async () => {
  await using store = await openTestStore(DECIDES_AT_ONCE);
  const { postAll, erase, chain } = versionsIn(store);
  const texts = Array.from({ length: 300 }, (_, n) => `${n}`.padEnd([300_000, 100_000, 2_000][n % 60] ?? 0, 'x'));
  const ids = await postAll('sku', ...texts);
  await erase(...ids.slice(10, 30));
  expect(await chain('sku')).toEqual(texts.map((text, n) => `${n + 1}: ${text}`).toSpliced(10, 20));
});

test('pages of any size have each object once, in the same order', async () => {
  await using store = await openTestStore(DECIDES_AT_ONCE);
  const { post } = versionsIn(store);
  const keys = Array.from({ length: 700 }, (_, n) => `sku ${n}`);
  await Promise.all(keys.map((key) => post(key, key)));
  const listed = async (limit: number): Promise<string[]> => {
    const texts: string[] = [];
    for (let page = await store.objects.list(SOURCE, null, limit); ;) {
      texts.push(...textsOf(page.versions.map(({ item }) => item as Item)));
      if (page.next === null) return texts;
      page = await store.objects.list(SOURCE, page.next, limit);
    }
  };
  const all = await listed(1_000);
  expect(all.toSorted()).toEqual(keys.toSorted());
  expect(await listed(37)).toEqual(all);
});
