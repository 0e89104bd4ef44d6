// What `npm run archive` tells an operator, and its exit codes.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, inject, onTestFinished, test, vi } from 'vitest';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { readLabel } from '../../src/features/archive/format/label.ts';
import { LABEL, segmentFolder } from '../../src/features/archive/format/names.ts';
import { ARCHIVE_HELP, runArchiveCommand } from '../../src/archiver/archive-command.ts';
import { copyFromRedis } from '../../src/archiver/build-segment.ts';
import { Damage } from '../../src/archiver/damage.ts';
import * as archiveFiles from '../../src/app/open-archive-files.ts';
import { memberOf } from '../../src/features/archive/redis/catalog.ts';
import { event } from '../../stack/events.ts';
import { loginAs } from '../../stack/secrets.ts';
import {
  type ArchiveStorage,
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
  textOfFiles,
  webhooks,
} from '../support/archive.ts';
import { numberedPartition } from '../support/numbered-partition.ts';
import { redisAtMaster, saved } from '../support/open-store.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const redis = await redisAtMaster();

async function runFully({ files, keyspace }: ArchiveStorage, ...args: string[]) {
  const { username, password } = loginAs(inject('secrets'), 'archiver');
  const env = {
    ARCHIVE_URL: files.location,
    REDIS_SENTINELS: inject('sentinels'),
    REDIS_KEY_PREFIX: keyspace.prefix,
    // As `DECIDES_AT_ONCE`, for a busy machine.
    ACKS: '2',
    ACK_TIMEOUT_MS: '5000',
    REDIS_USERNAME: username,
    REDIS_PASSWORD: password,
    SENTINEL_USERNAME: username,
    SENTINEL_PASSWORD: password,
  };
  const lines: string[] = [];
  const code = await runArchiveCommand(args, { env, readFile: () => '', say: (line) => void lines.push(line) });
  return { code, lines };
}

/** The exit code and the last line. */
async function run(storage: ArchiveStorage, ...args: string[]): Promise<[number, string | undefined]> {
  const { code, lines } = await runFully(storage, ...args);
  return [code, lines.at(-1)];
}

/** The command gets the very object `files`, so that a test can change what it does. */
async function numbered() {
  const partition = await numberedPartition(redis);
  vi.spyOn(archiveFiles, 'openArchiveFiles').mockResolvedValue(partition.files);
  onTestFinished(() => void vi.restoreAllMocks());
  return partition;
}

async function filled() {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const jobs = await openArchiver(storage);
  const positions = await saved(store, ...webhooks(0, 12));
  await jobs.writeAllSegments();
  await jobs.journal();
  return { storage, store, positions, ...jobs };
}

test.each([
  [['--help'], 0],
  [[], 2],
  [['copy'], 2],
  [['sweep', 'now'], 2],
  [['verifying'], 2],
])('%j shows the help', async (args, code) => {
  expect(await run(newArchiveStorage(), ...args)).toEqual([code, ARCHIVE_HELP]);
});

test('verify fails for a lost file, and repair writes it and the label again', async () => {
  const { storage } = await filled();
  const whole = [0, 'The archive is whole. Segments have 12 items, and the journal has 0.'];
  expect(await run(storage, 'verify')).toEqual(whole);
  rmSync(pathsIn(storage.files, 'items')[0]!);
  expect(await run(storage, 'verify')).toEqual([1, expect.stringContaining('The archive has 1 problem.')]);
  rmSync(join(storage.files.location, LABEL));
  expect(await run(storage, 'repair')).toEqual([0, 'The archive is whole.']);
  expect(await run(storage, 'verify')).toEqual(whole);
});

test('repair does not begin again because the archiver writes segments beside it, or it would never end under load', async () => {
  const { storage, store, writeAllSegments } = await filled();
  await saved(store, ...webhooks(12, 12));
  const [first] = pathsIn(storage.files, 'items');
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(Damage.prototype, 'checkSome').mockResolvedValue();
  const check = vi.spyOn(Damage.prototype, 'check').mockImplementationOnce(() => writeAllSegments().then(() => true));
  expect(await run(storage, 'repair')).toEqual([0, 'The archive is whole.']);
  expect(check.mock.calls.filter(([, { name }]) => first?.endsWith(name))).toHaveLength(1);
});

test('the only copy of items is given up only by repair with --accept-loss', async () => {
  const { storage, store, positions, trimAll } = await filled();
  await trimAll();
  rmSync(pathsIn(storage.files, 'items')[0]!);
  const lost = positions.filter(({ partition }) => partition === 0).length;
  expect(await run(storage, 'sweep', '--accept-loss')).toEqual([1, expect.stringContaining('is damaged or missing')]);
  expect(await run(storage, 'repair')).toEqual([1, expect.stringContaining('use --accept-loss')]);
  expect(await run(storage, 'repair', '--accept-loss')).toEqual([
    0,
    expect.stringContaining(`of ${lost} items are lost`),
  ]);
  expect(await listAll(store)).toHaveLength(12 - lost);
});

