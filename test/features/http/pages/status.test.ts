// /status over a socket: the page, its events, the limit of viewers, and shutdown.
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { buildApp, buildOpsApp } from '../../../../src/http/app.ts';
import { ENDLESS_TIMES } from '../../../../src/http/server/limits.ts';
import { MAX_STATUS_VIEWERS } from '../../../../src/http/routes/pages/status-routes.ts';
import { StatusAggregator } from '../../../../src/features/status/aggregator.ts';
import { readReport, type Snapshot } from '../../../../src/features/status/report.ts';
import { waitFor } from '../../../../stack/wait.ts';
import { aggregatorDeps } from '../../../support/aggregator-deps.ts';
import { EventStream } from '../../../support/event-stream.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createTestApp, type TestApp } from '../../../support/test-app.ts';

let aggregator: StatusAggregator;
let service: TestApp;
let url: string;

async function start(times = ENDLESS_TIMES, version = '1'): Promise<void> {
  aggregator = new StatusAggregator(aggregatorDeps('a', version));
  service = await createTestApp({ status: aggregator, allowedHosts: ['status.example'], times });
  url = `${await service.app.listen({ host: '127.0.0.1', port: 0 })}/status/events`;
}
async function stop(): Promise<void> {
  aggregator.stop();
  await service[Symbol.asyncDispose]();
}
beforeEach(() => start());
afterEach(stop);

const becomes = (condition: () => boolean, what: string) => waitFor(condition, { everyMs: 1, what });

test('the page can be cached, and is neither logged nor measured', async () => {
  const answer = await service.get('/status');
  expect([answer.statusCode, answer.headers['content-type']]).toEqual([200, 'text/html; charset=utf-8']);
  expect(answer.headers).toMatchObject({ 'x-content-type-options': 'nosniff', 'cache-control': 'no-cache' });
  expect((await service.get('/status', { 'if-none-match': String(answer.headers['etag']) })).statusCode).toBe(304);
  expect(service.lines().filter(({ level, msg }) => msg === 'request' && level !== 'debug')).toEqual([]);
  expect(await service.metrics.registry.metrics()).not.toMatch(/route="\/status[^"]*",status_code="(200|304)"/);
});

test.each(['/status', '/', '/console/events/1-0-0', '/item', '/problems'])(
  '%s needs no file of its version, and can run only its own script and connect only to its own origin',
  async (path) => {
    const { body, headers } = await service.get(path);
    const policy = String(headers['content-security-policy']);
    expect(policy).toMatch(/^default-src 'none';.*frame-ancestors 'none'$/);
    expect(policy).not.toMatch(/\*|https?:|unsafe|(script|style)-src[^;]*'self'/);
    expect(body).not.toMatch(/<script src|<link rel="stylesheet"/);
    const parts = [...body.matchAll(/<(style|script)[^>]*>([^]*?)<\/\1>/g)];
    expect(parts.length).toBeGreaterThan(0);
    for (const [, kind, text = ''] of parts)
      expect(policy).toContain(`${kind}-src 'sha256-${hash('sha256', text, 'base64')}'`);
  },
);

test('events arrive in order, each with the complete state', async () => {
  await using stream = await EventStream.open(url);
  expect(stream.response.statusCode).toBe(200);
  expect(stream.response.headers).toMatchObject({
    'content-type': 'text/event-stream',
    'cache-control': 'no-store, no-transform',
    'x-accel-buffering': 'no',
    'x-content-type-options': 'nosniff',
  });
  expect(await stream.next()).toEqual({ retry: '1000' });
  for (let n = 0; n < 3; n++) {
    expect(await stream.nextItem<Snapshot>()).toMatchObject({ reporterId: 'a', instances: [{ name: 'a' }], sets: [] });
  }
});

test('other instances can read a report with a very long problem', async () => {
  const deps = aggregatorDeps('b');
  const { promise: published, resolve } = Promise.withResolvers<string>();
  const publish = (text: string): void => void (text.includes('"problems"') && resolve(text));
  const findings = [{ kind: 'setup', name: null, text: 'x'.repeat(2_000) }] as const;
  const measure = async () => ({ ...(await deps.measure()), findings });
  const other = new StatusAggregator({ ...deps, measure, channel: { ...deps.channel, publish } });
  const text = await published;
  other.stop();
  expect(readReport(text)?.problems).toEqual(['x'.repeat(512)]);
});

