// Subscriptions over HTTP: workers take and settle items, operators look after what failed.
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { createKey, EMPTY_KEY_FILE, type Scope } from '../../../../src/access/key-file.ts';
import { isPushKey, Keyring, PUSH_CALLER } from '../../../../src/access/keyring.ts';
import { readSubscriptions } from '../../../../src/subscriptions/subscription-file.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { type Headers, sharedTestApp } from '../../../support/test-app.ts';

const FILE = {
  billing: { where: { '/type': 'paid' }, from: 'beginning', retryAfter: ['10s', '1m'], parkAfter: '1h' },
  shop: { from: 'beginning', parkAfter: 3 },
  audit: { sources: ['payments'], from: 'beginning' },
  tenant: { space: 'acme', from: 'beginning' },
  pushed: { push: { url: 'https://a.example/', secretFile: 'a.secret' } },
};
const readFile = (changes = {}) => readSubscriptions(JSON.stringify({ subscriptions: { ...FILE, ...changes } }));
let consumers = readFile();
const deliveries = new MemoryDeliveries();
const PUSH_KEY = 'k'.repeat(32);
let keyring: Keyring | null = null;
const service = await sharedTestApp({
  subscriptions: { pushMark: 'own', consumers: () => consumers, deliveries },
  keys: {
    areRequired: () => keyring !== null,
    callerOf: (header) => (isPushKey(header, PUSH_KEY) ? PUSH_CALLER : (keyring?.callerOf(header, Date.now()) ?? null)),
    isStillValid: (caller) =>
      caller === null || caller === PUSH_CALLER || keyring?.isStillValid(caller, Date.now()) === true,
  },
});
beforeEach(() => {
  deliveries.reset();
  keyring = null;
  consumers = readFile();
});

type Taken = { receipt: string; attempt: number; item: { id: string; content: unknown } };
const post = async (path: string, body: object = {}, headers: Headers = {}) =>
  service.post(JSON.stringify(body), headers, `/v1/subscriptions/${path}`);
async function pull(name: string, body: object = {}, headers: Headers = {}): Promise<Taken[]> {
  const response = await post(`${name}/pull`, body, headers);
  expect(response.statusCode, response.body).toBe(200);
  return response.json<{ deliveries: Taken[] }>().deliveries;
}
/** The only delivery of a pull. */
async function take(name: string, body: object = {}): Promise<Taken> {
  const taken = await pull(name, body);
  expect(taken).toHaveLength(1);
  return taken[0] as Taken;
}
async function settle(name: string, body: object): Promise<string[]> {
  const response = await post(`${name}/settle`, body);
  expect(response.statusCode, response.body).toBe(200);
  return response.json<{ results: { outcome: string }[] }>().results.map(({ outcome }) => outcome);
}
const read = async (path: string, headers?: Headers) =>
  (await service.get(`/v1/${path}`, headers)).json<Record<string, unknown>>();
const remove = async (path: string) =>
  (await service.app.inject({ method: 'DELETE', url: `/v1/subscriptions/${path}` })).statusCode;

const paid = (n: number) => ({ attempt: 1, item: { content: { type: 'paid', n } } });

