// Which files a sweep writes again or removes, and when an erasure counts as done.
import { expect, test, vi } from 'vitest';
import { ColdFile } from '../../../src/archive/errors.ts';
import { openSegment } from '../../../src/archive/file-reader.ts';
import { FileWriter, storeSegment } from '../../../src/archive/file-writer.ts';
import { NO_ID } from '../../../src/items/log-id.ts';
import { storeJournal } from '../../../src/archive/journal-file.ts';
import { JOURNAL, listSegments, segmentFolder, UNFINISHED } from '../../../src/archive/names.ts';
import { Interrupted } from '../../../src/redis/archiver-store/archiver-store.ts';
import type { MemoryFiles } from '../../support/memory-files.ts';
import { itemOf, memoryPartition, shortName } from '../../support/memory-partition.ts';

const SEGMENTS = segmentFolder(0);
const segmentsIn = (files: MemoryFiles) => Array.fromAsync(listSegments(files, 0), shortName);
const rewrites = (reports: string[]): string[] => reports.splice(0).filter((line) => !line.startsWith('journaled'));

test('only segments with erased items or expired contents are written again, once, and each says why', async () => {
  const { archiver, state, seal, erase, reports, contentsIn } = await memoryPartition();
  await seal(2, 2, 3, 2);
  state.expired = '3-0';
  for (const n of [5, 7]) erase(n);
  await archiver.sweeper.sweep();
  expect(rewrites(reports)).toEqual(['erasure 4-7 v1', 'expiry 0-2 v1', 'expiry 2-4 v1']);
  expect([await contentsIn(SEGMENTS), state.cleared]).toEqual([[[], [4], [6], [8, 9]], '3-0']);

  // As if Redis had lost the last step.
  state.cleared = NO_ID;
  erase(5);
  await archiver.sweeper.sweep();
  expect([rewrites(reports), state.cleared]).toEqual([[], '3-0']);
});

test('a segment says up to which of its own items the contents have expired', async () => {
  const { archiver, files, state, seal, catalog } = await memoryPartition();
  await seal(2, 2);
  state.expired = '3-0';
  await archiver.sweeper.sweep();
  const readers = await Promise.all(catalog().map((segment) => openSegment(files, segment, 'parts')));
  expect(readers.map(({ table }) => table.about.expired)).toEqual(['2-0', '3-0']);
});

test('a segment still says so when it is written again after Redis has forgotten the expiry', async () => {
  const { archiver, files, state, seal, erase, catalog } = await memoryPartition();
  await seal(4);
  state.expired = '2-0';
  await archiver.sweeper.sweep();
  Object.assign(state, { expired: NO_ID, cleared: NO_ID });
  erase(3);
  await archiver.sweeper.sweep();
  const { table } = await openSegment(files, catalog()[0]!, 'parts');
  expect([await segmentsIn(files), table.about.expired]).toEqual([['0-4 v2'], '2-0']);
});

test('an erased item also leaves the newest journal file', async () => {
  const { archiver, save, erase, contentsIn } = await memoryPartition();
  save(2);
  await archiver.journal.write();
  erase(1);
  await archiver.sweeper.sweep();
  expect([await contentsIn(JOURNAL), await contentsIn(SEGMENTS)]).toEqual([[[]], [[2]]]);
});

test('expired contents count as removed only as far as their items are sealed', async () => {
  const { archiver, state, seal, save } = await memoryPartition();
  await seal(2);
  save(2);
  await archiver.journal.write();
  state.expired = '3-0';
  await archiver.sweeper.sweep();
  expect(state.cleared).toBe('2-0');
});

test('an erasure also removes a segment that an earlier sweep has found in order', async () => {
  const { archiver, seal, erase, contentsIn } = await memoryPartition();
  await seal(2, 2);
  await archiver.sweeper.sweep();
  erase(1);
  await archiver.sweeper.sweep();
  expect(await contentsIn(SEGMENTS)).toEqual([[2], [3, 4]]);
});

