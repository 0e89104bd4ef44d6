// Common behaviour of all routes: methods, unknown paths, request ids, draining, problem pages, probes and metrics.
import type { FastifyInstance } from 'fastify';
import { describe, expect, test } from 'vitest';
import { buildApp, buildOpsApp, buildStreamApp, urlOf } from '../../../../src/http/app.ts';
import { escaped, hashSource } from '../../../../src/http/routes/pages/page.ts';
import { PROBLEMS } from '../../../../src/http/server/response/problems.ts';
import { Readiness } from '../../../../src/lib/observability/readiness.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createTestApp, keysFor, sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();

/** As a browser resolves them on a page with this path. Without those in the script of the console. */
const linksOf = (html: string, path = '/'): string[] =>
  [...html.replace(/<script type.*/s, '').matchAll(/(?: href="| src="| action="|url\(')(?!data:)([^"']*)/g)].map(
    ([, link = '']) => new URL(link, `http://host${path}`).pathname,
  );

test.each(['/', '/console/', '/console/sources/shop?a=/b', '/docs', '/docs/', '/problems', '/problems/not-found'])(
  'all links of %s stay below the path of a proxy, and its style stays allowed',
  async (path) => {
    const { body, headers } = await service.get(path);
    const links = linksOf(body, `/in/hooks${path}`);
    expect(links).toEqual(expect.arrayContaining(['/in/hooks/docs', '/in/hooks/assets/text.woff2']));
    expect(links.filter((link) => !link.startsWith('/in/hooks/'))).toEqual([]);
    expect(headers['content-security-policy']).toContain(hashSource(/<style>(.*?)<\/style>/s.exec(body)?.[1] ?? ''));
  },
);

test('the links of /item have the path of PUBLIC_URL', async () => {
  await using below = await createTestApp({ publicUrl: 'https://home.test/hooks' });
  const links = linksOf((await below.get('/item', { host: 'home.test' })).body);
  expect(links).toContain('/hooks/item');
  expect(links.filter((link) => !link.startsWith('/hooks/'))).toEqual([]);
});

test('GET / links to the other pages', async () => {
  const { body, headers } = await service.get('/');
  expect(headers['content-type']).toBe('text/html; charset=utf-8');
  expect(linksOf(body)).toEqual(expect.arrayContaining(['/item', '/docs', '/openapi.json', '/problems']));
  for (const link of linksOf(body)) expect((await service.get(link)).statusCode).toBe(200);
});

test.each(['/v1', '/v2/items', '/v1/item', '/V1/items', '/v1/items/1/2', '/items', '/favicon.ico'])(
  '404 for %s, with every method and whatever the headers',
  async (url) => {
    for (const method of ['GET', 'POST', 'PUT', 'DELETE'] as const) {
      const load = method === 'GET' ? {} : { payload: 'x', headers: { 'content-type': 'nonsense' } };
      problemOf(await service.app.inject({ method, url, ...load }), 404, 'not-found');
    }
  },
);

test('400 for an address that cannot be decoded', async () => {
  for (const url of ['/%zz', '/v1/items/%zz', '/v1/items/%', '/problems/%ff', '/v1/items/%c3%28']) {
    problemOf(await service.get(url), 400, 'bad-request');
  }
});

test('while draining every response closes its connection', async () => {
  await using draining = await createTestApp();
  draining.readiness.drain();
  const answers = await Promise.all([
    draining.save('hello'),
    draining.save(5),
    ...['/v1/items', '/livez', '/metrics', '/unknown', '/%zz'].map((url) => draining.get(url)),
    draining.app.inject({ method: 'OPTIONS', url: '/v1/items' }),
    draining.app.inject({ method: 'PUT', url: '/v1/items' }),
  ]);
  expect(answers.map(({ headers }) => headers['connection'])).toEqual(answers.map(() => 'close'));
  expect(answers[0]?.statusCode).toBe(201);
});

test('/problems links to a page for each problem, with its status and advice', async () => {
  const { body } = await service.get('/problems');
  expect(linksOf(body.slice(body.indexOf('<main')))).toEqual(Object.keys(PROBLEMS).map((slug) => `/problems/${slug}`));
  for (const [slug, { status, title, advice }] of Object.entries(PROBLEMS)) {
    const answer = await service.get(`/problems/${slug}`);
    expect(answer.headers['content-type']).toBe('text/html; charset=utf-8');
    const shown = answer.body.replaceAll(/<\/?code>/g, '`');
    for (const text of [slug, String(status), title, advice]) expect(shown).toContain(escaped(text));
  }
  for (const slug of ['nothing', '__proto__', 'constructor', 'x'.repeat(5_000), '%00']) {
    problemOf(await service.get(`/problems/${slug}`), 404, 'not-found');
  }
  const page = await service.get('/problems/nothing', { accept: 'text/html,*/*;q=0.8' });
  expect([page.statusCode, page.headers['content-type']]).toEqual([404, 'text/html; charset=utf-8']);
  expect(page.body).toContain('No problem has this name');
});

describe.each([
  ['the application', buildApp],
  ["the operators' application", buildOpsApp],
])('probes and metrics of %s', (_name, build) => {
  test('/livez is 200 in every state, /readyz is 503 while starting and draining', async () => {
    await using ops = await createTestApp({ readiness: new Readiness(15_000) }, build);
    const states = async () => {
      const alive = await ops.get('/livez');
      expect([alive.statusCode, alive.json()]).toEqual([200, { status: 'alive' }]);
      const answer = await ops.get('/readyz');
      expect(answer.headers['cache-control']).toBe('no-store');
      if (answer.statusCode === 200) return answer.json<object>();
      expect(answer.headers['retry-after']).toBe('1');
      const { state, storeReachable } = problemOf(answer, 503, 'not-ready');
      return [state, storeReachable];
    };
    expect(await states()).toEqual(['starting', false]);
    ops.readiness.storeResponded(true);
    ops.readiness.started();
    expect(await states()).toEqual({ status: 'ready', storeReachable: true });
    ops.readiness.drain();
    expect(await states()).toEqual(['draining', true]);
  });

  test('/metrics is Prometheus text, and not for websites that point their name at the service', async () => {
    await using ops = await createTestApp({ allowedHosts: ['monitored.example'] }, build);
    problemOf(await ops.get('/metrics', { host: 'rebound.example' }), 400, 'bad-request');
    const answer = await ops.get('/metrics', { host: 'monitored.example:9464' });
    expect(answer.headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8');
    expect(answer.body).toMatch(/^# HELP /);
  });

  test('its problems link to pages that it serves', async () => {
    await using ops = await createTestApp({}, build);
    const { type } = problemOf(await ops.get('/unknown'), 404, 'not-found');
    expect((await ops.get(type)).statusCode).toBe(200);
  });
});

test('only operators learn why an instance is not ready', async () => {
  const readiness = new Readiness(15_000);
  readiness.obstructedBy([{ effect: 'forbids', text: 'redis-1 evicts keys' }]);
  await using clients = await createTestApp({ servesMetrics: false, readiness });
  await using both = await createTestApp({ readiness, keys: keysFor({}) });
  for (const one of [clients, both]) expect((await one.get('/readyz')).body).not.toContain('redis-1');
  await using ops = await createTestApp({ readiness }, buildOpsApp);
  expect((await ops.get('/readyz')).body).toContain('redis-1');
});

test('with a port for operators, clients find no metrics, and operators no items', async () => {
  await using clients = await createTestApp({ servesMetrics: false });
  problemOf(await clients.get('/metrics'), 404, 'not-found');
  await using ops = await createTestApp({}, buildOpsApp);
  problemOf(await ops.save('hello'), 404, 'not-found');
});

test('the status is a 503 while the instance shuts down, so that its client asks another one', async () => {
  problemOf(await service.get('/v1/status'), 503, 'draining');
});

test.each([
  ['operators', buildOpsApp, '/livez', 'GET, HEAD, OPTIONS'],
  ['streams', buildStreamApp, '/v1/items/batch', 'OPTIONS, POST'],
])('the port for %s also names the methods of a path', async (_name, build, url, allow) => {
  await using other = await createTestApp({}, build);
  expect(await other.app.inject({ method: 'PUT', url })).toMatchObject({ statusCode: 405, headers: { allow } });
});

test('a rare method gets 405 like any other, and the response and the log name it', async () => {
  await using own = await createTestApp();
  const answer = await own.app.inject({ method: 'PROPFIND' as 'GET', url: '/v1/items/1-0-0' });
  expect(problemOf(answer, 405, 'method-not-allowed').detail).toBe(
    'this URL supports DELETE, GET, HEAD, OPTIONS, not PROPFIND',
  );
  expect(own.log()).toContain('"method":"PROPFIND","route":"/v1/items/:id"');
});

test('the URL of an application has an IPv6 address in brackets', () => {
  const server = { address: () => ({ address: '::1', family: 'IPv6', port: 3_000 }) };
  expect(urlOf({ server } as FastifyInstance)).toBe('http://[::1]:3000');
});
