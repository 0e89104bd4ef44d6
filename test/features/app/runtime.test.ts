// The whole service with a store in memory: how its parts are wired, and the order of its shutdown.
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { connect } from 'node:http2';
import { join } from 'node:path';
import type { FastifyInstance } from 'fastify';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createKey, EMPTY_KEY_FILE } from '../../../src/features/auth/key-file.ts';
import * as migrations from '../../../src/migrations/migrate.ts';
import * as apps from '../../../src/http/app.ts';
import { itemAt } from '../../../src/model/item.ts';
import { type StoreProblem, systemClock } from '../../../src/model/ports.ts';
import * as tracing from '../../../src/lib/observability/tracing-export.ts';
import { start } from '../../../src/app/runtime.ts';
import * as stores from '../../../src/app/store.ts';
import { BUSY_HEADER, LoadWatch } from '../../../src/features/status/load-watch.ts';
import type { ShardReport } from '../../../src/redis/masters/shard-report.ts';
import type { Snapshot } from '../../../src/features/status/report.ts';
import type { AppDeps } from '../../../src/http/app.ts';
import { aggregatorDeps } from '../../support/aggregator-deps.ts';
import { atEnd } from '../../support/ending.ts';
import { FakeRedis, FakeStore } from '../../support/fake-store.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { type Env, load, SENTINELS } from '../../support/load-config.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { readSeries } from '../../support/metrics-text.ts';
import { identityOfContent, newItem } from '../../support/new-item.ts';
import { NO_HISTORY } from '../../support/no-history.ts';
import { NO_REJECTED } from '../../support/no-rejected.ts';
import { recordedReporting } from '../../support/reporting.ts';
import { MemorySetupStore } from '../../support/setup-app.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { MemoryItems } from '../../support/test-app.ts';
import { settle } from '../../support/virtual-clock.ts';

const JSON_TYPE = { 'content-type': 'application/json' };
/** An instance goes on serving for so long after its shutdown has begun. */
const DRAIN_MS = 2_000;
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

beforeEach(() => {
  useFakeTime();
  onTestFinished(() => void vi.restoreAllMocks());
});

function memoryStore() {
  const redis = new FakeRedis();
  const used = new Set<string>();
  return {
    redis,
    used,
    checks: { obstacles: [], problems: [] as StoreProblem[], savesForbiddenBy: null },
    saves: new FakeStore({ redis, clock: systemClock, name: 'ours' }),
    items: new MemoryItems().store,
    data: { shards: { all: [] }, followChanges: () => async () => false },
    reserveKey: null,
    answerCounter: { add() {} },
    feed: { close() {} },
    deliveries: new MemoryDeliveries(),
    storedSetup: new MemorySetupStore(),
    history: { ...NO_HISTORY, addCounters: vi.fn<() => Promise<void>>(async () => {}) },
    rejected: NO_REJECTED,
    reports: aggregatorDeps('unused'),
    load: { memoryWaits: () => 0, workedMs: async () => new Map() },
    usedFiles: { wasUsed: async (name: string) => used.has(name), remember: async (name: string) => used.add(name) },
    lastBackup: () => 1_234,
    archiveProblems: () => ['No archiver is working.'],
    clockProblems: () => [],
    ping: vi.fn<() => Promise<boolean>>(async () => true),
    checkDataVersion: async () => null,
    close: vi.fn<() => Promise<void>>(async () => {}),
  };
}

async function running(env: Env = {}, store = memoryStore()) {
  const openStore = vi.spyOn(stores, 'openStore').mockReturnValue(store as unknown as stores.RedisStore);
  const builds = (['buildApp', 'buildStreamApp', 'buildOpsApp'] as const).map((name) => vi.spyOn(apps, name));
  const { logger, lines } = recordedReporting();
  const onFatal = vi.fn<(error: Error) => void>();
  const ports = { PORT: '0', STREAM_PORT: '0', METRICS_PORT: '0' };
  const service = await start(load({ ...SENTINELS, ...ports, ...env }), '1.2.3', logger, onFatal);
  let closing: Promise<void> | undefined;
  const close = () => (closing ??= service.close());
  atEnd(async () => {
    const isClosed = close().then(() => true);
    while (!(await Promise.race([isClosed, pass(100).then(() => false)])));
  });
  const [app, streams, ops] = builds.map(({ mock }) => mock.settledResults[0]?.value as unknown) as [
    FastifyInstance,
    FastifyInstance,
    FastifyInstance,
  ];
  return {
    app,
    streams,
    ops,
    deps: builds[0]?.mock.calls[0]?.[0] as AppDeps,
    store,
    openStore,
    lines,
    onFatal,
    close,
    ready: async () => {
      await expect.poll(async () => (await ops.inject('/readyz')).statusCode, { interval: 5 }).toBe(200);
    },
    post: (url: string, body: object) => app.inject({ method: 'POST', url, body }),
    series: async () => Object.fromEntries(readSeries((await ops.inject('/metrics')).body)),
  };
}

