// A check of an archive misses no problem, and a copy never destroys the last good file.
import { expect, test } from 'vitest';
import { storeErased } from '../../../src/features/archive/format/erased-file.ts';
import { FileError } from '../../../src/lib/object-store/errors.ts';
import { FileWriter, storeSegment } from '../../../src/features/archive/format/file-writer.ts';
import { NO_ID } from '../../../src/model/log-id.ts';
import { readJournal } from '../../../src/features/archive/format/inventory.ts';
import { type JournalPart, readNewestParts, storeJournal } from '../../../src/features/archive/format/journal-file.ts';
import { readLabel, writeLabel } from '../../../src/features/archive/format/label.ts';
import { JOURNAL, LABEL } from '../../../src/features/archive/format/names.ts';
import { FORMAT } from '../../../src/features/archive/format/table.ts';
import { copyArchive, verifyArchive } from '../../../src/features/archive/format/verify.ts';
import { MemoryFiles } from '../../support/memory-files.ts';

const LAST = '7-0';
const ITEM = { partition: 0, id: LAST, digest: 'ab', source: 'shop', token: 't', details: null, original: null };

/** `newer` is the id of an item that only this file has. */
function addJournal(files: MemoryFiles, round: number, newer?: string): Promise<void> {
  const part: JournalPart = {
    partition: 0,
    after: LAST,
    last: newer ?? LAST,
    round,
    sealed: LAST,
    expired: NO_ID,
    counts: { deleted: 0, duplicates: 0, replayed: 0, expired: 0 },
    meta: { partitions: '1' },
    subscriptions: {},
  };
  const writer = new FileWriter({ hasFilter: false });
  if (newer !== undefined) writer.add({ ...ITEM, id: newer, kind: 'string', content: 'order 4712' });
  return storeJournal(files, writer, { parts: [part] });
}

/** An archive with one item in one segment. */
async function archiveOf(id: string) {
  const files = new MemoryFiles();
  await writeLabel(files, id);
  const writer = new FileWriter();
  writer.add({ ...ITEM, kind: 'string', content: 'order 4711' });
  const { name } = await storeSegment(files, writer, { partition: 0, after: NO_ID, last: LAST, expired: NO_ID }, 0);
  await addJournal(files, 1);
  return { files, segment: name };
}

const copy = (from: MemoryFiles, to: MemoryFiles) => copyArchive(from, to, () => {});
const problemsOf = async (files: MemoryFiles) => (await verifyArchive(files, () => {})).problems;

async function withBackup() {
  const { files, segment } = await archiveOf('ours');
  const backup = new MemoryFiles();
  await copy(files, backup);
  expect(await problemsOf(backup)).toEqual([]);
  return { files, segment, backup };
}

test('a copy leaves another archive alone', async () => {
  const [ours, theirs] = [await archiveOf('ours'), await archiveOf('theirs')];
  await addJournal(ours.files, 2);
  const before = new Map(theirs.files.bytes);
  await expect(copy(ours.files, theirs.files)).rejects.toThrow('has another archive');
  expect(theirs.files.bytes).toEqual(before);
});

test('an older archive is not copied over a newer one', async () => {
  const { files, backup } = await withBackup();
  await addJournal(files, 2);
  const before = new Map(files.bytes);
  await expect(copy(backup, files)).rejects.toThrow('is newer than');
  expect(files.bytes).toEqual(before);
});

test('the copy keeps a file that the archive has lost', async () => {
  const { files, segment, backup } = await withBackup();
  await files.remove(segment);
  await copy(files, backup);
  expect(await problemsOf(backup)).toEqual([]);
});

test('a file that was cut is mended in the copy, and never copied from the archive', async () => {
  const { files, segment, backup } = await withBackup();
  const cut = (files.bytes.get(segment) as Buffer).subarray(0, -1);
  await backup.write(segment, cut);
  expect(await copy(files, backup)).toEqual({ copied: 1, isExact: true });
  await files.write(segment, cut);
  await expect(copy(files, backup)).rejects.toMatchObject({ code: 'damaged' });
  expect(await problemsOf(backup)).toEqual([]);
});

test('a file that cannot be read for the moment is not reported as damaged', async () => {
  const { files, segment } = await archiveOf('ours');
  const read = files.read.bind(files);
  files.read = (name, ...part) =>
    name === segment ? Promise.reject(new FileError('unavailable', 'no response')) : read(name, ...part);
  await expect(problemsOf(files)).rejects.toMatchObject({ code: 'unavailable' });
});

