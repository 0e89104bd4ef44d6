// CORS: off by default, for exact origins or all, with readable errors.
import { describe, expect, test } from 'vitest';
import { load, refusal, SENTINELS } from '../../../support/load-config.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createTestApp, keysFor, sharedTestApp } from '../../../support/test-app.ts';

const ORIGIN = 'https://app.example';
const LOCAL = 'http://localhost:5173';
const named = await sharedTestApp({ corsOrigins: [ORIGIN, LOCAL] });
const open = await sharedTestApp({ corsOrigins: '*' });
const closed = await sharedTestApp();

const corsOf = (headers: Record<string, unknown>) =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => name.startsWith('access-control-')));

test.each([
  ['an item list', '/v1/items'],
  ['an invalid query', '/v1/items?limit=0'],
  ['a missing item', '/v1/items/1-0-0'],
  ['a page', '/problems'],
  ['an unknown path', '/unknown'],
  ['a probe', '/readyz'],
])('%s can be read by scripts of the allowed origins only', async (_name, url) => {
  for (const origin of [ORIGIN, LOCAL]) {
    const { headers } = await named.get(url, { origin });
    expect(corsOf(headers)).toEqual({
      'access-control-allow-origin': origin,
      'access-control-expose-headers': '*',
    });
    expect(headers['vary']).toMatch(/\bOrigin\b/);
  }
  for (const origin of [`${ORIGIN}.evil`, 'http://app.example', `${ORIGIN}:8443`, 'null', 'https://APP.example']) {
    const { headers } = await named.get(url, { origin });
    expect(headers).not.toHaveProperty('access-control-allow-origin');
    // For caches.
    expect(headers['vary']).toMatch(/\bOrigin\b/);
  }
  expect((await open.get(url, { origin: 'https://any.example' })).headers['access-control-allow-origin']).toBe('*');
  const { headers } = await closed.get(url, { origin: ORIGIN });
  expect(corsOf(headers)).toEqual({});
  expect(headers).not.toHaveProperty('vary');
});

const preflight = (origin: string) => {
  const wanted = {
    'access-control-request-method': 'POST',
    'access-control-request-headers': 'content-type,idempotency-key',
  };
  return named.app.inject({ method: 'OPTIONS', url: '/v1/items', headers: { origin, ...wanted } });
};

test('a preflight gets 204, Allow, and the allowed headers, unless it is of another origin', async () => {
  const answer = await preflight(ORIGIN);
  expect(answer.statusCode).toBe(204);
  expect(answer.headers['allow']).toBe('GET, HEAD, OPTIONS, POST');
  expect(corsOf(answer.headers)).toMatchObject({
    'access-control-allow-origin': ORIGIN,
    'access-control-allow-methods': 'GET, HEAD, POST, PUT, PATCH, DELETE',
    'access-control-allow-headers': 'content-type,idempotency-key',
    'access-control-max-age': '7200',
  });
  const refused = await preflight('https://evil.example');
  expect(refused.statusCode).toBe(204);
  expect(refused.headers).not.toHaveProperty('access-control-allow-origin');
});

test('OPTIONS for an unknown path is a 404, as without CORS', async () => {
  problemOf(await named.app.inject({ method: 'OPTIONS', url: '/unknown' }), 404, 'not-found');
});

test('a script can read that its key is wrong, and the results of its stream', async () => {
  await using guarded = await createTestApp({ corsOrigins: [ORIGIN], keys: keysFor({ right: ['items:write'] }) });
  for (const [authorization, status] of [
    ['wrong', 401],
    ['right', 200],
  ] as const) {
    const headers = { origin: ORIGIN, authorization, 'content-type': 'application/x-ndjson' };
    const answer = await guarded.post('{"content":1}\n', headers, '/v1/items/batch');
    expect([answer.statusCode, answer.headers['access-control-allow-origin']]).toEqual([status, ORIGIN]);
  }
});

describe('CORS_ORIGINS', () => {
  test.each<[string, unknown]>([
    ['*', '*'],
    [`${ORIGIN}, ${LOCAL}`, [ORIGIN, LOCAL]],
    ['http://[::1]:8080', ['http://[::1]:8080']],
    // It matches no origin, but must not prevent the start.
    [`${ORIGIN},https://*.example`, [ORIGIN, 'https://*.example']],
  ])('%s', (text, expected) => {
    expect(load({ ...SENTINELS, CORS_ORIGINS: text }).CORS_ORIGINS).toEqual(expected);
  });

  test.each([
    ['a path', `${ORIGIN}/`],
    ['the default port', `${ORIGIN}:443`],
    ['capitals', 'https://APP.example'],
    ['no scheme', 'app.example'],
    ['null', 'null'],
    ['a pattern', '*.example'],
    ['* and another one', `*,${ORIGIN}`],
    ['an empty one', `${ORIGIN},`],
    ['another scheme', 'ftp://app.example'],
    ['65 origins', Array.from({ length: 65 }, (_, i) => `https://a${i}.example`).join(',')],
  ])('is refused with %s', (_name, text) => {
    expect(refusal({ ...SENTINELS, CORS_ORIGINS: text })).toMatch(/^CORS_ORIGINS must /);
  });
});
