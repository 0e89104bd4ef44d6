// Behind a proxy: which forwarding headers count, the URL that signatures cover, and the second header for the API key.
import { createHmac } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { ProxyWatch } from '../../../../src/http/admission/access/proxy-watch.ts';
import { verifyRejected } from '../../../../src/features/rejected/accept-rejected.ts';
import { atOnce } from '../../../../src/lib/slices.ts';
import { allowedHostsOf } from '../../../../src/app/config.ts';
import { packWebhook } from '../../../../src/features/sources/rejected-webhook.ts';
import type { AppDeps } from '../../../../src/http/app.ts';
import { load, SENTINELS } from '../../../support/load-config.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { sourceWith, webhook } from '../../../support/sources.ts';
import { createTestApp, keysFor, PROXY_ADDRESS } from '../../../support/test-app.ts';

type Headers = Readonly<Record<string, string>>;

const FORWARDED = {
  host: 'nginx:8080',
  'x-forwarded-for': '203.0.113.5',
  'x-forwarded-host': 'example.com:8443',
  'x-forwarded-proto': 'https',
  'x-forwarded-prefix': '/hooks',
};
/** As our nginx passes the request of a proxy on. */
const TRUSTED = { ...FORWARDED, 'x-forwarded-by': 'trusted=10.0.0.9' };
const UNTRUSTED = {
  ...FORWARDED,
  'x-forwarded-for': '10.0.0.9',
  'x-forwarded-proto': 'http',
  'x-forwarded-by': 'untrusted=10.0.0.9',
};

async function open(deps: Partial<AppDeps> = {}) {
  const service = await createTestApp({ allowedHosts: ['*'], ...deps });
  const send = (url: string, headers: Headers, payload?: string, remoteAddress = PROXY_ADDRESS) =>
    service.app.inject({
      url,
      remoteAddress,
      headers: { 'content-type': 'application/json', ...headers },
      ...(payload !== undefined && { method: 'POST', payload }),
    });
  return Object.assign(service, { send });
}

test.each<[string, Headers, string, string?]>([
  ['a trusted proxy', FORWARDED, 'https://example.com:8443/hooks'],
  ['one before our nginx', TRUSTED, 'https://example.com:8443/hooks'],
  ['two proxies', { ...TRUSTED, 'x-forwarded-host': 'example.com, inner' }, 'https://example.com/hooks'],
  ['a port apart', { ...TRUSTED, 'x-forwarded-host': 'a.test', 'x-forwarded-port': '444' }, 'https://a.test:444/hooks'],
  ['a prefix that names a host', { ...TRUSTED, 'x-forwarded-prefix': '//evil.example' }, 'https://example.com:8443'],
  ['a proxy that does not say "https"', { host: 'a.test:444', referer: 'https://a.test:444/' }, 'https://a.test:444'],
  ['a link on another website', { host: 'a.test:444', referer: 'https://evil.example/' }, 'http://a.test:444'],
  ['an untrusted one before our nginx', UNTRUSTED, 'http://nginx:8080'],
  ['a stranger who claims to be trusted', TRUSTED, 'http://nginx:8080', '198.51.100.1'],
])('the links of notices, after a visit through %s', async (_what, headers, origin, from) => {
  const notices = { reachedAt: vi.fn<() => void>(), test: vi.fn<() => never>(), outage: vi.fn<() => never>() };
  await using service = await open({ notices });
  await service.send('/v1/access', headers, undefined, from);
  expect(notices.reachedAt.mock.calls).toEqual([[origin, 'operator']]);
});

test.each<[string | null, Headers, string]>([
  [null, TRUSTED, '/hooks'],
  [null, UNTRUSTED, ''],
  ['https://example.com/in', { host: 'example.com' }, '/in'],
  ['https://example.com/in', { host: 'server.internal:8080' }, ''],
])('with PUBLIC_URL=%s and %j, Location and Link begin with %j', async (publicUrl, headers, prefix) => {
  await using service = await open({ publicUrl });
  await service.save('first');
  const saved = await service.send('/v1/items', headers, '{"content":"second"}');
  expect(saved.headers['location']).toBe(`${prefix}/v1/items/${saved.json<{ id: string }>().id}`);
  expect((await service.send('/v1/items?limit=1', headers)).headers['link']).toMatch(new RegExp(`^<${prefix}/v1/`));
  expect((await service.send('/v1/access', headers)).json()).toMatchObject({ publicUrl });
});

