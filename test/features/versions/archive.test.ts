// The newest version of an object is known after its content has left Redis, and after Redis was lost.
import { rmSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import { runArchiveCommand } from '../../../src/archiver/archive-command.ts';
import { DIGESTS, hasHeads, readNotes } from '../../../src/features/archive/format/digest-file.ts';
import { openFile } from '../../../src/features/archive/format/file-reader.ts';
import { listOurs } from '../../../src/features/archive/format/names.ts';
import { copyArchive, listAll, verifyArchive } from '../../../src/features/archive/format/verify.ts';
import { FileError } from '../../../src/lib/object-store/errors.ts';
import { objectDigest } from '../../../src/model/object-digest.ts';
import { countsKey, partitionOf } from '../../../src/redis/data/keys.ts';
import { openArchive } from '../../../src/features/archive/redis/open-archive.ts';
import { ContentExpiry } from '../../../src/features/erasure/redis/content-expiry.ts';
import { Forgetting } from '../../../src/features/erasure/redis/forgetting.ts';
import { allPartitions } from '../../../src/redis/data/shards.ts';
import {
  type ArchiveStorage,
  archiverSettings,
  backUp,
  damage,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
} from '../../support/archive.ts';
import { command as plainItem, onlyShard, recordingObservers, redisAtMaster, saved } from '../../support/open-store.ts';
import { headsIn, SOURCE, versionsIn } from '../../support/version-store.ts';

const redis = await redisAtMaster();
const LARGE = 'compressed '.repeat(500);

/** With an archiver that has brought Redis up to date. */
async function opened(storage = newArchiveStorage(), rebuilds = false) {
  const first = rebuilds ? undefined : await openStoreAt(storage);
  const jobs = await openArchiver(storage, { rebuilds });
  await jobs.states();
  const store = first ?? (await openStoreAt(storage));
  return { storage, store, ...jobs, ...versionsIn(store), heads: () => headsIn(redis, storage.keyspace) };
}

async function rebuilt({ files }: ArchiveStorage) {
  const copy = newArchiveStorage();
  await copyArchive(files, copy.files, () => {});
  return opened(copy, true);
}

async function command(storage: ArchiveStorage, ...args: string[]): Promise<void> {
  const lines: string[] = [];
  const deps = { env: archiverSettings(storage), readFile: () => '', say: (line: string) => void lines.push(line) };
  expect(await runArchiveCommand(args, deps), lines.join('\n')).toBe(0);
}

async function expireAll({ keyspace, files }: ArchiveStorage): Promise<void> {
  const shards = onlyShard(redis, keyspace);
  const { trimmedKeys } = openArchive(shards, files, recordingObservers([]));
  const expiry = new ContentExpiry(shards, -600_000, () => {}, trimmedKeys);
  while (await expiry.expireSome());
}

/** Objects with all kinds of changes before and after a backup. */
async function catalogue() {
  const one = await opened();
  const { postAll, post, erase } = one;
  await postAll('price', 10, 12, 10);
  await postAll('undone', 10);
  await postAll('large', 1, LARGE);
  const [cut, gone, reborn, mended] = await Promise.all(
    ['cut', 'gone', 'reborn', 'mended'].map((key) => postAll(key, 1, 2)),
  );
  await erase(mended![1]);
  await post('named', 'a', { version: 5 });
  await one.trimAll();
  await one.journal();
  const backup = await backUp(redis, one.storage);

  const [price] = await postAll('price', 14);
  const [wrong] = await postAll('undone', 99);
  await erase(wrong, cut![1], gone![1], gone![0], ...reborn!);
  await postAll('reborn', 1);
  await postAll('mended', 3);
  await post('named', 'b');
  await one.journal();
  return { ...one, backup, price, wrong };
}

type Catalogue = Awaited<ReturnType<typeof catalogue>>;

async function expectSameObjects(now: Awaited<ReturnType<typeof opened>>, before: Catalogue, heads: string[]) {
  expect(await now.heads()).toEqual(heads);
  const { keyspace } = now.storage;
  // It stands in the way of a rollback.
  const counts = countsKey(keyspace, partitionOf(keyspace, { hex: objectDigest(SOURCE, 'price') }));
  expect(await redis.hget(counts, 'versions')).toBe('1');
  expect(await Promise.all(['price', 'undone', 'cut', 'gone'].map(now.newestId))).toEqual([
    before.price,
    null,
    null,
    null,
  ]);
  expect(await now.post('price', 14)).toMatchObject({ kind: 'duplicate', item: { id: before.price } });
  expect(await now.post('large', LARGE)).toMatchObject({ kind: 'duplicate' });
  expect(await now.post('named', 'c', { version: 4 })).toMatchObject({ isOutdated: true });
  const posts = await Promise.all(['price', 'undone', 'gone', 'reborn'].map((key) => now.post(key, 10)));
  expect(posts).toMatchObject([
    { kind: 'saved', item: { details: { versionNumber: 5, previousId: before.price } } },
    { kind: 'saved', item: { details: { versionNumber: 3, previousId: before.wrong } } },
    { kind: 'saved', item: { details: { versionNumber: 1 } } },
    { kind: 'saved', item: { details: { versionNumber: 2 } } },
  ]);
}

async function expireAndSweep({ storage, sweep, history }: Catalogue): Promise<void> {
  await expireAll(storage);
  await sweep();
  expect(await history('price')).toMatchObject([{ item: { contentExpired: true } }]);
}

describe.each<[string, (one: Catalogue) => Promise<unknown>]>([
  ['in the journal', async () => {}],
  ['swept and trimmed', (one) => one.sweep().then(one.trimAll)],
  ['expired', expireAndSweep],
])('with the newest versions %s', (_, age) => {
  test('the same objects are in Redis, in a rebuild and in a restored backup', async () => {
    const one = await catalogue();
    const heads = await one.heads();
    await age(one);
    expect((await verifyArchive(one.storage.files, () => {})).problems).toEqual([]);
    const copy = newArchiveStorage();
    await copyArchive(one.storage.files, copy.files, () => {});
    const restored = await opened({ ...one.backup, files: copy.files }, true);
    for (const now of [await rebuilt(one.storage), restored, one]) await expectSameObjects(now, one, heads);
  });
});

test('a resize of the index and a repair keep all objects and their histories', async () => {
  const one = await catalogue();
  const heads = await one.heads();
  await command(one.storage, 'rebuild', '--buckets', '13');
  await command(one.storage, 'repair');
  const now = await opened(one.storage);
  expect(await now.chain('price')).toEqual(['1: 10', '2: 12', '3: 10', '4: 14']);
  await expectSameObjects(now, one, heads);
});

test('lost versions that a late segment brings back neither hide a later one, nor lose their place to it', async () => {
  const lost = await opened();
  await lost.postAll('price', 10);
  await lost.journal();
  const { files } = newArchiveStorage();
  await copyArchive(lost.storage.files, files, () => {});
  const restored = await opened({ ...(await backUp(redis, lost.storage)), files });
  const [, returned] = await lost.postAll('price', 12, 13);
  await lost.archiver.sweeper.writeAllSegments();
  await restored.postAll('price', 14);
  await restored.journal();
  for (const { name, size } of await listAll(lost.storage.files))
    if (name.startsWith('items/')) await files.write(name, await lost.storage.files.read(name, 0, size));

  const now = await rebuilt(restored.storage);
  // A large hash has its fields in any order.
  const scan = redis.scanStream({ match: `${now.storage.keyspace.prefix}index:*`, count: 10_000 });
  for (const key of new Set((await Array.fromAsync(scan)).flat() as string[])) {
    for (const field of (await redis.hkeysBuffer(key)).toReversed()) {
      const value = await redis.hgetBuffer(key, field);
      await redis.hdel(key, field);
      await redis.hset(key, field, value!);
    }
  }
  expect(await now.chain('price')).toEqual(['1: 10', '2: 14']);
  expect(await now.post('price', 13)).toMatchObject({ kind: 'saved', item: { details: { versionNumber: 4 } } });
  expect((await now.history('price')).map(({ item }) => item?.id)).toContain(returned);
});

test('a rebuild of other items puts nothing in the way of a rollback', async () => {
  const { storage, store, journal } = await opened();
  const [position] = await saved(store, plainItem('no version'));
  await journal();
  const { keyspace } = (await rebuilt(storage)).storage;
  expect(await redis.hmget(countsKey(keyspace, position!.partition), 'saved', 'versions')).toEqual(['1', null]);
});

test('an unchanged row that wants only its id reads no file', async () => {
  const { storage, post, postAll, trimAll } = await opened();
  const [, id] = await postAll('price', 10, 12);
  await trimAll();
  using read = vi.spyOn(storage.files, 'read');
  const upload = { token: 'upload', attempt: 'first', line: 0, wantsOnlyId: true };
  expect(await post('price', 12, { upload })).toMatchObject({ kind: 'duplicate', item: { id } });
  expect(read.mock.calls.filter(([name]) => name.startsWith('items/'))).toEqual([]);
});

test('an object whose newest version is given up as lost has no current state, also after a rebuild', async () => {
  const { storage, postAll, trimAll, sweep } = await opened();
  await postAll('price', 10);
  await trimAll();
  const kept = pathsIn(storage.files, 'items');
  await postAll('price', 12);
  await trimAll();
  await sweep();
  for (const path of pathsIn(storage.files, 'items')) if (!kept.includes(path)) rmSync(path);
  await command(storage, 'repair', '--accept-loss');
  const now = await rebuilt(storage);
  expect(await now.post('price', 10)).toMatchObject({ kind: 'saved', item: { details: { versionNumber: 3 } } });
});

test('a held copy brings no erased version back after a rebuild', async () => {
  const { storage, post, erase, journal } = await opened();
  const original = { method: 'POST', query: '', headers: {} };
  const held = { original: { ...original, receivedMs: Date.now() } };
  await erase((await post('order', 'paid', { original })).item.id);
  await journal();
  const now = await rebuilt(storage);
  expect(await now.post('order', 'paid', held)).toMatchObject({ isErased: true });
  expect(await now.post('order', 'sent', held)).toMatchObject({ kind: 'saved' });
});

const filesWithNotes = async ({ files }: ArchiveStorage) => (await listOurs(files, DIGESTS)).filter(hasHeads);
const notedIds = async (storage: ArchiveStorage) => {
  const notes = await Promise.all((await filesWithNotes(storage)).map((file) => readNotes(storage.files, file)));
  return notes.map(({ heads = [] }) => heads.map(({ id, partition }) => `${id}-${partition}`).toSorted());
};

async function undone(...keys: string[]) {
  const one = await opened();
  const ids: string[][] = [];
  for (const key of keys) {
    ids.push(await one.postAll(key, 10, 99));
    await one.erase(ids.at(-1)?.[1]);
    await one.journal();
  }
  return { ...one, ids };
}

describe('the note that a newest version was erased', () => {
  test('leaves the files with the last version or with a new one, and the others are merged', async () => {
    const { storage, ids, erase, post, sweep } = await undone('gone', 'mended', 'stays', 'stays too');
    await erase(ids[0]?.[0]);
    await post('mended', 11);
    await sweep();
    expect(await notedIds(storage)).toEqual([[ids[2]![1]!, ids[3]![1]!].toSorted()]);
    const all = await Promise.all((await listAll(storage.files)).map((file) => openFile(storage.files, file, 'whole')));
    const text = JSON.stringify(await Promise.all(all.map(async (file) => [file.table, await file.keys()])));
    const isNamed = (key: string) => text.includes(objectDigest(SOURCE, key).slice(4));
    expect(['gone', 'stays'].map(isNamed)).toEqual([false, true]);
    const merged = await filesWithNotes(storage);
    await sweep();
    expect(await filesWithNotes(storage)).toEqual(merged);
    await erase(ids[2]?.[0]);
    await sweep();
    expect(await notedIds(storage)).toEqual([[ids[3]?.[1]]]);
  });

  test('stays while its file cannot be read', async () => {
    const { storage, ids, sweep } = await undone('price');
    const read = storage.files.read.bind(storage.files);
    for (const code of ['missing', 'unavailable'] as const) {
      using _ = vi
        .spyOn(storage.files, 'read')
        .mockImplementation((name, ...rest) =>
          name.startsWith(DIGESTS) ? Promise.reject(new FileError(code, 'not now')) : read(name, ...rest),
        );
      await sweep().catch((error: Error) => error.message === 'not now' || Promise.reject(error));
    }
    expect(await notedIds(storage)).toEqual([[ids[0]?.[1]]]);
  });

  test('stays until the archive has the version that a post adds during the sweep', async () => {
    const { storage, archiverStore, post, sweep } = await undone('price');
    const ask = archiverStore.areErasedHeads.bind(archiverStore);
    using _ = vi.spyOn(archiverStore, 'areErasedHeads').mockImplementation(async (...args) => {
      await post('price', 11);
      return ask(...args);
    });
    await sweep();
    expect(await notedIds(storage)).toEqual([]);
    expect(await (await rebuilt(storage)).chain('price')).toEqual(['1: 10', '3: 11']);
  });

  test('stops no rebuild if its file is damaged, and a sweep removes that', async () => {
    const { storage } = await undone('price');
    damage(pathsIn(storage.files, DIGESTS)[0]!);
    const now = await opened(newArchiveStorage(storage.files), true);
    await now.sweep();
    expect(now.notices.filter((text) => text.includes('an earlier one as their newest'))).toHaveLength(2);
    expect(await filesWithNotes(storage)).toEqual([]);
  });
});

test('FORGET_AFTER forgets an object with its newest version, also for a rebuild and a restored backup', async () => {
  const one = await opened();
  const { storage, postAll } = one;
  await postAll('old', 1, 2);
  await one.erase((await postAll('undone', 1, 2))[1]);
  await postAll('alive', 1, 2);
  await one.trimAll();
  await one.journal();
  const backup = await backUp(redis, storage);
  await expireAll(storage);
  await postAll('alive', 3);
  // A negative period makes all expired items old enough.
  const forgetting = new Forgetting(onlyShard(redis, storage.keyspace), -600_000);
  for (let round = 0; round < 2; round++) {
    for (const partition of allPartitions(storage.keyspace))
      await redis.hdel(countsKey(storage.keyspace, partition), 'walkedAt');
    while (await forgetting.forgetSome());
    await one.sweep();
  }
  const heads = await one.heads();
  expect([heads.length, pathsIn(storage.files, DIGESTS)]).toEqual([1, []]);
  const copy = newArchiveStorage();
  await copyArchive(storage.files, copy.files, () => {});
  for (const now of [await rebuilt(storage), await opened({ ...backup, files: copy.files }, true), one]) {
    expect(await now.heads()).toEqual(heads);
    expect(await now.post('old', 2)).toMatchObject({ kind: 'saved', item: { details: { versionNumber: 1 } } });
    expect(await now.post('alive', 3)).toMatchObject({ kind: 'duplicate' });
    expect(await now.chain('alive')).toEqual(['3: 3']);
  }
});
