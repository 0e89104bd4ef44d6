// A webhook is kept as it came: /v1/items/{id}/original and /request.
import { createHmac } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ItemsClient } from '../../../../client/index.ts';
import { differences } from '../../../../src/features/history/differences.ts';
import { urlOf } from '../../../../src/http/app.ts';
import { pulledOriginalOf } from '../../../../src/http/routes/subscriptions/pulled-original.ts';
import { shownItem } from '../../../../src/features/sources/shown-item.ts';
import { contentDiffers, identityOfEvent, type Original } from '../../../../src/model/content.ts';
import type { Item } from '../../../../src/model/item.ts';
import { atOnce } from '../../../../src/lib/slices.ts';
import { anyBodies } from '../../../support/bodies.ts';
import { newItem } from '../../../support/new-item.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { createTestApp, type Headers, keysFor, sharedTestApp } from '../../../support/test-app.ts';

const SECRET = 'a-secret/of the sender';
const open = (entry: object) => ({ verify: 'none', ...entry });
const entries = {
  open: open({}),
  each: open({ dedupKey: 'delivery' }),
  printer: open({ dedupKey: ['query:order', 'body:/status'] }),
  list: open({ items: 'body:/events' }),
  nested: open({ items: 'body:/entry/*/changes/*' }),
  signed: { verify: { scheme: 'hmac', header: 'x-proof', encoding: 'hex', secretFile: 'secret' } },
  token: { verify: { scheme: 'token', in: 'query:t', secretFile: 'secret' } },
  header: { headers: ['x-sync-token'], verify: { scheme: 'token', in: 'header:x-who', secretFile: 'secret' } },
};
const sources = sourcesIn(JSON.stringify({ sources: entries }), { '/etc/secret': SECRET });
const service = await sharedTestApp({ sources });

type Answer = { id: string; isDuplicate: boolean; items?: { id: string }[] };
type Method = 'GET' | 'POST' | 'PUT' | 'PATCH';

async function send(source: string, payload: string | Buffer, headers: Headers = {}, method: Method = 'POST') {
  const answer = await service.app.inject({ method, url: `/v1/sources/${source}`, headers, payload });
  expect(answer.statusCode).toBeLessThan(300);
  return answer.json<Answer>();
}
const bodyOf = async ({ id }: { id: string }) => (await service.get(`/v1/items/${id}/original`)).rawPayload;
const requestOf = async ({ id }: { id: string }) =>
  (await service.get(`/v1/items/${id}/request`)).json<{ headers: Headers; withheld: string[] }>();
const itemOf = async ({ id }: { id: string }) => (await service.get(`/v1/items/${id}`)).json<object>();
const search = async (text: string) => (await service.post(JSON.stringify({ text }), {}, '/v1/events/search')).body;
const typed = (type: string): Headers => ({ 'content-type': type });
const FORM = typed('application/x-www-form-urlencoded');

test('every body comes back byte for byte, with its type, also if it was compressed', async () => {
  await fc.assert(
    fc.asyncProperty(anyBodies, fc.boolean(), async ({ bytes, type }, isPacked) => {
      const headers = { ...(type !== '' && typed(type)), ...(isPacked && { 'content-encoding': 'gzip' }) };
      const sent = isPacked ? gzipSync(bytes) : bytes;
      const saved = await send('each', sent, headers);
      expect(await bodyOf(saved)).toEqual(sent);
      expect((await requestOf(saved)).headers).toMatchObject(headers);
    }),
    { seed: 48, numRuns: 300 },
  );
});

test.each(['original', 'request'])('/%s is not sent again to a client that has its ETag', async (part) => {
  const { id } = await send('open', `known ${part}`, typed('text/plain'));
  const url = `/v1/items/${id}/${part}`;
  const { etag } = (await service.get(url)).headers;
  const again = await service.app.inject({ url, headers: { 'if-none-match': String(etag) } });
  expect([again.statusCode, again.body, again.headers.etag]).toEqual([304, '', etag]);
});

test('no browser shows or runs it', async () => {
  const { id } = await send('open', '<script>alert(1)</script>', typed('text/html'));
  expect((await service.get(`/v1/items/${id}/original`)).headers).toMatchObject({
    'content-type': 'application/octet-stream',
    'content-disposition': 'attachment',
    'x-content-type-options': 'nosniff',
    'content-security-policy': expect.stringContaining('sandbox') as string,
  });
});

