// The method, URL and headers of a push, with hostile values.
import { validateHeaderValue } from 'node:http';
import { posix } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { doubtsAbout } from '../../../src/lib/json-file/file-findings.ts';
import { doubtAboutUrl } from '../../../src/lib/json-file/pasted-url.ts';
import { itemJson } from '../../../src/model/item.ts';
import type { Prepared } from '../../../src/features/push-request/outgoing-request.ts';
import type { PulledItem } from '../../../src/features/push-request/pulled-items.ts';
import { requestWriter } from '../../../src/features/push-request/request-writer.ts';
import { withoutCredentials } from '../../../src/push/withhold.ts';
import { warningsOf } from '../../../src/features/delivery/filter-warnings.ts';
import { shownAddress } from '../../../src/features/delivery/shown-setup.ts';
import { anyCharacter } from '../../support/any-character.ts';
import { itemWith } from '../../support/own-body.ts';
import { endpointOf, endpointsIn } from '../../support/push.ts';

const HOST = 'https://a.example';

const writerOf = (push: object, files = {}) =>
  requestWriter(endpointOf(push, files), { mark: 'own', signerOf: () => null });
const pulled = (content: object): PulledItem => ({
  id: '5-0-0',
  source: 'shop',
  json: Buffer.from(itemJson(itemWith(content))),
});
const written = (push: object, content: object, files = {}) =>
  writerOf(push, files).write(pulled(content), { nowMs: 7 });
const sent = (push: object, content: object, files = {}) => written(push, content, files) as Prepared;

const SIGNS = [
  '.',
  '..',
  '/',
  '\\',
  '%',
  '%2e',
  '%2F',
  '?',
  '#',
  '&',
  '=',
  '@',
  ';',
  ' ',
  '\r\n',
  '\t',
  '\0',
  '\ud800',
];
const hostile = fc
  .array(fc.oneof(fc.constantFrom(...SIGNS, '{id}', '$&', 'čĊ'), fc.string({ unit: anyCharacter, maxLength: 3 })))
  .map((parts) => parts.join(''));

test('no value changes the host, leaves its segment or its parameter, or breaks a header', () => {
  const url = `${HOST}/orders/{body:/a}/notes?q={body:/a}&fixed=1`;
  const { write } = writerOf({ url, headers: { Title: '{body:/a}' } });
  const usual = Object.keys((write(pulled({ a: 'a' }), { nowMs: 7 }) as Prepared).headers);
  let sentCount = 0;
  fc.assert(
    fc.property(hostile, (a) => {
      const request = write(pulled({ a }), { nowMs: 7 });
      if ('error' in request) return;
      sentCount++;
      const { origin, pathname, searchParams, hash } = request.url;
      const text = a.toWellFormed();
      expect([origin, hash]).toEqual([HOST, '']);
      expect(pathname.split('/').map(decodeURIComponent)).toEqual(['', 'orders', text, 'notes']);
      // As nginx reads it.
      expect(posix.normalize(decodeURIComponent(pathname))).toMatch(/^\/orders\/.+\/notes$/s);
      expect([...searchParams]).toEqual([
        ['q', text],
        ['fixed', '1'],
      ]);
      expect(Object.keys(request.headers)).toEqual(usual);
      validateHeaderValue('title', request.headers['title'] ?? '\n');
    }),
    { numRuns: 500 },
  );
  expect(sentCount).toBeGreaterThan(300);
});

test.each<readonly [unknown, string]>([
  ...['.', '..', '../admin', 'a/../../b', '..\\b', '%2e%2e', '..;'].map(
    (a) => [a, 'would lead to another path'] as const,
  ),
  ...['', ' ', '/', null, undefined].map((a) => [a, 'no value for {body:/a}. Correct push.url'] as const),
  ['ä'.repeat(1_400), 'push.url has more than 8000 characters'],
])('an item is parked for the value %# in the path', (a, error) => {
  expect(written({ url: `${HOST}/orders/{body:/a}` }, { a })).toEqual({ error: expect.stringContaining(error) });
});

