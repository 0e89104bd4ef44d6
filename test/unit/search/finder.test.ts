// What a page of events is made of.
import { expect, test, vi } from 'vitest';
import { type Item, itemAt } from '../../../src/model/item.ts';
import { type ItemPosition, parseItemId } from '../../../src/model/log-id.ts';
import type { ItemStore } from '../../../src/model/ports.ts';
import { EventFinder, type PageRequest } from '../../../src/features/search/event-finder.ts';
import type { EventLog } from '../../../src/features/search/event-log.ts';
import type { VisibleSubscriptions } from '../../../src/features/search/event-states.ts';
import { termOfOrigin } from '../../../src/features/search/terms.ts';
import { memoryEventLog } from '../../support/memory-event-log.ts';
import { queryOf } from '../../support/query.ts';

const NEVER = { emptyMs: Infinity, startedMs: Infinity };
const END = { ms: 99, seq: 0 };
const LIST: PageRequest = { filter: { space: '' }, visible: null, before: [END, END], limit: 50, isWanted: () => true };

const itemOf = (ms: number, text = 'order', source = 'shop'): Item =>
  itemAt(
    { ms, seq: 0, partition: ms % 2 },
    { content: { kind: 'string', text }, details: { dedupKey: `key-${ms}` } },
    source,
  );
const logOf = (items: readonly Item[]): EventLog => memoryEventLog(2, async () => items);
const NO_STORE = { find: async () => null };
const pageOf = (items: readonly Item[], request: Partial<PageRequest>, times = NEVER) =>
  new EventFinder(logOf(items), NO_STORE, { times }).page({ ...LIST, ...request });

test('a row has the key, the size in bytes, the source without its space, and its own snippet', async () => {
  const items = [itemOf(1, 'für Müller', 'acme/shop'), itemOf(2, 'Müller zahlt', 'acme/shop')];
  const { events } = await pageOf(items, { filter: { space: 'acme' }, query: queryOf('müller', 'whole') });
  expect(events).toMatchObject([
    { source: 'shop', dedupKey: 'key-2', sizeBytes: 13, snippet: { before: '', after: ' zahlt' } },
    { source: 'shop', dedupKey: 'key-1', sizeBytes: 12, snippet: { before: 'für ', after: '' } },
  ]);
});

test.each([
  [{ space: '' }, ['key-1']],
  [{ space: 'acme' }, ['key-3', 'key-2']],
  [{ space: 'acme', source: 'acme/shop' }, ['key-2']],
  [{ space: 'none' }, []],
])('the list and the search have only the events of their space: %j', async (filter, keys) => {
  const items = ['shop', 'acme/shop', 'acme/chat', 'other/shop'].map((source, n) => itemOf(n + 1, 'order', source));
  for (const search of [{}, { query: queryOf('order', 'whole') }])
    expect((await pageOf(items, { filter, ...search })).events.map(({ dedupKey }) => dedupKey)).toEqual(keys);
});

const both = (ms: number, seq: number) => [0, 1].map(() => ({ ms, seq }));

test.each<[string, object, Partial<PageRequest>, string[]]>([
  ['since has its own millisecond', { sinceMs: 4 }, {}, ['6-0-0', '4-2-0', '4-1-0', '4-0-0']],
  ['until does not', { untilMs: 4 }, {}, ['3-7-0']],
  ['from has its own position', {}, { from: both(4, 1) }, ['6-0-0', '4-2-0', '4-1-0']],
  ['the later of since and from counts', { sinceMs: 5 }, { from: both(4, 1) }, ['6-0-0']],
  ['the earlier of until and before counts', { untilMs: 7 }, { before: both(4, 1) }, ['4-0-0', '3-7-0']],
])('in the range of a page, %s', async (_name, times, request, ids) => {
  const items = ['3-7-0', '4-0-0', '4-1-0', '4-2-0', '6-0-0'].map((id) => ({ ...itemOf(0), id }));
  const { events } = await pageOf(items, { filter: { space: '', ...times }, ...request });
  expect(events.map(({ id }) => id)).toEqual(ids);
});

