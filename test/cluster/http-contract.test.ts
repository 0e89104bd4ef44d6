// The HTTP contract through nginx, as clients see it.
import { describe, expect, test } from 'vitest';
import { type Answer, ask, batch, bodyOf, JSON_BODY, save } from '../support/stack-client.ts';
import { problemInBody } from '../support/problem-of.ts';
import { ORIGIN } from '../support/shared-stack.ts';

type Item = { readonly id: string; readonly content: unknown; readonly source: string; readonly createdAt: string };
const itemOf = ({ body }: Answer) => JSON.parse(body) as Item;

describe('one item', () => {
  test('201 with Location, ETag and the item, and 409 with the original', async () => {
    const saved = await save('one');
    const item = itemOf(saved);
    expect(saved).toMatchObject({
      statusCode: 201,
      headers: {
        location: `/v1/items/${item.id}`,
        etag: `"${item.id}"`,
        'content-type': expect.stringMatching(/^application\/json/) as string,
      },
    });
    expect(item).toMatchObject({ content: 'one', source: 'anonymous' });
    const duplicate = await save('one');
    expect(problemInBody(duplicate, '/v1/items', 409, 'duplicate-item').item).toEqual(item);
    expect(duplicate.headers.location).toBe(saved.headers.location);
  });

  test('201 and Idempotent-Replayed for the same key, 422 for the same key with other content', async () => {
    const key = { 'idempotency-key': '"a key"' };
    expect((await save('keyed', key)).headers).not.toHaveProperty('idempotent-replayed');
    expect(await save('keyed', key)).toMatchObject({
      statusCode: 201,
      headers: { 'idempotent-replayed': 'true' },
    });
    problemInBody(await save('other', key), '/v1/items', 422, 'idempotency-key-reused');
  });
});

describe('reading', () => {
  test('an item, with a strong ETag and 304', async () => {
    const { id } = itemOf(await save('to be read'));
    const found = await ask('GET', `/v1/items/${id}`);
    expect(found).toMatchObject({ statusCode: 200, headers: { etag: `"${id}"` } });
    expect(itemOf(found).content).toBe('to be read');
    expect(await ask('GET', `/v1/items/${id}`, { 'if-none-match': `"${id}"` })).toMatchObject({
      statusCode: 304,
      body: '',
    });
    problemInBody(await ask('GET', '/v1/items/1-0-0'), '/v1/items/1-0-0', 404, 'item-not-found');
  });

  test('the feed, which also tells an nginx in front of ours not to buffer it', async () => {
    expect((await ask('HEAD', '/v1/items/feed')).headers).toMatchObject({
      'cache-control': 'no-store, no-transform',
      'x-accel-buffering': 'no',
    });
  });

  test('compressed, with a weak ETag that also gives a 304', async () => {
    const { id } = itemOf(await save(`to be compressed ${'z'.repeat(5_000)}`));
    const gzip = { 'accept-encoding': 'gzip' };
    const found = await ask('GET', `/v1/items/${id}`, gzip);
    expect(found.headers).toMatchObject({
      'content-encoding': 'gzip',
      etag: `W/"${id}"`,
      vary: 'Accept-Encoding, Origin',
    });
    expect(itemOf(found).id).toBe(id);
    const again = await ask('GET', `/v1/items/${id}`, { ...gzip, 'if-none-match': `W/"${id}"` });
    expect(again).toMatchObject({ statusCode: 304, body: '' });
    const small = itemOf(await save('small'));
    expect((await ask('GET', `/v1/items/${small.id}`, gzip)).headers).not.toHaveProperty('content-encoding');
  });
});

