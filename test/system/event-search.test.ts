// Lists and searches through the routes, with real Redis and an archive: they return what a plain scan of all items does.
import { readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SearchPage } from '../../client/events.ts';
import { openFile } from '../../src/features/archive/format/file-reader.ts';
import type { Item } from '../../src/model/item.ts';
import { type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import type { SaveCommand } from '../../src/model/ports.ts';
import { nameIn } from '../../src/model/space.ts';
import { PAGE_TIMES } from '../../src/features/search/event-finder.ts';
import { event } from '../../stack/events.ts';
import { damage, listAll, pathsIn, webhook, webhooks } from '../support/archive.ts';
import { follow, keyOf, openEvents } from '../support/event-service.ts';
import { command, expire, redisAtMaster } from '../support/open-store.ts';
import { atOnce } from '../../src/features/search/work.ts';
import { queryOf } from '../support/query.ts';

const positionOf = (id: string | undefined): ItemPosition => parseItemId(id ?? '') as ItemPosition;
const mixed = (first: number, count: number): SaveCommand[] =>
  Array.from({ length: count }, (_, i) => webhook(first + i, { space: i % 4 === 0 ? 'acme' : '' }));

test.each(['in Redis', 'partly in the archive'])('lists and searches equal a plain scan, %s', async (where) => {
  const { store, archiver, save, list, search } = await openEvents();
  const ids = await save(mixed(0, 150));
  if (where !== 'in Redis') await archiver.trimAll();
  ids.push(...(await save(mixed(150, 30))));
  if (where !== 'in Redis') await archiver.writeAllSegments();
  await save(mixed(180, 20));
  for (const n of [1, 50, 151]) await store.erasure.erase(positionOf(ids[n]));
  const all = { '': await listAll(store, 'desc'), acme: await listAll(store, 'desc', { space: 'acme' }) };

  const times = fc.option(fc.constantFrom(...all[''].map(({ createdAt }) => createdAt)), { nil: undefined, freq: 2 });
  const filters = fc.record({
    source: fc.constantFrom(undefined, undefined, 'shop', 'payments'),
    since: times,
    until: times,
    limit: fc.constantFrom(3, 17, 200),
  });
  const words = fc
    .tuple(fc.nat(199), fc.nat(), fc.nat(3), fc.constantFrom(6, 14, 40))
    .map(([n, choice, skipped, length]) => {
      const found = event(n).body.match(/[\w@.-]*\d{3}[\w@.-]*|[\p{L} ]{9,}/gu) ?? [];
      return (found[choice % found.length] ?? '').trim().slice(skipped, skipped + length);
    });
  const texts = fc.oneof(
    words,
    fc.nat(199).map((n) => `${event(n).order ?? event(n).key}`),
    fc.constant(''),
  );
  const matches = fc.constantFrom('whole', 'anywhere');

  await fc.assert(
    fc.asyncProperty(fc.constantFrom('', 'acme'), filters, texts, matches, async (space, filter, text, match) => {
      const { source, since = '', until = '9' } = filter;
      const query = text.trim() === '' ? null : queryOf(text, match);
      const expected: string[] = [];
      for (const item of all[space]) {
        const isListed =
          (source ?? nameIn(item.source)) === nameIn(item.source) && item.createdAt >= since && item.createdAt < until;
        if (isListed && (query === null || atOnce(query.findIn(item)) !== null)) expected.push(item.id);
      }
      const found = await (query === null ? list(filter, space) : search({ ...filter, text, match }, space));
      expect(found.ids).toEqual(expected);
      expect(found.unreadable).toEqual([]);
    }),
    { seed: 50, numRuns: 60 },
  );
});

test('an order number, a key and an id are found with few of the bytes of the archive', async () => {
  const { storage, archiver, save, search } = await openEvents(PAGE_TIMES);
  const ids = await save(webhooks(0, 1_500));
  await archiver.trimAll();
  const bytes = pathsIn(storage.files, 'items').reduce((sum, path) => sum + statSync(path).size, 0);
  const n = ids.findIndex((_, i) => event(i).source === 'shop');
  const shareFor = async (text: string): Promise<number> => {
    const found = await search({ text });
    expect(found.ids).toContain(ids[n]);
    return found.pages.reduce((sum, { archiveBytes }) => sum + (archiveBytes ?? 0), 0) / bytes;
  };
  // These files have only two blocks each.
  for (const text of [`#${event(n).order}`, event(n).key, ids[n] ?? ''])
    expect(await shareFor(text), text).toBeLessThan(0.2);
  expect(await shareFor('orders/')).toBeGreaterThan(0.8);
});

test('a number is found as a whole, and inside others if it is not', async () => {
  const { save, search } = await openEvents();
  const [whole] = await save([command('order 4711')]);
  const [inside] = await save([command('parcel 99471100')]);
  expect(await search({ text: '4711' })).toMatchObject({
    ids: [whole],
    pages: expect.toSatisfy((pages: SearchPage[]) => pages.at(-1)?.match === 'whole') as unknown,
  });
  expect((await search({ text: '4711', match: 'anywhere' })).ids).toEqual([inside, whole]);
  expect((await search({ text: '94711' })).ids).toEqual([inside]);
  expect((await search({ text: '94711', match: 'whole' })).ids).toEqual([]);
});

test('an erased item is not found, and a sweep takes it out of the filter', async () => {
  const { storage, store, archiver, save, search } = await openEvents();
  const [id] = await save([command('card 987654321'), ...webhooks(0, 20)]);
  await archiver.trimAll();
  const isInFilter = async (): Promise<boolean> => {
    for (const path of pathsIn(storage.files, 'items')) {
      const file = { name: path.slice(storage.files.location.length + 1), size: statSync(path).size };
      const reader = await openFile(storage.files, file, 'parts');
      if ((await reader.blocksWith(queryOf('987654321', 'whole').terms, reader.table.blocks)).length > 0) return true;
    }
    return false;
  };
  expect([(await search({ text: '987654321' })).ids, await isInFilter()]).toEqual([[id], true]);
  await store.erasure.erase(positionOf(id));
  expect((await search({ text: '987654321' })).ids).toEqual([]);
  await archiver.journal();
  await archiver.sweep();
  expect(await isInFilter()).toBe(false);
  expect((await search({ text: event(3).key })).ids).toHaveLength(1);
});

test('a search continues while its items move to the archive and their files are replaced', async () => {
  const { store, archiver, save, searchPage } = await openEvents();
  const ids = await save(webhooks(0, 120));
  const expected = (await listAll(store, 'desc')).map(({ id }) => id).filter((id) => id !== ids[0]);
  const changes = [
    archiver.writeAllSegments,
    archiver.trimAll,
    () => store.erasure.erase(positionOf(ids[0])),
    archiver.journal,
    archiver.sweep,
    () => save(webhooks(200, 10)),
  ];
  const found = await follow(async (cursor) => {
    if (cursor !== undefined) await changes.shift()?.();
    return searchPage({ text: '"id"', limit: 10, cursor });
  });
  expect(found).toMatchObject({ ids: expected, unreadable: [] });
});

test('what cannot be read is reported, and everything else is found', async () => {
  const { storage, store, archiver, save, search, list } = await openEvents();
  await save(webhooks(0, 200));
  await archiver.trimAll();
  const recent = await save(webhooks(200, 10));
  await archiver.writeAllSegments();
  const all = await listAll(store, 'desc');
  const expectReported = async (detail: RegExp): Promise<void> => {
    for (const { ids, unreadable } of [await search({ text: '"id"' }), await list()]) {
      const isReported = ({ createdAt }: Item) =>
        unreadable.some(({ since, until }) => (since ?? '') <= createdAt && createdAt <= until);
      const missing = all.filter(({ id }) => !ids.includes(id));
      expect(missing.length).toBeGreaterThan(0);
      expect(missing.filter((item) => !isReported(item))).toEqual([]);
      expect(unreadable[0]?.detail).toMatch(detail);
      expect(ids).toEqual(expect.arrayContaining(recent));
    }
  };
  const [path = ''] = pathsIn(storage.files, 'items');
  damage(path);
  await expectReported(/damaged/);
  rmSync(path);
  await expectReported(/missing/);
  // Redis still has the recent ones.
  renameSync(`${storage.files.location}/items`, `${storage.files.location}/away`);
  expect((await search({ text: event(205).key })).ids).toEqual([recent[5]]);
});

test('a damaged filter hides nothing', async () => {
  const { storage, archiver, save, search } = await openEvents();
  const ids = await save(webhooks(0, 30));
  await archiver.trimAll();
  for (const path of pathsIn(storage.files, 'items')) {
    const bytes = readFileSync(path);
    const file = { name: path.slice(storage.files.location.length + 1), size: bytes.length };
    const { at = 0, pages = 0 } = (await openFile(storage.files, file, 'parts')).table.filter ?? {};
    writeFileSync(path, bytes.fill(0, at, at + pages * 516));
  }
  expect((await search({ text: event(7).key })).ids).toEqual([ids[7]]);
});

test('a search says that contents have expired', async () => {
  const { storage, save, search } = await openEvents();
  await save([command('old order')]);
  await expire(await redisAtMaster(), storage.keyspace, -60_000);
  const { ids, pages } = await search({ text: 'old order' });
  expect([ids, typeof pages.at(-1)?.expiredUntil]).toEqual([[], 'string']);
});

test('the text reaches no log, and invalid requests say what is wrong', async () => {
  const { service, save, page, search } = await openEvents();
  await save([command('jo@example.com'), command('other')]);
  await search({ text: 'jo@example.com' });
  const ask = async (body: object, key = '') =>
    (await service.post(JSON.stringify(body), keyOf(key), '/v1/events/search')).statusCode;
  const ofList = (await page({ limit: 1 })).nextCursor;
  const invalid = [{ text: ' ' }, { since: 'yesterday' }, { cursor: ofList }, { limit: 201 }, { state: 'lost' }];
  expect(await Promise.all(invalid.map((body) => ask({ text: 'jo@example.com', ...body })))).toEqual(
    invalid.map(() => 422),
  );
  expect(await ask({ text: 'jo@example.com' }, 'writer')).toBe(403);
  expect((await service.get(`/v1/events?after=${ofList}`, keyOf(''))).statusCode).toBe(422);
  expect(service.log()).toContain('/v1/events/search');
  expect(service.log()).not.toContain('example.com');
});