describe('a worker', () => {
  test('gets an item as it was sent, and acknowledges it with the next pull', async () => {
    deliveries.save('{"n":1.0}');
    const { body, headers } = await post('shop/pull');
    expect(body).toContain('"content":{"n":1.0}');
    expect(headers['cache-control']).toBe('no-store');
    const [receipt] = /(?<="receipt":")[^"]+/.exec(body) ?? [];
    const last = await post('shop/pull', { done: [receipt] });
    expect(last.json()).toEqual({ deliveries: [], leaseSeconds: 30, results: [{ receipt, outcome: 'settled' }] });
    const finished = { state: 'active', done: 1, unread: 0, oldestUnfinishedAt: null };
    expect(await read('subscriptions/shop')).toMatchObject(finished);
  });

  test('gets only items that meet the filter, however many others there are', async () => {
    for (let n = 0; n < 200; n++) deliveries.save(`{"type":"draft","n":${n}}`);
    for (let n = 1; n <= 3; n++) deliveries.save(`{"type":"paid","n":${n}}`);
    expect(await pull('billing', { max: 2 })).toMatchObject([paid(1), paid(2)]);
    expect(await pull('billing', { max: 10 })).toMatchObject([paid(3)]);
    expect(deliveries.takes).toBeLessThan(12);
  });

  test('waits for an item without asking the store again', async () => {
    const waiting = pull('shop', { waitSeconds: 20 });
    await expect.poll(() => deliveries.takes).toBe(1);
    deliveries.save('"late"');
    expect(await waiting).toMatchObject([{ item: { content: 'late' } }]);
    expect(deliveries.takes).toBe(1);
  });

  test('gets an item again after the pause of the subscription or its own', async () => {
    const { id } = deliveries.save('{"type":"paid"}');
    const { receipt } = await take('billing');
    await settle('billing', { retry: [{ receipt, error: 'no database' }] });
    deliveries.nowMs += 9_999;
    expect(await pull('billing')).toEqual([]);
    deliveries.nowMs += 1_002;
    const second = await take('billing');
    expect(await read('subscriptions/billing')).toMatchObject({ lastFailure: { id, error: 'no database' } });
    await settle('billing', { retry: [{ receipt: second.receipt, afterSeconds: 0 }] });
    expect(await pull('billing')).toMatchObject([{ attempt: 3 }]);
  });

  test('that waits gets an item that a changed filter wants, and none of another space', async () => {
    const waiting = [pull('billing', { waitSeconds: 20 }), pull('shop', { waitSeconds: 20 })];
    await expect.poll(() => deliveries.takes).toBe(2);
    consumers = readFile({ billing: { where: { '/type': 'refunded' } }, shop: { space: 'acme' } });
    deliveries.save('{"type":"refunded"}');
    expect(await Promise.all(waiting)).toMatchObject([[{ item: { content: { type: 'refunded' } } }], []]);
  });

  test('can give an item back for later, pause the subscription, and ask for fresh items only', async () => {
    for (const text of ['1', '2']) deliveries.save(text);
    const { receipt } = await take('shop');
    await settle('shop', { release: [{ receipt, afterSeconds: 0.5 }], pauseSeconds: 1.37 });
    deliveries.nowMs += 1_369;
    expect(await pull('shop')).toEqual([]);
    expect(await read('subscriptions/shop')).toMatchObject({ limit: 'pause', pausedUntil: '2027-01-01T00:00:01.370Z' });
    deliveries.nowMs += 1;
    expect(await pull('shop', { max: 2, maxRetries: 0 })).toMatchObject([{ item: { content: 2 } }]);
    expect(await pull('shop')).toMatchObject([{ attempt: 1, redelivered: true }]);
  });

  test('that waits gets a 401 when its key is revoked', async () => {
    const { headers, revoke } = keyWith(['items:deliver']);
    const waiting = post('shop/pull', { waitSeconds: 20 }, headers);
    await expect.poll(() => deliveries.takes).toBe(1);
    revoke();
    expect((await waiting).statusCode).toBe(401);
  });
});

test.each([
  ['of another subscription', 'audit', (receipt: string) => receipt],
  ['with another attempt', 'shop', (receipt: string) => receipt.replace(/\.1_/, '.2_')],
  ['without its signature', 'shop', (receipt: string) => receipt.replace(/_[^_]*$/, '')],
])('a receipt %s is invalid', async (_, name, change) => {
  deliveries.save('1', 'payments');
  const { receipt } = await take(name);
  expect(await settle('shop', { done: [change(receipt)] })).toEqual(['invalid']);
});

describe('an item that fails', () => {
  test('because its workers crash each time is parked, too', async () => {
    deliveries.save('1');
    for (let attempt = 1; attempt <= 3; attempt++) {
      expect(await pull('shop')).toMatchObject([{ attempt }]);
      deliveries.nowMs += 30_000;
    }
    expect(await pull('shop')).toEqual([]);
    const lastFailure = { error: 'no response from a worker in 3 attempts' };
    expect(await read('subscriptions/shop')).toMatchObject({ parked: 1, lastFailure });
  });

  test.each([1, 3])('by killing its workers is parked alone, with parkAfter %i', async (parkAfter) => {
    consumers = readFile({ shop: { from: 'beginning', parkAfter } });
    for (let n = 0; n < 10; n++) deliveries.save(`${n}`);
    for (let round = 0; round < 20; round++) {
      const taken = await pull('shop', { max: 10 });
      if (taken.some(({ item }) => item.content === 4)) deliveries.nowMs += 30_000;
      else await settle('shop', { done: taken.map(({ receipt }) => receipt) });
    }
    expect(await read('subscriptions/shop')).toMatchObject({ done: 9, parked: 1 });
  });

  test('is not parked because nobody pulled for a long time', async () => {
    deliveries.save('{"type":"paid"}');
    await pull('billing');
    deliveries.nowMs += 10 * 86_400_000;
    expect(await pull('billing')).toMatchObject([{ attempt: 2 }]);
  });
});

