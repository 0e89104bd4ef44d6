// Paging through all partitions: complete, in order, both ways, and stable while items are saved.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Item } from '../../src/model/item.ts';
import { decodeCursor, encodeCursor } from '../../src/model/list-cursor.ts';
import { comparePositions, formatItemId, parseItemId } from '../../src/model/log-id.ts';
import type { ListCursor, ListOrder } from '../../src/model/ports.ts';
import { itemsKey } from '../../src/redis/data/keys.ts';
import { listItems } from '../../src/features/items/redis/read/item-list.ts';
import { redisLogs } from '../../src/features/items/redis/read/read-log.ts';
import { entryFieldsOf } from '../support/entry-fields.ts';
import { command, confirmed, onlyShard, openTestStore, redisAtMaster, saved } from '../support/open-store.ts';

const PARTITIONS = 4;
const SAVED = 137;
const store = await openTestStore();
const save = (target: typeof store, count: number, text: (n: number) => string, source?: string) =>
  confirmed(
    target,
    Array.from({ length: count }, (_, n) => command(text(n), source === undefined ? {} : { source })),
  );
await save(store, SAVED, (n) => `item ${n}`);

/** All pages of a listing. */
async function pagesOf(
  order: ListOrder,
  limit: number,
  { target = store, source = undefined as string | undefined, afterPage = async () => {} } = {},
): Promise<(readonly Item[])[]> {
  const pages: (readonly Item[])[] = [];
  for (let from: ListCursor | ListOrder | null = order; from !== null;) {
    const page = await target.items.list(from, limit, source === undefined ? {} : { source });
    expect(page.items.length).toBeLessThanOrEqual(limit);
    pages.push(page.items);
    // Through its text, as a client gets it.
    from = page.next && decodeCursor(encodeCursor(page.next), PARTITIONS);
    if (from !== null) await afterPage();
  }
  return pages;
}
const readAll = async (...args: Parameters<typeof pagesOf>): Promise<Item[]> => (await pagesOf(...args)).flat();
const idsOf = (items: readonly Item[]) => items.map(({ id }) => id);
const inOrder = (ids: readonly string[]) => ids.toSorted((a, b) => comparePositions(parseItemId(a)!, parseItemId(b)!));

test('every item is listed once, in the order of ids, with any page size', async () => {
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: 1, max: SAVED + 20 }), async (limit) => {
      const items = await readAll('asc', limit);
      expect(items).toHaveLength(SAVED);
      expect(new Set(idsOf(items)).size).toBe(SAVED);
      const positions = items.map(({ id }) => parseItemId(id)!);
      expect(positions).toEqual(positions.toSorted(comparePositions));
      expect((await readAll('desc', limit)).toReversed()).toEqual(items);
    }),
    { numRuns: 15, examples: [[1], [SAVED], [SAVED - 1], [SAVED + 1]] },
  );
});

test('a listing of one source has only its items, each once, and a page ends after enough other entries', async () => {
  const target = await openTestStore();
  for (let i = 0; i < 21; i++) {
    await save(target, 250, (n) => `${i} ${n}`);
    await save(target, 1, () => `rare ${i}`, 'rare');
    await save(target, 250, (n) => `${i} later ${n}`);
  }
  const pages = await pagesOf('desc', 100, { target, source: 'rare' });
  expect(pages).toHaveLength(2);
  expect(new Set(idsOf(pages.flat())).size).toBe(21);
  expect(pages.flat().every(({ source }) => source === 'rare')).toBe(true);
  expect((await target.items.list('asc', 5, { source: 'rare' })).items).toHaveLength(5);
});

test('inserts between pages: ascending skips none, descending repeats none', async () => {
  const before = idsOf(await readAll('asc', 50));
  let inserted = 0;
  const insertUpTo = (last: number) => async () => {
    if (inserted < last) await save(store, 2, () => `inserted ${inserted++}`);
  };
  expect(idsOf(await readAll('desc', 10, { afterPage: insertUpTo(30) })).toSorted()).toEqual(before.toSorted());
  const up = await readAll('asc', 10, { afterPage: insertUpTo(60) });
  const contents = up.map(({ content }) => content.text).filter((text) => text.startsWith('inserted'));
  expect(contents.toSorted()).toEqual(Array.from({ length: inserted }, (_, n) => `inserted ${n}`).toSorted());
});

test('while others save, each direction has its items once, and no descending page has a newer one', async () => {
  const target = await openTestStore();
  const ids: string[] = [];
  let number = 0;
  const saveMore = async (count: number): Promise<void> => {
    if (count > 0)
      ids.push(
        ...(await saved(target, ...Array.from({ length: count }, () => command(`item ${number++}`)))).map(formatItemId),
      );
  };
  const savesAfterPages = fc.array(fc.nat(6), { maxLength: 5 });
  await fc.assert(
    fc.asyncProperty(fc.nat(3), savesAfterPages, fc.integer({ min: 1, max: 5 }), async (first, between, size) => {
      for (const order of ['desc', 'asc'] as const) {
        await saveMore(first);
        const before = inOrder(ids);
        const counts = [...between];
        const afterPage = () => saveMore(counts.shift() ?? 0);
        // Small pages at first, so that some partitions give nothing to them.
        const listed: string[] = [];
        for (let from: ListCursor | ListOrder | null = order; from !== null;) {
          const page = await target.items.list(from, counts.length > 0 ? size : 500);
          listed.push(...idsOf(page.items));
          from = page.next && decodeCursor(encodeCursor(page.next), PARTITIONS);
          if (from !== null) await afterPage();
        }
        expect(listed).toEqual(order === 'asc' ? inOrder(ids) : before.toReversed());
      }
    }),
    { numRuns: 20 },
  );
});