test.each([
  ['repair', 'The archive is whole.'],
  ['repair --accept-loss', 'The archive is whole.'],
  ['sweep', 'No file has an erased item or an expired content.'],
])('%s takes the items of a lost file from the journal', async (line, result) => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const { journal, trimAll } = await openArchiver(storage);
  const [erased] = await saved(store, ...webhooks(0, 12));
  await journal();
  await trimAll();
  await store.erasure.erase(erased!);
  const items = await listAll(store);
  for (const path of pathsIn(storage.files, 'items')) rmSync(path);
  expect(await run(storage, ...line.split(' '))).toEqual([0, result]);
  expect(await listAll(await openStoreAt(storage))).toEqual(items);
  expect(await textOfFiles(storage.files)).not.toContain(event(0).key);
});

test('repair --accept-loss gives up only those items of a lost file that the journal lacks', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const { journal, trimAll } = await openArchiver(storage);
  await saved(store, ...webhooks(0, 12));
  await journal();
  const journaled = await listAll(store);
  await saved(store, ...webhooks(12, 20));
  const lost = (await listAll(store)).length - journaled.length;
  await trimAll();
  for (const path of pathsIn(storage.files, 'items')) rmSync(path);
  expect(await run(storage, 'repair', '--accept-loss')).toEqual([
    0,
    expect.stringContaining(`of ${lost} items are lost`),
  ]);
  expect(await listAll(await openStoreAt(storage))).toEqual(journaled);
});

test('a copy after a sweep fills an empty Redis, but only with the command rebuild', async () => {
  const { storage, store, positions } = await filled();
  await store.erasure.erase(positions[0]!);
  expect(await run(storage, 'sweep')).toEqual([0, 'No file has an erased item or an expired content.']);
  const empty = newArchiveStorage(new FolderStore(temporaryFolder('copy')));
  expect(await run(storage, 'copy', empty.files.location)).toEqual([
    0,
    expect.stringContaining('has the whole archive'),
  ]);
  expect(await textOfFiles(empty.files)).not.toContain(event(0).key);

  await expect(run(empty, 'repair')).rejects.toThrow('has items that Redis does not know');
  expect(await run(empty, 'rebuild')).toEqual([0, 'Redis has all that the archive has: 11 items.']);
  expect(await listAll(await openStoreAt(empty))).toEqual(await listAll(store));
});

test('a rebuild from a wrong folder begins no archive there', async () => {
  const storage = newArchiveStorage();
  await openStoreAt(storage);
  await expect(run(storage, 'rebuild')).rejects.toThrow('has no archive');
});

test('a rebuild gives up the items of a lost file only with --accept-loss', async () => {
  const { storage, positions } = await filled();
  rmSync(pathsIn(storage.files, 'items')[0]!);
  const left = positions.filter(({ partition }) => partition !== 0).length;
  const empty = newArchiveStorage(storage.files);
  await expect(run(empty, 'rebuild')).rejects.toThrow('--accept-loss');
  expect(await run(empty, 'rebuild', '--accept-loss')).toEqual([0, expect.stringContaining(`: ${left} items`)]);
});

test('the settings of --data count, not those of the environment', async () => {
  const [ours, other] = [temporaryFolder('archive'), temporaryFolder('other')];
  const lines: string[] = [];
  await runArchiveCommand(['verify', '--data', 'kept'], {
    env: { ARCHIVE_URL: other },
    readFile: (path) => (path === join('kept', 'archiver.json') ? JSON.stringify({ ARCHIVE_URL: ours }) : ''),
    say: (line) => void lines.push(line),
  });
  expect(lines[0]).toBe(`${ours} has no ${LABEL}`);
});

test.each([
  [true, 1],
  [false, 0],
])(
  'a sweep says that the bucket keeps former files; if that is certain (%s), it ends with %i',
  async (isCertain, code) => {
    const storage = await numbered();
    Object.assign(storage.files, { formerCopies: async () => ({ text: 'old versions stay', isCertain }) });
    expect(await run(storage, 'sweep')).toEqual([
      code,
      expect.stringMatching(/^No current file .* but old versions stay$/),
    ]);
  },
);

test('repair names each file that it writes again, and writes segments for the other items', async () => {
  const storage = await numbered();
  const [segment] = await storage.writeSegments(2);
  await storage.files.remove(segment!.name);
  await storage.save(1);
  const outcome = await runFully(storage, 'repair');
  expect(outcome).toEqual({ code: 0, lines: [`Wrote ${(await storage.catalog())[0]?.name}`, 'The archive is whole.'] });
  expect(await storage.state()).toMatchObject({ sealed: '3-0' });
});