test.each(['?email={body:/a/*}', '?email=eq.{body:/a/*}', 'user-{body:/a/*}*', '{id}{body:/a/*}'])(
  'an empty value in /%s parks a request that changes or deletes, unless a default allows it',
  (rest) => {
    const push = { method: 'DELETE', url: `${HOST}/${rest}` };
    const parked = { error: expect.stringContaining('no value for {body:/a/*}') };
    for (const a of ['', ' ', ['', ''], [{}]]) expect(written(push, { a })).toEqual(parked);
    for (const method of ['PUT', 'PATCH']) expect(written({ ...push, method }, { a: '' })).toEqual(parked);
    for (const method of [undefined, 'POST', 'GET'])
      expect(written({ ...push, method }, { a: '' })).toHaveProperty('url');
    expect(written({ ...push, defaults: { 'body:/a/*': '' } }, { a: '' })).toHaveProperty('url');
  },
);

const FORM = 'application/x-www-form-urlencoded';

test.for<readonly [string, unknown, string, string?]>([
  [FORM, { a: '{body:/a}' }, 'a=%22%26'],
  [FORM, 'a={body:/a}', 'a=%22%26'],
  [`${FORM}; charset=latin1`, 'a={body:/a}', 'a=%22%26', 'sent in UTF-8'],
  ['text/html', 'Hi {body:/a}', 'Hi &#34;&#38;'],
  ['text/plain', '<{body:/a}>', '<"&>'],
  ['application/xml', '{body:/a}\n', '"&\n'],
  [FORM, '{body:/a}', '"&'],
  ['application/x-ndjson', '{body:/a}', '"&'],
  ['text/html', '{body:/a}', '&#34;&#38;'],
  ['application/json', '{body}', String.raw`{"a":"\"&"}`],
  ['application/x-amz-json-1.1', { a: '{body:/a}' }, String.raw`{"a":"\"&"}`],
  ['text/csv', '1,{body:/a}', '1,"&', 'not escaped'],
  [FORM, { a: [1] }, '{"a":[1]}', 'so it is sent as JSON'],
  ['multipart/form-data', { a: 1 }, '{"a":1}', 'so it is sent as JSON'],
  ['text/csv', { a: 1 }, '{"a":1}', 'does not convert'],
  ['text/xml', { a: 1 }, '{"a":1}', 'so it is sent as JSON'],
  [FORM, undefined, String(pulled({ a: '"&' }).json), 'does not convert'],
])('the header Content-Type: %s decides how %j is written', ([type, body, text, warning]) => {
  const push = { as: 'item', headers: { 'Content-Type': type }, body: body as string };
  const request = sent({ url: HOST, ...push }, { a: '"&' });
  const label = warning === 'so it is sent as JSON' ? 'application/json' : type;
  expect([request.headers['content-type'], String(request.body)]).toEqual([label, text]);
  expect(warningsOf({ where: [], push }, [])).toEqual(
    [warning ?? []].flat().map((part) => expect.stringContaining(part)),
  );
});

test('a secret Content-Type also decides how the body is written', () => {
  const push = { url: HOST, headerFiles: { 'Content-Type': 'type' }, body: 'a={body:/a}' };
  const { headers, body } = sent(push, { a: '&' }, { type: FORM });
  expect([headers['content-type'], String(body)]).toEqual([FORM, 'a=%26']);
});

const ORIGINAL = { method: 'POST', query: '', headers: {}, ways: [], bodyBase64: '' };

test('an amount has the decimals of the sender that the pull names', () => {
  const item = { ...pulled({ a: 1990, currency: 'IDR' }), original: { ...ORIGINAL, sender: 'adyen' } };
  const { write } = writerOf({ url: HOST, body: '{body:/a|cents}' });
  expect(String((write(item, { nowMs: 7 }) as Prepared).body)).toBe('1990');
});

