// Programs that only post items, from outside and with real Redis: their counts, rejections and problems, and who sees them.
import { hash } from 'node:crypto';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import type { AttemptCounter } from '../../src/features/history/attempt-counter.ts';
import { historyService, historyTextIn } from '../support/history-service.ts';

const keyOf = (name: string): string => `items_${name.padEnd(12, '0')}_${'k'.repeat(43)}`;
const keys = Object.entries({
  admin: { scopes: ['items:read', 'subscriptions:manage'] },
  shop: {},
  buggy: {},
  expired: { expiresAt: '2026-01-02T00:00:00Z' },
  nightly: { expectEvery: '1s' },
  tenant: { space: 'acme' },
}).map(([client, rest]) => ({
  id: client.padEnd(12, '0'),
  client,
  sha256: hash('sha256', keyOf(client)),
  scopes: ['items:write', 'items:read'],
  createdAt: '2026-01-01T00:00:00Z',
  expiresAt: null,
  ...rest,
}));
const { url, service, redis } = await historyService({
  sources: { form: { verify: 'none' } },
  files: { keys: JSON.stringify({ version: 1, keys }) },
  settings: (folder) => ({ API_KEYS_FILE: join(folder, 'keys') }),
});
const headersOf = (name: string) => ({ authorization: `Bearer ${keyOf(name)}` });
const as = (name: string) => new ItemsClient({ baseUrl: url, apiKey: keyOf(name) });
const admin = as('admin');

async function post(name: string, body: string, path = '', type = 'json'): Promise<void> {
  const headers = { ...headersOf(name), 'content-type': `application/${type}`, 'user-agent': keyOf(name) };
  await (await fetch(`${url}/v1/items${path}`, { method: 'POST', headers, body })).text();
}

await post('tenant', '{"content":1}');
for (const body of ['{"content":1}', '{"content":1}', 'a stray']) await post('shop', body);
await post('shop', '{"content":9}\n', '/batch/import?dryRun=true', 'x-ndjson');
await post('buggy', '{"order":1,"ann@example.com":2}');
await post('buggy', '{"items":[{"content":2},{}]}', '/batch');
await post('buggy', '{"content":2}\n{}\n{"content":3}\n', '/batch', 'x-ndjson');
for (const name of ['expired', 'stranger']) for (const path of ['', '', '/batch']) await post(name, '{}', path);
const day = await service.until(async () => {
  const traffic = await admin.traffic('day');
  return traffic.points.reduce((sum, { rejected }) => sum + rejected, 0) >= 10 && traffic;
}, 'the posts were not counted');

test('the day counts each item once, whether it came alone, in a batch or in a stream', () => {
  expect(day.clients).toEqual([
    { name: '_unknown', saved: 0, duplicate: 0, rejected: 3, failed: 0 },
    { name: 'buggy', saved: 2, duplicate: 1, rejected: 3, failed: 0 },
    { name: 'expired', saved: 0, duplicate: 0, rejected: 3, failed: 0 },
    { name: 'nightly', saved: 0, duplicate: 0, rejected: 0, failed: 0 },
    { name: 'shop', saved: 1, duplicate: 1, rejected: 1, failed: 0 },
  ]);
});

test('the status names those that keep being rejected or are silent, and says why', async () => {
  const texts = await service.until(async () => {
    const found = (await admin.status()).openProblems?.filter(({ kind }) => kind.startsWith('client-')) ?? [];
    return found.length >= 4 && Object.fromEntries(found.map(({ name, text }) => [String(name), text]));
  }, 'problems are missing');
  expect(texts).toEqual({
    _unknown: expect.stringContaining('stranger0000 was revoked, or'),
    buggy: expect.stringMatching(/3 of its 6 items.*422: .*content is missing/),
    expired: expect.stringContaining('expired at 2026-01-02'),
    nightly: expect.stringContaining('no item has come'),
  });
});

test('rejections have no API key, and no unusual name of a field', async () => {
  const text = await historyTextIn(redis);
  expect(text).toContain('/order is not a known field');
  expect(text).not.toMatch(/kkkk|ann@/);
});

const namesFor = async (name: string) => (await as(name).clients()).clients.map((one) => one.name);

test('a client learns only the names that items show, and no IP address of another', async () => {
  expect(await namesFor('shop')).toEqual(['buggy', 'shop']);
  expect(await namesFor('tenant')).toEqual(['tenant']);
  for (const hidden of [as('shop').client('expired'), as('tenant').client('shop'), admin.client('acme/tenant')]) {
    await expect(hidden.rejections()).rejects.toMatchObject({ status: 404 });
    await expect(hidden.traffic()).rejects.toMatchObject({ status: 404 });
  }
  expect(await as('shop').client('shop').rejections()).toMatchObject([{ address: '127.0.0.1', status: 400 }]);
  expect(await as('buggy').client('shop').rejections()).toMatchObject([{ address: '(withheld)' }]);
});

test('a lookup finds a webhook of its space on request, or for a client that cannot post', async () => {
  await fetch(`${url}/v1/sources/form`, { method: 'POST', body: 'hello' });
  const found = await Promise.all([
    admin.lookup('hello'),
    as('shop').lookup('hello', { webhooks: true }),
    as('shop').lookup('hello'),
    as('tenant').lookup('hello', { webhooks: true }),
  ]);
  expect(found).toMatchObject([{ source: 'form' }, { source: 'form' }, null, null].map((item) => ({ item })));
});

