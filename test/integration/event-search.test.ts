// Lists and searches through the routes, with real Redis and an archive: they return what a plain scan of all items does.
import { readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { EventPage, FoundEvent, SearchPage } from '../../client/events.ts';
import type { KeyCheck } from '../../src/access/keyring.ts';
import { openFile } from '../../src/archive/file-reader.ts';
import { urlOf } from '../../src/http/app.ts';
import { formatItemId, type Item, type ItemPosition, parseItemId } from '../../src/items/item.ts';
import type { SaveCommand } from '../../src/items/ports.ts';
import { nameIn } from '../../src/items/space.ts';
import { EventFinder, PAGE_TIMES } from '../../src/search/event-finder.ts';
import { Query } from '../../src/search/query.ts';
import type { Subscription } from '../../src/subscriptions/deliveries.ts';
import type { Consumer } from '../../src/subscriptions/subscription-file.ts';
import { event } from '../../stack/events.ts';
import {
  damage,
  listAll,
  newArchivePlace,
  openArchiver,
  openStoreAt,
  pathsIn,
  webhook,
  webhooks,
} from '../support/archive.ts';
import { atEnd } from '../support/ending.ts';
import { items as runItems, startItems } from '../support/items-command.ts';
import { command, expire, redisAtMaster, saved } from '../support/open-store.ts';
import { createTestApp } from '../support/test-app.ts';

/** Each page ends after its first reads, so that cursors are used wherever they can be. */
const NO_TIME = { emptyMs: 0, startedMs: 0 };

/** `Bearer acme` is a key in that space. Requests without a key have none. */
const KEYS: KeyCheck = {
  areRequired: () => true,
  isStillValid: () => true,
  callerOf: (header = '') => ({
    client: header === 'Bearer acme' ? 'acme/desk' : 'desk',
    keyId: 'a'.repeat(12),
    scopes: new Set(header === 'Bearer writer' ? ['items:write'] : ['items:read']),
  }),
};
const keyOf = (space: string) => ({ authorization: `Bearer ${space || 'none'}` });

type Asked = Readonly<Record<string, string | number | undefined>>;

async function open(times = NO_TIME, subscriptions: readonly Subscription[] = []) {
  const place = newArchivePlace();
  const store = await openStoreAt(place);
  const consumers = new Map(subscriptions.map((one) => [one.name, { ...one, where: [] } as unknown as Consumer]));
  const service = await createTestApp({
    keys: KEYS,
    store: store.items,
    events: new EventFinder(store.eventLog, store.items, { times }),
    partitions: () => store.partitions(),
    subscriptions: { consumers: () => consumers, deliveries: store.deliveries, pushMark: null },
  });
  atEnd(() => service.app.close());
  const page = async (asked: Asked = {}, space = ''): Promise<EventPage> => {
    const given = Object.entries(asked).filter(([, value]) => value !== undefined);
    const query = new URLSearchParams(given.map(([name, value]): [string, string] => [name, String(value)]));
    const response = await service.get(`/v1/events?${query.toString()}`, keyOf(space));
    expect(response.statusCode, response.body).toBe(200);
    return response.json();
  };
  const searchPage = async (asked: Asked, space = ''): Promise<SearchPage> => {
    const response = await service.post(JSON.stringify(asked), keyOf(space), '/v1/events/search');
    expect(response.statusCode, response.body).toBe(200);
    return response.json();
  };
  return {
    place,
    store,
    service,
    archiver: await openArchiver(place),
    page,
    searchPage,
    save: async (commands: readonly SaveCommand[]) => (await saved(store, ...commands)).map(formatItemId),
    list: (asked: Asked = {}, space = '') => follow((cursor) => page({ ...asked, cursor }, space)),
    search: (asked: Asked, space = '') => follow((cursor) => searchPage({ ...asked, cursor }, space)),
  };
}

async function follow<P extends EventPage | SearchPage>(read: (cursor: string | undefined) => Promise<P>) {
  const pages: P[] = [await read(undefined)];
  for (let next; (next = pages.at(-1)?.nextCursor);) pages.push(await read(next));
  const ids = pages.flatMap(({ events }) => events.map(({ id }) => id));
  return { pages, ids, unreadable: pages.flatMap(({ unreadable }) => unreadable) };
}

const positionOf = (id: string | undefined): ItemPosition => parseItemId(id ?? '') as ItemPosition;
const mixed = (first: number, count: number): SaveCommand[] =>
  Array.from({ length: count }, (_, i) => webhook(first + i, { space: i % 4 === 0 ? 'acme' : '' }));
const ofShop = (first: number, count: number) =>
  Array.from({ length: count }, (_, i) => webhook(first + i, { source: 'shop' }));
const atOnce = async (): Promise<void> => {};

test.each(['in Redis', 'partly in the archive'])('lists and searches equal a plain scan, %s', async (where) => {
  const { store, archiver, save, list, search } = await open();
  const ids = await save(mixed(0, 150));
  if (where !== 'in Redis') await archiver.trimAll();
  ids.push(...(await save(mixed(150, 30))));
  if (where !== 'in Redis') await archiver.sealAll();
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
      const query = text.trim() === '' ? null : new Query(text, match);
      const expected: string[] = [];
      for (const item of all[space]) {
        const isListed =
          (source ?? nameIn(item.source)) === nameIn(item.source) && item.createdAt >= since && item.createdAt < until;
        if (isListed && (await query?.findIn(item, atOnce)) !== null) expected.push(item.id);
      }
      const found = await (query === null ? list(filter, space) : search({ ...filter, text, match }, space));
      expect(found.ids).toEqual(expected);
      expect(found.unreadable).toEqual([]);
    }),
    { seed: 50, numRuns: 60 },
  );
});