test.each([
  [{ url: `${HOST}/?a={body:/a}` }, true],
  [{ url: HOST, as: 'original', appendPath: true }, true],
  [{ url: `${HOST}/?at={nowMs}`, as: 'original', headers: { Title: '{id}' } }, false],
])('whether the event chooses the URL of %j: %s', (push, expected) => {
  expect(writerOf(push).hasOwnUrl({ ...pulled({}), original: { ...ORIGINAL, path: '/a' } })).toBe(expected);
});

test('the name of a parameter is no secret', () => {
  expect(writerOf({ url: `${HOST}/?customer_id={id}&v=2` }).secrets).toEqual([]);
});

test('a value stays one value in JSON that is written as a text', () => {
  const body = String.raw`["\"{body:/a}", {body:/a}]`;
  const { write } = writerOf({ url: HOST, body, headers: { 'content-type': 'application/json' } });
  fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom('"', '\\', ',', '1', '[', ']', '\n') }), (a) => {
      const request = write(pulled({ a }), { nowMs: 7 }) as Prepared;
      expect(JSON.parse(String(request.body))).toEqual([`"${a}`, expect.anything()]);
    }),
  );
});

test.each([
  { headerFiles: { 'X-Order': 'value' } },
  { authorizationFile: 'value' },
  { oauth2: { scope: 'shop:{body:/shop}' } },
  { body: '{body:/a}', defaults: { 'body:/a': '{id}' } },
])('a placeholder that is not filled gets a warning in %j', (push) => {
  const texts = new Map([
    ['/a.json', JSON.stringify({ subscriptions: { a: { push } } })],
    ['/value', 'Order {body:/order}'],
  ]);
  expect(doubtsAbout({ path: '/a.json', texts })).toMatchObject([{ message: expect.stringContaining('not filled') }]);
});

test('two values cannot make ".." together', () => {
  expect(written({ url: `${HOST}/a/{body:/a}{body:/a}/b` }, { a: '.' })).toHaveProperty('error');
});

test('a header without a value, or with a long one, parks the item', () => {
  const push = { url: HOST, headers: { Title: '{body:/a}' } };
  expect(written(push, {})).toEqual({ error: expect.stringContaining('{body:/a}. Correct push.headers') });
  expect(written(push, { a: 'ä'.repeat(3_000) })).toEqual({ error: expect.stringContaining('more than 6000 bytes') });
});

test('a secret URL has placeholders and defaults, also for a field with signs of a URL in its name', () => {
  const push = { urlFile: 'url', defaults: { 'body:/b': 'none' } };
  const url = `https://jo:pass@a.example/{body:/größe?#/..}/{body:/b}?token=s3cret&at={nowMs}`;
  expect(sent(push, { 'größe?#': { '..': 1.5 }, b: '' }, { url }).url.href).toBe(`${HOST}/1.5/none?token=s3cret&at=7`);
});

test('other braces stay as they are, with a warning, and only placeholders are shown as such', () => {
  const url = `${HOST}/{tenant}/%7Bid%7D?filter={"a":1}`;
  expect(sent({ url }, {}).url.href).toBe(new URL(url).href);
  expect([url, `${HOST}/{/order}`].map(doubtAboutUrl)).toEqual(Array(2).fill(expect.stringContaining('not replaced')));
  const known = `${HOST}/orders/{body:/order id}`;
  expect([doubtAboutUrl(known), shownAddress(endpointOf({ url: known }).url)]).toEqual([undefined, known]);
});

test.each(['GET', 'DELETE'])('%s sends no item, and needs no signing secret', (method) => {
  const request = sent({ url: `${HOST}/{id}?key={body:/a}`, method, secretFile: undefined }, { a: 1 });
  expect([request.method, request.url.href, request.body.length]).toEqual([method, `${HOST}/5-0-0?key=1`, 0]);
  expect(request.headers).not.toHaveProperty('content-type');
});