const scrapeAs = async (name: string) => (await fetch(`${url}/metrics`, { headers: headersOf(name) })).text();

test('the metrics tell clients apart, on their port only for an operator', async () => {
  const text = await scrapeAs('admin');
  expect(text).toContain('client_saves_total{client="buggy",outcome="invalid"} 3');
  expect(text).toContain('client_saves_total{client="nightly",outcome="invalid"} 0');
  expect(await scrapeAs('shop')).toMatch(/^(?!.*buggy).*item_saves_total/s);
});

const send = async (method: string, path: string, headers: Record<string, string> = headersOf('tenant')) =>
  (await fetch(url + path, { method, headers })).text();

test('a post with a wrong URL or method counts for its API key, unlike other requests that find no route', async () => {
  await send('POST', '/api/items', {});
  await send('GET', '/v1/item');
  await send('POST', '/v1/stats');
  await send('PUT', '/v1/setup/subscription/items');
  await send('POST', '/v1/item?token=secret');
  await send('PUT', '/v1/items/batch');
  // Those of the same millisecond have no order.
  await expect
    .poll(async () => (await as('tenant').client('tenant').rejections()).toSorted((a, b) => b.status - a.status))
    .toMatchObject([
      { status: 405, count: 1, detail: 'it was sent as PUT /v1/items/batch; use POST /v1/items/batch' },
      { status: 404, count: 1, detail: 'it was sent as POST /v1/item; use POST /v1/items' },
    ]);
  expect(await scrapeAs('admin')).toContain('client_saves_total{client="_unknown",outcome="invalid"} 3');
});

const timedIn = async (space: string): Promise<number> => {
  const [key = ''] = await redis.keys(`*evidence.hour.posts.${space}`);
  const steps = Object.entries(await redis.hgetall(key)).filter(([field]) => field.endsWith('+'));
  const counts = steps.flatMap(([, json]) =>
    Object.values((JSON.parse(json) as [number, AttemptCounter])[1].durations),
  );
  return counts.reduce((sum, count) => sum + count, 0);
};
const postsFor = async (name: string) => (await as(name).traffic('hour')).points.flatMap(({ posts }) => posts ?? []);

test('each space has the response times of its single posts and JSON batches, without invalid posts', async () => {
  await expect.poll(() => Promise.all(['', 'acme'].map(timedIn))).toEqual([3, 1]);
  for (const name of ['admin', 'tenant'])
    expect(await postsFor(name)).toContainEqual({ failed: 0, medianMs: expect.any(Number), p95Ms: expect.any(Number) });
});

test('items that the service cannot take are counted apart from invalid ones', async () => {
  await redis.config('SET', 'maxmemory', '1');
  for (const content of ['a', 'b']) await post('shop', JSON.stringify({ content }));
  await redis.config('SET', 'maxmemory', '0');
  const counts = { saved: 1, duplicate: 1, rejected: 3, failed: 2 };
  await expect.poll(async () => (await admin.traffic('day')).clients).toContainEqual({ name: 'shop', ...counts });
  expect((await admin.clients()).clients.find(({ name }) => name === 'shop')?.lastHour).toEqual(counts);
  for (const points of [await postsFor('admin'), (await admin.client('shop').traffic()).points])
    expect(points.reduce((sum, { failed = 0 }) => sum + failed, 0)).toBe(2);
});

const times = (count: number, item: (n: number) => object): object[] =>
  Array.from({ length: count }, (_, n) => item(n));
const countsOf = async () =>
  (await admin.clients()).clients.flatMap(({ name, differingLastDay, placeholdersLastDay = 0 }) =>
    (differingLastDay ?? 0) + placeholdersLastDay > 0 ? [[name, differingLastDay, placeholdersLastDay]] : [],
  );
const losing = async () => (await admin.status()).openProblems.filter(({ kind }) => kind === 'client-loses-items');

test('a client is reported if it reuses one deduplication key or posts placeholders, and not for retries', async () => {
  const batch = (name: string, items: object[]) => post(name, JSON.stringify({ items }), '/batch');
  for (const item of times(8, () => ({ content: { order: 1 } }))) await post('shop', JSON.stringify(item));
  for (const _ of [1, 2])
    await batch(
      'shop',
      times(20, (n) => ({ dedupKey: `seen ${n}`, content: null })),
    );
  await batch(
    'buggy',
    times(10, (order) => ({ dedupKey: '00000000-0000-0000-0000-000000000000', content: { order } })),
  );
  await batch(
    'nightly',
    times(6, (n) => ({ dedupKey: `${n}`, content: 'System.Collections.Hashtable' })),
  );
  for (const item of times(4, () => ({ content: false }))) await post('nightly', JSON.stringify(item));
  await post('nightly', '{"content":"the same"}\n'.repeat(8), '/batch', 'x-ndjson');

  await expect.poll(countsOf).toEqual([
    ['buggy', 9, 0],
    ['nightly', 0, 6 + 3 + 2],
  ]);
  await expect.poll(losing).toMatchObject([
    { name: 'buggy', text: expect.stringContaining('9 items with a known "dedupKey"') },
    { name: 'nightly', text: expect.stringContaining('placeholders') },
  ]);
});
