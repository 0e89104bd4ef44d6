// Stored sources and subscriptions go into the archive, and come back into an empty or older Redis.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { copyArchive, verifyArchive } from '../../src/features/archive/format/verify.ts';
import { StandbyCopy } from '../../src/archiver/site/standby-copy.ts';
import { setupKeys } from '../../src/redis/data/keys.ts';
import { readSetup } from '../../src/features/archive/format/setup-file.ts';
import {
  type ArchiveStorage,
  backUp,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
  textOfFiles,
  webhooks,
} from '../support/archive.ts';
import { redisAtMaster, saved } from '../support/open-store.ts';
import { recordOf, storeRecords } from '../support/stored-records.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const redis = await redisAtMaster();
const ignore = (): void => {};

async function withSource() {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const jobs = await openArchiver(storage);
  const change = (records: Record<string, string>) => storeRecords(store.storedSetup, records);
  await change(recordOf('stripe', 1));
  await jobs.journal();
  return { storage, files: storage.files, store, change, ...jobs };
}

async function rebuilt(storage: ArchiveStorage, acceptsLoss = false) {
  const { states, notices } = await openArchiver(storage, { rebuilds: true, acceptsLoss });
  await states();
  return { notices, setup: await (await openStoreAt(storage)).storedSetup.read(null) };
}

test('a configuration without any item is rebuilt as it was, also from a copy, and the key is named', async () => {
  const { files, store, change, journal } = await withSource();
  await change(recordOf('shöp "1"/😀', 2));
  await journal();
  const copy = new FolderStore(temporaryFolder('copy'));
  await copyArchive(files, copy, ignore);
  expect((await verifyArchive(copy, ignore)).problems).toEqual([]);
  expect(await textOfFiles(copy)).toBe('');

  const { setup, notices } = await rebuilt(newArchiveStorage(copy));
  expect(setup).toEqual(await store.storedSetup.read(null));
  expect(notices).toContainEqual(expect.stringMatching(/again: 2\. .*all secrets must be entered again/));
});

test('it is written once for each change, whatever items come and archivers start', async () => {
  const { storage, files, store, journal } = await withSource();
  await saved(store, ...webhooks(0, 2));
  await journal();
  await (await openArchiver(storage)).journal();
  expect(pathsIn(files, 'setup')).toHaveLength(1);
});

test('a restored backup gets changes and deletions, and keeps what is newer than the archive', async () => {
  const { storage, change, journal } = await withSource();
  await change({ ...recordOf('gone', 2), ...recordOf('newer', 2) });
  const backup = await backUp(redis, storage);
  const later = { ...recordOf('stripe', 3), ...recordOf('gone', 3, 'deleted'), ...recordOf('added', 3) };
  await change({ ...later, ...recordOf('newer', 3) });
  await journal();
  const newest = { ...recordOf('newer', 4), ...recordOf('only-in-redis', 4) };
  await redis.hset(setupKeys(backup.keyspace).entries, newest);
  expect((await rebuilt(backup)).setup?.records).toEqual({ ...later, ...newest });
});

test('a sweep deletes the files with replaced secrets, and writes a damaged one again', async () => {
  const { files, store, change, journal, sweep } = await withSource();
  await change(recordOf('stripe', 2));
  await journal();
  const newest = pathsIn(files, 'setup').at(-1) ?? '';
  writeFileSync(newest, readFileSync(newest).subarray(1));
  expect((await verifyArchive(files, ignore)).problems).toEqual([
    expect.stringMatching(/^setup.* is damaged$/),
    'no readable file has the newest stored sources and subscriptions',
  ]);
  await sweep();
  expect(pathsIn(files, 'setup')).toHaveLength(1);
  expect(await readSetup(files)).toEqual(await store.storedSetup.read(null));
  expect((await verifyArchive(files, ignore)).problems).toEqual([]);
});