test('an original request keeps its body and its query', () => {
  const push = {
    url: `${HOST}/{body:/a}`,
    as: 'original',
    method: 'PUT',
    headers: { 'X-Topic': 'is {header:x-topic}' },
  };
  const original = {
    method: 'POST',
    query: 'b=2',
    headers: { 'x-topic': 'paid' },
    ways: [],
    bodyBase64: btoa('{"a":1}'),
  };
  const { method, url, headers, body } = writerOf(push).write(
    { ...pulled({ a: 1 }), original },
    { nowMs: 7 },
  ) as Prepared;
  expect([method, url.href, headers['x-topic'], String(body)]).toEqual(['PUT', `${HOST}/1?b=2`, 'is paid', '{"a":1}']);
});

test.each([{ Markdown: 'yes' }, { 'Content-Type': 'text/markdown' }])('%j makes values for ntfy escaped', (headers) => {
  const push = { url: HOST, as: 'text', body: '{body:/a}', headers };
  expect(String(sent(push, { a: '[a](b)' }).body)).toBe(String.raw`\[a\](b)`);
});

test('only a push that reads the event asks for its request', () => {
  const needs = ['', '{id}', '{query:a}'].map((path) => writerOf({ url: `${HOST}/${path}` }).needsOriginal);
  expect(needs).toEqual([false, false, true]);
});

test.each<readonly [object, string]>([
  ...['https://{source}.example/', `${HOST}{body:/a}`, `${HOST}/#{id}`].flatMap((url) => [
    [{ url }, 'only in its path and its query'] as const,
    [{ urlFile: url }, 'only in its path and its query'] as const,
  ]),
  [{ url: `${HOST}:{body:/port}/` }, 'must be an https:// URL'],
  [{ url: `${HOST}/?{body:/a}=1` }, 'the name of a parameter'],
  [{ url: `${HOST}/{body:order}` }, '{body:order} is no placeholder'],
  [{ url: `${HOST}/{header:authorization}` }, 'can be a credential'],
  [{ url: `${HOST}/?token=a{id}` }, 'without user, password or token'],
  [{ url: HOST, headers: { Title: '{order}' } }, 'headers.Title: {order} is no placeholder'],
  [{ url: HOST, headers: { Title: 'a\r\nB: c' } }, 'must be one line'],
  [{ url: HOST, headers: { Host: '{body:/a}' } }, 'a header that the service sets'],
  [{ url: HOST, headers: { 'Item-Integration-Freshness': 'newest' } }, 'a header that the service sets'],
  [{ url: HOST, headers: { Authorization: 'Bearer a' } }, 'looks like a credential'],
  [{ url: HOST, headers: { 'X-A': 'a' }, headerFiles: { 'x-a': 'a' } }, 'names a header twice'],
  [{ url: HOST, method: 'GET', body: 'a' }, 'GET has no body'],
  [{ url: HOST, method: 'GET', as: 'original' }, 'GET has no body'],
  [{ url: `${HOST}/{id}`, defaults: { 'body:/a': 1 } }, 'is no placeholder of body, url or headers'],
])('names mistake %#', (push, message) => {
  const isSecret = 'urlFile' in push;
  const read = () => (isSecret ? endpointOf({ urlFile: 'url' }, { url: String(push.urlFile) }) : endpointOf(push));
  expect(read).toThrow(message);
});

test('a secret URL for notices can only use what every notice has', () => {
  const ops = { space: '_service', push: { as: 'text', urlFile: 'url' } };
  const found = endpointsIn({ ops }, { url: `${HOST}/{body:/name}` }).get('ops');
  expect(found).toEqual({ mistake: expect.stringContaining('not every notice has a value for {body:/name}') });
});

test.each([
  ['/ourtopic/{id}', 'ourtopic'],
  ['/T0123abc{id}/send', 'T0123abc'],
  ['/send?to=T0123abc{id}', 'T0123abc'],
])('an answer does not show the secret beside the placeholder of %s', (path, secret) => {
  const writer = writerOf({ url: undefined, urlFile: 'url' }, { url: HOST + path });
  expect(withoutCredentials(`{"topic":"${secret}"}`, writer.credentialsWith([]))).toBe('{"topic":"(withheld)"}');
});
