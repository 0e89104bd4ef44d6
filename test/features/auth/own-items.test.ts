// A partner with a default API key sees only what it has saved, on every route of the OpenAPI document.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runKeyCommand } from '../../../src/operator/keys/key-command.ts';
import { ALL_SCOPES } from '../../../src/features/auth/key-file.ts';
import { assertContract } from '../../support/contract.ts';
import { EventStream } from '../../support/event-stream.ts';
import { historyService } from '../../support/history-service.ts';

type Operations = Record<string, Record<string, { readonly security?: unknown }>>;
const { paths } = JSON.parse(readFileSync(new URL('../../../docs/openapi.json', import.meta.url), 'utf8')) as {
  paths: Operations;
};
const CLIENTS = {
  acme: [],
  bolt: [],
  admin: ['--scopes', ALL_SCOPES.join()],
  writer: ['--scopes', 'items:write'],
  eraser: ['--scopes', 'items:write,items:read-own,items:delete'],
};
type Client = keyof typeof CLIENTS;
type Body = { id: string; item: { id: string }; items: { id: string }[]; events: { id: string }[]; nextCursor: string };

async function partners() {
  const keys = new Map<string, string>();
  const { url, service } = await historyService({
    sources: { orders: { dedupKey: 'body:/order' }, reserved: { clients: ['acme'] } },
    subscriptions: { billing: { from: 'beginning' } },
    settings(folder) {
      const env = { API_KEYS_FILE: join(folder, 'api-keys.json') };
      for (const [client, options] of Object.entries(CLIENTS)) {
        const { text } = runKeyCommand(['create', '--client', client, ...options], new Date(), { cwd: folder, env });
        keys.set(client, text.split('\n')[0] ?? '');
      }
      return env;
    },
  });
  const headersOf = (client: Client) => ({ authorization: `Bearer ${keys.get(client)}` });
  async function ask(client: Client, route: string, sent?: object | string, type = 'application/json') {
    const [method = '', path = ''] = route.split(' ');
    const body = typeof sent === 'object' ? JSON.stringify(sent) : sent;
    const headers = { ...headersOf(client), ...(body !== undefined && { 'content-type': type }) };
    const response = await fetch(url + path, { method, headers, body: body ?? null });
    const [status, text, all] = [response.status, await response.text(), Object.fromEntries(response.headers)];
    assertContract({ method, url: path, sent: undefined, status, headers: all, body: text });
    return { status, text, whole: `${JSON.stringify(all)}\n${text}`, json: () => JSON.parse(text) as Body };
  }
  const save = async (client: Client, item: object, path = '/v1/items') => {
    const response = await ask(client, `POST ${path}`, item);
    expect(response.status, response.text).toBe(201);
    return response.json().id;
  };
  return { url, service, headersOf, ask, save };
}

/** The routes that answer such a key, with their status for the ids and names of others. A new route must reject it, or get a line here. */
const ANSWERED: Readonly<Record<string, number>> = {
  'POST /v1/items': 409,
  'POST /v1/items/batch': 200,
  'POST /v1/items/batch/import': 200,
  'GET /v1/items': 200,
  'GET /v1/items/export': 200,
  'POST /v1/items/lookup': 404,
  'POST /v1/items/search': 200,
  'GET /v1/items/{id}': 404,
  'GET /v1/items/{id}/original': 404,
  'GET /v1/items/{id}/request': 404,
  'GET /v1/items/{id}/deliveries': 404,
  'GET /v1/items/{id}/timeline': 404,
  'GET /v1/objects': 200,
  'GET /v1/objects/newest': 422,
  'GET /v1/objects/history': 422,
  'GET /v1/events': 200,
  'GET /v1/events/{id}': 404,
  'POST /v1/events/search': 200,
  'GET /v1/sources': 200,
  'GET /v1/sources/{source}': 200,
  'POST /v1/sources/{source}': 200,
  'PUT /v1/sources/{source}': 200,
  'PATCH /v1/sources/{source}': 200,
  'GET /v1/subscriptions': 200,
  'GET /v1/traffic': 200,
  'GET /v1/clients': 200,
  'GET /v1/clients/{client}/rejections': 404,
  'GET /v1/clients/{client}/traffic': 404,
  'GET /v1/access': 200,
  'GET /item': 200,
  'POST /item': 404,
  'GET /item/{id}': 404,
};