const outcomeOf = async (id?: string) => (await read(`items/${id}/deliveries`))['deliveries'];

test('an operator sees the outcome of an item, and sends it again, or all that wait', async () => {
  const [draft, done, failed] = ['draft', 'paid', 'paid'].map((type) => deliveries.save(`{"type":"${type}"}`).id);
  const [first, second] = await pull('billing', { max: 2 });
  await settle('billing', { done: [first!.receipt], retry: [{ receipt: second!.receipt }] });
  expect(await outcomeOf(draft)).toMatchObject([{ state: 'finished', outcome: 'filtered' }]);
  expect(await outcomeOf(done)).toMatchObject([{ state: 'finished', outcome: 'done' }]);
  const results = [
    { id: done, outcome: 'resent' },
    { id: draft, outcome: 'not-wanted' },
  ];
  expect((await post('billing/resend', { ids: [done, draft, done] })).json()).toEqual({ resent: 1, results });
  expect((await post('billing/resend', { all: true })).json()).toEqual({ resent: 1 });
  expect((await pull('billing', { max: 3 })).map(({ item }) => item.id)).toEqual([done, failed]);
  expect((await post('billing/resend', { ids: [] })).statusCode).toBe(422);
  expect((await post('billing/resend', { all: true }, keyWith(['items:deliver']).headers)).statusCode).toBe(403);
});

test('the state names estimates, warnings and limits', async () => {
  await Promise.all([pull('billing'), pull('shop'), pull('pushed')]);
  for (let n = 0; n < 11; n++) deliveries.save(`${n}`);
  expect(await read('subscriptions/shop')).toMatchObject({ unread: 11, warnings: [], limit: null });
  expect(await read('subscriptions/billing')).toMatchObject({ unread: 11, estimates: ['unread'] });
  await pull('billing');
  expect(await read('subscriptions/billing')).toMatchObject({ unread: 0, done: 0, filtered: 11, estimates: [] });
  expect(await read('subscriptions/audit')).toMatchObject({ warnings: [expect.stringContaining('"payments"')] });
  expect(await pull('pushed', { max: 100 })).toHaveLength(10);
  expect(await read('subscriptions/pushed')).toMatchObject({ limit: 'concurrency' });
  deliveries.maxWaiting = 1;
  await settle('shop', { park: [{ receipt: (await take('shop')).receipt }] });
  const blocked = { state: 'blocked', limit: 'parked-items', problem: expect.stringContaining('Retry or drop') };
  expect(await read('subscriptions/shop')).toMatchObject(blocked);
});

test('one that is not in the file is paused, and only then can be deleted', async () => {
  await deliveries.create({ name: 'former', from: 'now' });
  expect(await read('subscriptions/former')).toMatchObject({ state: 'paused' });
  expect((await post('former/pull')).statusCode).toBe(404);
  const all = ['audit', 'billing', 'former', 'pushed', 'shop'].map((name) => ({ name }));
  expect(await read('subscriptions')).toMatchObject({ subscriptions: all });
  expect([await remove('shop'), await remove('former'), await remove('former')]).toEqual([409, 204, 404]);
});

const expectState = async (state: string, problem: string | null) =>
  expect(await read('subscriptions/pushed')).toMatchObject({ state, problem });

test('one with a receiver is stopped while no push workers run, or while they report a problem', async () => {
  const url = '/v1/subscriptions/pushed/receiver';
  const report = (problem: string) => service.app.inject({ method: 'PUT', url, payload: { problem } });
  await expectState('stopped', 'No push workers run.');
  await deliveries.create({ name: 'pushed', from: 'now' });
  expect((await report('')).statusCode).toBe(204);
  await expectState('active', null);
  await report('The receiver is down.');
  await expectState('stopped', 'The receiver is down.');
  deliveries.nowMs += 61_000;
  await expectState('stopped', 'No push workers run.');
});

test('past items that meet the filter are counted', async () => {
  for (const content of [{ type: 'paid' }, { type: 'draft' }, { type: 'paid', n: 2 }]) await service.save(content);
  const matches = 'subscriptions/billing/matches';
  expect(await read(matches)).toEqual({ matching: 2, countedUntil: null });
  expect(await read(`${matches}?since=2025-11-21T08:00:00Z`)).toEqual({ matching: 2, countedUntil: null });
  expect(await read(`${matches}?since=2025-11-21T08:00:00.001Z`)).toEqual({ matching: 0, countedUntil: null });
  expect(await read(`${matches}?since=yesterday`)).toMatchObject({ code: 'validation-failed' });
});

