// Who may export and import what, and which lines an import rejects.
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import type { Scope } from '../../../../src/features/auth/key-file.ts';
import type { Caller } from '../../../../src/features/auth/keyring.ts';
import { nameOf } from '../../../../src/features/sources/signing/auth-scheme.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const USUAL: readonly Scope[] = ['items:read', 'items:write', 'items:delete'];
const caller = (client: string, scopes: readonly Scope[]): Caller => ({ client, keyId: 'a', scopes: new Set(scopes) });
const CALLERS: Readonly<Record<string, Caller>> = {
  admin: caller('admin', [...USUAL, 'setup']),
  shop: caller('shop', USUAL),
  tenant: caller('north/app', USUAL),
  writer: caller('writer', ['items:write']),
  filler: caller('filler', ['items:write', 'items:delete']),
};
const configs = readSubscriptions('{"subscriptions":{"own":{},"theirs":{"space":"north"}}}');
const SOURCES = {
  erp: { verify: 'none' },
  till: { verify: 'none', space: 'north' },
  graph: { verify: { scheme: 'microsoft-graph', secretFile: 'secret' } },
};
const service = await sharedTestApp({
  sources: sourcesIn(JSON.stringify({ sources: SOURCES }), { '/etc/secret': 's'.repeat(128) }),
  subscriptions: { subscriptionConfigs: () => configs, deliveries: new MemoryDeliveries(), pushMark: null },
  keys: { areRequired: () => true, isStillValid: () => true, callerOf: (name = '') => CALLERS[name] ?? null },
});

const REQUEST = { method: 'POST', query: '', headers: {}, body: '1' };
const LINE = { space: null, source: 'erp', content: 1, request: REQUEST };

/** The result of the line, or the problem of the request. */
async function send(authorization: string, query: string, line: object) {
  const headers = { authorization, 'content-type': 'application/x-ndjson' };
  const response = await service.post(`${JSON.stringify(line)}\n`, headers, `/v1/items/batch/import?${query}`);
  const body = response.json<{ status: number; results?: { status: number }[] }>();
  return body.results?.[0] ?? body;
}

test.each([
  ['admin', { space: 'south', source: 'unknown' }, { status: 201, space: 'south', subscriptions: [] }],
  ['shop', {}, { status: 201, subscriptions: ['own'] }],
  ['shop', { source: 'shop', request: null }, { status: 201 }],
  ['shop', { source: 'admin', request: null }, { status: 403 }],
  ['shop', { space: 'north', source: 'till' }, { status: 403 }],
  ['tenant', { space: 'north', source: 'till' }, { status: 201, subscriptions: ['theirs'] }],
  ['tenant', { space: 'north' }, { status: 403 }],
  ['tenant', {}, { status: 403 }],
  ['writer', { source: 'writer', request: null }, { status: 403 }],
  ['admin', { space: '_service' }, { status: 422 }],
])('%s imports an exported item with %j: %j', async (key, changes, result) => {
  expect(await send(key, 'exported=true', { ...LINE, ...changes })).toMatchObject(result);
  expect(service.items.saves).toHaveLength(result.status === 201 ? 1 : 0);
});

test.each([
  ['writer', 'noDelivery=true', 403],
  ['admin', 'dryrun=true', 422],
  ['admin', 'source=unknown', 422],
  ['tenant', 'source=erp', 422],
  ['admin', 'source=erp&exported=true', 422],
])('%s saves nothing with %s', async (key, query, status) => {
  expect(await send(key, query, { content: 1 })).toMatchObject({ status });
  expect(service.items.saves).toEqual([]);
});

test('an API key that may not read learns no names of subscriptions', async () => {
  expect(await send('filler', 'source=erp&dryRun=true', { content: 1 })).toEqual({ status: 201 });
});