test('a file that an archiver removes during the check is not reported as damaged', async () => {
  const { files } = await archiveOf('ours');
  const [old] = await Array.fromAsync(files.list(JOURNAL));
  await addJournal(files, 2);
  const { problems } = await verifyArchive(files, () => files.bytes.delete(old?.name ?? ''));
  expect(problems).toEqual([]);
});

test('a file of another program is no problem, and is not copied', async () => {
  const { files, backup } = await withBackup();
  await files.write(`${JOURNAL}/Thumbs.db`, Buffer.from('pictures'));
  expect(await problemsOf(files)).toEqual([]);
  expect(await copy(files, backup)).toEqual({ copied: 0, isExact: true });
});

test('an archive without its journal is not whole', async () => {
  const { files } = await archiveOf('ours');
  for (const { name } of await Array.fromAsync(files.list(JOURNAL))) await files.remove(name);
  expect(await problemsOf(files)).toEqual(['no journal file describes partition 0']);
});

test('the archive of a newer version is refused', async () => {
  const files = new MemoryFiles();
  await files.write(LABEL, Buffer.from(JSON.stringify({ id: 'ours', format: FORMAT + 1 })));
  await expect(readLabel(files)).rejects.toMatchObject({ code: 'refused' });
});

const journalOf = async (files: MemoryFiles) => (await Array.fromAsync(files.list(JOURNAL))).map(({ name }) => name);

function changeByte(files: MemoryFiles, name: string, at: number): void {
  const bytes = Buffer.from(files.bytes.get(name) as Buffer);
  bytes[at < 0 ? bytes.length + at : at]! ^= 1;
  files.bytes.set(name, bytes);
}

test('a check counts the items of segments and of the journal, and reports its progress', async () => {
  const { files } = await archiveOf('ours');
  await addJournal(files, 2, '8-0');
  const progress: object[] = [];
  const bytes = [...files.bytes].reduce((sum, [name, { length }]) => sum + (name === LABEL ? 0 : length), 0);
  expect(await verifyArchive(files, (step) => progress.push(step))).toEqual({
    files: 3,
    bytes,
    sealedItems: 1,
    journaledItems: 1,
    problems: [],
  });
  expect(progress.at(-1)).toEqual({ files: 3, allFiles: 3, bytes });
});

test('a check names each damaged file, and the items that no other one has', async () => {
  const { files, segment } = await archiveOf('ours');
  await addJournal(files, 2, '8-0');
  const [, journal = ''] = await journalOf(files);
  for (const name of [segment, journal]) changeByte(files, name, 20);
  expect(await problemsOf(files)).toEqual([
    `${segment} is damaged`,
    `${journal} is damaged`,
    `no readable file has the items of partition 0 after ${NO_ID} up to 8-0`,
  ]);
});

test('an archive without its label is not whole, and is not copied', async () => {
  const { files } = await archiveOf('ours');
  await files.remove(LABEL);
  expect(await problemsOf(files)).toEqual([`${files.location} has no ${LABEL}`]);
  await expect(copy(files, new MemoryFiles())).rejects.toThrow('has no archive');
});

test.each(['{', 'null', '{"id":"ours"}', `{"format":${FORMAT}}`])(
  'the label %s is damaged, not absent',
  async (text) => {
    const files = new MemoryFiles();
    await files.write(LABEL, Buffer.from(text));
    await expect(readLabel(files)).rejects.toMatchObject({ code: 'damaged' });
  },
);

test('the copy drops what the archive has replaced, and nothing else', async () => {
  const { files, backup } = await withBackup();
  const [replaced = ''] = await journalOf(files);
  await addJournal(files, 2);
  await files.remove(replaced);
  await copy(files, backup);
  expect(backup.bytes).toEqual(files.bytes);
});

test('a copy fails if a replaced file stays in it, because that can have erased items', async () => {
  const { files, backup } = await withBackup();
  const [replaced = ''] = await journalOf(files);
  await addJournal(files, 2);
  await files.remove(replaced);
  backup.remove = () => Promise.reject(new FileError('unavailable', 'access denied'));
  await expect(copy(files, backup)).rejects.toThrow('access denied');
});

test('a copy reports its progress, and fails if it cannot write its label', async () => {
  const { files, segment } = await archiveOf('ours');
  const backup = new MemoryFiles();
  backup.write = async (name, bytes) => void (name !== LABEL && backup.bytes.set(name, bytes));
  const progress: object[] = [];
  await expect(copyArchive(files, backup, (step) => progress.push(step))).rejects.toThrow(`${LABEL} was written`);
  const [first = 0, second = 0] = [segment, ...(await journalOf(files))].map((name) => files.bytes.get(name)?.length);
  expect(progress).toEqual([
    { files: 1, allFiles: 2, bytes: first },
    { files: 2, allFiles: 2, bytes: first + second },
  ]);
});

