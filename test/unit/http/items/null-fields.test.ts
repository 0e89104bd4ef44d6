// Many serializers write null for an optional field that is not set.
import { expect, test } from 'vitest';
import { pullBody } from '../../../../src/http/routes/subscriptions/subscription-bodies.ts';
import { readBody } from '../../../../src/http/server/request/json-body.ts';
import { openSetupApp } from '../../../support/setup-app.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();
const pull = (body: object) => readBody(pullBody, Buffer.from(JSON.stringify(body)));

test('an item with null as its dedupKey has none, and its content keeps its nulls', async () => {
  const saved = await service.post('{"content":{"note":null},"dedupKey":null}');
  expect(saved.json()).toMatchObject({ content: { note: null } });
  expect(saved.json()).not.toHaveProperty('dedupKey');
  expect((await service.save({ note: null })).statusCode).toBe(409);
  expect((await service.post('{"content":1,"dedupKey":"null"}')).json()).toMatchObject({ dedupKey: 'null' });
});

test('exported items with null as their dedupKey do not share a key', async () => {
  const lines = [1, 2].map((content) =>
    JSON.stringify({ content, dedupKey: null, space: null, source: 'app', request: null }),
  );
  await service.post(
    lines.join('\n'),
    { 'content-type': 'application/x-ndjson' },
    '/v1/items/batch/import?exported=true',
  );
  expect(service.items.saves.map(({ item }) => item.details)).toEqual([{}, {}]);
});

test('other optional fields get their defaults, also in one of several forms', async () => {
  const withNulls = { max: null, leaseSeconds: null, done: [{ receipt: 'r', status: null }] };
  expect(await pull(withNulls)).toEqual(await pull({ done: [{ receipt: 'r' }] }));
});

test.each([{ done: [{ receipt: null }] }, { done: [null] }, { unknown: null }])('%j stays invalid', async (body) => {
  await expect(pull(body)).rejects.toThrow('invalid fields');
});

const push = { url: 'https://shop.example/hooks', body: { note: null } };

test('a configuration is stored without its null fields, and the body of its push keeps them', async () => {
  const { put } = await openSetupApp();
  const { body } = await put('/subscriptions/shop', { where: null, push: { ...push, timeoutSeconds: null } });
  expect(body).toHaveProperty('entry', { push });
  expect((await put('/sources/open', { verify: { scheme: null } })).status).toBe(422);
});

test('a null in a filter or among secret headers is not dropped', async () => {
  const { put } = await openSetupApp();
  const where = { 'body:/total': { gt: null, lt: 5 } };
  expect((await put('/subscriptions/shop', { where })).status).toBe(422);
  expect((await service.post(JSON.stringify({ where }), {}, '/v1/events/matches')).statusCode).toBe(422);
  await put('/subscriptions/shop', { push });
  expect((await put('/subscriptions/shop/secrets', { headers: { 'x-token': null } })).status).toBe(422);
});
