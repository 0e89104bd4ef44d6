// What an archiver does by itself, and what its journal and its sweep leave in the folder.
import { copyFileSync, existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readNewestParts } from '../../src/archive/journal-file.ts';
import { LABEL, UNFINISHED } from '../../src/archive/names.ts';
import { verifyArchive } from '../../src/archive/verify.ts';
import type { Job } from '../../src/archiver/archiver.ts';
import { partitionLockKey } from '../../src/redis/data/keys.ts';
import { event } from '../../stack/events.ts';
import { newArchivePlace, openArchiver, openStoreAt, pathsIn, textOfFiles, webhooks } from '../support/archive.ts';
import { atEnd } from '../support/ending.ts';
import { command, redisAtMaster, saved } from '../support/open-store.ts';

type Options = Parameters<typeof openArchiver>[1];

const redis = await redisAtMaster();
/** Memory is never short. */
const QUICK = { journalMs: 100, erasureDelayMs: 100, memoryShare: Infinity };

async function opened(options: Options = {}) {
  const place = newArchivePlace();
  const store = await openStoreAt(place);
  const positions = await saved(store, ...webhooks(0, 12));
  const jobs = await openArchiver(place, options);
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
  return { ...jobs, ...place, store, positions, failed, start, nextJournalRun };
}

test('old items are journaled and sealed, and stay in Redis while it has room', async () => {
  const { archiver, states, start } = await opened({ limits: { ...QUICK, sealAfterMs: 0 } });
  start();
  await expect.poll(async () => (await states()).every(({ sealed, tail }) => sealed === tail)).toBe(true);
  await expect.poll(() => archiver.states.length).toBe(3);
  expect(await archiver.trimmer.relieve()).toBe(false);
  expect(await states()).toMatchObject([{ raised: 0 }, { raised: 0 }, { raised: 0 }]);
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
  writeFileSync(join(files.place, LABEL), JSON.stringify({ id: 'another', format: 1 }));
  await saved(store, ...webhooks(100, 1));
  await expect(journal()).rejects.toThrow('no longer has the archive');
  expect(pathsIn(files, 'journal')).toEqual(written);
});

test.each([
  ['missing', (path: string) => rmSync(path)],
  ['unreadable', (path: string) => writeFileSync(path, 'torn')],
])('a sweep seals the items of a journal file that is %s', async (_, spoil) => {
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
  mkdirSync(join(files.place, UNFINISHED), { recursive: true });
  const path = join(files.place, UNFINISHED, 'half');
  writeFileSync(path, event(0).body);
  await sweep();
  expect(existsSync(path)).toBe(false);
});

test('a sweep keeps a further copy of a segment while the one in the catalog is lost', async () => {
  const { files, trimAll, sweep } = await opened();
  await trimAll();
  const [path = ''] = pathsIn(files, 'items');
  const copy = path.replace(/\w{8}(?=\.ndjson)/, '00000000');
  renameSync(path, copy);
  await sweep();
  copyFileSync(copy, path);
  expect(pathsIn(files, 'items')).toContain(copy);
});
