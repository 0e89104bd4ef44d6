// Lists, searches and the history: their filters, and what a key learns of others.
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { EventPage, SearchPage } from '../../../../client/events.ts';
import { ItemsClient } from '../../../../client/index.ts';
import type { KeyCheck } from '../../../../src/features/auth/keyring.ts';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import type { HistoryStore } from '../../../../src/features/history/store.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { type Item, itemAt } from '../../../../src/model/item.ts';
import { encodeCursor } from '../../../../src/model/list-cursor.ts';
import { formatItemId } from '../../../../src/model/log-id.ts';
import type { ItemStore } from '../../../../src/model/ports.ts';
import { spaceOf } from '../../../../src/model/space.ts';
import { EventFinder } from '../../../../src/features/search/event-finder.ts';
import type { Scan, Unreadable } from '../../../../src/features/search/event-log.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { memoryEventLog } from '../../../support/memory-event-log.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { MemoryItems, PARTITIONS, sharedTestApp } from '../../../support/test-app.ts';

const SAVED_MS = Date.parse('2026-01-01T10:20:30Z');
/** `Bearer acme` is a key in that space. */
const KEYS: KeyCheck = {
  areRequired: () => true,
  isStillValid: () => true,
  callerOf: (header) => ({
    client: header === 'Bearer acme' ? 'acme/desk' : 'desk',
    keyId: 'a'.repeat(12),
    scopes: new Set(header === 'Bearer writer' ? ['items:write', 'items:deliver'] : ['items:read']),
  }),
};
const from = 'beginning';
const configs = readSubscriptions(
  JSON.stringify({ subscriptions: { billing: { from }, reports: { from }, theirs: { from, space: 'acme' } } }),
);
const deliveries = new MemoryDeliveries();
const find: ItemStore['find'] = async (position, space) =>
  deliveries.items.find(
    ({ id, source }) => id === formatItemId(position) && (space ?? spaceOf(source)) === spaceOf(source),
  ) ?? null;
const store = { ...new MemoryItems().store, find };
const log = memoryEventLog(PARTITIONS, async () => deliveries.items);
let unreadable: Unreadable | undefined;
let expiredUntilMs: number | null = null;
const scan: Scan = async function* (range, options) {
  for await (const slice of log.scan(range, options)) yield { ...slice, ...(unreadable && { unreadable }) };
};
const read = vi.fn<HistoryStore['read']>((...asked) => NO_HISTORY.read(...asked));
const notesOf = vi.fn<HistoryStore['notesOf']>((position) => NO_HISTORY.notesOf(position));
const service = await sharedTestApp({
  keys: KEYS,
  store,
  events: new EventFinder(
    { ...log, scan, expiredUntilMs: async () => expiredUntilMs },
    { find },
    { times: { emptyMs: Infinity, startedMs: Infinity } },
  ),
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
  sources: sourcesIn(JSON.stringify({ sources: { shop: { verify: 'none', space: 'acme' } } }), {}),
  history: { recorder: new Recorder(NO_HISTORY, Date.now), store: { ...NO_HISTORY, read, notesOf } },
});
beforeEach(() => {
  deliveries.reset();
  read.mockClear();
  unreadable = undefined;
  expiredUntilMs = null;
});

/** Each item is saved a second after the one before. */
function save(source: string, text = 'order', partition = 3): Item {
  const position = { ms: SAVED_MS + 1_000 * deliveries.items.length, seq: 0, partition };
  const item = itemAt(position, { content: { kind: 'string', text }, details: {} }, source);
  deliveries.add(item);
  return item;
}

async function parkAll(name: string, reasonOf = (_n: number) => 'no'): Promise<void> {
  const subscription = { name, from } as const;
  const taken = await deliveries.take(subscription, { max: 200, leaseMs: 1_000, waitMs: 0 });
  await deliveries.settle(
    subscription,
    taken.map(({ attempt }, n) => ({ attempt, disposition: 'park', reason: reasonOf(n) })),
  );
}

const get = (path: string, key = 'reader') => service.get(`/v1/${path}`, { authorization: `Bearer ${key}` });
const search = (body: object, key = 'reader') =>
  service.post(JSON.stringify(body), { authorization: `Bearer ${key}` }, '/v1/events/search');
const listed = async (query: string) => (await get(`events?${query}`)).json<EventPage>().events.map(({ id }) => id);

test('a key that may not read gets no event', async () => {
  const { id } = save('shop');
  for (const path of ['events', `events/${id}`, `items/${id}/timeline`]) {
    expect([(await get(path)).statusCode, (await get(path, 'writer')).statusCode], path).toEqual([200, 403]);
  }
});