const saved = async (body: object) => (await service.post(JSON.stringify(body))).json<{ id: string }>().id;

const found = async (text: string) =>
  (await service.post(JSON.stringify({ text }), {}, '/v1/items/search')).json<{ items: object[] }>().items;

describe('the pages for items of any sender', () => {
  test('find one by its id, its deduplication key, or its content', async () => {
    const keyed = { id: await saved({ content: 'a', dedupKey: 'order 17' }) };
    const json = { id: await saved({ content: { order: 17, total: 1 } }) };
    const text = await saved({ content: 'a line\nand another' });
    expect(await found(keyed.id)).toMatchObject([keyed]);
    expect(await found('order 17')).toMatchObject([keyed]);
    expect(await found('{ "total": 1.0, "order": 17 }')).toMatchObject([json]);
    expect(await found('order 18')).toEqual([]);

    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const search = (searched: string, url = '/item') =>
      service.post(new URLSearchParams({ text: searched }).toString(), headers, url);
    expect((await search('a line\r\nand another')).body).toContain(`/item/${text}`);
    expect((await search('order 18')).statusCode).toBe(404);
    // Other websites can send forms.
    expect((await search('x', '/v1/items')).statusCode).toBe(415);
  });

  test('show all that became of it, without scripts', async () => {
    const id = await saved({ content: '<b>bold</b>' });
    deliveries.repeats.set(id, [{ atMs: 1_763_712_005_000, count: 3, differing: 1 }]);
    deliveries.save('1');
    await deliveries.create({ name: 'shop', from: 'beginning' });
    const { body, headers } = await service.get(`/item/${id}`);
    expect(headers['cache-control']).toBe('no-store');
    expect(headers['content-security-policy']).toContain("default-src 'none'");
    expect(body).toMatch(/repeated it 3 times, last at .*2025-11-21 08:00:05 UTC.* Repeats with another content: 1\./);
    expect(body).toContain('<td>shop<td>unread');
    expect(body).toContain('&lt;b&gt;bold&lt;/b&gt;');
    expect(body).not.toContain('<script');
    expect((await service.get('/item/1-0-0')).statusCode).toBe(404);
  });

  test('show how far each subscription is, and what is parked and why', async () => {
    const { id } = deliveries.save('1');
    const { receipt } = await take('shop');
    await settle('shop', { park: [{ receipt, error: 'no <b>customer</b>' }] });
    const { body } = await service.get('/item');
    expect(body).toMatch(/<td>pushed<td>stopped: No push workers run\./);
    expect(body).toMatch(/<td>shop<td>active<td><td>0<td>0<td>0<td>1<td>0<td>/);
    expect(body).toContain(`<td><a href="/item/${id}">${id}</a><td>no &lt;b&gt;customer&lt;/b&gt;`);
  });

  test('find one by any text in it, also with a space after it', async () => {
    const ids = [await saved({ content: { order: 4711 } }), await saved({ content: '<i>4711', dedupKey: 'evt_1' })];
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const search = async (text: string) =>
      (await service.post(new URLSearchParams({ text }).toString(), headers, '/item')).body;
    const list = await search('4711');
    for (const id of ids) expect(list).toContain(`/item/${id}`);
    expect(list).not.toContain('<i>');
    expect(await search('evt_1 ')).toContain(`<h1>Item ${ids[1]}</h1>`);
  });

  test('lead to every parked item, however many there are', async () => {
    const ids = [];
    for (let order = 0; order < 45; order++) {
      ids.push(deliveries.save(`${order}`).id);
      await settle('shop', { park: [{ receipt: (await take('shop')).receipt, error: 'no currency' }] });
    }
    const listed = [];
    for (let path: string | undefined = '/item'; path !== undefined;) {
      const body: string = (await service.get(path)).body;
      listed.push(...[...body.matchAll(/<tr><td><a href="\/item\/([^"]+)"/g)].map(([, id]) => id));
      path = /href="([^"]+)">Newer ones/.exec(body)?.[1]?.replaceAll('&amp;', '&');
    }
    expect(listed).toEqual(ids);
  });

  test('accept an API key as the password of a browser, which no other route does', async () => {
    const { headers } = keyWith(['items:read']);
    const basic = { authorization: `Basic ${btoa(`any:${headers['authorization']?.slice(7)}`)}` };
    expect((await service.get('/item')).headers['www-authenticate']).toMatch(/^Basic /);
    expect((await service.get('/item', basic)).statusCode).toBe(200);
    expect((await service.get('/item', headers)).statusCode).toBe(200);
    expect((await service.get('/v1/items', basic)).statusCode).toBe(401);
  });
});

