// `archive rebuild --buckets N`: the index gets another number of buckets, and nobody uses it with a former one.
import { expect, test } from 'vitest';
import { runArchiveCommand } from '../../src/archiver/archive-command.ts';
import { idOf } from '../../src/model/log-id.ts';
import { Interrupted } from '../../src/features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../../src/features/archive/redis/store/partition-reader.ts';
import { decideLayout } from '../../src/redis/data/data-version.ts';
import { countsKey, metaKey } from '../../src/redis/data/keys.ts';
import { existing } from '../../src/features/archive/redis/index-entries.ts';
import { waitFor } from '../../stack/wait.ts';
import {
  type ArchiveStorage,
  archiverSettings,
  backUp,
  finalResults,
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  patiently,
} from '../support/archive.ts';
import { command, openTestStore, redisAtMaster, saved, type TestStore } from '../support/open-store.ts';

const redis = await redisAtMaster();
const ITEMS = Array.from({ length: 200 }, (_, n) => command(`item ${n}`));

/** Returns the last line. */
async function rebuild(storage: ArchiveStorage, ...options: string[]): Promise<string | undefined> {
  const lines: string[] = [];
  const deps = { env: archiverSettings(storage), readFile: () => '', say: (line: string) => void lines.push(line) };
  expect(await runArchiveCommand(['rebuild', ...options], deps)).toBe(0);
  return lines.at(-1);
}

/** Half of the items are only in the archive. */
async function filled(storage = newArchiveStorage(), items = ITEMS) {
  const store = await openStoreAt(storage);
  const jobs = await openArchiver(storage);
  const positions = await saved(store, ...items.slice(0, items.length / 2));
  await jobs.trimAll();
  positions.push(...(await saved(store, ...items.slice(items.length / 2))));
  await jobs.journal();
  return { storage, store, jobs, positions };
}

const indexKeys = async ({ keyspace }: ArchiveStorage): Promise<string[]> =>
  (await Array.fromAsync(redis.scanStream({ match: `${keyspace.prefix}index:*`, count: 10_000 }))).flat() as string[];

/** Each item is a duplicate with its id, can be read, and has one entry in an index with so many buckets. */
async function expectWhole(storage: ArchiveStorage, positions: unknown[], buckets: number, given?: TestStore) {
  const store = given ?? (await openStoreAt(storage));
  const duplicates = positions.map((position) => ({ kind: 'duplicate', position }));
  expect(await finalResults(store, ITEMS)).toMatchObject(duplicates);
  expect(await listAll(store)).toHaveLength(ITEMS.length);
  const sizes = await Promise.all([...new Set(await indexKeys(storage))].map((key) => redis.hlen(key)));
  expect(sizes.reduce((a, b) => a + b)).toBe(ITEMS.length);
  for (const partition of [0, 1, 2])
    expect(await redis.hgetall(metaKey(storage.keyspace, partition))).toMatchObject({
      buckets: `${buckets}`,
      version: '7',
    });
}

test.each([64, 13, 3])('keeps all ids with %i buckets, also for a running instance and archiver', async (buckets) => {
  const { storage, store, jobs, positions } = await filled();
  expect(await rebuild(storage, '--buckets', `${buckets}`)).toContain(`The index has ${buckets} buckets`);
  await waitFor(async () => (await store.checkDataVersion()) === null && store.seen.join().includes('index now has'), {
    what: 'the instance did not take the new number',
  });
  await jobs.writeAllSegments();
  await jobs.sweep();
  await expectWhole(storage, positions, buckets, store);
});

