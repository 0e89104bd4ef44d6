// Which partitions an archiver works on, and when it begins an archive.
import { expect, test, vi } from 'vitest';
import { FileWriter } from '../../../src/features/archive/format/file-writer.ts';
import { NO_ID } from '../../../src/model/log-id.ts';
import { type JournalPart, storeJournal } from '../../../src/features/archive/format/journal-file.ts';
import { giveNewId, readLabel, writeLabel } from '../../../src/features/archive/format/label.ts';
import type { Context } from '../../../src/archiver/context.ts';
import { ArchiveReconciler } from '../../../src/archiver/reconciler.ts';
import { Interrupted, type StateQuery } from '../../../src/features/archive/redis/store/archiver-store.ts';
import { MemoryFiles } from '../../support/memory-files.ts';

/** Redis has two partitions, and responds for those that are given. Their round is the one that it was asked about. */
function reconcilerWith(...partitions: readonly object[]) {
  const files = new MemoryFiles();
  const store = {
    keyspace: { partitions: 2 },
    connections: [{}],
    chooseArchive: async (archive: string) => archive,
    states: async ({ roundOf }: StateQuery): Promise<object[]> =>
      partitions.map((more, partition) => ({
        partition,
        status: 'current',
        archive: null,
        meta: {},
        journaled: NO_ID,
        sealed: NO_ID,
        round: roundOf(partition),
        connection: { stream: store.connections[0] },
        ...more,
      })),
  };
  const context = { files, store, observer: { noticed() {} } } as unknown as Context;
  return { files, store, context, reconciler: new ArchiveReconciler(context, { rebuilds: false }) };
}

async function addJournal(files: MemoryFiles, round: number): Promise<void> {
  await writeLabel(files, 'ours');
  const parts = [0, 1].map((partition) => ({ partition, round, meta: {} }) as JournalPart);
  await storeJournal(files, new FileWriter({ hasFilter: false }), { parts });
}

test('after a reconnect, Redis is compared with what other archivers have written meanwhile', async () => {
  const { files, store, reconciler } = reconcilerWith({});
  await addJournal(files, 5);
  expect(await reconciler.states()).toMatchObject([{ round: 5 }]);
  await addJournal(files, 9);
  store.connections = [{}];
  expect(await reconciler.states()).toMatchObject([{ round: 9 }]);
});

test('a round that was seen still counts when its file is gone', async () => {
  const { files, store, reconciler } = reconcilerWith({});
  await addJournal(files, 9);
  await reconciler.states();
  files.bytes.clear();
  await addJournal(files, 5);
  store.connections = [{}];
  expect(await reconciler.states()).toMatchObject([{ round: 9 }]);
});

test('a partition on a connection that is newer than the look at the journal is left out', async () => {
  const { files, reconciler } = reconcilerWith({}, { connection: { stream: {} } });
  await addJournal(files, 5);
  expect(await reconciler.states()).toMatchObject([{ partition: 0 }]);
  await expect(reconciler.allStates()).rejects.toBeInstanceOf(Interrupted);
});

test('a Redis that was never seen with this archive is not filled', async () => {
  const { files, reconciler } = reconcilerWith({ status: 'unknown' }, { status: 'unknown' });
  await addJournal(files, 5);
  for (let n = 0; n < 2; n++) await expect(reconciler.states()).rejects.toThrow('has items that Redis does not know');
});

test('a partition that only waits for its layout is no problem', async () => {
  const { reconciler } = reconcilerWith({}, { status: 'unknown' });
  expect([await reconciler.states(), reconciler.problem]).toMatchObject([[{ partition: 0 }], null]);
});

test('one partition of another archive stops all', async () => {
  const { reconciler } = reconcilerWith({}, { status: 'foreign' });
  await expect(reconciler.states()).rejects.toThrow('belongs to another archive');
});

test.each([
  ['is away', [{}], 'not available'],
  ['has a segment', [{}, { sealed: '5-0' }], 'Redis has an archive'],
  ['is in a journal', [{}, { journaled: '5-0' }], 'Redis has an archive'],
])('no archive begins while a partition %s', async (_, partitions, why) => {
  const { files, reconciler } = reconcilerWith(...partitions);
  await expect(reconciler.states()).rejects.toThrow(why);
  expect(files.bytes.size).toBe(0);
});

test('a new archive gets the id that a partition has, or the one that Redis chooses', async () => {
  const [begun, raced] = [reconcilerWith({}, { archive: 'begun' }), reconcilerWith({}, {})];
  raced.store.chooseArchive = async () => 'of the faster one';
  for (const { reconciler } of [begun, raced]) await reconciler.states();
  expect([await readLabel(begun.files), await readLabel(raced.files)]).toEqual(['begun', 'of the faster one']);
});

async function takenOver(archive: string | null) {
  const made = reconcilerWith({ archive, journaled: '5-0' }, { archive, journaled: '5-0' });
  await giveNewId(made.files, 'copied', 'new');
  await writeLabel(made.files, 'copied');
  return made;
}

test.each(['new', 'copied'])(
  'a label with the id before a takeover follows a Redis that has the %s one',
  async (id) => {
    const { files, reconciler } = await takenOver(id);
    await reconciler.states();
    expect(await readLabel(files)).toBe(id);
  },
);

test('the copy of an abandoned takeover keeps its label', async () => {
  const { files, reconciler } = await takenOver(null);
  await expect(reconciler.states()).rejects.toThrow('A takeover has not ended');
  expect(await readLabel(files)).toBe('copied');
});

test('only a rebuild writes a missing label of a takeover again, because the archive may be being deleted', async () => {
  const { files, context, reconciler } = await takenOver('new');
  await files.remove('archive.json');
  await expect(reconciler.states()).rejects.toThrow('has no archive.json');
  expect(await readLabel(files)).toBeNull();
  await new ArchiveReconciler(context, { rebuilds: true }).states();
  expect(await readLabel(files)).toBe('new');
});

test('no job works before the label of a new archive is stored', async () => {
  const { files, reconciler } = reconcilerWith({}, {});
  files.write = () => Promise.reject(new Error('read-only volume'));
  await expect(reconciler.states()).rejects.toThrow('read-only volume');
});

test('the journal is listed once for each connection, because a bucket charges for that', async () => {
  const { files, reconciler } = reconcilerWith({}, {});
  await addJournal(files, 5);
  using list = vi.spyOn(files, 'list');
  for (let n = 0; n < 3; n++) await reconciler.states();
  expect(list).toHaveBeenCalledOnce();
});