test('the last page has no rest, and names nothing as unreadable', async () => {
  expect(await pageOf([itemOf(1), itemOf(2)], {})).toMatchObject({ covered: 2, rest: null, unreadable: [] });
});

test('the time of a page counts from its own start', async () => {
  const now = performance.now.bind(performance);
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => now() + 2e9);
  const { events } = await pageOf(
    [1, 3, 5].map((ms) => itemOf(ms)),
    {},
    { emptyMs: 1e9, startedMs: 1e9 },
  );
  expect(events).toHaveLength(3);
});

const ORDER_NUMBER = queryOf('4711', 'whole');

test.each([
  [{ space: '' }, []],
  [{ space: 'acme' }, [termOfOrigin('space', 'acme')]],
  [{ space: 'acme', source: 'acme/shop' }, [termOfOrigin('source', 'acme/shop')]],
])('the archive can skip what lacks the text, or the origin in %j', async (filter, ofOrigin) => {
  const scan = vi.fn<EventLog['scan']>(logOf([]).scan);
  await new EventFinder({ ...logOf([]), scan }, NO_STORE).page({ ...LIST, filter, query: ORDER_NUMBER });
  expect(scan.mock.lastCall?.[1].terms).toEqual([[expect.any(Number), ...ofOrigin]]);
});

test.each([
  [1_000, 'paid'],
  [1_001, null],
])('an event with %i fields has the type %s, because looking through more would delay saves', async (count, type) => {
  const others = Array.from({ length: count - 1 }, (_, n) => [`n${n}`, n]);
  const text = JSON.stringify({ type: 'paid', ...Object.fromEntries(others) });
  expect((await pageOf([itemOf(1, text)], {})).events).toMatchObject([{ type }]);
});

test('a page that has something to show ends sooner than an empty one, which reads on', async () => {
  const items = [itemOf(1), itemOf(3), itemOf(5, 'other'), itemOf(7, 'other')];
  const { events, rest } = await pageOf(items, { query: queryOf('order', 'whole') }, { ...NEVER, startedMs: 0 });
  expect([events, rest]).toMatchObject([[{ id: '3-0-1' }], [{ ms: 0 }, { ms: 3 }]]);
});

const scanDamaged: EventLog['scan'] = async function* ({ after }) {
  const unreadable = { sinceMs: 0, untilMs: 9, detail: 'a file is damaged' };
  yield { items: [], before: after, covered: 3, archiveBytes: 100, unreadable };
};

test('a page adds up the work of all partitions, and names all that it could not read', async () => {
  expect(
    await new EventFinder({ ...logOf([]), scan: scanDamaged }, NO_STORE, { times: NEVER }).page(LIST),
  ).toMatchObject({
    covered: 6,
    archiveBytes: 200,
    unreadable: [{ untilMs: 9 }, { untilMs: 9 }],
  });
});

test('nothing is read for a client that has left while it waited', async () => {
  expect(await pageOf([itemOf(1)], { isWanted: () => false })).toMatchObject({ events: [], covered: 0 });
});

/** The subscription `billing` wants only the source `code`. The others are no longer in the file. */
const subscriptionsWith = (states: Readonly<Record<string, string>>, deliveries: object = {}) =>
  ({
    names: Object.keys(states),
    inFile: new Map([['billing', { name: 'billing', from: 'beginning', sources: ['code'] }]]),
    deliveries: {
      statesOf: async (names: readonly string[], items: readonly Item[]) =>
        items.map(() => names.map((subscription) => ({ subscription, state: states[subscription], outcome: null }))),
      troublesOf: async () => [],
      ...deliveries,
    },
    lastAttempts: { ofTroubled: async () => [] },
  }) as unknown as VisibleSubscriptions;

test.each([
  ['billing', 'unread', 'filtered'],
  ['billing', 'waiting', null],
  ['former', 'unread', null],
])('only an unread event that the file does not want counts as filtered: %s, %s', async (name, state, outcome) => {
  const { events } = await pageOf([itemOf(1)], { visible: subscriptionsWith({ [name]: state }) });
  expect(events).toMatchObject([{ deliveries: [{ state, outcome }] }]);
});