test('a sweep with nothing to do changes no file, and lists no segment again', async () => {
  const { archiver, files, seal } = await memoryPartition();
  await seal(2, 2);
  await archiver.sweeper.sweep();
  const before = [...files.bytes.keys()];
  const list = vi.spyOn(files, 'list');
  await archiver.sweeper.sweep();
  expect([...files.bytes.keys()]).toEqual(before);
  expect(list).toHaveBeenCalledWith(SEGMENTS, `${SEGMENTS}/000000000000004-000000000000000~`);
});

test('a journal that has lost all its files is written again, although nothing is new', async () => {
  const { archiver, files, seal, contentsIn } = await memoryPartition();
  await seal(2);
  await archiver.journal.write();
  for await (const { name } of files.list(JOURNAL)) await files.remove(name);
  await archiver.sweeper.sweep();
  expect(await contentsIn(JOURNAL)).toEqual([[]]);
});

test('an unreadable journal file is removed, and all items are sealed in its place', async () => {
  const { archiver, files, state, save } = await memoryPartition();
  const torn = `${JOURNAL}/${'0'.repeat(15)}_${'0'.repeat(16)}_00000000.ndjson.zst`;
  await files.write(torn, Buffer.from('torn'));
  save(2);
  await archiver.journal.write();
  await archiver.sweeper.sweep();
  expect([files.bytes.has(torn), state.sealed]).toEqual([false, '2-0']);
});

test('items that wait for the next journal file are no gap, and a sweep does not seal them', async () => {
  const { archiver, state, items, save } = await memoryPartition();
  save(33);
  const content = 'x'.repeat(1024 * 1024);
  for (const [id, item] of items) items.set(id, { ...item, content });
  await archiver.sweeper.sweep();
  expect([state.journaled, state.sealed]).toEqual(['32-0', NO_ID]);
});

test('a sweep that loses a race for a segment keeps the former one, and the erasure stays due', async () => {
  const { archiver, files, steps, seal, erase, toSweep } = await memoryPartition();
  await seal(2);
  erase(1);
  steps['replace'] = () => false;
  await expect(archiver.sweeper.sweep()).rejects.toBeInstanceOf(Interrupted);
  expect([await segmentsIn(files), toSweep.size]).toEqual([['0-2 v0', '0-2 v1'], 1]);
});

test.each([SEGMENTS, UNFINISHED])('an erasure stays due while a file in %s cannot be removed', async (folder) => {
  const { archiver, files, seal, erase, toSweep } = await memoryPartition();
  await seal(2);
  await files.write(`${UNFINISHED}/half`, Buffer.from('order 1'));
  erase(1);
  files.remove = async (name) => {
    if (name.startsWith(folder)) throw new Error('access denied');
  };
  await expect(archiver.sweeper.sweep()).rejects.toThrow('access denied');
  expect(toSweep.size).toBe(1);
});

test.each(['seal', 'note', 'swept'])('a sweep fails if Redis does not confirm the step %s', async (step) => {
  const { archiver, state, steps, save, erase } = await memoryPartition();
  save(2);
  erase(1);
  state.deleted = 1;
  steps[step] = vi.fn<() => Promise<void>>().mockRejectedValueOnce(new Interrupted('no replica'));
  await expect(archiver.sweeper.sweep()).rejects.toThrow('no replica');
});

test.each([
  ['among its samples', 0],
  ['in the listing', 2],
])('a sweep fails if it cannot replace a segment that it misses %s', async (_, n) => {
  const { archiver, files, steps, seal } = await memoryPartition();
  await files.remove((await seal(1, 1, 1))[n]!.name);
  steps['replace'] = vi.fn<() => Promise<void>>().mockRejectedValueOnce(new Interrupted('no replica'));
  await expect(archiver.sweeper.sweep()).rejects.toThrow('no replica');
});

