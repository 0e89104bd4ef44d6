// Items that are read, listed, looked up, erased and counted.
import { createHash } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import { ArchiveFailure, ServiceFailure } from '../../../../src/model/errors.ts';
import type { Item } from '../../../../src/model/item.ts';
import { encodeCursor } from '../../../../src/model/list-cursor.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

type Page = { items: Item[]; nextCursor: string | null };

const service = await sharedTestApp();
const saved: Item[] = [];
beforeEach(async () => {
  saved.length = 0;
  for (const content of ['one', 'two', 'three', 'four', 'five']) saved.push((await service.save(content)).json());
});
const erase = (id = saved[0]?.id) => service.app.inject({ method: 'DELETE', url: `/v1/items/${id}` });

test.each<[string, () => ReturnType<typeof erase>]>([
  ['an item', () => service.get('/v1/items/1763712000000-0-7')],
  ['a page', () => service.get('/v1/items')],
  ['the totals', () => service.get('/v1/stats')],
  ['an erasure', () => erase()],
])('503 for %s while the store is away', async (_name, send) => {
  service.items.onRead = () => Promise.reject(new ServiceFailure('store-unavailable', 'ECONNREFUSED 10.1.2.3'));
  const answer = await send();
  problemOf(answer, 503, 'store-unavailable');
  expect(answer.headers['retry-after']).toBe('1');
  expect(answer.body).not.toMatch(/ECONN|10\.1/);
});

test('the 503 for an unreadable archive blames neither Redis nor a file by its name', async () => {
  service.items.onRead = () => Promise.reject(new ArchiveFailure(new Error('items/007/a.zst is missing')));
  const answer = await service.get('/v1/items');
  problemOf(answer, 503, 'store-unavailable');
  expect(answer.json()).toMatchObject({ detail: 'the archive cannot be read; retry the request' });
});

describe('GET /v1/items/{id}', () => {
  test('200, the item, and the ETag of its 201', async () => {
    const created = await service.save('six');
    const answer = await service.get(created.headers['location'] as string);
    expect(answer.statusCode).toBe(200);
    expect(answer.headers).toMatchObject({
      etag: created.headers['etag'],
      'content-type': 'application/json; charset=utf-8',
    });
    expect(answer.json()).toEqual(created.json());
  });

  test.each([
    ['another item', '1763712000000-99-7'],
    ['another partition', '1763712000000-0-8'],
    ['a leading zero', '01763712000000-0-7'],
    ['a part too few', '1763712000000-0'],
    ['a part too many', '1763712000000-0-7-0'],
    ['a minus', '-1-0-7'],
    ['a space', '1763712000000-0-7%20'],
    ['a zero byte', '1763712000000-0-%37%00'],
    ['a large number', '99999999999999999999-0-0'],
    ['a path', '..%2f..%2fetc'],
    ['a field of all objects', '__proto__'],
    ['101 digits', '1'.repeat(101)],
    ['16,000 digits', '9'.repeat(16_000)],
  ])('404 for an id with %s', async (_name, id) => {
    problemOf(await service.get(`/v1/items/${id}`), 404, 'item-not-found');
    // With any If-None-Match.
    problemOf(await service.get(`/v1/items/${id}`, { 'if-none-match': '*' }), 404, 'item-not-found');
  });
});

/** Reads all pages with the Link header. */
const follow = async (first: string): Promise<{ ids: string[]; pages: number }> => {
  const ids: string[] = [];
  let pages = 0;
  for (let url: string | undefined = first; url !== undefined; pages++) {
    const answer = await service.get(url);
    expect(answer.statusCode).toBe(200);
    const { items, nextCursor } = answer.json<Page>();
    ids.push(...items.map(({ id }) => id));
    url = /^<(\/v1\/items\?[^>]+)>; rel="next"$/.exec(String(answer.headers['link']))?.[1];
    expect(url === undefined ? null : new URL(url, 'http://x').searchParams.get('cursor')).toBe(nextCursor);
  }
  return { ids, pages };
};