test('one viewer too many is rejected as overloaded, until another one leaves', async () => {
  const viewers = await Promise.all(Array.from({ length: MAX_STATUS_VIEWERS }, () => EventStream.open(url)));
  problemOf(await service.get('/status/events'), 503, 'overloaded');
  viewers.pop()?.close();
  await becomes(() => aggregator.viewers < MAX_STATUS_VIEWERS, 'the place was not given back');
  viewers.push(await EventStream.open(url));
  expect(viewers.map(({ response }) => response.statusCode)).toEqual(viewers.map(() => 200));
  for (const viewer of viewers) viewer.close();
});

test('when the instance drains, the response ends with a retry time, and new viewers are rejected', async () => {
  await using stream = await EventStream.open(url);
  await stream.next();
  aggregator.drain();
  for (let block = await stream.next(); block?.retry !== '3000'; block = await stream.next()) {
    expect(block).toHaveProperty('data');
  }
  expect(await stream.next()).toBeNull();
  expect(stream.response.complete).toBe(true);
  problemOf(await service.get('/status/events'), 503, 'draining');
});

test('a viewer that reads nothing misses updates, and is disconnected after a while', async () => {
  await stop();
  await start({ ...ENDLESS_TIMES, stallMs: 50 }, 'x'.repeat(100_000));
  await using stream = await EventStream.open(url);
  stream.response.pause();
  await becomes(() => aggregator.viewers === 1, 'it does not watch');
  await becomes(() => aggregator.viewers === 0, 'it was not cut');
  expect(stream.response.complete).toBe(false);
});

const PORTS: [string, typeof buildApp][] = [
  ['clients', buildApp],
  ['operators', (deps) => buildOpsApp(deps, deps)],
];

test.each(PORTS)('the port of %s has it only if configured', async (_name, build) => {
  const paths = ['/status', '/status/events'];
  await using without = await createTestApp({ status: null }, build);
  await using withIt = await createTestApp({ status: aggregator }, build);
  expect((await withIt.get('/status')).statusCode).toBe(200);
  for (const path of paths) {
    expect((await without.get(path)).statusCode).toBe(404);
    problemOf(await withIt.get(path, { host: 'evil.example' }), 400, 'bad-request');
  }
});

test.each(PORTS)('the port of %s has the fonts of the page, which a browser keeps for a day', async (_name, build) => {
  await using port = await createTestApp({ status: aggregator }, build);
  const { body } = await port.get('/status');
  const names = body.match(/(?<=url\('\.\/assets\/)\w+\.woff2/g) ?? [];
  expect(names).toEqual(['text.woff2', 'code.woff2']);
  for (const name of names) {
    const { statusCode, headers, rawPayload } = await port.get(`/assets/${name}`);
    expect(statusCode).toBe(200);
    expect(headers).toMatchObject({
      'content-type': 'font/woff2',
      'cache-control': 'public, max-age=86400',
      'x-content-type-options': 'nosniff',
    });
    const built = await readFile(new URL(`../../../../console/dist/${name}`, import.meta.url));
    expect(rawPayload.equals(built)).toBe(true);
    expect((await port.get(`/assets/${name}`, { 'if-none-match': String(headers['etag']) })).statusCode).toBe(304);
  }
});

test('a font is neither logged nor measured', async () => {
  expect((await service.get('/assets/text.woff2')).statusCode).toBe(200);
  expect(service.lines().filter(({ level, msg }) => msg === 'request' && level !== 'debug')).toEqual([]);
  expect(await service.metrics.registry.metrics()).not.toMatch(/route="\/assets[^"]*",status_code="200"/);
});

test('HEAD returns the headers of the events, and is no viewer', async () => {
  using watch = vi.spyOn(aggregator, 'watch').mockReturnValue(null);
  const { statusCode, headers } = await service.app.inject({ method: 'HEAD', url: '/status/events' });
  expect([statusCode, headers['content-type']]).toEqual([200, 'text/event-stream']);
  expect(watch).not.toHaveBeenCalled();
});

test.each([
  ['/', "connect-src 'self'"],
  ['/item', "form-action 'self'"],
  ['/problems', "form-action 'none'"],
  ['/docs', "script-src 'self'"],
  ['/docs', "connect-src 'self'"],
])('%s has %s, and does not tell other websites its address', async (path, directive) => {
  const { headers } = await service.get(path);
  expect(String(headers['content-security-policy']).split('; ')).toContain(directive);
  expect(headers['referrer-policy']).toBe(path === '/item' ? 'same-origin' : 'no-referrer');
});
