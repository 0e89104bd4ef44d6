// Paging through all partitions: complete, in order, both ways, and stable while items are saved.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Item } from '../../src/items/item.ts';
import { decodeCursor, encodeCursor } from '../../src/items/list-cursor.ts';
import { comparePositions, parseItemId } from '../../src/items/log-id.ts';
import type { ListCursor, ListOrder } from '../../src/items/ports.ts';
import { command, confirmed, openTestStore } from '../support/open-store.ts';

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
