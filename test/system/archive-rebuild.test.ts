// The archive is a backup: an empty or older Redis gets from the files all that they have, and nothing that was erased.
import { copyFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { copyArchive, verifyArchive } from '../../src/features/archive/format/verify.ts';
import { FAULT_POINTS } from '../../src/archiver/context.ts';
import { LABEL } from '../../src/features/archive/format/names.ts';
import { archiveKeys, countsKey, type Keyspace, metaKey } from '../../src/redis/data/keys.ts';
import { event } from '../../stack/events.ts';
import { waitFor } from '../../stack/wait.ts';
import {
  type ArchiveStorage,
  backUp,
  damage,
  finalResults,
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
  patiently,
  textOfFiles,
  webhook,
  webhooks,
} from '../support/archive.ts';
import { DONE, idsOf, PARK, subscribe } from '../support/delivery-examples.ts';
import {
  DECIDES_AT_ONCE,
  expire,
  openUncheckedStore,
  redisAtMaster,
  saveAged,
  saved,
  useFormat5,
} from '../support/open-store.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const DAY_MS = 86_400_000;
const redis = await redisAtMaster();

/** Has trimmed, sealed and journaled items. */
async function filled() {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const jobs = await openArchiver(storage);
  const positions = await saved(store, ...webhooks(0, 120), webhook(120, { space: 'acme' }));
  await jobs.trimAll();
  positions.push(...(await saved(store, ...webhooks(200, 20))));
  await jobs.writeAllSegments();
  positions.push(...(await saved(store, ...webhooks(300, 20))));
  await jobs.journal();
  return { storage, store, positions, ...jobs };
}

async function rebuilt(storage: ArchiveStorage, acceptsLoss = false) {
  await (await openArchiver(storage, { rebuilds: true, acceptsLoss })).states();
  return openStoreAt(storage);
}

async function expectToWait(storage: ArchiveStorage, why: string): Promise<void> {
  const store = openUncheckedStore({ ...DECIDES_AT_ONCE, keyspace: storage.keyspace, archive: storage.files });
  const isWaiting = async (): Promise<boolean> => {
    await expect(store.checkDataVersion()).rejects.toThrow(/LOADING|has obstacles|isn't writeable/);
    return store.checks.obstacles?.some(({ text }) => text.includes(why)) === true;
  };
  await waitFor(isWaiting, { what: 'the instance did not wait' });
  expect(await store.saves.commit([webhook(999)])).toMatchObject([{ kind: 'unknown' }]);
}

/** Redis then does not learn of the file, so the next one has its items again. */
function dieAfterJournal(point: string): void {
  if (point === 'journal-written') throw new Error('killed');
}

const versionOf = (keyspace: Keyspace) => redis.hget(metaKey(keyspace, 0), 'version');

test('an empty Redis saves nothing until it is rebuilt, and then has every item but the erased ones', async () => {
  const { storage, store, positions, journal } = await filled();
  for (const n of [3, 125, 150]) await store.erasure.erase(positions[n]!);
  // Its former self is still in a segment.
  await saved(store, webhook(3));
  await journal();

  const empty = newArchiveStorage(storage.files);
  await expectToWait(empty, 'has items that Redis does not know');
  await expect((await openArchiver(empty)).states()).rejects.toThrow('has items that Redis does not know');
  const again = await rebuilt(empty);
  expect(await listAll(again)).toEqual(await listAll(store));
  expect(await listAll(again, 'asc', { space: 'acme' })).toHaveLength(1);
  expect(await again.items.counts()).toEqual(await store.items.counts());
  const results = await finalResults(again, [webhook(0), webhook(3), webhook(319), webhook(204)]);
  expect(results).toMatchObject(['duplicate', 'duplicate', 'duplicate', 'saved'].map((kind) => ({ kind })));
});

test('a rebuild from journal files that overlap has each item once, in segments of the usual size', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  await saved(store, ...webhooks(0, 100));
  await expect((await openArchiver(storage, { probe: dieAfterJournal })).journal()).rejects.toThrow('killed');
  await saved(store, ...webhooks(100, 100));
  await (await openArchiver(storage)).journal();

  expect(await listAll(await rebuilt(newArchiveStorage(storage.files)))).toEqual(await listAll(store));
  expect(await verifyArchive(storage.files, () => {})).toMatchObject({ problems: [], sealedItems: 200 });
  expect(pathsIn(storage.files, 'items').length).toBeGreaterThan(storage.keyspace.partitions);
});

test('a restored backup catches up before it saves', async () => {
  const { storage, store, positions, journal, trimAll, sweep } = await filled();
  const backup = await backUp(redis, storage);
  for (const n of [3, 150]) await store.erasure.erase(positions[n]!);
  const [gone] = await saved(store, ...webhooks(400, 60));
  await trimAll();
  await store.erasure.erase(gone!);
  await sweep();
  await saved(store, ...webhooks(500, 10), webhook(3));
  await journal();

  await expectToWait(backup, 'Redis is older than the archive');
  await (await openArchiver(backup)).states();
  const restored = await openStoreAt(backup);
  expect(await listAll(restored)).toEqual(await listAll(store));
  expect(await restored.items.counts()).toEqual(await store.items.counts());
});

test('after two archivers have caught up at once, as in a restore, a sweep leaves every item readable', async () => {
  const { storage, store, journal } = await filled();
  const backup = await backUp(redis, storage);
  await saved(store, ...webhooks(400, 60));
  await journal();
  const items = await listAll(store);

  const [archiver, command] = [await openArchiver(backup), await openArchiver(backup, { rebuilds: true })];
  await Promise.all([archiver.states(), command.states()]);
  await command.sweep();
  expect(await listAll(await openStoreAt(backup))).toEqual(items);
});

test('a Redis that has lost its last items and saved others gets them back, and no item twice', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const { journal } = await openArchiver(storage);
  await saved(store, ...webhooks(0, 10));
  await journal();
  const afterPowerCut = await backUp(redis, storage);
  await saved(store, ...webhooks(10, 10));
  await journal();
  await saved(await openStoreAt(afterPowerCut, { archive: undefined }), ...webhooks(15, 10));

  const jobs = await openArchiver(afterPowerCut);
  await jobs.sweep();
  const items = await listAll(await openStoreAt(afterPowerCut));
  const numbers = items.map(({ original }) => original?.query);
  expect(numbers).toEqual(Array.from({ length: 25 }, (_, n) => `n=${n}`));
  expect(await verifyArchive(storage.files, () => {})).toMatchObject({ problems: [], sealedItems: 25 });
});