test('makes large hashes compact again, and refuses too few buckets', async () => {
  const { files, keyspace } = newArchiveStorage();
  const many = Array.from({ length: 1_200 }, (_, n) => command(`item ${n}`));
  const { storage } = await filled({ files, keyspace: { ...keyspace, partitions: 1, buckets: 1 } }, many);
  const encodings = async () =>
    new Set(await Promise.all((await indexKeys(storage)).map((key) => redis.object('ENCODING', key))));
  expect(await encodings()).toEqual(new Set(['hashtable']));
  await rebuild(storage, '--buckets', '4');
  expect(await encodings()).toEqual(new Set(['listpack']));
  await expect(rebuild(storage, '--buckets', '2')).rejects.toThrow(
    'the index of 1200 items would need more than twice',
  );
  await expect(rebuild(storage, '--buckets', '5')).rejects.toThrow('name a multiple of 4');
});

test('a walk of FORGET_AFTER begins again, because entries have moved behind it', async () => {
  const { storage } = await filled();
  await redis.hset(countsKey(storage.keyspace, 0), 'walk', '5 1-0');
  await rebuild(storage, '--buckets', '3');
  expect(await redis.hget(countsKey(storage.keyspace, 0), 'walk')).toBe('0 1-0');
});

test.each(['0', '65537', '1.5', '8k', ''])('refuses "%s" buckets', async (text) => {
  await expect(rebuild(newArchiveStorage(), '--buckets', text)).rejects.toThrow('from 1 to 65536');
});

test('an empty Redis gets the number, and so do a later rebuild and a snapshot from before', async () => {
  const { storage, positions } = await filled();
  const snapshot = await backUp(redis, storage);
  const [empty, later] = [newArchiveStorage(storage.files), newArchiveStorage(storage.files)];
  await rebuild(empty, '--buckets', '64');
  await expectWhole(empty, positions, 64);
  for (const other of [later, snapshot]) {
    await rebuild(other);
    await expectWhole(other, positions, 64);
  }
});

test('an emptied Redis to which an instance has given other buckets is filled', async () => {
  const { storage, positions } = await filled();
  const other = { files: storage.files, keyspace: { ...newArchiveStorage().keyspace, buckets: 16 } };
  await openStoreAt(other, { archive: undefined });
  await rebuild(other);
  await expectWhole(other, positions, 16);
});

test.each([
  ['the same command', ['--buckets', '64'], 64],
  ['a rebuild without a number', [], 64],
  ['one with another number', ['--buckets', '5'], 5],
])('an interrupted resize is finished by %s', async (_name, options, buckets) => {
  const { storage, jobs, positions } = await filled();
  const [states, request] = [await jobs.states(), { resizes: 1, to: 64 }];
  await jobs.archiverStore.resize(states, 'beginResize', request);
  expect(await jobs.archiverStore.resize(states.slice(0, 1), 'moveEntries', request)).toEqual([0]);
  // What an instance decides that starts now.
  expect(decideLayout([await redis.hgetall(metaKey(storage.keyspace, 0))])).toContain('start the newer version');
  await rebuild(storage, ...options);
  await expectWhole(storage, positions, buckets);
});

test('a process that has missed the resize neither saves, nor calls an item absent', async () => {
  const { storage, jobs, positions } = await filled();
  // Without an archive, nothing closes its connections, as in a process that was frozen.
  const frozen = await openTestStore({ keyspace: storage.keyspace, deadlineMs: 500 });
  await saved(frozen, ITEMS.at(-1)!);
  const [state] = await jobs.states();
  const keys = await new PartitionReader(storage.keyspace, state!).indexedKeys({ after: '0-0', last: state!.tail });
  await rebuild(storage, '--buckets', '64');

  expect(new Set((await frozen.saves.commit(ITEMS)).map(({ kind }) => kind))).toEqual(new Set(['unknown']));
  await expect(existing(redis, storage.keyspace, keys)).rejects.toThrow('LOADING');
  await expect(frozen.erasure.erase(positions[0]!)).rejects.toThrow('not erased');
  await expect(jobs.archiverStore.step(state!, 'journaled', { last: idOf(positions[0]!) })).rejects.toThrow(
    Interrupted,
  );
  await patiently(() => jobs.journal());
  await expectWhole(storage, positions, 64);
});