test('an order number, a key and an id are found with few of the bytes of the archive', async () => {
  const { place, archiver, save, search } = await open(PAGE_TIMES);
  const ids = await save(webhooks(0, 1_500));
  await archiver.trimAll();
  const bytes = pathsIn(place.files, 'items').reduce((sum, path) => sum + statSync(path).size, 0);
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
  const { save, search } = await open();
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
  const { place, store, archiver, save, search } = await open();
  const [id] = await save([command('card 987654321'), ...webhooks(0, 20)]);
  await archiver.trimAll();
  const isInFilter = async (): Promise<boolean> => {
    for (const path of pathsIn(place.files, 'items')) {
      const file = { name: path.slice(place.files.place.length + 1), size: statSync(path).size };
      const reader = await openFile(place.files, file, 'parts');
      if ((await reader.blocksWith(new Query('987654321', 'whole').terms, reader.table.blocks)).length > 0) return true;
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
  const { store, archiver, save, searchPage } = await open();
  const ids = await save(webhooks(0, 120));
  const expected = (await listAll(store, 'desc')).map(({ id }) => id).filter((id) => id !== ids[0]);
  const changes = [
    archiver.sealAll,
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
  const { place, store, archiver, save, search, list } = await open();
  await save(webhooks(0, 200));
  await archiver.trimAll();
  const recent = await save(webhooks(200, 10));
  await archiver.sealAll();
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
  const [path = ''] = pathsIn(place.files, 'items');
  damage(path);
  await expectReported(/damaged/);
  rmSync(path);
  await expectReported(/missing/);
  // Redis still has the recent ones.
  renameSync(`${place.files.place}/items`, `${place.files.place}/away`);
  expect((await search({ text: event(205).key })).ids).toEqual([recent[5]]);
});

test('a damaged filter hides nothing', async () => {
  const { place, archiver, save, search } = await open();
  const ids = await save(webhooks(0, 30));
  await archiver.trimAll();
  for (const path of pathsIn(place.files, 'items')) {
    const bytes = readFileSync(path);
    const file = { name: path.slice(place.files.place.length + 1), size: bytes.length };
    const { at = 0, pages = 0 } = (await openFile(place.files, file, 'parts')).table.filter ?? {};
    writeFileSync(path, bytes.fill(0, at, at + pages * 516));
  }
  expect((await search({ text: event(7).key })).ids).toEqual([ids[7]]);
});

test('a search says that contents have expired', async () => {
  const { place, save, search } = await open();
  await save([command('old order')]);
  await expire(await redisAtMaster(), place.keyspace, -60_000);
  const { ids, pages } = await search({ text: 'old order' });
  expect([ids, typeof pages.at(-1)?.expiredUntil]).toEqual([[], 'string']);
});

test('the live view gets each new event once, also if there are more than a page', async () => {
  const { page, list, save } = await open();
  await save(webhooks(0, 5));
  const after = (await page()).newerCursor ?? '';
  expect((await list({ after })).ids).toEqual([]);
  const added = await save(webhooks(5, 12));
  const { ids, pages } = await list({ after, limit: 5 });
  expect(ids.toSorted()).toEqual(added.toSorted());
  expect((await list({ after: pages[0]?.newerCursor ?? '' })).ids).toEqual([]);
});

test('events are listed by their state, and a space sees only its own subscriptions', async () => {
  const billing: Subscription = { name: 'billing', from: 'beginning', sources: ['shop'] };
  const theirs: Subscription = { name: 'theirs', from: 'beginning', space: 'acme' };
  const { store, service, archiver, save, list, search } = await open(NO_TIME, [billing, theirs]);
  const { deliveries } = store;
  await deliveries.create(theirs);
  await save(ofShop(0, 70));
  const settled: Record<string, string[]> = { parked: [], failing: [], done: [] };
  for (let n = 0; n < 70;) {
    for (const { attempt, item } of await deliveries.take(billing, { max: 100, leaseMs: 600_000, waitMs: 1_000 })) {
      const state = n % 2 === 0 ? 'parked' : n % 5 === 0 ? 'failing' : 'done';
      const verdict =
        state === 'done'
          ? ({ verdict: 'done' } as const)
          : ({ verdict: state === 'parked' ? 'park' : 'retry', afterMs: 600_000, reason: 'no' } as const);
      await deliveries.settle(billing, [{ attempt, ...verdict }]);
      settled[state]?.push(item.id);
      n++;
    }
  }
  await archiver.trimAll();
  settled['unread'] = await save(ofShop(70, 2));
  settled['filtered'] = await save([webhook(80, { source: 'code' })]);
  const [foreign] = await save([webhook(81, { space: 'acme' })]);

  const newestFirst = (await list()).ids;
  for (const [state, ids] of Object.entries(settled)) {
    expect((await list({ state, limit: 20 })).ids, state).toEqual(newestFirst.filter((id) => ids.includes(id)));
  }
  expect((await list({ subscription: 'billing' })).ids).toHaveLength(72);
  const [parked] = settled['parked'] ?? [];
  const [found] = (await search({ text: parked, state: 'parked' })).pages[0]?.events ?? [];
  expect(found).toMatchObject({
    id: parked,
    snippet: { place: 'id' },
    deliveries: [{ subscription: 'billing', state: 'parked' }],
  });
  expect((await search({ text: parked, state: 'done' })).ids).toEqual([]);

  expect((await list({}, 'acme')).pages.flatMap(({ events }) => events)).toMatchObject([
    { id: foreign, deliveries: [{ subscription: 'theirs', state: 'unread' }] },
  ]);
  expect((await list({ state: 'parked' }, 'acme')).ids).toEqual([]);
  expect((await search({ text: parked }, 'acme')).ids).toEqual([]);
  const statusOf = async (url: string, space: string) => (await service.get(url, keyOf(space))).statusCode;
  expect(await statusOf('/v1/events?subscription=billing', 'acme')).toBe(404);
  expect([await statusOf(`/v1/events/${parked}`, ''), await statusOf(`/v1/events/${parked}`, 'acme')]).toEqual([
    200, 404,
  ]);
});

test('the text reaches no log, and invalid requests say what is wrong', async () => {
  const { service, save, page, search } = await open();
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

test('items search prints what it finds, and fails if the search is incomplete', async () => {
  const { place, service, archiver, save } = await open();
  const [id] = await save([command('\u001B[2J for Jo@example.com'), ...webhooks(0, 20)]);
  await archiver.trimAll();
  await service.app.listen({ host: '127.0.0.1', port: 0 });
  const url = urlOf(service.app);
  expect(await runItems(url, 'search', 'jo@EXAMPLE.com', '--since', '2020-01-01')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      new RegExp(`^${id}  \\S+  anonymous\n    \uFFFD\\[2J for Jo@example.com\n$`),
    ) as unknown,
    stderr: '1 event found.\n',
  });
  const pasted = await startItems(url, ['search', '-', '--json'], JSON.stringify(JSON.parse(event(4).body), null, 4))
    .ended;
  expect((JSON.parse(pasted.stdout) as FoundEvent).dedupKey).toBe(event(4).key);
  expect(await runItems(url, 'search', 'nobody@example.org')).toMatchObject({ code: 4, stdout: '' });
  for (const path of pathsIn(place.files, 'items')) damage(path);
  expect(await runItems(url, 'search', 'nobody@example.org', '--anywhere', '--ids')).toMatchObject({
    code: 3,
    stderr: expect.stringMatching(/^Not searched: .*The search is incomplete/s) as unknown,
  });
});