test('the host of PUBLIC_URL is allowed', () => {
  const config = load({ ...SENTINELS, ALLOWED_HOSTS: 'a.example', PUBLIC_URL: 'https://B.example:8443/hooks' });
  expect(allowedHostsOf(config)).toEqual(['a.example', 'b.example']);
});

describe('a signature that covers the URL', () => {
  const PATH = '/v1/sources/one';
  const SECRET = 'secret-of-square';
  const source = sourceWith({ verify: { scheme: 'square', secretFile: 'secret' } }, SECRET);
  const signed = (url: string) => ({
    'x-square-hmacsha256-signature': createHmac('sha256', SECRET).update(`${url}{}`).digest('base64'),
  });

  test.each<[string | null, Headers, number]>([
    ['https://example.com:8443/hooks', { host: '127.0.0.1:8080' }, 201],
    [null, TRUSTED, 201],
    [null, UNTRUSTED, 401],
  ])('with PUBLIC_URL=%s and %j: %i', async (publicUrl, headers, status) => {
    await using service = await open({ publicUrl, sources: new Map([['one', source]]) });
    const answer = await service.send(PATH, { ...headers, ...signed(`https://example.com:8443/hooks${PATH}`) }, '{}');
    expect(answer.statusCode).toBe(status);
  });

  test('is rejected with the URL that was used, without its sub-path and query', async () => {
    const recorder = new Recorder(NO_HISTORY, Date.now);
    const rejected = vi.spyOn(recorder, 'rejected');
    const history = { recorder, store: NO_HISTORY };
    await using service = await open({ history, sources: new Map([['one', source]]) });
    await service.send(`${PATH}/hidden?token=hidden`, { ...TRUSTED, ...signed('https://other.example') }, '{}');
    const detail = rejected.mock.calls[0]?.[2]().detail;
    expect(detail).toContain(
      `https://example.com:8443/hooks${PATH}/… (if the sender uses another URL, set PUBLIC_URL)`,
    );
    expect(detail).not.toContain('hidden');
  });

  test('can be recovered once PUBLIC_URL is set', () => {
    const sent = webhook({ headers: signed(`https://example.com/hooks${PATH}`), body: '{}' });
    const record = packWebhook(
      { webhook: { ...sent, urls: () => [`https://example.com${PATH}`] }, receivedMs: 1 },
      source,
    );
    const verified = (publicUrl: string | null) =>
      atOnce(verifyRejected({ record, position: 1 }, source, { publicUrl, maxContentBytes: 1_024 }));
    expect([verified(null), verified('https://example.com/hooks')]).toMatchObject(['invalid', { receivedMs: 1 }]);
  });
});

describe('an untrusted proxy', () => {
  test.each<[string, Headers, string, string | undefined]>([
    ['before our nginx', UNTRUSTED, PROXY_ADDRESS, '10.0.0.9'],
    ['before an instance', FORWARDED, '::ffff:127.0.0.1', 'loopback'],
    ['on the internet', FORWARDED, '198.51.100.1', undefined],
    ['that an edited nginx.conf trusts', { ...UNTRUSTED, 'x-forwarded-for': '203.0.113.5' }, PROXY_ADDRESS, undefined],
    ['that is only our nginx', FORWARDED, PROXY_ADDRESS, undefined],
    ['that is only a client', {}, '10.0.0.9', undefined],
  ])('%s', async (_what, headers, from, advice) => {
    const proxyWatch = new ProxyWatch(() => 0);
    await using service = await open({ proxyWatch });
    await service.send('/v1/items', headers, undefined, from);
    expect(/TRUST_PROXY=(\S+)/.exec(proxyWatch.problems[0]?.text ?? '')?.[1]).toBe(advice);
  });

  test('is a problem until it is trusted, or silent for an hour', async () => {
    let nowMs = 0;
    const proxyWatch = new ProxyWatch(() => nowMs);
    await using service = await open({ proxyWatch });
    const counts = [];
    for (const headers of [UNTRUSTED, {}, TRUSTED, UNTRUSTED]) {
      await service.send('/v1/items', headers);
      counts.push(proxyWatch.problems.length);
    }
    nowMs = 3_600_001;
    expect([...counts, proxyWatch.problems.length]).toEqual([1, 1, 0, 1, 0]);
  });
});

