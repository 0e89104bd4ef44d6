// Which files a sweep writes again or removes, and when an erasure counts as done.
import { expect, test, vi } from 'vitest';
import { readErased } from '../../src/features/archive/format/erased-file.ts';
import { ColdFile } from '../../src/lib/object-store/errors.ts';
import { openSegment } from '../../src/features/archive/format/file-reader.ts';
import { FileWriter, storeSegment } from '../../src/features/archive/format/file-writer.ts';
import { NO_ID } from '../../src/model/log-id.ts';
import { storeJournal } from '../../src/features/archive/format/journal-file.ts';
import { ERASED, JOURNAL, listOurs, listSegments, segmentFolder } from '../../src/features/archive/format/names.ts';
import { SETUP } from '../../src/features/archive/format/setup-file.ts';
import { UNFINISHED } from '../../src/lib/object-store/folder-store.ts';
import { StandbyCopy } from '../../src/archiver/site/standby-copy.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import { Interrupted } from '../../src/features/archive/redis/store/archiver-store.ts';
import { setupKeys } from '../../src/redis/data/keys.ts';
import { MemoryFiles } from '../support/memory-files.ts';
import { itemOf, numberedPartition, shortName } from '../support/numbered-partition.ts';
import { waitFor } from '../../stack/wait.ts';
import { redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();

const SEGMENTS = segmentFolder(0);
const segmentsIn = (files: MemoryFiles) => Array.fromAsync(listSegments(files, 0), shortName);
const rewrites = (reports: string[]): string[] => reports.splice(0).filter((line) => !line.startsWith('journaled'));

test('only segments with erased items or expired contents are written again, once, and each says why', async () => {
  const { archiver, keys, state, writeSegments, erase, leaveLog, reports, contentsIn } = await numberedPartition(redis);
  await writeSegments(2, 2, 3, 2);
  await leaveLog('expired', 3);
  await erase(5, 7);
  await archiver.sweeper.sweep();
  expect(rewrites(reports)).toEqual(['erasure 4-7 v1', 'expiry 0-2 v1', 'expiry 2-4 v1']);
  expect([await contentsIn(SEGMENTS), (await state()).cleared]).toEqual([[[], [4], [6], [8, 9]], '3-0']);

  // As if Redis had lost the last step.
  await redis.hdel(keys.counts, 'cleared');
  await redis.sadd(keys.sweep, '5-0');
  await archiver.sweeper.sweep();
  expect([rewrites(reports), (await state()).cleared]).toEqual([[], '3-0']);
});

test('a segment says up to which of its own items the contents have expired', async () => {
  const { archiver, files, catalog, writeSegments, leaveLog } = await numberedPartition(redis);
  await writeSegments(2, 2);
  await leaveLog('expired', 3);
  await archiver.sweeper.sweep();
  const readers = await Promise.all((await catalog()).map((segment) => openSegment(files, segment, 'parts')));
  expect(readers.map(({ table }) => table.about.expired)).toEqual(['2-0', '3-0']);
});

test('a segment still says so when it is written again after Redis has forgotten the expiry', async () => {
  const { archiver, files, keys, catalog, writeSegments, erase, leaveLog } = await numberedPartition(redis);
  await writeSegments(4);
  await leaveLog('expired', 2);
  await archiver.sweeper.sweep();
  await redis.hdel(keys.counts, 'expired', 'cleared');
  await erase(3);
  await archiver.sweeper.sweep();
  const { table } = await openSegment(files, (await catalog())[0]!, 'parts');
  expect([await segmentsIn(files), table.about.expired]).toEqual([['0-4 v2'], '2-0']);
});

test('expired contents count as removed only as far as their items are sealed', async () => {
  const { archiver, state, save, writeSegments, leaveLog } = await numberedPartition(redis);
  await writeSegments(2);
  await save(2);
  await archiver.journal.write();
  await leaveLog('expired', 3);
  await archiver.sweeper.sweep();
  expect((await state()).cleared).toBe('2-0');
});

test('an erasure also removes a segment that an earlier sweep has found in order', async () => {
  const { archiver, writeSegments, erase, contentsIn } = await numberedPartition(redis);
  await writeSegments(2, 2);
  await archiver.sweeper.sweep();
  await erase(1);
  await archiver.sweeper.sweep();
  expect(await contentsIn(SEGMENTS)).toEqual([[2], [3, 4]]);
});

test('a sweep with nothing to do changes no file', async () => {
  const { archiver, files, writeSegments, erase } = await numberedPartition(redis);
  await writeSegments(2, 2);
  // So that one journal file is left.
  await erase(1);
  await archiver.sweeper.sweep();
  const before = [...files.bytes.keys()];
  await archiver.sweeper.sweep();
  expect([...files.bytes.keys()]).toEqual(before);
});

test('a journal that has lost all its files is written again, although nothing is new', async () => {
  const { archiver, files, writeSegments, contentsIn } = await numberedPartition(redis);
  await writeSegments(2);
  await archiver.journal.write();
  for await (const { name } of files.list(JOURNAL)) await files.remove(name);
  await archiver.sweeper.sweep();
  expect(await contentsIn(JOURNAL)).toEqual([[]]);
});

test('an unreadable journal file is removed, and all items are sealed in its place', async () => {
  const { archiver, files, state, save } = await numberedPartition(redis);
  const torn = `${JOURNAL}/${'0'.repeat(15)}_${'0'.repeat(16)}_00000000.ndjson.zst`;
  await files.write(torn, Buffer.from('torn'));
  await save(2);
  await archiver.journal.write();
  await archiver.sweeper.sweep();
  expect([files.bytes.has(torn), (await state()).sealed]).toEqual([false, '2-0']);
});

test('the items of a journal file that has vanished are sealed', async () => {
  const { archiver, files, state, save } = await numberedPartition(redis);
  for (let n = 0; n < 2; n++) {
    await save(1);
    await archiver.journal.write();
  }
  await files.remove((await listOurs(files, JOURNAL))[0]!.name);
  await archiver.sweeper.sweep();
  expect((await state()).sealed).toBe('2-0');
});

test('all journal files go if only the error of an endpoint was removed', async () => {
  const { archiver, files, keys, save } = await numberedPartition(redis);
  await save(1);
  await archiver.journal.write();
  const [former] = await listOurs(files, JOURNAL);
  await redis.hset(keys.counts, 'redacted', 1);
  await archiver.sweeper.sweep();
  expect(files.bytes.has(former!.name)).toBe(false);
});

test('a configuration that Redis has lost may go only when the newest journal file no longer names it', async () => {
  const { archiver, files, keyspace, states } = await numberedPartition(redis);
  await redis.hset(setupKeys(keyspace).stamp, 'stamp', 'lost');
  await archiver.journal.write();
  const listed = await listOurs(files, SETUP);
  await redis.hset(setupKeys(keyspace).stamp, 'stamp', 'present');
  expect(await archiver.journal.setup.tidy(listed, await states())).toEqual([]);
  await archiver.journal.write();
  expect(await archiver.journal.setup.tidy(listed, await states())).toEqual([listed[0]]);
});

test('items that wait for the next journal file are no gap, and a sweep writes no segment for them', async () => {
  const { archiver, state, save } = await numberedPartition(redis);
  await save(33, 1024 * 1024);
  await archiver.sweeper.sweep();
  expect(await state()).toMatchObject({ journaled: '32-0', sealed: NO_ID });
});

test('a sweep that loses a race for a segment removes no file, and the erasure stays due', async () => {
  const { archiver, rival, files, state, writeSegments, erase, beforeStep, dueErasures } =
    await numberedPartition(redis);
  const [segment] = await writeSegments(2);
  await erase(1);
  beforeStep('replace', async () => rival().damage.found(await state(), segment!));
  await expect(archiver.sweeper.sweep()).rejects.toBeInstanceOf(Interrupted);
  expect([files.bytes.has(segment!.name), await dueErasures()]).toEqual([true, ['1-0']]);
});

test.each([SEGMENTS, UNFINISHED])('an erasure stays due while a file in %s cannot be removed', async (folder) => {
  const { archiver, files, writeSegments, erase, dueErasures } = await numberedPartition(redis);
  await writeSegments(2);
  await files.write(`${UNFINISHED}/half`, Buffer.from('order 1'));
  await erase(1);
  files.remove = async (name) => {
    if (name.startsWith(folder)) throw new Error('access denied');
  };
  await expect(archiver.sweeper.sweep()).rejects.toThrow('access denied');
  expect((await dueErasures()).length).toBe(1);
});

test.each(['seal', 'migrated', 'swept'] as const)(
  'a sweep fails if Redis does not confirm the step %s',
  async (step) => {
    const { archiver, keys, save, erase, failStep } = await numberedPartition(redis);
    await save(2);
    await erase(1);
    // As after an erasure of release 0.3.0.
    await redis.hincrby(keys.counts, 'deleted', 1);
    failStep(step);
    await expect(archiver.sweeper.sweep()).rejects.toThrow('no replica');
  },
);

test.each([
  ['among its samples', 0],
  ['in the listing', 2],
])('a sweep fails if it cannot replace a segment that it misses %s', async (_, n) => {
  const { archiver, files, writeSegments, failStep } = await numberedPartition(redis);
  await files.remove((await writeSegments(1, 1, 1))[n]!.name);
  failStep('replace');
  await expect(archiver.sweeper.sweep()).rejects.toThrow('no replica');
});

test('the files of archivers that lost a race are removed, unless they may stand in for a lost segment', async () => {
  const { archiver, files, writeSegments, leaveLog } = await numberedPartition(redis);
  const [, lost] = await writeSegments(2, 2, 2);
  await leaveLog('trimmed', 6);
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

test.each([
  ['stays if the sweep cannot write the segment again', 6, ['0-2 v0', '2-4 v0', '4-5 v0']],
  ['goes once the sweep has written the segment again', 4, ['0-2 v0', '2-4 v0', '4-6 v1']],
])('a file beside a missing segment %s', async (_, trimmed, left) => {
  const { archiver, files, writeSegments, leaveLog } = await numberedPartition(redis);
  await files.remove((await writeSegments(2, 2, 2))[2]!.name);
  await leaveLog('trimmed', trimmed);
  await storeSegment(files, new FileWriter(), { partition: 0, after: '4-0', last: '5-0', expired: NO_ID }, 0);
  await archiver.sweeper.sweep();
  expect(await segmentsIn(files)).toEqual(left);
});

test('a lost segment keeps only its own erasures due', async () => {
  const { archiver, files, state, writeSegments, erase, leaveLog, dueErasures } = await numberedPartition(redis);
  const [lost] = await writeSegments(2, 2);
  await leaveLog('trimmed', 4);
  await files.remove(lost!.name);
  await erase(1, 3);
  await archiver.sweeper.sweep();
  expect([await dueErasures(), (await state()).sweptMs]).toEqual([['1-0'], 0]);
});

test('a sweep notes when it began, so that an erasure during it does not count as swept', async () => {
  const { archiver, state, writeSegments, erase, beforeStep } = await numberedPartition(redis);
  await writeSegments(2, 2);
  await erase(1);
  const beforeMs = (await state()).readAtMs;
  let duringMs = 0;
  beforeStep('replace', async () => {
    const { readAtMs } = await state();
    await waitFor(async () => (duringMs = (await state()).readAtMs) > readAtMs, { what: 'no time passed', everyMs: 1 });
    await erase(3);
  });
  await archiver.sweeper.sweep();
  const { sweptMs } = await state();
  expect([sweptMs >= beforeMs, sweptMs < duringMs]).toEqual([true, true]);
  await archiver.sweeper.sweep();
  expect((await state()).sweptMs).toBeGreaterThanOrEqual(duringMs);
});

test('an erasure after the last segment stays due, and delays no other', async () => {
  const { archiver, keys, state, writeSegments, erase, dueErasures } = await numberedPartition(redis);
  await writeSegments(2);
  await erase(1);
  // A catch-up with a longer plan can leave it, if one with a shorter plan finishes.
  await redis.sadd(keys.sweep, '3-0');
  await archiver.sweeper.sweep();
  expect([await dueErasures(), (await state()).sweptMs]).toEqual([['3-0'], 0]);
});

test('of more erasures than one pass takes, only the last pass notes its time', async () => {
  const { archiver, keys, store, writeSegments } = await numberedPartition(redis);
  await writeSegments(2);
  await redis.sadd(keys.sweep, ...Array.from({ length: 10_001 }, (_, n) => `1-${n + 1}`));
  const steps = vi.spyOn(store, 'step');
  await archiver.sweeper.sweep();
  const passes = steps.mock.calls.filter(([, step]) => step === 'swept');
  expect(passes.map(([, , args]) => 'sweptMs' in args)).toEqual([false, true]);
});

test('a sweep notes no time while expired contents wait in the journal', async () => {
  const { archiver, state, save, leaveLog } = await numberedPartition(redis);
  await save(2);
  await archiver.journal.write();
  await leaveLog('expired', 1);
  await archiver.sweeper.sweep();
  expect((await state()).sweptMs).toBe(0);
});

test.each([
  ['follows a sweep in its next pass', false],
  ['does not count as swept while it keeps files, because the archive has a gap', true],
])('a standby %s', async (_, hasGap) => {
  const { context, files, state, writeSegments, erase } = await numberedPartition(redis);
  const [, other] = await writeSegments(2, 2);
  const { journal, sweeper } = new Archiver({ ...context, isOfSite: true }, { rebuilds: false });
  const copy = new MemoryFiles();
  const standby = new StandbyCopy(files, copy);
  await erase(1);
  await journal.write();
  await standby.pass();
  await copy.write(`${UNFINISHED}/cut-short`, Buffer.from('order 1'));
  await sweeper.sweep();
  await journal.write();
  if (hasGap) await files.remove(other!.name);
  await standby.pass();
  expect([standby.sweptMs, await segmentsIn(copy)]).toEqual(
    hasGap ? [0, ['0-2 v0', '0-2 v1', '2-4 v0']] : [(await state()).sweptMs, ['0-2 v1', '2-4 v0']],
  );
  expect(copy.bytes.has(`${UNFINISHED}/cut-short`)).toBe(false);
});

test.each([
  ['does not count as swept while an upload that has failed can still arrive', 3_600_000],
  ['deletes the file of such an upload when its time is over', 0],
])('a standby %s', async (_, uploadMs) => {
  const { context, files, state, writeSegments, erase } = await numberedPartition(redis);
  await writeSegments(2);
  const { journal, sweeper } = new Archiver({ ...context, isOfSite: true }, { rebuilds: false });
  const copy = new MemoryFiles();
  const standby = new StandbyCopy(files, copy, uploadMs);
  const { write } = copy;
  const failed: Parameters<typeof write>[] = [];
  copy.write = (...upload) => (failed.push(upload) > 1 ? write(...upload) : Promise.reject(new Error('timed out')));
  await expect(standby.pass()).rejects.toThrow('timed out');
  await erase(1);
  await sweeper.sweep();
  await journal.write();
  if (uploadMs === 0) await write(...failed[0]!);
  await standby.pass();
  expect([standby.sweptMs, await segmentsIn(copy)]).toEqual([uploadMs === 0 ? (await state()).sweptMs : 0, ['0-2 v1']]);
});

test('an erasure of release 0.3.0 is counted once, and not taken from another partition or a newer item', async () => {
  const { archiver, files, keys, state, writeSegments, erase, failStep, contentsIn } = await numberedPartition(redis);
  await writeSegments(3);
  const writer = new FileWriter();
  for (const item of [itemOf(1, 1, 'of another partition'), itemOf(4)]) writer.add(item);
  await storeJournal(files, writer, { parts: [] });
  // That release leaves no note.
  await erase(2);
  await redis.multi().del(keys.erased).hset(keys.counts, 'noted', 0).exec();
  failStep('note');
  await expect(archiver.sweeper.sweep()).rejects.toThrow('no replica');
  expect(await state()).toMatchObject({ deleted: 1, noted: 0 });

  for (let n = 0; n < 2; n++) await archiver.sweeper.sweep();
  expect(await state()).toMatchObject({ deleted: 1, noted: 1, erasures: 0 });
  const lists = await Promise.all((await listOurs(files, ERASED)).map((file) => readErased(files, file)));
  expect([lists, await contentsIn(SEGMENTS)]).toEqual([[['2-0-0']], [[1, 3]]]);
});

test('a cold segment is a problem until it is back, and delays only its own erasures', async () => {
  const { archiver, files, state, writeSegments, erase, reports, contentsIn } = await numberedPartition(redis);
  const [cold] = await writeSegments(2, 2);
  const read = files.read.bind(files);
  files.read = (name, ...part) =>
    name === cold?.name ? Promise.reject(new ColdFile(name, 'the archive', null)) : read(name, ...part);
  await erase(1, 3);
  await archiver.sweeper.sweep();
  expect(rewrites(reports)).toEqual([expect.stringMatching(/^warn: .* storage class/), 'erasure 2-4 v1']);
  expect(archiver.problems).toEqual([`${cold?.name} is in a cold storage class`]);
  expect((await state()).sweptMs).toBe(0);

  files.read = read;
  await archiver.sweeper.sweep();
  expect([await contentsIn(SEGMENTS), archiver.problems]).toEqual([[[2], [4]], []]);
});

test('after an erasure, it warns if the location keeps the former files', async () => {
  const { archiver, files, writeSegments, erase, reports } = await numberedPartition(redis);
  Object.assign(files, { formerCopies: async () => ({ text: 'old versions stay', isCertain: true }) });
  await writeSegments(2);
  await archiver.sweeper.sweep();
  await erase(1);
  await archiver.sweeper.sweep();
  expect(rewrites(reports)).toEqual(['erasure 0-2 v1', 'warn: old versions stay']);
});