test('a Redis with other items in the range of a segment is refused, and keeps them', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const { journal, writeAllSegments } = await openArchiver(storage);
  await saved(store, ...webhooks(0, 10));
  await journal();
  const fork = await backUp(redis, storage);
  const forked = await openStoreAt(fork, { archive: undefined });
  await saved(forked, ...webhooks(100, 10));
  // Erasures that the archive lists do not explain the other items.
  for (const position of await saved(store, ...webhooks(200, 60))) await store.erasure.erase(position);
  await saved(store, ...webhooks(10, 20));
  await writeAllSegments();
  await journal();

  await expect((await openArchiver(fork)).states()).rejects.toThrow('have different histories');
  expect(await listAll(forked)).toHaveLength(20);
});

test('a Redis that lacks no item keeps its entries and its data version when it catches up', async () => {
  const storage = newArchiveStorage();
  const store = await useFormat5(redis, await openStoreAt(storage));
  const { journal, writeAllSegments, states } = await openArchiver(storage);
  await saved(store, ...webhooks(0, 10));
  await states();
  const backup = await backUp(redis, storage);
  await writeAllSegments();
  await journal();
  const { states: caughtUp, notices } = await openArchiver(backup);
  expect((await caughtUp()).map(({ trimmed }) => trimmed)).toEqual(['0-0', '0-0', '0-0']);
  expect(notices[0]).toContain('catches up');
  expect(await versionOf(backup.keyspace)).toBe('5');
});

test('a lost catalog comes back from the files', async () => {
  const { store, states } = await filled();
  const before = await listAll(store);
  await redis.del(archiveKeys(store.keyspace, 1).catalog);
  await states();
  expect(await listAll(store)).toEqual(before);
});