test('the other filters also hold for parked events', async () => {
  const [first, second] = [save('shop'), save('code', 'invoice')];
  await parkAll('billing');
  await deliveries.create({ name: 'reports', from });
  expect(await listed('state=parked&subscription=billing')).toEqual([second.id, first.id]);
  expect(await listed('state=parked&subscription=reports')).toEqual([]);
  expect(await listed('state=parked&source=shop')).toEqual([first.id]);
  expect(await listed(`state=parked&since=${second.createdAt}`)).toEqual([second.id]);
  expect((await search({ text: 'invoice', state: 'parked' })).json()).toMatchObject({ events: [{ id: second.id }] });
});

test('events are listed and searched by their type, or by its beginning', async () => {
  const [paid, failed] = ['invoice.paid', 'invoice.failed', 'invoice', 'order.paid'].map(
    (type) => save('shop', JSON.stringify({ type, note: 'invoice.paid' })).id,
  );
  save('shop', 'invoice.paid');
  expect(await listed('type=Invoice.Paid')).toEqual([paid]);
  expect(await listed('type=invoice.*')).toEqual([failed, paid]);
  expect(await listed('type=invoice.')).toEqual([]);
  expect((await search({ text: 'paid', type: 'invoice.failed' })).json()).toMatchObject({ events: [{ id: failed }] });
  expect((await get('events?type=invoice&limit=1')).json()).toMatchObject({ filteredBy: ['type'] });
  expect(await listed(`ids=${paid},${failed}`)).toEqual([failed, paid]);
  expect(await listed(`ids=${paid},${failed}&type=invoice.paid`)).toEqual([paid]);
  expect((await get(`events?ids=${paid},nonsense`)).statusCode).toBe(422);
});

test.each(['status=50', 'status=5x', 'status=error', 'status=', 'type=', `type=${'a'.repeat(301)}`])(
  'the filter %.20s is rejected',
  async (query) => {
    expect((await get(`events?${query}`)).statusCode).toBe(422);
  },
);

test('a rare status is found among many parked events, also if only their reason names it', async () => {
  const ids = Array.from({ length: 200 }, () => save('shop').id);
  await parkAll('billing', (n) => (n % 99 === 0 ? 'status 503' : 'status 422'));
  expect(await listed('status=5xx')).toEqual([ids[198], ids[99], ids[0]]);
  expect(await listed('status=422&limit=200')).toEqual(ids.filter((_, n) => n % 99 !== 0).toReversed());
});

test('the client refuses a page for which the service has ignored a filter', async () => {
  const client = new ItemsClient({
    baseUrl: 'http://localhost',
    fetch: async () => Response.json({ events: [], nextCursor: null }),
  });
  await expect(client.events({ status: '5xx' })).rejects.toThrow('cannot filter by status');
  expect(await client.events({ state: 'parked' })).toMatchObject({ events: [] });
});

test('many parked events are all listed, once each, also those of several subscriptions', async () => {
  const ids = Array.from({ length: 20 }, () => save('shop').id);
  await parkAll('billing');
  await parkAll('reports');
  expect(await listed('state=parked')).toEqual(ids.toReversed());
});

test('the pages of a list have each event once, whichever partitions they are in', async () => {
  const ids = [1, 2, 2, 5, 1, 5, 2].map((partition) => save('shop', 'order', partition).id);
  const found: string[] = [];
  for (let next: string | null = ''; next !== null;) {
    const page: EventPage = (await get(`events?limit=2${next && `&cursor=${next}`}`)).json();
    found.push(...page.events.map(({ id }) => id));
    next = page.nextCursor;
  }
  expect(found).toEqual(ids.toReversed());
});

test.each([
  ['4711', [1]],
  ['471', [2, 1, 0]],
])('a search for %s looks inside longer numbers only if no page has found it whole', async (text, expected) => {
  const ids = ['order 147110', 'order 4711', 'order 247110'].map((content) => save('shop', content).id);
  const found: string[] = [];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page: SearchPage = (await search({ text, limit: 1, cursor })).json();
    found.push(...page.events.map(({ id }) => id));
    cursor = page.nextCursor;
  }
  expect(found).toEqual(expected.map((n) => ids[n]));
});

test('a search for whole numbers only does not go on inside longer ones', async () => {
  save('shop', 'order 147110');
  expect((await search({ text: '4711', match: 'whole' })).json()).toMatchObject({ events: [], nextCursor: null });
});

test('a cursor of a listing of items, which lacks positions, is none for events', async () => {
  const cursor = encodeCursor({ order: 'desc', positions: Array.from({ length: PARTITIONS }, () => null) });
  expect((await get(`events?cursor=${cursor}`)).statusCode).toBe(422);
});

test('the next page of a list with an end goes on where the last one stopped', async () => {
  const [first, second, third] = [save('shop'), save('shop'), save('shop')];
  const query = `limit=1&until=${third.createdAt}`;
  const { events, nextCursor } = (await get(`events?${query}`)).json<EventPage>();
  expect(events).toMatchObject([{ id: second.id }]);
  expect(await listed(`${query}&cursor=${nextCursor}`)).toEqual([first.id]);
});

