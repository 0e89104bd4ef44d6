// Pages of other sites cannot read (DNS rebinding) or send items.
import { connect } from 'node:http2';
import { json } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { buildStreamApp } from '../../../../src/http/app.ts';
import { isKnownHost } from '../../../../src/http/admission/access/known-hosts.ts';
import { load, refusal, SENTINELS } from '../../../support/load-config.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createTestApp, keysFor, sharedTestApp } from '../../../support/test-app.ts';

test.each([
  ['addresses', '127.0.0.1:8080 10.1.2.3 [::1]:8080 [::ffff:127.0.0.1]'],
  [
    'names of this machine or network',
    'localhost LOCALHOST:8080 localhost. a.localhost api:3000 printer.local shop.test',
  ],
  ['names of containers', 'host.docker.internal:8080 api.items.svc:9464 api.items.svc.cluster.local'],
  ['the configured name', 'Items.Example:8443'],
])('%s are known', (_name, hosts) => {
  expect(hosts.split(' ').filter((host) => !isKnownHost(host, ['items.example']))).toEqual([]);
});

test.each([
  ['other names', 'evil.example evil.example:8080 evil.example. xitems.example sub.items.example'],
  ['names that begin like known ones', '127.0.0.1.evil.example localhost.evil.example items.example.evil.example'],
  ['names that end like private ones', 'evil.latest evil.notlocal'],
  ['names that lead to addresses', '127.0.0.1.nip.io 0x7f.1 127.1'],
  ['what is no name', '[evil.example] [bad.cafe] [::1 a:b:c 127.0.0.1@evil.example'],
])('%s are unknown, unless all are allowed', (_name, hosts) => {
  expect(hosts.split(' ').filter((host) => isKnownHost(host, ['items.example']))).toEqual([]);
  expect(hosts.split(' ').filter((host) => !isKnownHost(host, ['*']))).toEqual([]);
});

const open = await sharedTestApp({ allowedHosts: ['items.example'] });

describe('without API keys', () => {
  const rebound = { host: 'evil.example:8080', origin: 'http://evil.example:8080', 'sec-fetch-site': 'same-origin' };

  test.each(['/v1/items', '/v1/items/1-0-0', '/v1/stats', '/metrics', '/openapi.json'])(
    '%s can be read under known names only',
    async (url) => {
      // Twice, because the last name is remembered.
      for (let i = 0; i < 2; i++)
        expect(problemOf(await open.get(url, rebound), 400, 'bad-request').detail).toContain('ALLOWED_HOSTS');
      for (const host of ['localhost:8080', 'items.example']) {
        expect((await open.get(url, { host })).statusCode, host).not.toBe(400);
      }
    },
  );

  test('nothing is saved or erased', async () => {
    problemOf(await open.save('rebound', rebound), 400, 'bad-request');
    const erasure = await open.app.inject({ method: 'DELETE', url: '/v1/items/1-0-0', headers: rebound });
    problemOf(erasure, 400, 'bad-request');
    expect(open.items.saves).toEqual([]);
  });

  test('also over HTTP/2, where the header has another name', async () => {
    await using streams = await createTestApp({}, buildStreamApp);
    const session = connect(await streams.app.listen({ host: '127.0.0.1', port: 0 }));
    const codes: unknown[] = [];
    for (const authority of ['evil.example', 'localhost']) {
      const stream = session.request({ ':method': 'POST', ':path': '/v1/items/batch', ':authority': authority });
      codes.push(((await json(stream.end())) as { code: string }).code);
    }
    session.close();
    expect(codes).toEqual(['bad-request', 'malformed-json']);
  });
});

test('with API keys every name works, because browsers have no key; but not for the metrics, which need none', async () => {
  await using withKeys = await createTestApp({ keys: keysFor({ reader: ['items:read'] }) });
  const host = 'items.example';
  problemOf(await withKeys.get('/v1/items', { host }), 401, 'unauthorized');
  expect((await withKeys.get('/v1/items', { host, authorization: 'reader' })).statusCode).toBe(200);
  problemOf(await withKeys.get('/metrics', { host }), 400, 'bad-request');
});

test.each(['text/plain', 'application/x-www-form-urlencoded', 'multipart/form-data; boundary=x', ''])(
  'a form of another site, or a script without permission (%s), saves nothing',
  async (type) => {
    const headers = { origin: 'https://evil.example', 'sec-fetch-site': 'cross-site', 'content-type': type };
    for (const url of ['/v1/items', '/v1/items/batch', '/v1/items/lookup']) {
      problemOf(await open.post('{"content":"forged"}', headers, url), 415, 'unsupported-media-type');
    }
    expect(open.items.saves).toEqual([]);
  },
);

const read = (text?: string) => load({ ...SENTINELS, ALLOWED_HOSTS: text }).ALLOWED_HOSTS;

test('ALLOWED_HOSTS has names only', () => {
  expect([read(), read(''), read('*')]).toEqual([undefined, undefined, ['*']]);
  expect(read('Items.Example, other.example')).toEqual(['items.example', 'other.example']);
  for (const text of ['items.example:8080', 'https://items.example', '*.example', 'a,,b']) {
    expect(refusal({ ...SENTINELS, ALLOWED_HOSTS: text })).toMatch(/^ALLOWED_HOSTS /);
  }
});