test.each(['items', 'journal'])(
  'with a lost file in %s, verify says so and a rebuild needs consent',
  async (folder) => {
    const { storage, store, journal } = await filled();
    await saved(store, ...webhooks(400, 5));
    await journal();
    const before = await listAll(store);
    // The first journal file came before the first segment, and has no items.
    const path = pathsIn(storage.files, folder)[folder === 'journal' ? 1 : 0]!;
    damage(path);
    expect((await verifyArchive(storage.files, () => {})).problems[0]).toMatch(/\.zst is damaged/);
    rmSync(path);
    expect((await verifyArchive(storage.files, () => {})).problems[0]).toMatch(
      /no readable file has the items of partition 0/,
    );

    const empty = newArchiveStorage(storage.files);
    await expect(rebuilt(empty)).rejects.toThrow(/lacks the items of partition 0.*--accept-loss/);
    const items = await listAll(await rebuilt(empty, true));
    expect(items.length).toBeGreaterThan(100);
    expect(before).toEqual(expect.arrayContaining(items));
    expect(items.length).toBeLessThan(165);
  },
);

test('an archiver leaves the archive of another Redis alone', async () => {
  const [ours, theirs] = [await filled(), await filled()];
  const files = pathsIn(theirs.storage.files, '.');
  const { sweep } = await openArchiver(
    { keyspace: ours.storage.keyspace, files: theirs.storage.files },
    { rebuilds: true },
  );
  await expect(sweep()).rejects.toThrow('Redis belongs to another archive');
  expect(pathsIn(theirs.storage.files, '.')).toEqual(files);
});

test('no new archive begins in a location that has lost its label, with this Redis or an empty one', async () => {
  const storage = newArchiveStorage();
  await saved(await openStoreAt(storage), ...webhooks(0, 3));
  await (await openArchiver(storage)).journal();
  rmSync(join(storage.files.location, LABEL));
  await expect((await openArchiver(storage)).states()).rejects.toThrow('Redis has an archive');
  const other = newArchiveStorage(storage.files);
  await openStoreAt(other, { archive: undefined });
  await expect((await openArchiver(other)).states()).rejects.toThrow('has files of an archive, but no');
});

test('a Redis with other partitions is not filled', async () => {
  const storage = newArchiveStorage();
  await saved(await openStoreAt(storage), ...webhooks(0, 3));
  await (await openArchiver(storage)).journal();
  const other = { files: storage.files, keyspace: { ...newArchiveStorage(storage.files).keyspace, partitions: 2 } };
  await openStoreAt(other, { archive: undefined });
  await expect(rebuilt(other)).rejects.toThrow('the archive has PARTITIONS=3 and INDEX_BUCKETS=8');
});

test('with a damaged list of erased items, a rebuild needs consent', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const { journal } = await openArchiver(storage);
  const [position] = await saved(store, ...webhooks(0, 3));
  await journal();
  await store.erasure.erase(position!);
  await journal();
  writeFileSync(pathsIn(storage.files, 'erased')[0]!, 'torn');
  await expect(rebuilt(newArchiveStorage(storage.files))).rejects.toThrow('lacks the list of erased items');
});

test('a restored backup gets the subscriptions of the archive, and nothing of its own state stays', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const { journal } = await openArchiver(storage);
  const { name, take, settle } = await subscribe(store);
  await saved(store, ...webhooks(0, 6));
  await settle(await take({ max: 2 }), PARK);
  await journal();
  const backup = await backUp(redis, storage);
  await store.deliveries.dropParked(name, 'all');
  await settle(await take({ max: 2 }), DONE);
  await journal();

  const restored = await subscribe(await rebuilt(backup));
  expect(await restored.state()).toMatchObject({ parked: 0, done: 2, unread: 2 });
  expect(idsOf(await restored.take())).toEqual(idsOf(await take()));
});

test('a paused subscription is still paused after a rebuild', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const { name, state } = await subscribe(store);
  await saved(store, ...webhooks(0, 3));
  await store.deliveries.halt({ name, from: 'now' }, 'ada');
  await (await openArchiver(storage)).journal();

  const other = await rebuilt(newArchiveStorage(storage.files));
  const restored = await subscribe(other);
  expect((await restored.state())?.halt).toEqual({ atMs: (await state())?.halt?.atMs, by: 'ada' });
  expect(await restored.take()).toEqual([]);
  await other.deliveries.resume(name);
  expect(await restored.take()).toHaveLength(3);
});

test('after a rebuild, new items follow those of the archive, even if the clock is behind', async () => {
  const storage = newArchiveStorage();
  await openStoreAt(storage);
  const ahead = await saveAged(redis, storage.keyspace, 'from tomorrow', -DAY_MS);
  await (await openArchiver(storage)).journal();
  const positions = await saved(await rebuilt(newArchiveStorage(storage.files)), ...webhooks(0, 12));
  expect(new Set(positions.map(({ partition }) => partition)).size).toBe(3);
  expect(Math.min(...positions.map(({ ms }) => ms))).toBe(ahead.ms);
});

