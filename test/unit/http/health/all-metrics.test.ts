// GET /metrics/all: the metrics of several processes on one page. Names and processes are made up, so nothing is sent.
import { Resolver } from 'node:dns/promises';
import { gunzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeEach, expect, test, vi } from 'vitest';
import { buildOpsApp } from '../../../../src/http/app.ts';
import { ENDLESS_TIMES } from '../../../../src/http/server/limits.ts';
import { Readiness } from '../../../../src/lib/observability/readiness.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { recordedReporting } from '../../../support/reporting.ts';

const targets = [
  { job: 'items', host: 'api', port: 9_464 },
  { job: 'keeper', host: '192.0.2.3', port: 3_000 },
];
const { metrics, logger, lines } = recordedReporting();
const deps = { metrics, logger, readiness: new Readiness(15_000), isTrustedProxy: () => false };
const settings = { status: null, allowedHosts: ['monitored.example'], times: ENDLESS_TIMES };
const app = await buildOpsApp(deps, { ...settings, targets });
afterAll(() => app.close());
const get = (host = 'localhost') => app.inject({ url: '/metrics/all', headers: { host } });

const UP = '# HELP up 1 if the metrics of this process could be read.\n# TYPE up gauge\n';
const WAITING = '# HELP waiting Saves that wait.\n# TYPE waiting gauge\n';
const SAVES = '# HELP saves_total Saves.\n# TYPE saves_total counter\n';

type Process = (signal?: AbortSignal | null) => Promise<Response>;
const showing =
  (value: number): Process =>
  async () =>
    new Response(`${WAITING}waiting ${value}\n\n${SAVES}saves_total{mode="a b"} ${value}\n`);

const SECOND_URL = 'http://192.0.2.2:9464/metrics';
const LABELS = [
  'job="items",instance="192.0.2.1:9464"',
  'job="items",instance="192.0.2.2:9464"',
  'job="keeper",instance="192.0.2.3:3000"',
];

/** The page with the processes of these numbers. Those in `silent` have only `up`. */
function pageOf(numbers: readonly number[], silent: readonly number[] = []): string {
  const shown = numbers.filter((n) => !silent.includes(n));
  return [
    UP,
    ...numbers.map((n) => `up{${LABELS[n - 1]}} ${silent.includes(n) ? 0 : 1}\n`),
    WAITING,
    ...shown.map((n) => `waiting{${LABELS[n - 1]}} ${n}\n`),
    SAVES,
    ...shown.map((n) => `saves_total{${LABELS[n - 1]},mode="a b"} ${n}\n`),
  ].join('');
}

let addresses: Record<string, string[]>;
let processes: Record<string, Process>;
beforeEach(() => {
  addresses = { api: ['192.0.2.1', '192.0.2.2'] };
  processes = {
    'http://192.0.2.1:9464/metrics': showing(1),
    [SECOND_URL]: showing(2),
    'http://192.0.2.3:3000/metrics': showing(3),
  };
  vi.spyOn(Resolver.prototype, 'resolve4').mockImplementation(
    async (host) => addresses[host] ?? Promise.reject(new Error('ENOTFOUND')),
  );
  vi.spyOn(globalThis, 'fetch').mockImplementation((url, init) => processes[url as string]!(init?.signal));
});
afterEach(() => void vi.restoreAllMocks());

const page = async (): Promise<string> => (await get()).body;

test('has each metric once with its HELP line, and below it the series of every process', async () => {
  const { headers, body } = await get();
  expect([headers['content-type'], body]).toEqual(['text/plain; version=0.0.4; charset=utf-8', pageOf([1, 2, 3])]);
  expect(lines).toEqual([]);
});

test.each<[string, Process]>([
  ['is down', () => Promise.reject(new TypeError('fetch failed'))],
  ['responds with an error', async () => new Response('Service unavailable\n', { status: 503 })],
])('has only `up` of a process that %s', async (_name, process) => {
  processes[SECOND_URL] = process;
  expect(await page()).toBe(pageOf([1, 2, 3], [2]));
});

test('leaves out a target without containers', async () => {
  delete addresses['api'];
  expect(await page()).toBe(pageOf([3]));
});

test('gives up on a silent process before Prometheus gives up on all', async () => {
  const late = new AbortController();
  const timeout = vi.spyOn(AbortSignal, 'timeout').mockReturnValue(late.signal);
  processes[SECOND_URL] = async (signal) => {
    late.abort();
    signal?.throwIfAborted();
    return showing(2)();
  };
  expect(await page()).toBe(pageOf([1, 2, 3], [2]));
  expect(timeout.mock.lastCall?.[0]).toBeLessThan(4_000);
});

test('gives up on a lookup within the same time', async () => {
  const late = new AbortController();
  vi.spyOn(AbortSignal, 'timeout').mockReturnValue(late.signal);
  const lookup = Promise.withResolvers<string[]>();
  vi.spyOn(Resolver.prototype, 'cancel').mockImplementation(() => lookup.reject(new Error('ECANCELLED')));
  vi.spyOn(Resolver.prototype, 'resolve4').mockImplementation(() => {
    late.abort();
    return lookup.promise;
  });
  expect(await page()).toBe(pageOf([3]));
});

test.each([
  ['gzip', 'gzip'],
  ['br, GZIP;q=0.5', 'gzip'],
  ['gzip;q=0.0, br', undefined],
  ['identity', undefined],
])('with Accept-Encoding: %s, this page and that of one process have the encoding %s', async (accepted, encoding) => {
  for (const url of ['/metrics/all', '/metrics']) {
    const { headers, rawPayload } = await app.inject({ url, headers: { 'accept-encoding': accepted } });
    expect([headers['content-encoding'], headers.vary]).toEqual([encoding, 'Accept-Encoding']);
    expect(String(encoding === undefined ? rawPayload : gunzipSync(rawPayload))).toMatch(/^# HELP /);
  }
});

test('is for known host names only', async () => {
  problemOf(await get('rebound.example'), 400, 'bad-request');
  expect((await get('monitored.example')).statusCode).toBe(200);
});

test('does not exist without targets', async () => {
  await using without = await buildOpsApp(deps, settings);
  problemOf(await without.inject('/metrics/all'), 404, 'not-found');
});