/** An older Redis goes on, and the file of a lost change has not arrived. Its upload was retried for so many rounds. */
async function withLostChange(retries: number) {
  const { storage, files, change, states, journal } = await withSource();
  const older = await openArchiver(await backUp(redis, storage));
  await older.states();
  await change(recordOf('stripe', 2));
  const failing = vi.spyOn(files, 'write');
  failing.mockImplementation((name, bytes) =>
    name.startsWith('journal')
      ? Promise.reject(new Error('timed out'))
      : FolderStore.prototype.write.call(files, name, bytes),
  );
  // The files of the lost Redis have higher rounds than the other one reaches in a sweep.
  const passRounds = async (count: number) => {
    for (let i = 0; i < count; i++) await states();
  };
  if (retries === 0) await passRounds(100);
  await expect(openArchiver(storage).then(({ archiver }) => archiver.journal.write())).rejects.toThrow('timed out');
  failing.mockRestore();
  await passRounds(retries);
  await journal();
  const late = pathsIn(files, 'journal').at(-1) ?? '';
  const bytes = readFileSync(late);
  rmSync(late);
  return { files, older, arrive: () => writeFileSync(late, bytes) };
}

test('a configuration that Redis has lost comes back with its journal file, until a sweep has deleted both', async () => {
  const { files, older, arrive } = await withLostChange(0);
  arrive();
  expect((await rebuilt(newArchiveStorage(files))).setup?.records).toEqual(recordOf('stripe', 2));
  await older.sweep();
  expect((await verifyArchive(files, ignore)).problems).toEqual([]);
  await older.sweep();
  expect(pathsIn(files, 'setup')).toHaveLength(1);
  expect((await rebuilt(newArchiveStorage(files))).setup?.records).toEqual(recordOf('stripe', 1));
});

test.for([0, 100])(
  'the next sweep of an idle service deletes it, and a journal file that comes later demands no loss: %i',
  async (retries) => {
    const { files, older, arrive } = await withLostChange(retries);
    await older.sweep();
    expect(pathsIn(files, 'setup')).toHaveLength(1);
    arrive();
    expect((await verifyArchive(files, ignore)).problems).toEqual([]);
    expect((await rebuilt(newArchiveStorage(files))).setup?.records).toEqual(recordOf('stripe', 1));
  },
);

test('no catch-up takes a configuration that a sweep is about to delete', async () => {
  const { files, older, arrive } = await withLostChange(0);
  const removing = vi.spyOn(files, 'remove').mockRejectedValue(new Error('timed out'));
  await expect(older.archiver.sweeper.sweep()).rejects.toThrow('timed out');
  removing.mockRestore();
  arrive();
  expect((await rebuilt(newArchiveStorage(files))).setup?.records).toEqual(recordOf('stripe', 1));
});

test('without the newest file, a rebuild changes nothing until the loss is accepted, and a copy keeps its own', async () => {
  const { files, change, journal } = await withSource();
  await change(recordOf('stripe', 2));
  await journal();
  const copy = new FolderStore(temporaryFolder('copy'));
  await copyArchive(files, copy, ignore);
  rmSync(pathsIn(files, 'setup').at(-1) ?? '');
  await copyArchive(files, copy, ignore);
  expect((await readSetup(copy))?.records).toEqual(recordOf('stripe', 2));

  const empty = newArchiveStorage(files);
  await expect(rebuilt(empty)).rejects.toThrow('the archive lacks the newest stored sources and subscriptions');
  expect(await redis.exists(setupKeys(empty.keyspace).stamp)).toBe(0);
  expect((await rebuilt(empty, true)).setup?.records).toEqual(recordOf('stripe', 1));
});

test('a Redis that release 0.4.0 has rebuilt without the configuration gets it, and no sweep deletes it', async () => {
  const { storage, files, store } = await withSource();
  const before = await store.storedSetup.read(null);
  await redis.del(Object.values(setupKeys(storage.keyspace)));
  await (await openArchiver(storage)).sweep();
  expect([await store.storedSetup.read(null), await readSetup(files)]).toEqual([before, before]);
});

test('a standby has a change after its next pass', async () => {
  const { files, change, journal } = await withSource();
  const copy = new FolderStore(temporaryFolder('standby'));
  const standby = new StandbyCopy(files, copy);
  await standby.pass();
  await change(recordOf('stripe', 2));
  await journal();
  await standby.pass();
  expect((await rebuilt(newArchiveStorage(copy))).setup?.records).toEqual(recordOf('stripe', 2));
});