test.each(['POST', 'PUT', 'PATCH'] as const)('%s keeps its method, its query and its headers', async (method) => {
  const headers = { 'content-type': 'no type', 'x-event-key': 'push', 'idempotency-key': 'k1' };
  const saved = await send('open?a=%7e+1&&b&a=2', '{}', { ...headers, 'x-attempt-id': 'of-nginx' }, method);
  expect(await requestOf(saved)).toEqual({
    method,
    query: 'a=%7e+1&&b&a=2',
    headers: { ...headers, host: expect.any(String) as string, 'user-agent': expect.any(String) as string },
    withheld: [],
    isReconstructed: false,
    isVerified: false,
  });
});

test('an event in the query has no body', async () => {
  const saved = await send('open?key=open', '', {}, 'GET');
  expect([await bodyOf(saved), await requestOf(saved)]).toMatchObject([
    { length: 0 },
    { method: 'GET', query: 'key=open' },
  ]);
});

describe('credentials are not stored', () => {
  test('those with a usual name', async () => {
    const names =
      'authorization proxy-authorization cookie x-api-key x-auth-token x-hook-secret x-functions-key cf-access-jwt-assertion x-original-uri';
    const headers = Object.fromEntries(names.split(' ').map((name) => [name, 'hunter2']));
    const saved = await send('open?access_token=hunter2&apiKey=hunter2&author=me&key=hunter2', '{}', headers);
    expect(JSON.stringify(service.items.saves)).not.toContain('hunter2');
    expect(await requestOf(saved)).toMatchObject({ query: 'author=me', withheld: { length: 12 } });
  });

  test('the secret of the source, wherever it is', async () => {
    const escaped = encodeURIComponent(SECRET);
    const inQuery = await send(`token?%74=${escaped}&a=1&t=again`, '{}', {
      'x-copy': `of ${SECRET}`,
      'x-url': `/?t=${escaped}`,
    });
    expect(await requestOf(inQuery)).toMatchObject({
      query: 'a=1',
      isVerified: true,
      withheld: ['header:x-copy', 'header:x-url', 'query:t'],
    });
    const inHeader = await send('header', '{}', { who: SECRET, 'x-sync-token': 'named in the file' });
    expect(await requestOf(inHeader)).toMatchObject({
      withheld: ['header:who'],
      headers: { 'x-sync-token': 'named in the file' },
    });
  });

  test('a signature without a time, with which a reader could post the body again', async () => {
    const signature = createHmac('sha256', SECRET).update('{}').digest('hex');
    const saved = await send('signed', '{}', { 'x-proof': signature });
    expect(JSON.stringify(service.items.saves)).not.toContain(signature);
    expect(await requestOf(saved)).toMatchObject({ isVerified: true, withheld: ['header:x-proof'] });
  });
});

describe('code, sig and joined names', () => {
  const QUERY = 'code=k3Jx9Qp2Lm&zipcode=10115-2&sig=c2lnbmVk&secretkey=hunter2&design=classic';
  const HEADERS = { ...typed('text/plain'), 'verif-hash': 'hunter2', 'x-hub-signature': 'sha1=00' };
  const SHOWN = {
    query: 'zipcode=10115-2&design=classic',
    headers: expect.objectContaining({ 'x-hub-signature': 'sha1=00' }) as object,
    withheld: ['header:verif-hash', 'query:code', 'query:sig', 'query:secretkey'],
  };
  async function savedEarlier(source: string, text: string, original: Partial<Original>): Promise<Item> {
    const item = { ...newItem(text), original: { method: 'POST', query: QUERY, headers: HEADERS, ...original } };
    const identity = identityOfEvent(item, source);
    const saved = await service.items.save({
      identity,
      item,
      source,
      token: text,
      tokenKind: 'random',
      deadlineMs: Infinity,
    });
    return (saved as { item: Item }).item;
  }

  test('are not stored, unless the query is the event', async () => {
    await send(`open?${QUERY}`, 'new', HEADERS);
    expect(service.items.saves.at(-1)?.item.original).toMatchObject(SHOWN);
    expect(await requestOf(await send(`open?${QUERY}`, '', {}, 'GET'))).toMatchObject({ query: QUERY, withheld: [] });
  });

  test('are neither shown nor pulled if an earlier release has stored them', async () => {
    const item = await savedEarlier('open', 'earlier', {});
    for (const request of [await requestOf(item), pulledOriginalOf(shownItem(item, sources), sources)]) {
      expect(request).toMatchObject(SHOWN);
      expect(JSON.stringify(request)).not.toContain('hunter2');
    }
  });

  test('are not found by a search', async () => {
    const { id } = await savedEarlier('open', 'searched', {});
    expect([await search('hunter2'), await search('k3Jx9Qp2')].join()).not.toContain(id);
    expect(await search('zipcode=10115')).toMatch(/"after":"-2&design=classic"/);
  });

  test('stay where the source asks for them', async () => {
    const item = await savedEarlier('header', 'asked', { query: '', headers: { 'x-sync-token': '17' } });
    expect(await requestOf(item)).toMatchObject({ headers: { 'x-sync-token': '17' }, withheld: [] });
  });

  test('make no difference between a stored request and its repeat', async () => {
    const item = await savedEarlier('open', 'repeated', {});
    const repeatWith = (query: string) => ({
      ...item,
      original: { method: 'POST', query, headers: {}, withheld: SHOWN.withheld },
    });
    expect(contentDiffers(repeatWith(SHOWN.query), item)).toBeUndefined();
    expect(atOnce(differences(item, repeatWith('zipcode=1&design=classic'))).changes).toMatchObject([
      { path: 'zipcode' },
    ]);
  });
});