const cursorFor = (partitions: number) =>
  encodeCursor({ order: 'asc', positions: Array.from({ length: partitions }, () => ({ ms: 1, seq: 0 })) });

describe('GET /v1/items', () => {
  test('all items in the order of their ids, without a next page', async () => {
    const answer = await service.get('/v1/items');
    expect(answer.json()).toEqual({ items: saved, nextCursor: null });
    expect(answer.headers).not.toHaveProperty('link');
  });

  test.each([1, 2, 5, 1_000])('pages of %d, in both orders, hold every item once', async (limit) => {
    const ids = saved.map(({ id }) => id);
    const pages = Math.ceil(ids.length / limit);
    expect(await follow(`/v1/items?limit=${limit}`)).toEqual({ ids, pages });
    expect(await follow(`/v1/items?order=asc&limit=${limit}`)).toEqual({ ids, pages });
    expect(await follow(`/v1/items?order=desc&limit=${limit}`)).toEqual({ ids: ids.toReversed(), pages });
  });

  test('a page has 50 items by default', async () => {
    const items = Array.from({ length: 50 }, (_, content) => ({ content }));
    await service.post(JSON.stringify({ items }), {}, '/v1/items/batch');
    expect((await service.get('/v1/items')).json<Page>().items).toHaveLength(50);
  });

  test('a cursor keeps its order, and works with another limit and after inserts', async () => {
    const { nextCursor } = (await service.get('/v1/items?limit=2&order=desc')).json<Page>();
    await service.save('six');
    for (const query of ['', '&limit=3', '&order=desc']) {
      const { items } = (await service.get(`/v1/items?cursor=${nextCursor}${query}`)).json<Page>();
      expect(items.map(({ content }) => content)).toEqual(['three', 'two', 'one']);
    }
  });

  test.each([
    ['limit', ['0', '1001', '-1', '1e2', '01', 'abc', '', '1.5', '+1', '%201', '9'.repeat(400), '1&limit=2']],
    ['cursor', ['', 'x', '!!', 'YTA', cursorFor(15), cursorFor(17), `${cursorFor(16)}A`, 'a'.repeat(20_000)]],
    ['cursor', [`${cursorFor(16)}&cursor=${cursorFor(16)}`, `${cursorFor(16)}&order=desc`]],
    ['order', ['', 'ASC', 'up', 'asc&order=asc']],
  ])('422 for an invalid %s', async (parameter, values) => {
    for (const value of values) {
      const { errors } = problemOf(await service.get(`/v1/items?${parameter}=${value}`), 422, 'validation-failed');
      expect(errors, value).toEqual([{ parameter, detail: expect.stringMatching(/\S/) as string }]);
    }
  });

  const BUSTERS = 't&ts&v&cb&time&timestamp&version&nocache&rand&nonce&ref&fbclid&gclid&_ga&_at&token&key';

  test('every wrong parameter is named, and unknown ones are ignored', async () => {
    const { errors } = problemOf(await service.get('/v1/items?limit=0&order=up'), 422, 'validation-failed');
    expect(errors?.map(({ parameter }) => parameter).toSorted()).toEqual(['limit', 'order']);
    for (const query of ['_=1763712000', 'utm_source=x&limit=5', '__proto__=1', 'constructor=1', 'x', '&&', BUSTERS]) {
      expect((await service.get(`/v1/items?${query}`)).statusCode, query).toBe(200);
    }
  });

  test.each(['after', 'next', 'nextCursor', 'since', 'dedupKey', 'dedup_key', 'createdAt', 'text', 'Limit'])(
    '%s is rejected, because it is a name of this API that the list does not take',
    async (parameter) => {
      const { errors } = problemOf(await service.get(`/v1/items?${parameter}=x&_=1`), 422, 'validation-failed');
      const detail = expect.stringContaining('which takes limit, cursor, order, source') as string;
      expect(errors).toEqual([{ parameter, detail }]);
    },
  );

  test('other routes reject such names, too, and a search names the fields of its body', async () => {
    for (const path of ['/v1/items/feed?cursor=x', '/v1/items/1-0-0?source=x', '/v1/stats?since=x'])
      problemOf(await service.get(path), 422, 'validation-failed');
    for (const path of ['/v1/items?dedupKey=k', '/v1/items/batch?dryRun=true', '/v1/events/search?cursor=x'])
      expect(problemOf(await service.post('{}', {}, path), 422, 'validation-failed').detail).toContain('this route');
    const search = await service.post('{"text":"a","next":"x"}', {}, '/v1/events/search');
    expect(problemOf(search, 422, 'validation-failed').detail).toMatch(/it takes text, .*cursor/);
  });
});

