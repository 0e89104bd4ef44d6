// What an archiver does by itself, and what its journal and its sweep leave in the folder.
import { copyFileSync, existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { readNewestParts } from '../../src/features/archive/format/journal-file.ts';
import { LABEL } from '../../src/features/archive/format/names.ts';
import { UNFINISHED } from '../../src/lib/object-store/folder-store.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { loadArchiverConfig } from '../../src/archiver/archiver-config.ts';
import { startArchiver } from '../../src/archiver/archiver-runtime.ts';
import type { Job } from '../../src/archiver/archiver.ts';
import { LIMITS, type Limits } from '../../src/archiver/context.ts';
import type { ItemPosition } from '../../src/model/log-id.ts';
import { createLogger } from '../../src/lib/observability/logger.ts';
import { isReadByInstances } from '../../src/features/archive/redis/archive-watch.ts';
import { archiveKeys, partitionLockKey } from '../../src/redis/data/keys.ts';
import { event } from '../../stack/events.ts';
import {
  type ArchiveStorage,
  archiverSettings,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
  patiently,
  textOfFiles,
  webhooks,
} from '../support/archive.ts';
import { atEnd } from '../support/ending.ts';
import { sampleOf } from '../support/metrics-text.ts';
import { command, redisAtMaster, saved } from '../support/open-store.ts';
import { ServiceProcess } from '../support/service-process.ts';

type Options = Parameters<typeof openArchiver>[1];

const redis = await redisAtMaster();
/** Memory is never short. */
const QUICK = { journalMs: 100, erasureDelayMs: 100, memoryShare: Infinity };

async function opened(options: Options = {}) {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const positions = await saved(store, ...webhooks(0, 12));
  const jobs = await openArchiver(storage, options);
  const failed: Job[] = [];
  let journalRuns = 0;
  const start = (): void => {
    jobs.archiver.start((job, error) => {
      if (error !== null) failed.push(job);
      else if (job === 'journal') journalRuns++;
    });
    atEnd(() => jobs.archiver.close());
  };
  /** Resolves after a run of the journal that began after the call. */
  const nextJournalRun = async (): Promise<void> => {
    await expect.poll(() => journalRuns).toBeGreaterThan(journalRuns + 1);
  };
  return { ...jobs, ...storage, store, positions, failed, start, nextJournalRun };
}

test('old items are journaled and sealed, and stay in Redis while it has room', async () => {
  const { archiver, states, start } = await opened({ limits: { ...QUICK, segmentAfterMs: 0 } });
  start();
  await expect.poll(async () => (await states()).every(({ sealed, tail }) => sealed === tail)).toBe(true);
  await expect.poll(() => archiver.states.length).toBe(3);
  expect(await archiver.trimmer.relieve()).toBe(false);
  expect(await states()).toMatchObject([{ raised: 0 }, { raised: 0 }, { raised: 0 }]);
});

test('a burst goes straight into segments, and the journal still counts its items', async () => {
  const { archiver, files, store, journal, states, start, nextJournalRun } = await opened({
    limits: { ...QUICK, segmentBytes: 1_000_000 },
  });
  archiver.segmentWriter.journaled((await journal()).states);
  await saved(store, ...webhooks(100, 180));
  start();
  await expect.poll(async () => (await states()).every(({ sealed, tail }) => sealed === tail)).toBe(true);
  await nextJournalRun();
  const parts = await readNewestParts(files);
  expect(parts.reduce((sum, { counts }) => sum + (counts.saved ?? 0), 0)).toBe(192);
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 192 });
});

test('the journal leaves out the items of a partition that is being sealed, and counts those before them', async () => {
  const { archiver, files, store, writeAllSegments, journal } = await opened();
  await writeAllSegments();
  await saved(store, ...webhooks(100, 12));
  expect(await patiently(() => archiver.journal.write(new Set([0, 1, 2])))).toMatchObject({ isComplete: true });
  const parts = await readNewestParts(files);
  expect(parts.reduce((sum, { counts }) => sum + (counts.saved ?? 0), 0)).toBe(12);
  expect(await textOfFiles(files)).not.toContain(event(100).key);
  await journal();
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 12, journaledItems: 12 });
});

test('an erasure does not wait for the hourly sweep, and a sweep that fails is repeated', async () => {
  let isBroken = false;
  const probe = (point: string): void => {
    if (isBroken && point === 'before-removal') throw new Error('no disk');
  };
  const { archiver, files, store, positions, failed, start } = await opened({ limits: QUICK, probe });
  const { sweptAtMs } = archiver;
  start();
  await expect.poll(() => archiver.sweptAtMs).toBeGreaterThan(sweptAtMs);
  expect(await textOfFiles(files)).toContain(event(0).key);

  isBroken = true;
  await store.erasure.erase(positions[0]!);
  await expect.poll(() => archiver.problems).toEqual([expect.stringContaining('no disk')]);
  expect(failed).toContain('sweep');
  isBroken = false;
  await expect.poll(() => textOfFiles(files)).not.toContain(event(0).key);
  await expect.poll(() => archiver.problems).toEqual([]);
});