test('the item of a client has its content, and says that this is all', async () => {
  const [json, text] = [await service.post('{"content": {"a": 1.0}}'), await service.post('{"content": "ä"}')].map(
    (answer) => answer.json<Answer>(),
  ) as [Answer, Answer];
  expect([String(await bodyOf(json)), String(await bodyOf(text))]).toEqual(['{"a": 1.0}', 'ä']);
  expect(await requestOf(json)).toMatchObject({ headers: typed('application/json'), isReconstructed: true });
});

test('an imported event is not verified, although its source checks signatures', async () => {
  const answer = await service.post('{"items":[{"content":{"id":"imported"}}]}', {}, '/v1/items/batch?source=signed');
  const [result] = answer.json<{ results: { item: Answer }[] }>().results;
  expect(await requestOf(result!.item)).toMatchObject({ isVerified: false, isReconstructed: true });
});

test('an event of an earlier release, which kept no request, has the headers that were stored with it', async () => {
  const item = { ...newItem('paid'), details: { headers: { 'x-topic': 'orders' } } };
  const identity = identityOfEvent(item, 'open');
  const request = {
    identity,
    item,
    source: 'open',
    token: 'earlier',
    tokenKind: 'random',
    deadlineMs: Infinity,
  } as const;
  const saved = await service.items.save(request);
  expect('item' in saved && (await requestOf(saved.item))).toMatchObject({
    headers: { 'x-topic': 'orders' },
    isReconstructed: true,
  });
});

test.each(['original', 'request'])('/%s needs the right to read, in the space of the item', async (part) => {
  const check = keysFor({
    writer: ['items:write'],
    reader: ['items:read'],
    'acme/reader': ['items:read'],
  });
  const named = (client = '') => {
    const caller = check.callerOf(client);
    return caller && { ...caller, client };
  };
  const keys = { ...check, callerOf: named };
  await using guarded = await createTestApp({ sources, keys });
  const { id } = (await guarded.post('{}', {}, '/v1/sources/open')).json<Answer>();
  const statuses = [];
  for (const authorization of ['', 'writer', 'acme/reader', 'reader'])
    statuses.push((await guarded.get(`/v1/items/${id}/${part}`, { authorization })).statusCode);
  expect(statuses).toEqual([401, 403, 404, 200]);
});

test('the client reads both', async () => {
  await using served = await createTestApp({ sources });
  await served.app.listen({ host: '127.0.0.1', port: 0 });
  const body = Buffer.from([0xff, 0, 0xfe]);
  const { id } = (await served.post(body, typed('image/png'), '/v1/sources/open?a=1')).json<Answer>();
  const client = new ItemsClient({ baseUrl: urlOf(served.app) });
  expect(await client.original(id)).toMatchObject({
    body: new Uint8Array(body),
    query: 'a=1',
    headers: typed('image/png'),
  });
  expect(await client.original('1-1-1')).toBeNull();
});

const field = (json: string) => `a=%E4&events=${encodeURIComponent(json)}&b=+`;

