// When a journal file is written, and what Redis learns of it.
import { expect, test } from 'vitest';
import { NO_ID } from '../../../src/items/log-id.ts';
import { readNewestParts } from '../../../src/archive/journal-file.ts';
import { ERASED, JOURNAL } from '../../../src/archive/names.ts';
import { memoryPartition } from '../../support/memory-partition.ts';

const fail = () => Promise.reject(new Error('no response'));

test('each item is in one file, unless it is sealed before, and an idle service writes none', async () => {
  const { archiver, state, save, seal, reports, contentsIn } = await memoryPartition();
  await seal(1);
  for (const count of [2, 0, 1, 0]) {
    save(count);
    await archiver.journal.write();
  }
  expect(await contentsIn(JOURNAL)).toEqual([[2, 3], [4]]);
  expect([state.journaled, reports]).toEqual(['4-0', ['journaled 2', 'journaled 1']]);
});

test.each([
  { subscriptions: { billing: {} } },
  { counts: { deleted: 0, duplicates: 1, replayed: 0, expired: 0 } },
  { meta: { version: '7' } },
  { expired: '1-0' },
])('the change %j is written although no item is new', async (change) => {
  const { archiver, files, state, save } = await memoryPartition();
  save(1);
  await archiver.journal.write();
  Object.assign(state, change);
  await archiver.journal.write();
  expect(await readNewestParts(files)).toMatchObject([change]);
});

test('items count as journaled only when their file is stored and Redis has confirmed it', async () => {
  const { archiver, files, state, steps, save, reports } = await memoryPartition();
  save(1);
  const { write } = files;
  files.write = fail;
  await expect(archiver.journal.write()).rejects.toThrow('no response');
  expect(state.journaled).toBe(NO_ID);
  files.write = write;
  steps['journaled'] = fail;
  await expect(archiver.journal.write()).rejects.toThrow('no response');
  expect(reports).toEqual([]);
});

test('no item is written before the erasures are listed, in the archive and then in Redis', async () => {
  const { archiver, files, state, steps, save, contentsIn } = await memoryPartition();
  save(2);
  state.unlistedErasures = ['1-0'];
  const { write } = files;
  files.write = (name, bytes) => (name.startsWith(ERASED) ? fail() : write(name, bytes));
  await expect(archiver.journal.write()).rejects.toThrow('no response');
  expect(state.unlistedErasures).toEqual(['1-0']);
  files.write = write;
  steps['listed'] = fail;
  await expect(archiver.journal.write()).rejects.toThrow('no response');
  expect([await contentsIn(ERASED), await contentsIn(JOURNAL)]).toEqual([[[1]], []]);
});

test.each(['journal', 'segment'])('the size of items is learnt from a %s', async (kind) => {
  const { archiver, stateNow, save, seal } = await memoryPartition();
  save(100);
  await (kind === 'journal' ? archiver.journal.write() : seal(0));
  const one = { ...stateNow(), saved: 101, sealedItems: 100, oldestUnsealed: '101-0' };
  // An item has about 200 bytes here, and a typical webhook 8,192.
  expect(archiver.sealer.unsealedBytes(one)).toBeLessThan(300);
});

test('a file describes a partition that is away, and does not claim to have its items', async () => {
  const { archiver, files, save } = await memoryPartition();
  save(2);
  await archiver.journal.write();
  const [written] = await readNewestParts(files);
  archiver.reconciler.remember([{ ...written!, partition: 1 }]);
  save(1);
  await archiver.journal.write();
  expect(await readNewestParts(files)).toMatchObject([
    { partition: 0, after: '2-0', last: '3-0' },
    { partition: 1, after: '2-0', last: '2-0' },
  ]);
});