async function ready(...args: Parameters<typeof running>) {
  const service = await running(...args);
  await service.ready();
  return service;
}

/** Holds the commits of this store. `begun` resolves with the first one. */
function hold({ saves }: ReturnType<typeof memoryStore>) {
  const [gate, begun] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  saves.gate = gate.promise;
  const commit = saves.commit.bind(saves);
  saves.commit = (commands) => (begun.resolve(), commit(commands));
  atEnd(gate.resolve);
  return { begun: begun.promise, release: gate.resolve };
}

function fileWith(content: object): string {
  const path = join(temporaryFolder('runtime'), 'file.json');
  writeFileSync(path, JSON.stringify(content));
  return path;
}

describe('at a shutdown', () => {
  test('the ports for clients close, and a request whose body is still on its way is saved', async () => {
    const { app, streams, close } = await ready();
    const post = request(`${apps.urlOf(app)}/v1/items`, { method: 'POST', headers: JSON_TYPE, agent: false });
    post.write('{"content":');
    atEnd(() => post.on('error', () => {}).destroy());
    await once(app.server, 'request');
    void close();
    await pass(DRAIN_MS);
    await pass(100);
    expect([app.server.listening, streams.server.listening]).toEqual([false, false]);
    const [response] = (await once(post.end('"late"}'), 'response')) as [IncomingMessage];
    expect(response.resume().statusCode).toBe(201);
  });

  test('the store and the port for operators stay open for a save whose client has gone', async () => {
    const { app, ops, store, close } = await ready();
    const { begun, release } = hold(store);
    const post = request(`${apps.urlOf(app)}/v1/items`, { method: 'POST', headers: JSON_TYPE, agent: false });
    post.on('error', () => {}).end('{"content":"left behind"}');
    await begun;
    post.destroy();
    const closed = close();
    await Promise.all([once(app.server, 'close'), pass(DRAIN_MS)]);
    await pass(1_000);
    const areOpen = () => [store.close.mock.calls.length === 0, ops.server.listening];
    expect(areOpen()).toEqual([true, true]);
    release();
    await closed;
    expect(areOpen()).toEqual([false, false]);
  });

  test('the last traffic of a source is written before the store closes', async () => {
    const { store, post, close } = await ready({ SOURCES_FILE: fileWith({ sources: { shop: { verify: 'none' } } }) });
    void close();
    await pass(DRAIN_MS - 1);
    await post('/v1/sources/shop', { id: 1 });
    await Promise.all([close(), pass(1)]);
    expect(store.history.addCounters.mock.calls).toMatchObject([[{ counts: [{ series: { name: 'shop' } }] }]]);
    expect(store.history.addCounters).toHaveBeenCalledBefore(store.close);
  });

  test('no regular work is left', async () => {
    const { close } = await ready({ SUBSCRIPTIONS_FILE: fileWith({ subscriptions: { billing: {} } }) });
    await Promise.all([close(), pass(DRAIN_MS)]);
    await pass(20_000);
    expect(vi.getTimerCount()).toBe(0);
  });

  test('the last spans are sent', async () => {
    let isSent = false;
    const send = (limitMs: number) =>
      new Promise<void>((done) => setImmediate(() => done(void (isSent = limitMs > 0))));
    vi.spyOn(tracing, 'openTracing').mockReturnValue({ tracer: null as never, close: send });
    const { close } = await ready({ OTEL_EXPORTER_OTLP_ENDPOINT: 'http://collector.test' });
    await Promise.all([close(), pass(DRAIN_MS)]);
    expect(isSent).toBe(true);
  });
});

