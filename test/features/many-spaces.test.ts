// One subscription for the items of many spaces: what it delivers, and who may use it.
import { createHmac, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Item } from '../../client/index.ts';
import { ALL_SCOPES, SCOPES } from '../../src/features/auth/key-file.ts';
import type { Endpoint } from '../../src/features/push-request/read-endpoints.ts';
import { historyService } from '../support/history-service.ts';
import { startInProcess } from '../support/items-in-process.ts';
import { keyFileOf, keyOf } from '../support/key-file.ts';
import { endpointsIn, PUSH_KEY, SECRET, startEndpoint, startWorker } from '../support/push.ts';

const KEYS = {
  admin: { scopes: ALL_SCOPES },
  operator: { scopes: SCOPES },
  worker: { scopes: ['items:read', 'items:deliver', 'subscriptions:manage'], subscriptions: ['guarded'] },
  acme: { scopes: SCOPES, space: 'acme' },
  bolt: { scopes: SCOPES, space: 'bolt' },
  cork: { scopes: SCOPES, space: 'cork' },
  claiming: { scopes: SCOPES, space: 'acme', subscriptions: ['guarded'] },
  namesake: { scopes: SCOPES, space: 'bolt', client: 'github' },
};
type Who = keyof typeof KEYS;

const SENDER_SECRET = 'a secret that only GitHub and acme have';
const sources = { github: { space: 'acme', verify: { scheme: 'github', secretFile: 'github.secret' } } };
const signatureOf = (body: string): string =>
  `sha256=${createHmac('sha256', SENDER_SECRET).update(body).digest('hex')}`;
const files = { 'github.secret': SENDER_SECRET, 'a.secret': SECRET };
const forTest = (name: string) => ({ spaces: 'all', from: 'beginning', where: { '/test': name } });
const pushTo = (url: string, more = {}) => ({ url, secretFile: 'a.secret', allow: ['127.0.0.1'], ...more });
const UNCALLED = 'http://127.0.0.1/hooks';

const { url, send } = await historyService({
  sources,
  subscriptions: {
    notices: { space: '_service' },
    everything: { spaces: 'all', from: 'beginning' },
    signed: { ...forTest('signed'), push: pushTo(UNCALLED, { as: 'original' }) },
    pushed: { ...forTest('pushed'), push: pushTo(UNCALLED) },
  },
  files: { ...files, keys: keyFileOf(KEYS), 'setup.key': randomBytes(32).toString('base64url') },
  settings: (folder) => ({ API_KEYS_FILE: join(folder, 'keys'), SETUP_KEY_FILE: join(folder, 'setup.key'), PUSH_KEY }),
});

