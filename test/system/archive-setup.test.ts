// Stored sources and subscriptions go into the archive, and come back into an empty or older Redis.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FolderStore } from '../../src/files/folder-store.ts';
import { copyArchive, verifyArchive } from '../../src/archive/verify.ts';
import { StandbyCopy } from '../../src/archiver/site/standby-copy.ts';
import { setupKeys } from '../../src/redis/data/keys.ts';
import { readSetup } from '../../src/archive/setup-file.ts';
import {
  type ArchivePlace,
  backUp,
  newArchivePlace,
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
  const place = newArchivePlace();
  const store = await openStoreAt(place);
  const jobs = await openArchiver(place);
  const change = (records: Record<string, string>) => storeRecords(store.storedSetup, records);
  await change(recordOf('stripe', 1));
  await jobs.journal();
  return { place, files: place.files, store, change, ...jobs };
}

async function rebuilt(place: ArchivePlace, acceptsLoss = false) {
  const { states, notices } = await openArchiver(place, { rebuilds: true, acceptsLoss });
  await states();
  return { notices, setup: await (await openStoreAt(place)).storedSetup.read(null) };
}

test('a set-up without any item is rebuilt as it was, also from a copy, and the key is named', async () => {
  const { files, store, change, journal } = await withSource();
  await change(recordOf('shöp "1"/😀', 2));
  await journal();
  const copy = new FolderStore(temporaryFolder('copy'));
  await copyArchive(files, copy, ignore);
  expect((await verifyArchive(copy, ignore)).problems).toEqual([]);
  expect(await textOfFiles(copy)).toBe('');

  const { setup, notices } = await rebuilt(newArchivePlace(copy));
  expect(setup).toEqual(await store.storedSetup.read(null));
  expect(notices).toContainEqual(expect.stringMatching(/again: 2\. .*all secrets must be entered again/));
});

test('it is written once for each change, whatever items come and archivers start', async () => {
  const { place, files, store, journal } = await withSource();
  await saved(store, ...webhooks(0, 2));
  await journal();
  await (await openArchiver(place)).journal();
  expect(pathsIn(files, 'setup')).toHaveLength(1);
});

test('a restored backup gets changes and deletions, and keeps what is newer than the archive', async () => {
  const { place, change, journal } = await withSource();
  await change({ ...recordOf('gone', 2), ...recordOf('newer', 2) });
  const backup = await backUp(redis, place);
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

test.for(['before', 'after'])(
  'a sweep keeps a set-up that Redis has lost, whose journal file arrives %s it, until a newer one follows',
  async (when) => {
    const { place, files, change, states, journal } = await withSource();
    const older = await openArchiver(await backUp(redis, place));
    await older.states();
    const olderRound = async (): Promise<number> => (await older.states())[0]!.round;
    // The lost Redis is further than the other one gets in a sweep.
    for (let i = 0; i < 100; i++) await states();
    await change(recordOf('stripe', 2));
    await journal();
    const lostRound = (await states())[0]!.round;
    const late = pathsIn(files, 'journal').at(-1) ?? '';
    const bytes = readFileSync(late);
    if (when === 'after') rmSync(late);
    await older.sweep();
    writeFileSync(late, bytes);
    expect(await olderRound()).toBeLessThan(lostRound);
    expect((await verifyArchive(files, ignore)).problems).toEqual([]);
    expect((await rebuilt(newArchivePlace(files))).setup?.records).toEqual(recordOf('stripe', 2));

    while ((await olderRound()) <= lostRound);
    await older.sweep();
    await older.sweep();
    expect(pathsIn(files, 'setup')).toHaveLength(1);
    expect((await rebuilt(newArchivePlace(files))).setup?.records).toEqual(recordOf('stripe', 1));
  },
);

test('without the newest file, a rebuild changes nothing until the loss is accepted, and a copy keeps its own', async () => {
  const { files, change, journal } = await withSource();
  await change(recordOf('stripe', 2));
  await journal();
  const copy = new FolderStore(temporaryFolder('copy'));
  await copyArchive(files, copy, ignore);
  rmSync(pathsIn(files, 'setup').at(-1) ?? '');
  await copyArchive(files, copy, ignore);
  expect((await readSetup(copy))?.records).toEqual(recordOf('stripe', 2));

  const empty = newArchivePlace(files);
  await expect(rebuilt(empty)).rejects.toThrow('the archive lacks the newest stored sources and subscriptions');
  expect(await redis.exists(setupKeys(empty.keyspace).stamp)).toBe(0);
  expect((await rebuilt(empty, true)).setup?.records).toEqual(recordOf('stripe', 1));
});

test('a Redis that release 0.4.0 has rebuilt without the set-up gets it, and no sweep deletes it', async () => {
  const { place, files, store } = await withSource();
  const before = await store.storedSetup.read(null);
  await redis.del(Object.values(setupKeys(place.keyspace)));
  await (await openArchiver(place)).sweep();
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
  expect((await rebuilt(newArchivePlace(copy))).setup?.records).toEqual(recordOf('stripe', 2));
});