describe('the port for streams, which nginx cannot repeat elsewhere,', () => {
  test('opens when the instance is ready, at the same address as the others', async () => {
    const store = memoryStore();
    store.ping.mockResolvedValue(false);
    const { app, streams, ops, ready: untilReady } = await running({}, store);
    await pass(1_000);
    expect(streams.server.listening).toBe(false);
    store.ping.mockResolvedValue(true);
    await pass(1_000);
    await untilReady();
    const addresses = [app, streams, ops].map(({ server }) => server.address());
    expect(addresses).toMatchObject(Array.from({ length: 3 }, () => ({ address: '127.0.0.1' })));
  });

  test('is offered until the drain begins, closes later, and a connection that is open by then gets its stream saved', async () => {
    const { app, streams, close } = await ready();
    const url = apps.urlOf(streams);
    const session = connect(url).on('error', () => {});
    atEnd(() => session.destroy());
    const offer = async (): Promise<unknown> =>
      (await once(session.request({ ':path': '/stream-address' }).resume(), 'response'))[0];
    expect(await offer()).toMatchObject({ ':status': 204, 'x-stream-address': new URL(url).host });
    void close();
    expect([await offer(), streams.server.listening]).toMatchObject([{ ':status': 503 }, true]);
    await pass(DRAIN_MS / 2);
    for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
    expect([app.server.listening, streams.server.listening]).toEqual([true, false]);
    const headers = { ':method': 'POST', ':path': '/v1/items/batch', 'content-type': 'application/x-ndjson' };
    const stream = session.request(headers).end('{"content":"late"}\n');
    expect(JSON.parse((await stream.toArray()).join(''))).toMatchObject({ status: 201 });
  });

  test('stays closed if the API keys are lost', async () => {
    const store = memoryStore();
    store.used.add('API_KEYS_FILE');
    const { streams, onFatal } = await running({}, store);
    await expect.poll(() => onFatal.mock.calls).toMatchObject([[{ name: 'ConfigError' }]]);
    expect(streams.server.listening).toBe(false);
  });

  test('stays closed if the shutdown has begun', async () => {
    const store = memoryStore();
    store.ping.mockResolvedValue(false);
    const { streams, close } = await running({}, store);
    const listen = vi.spyOn(streams, 'listen');
    void close();
    store.ping.mockResolvedValue(true);
    await pass(1_000);
    expect(listen).not.toHaveBeenCalled();
  });

  test('ends the process if it is taken', async () => {
    const store = memoryStore();
    store.ping.mockResolvedValue(false);
    const { streams, onFatal } = await running({}, store);
    const taken = new Error('EADDRINUSE');
    vi.spyOn(streams, 'listen').mockRejectedValue(taken);
    store.ping.mockResolvedValue(true);
    await pass(1_000);
    expect(onFatal.mock.calls).toEqual([[taken]]);
  });
});

test('an instance stays ready through a failover, but not without its store for longer', async () => {
  const { ops, store } = await ready();
  store.ping.mockResolvedValue(false);
  const statusAfter = (ms: number) => pass(ms).then(async () => (await ops.inject('/readyz')).statusCode);
  expect([await statusAfter(13_000), await statusAfter(3_000)]).toEqual([200, 503]);
});

test.each([
  ['another instance has its lock', { LOCK_WAIT_MS: '5000' }, 409],
  ['the store fails', { SAVE_DEADLINE_MS: '5000' }, 503],
])('while %s, a save waits as long as %j says', async (_name, env, status) => {
  const { store, post } = await ready(env);
  store.redis.holders.set(identityOfContent('any').hex, 'theirs');
  if (status === 503) store.saves.commit = async () => [{ kind: 'unknown', failure: 'store-unavailable', detail: '' }];
  const { begun, release } = hold(store);
  const answered = vi.fn<(status: number) => void>();
  void post('/v1/items', { content: 'any' }).then(({ statusCode }) => answered(statusCode));
  release();
  await begun;
  for (let ms = 0; ms < 4_500; ms += 100) await pass(100);
  expect(answered).not.toHaveBeenCalled();
  for (let ms = 0; ms < 1_500; ms += 100) await pass(100);
  expect(answered).toHaveBeenCalledWith(status);
});