test('a first descending page lacks no item that is older than its newest, however the reads and saves interleave', async () => {
  const target = await openTestStore();
  const inRedis = redisLogs(target.keyspace);
  const shards = onlyShard(await redisAtMaster(), target.keyspace);
  let number = 0;
  await fc.assert(
    fc.asyncProperty(fc.array(fc.nat(3), { minLength: PARTITIONS, maxLength: 3 * PARTITIONS }), async (counts) => {
      let turn: Promise<unknown> = Promise.resolve();
      let reads = 0;
      const part: typeof inRedis.part = (...asked) => {
        const count = counts[reads++] ?? 0;
        const read = turn.then(async () => {
          if (count > 0) await save(target, count, () => `item ${number++}`);
          return inRedis.part(...asked);
        });
        turn = read;
        return read;
      };
      const page = idsOf((await listItems(shards, { ...inRedis, part }, 'desc', 20)).items);
      const all = idsOf(await readAll('asc', 1_000, { target })).toReversed();
      expect(all.slice(all.indexOf(page[0]!)).slice(0, page.length)).toEqual(page);
    }),
    { numRuns: 10 },
  );
});

test('a descending cursor of 1.2.2, which has no position for some partitions, goes on with older items', async () => {
  const target = await openTestStore();
  await save(target, 30, (n) => `item ${n}`);
  const [newest, ...older] = idsOf(await readAll('desc', 50, { target }));
  const { partition, ...position } = parseItemId(newest!)!;
  const positions = Array.from({ length: PARTITIONS }, (_, one) => (one === partition ? position : null));
  await save(target, 30, (n) => `later ${n}`);
  expect(idsOf((await target.items.list({ order: 'desc', positions }, 100)).items)).toEqual(older);
});

test('an item that gets an old id from a master whose clock is behind is on no later descending page', async () => {
  const target = await openTestStore();
  const redis = await redisAtMaster();
  const fields = entryFieldsOf({ content: { kind: 'string', text: 'item' }, details: {} }, 'shop', 'token');
  const add = (partition: number, id: string) => redis.xadd(itemsKey(target.keyspace, partition), id, ...fields);
  for (const [partition, id] of [
    [0, '10-0'],
    [1, '50-0'],
    [1, '60-0'],
  ] as const)
    await add(partition, id);
  const { next } = await target.items.list('desc', 1);
  await add(0, '20-0');
  await add(2, '20-0');
  expect(idsOf((await target.items.list(next!, 10)).items)).toEqual(['50-0-1', '10-0-0']);
});

test('a page is not read after its client has disconnected', async () => {
  const first = Array.from({ length: 4 }, () => store.items.list('asc', 1));
  const left = Array.from({ length: 100 }, () => store.items.list('asc', 1, { isWanted: () => false }));
  expect(await Promise.all(left)).toEqual(left.map(() => ({ items: [], next: null })));
  for (const page of await Promise.all(first)) expect(page.items).toHaveLength(1);
});

test('too many waiting reads are rejected as overloaded', async () => {
  const listings = await Promise.allSettled(Array.from({ length: 210 }, () => store.items.list('asc', 1)));
  const refused = listings.filter(({ status }) => status === 'rejected');
  expect(refused).toHaveLength(6);
  expect(refused).toMatchObject(refused.map(() => ({ reason: { code: 'overloaded' } })));
});

test('a page ends at 8 MiB, and the next one continues after it', async () => {
  const target = await openTestStore();
  for (let i = 0; i < 300; i += 50) await save(target, 50, (n) => String(i + n).padEnd(4) + 'ü'.repeat(32_766));
  const pages = await pagesOf('asc', 1_000, { target });
  expect(pages.map(({ length }) => length)).toEqual([128, 128, 44]);
  expect(new Set(idsOf(pages.flat())).size).toBe(300);
});

test('large items among small ones are each listed once, in both orders', async () => {
  const target = await openTestStore();
  const texts = Array.from({ length: 60 }, (_, i) => `${i} `.padEnd(i % 3 === 0 ? 1_500_000 : 10, 'x'));
  for (const text of texts) await save(target, 1, () => text);
  const [up, down] = [await pagesOf('asc', 50, { target }), await pagesOf('desc', 50, { target })];
  // The item with which a page reaches 8 MiB is its last one.
  const large = [...up, ...down].map((page) => page.filter(({ content }) => content.text.length > 10).length);
  expect(Math.max(...large)).toBeLessThanOrEqual(6);
  expect(
    up
      .flat()
      .map(({ content }) => content.text)
      .toSorted(),
  ).toEqual(texts.toSorted());
  expect(idsOf(down.flat())).toEqual(idsOf(up.flat()).toReversed());
});
