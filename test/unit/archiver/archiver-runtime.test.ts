// The archiver as a program, with a Redis without partitions: how it opens Redis, when it is ready, and how it ends.
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { createServer, Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { writeLabel } from '../../../src/features/archive/format/label.ts';
import type { Segment } from '../../../src/features/archive/format/names.ts';
import { loadArchiverConfig } from '../../../src/archiver/archiver-config.ts';
import { startArchiver } from '../../../src/archiver/archiver-runtime.ts';
import * as archivers from '../../../src/archiver/archiver.ts';
import * as archiveFiles from '../../../src/app/open-archive-files.ts';
import {
  type ArchiverStore,
  Interrupted,
  type StateQuery,
} from '../../../src/features/archive/redis/store/archiver-store.ts';
import * as stores from '../../../src/features/archive/redis/store/open-archiver-store.ts';
import * as masters from '../../../src/app/topology/open-masters.ts';
import * as migrations from '../../../src/app/topology/open-migration.ts';
import { atEnd } from '../../support/ending.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { type Env, SENTINELS } from '../../support/load-config.ts';
import { MemoryFiles } from '../../support/memory-files.ts';
import { readSeries } from '../../support/metrics-text.ts';
import { listenOn } from '../../support/push.ts';
import { recordedReporting } from '../../support/reporting.ts';

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const after = <T>(ms: number, value: T) => new Promise<T>((resolve) => void setTimeout(() => resolve(value), ms));

beforeEach(() => {
  useFakeTime();
  onTestFinished(() => void vi.restoreAllMocks());
});

/** Redis is not checked until `checks.obstacles` is set. */
async function mockRedis() {
  const checks = { obstacles: null as { text: string }[] | null };
  const closeRedis = vi.fn<() => Promise<void>>(async () => {});
  const topology = { checks, close: closeRedis } as unknown as masters.Topology;
  const files = new MemoryFiles();
  await writeLabel(files, 'ours');
  vi.spyOn(archiveFiles, 'openArchiveFiles').mockResolvedValue(files);
  // What the journal and the trim ask first. Without partitions, no job does a step, and one would throw a TypeError.
  const journal = vi.fn<() => Promise<never[]>>(async () => []);
  const trim = vi.fn<() => Promise<never[]>>(async () => []);
  const states = async ({ isForJournal }: StateQuery) => (isForJournal === true ? journal() : []);
  const store = { keyspace: { partitions: 0 }, connections: [], states, memory: trim } as unknown as ArchiverStore;
  const spies = {
    openMasters: vi.spyOn(masters, 'openMasters').mockReturnValue(topology),
    openMigration: vi.spyOn(migrations, 'openMigration').mockReturnValue(topology),
    openArchiverStore: vi.spyOn(stores, 'openArchiverStore').mockResolvedValue(store),
  };
  return { ...spies, files, store, journal, trim, checks, closeRedis };
}

async function start(env: Env = {}, mocking = mockRedis()) {
  const mocks = await mocking;
  const { logger, lines } = recordedReporting();
  const settings = { ...SENTINELS, PORT: '0', ARCHIVE_URL: 'archive', ...env };
  const config = loadArchiverConfig(settings, () => '');
  const program = await startArchiver(config, '1.2.3', logger, { rebuilds: false });
  lines.length = 0;
  let closing: Promise<void> | undefined;
  const close = () => (closing ??= program.close());
  atEnd(() => Promise.all([close(), pass(config.SHUTDOWN_GRACE_MS)]));
  async function textAt(path: string): Promise<string> {
    const [response] = (await once(get(`${program.url}${path}`, { agent: false }), 'response')) as [IncomingMessage];
    return text(response);
  }
  const readiness = () => textAt('/readyz');
  const metrics = async () => Object.fromEntries(readSeries(await textAt('/metrics')));
  return { ...mocks, lines, close, readiness, metrics };
}

async function working() {
  const archiver = await start();
  archiver.checks.obstacles = [];
  await pass(1_000);
  return archiver;
}

test('its steps are confirmed as the saves of the instances are', async () => {
  const { openMasters } = await start({
    ACKS: '2',
    ACK_TIMEOUT_MS: '700',
    REPLICA_GRACE_MS: '900',
    DURABILITY: 'disk',
  });
  expect(openMasters.mock.calls[0]?.[0]).toMatchObject({
    acks: 2,
    ackTimeoutMs: 700,
    replicaGraceMs: 900,
    durability: 'disk',
  });
});

test('its steps do not wait for the disk unless the saves do', async () => {
  const { openMasters } = await start({ DURABILITY: 'memory' });
  expect(openMasters.mock.calls[0]?.[0]).toMatchObject({ durability: 'memory' });
});

test('it follows the items from a Sentinel deployment to a cluster', async () => {
  const { openMasters, openMigration } = await start({ REDIS_CLUSTER: 'node.test:1' });
  expect([openMasters, openMigration].map(({ mock }) => mock.calls.length)).toEqual([0, 1]);
});

test('it leaves an unchecked or unsafe Redis alone, and logs the reason once it lasts', async () => {
  const { checks, openArchiverStore, lines, readiness } = await start();
  await pass(1_000);
  checks.obstacles = [{ text: 'Redis evicts keys' }];
  await pass(8_000);
  expect([await readiness(), lines]).toEqual([expect.stringContaining('Redis evicts keys'), []]);
  await pass(5_000);
  expect(lines).toMatchObject([{ level: 'error', task: 'start', reason: 'Redis evicts keys' }]);
  expect(openArchiverStore).not.toHaveBeenCalled();
});

test('it waits for the first instance, and then begins its jobs once', async () => {
  const { checks, store, openArchiverStore, journal, readiness } = await start();
  checks.obstacles = [];
  openArchiverStore.mockResolvedValue(null);
  await pass(1_000);
  expect(await readiness()).toContain('"starting"');
  openArchiverStore.mockResolvedValue(store);
  await pass(5_000);
  expect([await readiness(), journal.mock.calls.length]).toEqual([expect.stringContaining('"ready"'), 1]);
});

test('it is not ready before its first journal, whatever the other jobs do', async () => {
  const { checks, journal, readiness } = await start();
  journal.mockRejectedValue(new Error('no disk'));
  checks.obstacles = [];
  await pass(5_000);
  expect(await readiness()).toContain('"starting"');
});

test('during a rebuild, it shows its progress, and not why it had to wait before', async () => {
  const created = vi.spyOn(archivers, 'Archiver');
  const { checks, store, openArchiverStore, journal, trim, readiness } = await start();
  checks.obstacles = [];
  openArchiverStore.mockRejectedValue(new Error("Stream isn't writeable and enableOfflineQueue options is false"));
  await pass(1_000);
  expect(await readiness()).toContain('no connection to Redis yet');
  for (const job of [journal, trim]) job.mockImplementationOnce(() => after(5_000, []));
  openArchiverStore.mockResolvedValue(store);
  await pass(1_000);
  expect(await readiness()).not.toContain('no connection');
  created.mock.calls[0]![0].observer.noticed('info', '1 of 12 partitions are read');
  expect(await readiness()).toContain('; 1 of 12 partitions are read');
});

test('it stays ready through a failover, which is only a warning, but not without a journal for longer', async () => {
  const { journal, lines, readiness } = await working();
  journal.mockRejectedValue(new Interrupted('no master'));
  await pass(40_000);
  expect(await readiness()).toContain('"ready"');
  expect(lines).toMatchObject([{ level: 'warn', task: 'journal' }]);
  await pass(10_000);
  expect(await readiness()).toContain('"store-unreachable"');
});

test('it counts and logs what its jobs do, and warns of damage and of restored items', async () => {
  const created = vi.spyOn(archivers, 'Archiver');
  const { lines, metrics } = await working();
  const { observer } = created.mock.calls[0]![0];
  const segment = { name: 'segment', items: 3, size: 700 } as Segment;
  observer.sealed(segment);
  observer.trimmed(segment);
  for (const why of ['erasure', 'expiry', 'expiry', 'damage'] as const) observer.rewritten(segment, why);
  observer.sealedInVain(9);
  observer.caughtUp(42);
  observer.noticed('warn', 'a file is lost');
  expect(await metrics()).toMatchObject({
    'archive_segments_total{event="sealed"}': 1,
    'archive_segments_total{event="trimmed"}': 1,
    'archive_segments_total{event="erasure"}': 1,
    'archive_segments_total{event="expiry"}': 2,
    'archive_segments_total{event="damage"}': 1,
    archive_sealed_bytes_total: 700,
    'archive_sealed_items_total{outcome="in_vain"}': 9,
    archive_restored_items_total: 42,
  });
  expect(lines).toMatchObject([
    { level: 'info', file: 'segment', items: 3, msg: 'sealed a segment' },
    { level: 'info', file: 'segment', items: 3, msg: 'trimmed a segment' },
    ...['erasure', 'expiry', 'expiry'].map((why) => ({ level: 'info', file: 'segment', why })),
    { level: 'warn', file: 'segment', why: 'damage' },
    { level: 'warn', items: 42 },
    { level: 'warn', msg: 'a file is lost' },
  ]);
});

test('only a job that fails is counted as failed', async () => {
  const { trim, metrics } = await working();
  trim.mockRejectedValueOnce(new Error('no disk'));
  await pass(2_000);
  expect(await metrics()).toMatchObject({
    'archive_job_failures_total{task="trim"}': 1,
    'archive_job_failures_total{task="journal"}': 0,
  });
});

test('when its shutdown has ended, its files are closed', async () => {
  const { files, close } = await working();
  const closeFiles = vi.spyOn(files, 'close');
  await Promise.all([close().then(() => expect(closeFiles).toHaveBeenCalledOnce()), pass(5_000)]);
});

test('when its shutdown has ended, its port is closed', async () => {
  const listen = vi.spyOn(Server.prototype, 'listen');
  const { close } = await working();
  const server = listen.mock.contexts[0] as Server;
  expect(server.listening).toBe(true);
  await Promise.all([close(), pass(5_000)]);
  expect(server.listening).toBe(false);
});

test('if its port is taken, it closes Redis and no longer waits for it', async () => {
  const other = createServer();
  atEnd(() => other.close());
  const mocking = mockRedis();
  await expect(start({ PORT: String(await listenOn(other)) }, mocking)).rejects.toThrow('EADDRINUSE');
  const mocks = await mocking;
  mocks.checks.obstacles = [];
  await pass(5_000);
  expect([mocks.closeRedis, mocks.openArchiverStore].map(({ mock }) => mock.calls.length)).toEqual([1, 0]);
});

test('at a shutdown, it is not ready, and keeps Redis open for its last journal and for a running job', async () => {
  const { journal, trim, closeRedis, close, readiness } = await working();
  trim.mockImplementation(() => after(8_000, []));
  await pass(1_000);
  journal.mockClear().mockImplementation(() => after(1_000, []));
  const closed = close();
  expect(await readiness()).toContain('"draining"');
  await pass(6_000);
  expect([journal, closeRedis].map(({ mock }) => mock.calls.length)).toEqual([1, 0]);
  await Promise.all([closed, pass(2_000)]);
  expect(closeRedis).toHaveBeenCalledOnce();
});

test('no job begins if Redis responds only during the shutdown', async () => {
  const { checks, store, openArchiverStore, trim, close } = await start();
  checks.obstacles = [];
  openArchiverStore.mockImplementation(() => after(1_500, store));
  await pass(1_000);
  await Promise.all([close(), pass(5_000)]);
  expect([openArchiverStore, trim].map(({ mock }) => mock.calls.length)).toEqual([1, 0]);
});