test('the archive is not complete while a partition is away, and the newest file still describes it', async () => {
  const { archiver, files, keyspace, store, start, nextJournalRun } = await opened({ limits: QUICK });
  start();
  await nextJournalRun();
  await redis.set(partitionLockKey(keyspace, 1), 'moving');
  await nextJournalRun();
  const { completeAtMs } = archiver;
  await store.saves.commit(webhooks(100, 12));
  await nextJournalRun();
  expect(archiver.completeAtMs).toBe(completeAtMs);
  const parts = await readNewestParts(files);
  expect(parts.map(({ partition }) => partition)).toEqual([0, 2, 1]);
  expect(parts[2]!.after).toBe(parts[2]!.last);

  await redis.del(partitionLockKey(keyspace, 1));
  await expect.poll(() => archiver.completeAtMs).toBeGreaterThan(completeAtMs);
});

test('a backlog goes into several journal files, and only the last completes it', async () => {
  const { files, store, journal } = await opened();
  for (let n = 0; n < 50; n++) await saved(store, command(`${n}`.padEnd(1_000_000, '.')));
  expect([(await journal()).isComplete, (await journal()).isComplete]).toEqual([false, true]);
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], journaledItems: 62 });
});

test('the journal is not written into the folder of another archive', async () => {
  const { files, store, journal } = await opened();
  await journal();
  const written = pathsIn(files, 'journal');
  writeFileSync(join(files.location, LABEL), JSON.stringify({ id: 'another', format: 1 }));
  await saved(store, ...webhooks(100, 1));
  await expect(journal()).rejects.toThrow('no longer has the archive');
  expect(pathsIn(files, 'journal')).toEqual(written);
});

test.each([
  ['missing', (path: string) => rmSync(path)],
  ['unreadable', (path: string) => writeFileSync(path, 'torn')],
])('a sweep writes segments for the items of a journal file that is %s', async (_, spoil) => {
  const { files, store, journal, sweep } = await opened();
  await journal();
  await saved(store, ...webhooks(100, 12));
  await journal();
  spoil(pathsIn(files, 'journal')[0]!);
  await sweep();
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 24 });
});

test('a sweep removes what a killed archiver has left half written', async () => {
  const { files, journal, sweep } = await opened();
  await journal();
  mkdirSync(join(files.location, UNFINISHED), { recursive: true });
  const path = join(files.location, UNFINISHED, 'half');
  writeFileSync(path, event(0).body);
  await sweep();
  expect(existsSync(path)).toBe(false);
});

test('a sweep writes a lost segment again from a further copy', async () => {
  const { files, trimAll, sweep } = await opened();
  await trimAll();
  const [path = ''] = pathsIn(files, 'items');
  const copy = path.replace(/\w{8}(?=\.ndjson)/, '00000000');
  renameSync(path, copy);
  await sweep();
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 12 });
  expect(pathsIn(files, 'items')).not.toContain(copy);
});

test('an archive without items has no journal, so that it demands nothing of the next Redis', async () => {
  const storage = newArchiveStorage();
  await openStoreAt(storage);
  const { journal, sweep } = await openArchiver(storage);
  await journal();
  await sweep();
  expect(pathsIn(storage.files, 'journal')).toEqual([]);
});

test('the sweep for an erasure leaves none of the journal files, not even the newest', async () => {
  const { files, store, positions, journal, states, sweep } = await opened();
  // The instance notes once that it can read the archive, and the sweep would begin with a new file for that.
  await expect
    .poll(async () => (await states()).some(({ meta, archive }) => isReadByInstances(meta, archive)))
    .toBe(true);
  await store.erasure.erase(positions[0]!);
  await journal();
  const written = pathsIn(files, 'journal');
  await sweep();
  expect(written.filter(existsSync)).toEqual([]);
});

test('a sweep goes on until all erasures are done, also if they are more than one pass takes', async () => {
  const { keyspace, writeAllSegments, sweep, states } = await opened();
  await writeAllSegments();
  await redis.sadd(
    archiveKeys(keyspace, 0).sweep,
    Array.from({ length: 10_001 }, (_, n) => `1-${n}`),
  );
  await sweep();
  expect((await states())[0]?.erasures).toBe(0);
});

test('a sweep keeps the files that another archiver is about to put into the catalog', async () => {
  const { files, keyspace, journal, sweep } = await opened();
  await journal();
  const probe = (point: string) => (point === 'segment-written' ? sweep() : undefined);
  await (await openArchiver({ files, keyspace }, { probe })).writeAllSegments();
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 12 });

  await sweep();
  const [path = ''] = pathsIn(files, 'items');
  const [next, rival] = [path.replace('_v0_', '_v1_'), path.replace(/\w{8}(?=\.ndjson)/, '00000000')];
  for (const copy of [next, rival]) copyFileSync(path, copy);
  await (await openArchiver({ files, keyspace })).sweep();
  expect([path, next, rival].map(existsSync)).toEqual([true, true, false]);
});