test('the newest round of the journal counts, or the one before if its file is damaged', async () => {
  const { files } = await archiveOf('ours');
  for (const round of [10, 9]) await addJournal(files, round);
  const read = async () => {
    const { partitions, unreadable } = await readJournal(files);
    return [(await readNewestParts(files))[0]?.round, partitions.get(0)?.newest.round, unreadable];
  };
  expect(await read()).toEqual([10, 10, []]);
  const newest = (await journalOf(files)).at(-1) ?? '';
  changeByte(files, newest, -1);
  expect(await read()).toEqual([9, 9, [newest]]);
});

test('the copy drops nothing while a journal file of the archive is unreadable', async () => {
  const { files, backup } = await withBackup();
  for (const round of [2, 3]) await addJournal(files, round);
  await copy(files, backup);
  const before = new Map(backup.bytes);
  const [gone = '', , newest = ''] = await journalOf(files);
  await files.remove(gone);
  changeByte(files, newest, -1);
  await copy(files, backup);
  expect(backup.bytes).toEqual(before);
});

test('without a journal, the copy cannot know what was replaced, and drops nothing', async () => {
  const { files, segment, backup } = await withBackup();
  for (const name of await journalOf(files)) for (const location of [files, backup]) await location.remove(name);
  await files.remove(segment);
  await copy(files, backup);
  expect(backup.bytes.has(segment)).toBe(true);
});

test('the lists of erased items are copied and checked', async () => {
  const { files, backup } = await withBackup();
  await storeErased(files, ['3-0-0']);
  await copy(files, backup);
  expect(backup.bytes).toEqual(files.bytes);
  const list = [...files.bytes.keys()].at(-1) ?? '';
  changeByte(files, list, 10);
  expect(await problemsOf(files)).toEqual([`${list} is damaged`]);
});

test('a copy that the target keeps only in part fails, and has neither a label nor a journal', async () => {
  const { files, segment } = await archiveOf('ours');
  const backup = new MemoryFiles();
  backup.write = async (name, bytes) => void backup.bytes.set(name, name === segment ? bytes.subarray(1) : bytes);
  await expect(copy(files, backup)).rejects.toThrow('came back changed');
  expect([...backup.bytes.keys()]).toEqual([]);
});

test('a check finds a gap between segments that are newer than the journal', async () => {
  const { files } = await archiveOf('ours');
  await storeSegment(files, new FileWriter(), { partition: 0, after: '9-0', last: '12-0', expired: NO_ID }, 0);
  expect(await problemsOf(files)).toEqual([`no readable file has the items of partition 0 after ${LAST} up to 9-0`]);
});

test('without a journal, a check looks at every partition that can exist', async () => {
  const files = new MemoryFiles();
  await writeLabel(files, 'ours');
  await storeSegment(files, new FileWriter(), { partition: 255, after: NO_ID, last: LAST, expired: NO_ID }, 0);
  expect(await problemsOf(files)).toEqual(['no journal file describes partition 255']);
});

/** Its partitions have these rounds, and all this range. */
function addParts(files: MemoryFiles, rounds: readonly number[], after = NO_ID, last = NO_ID): Promise<void> {
  const parts = rounds.map((round, partition) => ({ partition, round, after, last }) as JournalPart);
  return storeJournal(files, new FileWriter({ hasFilter: false }), { parts });
}

test('the journal has the newest round and the last item of a partition, in whichever file they are', async () => {
  const files = new MemoryFiles();
  await addParts(files, [5, 1], '4-0', '9-0');
  await addParts(files, [3, 9], '2-0', '6-0');
  expect((await readJournal(files)).partitions.get(0)).toMatchObject({
    newest: { round: 5 },
    last: '9-0',
    ranges: [{ after: '2-0' }, { after: '4-0' }],
  });
});

test('the newest journal file is the one with the most rounds of all partitions together', async () => {
  const files = new MemoryFiles();
  await addParts(files, [9, 1, 1]);
  await addParts(files, [1, 1, 9]);
  await addParts(files, [4, 4, 4]);
  expect(await readNewestParts(files)).toMatchObject([{ round: 4 }, { round: 4 }, { round: 4 }]);
});