test.each([
  ['billing', 'filtered'],
  ['former', 'skipped'],
])(
  'an event from before its start is not skipped by a subscription that does not want it: %s',
  async (name, outcome) => {
    const statesOf = async () => [[{ subscription: name, state: 'finished', outcome: 'skipped', isFailing: false }]];
    const visible = {
      ...subscriptionsWith({ [name]: 'finished' }),
      deliveries: { statesOf },
    } as unknown as VisibleSubscriptions;
    expect((await pageOf([itemOf(1)], { visible })).events).toMatchObject([{ deliveries: [{ outcome }] }]);
  },
);

test('an event is in a state if it is in any subscription, or in the one that is named', async () => {
  const visible = subscriptionsWith({ crm: 'leased', erp: 'waiting' });
  const countIn = async (subscription?: string) =>
    (await pageOf([itemOf(1)], { visible, filter: { space: '', state: 'waiting', subscription } })).events.length;
  expect([await countIn(), await countIn('erp'), await countIn('crm')]).toEqual([1, 1, 0]);
});

/** The first event is done, the third is leased, and the others are unread. */
const stateOf = ({ id }: Item) => ({
  subscription: 'billing',
  ...({ '1-0-1': { state: 'finished', outcome: 'done' }, '3-0-1': { state: 'leased' } }[id] ?? { state: 'unread' }),
});

test.each([
  ['wanted', undefined, ['key-4', 'key-3', 'key-1']],
  ['done', 'done', ['key-1']],
  ['filtered', 'filtered', ['key-2']],
  ['unread', 'unread', ['key-4']],
] as const)('the events of a subscription that are %s are listed', async (_name, state, keys) => {
  const visible = subscriptionsWith(
    { billing: '' },
    { statesOf: async (_: unknown, some: Item[]) => some.map((item) => [stateOf(item)]) },
  );
  const items = ['code', 'shop', 'code', 'code'].map((source, n) => itemOf(n + 1, 'order', source));
  const { events } = await pageOf(items, { visible, filter: { space: '', subscription: 'billing', state } });
  expect(events.map(({ dedupKey }) => dedupKey)).toEqual(keys);
});

test('without subscriptions, no event is in a state', async () => {
  expect((await pageOf([itemOf(1)], { filter: { space: '', state: 'done' } })).events).toEqual([]);
});

/** The oldest item is erased, and the next one has expired. */
const find = async ({ ms }: ItemPosition) =>
  ms === 2 ? null : ms === 4 ? { id: '4-0-0', source: 'shop', contentExpired: true } : itemOf(ms);

test('the parked events of several subscriptions are merged, without erased and expired ones', async () => {
  const items = Array.from({ length: 24 }, (_, n) => itemOf(48 - 2 * n));
  const parked: Record<string, Item[]> = { crm: items.slice(12), erp: items.slice(0, 12) };
  const newestIn = async (name: string, _state: string, partition: number, before: ItemPosition, count: number) =>
    (parked[name] ?? [])
      .map(({ id }) => ({ position: parseItemId(id) as ItemPosition }))
      .filter(({ position }) => position.partition === partition && position.ms < before.ms)
      .slice(0, count);
  const finder = new EventFinder(logOf([]), { find } as unknown as ItemStore, { times: NEVER });
  const visible = subscriptionsWith({ crm: 'parked', erp: 'parked' }, { newestIn });
  const { events } = await finder.page({ ...LIST, visible, filter: { space: '', state: 'parked' } });
  expect(events.map(({ id }) => id)).toEqual(items.slice(0, -2).map(({ id }) => id));
});

const oneFailing = async (_name: string, state: string, partition: number) =>
  state === 'failing' && partition === 0 ? [{ position: { ms: 6, seq: 0, partition } }] : [];

test('failing events are found without reading the others', async () => {
  const finder = new EventFinder(logOf([]), { find } as unknown as ItemStore, { times: NEVER });
  const visible = subscriptionsWith({ crm: 'waiting' }, { newestIn: oneFailing });
  const { events } = await finder.page({ ...LIST, visible, filter: { space: '', state: 'failing' } });
  expect(events).toMatchObject([{ id: '6-0-0' }]);
});
