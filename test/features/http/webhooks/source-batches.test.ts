// /v1/sources/{source}: deliveries with several items, and events that are imported because the webhooks missed them.
import { setImmediate } from 'node:timers/promises';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { BatchAdmission } from '../../../../src/http/admission/limits/batch-admission.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { atOnce } from '../../../../src/lib/slices.ts';
import { checkedElements } from '../../../../src/features/intake/webhook-limits.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createSourceApp, sources } from '../../../support/source-app.ts';
import { sourcesIn, webhook } from '../../../support/sources.ts';
import { createTestApp, keysFor, MAX_CONTENT_BYTES, PROXY_ADDRESS } from '../../../support/test-app.ts';

const { service, deliver, saved } = await createSourceApp();

type Answer = { readonly items: readonly { readonly id: string; readonly isDuplicate: boolean }[] };

const event = (id: number | string) => ({ event_id: `e${id}`, event: 'delivered' });
const deliverAll = async (source: string, body: unknown, headers = {}) => {
  const answer = await deliver(source, typeof body === 'string' ? body : JSON.stringify(body), headers);
  return [answer.statusCode, answer.json<Answer>().items.map(({ isDuplicate }) => isDuplicate)];
};

test('each element is an item with its own key; a delivery that is grouped anew adds only new ones', async () => {
  expect(await deliverAll('batches', [event(1), event(2)], { 'x-topic': 'mail' })).toEqual([201, [false, false]]);
  expect(await deliverAll('batches', [event(2), event(3)])).toEqual([201, [true, false]]);
  expect(await deliverAll('batches', [event(3), event(1)])).toEqual([200, [true, true]]);
  expect(saved()[0]).toEqual({
    kind: 'json',
    text: JSON.stringify(event(1)),
    dedupKey: 'e1',
    headers: { 'x-topic': 'mail' },
    source: 'batches',
  });
});

test('however a sender groups and repeats its events, each is saved once', async () => {
  const groups = fc.array(fc.array(fc.nat(12), { minLength: 1, maxLength: 6 }), { maxLength: 8 });
  await fc.assert(
    fc.asyncProperty(groups, async (deliveries) => {
      service.reset();
      const pairs = new Set<string>();
      const ids = new Set<string>();
      let news = 0;
      for (const numbers of deliveries) {
        const { items } = (await deliver('batches', JSON.stringify(numbers.map(event)))).json<Answer>();
        for (const [i, { id, isDuplicate }] of items.entries()) {
          pairs.add(`${id} ${numbers[i]}`);
          ids.add(id);
          if (!isDuplicate) news++;
        }
      }
      const sent = new Set(deliveries.flat()).size;
      expect([pairs.size, ids.size, news]).toEqual([sent, sent, sent]);
    }),
    { numRuns: 30 },
  );
});

const list = (attempt: number) => ({ events: { list: [1, 2].map((n) => ({ n, attempt })) } });

test('a path to a list means its elements, also in the field of a form; rules apply to each', async () => {
  expect(await deliverAll('lists', list(1))).toEqual([201, [false, false]]);
  expect(await deliverAll('lists', list(2))).toEqual([200, [true, true]]);
  const form = `events=${encodeURIComponent('{"list":[{"n":2,"attempt":3},"text"]}')}`;
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  expect(await deliverAll('lists', form, headers)).toEqual([201, [true, false]]);
  expect(saved().at(-1)).toMatchObject({ kind: 'string', text: 'text' });
});

test('a key that all items share is completed by their position', async () => {
  const body = { entry: [{ changes: ['a', 'a'] }, { changes: ['a'] }] };
  expect(await deliverAll('notes', body, { 'x-id': '1' })).toEqual([201, [false, false, false]]);
  expect(await deliverAll('notes', body, { 'x-id': '1' })).toEqual([200, [true, true, true]]);
  expect(await deliverAll('notes', body, { 'x-id': '2' })).toEqual([201, [false, false, false]]);
});

test('a delivery without such items is saved whole', async () => {
  const bodies = ['{"ping":true}', '[]', 'text', ''];
  for (const body of bodies) expect(await deliverAll('batches', body)).toEqual([201, [false]]);
  expect(saved().map(({ text }) => text)).toEqual(bodies);
});

