// A check of an archive misses no problem, and a copy never destroys the last good file.
import { expect, test } from 'vitest';
import { ArchiveError } from '../../../src/archive/errors.ts';
import { FileWriter, storeSegment } from '../../../src/archive/file-writer.ts';
import { NO_ID } from '../../../src/archive/ids.ts';
import { type JournalPart, storeJournal } from '../../../src/archive/journal-file.ts';
import { readLabel, writeLabel } from '../../../src/archive/label.ts';
import { JOURNAL, LABEL } from '../../../src/archive/names.ts';
import { FORMAT } from '../../../src/archive/table.ts';
import { copyArchive, verifyArchive } from '../../../src/archive/verify.ts';
import { MemoryFiles } from '../../support/memory-files.ts';

const LAST = '7-0';
const ITEM = { partition: 0, id: LAST, digest: 'ab', source: 'shop', token: 't', details: null, original: null };

function addJournal(files: MemoryFiles, round: number): Promise<void> {
  const part: JournalPart = {
    partition: 0,
    after: LAST,
    last: LAST,
    round,
    sealed: LAST,
    expired: NO_ID,
    counts: { deleted: 0, duplicates: 0, replayed: 0, expired: 0 },
    meta: { partitions: '1' },
    subscriptions: {},
  };
  return storeJournal(files, new FileWriter({ hasFilter: false }), { parts: [part] });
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
  expect(await copy(files, backup)).toEqual({ copied: 1 });
  await files.write(segment, cut);
  await expect(copy(files, backup)).rejects.toMatchObject({ code: 'damaged' });
  expect(await problemsOf(backup)).toEqual([]);
});

test('a file that cannot be read for the moment is not reported as damaged', async () => {
  const { files, segment } = await archiveOf('ours');
  const read = files.read.bind(files);
  files.read = (name, ...part) =>
    name === segment ? Promise.reject(new ArchiveError('unavailable', 'no response')) : read(name, ...part);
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
  expect(await copy(files, backup)).toEqual({ copied: 0 });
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
