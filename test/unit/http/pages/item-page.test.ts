// The pages below /item, which show items and subscriptions without JavaScript.
import { describe, expect, test, vi } from 'vitest';
import { itemAt } from '../../../../src/model/item.ts';
import { parseItemId } from '../../../../src/model/log-id.ts';
import { event } from '../../../../stack/events.ts';
import { newItem } from '../../../support/new-item.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { sharedSubscriptionApp } from '../../../support/subscription-app.ts';
import { createTestApp } from '../../../support/test-app.ts';

const { service, deliveries, take, settle, keyWith } = await sharedSubscriptionApp();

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

  test.each([
    ['another website', { origin: 'https://other.example', 'sec-fetch-site': 'cross-site' }, 400],
    ['another port of the same host', { origin: 'http://localhost:3000', 'sec-fetch-site': 'same-site' }, 400],
    ['another website over HTTP', { origin: 'http://other.example' }, 400],
    ['a website that hides its origin', { origin: 'null' }, 400],
    ['our page', { origin: 'https://proxy.example', 'sec-fetch-site': 'same-origin' }, 404],
    ['our page over HTTP', { origin: 'http://localhost:8080', host: 'localhost:8080' }, 404],
  ])('answer the form of %s, also with the password that the browser adds', async (_name, sent, status) => {
    const statusWith = async (login: object): Promise<number> => {
      const headers = { 'content-type': 'application/x-www-form-urlencoded', ...sent, ...login };
      return (await service.post('text=absent', headers, '/item')).statusCode;
    };
    expect(await statusWith({})).toBe(status);
    const key = keyWith(['items:read']).headers['authorization']?.slice(7);
    expect(await statusWith({ authorization: `Basic ${btoa(`any:${key}`)}` })).toBe(status);
  });

  test('show all that became of it, without scripts', async () => {
    const id = await saved({ content: '<b>bold</b>' });
    deliveries.repeats.set(id, [{ atMs: 1_763_712_005_000, count: 3, differing: 1 }]);
    deliveries.save('1');
    await deliveries.create({ name: 'shop', from: 'beginning' });
    const { body, headers } = await service.get(`/item/${id}`);
    expect(headers['cache-control']).toBe('no-store');
    expect(headers['content-security-policy']).toContain("default-src 'none'");
    expect(body).toMatch(
      /sent it again 3 times, last at .*2025-11-21 08:00:05 UTC.* Duplicates with other content: 1\./,
    );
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

test('what workers and endpoints report is shown as text on every page', async () => {
  const id = await saved({ content: 1 });
  deliveries.add(itemAt(parseItemId(id)!, newItem('1'), 'shop'));
  await settle('shop', { retry: [{ receipt: (await take('shop')).receipt, error: '<i>failed' }] });
  await deliveries.create({ name: 'pushed', from: 'now' });
  await deliveries.reportEndpoint('pushed', '<i>down');

  const [overview, page] = [(await service.get('/item')).body, (await service.get(`/item/${id}`)).body];

  expect(overview).toMatch(/&lt;i&gt;down[^]*&lt;i&gt;failed/);
  expect(page).toContain('&lt;i&gt;failed');
  expect(overview + page).not.toContain('<i>');
});

test('a search finds the same content of each sender, and a pasted id with spaces around it', async () => {
  await using own = await createTestApp({ sources: sourcesIn('{"sources":{"shop":{"verify":"none"}}}') });
  const { body } = event(1, 'small');
  const ids = [await own.post(`{"content":${body}}`), await own.post(body, {}, '/v1/sources/shop')].map((answer) => ({
    id: answer.json<{ id: string }>().id,
  }));
  const search = async (text: string) =>
    (await own.post(JSON.stringify({ text }), {}, '/v1/items/search')).json<{ items: object[] }>().items;

  expect(await search(body)).toMatchObject(ids);
  expect(await search(` ${ids[1]?.id}\n`)).toMatchObject([ids[1]]);
});

const listsIn = async (path: string) => (await service.get(path)).body.match(/(?<=<h2>Parked in )\w+/g);

test('the next page of parked items is that of one subscription', async () => {
  deliveries.save('1', 'payments');
  for (const name of ['shop', 'audit']) await settle(name, { park: [{ receipt: (await take(name)).receipt }] });
  expect([await listsIn('/item'), await listsIn('/item?parked=shop')]).toEqual([['audit', 'shop'], ['shop']]);
});

test('an item whose content has expired has a page that says so', async () => {
  const id = await saved({ content: 1 });
  service.items.isExpired = true;
  expect((await service.get(`/item/${id}`)).body).toContain('Its content has expired.');
});

test('a content is shown as it is, also if it looks like HTML that is escaped already', async () => {
  const id = await saved({ content: 'Tom &amp; Jerry' });
  expect((await service.get(`/item/${id}`)).body).toContain('&quot;Tom &amp;amp; Jerry&quot;');
});

test('a search finds a text that would also be JSON, and a key of any sender', async () => {
  await using own = await createTestApp({
    sources: sourcesIn('{"sources":{"shop":{"verify":"none","dedupKey":"body:/id"}}}'),
  });
  const saves = [await own.save('4711'), await own.save(4_711), await own.post('{"id":4711}', {}, '/v1/sources/shop')];
  const { items } = (await own.post('{"text":"4711"}', {}, '/v1/items/search')).json<{ items: { id: string }[] }>();
  expect(new Set(items.map(({ id }) => id))).toEqual(new Set(saves.map((one) => one.json<{ id: string }>().id)));
});

const searched = async (text: string) =>
  (await service.post(`text=${text}`, { 'content-type': 'application/x-www-form-urlencoded' }, '/item')).body;

test('the page looks inside longer numbers if it finds none, and lists at most fifty items', async () => {
  for (let n = 100; n < 151; n++) await saved({ content: `order 4711${n}` });
  // The page searches for some seconds only.
  using _ = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  const body = await searched('4711');
  expect(body.match(/<h1>.*<\/h1>|There may be more/g)).toEqual(['<h1>50 found</h1>', 'There may be more']);
  expect(body).toContain('anonymous  order 4711150');
});

test('the page of an item says when it comes again, and how it has finished', async () => {
  const id = await saved({ content: 1 });
  deliveries.add(itemAt(parseItemId(id)!, newItem('1'), 'payments'));
  await settle('shop', { retry: [{ receipt: (await take('shop')).receipt, afterSeconds: 60 }] });
  await settle('audit', { done: [(await take('audit')).receipt] });
  const { body } = await service.get(`/item/${id}`);
  expect(body).toMatch(/<td>shop<td>waiting until <time[^>]*>2027-01-01 00:01:00 UTC/);
  expect(body).toContain('<td>audit<td>finished: done');
});