test('nothing is acknowledged until all items are stored', async () => {
  const { onSave } = service.items;
  let calls = 0;
  service.items.onSave = async (request) => {
    if (++calls === 2) throw new ServiceFailure('not-replicated', 'x');
    return onSave(request);
  };
  const events = [event(1), event(2), event(3)];
  problemOf(await deliver('batches', JSON.stringify(events)), 503, 'not-replicated');
  expect(await deliverAll('batches', events)).toEqual([201, [true, false, true]]);
});

test('a large delivery saves 1,000 items at a time, all of them in order', async () => {
  const events = Array.from({ length: 1_200 }, (_, i) => event(i));
  const release = service.items.hold();
  const answer = deliverAll('batches', events);
  await expect.poll(() => saved().length).toBe(1_000);
  release();
  expect(await answer).toEqual([201, events.map(() => false)]);
  expect(saved().map(({ dedupKey }) => dedupKey)).toEqual(events.map(({ event_id }) => event_id));
});

test.each([{ 'ce-source': '/shop', 'ce-id': '1' }, { 'webhook-id': 'msg_1' }])(
  'elements without a key of their own stay apart, although they share the id %j',
  async (headers) => {
    expect(await deliverAll('batches', [{ n: 1 }, { n: 2 }], headers)).toEqual([201, [false, false]]);
    expect(await deliverAll('batches', [{ n: 1 }, { n: 2 }], headers)).toEqual([200, [true, true]]);
  },
);

test('a delivery can have 10,000 items', () => {
  const sent = webhook({ body: JSON.stringify(Array(10_000).fill(1)) });
  expect(atOnce(checkedElements(sources.get('batches')!, sent, MAX_CONTENT_BYTES))).toHaveLength(10_000);
});

test('too many items, or one that is too large, are a 413', async () => {
  problemOf(await deliver('batches', JSON.stringify(Array(10_001).fill(1))), 413, 'payload-too-large');
  problemOf(await deliver('batches', JSON.stringify([1, 'x'.repeat(1_048_577)])), 413, 'payload-too-large');
  expect(saved()).toEqual([]);
});

const importInto = async (source: string, ...items: object[]) =>
  (await service.post(JSON.stringify({ items }), {}, `/v1/items/batch?source=${source}`)).json<object>();

describe('events that were fetched from the sender', () => {
  test('are new if the source has not received them, by its own rule', async () => {
    await deliver('orders', '{"id":1,"attempt":1}');
    await deliver('batches', '[{"event_id":"a","event":"sent"}]');
    const events = [{ content: { id: 1, attempt: 9 } }, { content: { id: 2 } }];
    expect(await importInto('orders', ...events)).toMatchObject({ saved: 1, differing: 1, failed: 0 });
    expect(saved().at(-1)).toMatchObject({ dedupKey: '2', source: 'orders' });
    expect(await importInto('batches', { content: { event_id: 'a' } })).toMatchObject({ differing: 1 });
    // A webhook that comes late is a duplicate of the imported event.
    expect((await deliver('orders', '{"id":2,"attempt":3}')).json()).toMatchObject({ isDuplicate: true });
  });

  test('need a key of their own if they lack that of the source', async () => {
    await deliver('notes', '{"entry":[]}', { 'webhook-id': 'g1', 'x-id': 'g1' });
    expect(await importInto('notes', { content: {} })).toMatchObject({ saved: 0, failed: 1 });
    expect(await importInto('notes', { content: {}, dedupKey: 'g1' })).toMatchObject({ differing: 1 });
    expect(await importInto('doors', { content: {} })).toMatchObject({ failed: 1 });
  });

  test.each(['none', 'My%20App', 'a&source=b'])('get 422 with source=%s, which names no source', async (source) => {
    const answer = await service.post('{"items":[{"content":1}]}', {}, `/v1/items/batch?source=${source}`);
    expect(problemOf(answer, 422, 'validation-failed')).toMatchObject({ errors: [{ parameter: 'source' }] });
  });

  test('need an API key that may also delete', async () => {
    const body = '{"items":[{"content":{"id":1}}]}';
    const keys = keysFor({ writer: ['items:write'], all: ['items:write', 'items:delete'] });
    await using guarded = await createTestApp({ sources, keys });
    const post = (authorization: string) => guarded.post(body, { authorization }, '/v1/items/batch?source=orders');
    problemOf(await post('writer'), 403, 'forbidden');
    expect((await post('all')).json()).toMatchObject({ saved: 1 });
  });
});