test.each([
  [{ path: '/a/%2e%2e/b' }, '/request/path'],
  [{ path: '/a?b' }, '/request/path'],
  [{ query: 'a=1 HTTP/1.1' }, '/request/query'],
  [{ method: 'DELETE' }, '/request/method'],
  [{ headers: { 'x-a': '1\r\nx-b: 2' } }, '/request/headers/x-a'],
  [{ headers: { 'transfer-encoding': 'chunked' } }, '/request/headers/transfer-encoding'],
  [{ headers: { 'x-a': 'a'.repeat(40_000) } }, '/request/headers'],
  [{ spelling: ['X-A: 1'] }, '/request/spelling/0'],
  [{ body: undefined, bodyBase64: 'not base64' }, '/request/bodyBase64'],
  [{ body: undefined }, '/request'],
])('no push can get a request that no sender could have sent: %#', async (changes, pointer) => {
  const line = { ...LINE, request: { ...REQUEST, ...changes } };
  expect(await send('admin', 'exported=true', line)).toMatchObject({ status: 422, errors: [{ pointer }] });
});

test('a body that Redis would not take is rejected', async () => {
  const request = { ...REQUEST, body: `1${'a'.repeat(16_777_216)}` };
  expect(await send('admin', 'exported=true', { ...LINE, request })).toMatchObject({
    status: 422,
    errors: [{ pointer: '/request' }],
  });
  expect(service.items.saves).toEqual([]);
});

const withContent = (content: string) => send('admin', 'exported=true', { ...LINE, source: 'later', content });

test('a content is rejected if Redis would not take it compressed', async () => {
  const errors = [{ pointer: '/content' }];
  expect(await withContent(randomBytes(17_000_000).toString('base64'))).toMatchObject({ status: 422, errors });
  expect(await withContent('€'.repeat(6_000_000))).toMatchObject({ status: 201 });
});

test.each([
  [1, 0, 201],
  [20_000, 0, 422],
  [16_000, 15_000_000, 422],
])('a body with %i withheld secrets and %i other bytes gets %i', async (marks, others, status) => {
  const body = `1${'(withheld)'.repeat(marks)}${'a'.repeat(others)}`;
  const request = { ...REQUEST, body, withheld: ['body:secret'], proof: { way: nameOf({ kind: 'client-state' }) } };
  expect(await send('admin', 'exported=true', { ...LINE, source: 'graph', request })).toMatchObject({ status });
});

test('an item without a request, whose push has its headers, can have none of the connection', async () => {
  const line = { ...LINE, headers: { 'transfer-encoding': 'chunked' }, request: null };
  const errors = [{ pointer: '/headers/transfer-encoding' }];
  expect(await send('admin', 'exported=true', line)).toMatchObject({ status: 422, errors });
});

test('an event without a stored request is compared within its source', async () => {
  const [posted, event] = ['shop', 'erp'].map((source) => ({ ...LINE, source, request: null })) as [object, object];
  expect(await send('admin', 'exported=true', posted)).toMatchObject({ status: 201 });
  for (const status of [201, 409])
    for (const query of ['exported=true&dryRun=true', 'exported=true'])
      expect(await send('admin', query, event), query).toMatchObject({ status });
  expect(await send('admin', 'exported=true', { ...posted, source: 'admin' })).toMatchObject({ status: 409 });
});

test('a content that was edited is not replaced by its former text', async () => {
  const line = { ...LINE, content: { name: '' }, contentText: '{\n"name": "Ann"}' };
  expect(await send('admin', 'exported=true', line)).toMatchObject({ errors: [{ pointer: '/contentText' }] });
});

test.each([
  ['admin', 'all=true', { items: [{ space: null }, { space: 'north' }], lacksSpaces: false }],
  ['admin', 'source=till', { items: [], lacksSpaces: true }],
  ['shop', 'all=true', { status: 403 }],
  ['shop', 'requests=true', { items: [{ source: 'erp' }], lacksSpaces: true }],
  ['shop', 'source=till', { items: [], lacksSpaces: false }],
  ['tenant', 'all=true', { status: 403 }],
  ['tenant', 'requests=true', { items: [{ source: 'till' }], lacksSpaces: false }],
])('%s exports with %s: %j', async (authorization, query, page) => {
  for (const source of ['erp', 'till']) await service.post('1', {}, `/v1/sources/${source}`);
  expect((await service.get(`/v1/items/export?${query}`, { authorization })).json()).toMatchObject(page);
});
