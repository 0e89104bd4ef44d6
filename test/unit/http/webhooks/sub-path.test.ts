// A path after the name of a source is kept, and tells events apart.
import { expect, test } from 'vitest';
import { differences } from '../../../../src/features/history/differences.ts';
import { contentDiffers } from '../../../../src/model/content.ts';
import { atOnce } from '../../../../src/lib/slices.ts';
import { packWebhook, unpackWebhook } from '../../../../src/features/sources/rejected-webhook.ts';
import { meets, where } from '../../../../src/features/delivery/item-filter.ts';
import { hmac, HOST, SECRET } from '../../../support/senders.ts';
import { sourcesIn, webhook } from '../../../support/sources.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const signed = { scheme: 'hmac', header: 'x-signature', signs: '{url}{body}', encoding: 'hex', secretFile: 'secret' };
const entries = {
  open: { verify: 'none' },
  ignoring: { verify: 'none', ignore: ['/at'] },
  keyed: { verify: 'none', dedupKey: 'body:/id' },
  both: { verify: 'none', dedupKey: ['path', 'body:/id'] },
  token: { verify: { scheme: 'token', in: 'header:x-token', secretFile: 'secret' } },
  signed: { verify: signed },
  proxied: { verify: { ...signed, url: 'https://public.example/in' } },
};
const sources = sourcesIn(JSON.stringify({ sources: entries }), { '/etc/secret': SECRET });
const service = await sharedTestApp({ sources });
const post = (path: string, body = '{"id":17}', headers = {}) => service.post(body, headers, `/v1/sources/${path}`);
const items = () => service.items.saves.map(({ item }) => item);
const matches = (path: object) => items().map((item) => meets(where.parse({ path }), item));

test.each([
  ['/orders/paid?a=1', '/orders/paid'],
  ['//orders//paid/', '/orders//paid/'],
  ['/100%/K%FCche', '/100%/K%FCche'],
  ['/v1.2/..more', '/v1.2/..more'],
  ['/checks', '/checks'],
  ['/', undefined],
])('a webhook to %s has the path %s', async (sent, path) => {
  const { id } = (await post(`open${sent}`)).json<{ id: string }>();
  expect((await service.get(`/v1/items/${id}/request`)).json<{ path?: string }>().path).toBe(path);
});

test.each([
  ['open', [201, 201, 201, 200]],
  ['ignoring', [201, 201, 201, 200]],
  ['both', [201, 201, 201, 200]],
  ['keyed', [201, 200, 200, 200]],
])('%s: one body without a path, at two paths, and once more gets %j', async (name, expected) => {
  const statuses = [];
  for (const path of ['', '/paid', '/shipped', '/paid']) statuses.push((await post(name + path)).statusCode);
  expect(statuses).toEqual(expected);
});

test('a duplicate at another path is marked, with both paths', async () => {
  for (const path of ['paid', 'shipped']) await post(`keyed/${path}`);
  const [first, second] = items();
  expect(contentDiffers(second!, first!)).toBe(true);
  expect(atOnce(differences(first!, second!)).changes).toEqual([
    { in: 'path', path: '', saved: '/paid', repeated: '/shipped' },
  ]);
});

test('a filter reads the path without its escapes', async () => {
  for (const path of ['', '/r%C3%A4ume/7', '/doors/7']) await post(`open${path}`);
  expect([matches({ prefix: '/räume/' }), matches({ exists: false })]).toEqual([
    [false, true, false],
    [true, false, false],
  ]);
});

test('each GET with only a path is an event, and needs the secret', async () => {
  const statuses = [];
  for (const headers of [{ 'x-token': SECRET }, { 'x-token': SECRET }, {}])
    statuses.push((await service.get('/v1/sources/token/door/opened', headers)).statusCode);
  expect(statuses).toEqual([201, 201, 401]);
});

test('the routes below a source stay', async () => {
  expect((await service.get('/v1/sources/open/rejections')).json()).toEqual({ rejections: [] });
  expect((await service.get('/v1/sources/open/checks/')).body).toBe('{"checks":[]}');
  expect((await post('open/kept')).statusCode).toBe(405);
  expect(items()).toEqual([]);
});

test.each(['a%2F..%2Fadmin', '%252e%252e/admin', '..;/admin', 'a%5C..', 'a'.repeat(1_000)])(
  'the path %s gets 400',
  async (path) => {
    expect([(await post(`open/${path}`)).statusCode, items()]).toEqual([400, []]);
  },
);

test('a path with the secret of the source is not stored', async () => {
  await post(`token/${encodeURIComponent(SECRET)}`, '{}', { 'x-token': SECRET });
  expect(items()[0]?.original?.withheld).toContain('path');
  expect(items()[0]?.original).not.toHaveProperty('path');
});

test.each([
  ['signed', `https://${HOST}/v1/sources/signed`],
  ['proxied', 'https://public.example/in'],
])('%s: a signature of the address covers the path', async (name, url) => {
  const signedFor = (address: string) =>
    post(`${name}/paid`, '{}', { host: HOST, 'x-signature': hmac(`${address}{}`) });
  expect([(await signedFor(url)).statusCode, (await signedFor(`${url}/paid`)).statusCode]).toEqual([401, 201]);
});

test('a rejected webhook keeps its path', () => {
  const kept = packWebhook(
    { webhook: { ...webhook({ body: '{}' }), path: '/paid' }, receivedMs: 0 },
    sources.get('signed')!,
  );
  expect(unpackWebhook(kept)?.webhook.path).toBe('/paid');
});