test('of two equal events that came through the proxy, the second is a duplicate; a retry of the proxy gets the same', async () => {
  const request = {
    method: 'POST',
    url: '/v1/sources/batches',
    remoteAddress: PROXY_ADDRESS,
    headers: { 'content-type': 'application/json', 'x-attempt-id': 'a'.repeat(32) },
    payload: JSON.stringify([event(1), event(1), event(2)]),
  } as const;
  for (let attempt = 0; attempt < 2; attempt++) {
    const { items } = (await service.app.inject(request)).json<Answer>();
    expect(items.map(({ isDuplicate }) => isDuplicate)).toEqual([false, true, false]);
  }
});

test('the events of a source with a space are saved in that space', async () => {
  const file = { sources: { shop: { space: 'acme', verify: 'none' } } };
  await using own = await createTestApp({ sources: sourcesIn(JSON.stringify(file)) });
  await own.post('{}', {}, '/v1/sources/shop');
  expect(own.items.saves).toMatchObject([{ source: 'acme/shop' }]);
});

test('keys with different halves of a character are different', async () => {
  const body = String.raw`[{"event_id":"\ud800"},{"event_id":"\ud801"}]`;
  expect(await deliverAll('batches', body)).toEqual([201, [false, false]]);
});

test('a delivery can be larger than an item, and can have any number of values', async () => {
  const events = [1, 2].map((n) => ({ ...event(n), note: 'x'.repeat(MAX_CONTENT_BYTES - 100) }));
  expect(await deliverAll('batches', events)).toEqual([201, [false, false]]);

  const lists = Array.from({ length: 20 }, (_, n) => Array<number>(30_000).fill(n % 10));
  expect((await deliver('batches', JSON.stringify(lists))).statusCode).toBe(201);
});

test('a delivery whose first item fails begins no further ones', async () => {
  await using own = await createTestApp({ sources, admission: new BatchAdmission(16) });
  const release = own.items.hold();
  const { onSave } = own.items;
  own.items.onSave = (request) =>
    own.items.saves.length === 1 ? Promise.reject(new ServiceFailure('overloaded', 'x')) : onSave(request);

  problemOf(await own.post(JSON.stringify([1, 2, 3, 4].map(event)), {}, '/v1/sources/batches'), 503, 'overloaded');
  release();
  await setImmediate();

  expect(own.items.saves).toHaveLength(2);
});

test('a delivery with one new event counts as saved, and its log line has both numbers', async () => {
  await using own = await createTestApp({ sources });

  const answer = await own.post(JSON.stringify([1, 1, 1].map(event)), {}, '/v1/sources/batches');

  expect(answer.headers).not.toHaveProperty('location');
  expect(own.lines().at(-1)).toMatchObject({ mode: 'source', source: 'batches', saved: 1, duplicates: 2 });
  expect(await own.metrics.registry.metrics()).toContain('source_deliveries_total{source="batches",outcome="saved"} 1');
});

test('an imported event has the same limit of levels as any posted item', async () => {
  const deep: unknown = JSON.parse('['.repeat(96) + ']'.repeat(96));

  expect(await importInto('orders', { content: { id: 1, deep } })).toMatchObject({ results: [{ status: 422 }] });
});

test('an element can have just the size of an item', async () => {
  expect(await deliverAll('batches', [1, 'x'.repeat(MAX_CONTENT_BYTES - 2)])).toEqual([201, [false, false]]);
  problemOf(await deliver('batches', JSON.stringify([1, 'x'.repeat(MAX_CONTENT_BYTES - 1)])), 413, 'payload-too-large');
});