test('the live view gets an event that is saved in the same millisecond as the last one', async () => {
  deliveries.save('1');
  const { newerCursor } = (await get('events')).json<EventPage>();
  const { id } = deliveries.save('2');
  expect(await listed(`after=${newerCursor}`)).toEqual([id]);
});

test('a page of large contents ends before its limit', async () => {
  const text = 'x'.repeat(1_048_576);
  for (let n = 0; n < 18; n++) save('shop', text);
  expect((await get('events')).json()).toMatchObject({ events: { length: 16 }, nextCursor: expect.any(String) });
});

test('no search runs while slow clients hold the memory for responses', async () => {
  const full = vi.spyOn(service.app.responseShare, 'rejectWhenFull').mockImplementation(() => {
    throw new ServiceFailure('overloaded', 'slow clients hold too much memory');
  });
  onTestFinished(() => full.mockRestore());
  expect([(await get('events')).statusCode, (await search({ text: 'order' })).statusCode]).toEqual([503, 503]);
});

test('the page of an item does not claim that nothing is found while a file is unreadable', async () => {
  save('shop');
  unreadable = { sinceMs: 0, untilMs: SAVED_MS, detail: 'a file is damaged' };
  const headers = { authorization: 'Bearer reader', 'content-type': 'application/x-www-form-urlencoded' };
  expect((await service.post('text=invoice', headers, '/item')).body).toContain('There may be more');
});

test('a timeline is shown while its notes cannot be read', async () => {
  notesOf.mockRejectedValueOnce(new Error('Redis does not respond'));
  const timeline: unknown = (await get(`items/${save('shop').id}/timeline`)).json();
  expect(timeline).toMatchObject({ entries: [{ kind: 'received' }], gap: expect.stringContaining('cannot be read') });
});

test('more groups of errors than are shown are not complete', async () => {
  for (let n = 0; n < 101; n++) save('shop');
  await parkAll('billing', (n) => `status ${400 + n}`);
  expect((await get('subscriptions/billing/errors')).json()).toMatchObject({
    groups: { length: 100 },
    isComplete: false,
  });
});

describe('a space', () => {
  test('learns neither when nor how much others have saved', async () => {
    for (const source of ['acme/shop', 'shop', 'acme/shop', 'shop', 'shop', 'shop', 'shop']) save(source);
    const asked = { text: 'order', limit: 1, since: '2026-01-01T10:00:00Z', until: '2026-01-01T11:00:00Z' };
    const found = (await search(asked, 'acme')).json<SearchPage>();
    expect(found).toMatchObject({ reachedAt: '2026-01-01T11:00:00.000Z', progress: 0.6, archiveBytes: null });
    const { nextCursor } = (await get('events?limit=1', 'acme')).json<EventPage>();
    // Others could use a cursor that is not encrypted.
    expect((await get(`events?cursor=${nextCursor}`)).statusCode).toBe(422);
    expect((await search({ ...asked, cursor: found.nextCursor })).statusCode).toBe(422);
  });

  test('learns the whole hours around what cannot be read, and others the exact times', async () => {
    save('acme/shop');
    unreadable = { sinceMs: SAVED_MS - 1_000, untilMs: SAVED_MS, detail: 'a file is damaged' };
    expect((await get('events', 'acme')).json<EventPage>().unreadable).toMatchObject([
      { since: '2026-01-01T10:00:00.000Z', until: '2026-01-01T11:00:00.000Z' },
    ]);
    expect((await get('events')).json<EventPage>().unreadable).toMatchObject([
      { since: '2026-01-01T10:20:29.000Z', until: '2026-01-01T10:20:30.000Z' },
    ]);
  });

  test('finds its events by the name of their source, and not those of others with that name', async () => {
    const [{ id }] = [save('acme/shop'), save('shop'), save('acme/code')];
    expect((await get('events?source=shop', 'acme')).json<EventPage>().events).toMatchObject([{ id }]);
  });

  test('gets no history of the items of others, and no traffic of their subscriptions', async () => {
    const { id } = save('shop');
    for (const path of [`items/${id}/timeline`, `items/${id}/deliveries`, 'subscriptions/billing/traffic']) {
      expect([(await get(path)).statusCode, (await get(path, 'acme')).statusCode], path).toEqual([200, 404]);
    }
  });

  test('gets its own traffic, and not that of another space with the same name', async () => {
    await get('subscriptions/theirs/traffic', 'acme');
    await get('sources/shop/traffic', 'acme');
    expect(read.mock.calls.map(([{ name }]) => name)).toEqual(['acme/theirs', 'acme/shop']);
  });

  test('gets the sums of its own sources and subscriptions only', async () => {
    expect((await get('traffic', 'acme')).json()).toMatchObject({
      sources: [{ name: 'shop' }],
      subscriptions: [{ name: 'theirs' }],
    });
    expect(read.mock.calls.map(([{ name }]) => name)).toEqual(['acme', 'acme/shop', 'acme/theirs']);
  });
});

