// The short response to an upload: Prefer: results=changes.
import { expect, test } from 'vitest';
import { historyService } from '../../support/history-service.ts';
import { versionsAt } from '../../support/versions.ts';

const { url } = await historyService({ sources: {} });
const api = versionsAt(url);

async function upload(way: string, items: readonly object[], idempotencyKey: string) {
  const headers = { prefer: 'results=changes', 'idempotency-key': idempotencyKey };
  if (way === 'batch') {
    const { results, ...totals } = (
      await api.ask('POST', '/v1/items/batch', JSON.stringify({ items }), headers)
    ).json();
    return { results, totals };
  }
  const body = items.map((item) => `${JSON.stringify(item)}\n`).join('');
  const { text } = await api.ask('POST', '/v1/items/batch', body, {
    ...headers,
    'content-type': 'application/x-ndjson',
  });
  const lines = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as object);
  return { results: lines.slice(0, -1), totals: lines.at(-1) };
}

test.each(['batch', 'stream'])('a %s lists all but its unchanged items, and so does its retry', async (way) => {
  const row = (sku: string, content: unknown, version?: number) => ({ versionOf: `${way} ${sku}`, content, version });
  const keyed = (content: number) => ({ dedupKey: way, content });
  await api.batch([row('same', 1), row('price', 10), row('late', 2, 2), keyed(1)]);
  const rows = [row('same', 1), row('price', 12), row('fresh', 1), row('late', 1, 1), row('bad', undefined), keyed(2)];
  const changes = { new: 1, changed: 1, unchanged: 1, outdated: 1, differing: 1, failed: 1, duplicates: 3 };

  const first = await upload(way, rows, way);
  expect(first.totals).toEqual({ ...changes, saved: 2, replayed: 0 });
  expect(first.results).toMatchObject([
    { number: 2, status: 201, versionNumber: 2, id: (await api.newest(`${way} price`)).json().id },
    { number: 3, status: 201, versionNumber: 1 },
    { number: 4, status: 409, outdated: true },
    { number: 5, status: 422 },
    { number: 6, status: 409, contentDiffers: true },
  ]);
  expect(first.results.filter((result) => 'item' in result)).toEqual([]);

  await api.post(`${way} price`, 13);
  const retry = await upload(way, rows, way);
  expect(retry.totals).toEqual({ ...changes, saved: 0, replayed: 2 });
  expect(retry.results).toMatchObject(first.results);

  expect(await upload(way, [row('same', 1)], `${way} next night`)).toEqual({
    results: [],
    totals: { new: 0, changed: 0, unchanged: 1, outdated: 0, failed: 0, saved: 0, replayed: 0, duplicates: 1 },
  });
});

const differing = async () =>
  Number(/client_differing\w*\{.*\} (\d+)/.exec(await (await fetch(`${url}/metrics`)).text())?.[1]);

test('an outdated version does not count as lost data of its client, but a differing duplicate does', async () => {
  await api.batch([
    { versionOf: 'fault', content: 2, version: 2 },
    { dedupKey: 'fault', content: 2 },
  ]);
  const before = await differing();
  await api.post('fault', 1, { version: 1 });
  await api.batch([
    { versionOf: 'fault', content: 1, version: 1 },
    { dedupKey: 'fault', content: 1 },
  ]);
  expect(await differing()).toBe(before + 1);
});