describe('an element of a list has the body without the others', () => {
  test.each<[string, string, string[], Headers?]>([
    ['list', '\ufeff{ "events": [ 1.0 ],\n"z": "ä" }', ['\ufeff{ "events": [ 1.0 ],\n"z": "ä" }']],
    [
      'list',
      '{"a": "ä", "events": [ {"b":1} , "x", 2 ], "z": 1}',
      ['{"b":1}', '"x"', '2'].map((one) => `{"a": "ä", "events": [ ${one} ], "z": 1}`),
    ],
    [
      'nested',
      '{"entry":[{"id":1,"changes":[{"a":1},{"a":2}]},{"changes":[]},{"changes":[{"a":3}],"id":3}]}',
      ['{"id":1,"changes":[{"a":1}]}', '{"id":1,"changes":[{"a":2}]}', '{"changes":[{"a":3}],"id":3}'].map(
        (one) => `{"entry":[${one}]}`,
      ),
    ],
    ['list', field('[{"a":"ä"},{"a":"&"}]'), [field('[{"a":"ä"}]'), field('[{"a":"&"}]')], FORM],
    ['list', '{"events":"[{\\"a\\":1},{\\"a\\":2}]"}', ['{"events":"[{\\"a\\":1}]"}', '{"events":"[{\\"a\\":2}]"}']],
  ])('%s: %j', async (source, body, expected, headers) => {
    const { items = [] } = await send(source, body, headers);
    expect((await Promise.all(items.map(bodyOf))).map(String)).toEqual(expected);
  });

  test('in UTF-8 and not compressed, and its headers say so', async () => {
    const headers = { ...typed('application/json; charset=latin1'), 'content-encoding': 'gzip' };
    const { items: [first = { id: '' }] = [] } = await send(
      'list',
      gzipSync(Buffer.from('{"events":[["ä"],2]}', 'latin1')),
      headers,
    );
    expect(String(await bodyOf(first))).toBe('{"events":[["ä"]]}');
    const request = await requestOf(first);
    expect([request.headers['content-type'], request.headers['content-encoding']]).toEqual([
      'application/json; charset=utf-8',
      undefined,
    ]);
  });

  test('unless the envelopes would fill the store; then it says so', async () => {
    const events = Array.from({ length: 40 }, (_, n) => ({ n }));
    const { items = [] } = await send('list', JSON.stringify({ note: 'x'.repeat(1_000_000), events }));
    const [first, last] = [items[0] as Answer, items.at(-1) as Answer];
    expect([(await bodyOf(first)).length > 1_000_000, String(await bodyOf(last))]).toEqual([true, '{"n":39}']);
    expect([await requestOf(first), await requestOf(last)]).toMatchObject([
      { isReconstructed: false },
      { isReconstructed: true },
    ]);
  });
});

test('an attachment spoils no text, and the item says that it has raw bytes', async () => {
  const head = '--b0\r\nContent-Disposition: form-data; name=';
  const parts = [`${head}"subject"\r\n\r\nMärz\r\n${head}"scan"\r\n\r\n`, [0xff, 0xd8], '\r\n--b0--\r\n'];
  const saved = await send(
    'open',
    Buffer.concat(parts.map((part) => Buffer.from(part))),
    typed('multipart/form-data; boundary=b0'),
  );
  expect(await itemOf(saved)).toMatchObject({
    content: expect.stringMatching(/März[^]*ÿØ/) as string,
    hasRawBytes: true,
  });
  expect(await itemOf(await send('open', 'März'))).not.toHaveProperty('hasRawBytes');
});

test('the limit counts the bytes that were sent', async () => {
  await using small = await createTestApp({ sources, maxContentBytes: 100 });
  const post = (bytes: number, source = 'open') => small.post(Buffer.alloc(bytes, 0xff), {}, `/v1/sources/${source}`);
  expect([(await post(100)).statusCode, (await post(100, 'list')).statusCode]).toEqual([201, 201]);
  for (const source of ['open', 'list']) problemOf(await post(101, source), 413, 'payload-too-large');
  problemOf(await small.get(`/v1/sources/open?${'a'.repeat(101)}`), 413, 'payload-too-large');
});

test('a parameter of the query can be a part of the key', async () => {
  const answers = [];
  for (const order of ['A', 'B', 'A']) answers.push(await send(`printer?order=${order}`, '{"status":"shipped"}'));
  expect(answers.map(({ isDuplicate }) => isDuplicate)).toEqual([false, false, true]);
});

test.each(['original', 'request'])('a cache must ask again for /%s, so that an erasure reaches it', async (part) => {
  const path = `/v1/items/${(await send('open', '{}')).id}/${part}`;
  const { headers } = await service.get(path);
  expect(headers['cache-control']).toContain('no-cache');
});

test('a query keeps all that comes after a second question mark', async () => {
  expect(await requestOf(await send('open?next=/a?b=1&c=2', '{}'))).toMatchObject({ query: 'next=/a?b=1&c=2' });
});

test('the Content-Type is kept, also after a header that has this name as its value', async () => {
  const headers = { 'x-signed-headers': 'Content-Type', 'content-type': 'no type' };
  expect((await requestOf(await send('open', '{}', headers))).headers).toMatchObject(typed('no type'));
});