test('a search for the id of an item finds it once, on the first page, if the filter lets it pass', async () => {
  const { id } = save('shop');
  const mentions = [save('code', `about ${id}`), save('code', `also about ${id}`)];
  const found: string[] = [];

  for (let cursor: string | null | undefined; cursor !== null;) {
    const page: SearchPage = (await search({ text: ` ${id} `, limit: 2, cursor })).json();
    expect(page.events.length).toBeLessThanOrEqual(2);
    found.push(...page.events.map((one) => one.id));
    cursor = page.nextCursor;
  }

  expect(found).toEqual([id, mentions[1]?.id, mentions[0]?.id]);
  expect((await search({ text: id, source: 'none' })).json()).toMatchObject({ events: [] });
});

/** Each page as its way to match, that of the next one, and its events. */
async function pagesOf(text: string, key?: string) {
  const pages: SearchPage[] = [];
  for (let cursor: string | null | undefined; cursor !== null; cursor = pages.at(-1)?.nextCursor)
    pages.push((await search({ text, cursor }, key)).json());
  return pages.map((page) => [page.match, page.nextMatch, page.remainingSeconds, page.events.map(({ id }) => id)]);
}

test('the page that ends the search for a whole number announces the slow one', async () => {
  const { id } = save('shop', 'order 147110');
  expect(await pagesOf('4711')).toEqual([
    ['whole', 'anywhere', 1, []],
    ['anywhere', null, null, [id]],
  ]);
  expect(await pagesOf('147110')).toEqual([['whole', null, null, [id]]]);
  expect(await pagesOf(`\u200e${id}\u200b`)).toEqual([['whole', null, null, [id]]]);
});

test('words in other places do not hide the typed text inside a longer number, and no event comes twice', async () => {
  const ids = ['order 47110', '4711 is an order', '4711, order 47119', '47110 is no order'].map(
    (text) => save('shop', text).id,
  );
  expect(await pagesOf('order 4711')).toEqual([
    ['whole', 'anywhere', 1, [ids[2], ids[1]]],
    ['anywhere', null, null, [ids[0]]],
  ]);
});

test('the cursors for older and for newer events cannot be taken for each other', async () => {
  for (let n = 0; n < 2; n++) save('shop');
  const { nextCursor, newerCursor } = (await get('events?limit=1')).json<EventPage>();

  for (const query of [`after=${nextCursor}`, `cursor=${newerCursor}`]) {
    expect((await get(`events?${query}`)).statusCode, query).toBe(422);
  }
  expect((await get(`events?cursor=${nextCursor}`)).json()).toMatchObject({ newerCursor: null });
});

const expiredUntil = async (since: string, key?: string) =>
  (await search({ text: 'order', match: 'anywhere', since }, key)).json<SearchPage>().expiredUntil;

test('a search says that contents have expired only if it reaches back to them, and to a space in whole hours', async () => {
  expiredUntilMs = SAVED_MS;

  expect(await expiredUntil('2026-01-01T10:20:30Z')).toBe('2026-01-01T10:20:30.000Z');
  expect(await expiredUntil('2026-01-01T10:20:31Z')).toBeNull();
  expect(await expiredUntil('2026-01-01T10:00:00Z', 'acme')).toBe('2026-01-01T11:00:00.000Z');
});

test('a group of errors counts all its items, and lists the newest hundred', async () => {
  const ids = Array.from({ length: 101 }, () => save('shop').id);
  await parkAll('billing');

  const items = ids
    .slice(1)
    .toReversed()
    .map((id) => ({ id, state: 'parked' }));
  expect((await get('subscriptions/billing/errors')).json()).toMatchObject({
    groups: [{ parked: 101, failing: 0, items }],
  });
});

test('the traffic of a subscription is that of the range that was asked for', async () => {
  await get('subscriptions/billing/traffic?range=week');

  expect(read.mock.lastCall?.[1]).toBe('week');
});

test('a search without a beginning shows its progress by the number of items, over all its pages', async () => {
  for (let n = 0; n < 4; n++) save('shop');
  using _ = vi.spyOn(store, 'counts').mockResolvedValue({ ...(await store.counts()), stored: 4 });
  const shown: number[] = [];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page: SearchPage = (await search({ text: 'order', limit: 1, cursor })).json();
    shown.push(page.progress);
    cursor = page.nextCursor;
  }
  expect([...shown.slice(0, 3), shown.at(-1)]).toEqual([0.25, 0.5, 0.75, 1]);
});
