// Metrics: what each request counts, and that none can create new series.
import { describe, expect, test } from 'vitest';
import { ServiceFailure } from '../../../src/model/errors.ts';
import { inShard } from '../../../src/lib/observability/common-metrics.ts';
import { createMetrics, type MetricLabels } from '../../../src/lib/observability/metrics.ts';
import { UNCONFIRMED_REASONS } from '../../../src/redis/connection/faults.ts';
import { LOCK_OUTCOMES } from '../../../src/features/items/redis/save/content-locks.ts';
import { CONNECTIONS } from '../../../src/app/store.ts';
import { readSeries as read } from '../../support/metrics-text.ts';
import { createTestApp, sharedTestApp } from '../../support/test-app.ts';

const LABELS: MetricLabels = {
  connections: CONNECTIONS,
  unconfirmedReasons: UNCONFIRMED_REASONS,
  lockOutcomes: LOCK_OUTCOMES,
  buildInfo: { version: '1.2.3', node: 'v24.0.0' },
  pendingSaves: () => 3,
};
test('names follow the rules of Prometheus, and every metric has a help text', async () => {
  const text = await createMetrics(LABELS).registry.metrics();
  const types = [...text.matchAll(/^# TYPE (\S+) (\w+)$/gm)].map(([, name = '', type]) => ({ name, type }));
  expect(types.length).toBeGreaterThan(30);
  expect(types.filter(({ name, type }) => name.endsWith('_total') !== (type === 'counter'))).toEqual([]);
  expect(types.filter(({ name }) => /_ms|_millis/.test(name))).toEqual([]);
  expect(text).not.toMatch(/^# HELP \S+\s*$/m);
});

test('the first scrape has the version and the figures of the process', async () => {
  const series = read(await createMetrics(LABELS).registry.metrics());
  expect(series.get('build_info{version="1.2.3",node="v24.0.0"}')).toBe(1);
  expect(series.get('process_resident_memory_bytes')).toBeGreaterThan(0);
});

const single = (outcome: string) => [`item_saves_total{outcome="${outcome}",mode="single"}`];

const routesOf = (names: Iterable<string>) => new Set([...names].flatMap((name) => /route="[^"]+"/.exec(name) ?? []));

describe('requests', async () => {
  const service = await sharedTestApp();
  const series = async () => read(await service.metrics.registry.metrics());
  /** The series of this metric that an action increases. */
  const growth = async (metric: string, work: () => Promise<unknown>) => {
    const before = await series();
    await work();
    const grown = [...(await series())].filter(([name, value]) => value !== before.get(name));
    return grown.map(([name]) => name).filter((name) => name.startsWith(metric));
  };
  const stream = (lines: string) => service.post(lines, { 'content-type': 'application/x-ndjson' }, '/v1/items/batch');

  test.each([
    ['GET', '/v1/items/1-0-0', 'GET', '/v1/items/:id', 404],
    ['GET', '/v1/items?limit=1', 'GET', '/v1/items', 200],
    ['POST', '/v1/items', 'POST', '/v1/items', 400],
    ['GET', '/nothing/here', 'other', 'unknown', 404],
    ['GET', '/%zz', 'other', 'unknown', 400],
    ['PUT', '/v1/items/1', 'other', '/v1/items/:id', 405],
  ] as const)('%s %s is measured by method, route pattern and status', async (method, url, label, route, status) => {
    expect(await growth('http_request_duration_seconds_count', () => service.app.inject({ method, url }))).toEqual([
      `http_request_duration_seconds_count{method="${label}",route="${route}",status_code="${status}"}`,
    ]);
  });

  test('probes and scrapes are not measured', async () => {
    const urls = ['/livez', '/readyz', '/metrics', '/livez?x=1'];
    expect(await growth('http_request', () => Promise.all(urls.map((url) => service.get(url))))).toEqual([]);
  });

  test.each([
    ['saved', 'single', () => service.save('a')],
    ['invalid', 'single', () => service.post('{}')],
    ['invalid', 'single', () => service.post('{"content":')],
    ['invalid', 'single', () => service.post('x', { 'content-type': 'text/plain' })],
    ['invalid', 'single', () => service.save('a', { 'idempotency-key': '' })],
    ['saved', 'stream', () => stream('{"content":"a"}')],
    ['invalid', 'stream', () => stream('{}')],
  ])('an item that is %s, %s, is counted once', async (outcome, mode, work) => {
    expect(await growth('item_saves_total', work)).toEqual([`item_saves_total{outcome="${outcome}",mode="${mode}"}`]);
  });

  test('duplicates and replays are counted as such', async () => {
    const key = { 'idempotency-key': 'k' };
    await service.save('a', key);
    expect(await growth('item_saves_total', () => service.save('a', key))).toEqual(single('replayed'));
    expect(await growth('item_saves_total', () => service.save('a'))).toEqual(single('duplicate'));
  });

  test('never bring labels of their own, even if hostile', async () => {
    await using fresh = await createTestApp();
    const keys = async () =>
      [...read(await fresh.metrics.registry.metrics()).keys()]
        .filter((name) => !/^(nodejs|process)_/.test(name))
        .toSorted();
    const start = await keys();
    const paths = '/ // /%zz /wp-login.php /__proto__ /livez /readyz /metrics /problems/overloaded /problems/x';
    const items = '/v1/items /v1/items/1-0-0 /v1/items/x?y /v1/items/__proto__ /v1/items?limit=0';
    const urls = `${paths} ${items}`.split(' ');
    const methods = ['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'OPTIONS', 'TRACE', 'PROPFIND', 'PURGE'] as 'GET'[];
    for (const url of urls) for (const method of methods) await fresh.app.inject({ method, url });
    for (const body of ['{"content":"a"}', '{"content":"a"}', '{}', '{', '', ' '.repeat(500_000)])
      await fresh.post(body);
    await fresh.post('x', { 'content-type': 'x/y' });
    for (const error of [
      new Error('bug'),
      new ServiceFailure('overloaded', ''),
      new ServiceFailure('storage-full', ''),
    ]) {
      fresh.items.onSave = () => Promise.reject(error);
      await fresh.save('b');
    }
    for (const error of [new Error('bug'), new ServiceFailure('store-unavailable', '')]) {
      fresh.items.onRead = () => Promise.reject(error);
      for (const url of urls) await fresh.get(url);
    }
    const added = new Set(await keys()).difference(new Set(start));
    const ofRequest = /^http_request\w+\{(le="[^"]+",)?method="(GET|HEAD|POST|DELETE|OPTIONS|other)",/;
    expect([...added].filter((name) => !ofRequest.test(name))).toEqual([]);
    // Alerts would miss these if they began with their first request.
    const ofAlerts = /_count\{method="(?!HEAD).*"5\d\d"|"POST",route="\/v1\/items",status_code="(20.|409)"/;
    expect([...added].filter((name) => ofAlerts.test(name))).toEqual([]);
    expect(routesOf(added).difference(routesOf(start))).toEqual(new Set());
  });
});

test('each shard of a Redis Cluster has series of its own, until it is removed', async () => {
  const shards = [
    { name: 'a:1', master: 'a:2' },
    { name: 'b:1', master: null },
  ];
  const metrics = createMetrics({ ...LABELS, shards: () => shards });
  metrics.replicationAckFailures.inc({ reason: 'timeout', ...inShard('b:1') });
  const series = read(await metrics.registry.metrics());
  expect(series.get('redis_shard_has_master{shard="a:1"}')).toBe(1);
  expect(series.get('redis_shard_has_master{shard="b:1"}')).toBe(0);
  expect(series.get('replication_ack_failures_total{reason="timeout",shard="b:1"}')).toBe(1);
  expect(series.get('replication_ack_failures_total{reason="timeout"}')).toBe(0);
  shards.pop();
  expect(await metrics.registry.metrics()).not.toContain('redis_shard_has_master{shard="b:1"}');
});