test('contents that have expired do not come back with a rebuild or a backup', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const { journal, writeAllSegments } = await openArchiver(storage);
  const old = await saveAged(redis, storage.keyspace, 'old', 2 * DAY_MS);
  await saved(store, ...webhooks(0, 6));
  await writeAllSegments();
  await journal();
  const backup = await backUp(redis, storage);
  await expire(redis, storage.keyspace, DAY_MS);
  await journal();
  for (const target of [backup, newArchiveStorage(storage.files)]) {
    const again = await rebuilt(target);
    expect(await again.items.find(old)).toMatchObject({ contentExpired: true });
    expect(await again.items.counts()).toMatchObject({ stored: 6, expired: 1 });
  }
});

/** Has a few items, which are only in Redis so far. */
async function begun() {
  const storage = newArchiveStorage();
  const store = await useFormat5(redis, await openStoreAt(storage));
  const positions = await saved(store, ...webhooks(0, 12));
  return { storage, store, positions, ...(await openArchiver(storage)) };
}

test('a rebuilt Redis has the counts of duplicates, raises an old format, and sweeps what was erased before', async () => {
  const { storage, store, positions, journal } = await begun();
  await journal();
  await store.erasure.erase(positions[0]!);
  await redis.hset(countsKey(storage.keyspace, 1), { duplicates: 7, replayed: 4 });
  await journal();

  const empty = newArchiveStorage(storage.files);
  const { states, sweep } = await openArchiver(empty, { rebuilds: true });
  const [, state] = await states();
  expect(state).toMatchObject({ duplicates: 7, replayed: 4, sealedItems: state?.saved, meta: { version: '7' } });
  await sweep();
  expect(await textOfFiles(storage.files)).not.toContain(event(0).key);
});

test('a rebuild takes the items of a new segment that is damaged from the journal', async () => {
  const { storage, store, journal, writeAllSegments } = await begun();
  await journal();
  await writeAllSegments();
  damage(pathsIn(storage.files, 'items')[0]!);
  expect(await listAll(await rebuilt(newArchiveStorage(storage.files)))).toEqual(await listAll(store));
});

test('a rebuild takes the former version of a segment if the next one is damaged', async () => {
  const { storage, store, journal, writeAllSegments } = await begun();
  await writeAllSegments();
  await journal();
  const [path = ''] = pathsIn(storage.files, 'items');
  const next = path.replace('_v0_', '_v1_');
  copyFileSync(path, next);
  damage(next);
  expect(await listAll(await rebuilt(newArchiveStorage(storage.files)))).toEqual(await listAll(store));
});

test('a restored backup does not give up its entries for a segment that is damaged', async () => {
  const { storage, store, journal, writeAllSegments } = await begun();
  await journal();
  const backup = await backUp(redis, storage);
  await saved(store, ...webhooks(12, 12));
  await journal();
  await writeAllSegments();
  await journal();
  damage(pathsIn(storage.files, 'items')[0]!);
  expect(await listAll(await rebuilt(backup))).toEqual(await listAll(store));
});

test('with a damaged block in the journal, a rebuild needs consent, and then works', async () => {
  const { storage, journal } = await begun();
  await journal();
  for (const path of pathsIn(storage.files, 'journal')) damage(path);
  const empty = newArchiveStorage(storage.files);
  await expect(rebuilt(empty)).rejects.toThrow('--accept-loss');
  expect(await listAll(await rebuilt(empty, true))).toEqual([]);
});

test('a rebuild knows of contents that have expired after the last journal file', async () => {
  const storage = newArchiveStorage();
  await openStoreAt(storage);
  const { journal, writeAllSegments } = await openArchiver(storage);
  const old = await saveAged(redis, storage.keyspace, 'old', 2 * DAY_MS);
  await journal();
  await expire(redis, storage.keyspace, DAY_MS);
  await writeAllSegments();
  expect(await (await rebuilt(newArchiveStorage(storage.files))).items.find(old)).toMatchObject({
    contentExpired: true,
  });
});

