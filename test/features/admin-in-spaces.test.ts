// An admin acts in any space with `?space=`, the client's option and `--space`.
import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { ALL_SCOPES } from '../../src/features/auth/key-file.ts';
import { historyService } from '../support/history-service.ts';

const KEYS = {
  admin: { scopes: ALL_SCOPES },
  former: { scopes: ['setup', 'items:read', 'items:write', 'items:delete', 'items:deliver', 'subscriptions:manage'] },
  viewer: { scopes: ['setup', 'items:read'] },
  configurer: { scopes: ['setup', 'items:read-own'] },
  operator: { scopes: ALL_SCOPES.filter((scope) => scope !== 'setup') },
  shop: { scopes: ['items:read', 'items:write'], space: 'acme' },
  namesake: { scopes: ['items:write'], space: 'globex', client: 'admin' },
};
type Name = keyof typeof KEYS;
const keyOf = (name: string): string => `items_${name.padEnd(12, '0')}_${'k'.repeat(43)}`;
const keys = Object.entries(KEYS).map(([client, rights]) => ({
  id: client.padEnd(12, '0'),
  client,
  sha256: hash('sha256', keyOf(client)),
  createdAt: '2026-01-01T00:00:00Z',
  expiresAt: null,
  ...rights,
}));
const { url, folder, audited, send } = await historyService({
  sources: { hooks: { verify: 'none', space: 'initech' } },
  subscriptions: { theirs: { from: 'beginning', space: 'acme' } },
  files: { keys: JSON.stringify({ version: 1, keys }) },
  settings: (at) => ({ API_KEYS_FILE: join(at, 'keys') }),
});
const as = (name: Name, space?: string) => new ItemsClient({ baseUrl: url, apiKey: keyOf(name), space });

async function ask(name: Name, path: string, body?: object, more = {}) {
  const headers = { authorization: `Bearer ${keyOf(name)}`, 'content-type': 'application/json', ...more };
  const response = await fetch(url + path, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) });
  const json = (await response.json()) as Record<string, unknown> & { id: string };
  return { status: response.status, headers: response.headers, json };
}

const items = (...args: string[]) => itemsAs('admin', ...args);
const itemsAs = (name: Name, ...args: string[]) =>
  new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
    const env = { ITEMS_URL: url, ITEMS_API_KEY: keyOf(name) };
    execFile(process.execPath, ['client/cli/main.ts', ...args], { env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    );
  });

test('an admin reads, pulls and erases the item of a partner only when it names the space', async () => {
  const { id } = (await ask('shop', '/v1/items', { content: 'offer' })).json;
  expect(await as('admin').get(id)).toBeNull();
  expect(await as('admin', 'globex').get(id)).toBeNull();
  expect(await as('viewer', 'acme').get(id)).toMatchObject({ content: 'offer', source: 'shop' });
  const pulled = await ask('admin', '/v1/subscriptions/theirs/pull?space=acme', { waitSeconds: 5 });
  expect(pulled.json).toMatchObject({ deliveries: [{ item: { id } }] });
  await expect(as('viewer', 'acme').delete(id)).rejects.toMatchObject({ status: 403 });
  expect(await as('admin', 'acme').delete(id)).toBe(true);
  await expect
    .poll(audited)
    .toContainEqual(expect.objectContaining({ event: 'erase', client: 'admin', space: 'acme' }));
});

test('an admin API key of 1.3.1 erases nothing in another space, as before the update', async () => {
  const { id } = (await ask('shop', '/v1/items', { content: 'kept offer' })).json;
  const headers = { authorization: `Bearer ${keyOf('former')}` };
  for (const path of [`items/${id}`, `items/${id}/timeline`, 'clients/shop/history', 'sources/hooks/kept']) {
    const space = path.startsWith('sources') ? 'initech' : 'acme';
    expect
      .soft((await fetch(`${url}/v1/${path}?space=${space}`, { method: 'DELETE', headers })).status, path)
      .toBe(403);
  }
  expect(await ask('former', '/v1/items/erase?space=acme', { ids: [id] })).toMatchObject({
    status: 403,
    json: { detail: expect.stringContaining('spaces:delete') as string },
  });
  expect(await as('former', 'acme').get(id)).toMatchObject({ content: 'kept offer' });

  const access = await Promise.all(
    [as('former', 'acme'), as('former'), as('admin', 'acme')].map((one) => one.access()),
  );
  expect(access.map(({ may }) => may.erase)).toEqual([false, true, true]);
  expect(await as('former').delete((await as('former').save('its own')).item.id)).toBe(true);
  expect(await as('admin', 'acme').delete(id)).toBe(true);
});

test('a save of an admin belongs to the space, also with its idempotency key, and counts for the admin', async () => {
  const save = (query: string, content: string) =>
    ask('admin', `/v1/items${query}`, { content, dedupKey: 'A-1' }, { 'idempotency-key': 'one' });
  const [there, here, again] = [await save('?space=acme', 'a'), await save('', 'b'), await save('?space=acme', 'a')];
  expect([there.status, here.status, again.status]).toEqual([201, 201, 201]);
  expect([here.json.id === there.json.id, again.json.id]).toEqual([false, there.json.id]);
  expect(await as('shop').get(there.json.id)).toMatchObject({ content: 'a', source: 'admin' });
  expect((await ask('admin', there.headers.get('location') ?? '')).json.id).toBe(there.json.id);
  expect((await ask('admin', '/v1/items/search?space=acme', { text: 'A-1' })).json['items']).toHaveLength(1);
  await expect
    .poll(async () => (await as('admin').clients()).clients.find(({ name }) => name === 'admin')?.lastHour.saved)
    .toBe(2);
});