describe('without API keys', () => {
  const local = { isLocalWithoutKeys: true, publicUrl: 'https://hooks.example.com' };

  test.each<[string, Headers, number]>([
    ['this machine', { host: 'localhost:8080', 'x-forwarded-for': '127.0.0.1', 'x-forwarded-proto': 'http' }, 200],
    ['a container beside the service', { host: 'nginx:8080', 'x-forwarded-for': '172.18.0.4' }, 200],
    ['a name in ALLOWED_HOSTS', { host: 'items.example.com' }, 200],
    ['a trusted proxy', TRUSTED, 401],
    ['an untrusted one that rewrites Host', { host: 'localhost', 'x-forwarded-before': '203.0.113.5' }, 401],
    ['a tunnel before an instance', { host: 'localhost', 'x-forwarded-for': '203.0.113.5' }, 401],
    ['a tunnel that only passes on the host of PUBLIC_URL', { host: 'hooks.example.com' }, 401],
  ])('items are read through %s with %j: %i', async (_what, headers, status) => {
    await using service = await open(local);
    expect((await service.send('/v1/items', headers)).statusCode).toBe(status);
  });

  test('a proxy brings webhooks and health checks, but no other item', async () => {
    await using service = await open({ ...local, sources: new Map([['one', sourceWith({})]]) });
    const statusOf = async (url: string, body?: string) => (await service.send(url, TRUSTED, body)).statusCode;
    expect(await statusOf('/v1/sources/one', '{"order":1}')).toBe(201);
    expect(await statusOf('/livez')).toBe(200);
    expect(await statusOf('/v1/items', '{"content":1}')).toBe(401);
    expect(await statusOf('/v1/items/batch?source=one', '{"items":[{"content":1}]}')).toBe(401);
    expect(await statusOf('/v1/sources/one/rejections')).toBe(401);
  });

  test('a proxy does not show the data of the status page', async () => {
    await using service = await open({ ...local, status: {} as AppDeps['status'] });
    const statusOf = async (headers: Headers) =>
      (await service.app.inject({ method: 'HEAD', url: '/status/events', headers })).statusCode;
    expect([await statusOf({ host: 'localhost' }), await statusOf(TRUSTED)]).toEqual([200, 401]);
  });

  test('the first API key opens the way through the proxy', async () => {
    await using service = await open({ ...local, keys: keysFor({ 'Bearer right': ['items:read'] }) });
    expect((await service.send('/v1/items', { ...TRUSTED, authorization: 'Bearer right' })).statusCode).toBe(200);
  });
});

test.each<[Headers, number]>([
  [{ 'x-api-key': 'right' }, 200],
  [{ 'x-api-key': 'right', authorization: 'Basic am86cGFzc3dvcmQ=' }, 200],
  [{ 'x-api-key': 'right', authorization: 'Bearer of-the-gateway' }, 200],
  [{ 'x-api-key': 'of-the-gateway', authorization: 'Bearer right' }, 200],
  [{ 'x-api-key': 'wrong' }, 401],
  [{ 'x-api-key': 'writer' }, 403],
])('the API key in %j: %i', async (headers, status) => {
  await using service = await open({
    keys: keysFor({ 'Bearer right': ['items:read'], 'Bearer writer': ['items:write'] }),
  });
  expect((await service.get('/v1/items', headers)).statusCode).toBe(status);
});