test('invalid requests are rejected with the place of each mistake', async () => {
  const response = await post('shop/pull', { max: 0, waitSeconds: 21, done: ['x'.repeat(201)], wait: 1 });
  expect(response.statusCode).toBe(422);
  const { errors } = response.json<{ errors: { pointer: string }[] }>();
  expect(errors.map(({ pointer }) => pointer).toSorted()).toEqual(['/done/0', '/max', '/wait', '/waitSeconds']);
  expect((await post('shop/settle', { retry: ['x'] })).statusCode).toBe(422);
  expect((await post('shop/settle', { done: Array.from({ length: 9_001 }, () => []) })).statusCode).toBe(413);
  expect((await post('shop/pull', {}, { 'content-type': 'text/plain' })).statusCode).toBe(415);
});

/** Makes API keys required, and this the only one. */
function keyWith(
  scopes: readonly Scope[],
  more: { subscriptions?: readonly string[]; space?: string | undefined } = {},
) {
  const created = createKey(EMPTY_KEY_FILE, { client: 'acme', scopes, expiresAt: null, ...more }, new Date());
  keyring = new Keyring(created.file);
  const headers: Headers = { authorization: `Bearer ${created.key}` };
  return { headers, revoke: () => keyring?.replace(EMPTY_KEY_FILE) };
}

describe('with API keys', () => {
  test('a key uses only its own subscriptions', async () => {
    deliveries.save('1');
    const { headers } = keyWith(['items:deliver'], { subscriptions: ['shop'] });
    expect(await pull('shop', {}, headers)).toHaveLength(1);
    expect((await post('audit/pull', {}, headers)).statusCode).toBe(404);
    expect((await service.get('/v1/subscriptions/audit', headers)).statusCode).toBe(404);
    expect(await read('subscriptions', headers)).toMatchObject({ subscriptions: [{ name: 'shop' }] });
    expect((await post('shop/seek', { to: 'now' }, headers)).statusCode).toBe(403);
    expect((await post('shop/pull')).statusCode).toBe(401);
  });

  test('the push workers take the items of every space, and read nothing else', async () => {
    const headers = { authorization: `Bearer ${PUSH_KEY}` };
    const wrong = { authorization: `Bearer ${PUSH_KEY}k` };
    expect(await pull('tenant', {}, headers)).toEqual([]);
    expect((await post('tenant/pull', {}, wrong)).statusCode).toBe(404);
    keyWith(['items:read']);
    expect(await pull('tenant', {}, headers)).toEqual([]);
    expect((await post('tenant/pull', {}, wrong)).statusCode).toBe(401);
    expect((await service.get('/v1/items', headers)).statusCode).toBe(403);
  });

  test('one that is not in the file stays in its space', async () => {
    const { id } = deliveries.save('1', 'acme/shop');
    const former = { name: 'former', space: 'acme', from: 'beginning' } as const;
    const [taken] = await deliveries.take(former, { max: 1, leaseMs: 1_000, waitMs: 0 });
    await deliveries.settle(former, [{ attempt: taken!.attempt, verdict: 'park', reason: 'broken' }]);
    const seenBy = async (space?: string): Promise<string> => {
      const { headers } = keyWith(['items:read', 'subscriptions:manage'], { space });
      const paths = ['subscriptions', 'subscriptions/former/parked', `items/${id}/deliveries`];
      return JSON.stringify(await Promise.all(paths.map((path) => read(path, headers))));
    };
    for (const space of [undefined, 'other']) expect(await seenBy(space)).not.toMatch(/"former"|broken/);
    expect(await seenBy('acme')).toMatch(/"name":"former","state":"paused".*"error":"broken"/);
  });
});

// The last one, because the application stays so.
test('a shutdown ends a waiting pull', async () => {
  const takeNow = deliveries.take.bind(deliveries);
  // Otherwise, it would also end by itself.
  vi.spyOn(deliveries, 'take').mockImplementation((name, options) => takeNow(name, { ...options, waitMs: 1e9 }));
  const waiting = post('shop/pull', { waitSeconds: 20 });
  await expect.poll(() => deliveries.takes).toBe(1);
  service.readiness.drain();
  expect((await waiting).json()).toEqual({ deliveries: [], leaseSeconds: 30 });
});