async function ask(who: Who, method: string, path: string, body?: object) {
  const headers = { authorization: `Bearer ${keyOf(who)}`, ...(body && { 'content-type': 'application/json' }) };
  const response = await fetch(`${url}/v1/${path}`, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  const text = await response.text();
  return { status: response.status, text, body: text === '' ? null : JSON.parse(text) };
}
const read = async (path: string, who: Who = 'admin') => (await ask(who, 'GET', path)).body;
const save = async (who: Who, content: object): Promise<string> =>
  (await ask(who, 'POST', 'items', { content })).body.id;
const act = async (path: string, body: object) => (await ask('admin', 'POST', `subscriptions/${path}`, body)).body;
const pull = async (name: string): Promise<{ receipt: string; item: Item; freshness?: string }[]> =>
  (await act(`${name}/pull`, { max: 100, leaseSeconds: 600 })).deliveries;
const put = (name: string, entry: object) => ask('admin', 'PUT', `setup/subscriptions/${name}`, entry);
async function create(name: string, more = {}): Promise<void> {
  const { status, text } = await put(name, { ...forTest(name), ...more });
  expect(status, text).toBe(201);
}
const spacesIn = (all: readonly { item: Item }[]) => all.map(({ item }) => String(item.space)).toSorted();

test('"all" takes every space but that of the service, and each item names its own', async () => {
  for (const who of ['acme', 'bolt', 'operator'] as const) await save(who, { ean: 1 });
  expect(await ask('admin', 'POST', 'notices/test', {})).toMatchObject({ status: 201 });
  const pulled = await pull('everything');
  expect(pulled.map(({ item }) => `${item.space} ${item.source}`).toSorted()).toEqual([
    'acme acme',
    'bolt bolt',
    'null operator',
  ]);
  expect(await read('subscriptions/everything/matches')).toMatchObject({ matching: 3 });
  await act('everything/settle', { done: pulled.map(({ receipt }) => receipt) });
  await expect
    .poll(() => read('subscriptions/everything'))
    .toMatchObject({ done: 3, setup: { spaces: 'all' }, warnings: [], lastHour: { delivered: 3 } });
});

test('named spaces and sources narrow it, and the list can change', async () => {
  await create('named', { spaces: ['acme', 'bolt'], sources: ['acme', 'cork'] });
  for (const who of ['acme', 'bolt', 'cork', 'operator'] as const) await save(who, { test: 'named' });
  expect(spacesIn(await pull('named'))).toEqual(['acme']);
  expect((await read('subscriptions/named')).warnings.filter((one: string) => one.startsWith('sources'))).toEqual([
    'sources: there is no webhook source or API client named "cork" in these spaces',
  ]);
  const wider = { ...forTest('named'), spaces: ['acme', 'bolt', 'cork', 'crok'], sources: ['acme', 'cork'] };
  expect((await put('named', wider)).body.warnings).toEqual([
    expect.stringContaining('becomes wider'),
    'In spaces: no webhook source or API client is in the space "crok".',
  ]);
  await save('cork', { test: 'named', n: 2 });
  expect(spacesIn(await pull('named'))).toEqual(['cork']);
  expect(await put('named', { space: 'acme' })).toMatchObject({
    status: 422,
    text: expect.stringContaining('cannot change'),
  });
});

test.each([[[]], [['_service']], [['*']], ['acme'], [['all', 7]]])('"spaces": %j is rejected', async (spaces) => {
  expect(await put('wrong', { spaces })).toMatchObject({ status: 422, text: expect.stringContaining('spaces') });
});

test('a subscription has either a space or spaces', async () => {
  expect((await put('wrong', { space: 'acme', spaces: 'all' })).text).toContain('cannot be combined');
});

const offer = (who: Who, v: number) => save(who, { test: 'ordered', sku: 'A', v });

test('equal order keys and objects of two spaces have nothing to do with each other', async () => {
  // oxlint-disable-next-line unicorn/no-thenable -- a field of the subscriptions file
  await create('ordered', { orderKey: '/sku', outdated: { version: '/v', then: 'skip' } });
  const ids = [await offer('acme', 9), await offer('bolt', 1), await offer('acme', 8), await offer('bolt', 2)];
  const first = await pull('ordered');
  expect(first.map(({ item }) => item.id).toSorted()).toEqual(ids.slice(0, 2).toSorted());
  await act('ordered/settle', { done: first.map(({ receipt }) => receipt) });
  expect(await pull('ordered')).toMatchObject([{ item: { id: ids[3] }, freshness: 'newest' }]);
  expect(await read('subscriptions/ordered')).toMatchObject({ outdated: { skipped: 1 } });
});

test('items of any space are listed, parked, dropped, resent, replayed and erased', async () => {
  await create('acted');
  const [ofAcme, ofBolt] = [await save('acme', { test: 'acted' }), await save('bolt', { test: 'acted' })];
  await act('acted/settle', { park: (await pull('acted')).map(({ receipt }) => ({ receipt, error: 'no' })) });
  expect(spacesIn((await read('subscriptions/acted/parked')).parked)).toEqual(['acme', 'bolt']);
  const listing = startInProcess(url, ['parked', 'acted'], undefined, { ITEMS_API_KEY: keyOf('admin') });
  expect(await listing.ended).toBe(0);
  expect(listing.written.stdout).toContain(`${ofBolt}  space bolt  `);
  expect((await read('events?subscription=acted&state=parked&source=bolt')).events).toMatchObject([
    { id: ofBolt, space: 'bolt' },
  ]);
  expect((await read(`items/${ofBolt}/timeline?space=bolt`)).deliveries).toContainEqual(
    expect.objectContaining({ subscription: 'acted', state: 'parked', actions: ['resend', 'drop'] }),
  );
  expect((await act('acted/drop', { ids: [ofBolt] })).results).toMatchObject([{ outcome: 'dropped' }]);
  expect(await act('acted/resend', { ids: [ofAcme, ofBolt] })).toMatchObject({ resent: 2 });
  await act('acted/settle', { done: (await pull('acted')).map(({ receipt }) => receipt) });
  const until = new Date(Date.now() + 60_000).toISOString();
  expect(await act('acted/seek', { to: 'beginning', until })).toMatchObject({ replayed: 2 });
  expect((await ask('acme', 'DELETE', `items/${ofAcme}`)).status).toBe(204);
  expect(spacesIn(await pull('acted'))).toEqual(['bolt']);
});

test('only an admin, and a key without a space that names it, learn of it', async () => {
  await create('guarded');
  const ids = { acme: await save('acme', { test: 'guarded' }), operator: await save('operator', { test: 'guarded' }) };
  const { deliveries } = (await ask('worker', 'POST', 'subscriptions/guarded/pull', { max: 9 })).body;
  expect(spacesIn(deliveries)).toEqual(['acme', 'null']);
  const park = deliveries.map(({ receipt }: { receipt: string }) => ({ receipt, error: 'bolt is cheaper' }));
  await ask('worker', 'POST', 'subscriptions/guarded/settle', { park });
  const search = async (who: Who) =>
    (await ask(who, 'POST', 'events/search', { text: 'cheaper', in: 'history' })).body.events;
  await expect
    .poll(() => read(`items/${ids.operator}/timeline`))
    .toMatchObject({ entries: { 1: { result: 'parked' } } });
  expect(await search('admin')).toHaveLength(1);

  for (const who of ['operator', 'acme', 'claiming'] as const) {
    expect((await ask(who, 'POST', 'subscriptions/guarded/pull', {})).status).toBe(404);
    expect((await ask(who, 'GET', 'subscriptions/guarded/parked')).status).toBe(404);
    expect((await ask(who, 'GET', 'subscriptions')).text).not.toContain('guarded');
    const id = who === 'operator' ? ids.operator : ids.acme;
    expect(await read(`items/${id}/timeline`, who)).toMatchObject({ deliveries: [], entries: [{ kind: 'received' }] });
    expect(await search(who)).toEqual([]);
  }
  for (const who of ['operator', 'worker', 'acme'] as const)
    expect((await ask(who, 'POST', 'events/matches', { spaces: 'all' })).status).toBe(403);
  expect((await ask('worker', 'GET', 'events?subscription=guarded&state=filtered')).status).toBe(403);
  const tried = await ask('admin', 'POST', 'events/matches', { spaces: ['acme'], where: { '/test': 'guarded' } });
  expect(tried.body.taken).toMatchObject([{ id: ids.acme, space: 'acme' }]);

  expect((await ask('admin', 'DELETE', 'setup/subscriptions/guarded?acceptLoss=true')).status).toBe(200);
  expect(await search('acme')).toEqual([]);
});

function startPush(name: string, push: object) {
  const all = { ...files, 'sources.json': JSON.stringify({ sources }) };
  return startWorker(url, name, endpointsIn({ [name]: { spaces: 'all', push } }, all).get(name) as Endpoint);
}

test('a push names the space in its item, its header and its placeholder', async () => {
  using to = await startEndpoint();
  await using _ = startPush('pushed', pushTo(to.url, { headers: { 'x-partner': 'of {space}.' } }));
  await save('acme', { test: 'pushed' });
  const large = await save('bolt', { test: 'pushed', text: 'x'.repeat(70_000) });
  await save('operator', { test: 'pushed' });
  await expect.poll(() => to.received).toHaveLength(3);
  const named = to.received.map(({ body, headers }) => [
    headers['x-partner'],
    headers['item-integration-space'],
    JSON.parse(String(body)).space,
  ]);
  expect(named.toSorted((a, b) => a[0].localeCompare(b[0]))).toEqual([
    ['of .', undefined, null],
    ['of acme.', 'acme', 'acme'],
    ['of bolt.', 'bolt', 'bolt'],
  ]);
  await expect
    .poll(async () => (await read(`subscriptions/pushed/requests/${large}`)).request?.body)
    .toBe(String(to.received.find(({ body }) => body.includes(large))?.body));
});

test('no sender chooses the space of a push, or gets the signature of a source in another space', async () => {
  using to = await startEndpoint();
  await using _ = startPush('signed', pushTo(to.url, { as: 'original' }));
  const body = '{"test":"signed"}';
  const headers = { 'x-hub-signature-256': signatureOf(body), 'x-github-delivery': '1' };
  await send({ source: 'github', headers: { ...headers, item_integration_space: 'bolt' }, body });
  await expect.poll(() => to.received).toHaveLength(1);
  await save('namesake', { test: 'signed' });
  await expect.poll(() => to.received).toHaveLength(2);
  const [real, posted] = to.received.map((one) => one.headers);
  expect(real).toMatchObject({ 'item-integration-space': 'acme', 'x-hub-signature-256': signatureOf(body) });
  expect(real).not.toHaveProperty('item_integration_space');
  expect(posted).toHaveProperty('item-integration-space', 'bolt');
  expect(posted).not.toHaveProperty('x-hub-signature-256');
});