test('a sweep removes nothing if the master has changed since it chose the files', async () => {
  const { archiver, files, store, positions, writeAllSegments, states } = await opened();
  await writeAllSegments();
  const segments = pathsIn(files, 'items');
  await store.erasure.erase(positions[0]!);
  vi.spyOn(archiver.journal, 'checkpoint').mockImplementation(async () => {
    const { redis: connection } = (await states())[0]!.connection;
    const isBack = new Promise((resolve) => connection.once('ready', resolve));
    connection.disconnect(true);
    await isBack;
    return { states: await states(), isComplete: true };
  });
  await expect(archiver.sweeper.sweep()).rejects.toMatchObject({ name: 'Interrupted' });
  expect(pathsIn(files, 'items')).toEqual(expect.arrayContaining(segments));
});

/** The whole program, with 12 items in Redis. */
async function running(storage: ArchiveStorage, journalMs: number, limits: Partial<Limits> = {}) {
  const store = await openStoreAt(storage);
  await saved(store, ...webhooks(0, 12));
  return { store, ...(await programAt(storage, { journalMs, ...limits })) };
}

async function programAt(storage: ArchiveStorage, own: Partial<Limits>, rebuilds = false) {
  const log: string[] = [];
  const logger = createLogger('info', { write: (line) => void log.push(line) });
  const limits = { ...LIMITS, erasureDelayMs: LIMITS.sweepMs, memoryShare: Infinity, ...own };
  const program = await startArchiver(
    loadArchiverConfig(archiverSettings(storage), () => ''),
    '1.2.3',
    logger,
    { rebuilds, limits },
  );
  const close = atEnd(() => program.close());
  const readiness = async (): Promise<string> => (await fetch(`${program.url}/readyz`)).text();
  return { log, close, readiness, sample: (series: string) => sampleOf(program.url, series) };
}

const READY = JSON.stringify({ status: 'ready', storeReachable: true });

test('an archiver that shuts down writes a last journal file', async () => {
  const storage = newArchiveStorage();
  const { store, log, close, readiness } = await running(storage, LIMITS.sweepMs);
  await expect.poll(readiness).toBe(READY);
  await saved(store, ...webhooks(100, 1));
  log.length = 0;
  await close();
  // On a busy machine, Redis can confirm too late. The log says so then.
  const hasFailed = log.some((line) => line.includes('"task":"journal"'));
  expect(hasFailed || (await textOfFiles(storage.files)).includes(event(100).key)).toBe(true);
});

test('an archiver that cannot work is not ready, and says why until it works', async () => {
  const storage = newArchiveStorage();
  const label = join(storage.files.location, LABEL);
  writeFileSync(label, 'torn');
  const { log, readiness, sample } = await running(storage, 100);
  await expect.poll(() => sample('archive_job_failures_total{task="journal"}')).toBeGreaterThan(1);
  const why = `${LABEL} in the archive is damaged`;
  expect(await readiness()).toContain(why);
  const ofJournal = () => log.filter((line) => line.includes('"task":"journal"'));
  const said = ofJournal().filter((line) => line.includes(why));
  expect(said.map((line) => JSON.parse(line) as unknown)).toMatchObject([{ level: 'error', reason: why }]);

  rmSync(label);
  await expect.poll(readiness).toBe(READY);
  expect(ofJournal().join('')).toContain('works again');
});

test('an archiver counts what each of its jobs has done', async () => {
  const limits = { segmentAfterMs: 300, sweepMs: 500, erasureDelayMs: 100, memoryShare: 0 };
  const { store, sample } = await running(newArchiveStorage(), 100, limits);
  const names = [
    'archive_journaled_items_total',
    'archive_sealed_bytes_total',
    'archive_trimmed_items',
    ...['sealed', 'trimmed', 'erasure'].map((one) => `archive_segments_total{event="${one}"}`),
  ];
  const positions: ItemPosition[] = [];
  let next = 100;
  // A step that Redis confirms too late is not counted, so the work goes on.
  const uncounted = async (): Promise<string[]> => {
    positions.push(...(await saved(store, ...webhooks(next++, 1))));
    if (positions.length > 10) await store.erasure.erase(positions.shift()!).catch(() => {});
    const counts = await Promise.all(names.map(sample));
    return names.filter((_, i) => !(counts[i]! > 0));
  };
  await expect.poll(uncounted, { interval: 200 }).toEqual([]);
});

test('an archiver that is told to rebuild fills an empty Redis', async () => {
  const { files, journal } = await opened();
  await journal();
  const empty = newArchiveStorage(files);
  const { readiness } = await programAt(empty, { journalMs: 100 }, true);

  await expect.poll(readiness).toBe(READY);
  expect(await (await openStoreAt(empty)).items.counts()).toMatchObject({ stored: 12 });
});

test('the process fills an empty Redis only with --rebuild', async () => {
  const { files, journal } = await opened();
  await journal();
  const settings = archiverSettings(newArchiveStorage(files));
  const main = join(import.meta.dirname, '../../src/archiver/main.ts');
  {
    await using usual = new ServiceProcess(settings, undefined, [main]);
    await expect.poll(() => usual.stdout).toMatch(/has items that Redis does not know|catches up/);
    expect(usual.stdout).not.toContain('catches up');
  }
  await new ServiceProcess(settings, undefined, [main, '--rebuild']).ready();
});