describe('missing, forbidden or too large', () => {
  test.each([
    ['/v1/items', 'GET, HEAD, OPTIONS, POST'],
    ['/v1/items/batch', 'OPTIONS, POST'],
  ])('%s: OPTIONS names its methods, and others are 405', async (path, allow) => {
    expect(await ask('OPTIONS', path)).toMatchObject({ statusCode: 204, headers: { allow } });
    const answer = await ask('PUT', path, JSON_BODY, '{}');
    problemInBody(answer, path, 405, 'method-not-allowed');
    expect(answer.headers.allow).toBe(allow);
  });

  test.each(['/nothing', '/batch-as-json', '/problem/bad-gateway', '/metrics'])('404 for %s', async (path) => {
    const answer = await ask('GET', path);
    expect(bodyOf(answer)).toMatchObject({ status: 404, code: 'not-found', requestId: answer.headers['x-request-id'] });
  });

  test.each([
    ['/v1/items', 8_388_609, '8388608 bytes'],
    ['/v1/items/batch', 8_388_609, 'can be sent as application/x-ndjson'],
    ['/v1/items/batch?first=2', 8_388_609, 'can be sent as application/x-ndjson'],
  ])('413 for %s with %d bytes, announced or in pieces', async (path, bytes, detail) => {
    for (const body of [' '.repeat(bytes), [' '.repeat(bytes - 1), ' ']]) {
      const answer = await ask('POST', path, JSON_BODY, body);
      expect(bodyOf(answer)).toMatchObject({
        status: 413,
        code: 'payload-too-large',
        detail: expect.stringContaining(detail) as string,
        requestId: answer.headers['x-request-id'],
      });
    }
  });

  test('every kind of response returns the X-Request-Id of the request', async () => {
    const headers = { 'x-request-id': 'caller-1' };
    const answers = [
      await save('with an id', headers),
      await batch(['a'], headers),
      await ask('GET', '/nothing', headers),
      // Two headers of nginx.
      await ask('GET', '/problem/bad-gateway', headers),
      await ask('POST', '/v1/items', { ...JSON_BODY, ...headers }, ' '.repeat(8_388_609)),
    ];
    expect(answers.map((answer) => answer.headers['x-request-id'])).toEqual(answers.map(() => 'caller-1'));
  });

  test.each(['a"b', 'a,b', 'x'.repeat(129)])('an invalid X-Request-Id is replaced: %s', async (given) => {
    for (const path of ['/nothing', '/problem/bad-gateway']) {
      const answer = await ask('GET', path, { 'x-request-id': given });
      expect(answer.headers['x-request-id']).toMatch(/^[0-9a-f-]{32,36}$/);
      expect(bodyOf(answer)).toMatchObject({ requestId: answer.headers['x-request-id'] });
    }
  });
});

test('pages and documents, also when the client has them in its cache', async () => {
  // The oldest item, because other tests save new ones.
  await save('something to list');
  for (const path of [
    '/v1/items?order=asc&limit=1',
    '/openapi.json',
    '/docs',
    '/manual',
    '/problems',
    '/problems/duplicate-item',
  ]) {
    const { statusCode, headers } = await ask('GET', path);
    expect(statusCode, path).toBe(200);
    for (const method of ['GET', 'HEAD']) {
      expect((await ask(method, path, { 'if-none-match': headers.etag ?? '' })).statusCode, path).toBe(304);
      expect((await ask(method, path, { 'if-none-match': '"other"' })).statusCode, path).toBe(200);
    }
  }
});

test('a URL and headers that are too long', async () => {
  expect((await ask('GET', `/v1/items/${'9'.repeat(9_000)}`)).statusCode).toBe(414);
  expect((await ask('GET', '/v1/items', { 'x-long': 'x'.repeat(9_000) })).statusCode).toBe(431);
});

test('an allowed origin passes the preflight and can read responses', async () => {
  const headers = { origin: ORIGIN, 'access-control-request-method': 'POST' };
  const preflight = await ask('OPTIONS', '/v1/items', headers);
  expect(preflight.headers['access-control-allow-origin']).toBe(ORIGIN);
  expect((await ask('GET', '/v1/items', headers)).headers['access-control-expose-headers']).toBe('*');
});