test('no route tells a partner anything of another one, and each shows it its own items', async () => {
  const { url, service, headersOf, ask, save } = await partners();
  const common = { content: { sku: 'A-1' } };
  const others = [
    await save('acme', { content: { price: 'secret', sku: 'A-1' }, dedupKey: 'secret-key' }),
    await save('acme', common),
    await save('acme', { content: 'secret', versionOf: 'A-1' }),
    await save('acme', { order: 1, sku: 'A-1', note: 'secret' }, '/v1/sources/orders'),
  ];
  const own = [
    await save('bolt', { content: { sku: 'B-1' }, dedupKey: 'own-key' }),
    await save('bolt', { order: 2, sku: 'B-2' }, '/v1/sources/orders'),
  ];
  const [ownItem = '', ownEvent = ''] = own;
  await ask('acme', 'POST /v1/sources/orders', { order: 2, note: 'secret' });
  await service.until(async () => {
    const seen = await Promise.all(
      [`GET /v1/items/${ownEvent}/timeline`, 'GET /v1/clients/acme/traffic'].map((route) => ask('admin', route)),
    );
    return /secret[^]*"saved":[1-9]/.test(seen.map(({ text }) => text).join());
  }, 'the history was not written');
  const times = others.map((id) => new Date(Number(id.split('-')[0])).toISOString());
  const leak = new RegExp(['secret', 'acme', 'billing', ...others, ...times].join('|'));

  const bodies: Readonly<Record<string, readonly [object | string, string?]>> = {
    '/v1/items/batch': [{ items: [common] }],
    '/v1/items/batch/import': [JSON.stringify(common), 'application/x-ndjson'],
    '/v1/items/search': [{ text: '{"sku":"A-1"}' }],
    '/v1/events/search': [{ text: 'sku' }],
    '/v1/sources/{source}': [{ order: 1 }],
    '/item': ['text=secret-key', 'application/x-www-form-urlencoded'],
  };
  for (const [path, operations] of Object.entries(paths)) {
    for (const [verb, { security }] of Object.entries(operations)) {
      if (security === undefined || path === '/v1/items/feed') continue;
      const method = verb.toUpperCase();
      const [body, type] = method === 'GET' || method === 'DELETE' ? [] : (bodies[path] ?? [common]);
      for (const id of path.includes('{id}') ? others : ['']) {
        const names: Record<string, string> = { id, source: 'orders', client: 'acme', name: 'billing' };
        const route = `${method} ${path.replaceAll(/\{(\w+)\}/g, (_, name: string) => names[name] ?? 'x')}`;
        const { status, whole } = await ask('bolt', route, body, type);
        expect(status, route).toBe(ANSWERED[`${method} ${path}`] ?? 403);
        // A problem repeats the path.
        expect(whole.replaceAll(/"instance":"[^"]*"/g, ''), route).not.toMatch(leak);
      }
    }
  }
  for (const path of ['', '/newest', '/history'])
    expect((await ask('bolt', `GET /v1/objects${path}?source=acme${path && '&versionOf=A-1'}`)).text).not.toMatch(leak);
  for (const id of [...others, 'A-1']) {
    for (const route of ['POST /v1/events/search', 'POST /v1/items/search'])
      expect((await ask('bolt', route, { text: id })).text).not.toMatch(leak);
  }
  const dryRun = await ask('bolt', 'POST /v1/items/batch/import?dryRun=true', ...bodies['/v1/items/batch/import']!);
  expect(dryRun.text).not.toMatch(leak);
  expect((await ask('bolt', 'POST /v1/items/batch', { items: [common] })).json()).toMatchObject({
    results: [{ status: 409, item: { ...common, id: '0-0-0', source: '*' } }],
  });
  expect((await ask('bolt', 'POST /v1/events/search', { text: 'secret', in: 'history' })).status).toBe(403);
  expect((await ask('bolt', 'GET /v1/events?repeat=differs')).json().events).toEqual([]);

  for (const id of own) {
    const parts = ['', '/original', '/request', '/deliveries', '/timeline'].map((part) => `/v1/items/${id}${part}`);
    for (const path of [...parts, `/v1/events/${id}`, `/item/${id}`]) {
      const { status, text } = await ask('bolt', `GET ${path}`);
      expect([path, status]).toEqual([path, 200]);
      expect(text).not.toMatch(/secret|acme|billing|"hasDifferingRepeat":true/);
    }
  }
  const idsAt = async (route: string, body?: object) => {
    const found = (await ask('bolt', route, body)).json();
    return (route.includes('/events') ? found.events : found.items).map(({ id }) => id).toSorted();
  };
  for (const path of ['/v1/items', '/v1/items?order=desc', '/v1/items/export?requests=true', '/v1/events'])
    expect(await idsAt(`GET ${path}`), path).toEqual(own.toSorted());
  expect(await idsAt('POST /v1/events/search', { text: 'sku' })).toEqual(own.toSorted());
  for (const route of ['POST /v1/items/lookup', 'POST /v1/items'])
    expect((await ask('bolt', route, { content: 0, dedupKey: 'own-key' })).json().item.id).toBe(ownItem);

  // A plain cursor has the times of the items that it has passed.
  const { nextCursor } = (await ask('bolt', 'GET /v1/items?limit=1')).json();
  expect((await ask('admin', `GET /v1/items?cursor=${nextCursor}`)).status).toBe(422);
  expect(await idsAt(`GET /v1/items?cursor=${nextCursor}`)).toEqual([ownEvent]);

  await using feed = await EventStream.open(`${url}/v1/items/feed`, headersOf('bolt'));
  const followed: string[] = [];
  const follow = async (count: number): Promise<void> => {
    while (followed.length < count) {
      const { data } = (await feed.next())!;
      if (data !== undefined) followed.push((JSON.parse(data) as Body).id);
    }
  };
  await follow(2);
  await save('acme', { content: 'later' });
  const last = await save('bolt', { content: 'last' });
  await follow(3);
  expect(followed.toSorted()).toEqual([...own, last].toSorted());

  // Other API keys keep their rights.
  expect((await ask('admin', 'GET /v1/items')).json().items).toHaveLength(8);
  const written = await save('writer', { content: 'written' });
  expect((await ask('writer', `GET /v1/items/${written}`)).status).toBe(403);
  expect((await ask('writer', 'POST /v1/items', common)).json().item.id).toBe(others[1]);
  for (const part of ['/timeline', '']) {
    expect((await ask('eraser', `DELETE /v1/items/${written}${part}`)).status).toBe(404);
    expect((await ask('eraser', `DELETE /v1/items/${await save('eraser', { content: part })}${part}`)).status).toBe(
      204,
    );
  }
  const erasable = await save('eraser', { content: 'erasable' });
  const both = await ask('eraser', 'POST /v1/items/erase', { ids: [written, erasable] });
  expect(both.json()).toEqual({ erased: [erasable], absent: [written] });
  expect((await ask('eraser', 'DELETE /v1/clients/acme/history')).status).toBe(403);
});

test('an event names the client that posted it, also in an export, and a source can name those that may', async () => {
  const { ask, save } = await partners();
  const refused = await ask('bolt', 'POST /v1/sources/reserved', { order: 1 });
  expect([refused.status, refused.text]).toEqual([403, expect.stringContaining('the client bolt is not in')]);
  const id = await save('acme', { order: 1 }, '/v1/sources/reserved');
  for (const path of [`/v1/items/${id}`, `/v1/events/${id}`])
    expect((await ask('admin', `GET ${path}`)).json()).toMatchObject({ source: 'reserved', postedBy: 'acme' });

  const [line] = (await ask('admin', 'GET /v1/items/export?requests=true')).json().items;
  await ask('admin', `DELETE /v1/items/${id}`);
  const importing = (client: Client, query: string, sent: unknown) =>
    ask(client, `POST /v1/items/batch/import?${query}`, JSON.stringify(sent), 'application/x-ndjson');
  expect((await importing('eraser', 'exported=true', line)).text).toContain('the client eraser is not in');
  expect((await importing('eraser', 'source=reserved', { content: 1 })).status).toBe(403);
  await importing('admin', 'exported=true', line);
  expect((await ask('acme', 'GET /v1/items')).json().items).toMatchObject([{ postedBy: 'acme' }]);

  // Nobody but the operator names another client.
  await importing('eraser', 'exported=true', { ...line, source: 'orders' });
  await importing('eraser', 'source=orders', { content: { order: 2 } });
  const { items } = (await ask('admin', 'GET /v1/items?source=orders')).json();
  expect(items).toMatchObject([{ postedBy: 'eraser' }, { postedBy: 'eraser' }]);
});