test('the files of archivers that lost a race are removed, unless they may stand in for a lost segment', async () => {
  const { archiver, files, state, seal } = await memoryPartition();
  const [, lost] = await seal(2, 2, 2);
  state.trimmed = '6-0';
  await files.write(lost!.name, Buffer.from('torn'));
  for (const [after, last] of [
    ['1-0', '2-0'],
    ['2-0', '3-0'],
    ['4-0', '5-0'],
    ['6-0', '7-0'],
  ] as const) {
    await storeSegment(files, new FileWriter(), { partition: 0, after, last, expired: NO_ID }, 0);
  }
  await archiver.sweeper.sweep();
  // The last one can still get into the catalog.
  expect(await segmentsIn(files)).toEqual(['0-2 v0', '2-3 v0', '2-4 v0', '4-6 v0', '6-7 v0']);
});

test('a newer version of a segment stays, because another archiver may be about to put it into the catalog', async () => {
  const { archiver, files, seal } = await memoryPartition();
  await seal(2);
  await storeSegment(files, new FileWriter(), { partition: 0, after: NO_ID, last: '2-0', expired: NO_ID }, 1);
  await archiver.sweeper.sweep();
  expect(await segmentsIn(files)).toEqual(['0-2 v0', '0-2 v1']);
});

test('a file beside a missing segment is not removed by the sweep that misses the segment', async () => {
  const { archiver, files, seal } = await memoryPartition();
  await files.remove((await seal(2, 2, 2))[2]!.name);
  await storeSegment(files, new FileWriter(), { partition: 0, after: '4-0', last: '5-0', expired: NO_ID }, 0);
  await archiver.sweeper.sweep();
  expect(await segmentsIn(files)).toEqual(['0-2 v0', '2-4 v0', '4-5 v0', '4-6 v1']);
});

test('a lost segment keeps only its own erasures due', async () => {
  const { archiver, files, state, seal, erase, toSweep } = await memoryPartition();
  const [lost] = await seal(2, 2);
  state.trimmed = '4-0';
  await files.remove(lost!.name);
  for (const n of [1, 3]) erase(n);
  await archiver.sweeper.sweep();
  expect([...toSweep]).toEqual(['1-0']);
});

test('an erasure of release 0.3.0 is counted once, and not taken from another partition or a newer item', async () => {
  const { archiver, files, state, items, steps, seal } = await memoryPartition();
  await seal(3);
  const writer = new FileWriter();
  for (const item of [itemOf(2, 1), itemOf(4)]) writer.add(item);
  await storeJournal(files, writer, { parts: [] });
  items.delete('2-0');
  Object.assign(state, { deleted: 5, noted: 4 });
  const note = vi.fn<(args: object) => void>();
  steps['note'] = () => {
    steps['note'] = note;
    throw new Interrupted('no replica');
  };
  await expect(archiver.sweeper.sweep()).rejects.toThrow('no replica');
  await archiver.sweeper.sweep();
  state.noted = 5;
  await archiver.sweeper.sweep();
  expect(note.mock.calls.flat()).toEqual([
    { ids: ['2-0'], unnoted: 0 },
    { ids: [], unnoted: 1 },
  ]);
});

test('a cold segment is a problem until it is back, and delays only its own erasures', async () => {
  const { archiver, files, seal, erase, reports, contentsIn } = await memoryPartition();
  const [cold] = await seal(2, 2);
  const read = files.read.bind(files);
  files.read = (name, ...part) =>
    name === cold?.name ? Promise.reject(new ColdFile(name, null)) : read(name, ...part);
  for (const n of [1, 3]) erase(n);
  await archiver.sweeper.sweep();
  expect(rewrites(reports)).toEqual([expect.stringMatching(/^warn: .* storage class/), 'erasure 2-4 v1']);
  expect(archiver.problems).toEqual([`${cold?.name} is in a cold storage class`]);

  files.read = read;
  await archiver.sweeper.sweep();
  expect([await contentsIn(SEGMENTS), archiver.problems]).toEqual([[[2], [4]], []]);
});

test('after an erasure, it warns if the place keeps the former files', async () => {
  const { archiver, files, seal, erase, reports } = await memoryPartition();
  Object.assign(files, { formerCopies: async () => ({ text: 'old versions stay', isCertain: true }) });
  await seal(2);
  await archiver.sweeper.sweep();
  erase(1);
  await archiver.sweeper.sweep();
  expect(rewrites(reports)).toEqual(['erasure 0-2 v1', 'warn: old versions stay']);
});
