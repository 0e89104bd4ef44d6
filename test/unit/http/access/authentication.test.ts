// Authentication by API key. No response or log contains a key.
import { beforeEach, describe, expect, test } from 'vitest';
import { createKey, EMPTY_KEY_FILE, revokeKey, type Scope, SCOPES } from '../../../../src/features/auth/key-file.ts';
import { Keyring } from '../../../../src/features/auth/keyring.ts';
import { itemAt } from '../../../../src/model/item.ts';
import { openApiDocument } from '../../../../docs/openapi/document.ts';
import { newItem } from '../../../support/new-item.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createTestApp, type Headers, keysFor, sharedTestApp } from '../../../support/test-app.ts';

const NOW = new Date();
let file = EMPTY_KEY_FILE;
function keyFor(client: string, scopes: readonly Scope[], expiresAt: Date | null = null): string {
  const created = createKey(file, { client, scopes, expiresAt }, NOW);
  file = created.file;
  return created.key;
}
const all = keyFor('acme', SCOPES);
const reader = keyFor('reader', ['items:read']);
const writer = keyFor('writer', ['items:write']);
const expired = keyFor('late', SCOPES, new Date(NOW.getTime() + 1));
const keyring = new Keyring(file);
const nowMs = NOW.getTime() + 10;
// Enough time between two requests that wrong keys are not limited.
let servedMs = 0;
const service = await sharedTestApp({
  nowMs: () => (servedMs += 1_000),
  corsOrigins: '*',
  keys: {
    callerOf: (authorization) => keyring.callerOf(authorization, nowMs),
    areRequired: () => true,
    isStillValid: (caller) => caller !== null && keyring.isStillValid(caller, nowMs),
  },
});
beforeEach(() => keyring.replace(file));

const bearer = (key: string): Headers => ({ authorization: `Bearer ${key}` });

/** The scope of every operation below /v1 that is not a read. Sources have their own checks. */
const SCOPE_OF: Readonly<Record<string, Scope>> = {
  'POST /v1/items': 'items:write',
  'POST /v1/items/batch': 'items:write',
  'POST /v1/items/batch/import': 'items:write',
  'DELETE /v1/items/{id}': 'items:delete',
  'DELETE /v1/items/{id}/timeline': 'items:delete',
  'POST /v1/items/erase': 'items:delete',
  'DELETE /v1/clients/{client}/history': 'items:delete',
  'GET /v1/erasure': 'items:delete',
  'POST /v1/subscriptions/{name}/pull': 'items:deliver',
  'POST /v1/subscriptions/{name}/settle': 'items:deliver',
  'POST /v1/subscriptions/{name}/content': 'items:deliver',
  'PUT /v1/receivers': 'items:deliver',
  'PUT /v1/receivers/token': 'items:deliver',
  'PUT /v1/subscriptions/{name}/receiver': 'items:deliver',
  'DELETE /v1/subscriptions/{name}': 'subscriptions:manage',
  'POST /v1/subscriptions/{name}/parked/retry': 'subscriptions:manage',
  'DELETE /v1/subscriptions/{name}/parked/{id}': 'subscriptions:manage',
  'POST /v1/subscriptions/{name}/resend': 'subscriptions:manage',
  'POST /v1/subscriptions/{name}/pause': 'subscriptions:manage',
  'DELETE /v1/subscriptions/{name}/missed': 'subscriptions:manage',
  'DELETE /v1/subscriptions/{name}/versions': 'subscriptions:manage',
  'POST /v1/subscriptions/{name}/resume': 'subscriptions:manage',
  'POST /v1/events/matches': 'items:read',
  'POST /v1/subscriptions/{name}/seek': 'subscriptions:manage',
  'POST /v1/subscriptions/{name}/park': 'subscriptions:manage',
  'POST /v1/subscriptions/{name}/drop': 'subscriptions:manage',
  'GET /v1/setup/sealed': 'items:deliver',
  'GET /v1/status': 'subscriptions:manage',
  'POST /v1/notices/test': 'subscriptions:manage',
  'GET /v1/notices/outage': 'subscriptions:manage',
};
/** It tells each key what its scopes are. */
const FOR_EVERY_KEY = 'GET /v1/access';
const OPERATIONS = Object.entries(openApiDocument('1.0.0').paths ?? {})
  .filter(([path]) => path.startsWith('/v1/') && !path.startsWith('/v1/sources/'))
  .flatMap(([path, operations]) => Object.keys(operations).map((method) => `${method.toUpperCase()} ${path}`));

test.each(OPERATIONS)('%s needs a valid key with its scope, before the body is read', async (operation) => {
  const [method, path] = operation.split(' ') as ['GET' | 'POST', string];
  const scope = SCOPE_OF[operation] ?? (path.startsWith('/v1/setup') ? 'setup' : 'items:read');
  const url = path
    .replace('{id}', '1-0-0')
    .replace(/{(name|client)}/, 'one')
    .replace('{group}', 'any');
  const send = (headers: Headers) =>
    service.app.inject({ method, url, headers: { 'content-type': 'application/json', ...headers }, payload: '{' });

  for (const headers of [
    {},
    { authorization: '' },
    { authorization: 'Basic YTpi' },
    bearer(`items_${'a'.repeat(12)}_${'b'.repeat(43)}`),
    bearer(`${all.slice(0, -1)}${all.endsWith('A') ? 'B' : 'A'}`),
    bearer(expired),
  ]) {
    const answer = await send(headers);
    expect(problemOf(answer, 401, 'unauthorized')).toMatchObject({
      title: 'Unauthorized',
      detail: 'a valid API key is required: Authorization: Bearer <key>',
      instance: url,
    });
    expect(answer.headers['www-authenticate']).toBe('Bearer realm="items"');
  }
  const answer = await send(bearer(scope === 'items:read' ? writer : reader));
  const forbidden = { status: 403, challenge: expect.stringContaining(`scope="${scope}"`) as string };
  expect({ status: answer.statusCode, challenge: answer.headers['www-authenticate'] }).toEqual(
    operation === FOR_EVERY_KEY ? { status: 200 } : forbidden,
  );
  if (operation !== FOR_EVERY_KEY) problemOf(answer, 403, 'forbidden');
  keyring.replace(revokeKey(file, all.slice(6, 18)));
  expect((await send(bearer(all))).statusCode).toBe(401);
  expect(service.items.saves).toEqual([]);
});

