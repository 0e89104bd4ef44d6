// Saves items of every kind and keeps what the service answered: the ledger of a release.
import { ItemsClient } from '../../../client/items-client.ts';
import { Caller, type Headers } from './caller.ts';
import type { Ledger, SavedItem, SavedSpace } from './ledger.ts';

const AT_ONCE = 20;
const PER_BATCH = 500;

const STRINGS = [
  '\u00e9',
  'e\u0301',
  ' spaces ',
  'two\nlines',
  '\u0000',
  '\u2028',
  '😀',
  '{"a":1}',
  'null',
  '',
  'x'.repeat(65_536),
];
/** Values that `JSON.parse` changes, or whose form says nothing about their content. */
const RAW = [
  '{"n":1.50,"b":[1.0,2e0],"a":"\\u00e9"}',
  '[-0,0.1,1e21,123456789012345680000,9007199254740993]',
  '{"z":1,"a":{"y":[],"x":{}}}',
  '{"a":1,"a":2}',
  '{"__proto__":1}',
  '[]',
  'null',
  'true',
  '1',
];

/** Some at a time, so that items of several logs mix. */
async function saveEach<T>(count: number, one: (n: number) => Promise<T>): Promise<T[]> {
  const saved: T[] = [];
  while (saved.length < count) {
    const some = Array.from({ length: Math.min(AT_ONCE, count - saved.length) }, (_, i) => saved.length + i);
    saved.push(...(await Promise.all(some.map(one))));
  }
  return saved;
}

export async function saveBatch(caller: Caller, body: object, headers?: Headers): Promise<SavedItem[]> {
  const { results } = await caller.post<{ results: { item: SavedItem }[] }>('/v1/items/batch', body, headers);
  return results.map(({ item }) => item);
}

/** Each space gets contents and deduplication keys that also exist in the other spaces, and outside of them. */
export async function saveInSpace(caller: Caller, space: string): Promise<SavedSpace> {
  const items = await saveBatch(caller, {
    items: [
      ...Array.from({ length: 20 }, (_, n) => ({ content: `single ${2 * n}` })),
      ...Array.from({ length: 20 }, (_, n) => ({ content: { [space]: n }, dedupKey: `event-${n}` })),
    ],
  });
  const erased = await saveBatch(caller, { items: [{ content: 'to erase 0' }, { content: 'to erase 1' }] });
  for (const { id } of erased) await caller.delete(`/v1/items/${id}`);
  return { items, erased };
}

export async function saveSamples(baseUrl: string, apiKey: string): Promise<Ledger> {
  const caller = new Caller(baseUrl, apiKey);
  const save = (item: object, headers?: Headers) => caller.post<SavedItem>('/v1/items', JSON.stringify(item), headers);
  const items = await saveEach(STRINGS.length, (n) => save({ content: STRINGS[n] }));
  for (const raw of RAW) items.push({ ...(await caller.post<SavedItem>('/v1/items', `{"content":${raw}}`)), raw });
  items.push(
    ...(await saveEach(500, (n) => save({ content: n % 2 === 0 ? `single ${n}` : { order: n, total: n / 100 } }))),
  );
  items.push(...(await saveEach(100, (n) => save({ content: { event: n }, dedupKey: `event-${n}` }))));
  const keyed = await saveEach(200, async (n) => {
    const [key, body] = [`order-${n}`, { content: { keyed: n } }];
    return { key, body, item: await save(body, { 'idempotency-key': key }) };
  });
  items.push(...keyed.map(({ item }) => item));
  items.push(
    ...(await saveBatch(caller, { items: Array.from({ length: PER_BATCH }, (_, n) => ({ content: `batch ${n}` })) })),
  );
  const batch = {
    body: { items: Array.from({ length: PER_BATCH }, (_, n) => ({ content: [n] })) },
    headers: { 'idempotency-key': 'a-whole-batch' },
  };
  const ofBatch = await saveBatch(caller, batch.body, batch.headers);
  items.push(...ofBatch);
  const erased = await saveEach(50, (n) => save({ content: `to erase ${n}` }));
  const client = new ItemsClient({ baseUrl, apiKey });
  for (const { id } of erased) await client.delete(id);

  const { value: page } = await client.list({ limit: 700 }).next();
  if (page?.nextCursor == null) throw new Error('there is no second page');
  const feed = { last: '', ids: [] as string[] };
  for await (const { item, cursor } of client.feed()) {
    feed.ids.push(item.id);
    feed.last = cursor;
    if (feed.ids.length === 900) break;
  }
  return {
    items,
    keyed,
    batchKeyed: { ...batch, ids: ofBatch.map(({ id }) => id) },
    erased,
    cursor: { cursor: page.nextCursor, seen: page.items.map(({ id }) => id) },
    feed,
  };
}