test('the link to the next page stays in the space', async () => {
  await as('shop').saveBatch(['first', 'second']);
  const { headers } = await ask('admin', '/v1/items?space=acme&limit=1&order=desc&source=shop');
  const next = await ask('admin', /<(.*)>/.exec(headers.get('link') ?? '')?.[1] ?? '');
  expect(next.json).toMatchObject({ items: [{ source: 'shop' }] });
});

test.each(['shop', 'operator', 'configurer'] as const)('%s gets one response for all other spaces', async (name) => {
  const refusalOf = async (space: string) => {
    const { status, json } = await ask(name, `/v1/items?space=${space}`);
    return [status, json['detail']];
  };
  expect(await refusalOf('globex')).toEqual([403, expect.stringContaining('setup and items:read')]);
  expect(await refusalOf('nowhere')).toEqual(await refusalOf('globex'));
  expect((await as(name).access()).spaces).toBeNull();
  expect((await as(name).clients()).clients.filter((client) => client.name.includes('/'))).toEqual([]);
});

test('an API key may name its own space', async () => {
  expect(await as('shop', 'acme').save('own')).toMatchObject({ item: { source: 'shop' } });
});

test.each([
  ['/v1/items?space=amce', 'is not that of any API key'],
  ['/v1/items/batch?space=amce', 'is not that of any API key'],
  ['/v1/items?space=globex', 'has its own client or source globex/admin'],
  ['/v1/items?space=', 'must be 1 to 64'],
  ['/v1/items?space=_service', 'must be 1 to 64'],
  ['/v1/items?space=acme&space=initech', 'string'],
])('a save at %s is rejected', async (path, detail) => {
  expect((await ask('admin', path, { content: 'lost' })).json).toMatchObject({
    status: 422,
    errors: [{ parameter: 'space', detail: expect.stringContaining(detail) }],
  });
});

test('what concerns all spaces rejects the parameter, and a webhook keeps it', async () => {
  for (const path of ['/v1/setup?space=acme', '/v1/items/export?all=true&space=acme'])
    expect((await ask('admin', path)).json).toMatchObject({ errors: [{ parameter: 'space' }] });
  const id = await send({ source: 'hooks', headers: {}, body: '{"page":1}' }, '?space=WIKI');
  expect((await ask('admin', `/v1/items/${id}/request?space=initech`)).json).toMatchObject({ query: 'space=WIKI' });
});

test('an admin sees the spaces, and the clients of all until it names one', async () => {
  const namesIn = async (space?: string) => (await as('admin', space).clients()).clients.map(({ name }) => name);
  expect((await as('admin').access()).spaces).toEqual(['acme', 'globex', 'initech']);
  expect(await namesIn()).toEqual(['acme/shop', 'admin', 'former', 'globex/admin', 'operator']);
  expect(await namesIn('acme')).toEqual(['shop']);
  expect((await ask('admin', '/v1/clients/acme%2Fshop/rejections')).status).toBe(200);
  expect((await ask('operator', '/v1/clients/acme%2Fshop/rejections')).status).toBe(404);
});

const namesInTraffic = async (name: Name, space?: string) => {
  const { sources, subscriptions } = await as(name, space).traffic('hour');
  return [...sources, ...subscriptions].map((one) => one.name);
};

test('the traffic of an admin includes all spaces until it names one', async () => {
  expect(await namesInTraffic('admin')).toEqual(['hooks', 'theirs']);
  expect(await namesInTraffic('admin', 'acme')).toEqual(['theirs']);
  expect(await namesInTraffic('operator')).toEqual([]);
});

test('an import with --space is undone only there, and a mistyped space is named', async () => {
  const file = join(folder, 'offers.ndjson');
  writeFileSync(file, '{"content":"imported"}\n');
  expect(await items('import', file, '--space', 'acme')).toMatchObject({ code: 0 });
  expect(await as('shop').save('imported')).toMatchObject({ kind: 'duplicate' });
  const refusal = { code: 2, stderr: expect.stringContaining('with --space acme') };
  expect(await items('undo', file, '--yes')).toMatchObject(refusal);
  expect((await items('undo', file, '--yes', '--space', 'acme')).stderr).toContain('1 items erased');
  expect((await items('export', '--space', 'amce')).stderr).toContain('has the space amce');
});

test("an admin undoes a partner's import with --space, also after trying it without", async () => {
  const file = join(folder, 'partner.ndjson');
  writeFileSync(file, '{"content":"of a partner"}\n');
  expect(await itemsAs('shop', 'import', file)).toMatchObject({ code: 0 });
  expect(await items('undo', file, '--yes')).toMatchObject({ code: 4, stderr: expect.stringContaining('--space') });
  expect(await items('undo', file, '--yes', '--space', 'acme')).toMatchObject({ code: 0, stderr: '1 items erased.\n' });
  expect(await as('shop').save('of a partner')).toMatchObject({ kind: 'saved' });
});

test('without API keys, whoever may change the configuration may name a space', async () => {
  const open = await historyService({ sources: { hooks: { verify: 'none', space: 'acme' } } });
  const id = await open.send({ source: 'hooks', headers: {}, body: '{"page":1}' });
  const statusWith = async (headers = {}) => (await fetch(`${open.url}/v1/items/${id}?space=acme`, { headers })).status;
  expect([await statusWith(), await statusWith({ 'sec-fetch-site': 'cross-site' })]).toEqual([200, 403]);
});
