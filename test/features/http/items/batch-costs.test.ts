// A batch or stream costs what its size suggests, whatever it has and whatever is stored.
import { expect, test, vi } from 'vitest';
import { MAX_FIELD_BYTES } from '../../../../src/http/routes/items/item-body.ts';
import { MAX_EXCESS_LENGTH } from '../../../../src/http/routes/items/shown-originals.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createTestApp, sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();

const NDJSON = { 'content-type': 'application/x-ndjson' };
const send = (body: string, headers = {}, path = '') => service.post(body, headers, `/v1/items/batch${path}`);

test.each([
  ['a batch', 'application/json', (items: string[]) => `{"items":[${items.join()}]}`],
  ['a stream', 'application/x-ndjson', (items: string[]) => items.join('\n')],
])('in %s, repeats of a much larger item get its id once they have shown enough of it', async (_name, type, bodyOf) => {
  await using own = await createTestApp({ maxContentBytes: MAX_EXCESS_LENGTH });
  const content = 'x'.repeat(0.4 * MAX_EXCESS_LENGTH);
  const { id } = (await own.post(JSON.stringify({ content, dedupKey: 'k' }))).json<{ id: string }>();
  const items = ['a', 'b', 'c', content].map((one) => JSON.stringify({ content: one, dedupKey: 'k' }));

  const { body } = await own.post(bodyOf(items), { 'content-type': type }, '/v1/items/batch');

  expect(
    Array.from(body.matchAll(/"contentDiffers":(\w+),("item":\{)?"id":"([^"]+)"/g), (found) => found.slice(1)),
  ).toEqual([
    ['true', '"item":{', id],
    ['true', '"item":{', id],
    ['true', undefined, id],
    ['false', '"item":{', id],
  ]);
});

test('of very many unknown fields, the first ones are named', async () => {
  const fields = Array.from({ length: 1_000 }, (_, n) => `"k${n}":0`).join();
  const problem = problemOf(await send(`{"items":[{"content":1}],${fields}}`), 422, 'validation-failed');
  expect(problem.errors?.[0]).toEqual({ pointer: '/k0', detail: 'is not a known field' });
});

test('a stream of invalid lines, which wait for nothing, lets other requests have their turn', async () => {
  using counted = vi.spyOn(service.metrics.itemSaves, 'inc');
  // Each line takes a second.
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => 1e12 + 1_000 * counted.mock.calls.length);
  const seen = new Set<number>();
  let watcher = setImmediate(function watch() {
    seen.add(counted.mock.calls.length);
    watcher = setImmediate(watch);
  });
  await send('\n'.repeat(6), NDJSON);
  clearImmediate(watcher);
  expect([...seen]).toEqual(expect.arrayContaining([1, 2, 3, 4]));
});

const exported = (content: unknown, request: object): string =>
  JSON.stringify({
    space: null,
    source: 'old',
    content,
    request: { method: 'POST', query: '', headers: {}, ...request },
  });

test('a long line of an export keeps the spelling of its body', async () => {
  const content = Array.from({ length: 30_000 }, (_, n) => ({ n, text: 'é\\"😀' }));
  const body = JSON.stringify(content, null, 1);
  for (const line of [
    exported(content, { body }),
    exported(0, { body }).replace(':0,', () => `:${body.replaceAll('\n', ' ')},`),
  ])
    await send(line, NDJSON, '/import?exported=true');
  expect(service.items.saves.map(({ item }) => item.content.text === body)).toEqual([true, true]);
});

test('another long field of such a line is rejected with its limit', async () => {
  const line = exported(1, { body: '1', query: 'a'.repeat(MAX_FIELD_BYTES) });
  const { body } = await send(line, NDJSON, '/import?exported=true');
  expect(body).toContain(`{"pointer":"/request/query","detail":"must have at most ${MAX_FIELD_BYTES} bytes as JSON"}`);
});

test('a search for a large content lets other requests have their turn', async () => {
  let [ms, turns] = [1e12, 0];
  // Each step takes a whole slice.
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => (ms += 10));
  let watcher = setImmediate(function watch() {
    turns++;
    watcher = setImmediate(watch);
  });
  const text = JSON.stringify(Array(30_000).fill(0));
  const { statusCode } = await service.post(JSON.stringify({ text }), {}, '/v1/items/search');
  clearImmediate(watcher);
  expect([statusCode, turns > 12]).toEqual([200, true]);
});