test('a Redis that only lacks its catalog keeps its subscriptions, and its erasures of 0.3.0', async () => {
  const { storage, store, journal, writeAllSegments, states } = await begun();
  const { take, settle, state } = await subscribe(store);
  await writeAllSegments();
  await journal();
  await settle(await take(), DONE);
  const done = (await state())?.done;
  await redis.hincrby(countsKey(storage.keyspace, 1), 'deleted', 1);
  for (const partition of [0, 1, 2]) await redis.del(archiveKeys(storage.keyspace, partition).catalog);
  expect((await states())[1]).toMatchObject({ deleted: 1, noted: 0 });
  expect(await state()).toMatchObject({ done });
});

test('a restored backup needs no consent for a lost file whose items it has itself', async () => {
  const { storage, store, journal, writeAllSegments, sweep } = await begun();
  await writeAllSegments();
  await journal();
  await sweep();
  const backup = await backUp(redis, storage);
  await saved(store, ...webhooks(12, 3));
  await journal();
  rmSync(pathsIn(storage.files, 'items')[0]!);

  expect(await listAll(await rebuilt(backup))).toEqual(await listAll(store));
  expect((await verifyArchive(storage.files, () => {})).problems).toEqual([]);
});

test('a restored backup catches up while a file with its trimmed items is away, and reads it when it is back', async () => {
  const { storage, store, journal, trimAll } = await begun();
  await trimAll();
  await journal();
  const backup = await backUp(redis, storage);
  await saved(store, ...webhooks(12, 3));
  await journal();
  const [path = ''] = pathsIn(storage.files, 'items');
  renameSync(path, `${path}.away`);

  const restored = await rebuilt(backup);
  renameSync(`${path}.away`, path);

  expect(await listAll(restored)).toEqual(await listAll(store));
});

test('the subscriptions of a rebuilt Redis are in its journal before any instance has run', async () => {
  const { storage, store, journal } = await begun();
  const { name } = await subscribe(store);
  await journal();

  const { states, archiver } = await openArchiver(newArchiveStorage(storage.files), { rebuilds: true });
  await states();

  const { states: journaled } = await patiently(() => archiver.journal.checkpoint());
  expect(journaled.map(({ subscriptions }) => [...subscriptions.keys()])).toEqual([[name], [name], [name]]);
});

test('a restored backup keeps its data version if that is newer than the one in the archive', async () => {
  const { storage, store, journal } = await begun();
  await journal();
  const backup = await backUp(redis, storage);
  await redis.hset(metaKey(backup.keyspace, 0), 'version', 7);
  await saved(store, ...webhooks(12, 12));
  await journal();

  await (await openArchiver(backup)).states();

  expect(await versionOf(backup.keyspace)).toBe('7');
});

test('a copy is a whole archive, and a second run removes what was erased', async () => {
  const { storage, store, positions, sweep } = await filled();
  const copy = new FolderStore(temporaryFolder('copy'));
  await copyArchive(storage.files, copy, () => {});
  await store.erasure.erase(positions[0]!);
  await sweep();
  await copyArchive(storage.files, copy, () => {});
  const namesIn = (files: typeof storage.files) => pathsIn(files, '.').map((path) => path.slice(files.location.length));
  expect(namesIn(copy)).toEqual(namesIn(storage.files));
  expect(await listAll(await rebuilt(newArchiveStorage(copy)))).toEqual(await listAll(store));
});

test.each(FAULT_POINTS)('an archiver that freezes at %s and wakes much later does no harm', async (point) => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const frozen = Promise.withResolvers<void>();
  const woken = Promise.withResolvers<void>();
  const probe = async (at: string): Promise<void> => {
    if (at !== point) return;
    frozen.resolve();
    await woken.promise;
  };
  const work = async (
    { journal, trimAll, sweep }: Awaited<ReturnType<typeof openArchiver>>,
    first: number,
  ): Promise<void> => {
    const [position] = await saved(store, ...webhooks(first, 40));
    await journal();
    await trimAll();
    await store.erasure.erase(position!);
    await sweep();
  };
  const late = work(await openArchiver(storage, { probe }), 0);
  await frozen.promise;
  const other = await openArchiver(storage);
  await work(other, 100);
  woken.resolve();
  await late;
  await other.sweep();

  const items = await listAll(store);
  expect(items).toHaveLength(78);
  expect(await verifyArchive(storage.files, () => {})).toMatchObject({ problems: [], sealedItems: 78 });
  expect(await listAll(await rebuilt(newArchiveStorage(storage.files)))).toEqual(items);
});