const lookUp = (body: string) => service.post(body, {}, '/v1/items/lookup');

describe('POST /v1/items/lookup', () => {
  test.each([
    ['a string', '"h\\u00e9llo"', 'string', 'h\u00e9llo'],
    ['a JSON value', '{"b":[1.50],"a":"\\u00e9"}', 'json', '{"a":"\u00e9","b":[1.5]}'],
  ])(
    '%s is found, has expired or is missing, and shows what it is compared by',
    async (_name, json, kind, canonical) => {
      const compared = { kind, canonical, sha256: createHash('sha256').update(canonical).digest('hex') };
      const content = `{ "content": ${json} }`;
      const savesBefore = service.items.saves.length;
      expect(problemOf(await lookUp(content), 404, 'item-not-found')).toMatchObject(compared);
      expect(service.items.saves).toHaveLength(savesBefore);
      const item = (await service.post(content)).json<Item>();
      const answer = await lookUp(content);
      expect(answer.headers['content-type']).toBe('application/json; charset=utf-8');
      expect(answer.json()).toEqual({ item, ...compared });
      service.items.isExpired = true;
      expect(problemOf(await lookUp(content), 410, 'content-expired')).toMatchObject({
        item: { id: item.id, createdAt: item.createdAt, contentExpired: true },
        ...compared,
      });
      for (const path of ['', '/original'])
        problemOf(await service.get(`/v1/items/${item.id}${path}`), 410, 'content-expired');
    },
  );

  test('a string does not match the JSON value with the same text', async () => {
    await service.save('{"a":1}');
    expect(problemOf(await lookUp('{"content":{"a":1}}'), 404)).toMatchObject({ kind: 'json', canonical: '{"a":1}' });
  });

  test('invalid bodies are rejected as for a save', async () => {
    problemOf(await lookUp('{"content":'), 400, 'malformed-json');
    problemOf(await lookUp(`{"content":"${'x'.repeat(8_388_608)}"}`), 413, 'payload-too-large');
    problemOf(await lookUp('{}'), 422, 'validation-failed');
  });
});

test('an erasure is a 204 once, then a 404, and the content can be saved again; each is counted', async () => {
  const counted = async () => {
    const text = await service.metrics.registry.metrics();
    const found = text.matchAll(/^item_erasures_total\{outcome="(?:erased|absent|failed)"\} (\d+)/gm);
    return [...found].map(([, count]) => Number(count));
  };
  const before = await counted();
  const answer = await erase();
  expect([answer.statusCode, answer.body]).toEqual([204, '']);
  problemOf(await service.get(`/v1/items/${saved[0]?.id}`), 404, 'item-not-found');
  problemOf(await erase(), 404, 'item-not-found');
  expect((await service.save('one')).statusCode).toBe(201);
  service.items.onRead = () => Promise.reject(new ServiceFailure('not-replicated', 'not erased: short_wait'));
  problemOf(await erase(), 503, 'not-replicated');
  expect(before).toHaveLength(3);
  expect(await counted()).toEqual(before.map((count) => count + 1));
});

test('GET /v1/stats returns the totals, which must not be cached', async () => {
  const answer = await service.get('/v1/stats');
  expect(answer.headers['cache-control']).toBe('no-store');
  expect(answer.json()).toEqual({ saved: 5, duplicates: 4, replayed: 3, deleted: 2, stored: 5, expired: 1 });
});