test('the status learns of a busy push worker from its report', async () => {
  const { app } = await ready();
  const noted = vi.spyOn(LoadWatch.prototype, 'noteBusyPushWorker');
  for (const headers of [{}, { [BUSY_HEADER]: '1' }, {}])
    await app.inject({ method: 'PUT', url: '/v1/receivers', headers, body: { receivers: [] } });
  expect(noted).toHaveBeenCalledOnce();
});

test('a batch that is larger than MAX_PENDING_SAVES is saved in parts', async () => {
  const { store, post } = await ready({ MAX_PENDING_SAVES: '16' });
  await post('/v1/items/batch', { items: Array.from({ length: 40 }, (_, content) => ({ content })) });
  expect(store.redis.saved.size).toBe(40);
});

/** A list also needs turns of the event loop, which fake time does not give it. */
const passSlowly = async (ms: number) => {
  for (let n = 0; n < ms; n++) await pass(1).then(settle);
};

test('a list of events rests only while saves are on their way', async () => {
  const { deps, store, post } = await ready();
  const item = itemAt({ ms: 1, seq: 0, partition: 0 }, newItem('listed'), 'shop');
  const listed = vi.fn<() => void>();
  const { begun, release } = hold(store);
  const saved = post('/v1/items', { content: 'waits' }).then(({ statusCode }) => statusCode);
  await begun;
  void deps.events.summariesOf([item], null).then(listed);
  await passSlowly(10);
  expect(listed).not.toHaveBeenCalled();
  release();
  await saved;
  await passSlowly(3);
  expect(listed).toHaveBeenCalled();
});

test('cursors are encrypted with the secret in the store, so that each instance can read those of the others', async () => {
  const { deps, store } = await ready();
  const secret = Buffer.from('the secret that all instances share');
  store.deliveries.receiptSecret = async () => secret;
  expect(await deps.cursorSecret()).toEqual(secret);
});

test('no further port is opened unless it is set, and plain origins cause no warning', async () => {
  const { streams, ops, lines } = await running({
    STREAM_PORT: '',
    METRICS_PORT: '',
    CORS_ORIGINS: 'https://app.example',
  });
  expect([streams, ops, lines.filter(({ level }) => level !== 'info')]).toEqual([undefined, undefined, []]);
});

test('the metrics have the problems of the store, for the alerts', async () => {
  const { store, series } = await ready();
  store.checks.problems.push({ kind: 'eviction', effect: 'warns', text: 'Redis evicts keys' });
  expect(await series()).toMatchObject({ 'setup_problems{kind="eviction"}': 1 });
});

test('the store reads from the archive of the settings', async () => {
  const ARCHIVE_URL = temporaryFolder('archive');
  const { openStore } = await ready({ ARCHIVE_URL });
  expect(openStore.mock.calls[0]?.[0].archive?.location).toBe(ARCHIVE_URL);
});

test('the metrics have the last backup and the shards of a cluster', async () => {
  const store = memoryStore();
  const voters = { kind: 'Masters', answering: 0, all: 1 } as const;
  const shard: ShardReport = { name: 'a', master: null, isFailingOver: false, voters, nodes: [], failover: null };
  store.reports = { ...store.reports, shards: () => [shard] };
  const { series } = await ready({ REDIS_SENTINELS: '', REDIS_CLUSTER: 'node.test:1' }, store);
  expect(await series()).toMatchObject({
    backup_timestamp_seconds: 1_234,
    redis_url_in_use: 0,
    small_deployment: 0,
    'redis_shard_has_master{shard="a"}': 0,
  });
});

test('the port for operators collects the metrics of METRICS_TARGETS', async () => {
  const resolve = vi.spyOn(Resolver.prototype, 'resolve4').mockResolvedValue([]);
  const { ops } = await ready({ METRICS_TARGETS: 'keeper=keeper.test:3000' });
  expect([(await ops.inject('/metrics/all')).statusCode, resolve.mock.calls]).toEqual([200, [['keeper.test']]]);
});