test('repair --accept-loss gives up only the lost segments, and adds up their items', async () => {
  const storage = await numbered();
  const [first, whole, third] = await storage.writeSegments(1, 1, 2);
  await storage.leaveLog('trimmed', 4);
  for (const lost of [first, third]) await storage.files.remove(lost!.name);
  expect(await run(storage, 'repair', '--accept-loss')).toEqual([
    0,
    expect.stringContaining('The archive works again. The contents of 3 items are lost.'),
  ]);
  expect((await storage.catalog())[1]).toEqual(whole);
});

test('repair goes on if another sweep deletes its new file before it is read back', async () => {
  const storage = await numbered();
  await storage.save(2);
  const { write } = storage.files;
  storage.files.write = async (name, bytes) => {
    if (name.startsWith(segmentFolder(0))) storage.files.write = write;
    else await write(name, bytes);
  };
  expect(await run(storage, 'repair')).toEqual([0, 'The archive is whole.']);
  expect(await storage.contentsIn(segmentFolder(0))).toEqual([[1, 2]]);
});

/** As a restore with release 1.2.0 could leave it. The items 2 and 3 are in two segments, and have left Redis. */
async function withRangeTwice() {
  const storage = await numbered();
  const [, segment] = await storage.writeSegments(1, 2, 1);
  const copy = await copyFromRedis(storage.context, await storage.state(), segment!, {});
  await redis.zadd(storage.keys.catalog, 0, memberOf(copy.segment));
  await storage.leaveLog('trimmed', 4);
  return storage;
}

test.each([
  ['sweep', 'none'],
  ['sweep', 'first'],
  ['repair --accept-loss', 'first'],
  ['repair --accept-loss', 'second'],
] as const)('%s loses nothing of a range that the catalog has twice; deleted file: %s', async (command, deleted) => {
  const storage = await withRangeTwice();
  const [before, first, second, after] = await storage.catalog();
  if (deleted !== 'none') await storage.files.remove({ first, second }[deleted]!.name);

  expect(await run(storage, ...command.split(' '))).toEqual([0, expect.not.stringContaining('lost')]);
  expect(await storage.catalog()).toEqual([before, deleted === 'second' ? first : second, after]);
  expect(await storage.contentsIn(segmentFolder(0))).toEqual([[1], [2, 3], [4]]);
});

test('an erasure that counts as swept also leaves the second segment of its range', async () => {
  const storage = await withRangeTwice();
  await storage.erase(2);
  await redis.del(storage.keys.erased);
  await run(storage, 'sweep');
  expect(await storage.contentsIn(segmentFolder(0))).toEqual([[1], [3], [4]]);
});

test('repair replaces a damaged label, but never that of another archive', async () => {
  const storage = await numbered();
  await storage.files.write(LABEL, Buffer.from('torn'));
  expect([await run(storage, 'repair'), await readLabel(storage.files)]).toEqual([
    [0, 'The archive is whole.'],
    'ours',
  ]);
  await redis.hset(storage.keys.counts, 'archive', 'theirs');
  await expect(run(storage, 'repair')).rejects.toThrow('another archive');
  expect(await readLabel(storage.files)).toBe('ours');
});

test('only a rebuild lets an older Redis catch up with a loss, not an archiver, and not repair --accept-loss', async () => {
  const storage = await numbered();
  const { archiver, files, keys } = storage;
  const [segment] = await storage.writeSegments(2);
  await archiver.journal.write();
  await files.remove(segment!.name);
  // As in a backup from before the first item.
  await redis.multi().del(keys.log, keys.index, keys.catalog, keys.counts).hset(keys.counts, 'archive', 'ours').exec();

  await expect(archiver.reconciler.states()).rejects.toThrow('run "rebuild --accept-loss"');
  await expect(run(storage, 'repair', '--accept-loss')).rejects.toThrow('run "rebuild --accept-loss"');
  expect(await redis.hgetall(keys.counts)).toEqual({ archive: 'ours' });
});

test('a check shows its progress at the beginning, every two seconds, and at the end', async () => {
  const storage = await numbered();
  const { archiver, files } = storage;
  await storage.writeSegments(1, 1, 1, 1);
  await archiver.journal.write();
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const read = files.read.bind(files);
  files.read = (...args) => (vi.advanceTimersByTime(1_000), read(...args));
  const { code, lines } = await runFully(storage, 'verify');
  expect([code, lines.slice(0, -1)]).toEqual([0, [1, 3, 5, 6].map((count) => `${count} of 6 files, 0.0 MB`)]);
});

test('gather says how many files it has gathered, and has nothing to do the second time', async () => {
  const { storage } = await filled();
  const segments = pathsIn(storage.files, 'items').length;
  expect(await run(storage, 'gather')).toEqual([0, `Gathered the filters of ${segments} files.`]);
  expect(await run(storage, 'gather')).toEqual([0, 'Gathered the filters of 0 files.']);
});