test('items and idempotency keys belong to the client of the key', async () => {
  const key = { 'idempotency-key': 'order-17' };
  const first = await service.save('a', { ...bearer(all), ...key });
  expect(first.json()).toMatchObject({ source: 'acme' });
  await service.save('b', { ...bearer(writer), ...key });
  await service.save('c', { ...bearer(all), ...key });
  const [a, b, c] = service.items.saves.map(({ token }) => token);
  expect(b).not.toBe(a);
  expect(c).toBe(a);
  expect(service.items.saves.map(({ source }) => source)).toEqual(['acme', 'writer', 'acme']);
});

describe('no key is needed', () => {
  test.each(['/livez', '/readyz', '/docs', '/manual', '/openapi.json', '/problems', '/metrics'])(
    'for %s',
    async (url) => {
      expect((await service.get(url)).statusCode).not.toBe(401);
    },
  );

  test('for preflights, wrong methods and unknown URLs', async () => {
    const headers = {
      origin: 'https://app.example',
      'access-control-request-method': 'POST',
      'access-control-request-headers': 'authorization',
    };
    const answer = await service.app.inject({ method: 'OPTIONS', url: '/v1/items', headers });
    expect(answer.statusCode).toBe(204);
    expect(answer.headers['access-control-allow-headers']).toMatch(/authorization/i);
    expect((await service.app.inject({ method: 'PUT', url: '/v1/items' })).statusCode).toBe(405);
    expect((await service.get('/v1/nothing')).statusCode).toBe(404);
  });
});

test('requests are counted by outcome; no key is in a response, log line or metric, but its client is logged', async () => {
  const wrong = `items_${'z'.repeat(12)}_${'q'.repeat(43)}`;
  const answers = [
    await service.save('a', bearer(all)),
    await service.save('a', bearer(wrong)),
    await service.save('a', bearer(reader)),
    await service.save(5, bearer(all)),
    await service.get('/metrics'),
  ];
  const said = JSON.stringify(answers.map(({ headers, body }) => ({ headers, body }))) + service.log();
  for (const key of [all, wrong, reader]) expect(said).not.toContain(key.slice(19));
  expect(service.lines()).toContainEqual(expect.objectContaining({ client: 'acme', keyId: all.slice(6, 18) }));
  for (const outcome of ['accepted', 'rejected', 'forbidden']) {
    expect(answers[4]?.body).toMatch(new RegExp(`^http_authentications_total\\{outcome="${outcome}"\\} [1-9]`, 'm'));
  }
});

test('without items:read, a duplicate does not show who saved it first', async () => {
  const body = '{"content":"known","dedupKey":"k"}';
  const saved = (await service.post('{"content":"known"}', bearer(all))).json<object>();
  const item = { ...saved, source: '*' };
  expect((await service.post('{"content":"known"}', bearer(writer))).json()).toMatchObject({ item });
  const batch = await service.post('{"items":[{"content":"known"}]}', bearer(writer), '/v1/items/batch');
  expect(batch.json()).toMatchObject({ results: [{ item }] });
  const own = (await service.post(body, bearer(writer))).json<object>();
  expect((await service.post(body, bearer(writer))).json()).toMatchObject({ item: own });
});

test('without items:read, a duplicate does not show the headers of the webhook that brought it', async () => {
  const event = { ...newItem('known'), details: { headers: { 'x-shop': 'corner-shop' } } };
  const item = itemAt({ ms: 1, seq: 0, partition: 0 }, event, 'hook');
  service.items.onSave = async () => ({ kind: 'duplicate', item });
  expect((await service.save('known', bearer(all))).body).toContain('corner-shop');
  const answer = await service.save('known', bearer(writer));
  expect([answer.statusCode, answer.body.includes('corner-shop')]).toEqual([409, false]);
});

test('wrong keys are limited for their own address only', async () => {
  await using own = await createTestApp({ keys: keysFor({}), nowMs: () => 0 });
  const statusFrom = async (remoteAddress: string) =>
    (await own.app.inject({ url: '/v1/items', headers: bearer('wrong'), remoteAddress })).statusCode;
  for (let n = 0; n < 50; n++) await statusFrom('198.51.100.1');
  expect([await statusFrom('198.51.100.1'), await statusFrom('203.0.113.1')]).toEqual([429, 401]);
});

test.each([
  ['items:write', 'save'],
  ['items:read', 'read'],
  ['items:delete', 'erase'],
  ['items:deliver', 'deliver'],
] as const)('a key with %s learns that it may only %s', async (scope, allowed) => {
  await using own = await createTestApp({ keys: keysFor({ key: [scope] }) });

  const { may } = (await own.get('/v1/access', { authorization: 'key' })).json<{ may: Record<string, boolean> }>();

  expect(Object.keys(may).filter((name) => may[name])).toEqual([allowed]);
});