test('the status has the saves, sources, subscriptions and problems of the instance', async () => {
  const sources = { shop: { verify: { scheme: 'github', secretFile: fileWith({}) } }, chat: { verify: 'none' } };
  const SUBSCRIPTIONS_FILE = fileWith({ subscriptions: { billing: {} } });
  const { app, store, post } = await ready({ SOURCES_FILE: fileWith({ sources }), SUBSCRIPTIONS_FILE });
  store.checks.problems.push({ kind: 'replicas', effect: 'warns', text: 'a replica is missing' });
  for (const source of ['chat', ...Array<string>(5).fill('shop')]) await post(`/v1/sources/${source}`, { id: 1 });
  const { begun, release } = hold(store);
  const waiting = post('/v1/items', { content: 'waits' }).then(({ statusCode }) => statusCode);
  await begun;
  const status = app.inject('/v1/status').then((response) => response.json<Snapshot>());
  for (let n = 0; n < 5; n++) await pass(1_000);
  release();
  await waiting;
  expect(await status).toMatchObject({
    instances: [{ version: expect.stringMatching(/^1\.2\.3(\+\w+)?$/), state: 'ready', waiting: 1 }],
    sources: [
      { name: 'chat', saved: 1 },
      { name: 'shop', invalid: 5 },
    ],
    subscriptions: [{ name: 'billing' }],
    openProblems: [
      { text: 'No archiver is working.' },
      { text: 'a replica is missing' },
      { kind: 'source-rejections', name: 'shop' },
    ],
  });
});

describe('with API keys', () => {
  const client = { client: 'shop', space: 'acme', scopes: ['items:read'], expiresAt: null } as const;
  const { file } = createKey(EMPTY_KEY_FILE, client, new Date());

  test('a published source needs no signature, and without them it does', async () => {
    const env = { PUBLISH: '192.0.2.1', AUTH: 'off', SOURCES_FILE: fileWith({ sources: { chat: {} } }) };
    await expect(running(env)).rejects.toThrow('verify');
    const { lines } = await ready({ ...env, API_KEYS_FILE: fileWith(file), CORS_ORIGINS: '*' });
    expect(lines.filter(({ level }) => level !== 'info')).toEqual([]);
  });

  test('the log names a client that has the name of a source', async () => {
    const sources = { shop: { verify: 'none', space: 'acme' }, chat: { verify: 'none' } };
    const { lines } = await ready({ API_KEYS_FILE: fileWith(file), SOURCES_FILE: fileWith({ sources }) });
    await pass(1_000);
    expect(lines.find(({ level }) => level === 'error')).toMatchObject({ names: 'acme/shop' });
  });

  test('subscriptions can name each client and source, and requests without a key', async () => {
    const SOURCES_FILE = fileWith({ sources: { chat: { verify: 'none' } } });
    const { deps } = await ready({ API_KEYS_FILE: fileWith(file), SOURCES_FILE });
    expect(deps.senders()).toEqual(['anonymous', 'acme/shop', 'chat']);
  });

  test.each([
    ['its', 'acme', 1],
    ['another', 'other', 0],
  ])('a source with the name of a client in %s space (%s) causes %i errors', async (_name, space, errors) => {
    const SOURCES_FILE = fileWith({ sources: { shop: { verify: 'none', space } } });
    const { lines } = await ready({ API_KEYS_FILE: fileWith(file), SOURCES_FILE });
    expect(lines.filter(({ level }) => level === 'error')).toHaveLength(errors);
  });
});

test('an instance is not ready before its data is migrated, says what Redis refuses, and migrates replaced data again', async () => {
  const refusal = Object.assign(new Error("NOPERM no permissions to run the 'hset' command"), { name: 'ReplyError' });
  const migrate = vi.spyOn(migrations, 'migrate').mockRejectedValue(refusal);
  let hasChanged = false;
  const data = { shards: { all: [] }, followChanges: () => async () => hasChanged };
  const service = await running({}, { ...memoryStore(), data });
  await expect.poll(() => JSON.stringify(service.lines)).toMatch(/cannot be migrated.*hset.*users\.acl/);
  expect((await service.ops.inject('/readyz')).statusCode).toBe(503);

  migrate.mockResolvedValue([]);
  await service.ready();
  migrate.mockClear();
  await pass(3_000);
  expect(migrate).not.toHaveBeenCalled();
  hasChanged = true;
  await pass(1_000);
  expect(migrate).toHaveBeenCalled();
});
