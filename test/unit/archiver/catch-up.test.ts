// What an empty or older Redis gets from the files, step by step.
import { expect, test } from 'vitest';
import { storeErased } from '../../../src/archive/erased-file.ts';
import { FileWriter, storeSegment } from '../../../src/archive/file-writer.ts';
import { NO_ID } from '../../../src/items/log-id.ts';
import { type JournalPart, storeJournal } from '../../../src/archive/journal-file.ts';
import { JOURNAL, listSegments, segmentFolder } from '../../../src/archive/names.ts';
import { catchUp } from '../../../src/archiver/catch-up.ts';
import type { Limits } from '../../../src/archiver/context.ts';
import { memberOf } from '../../../src/redis/read-through/catalog.ts';
import { EMPTY_STATE, itemOf, memoryPartition, shortName } from '../../support/memory-partition.ts';

const ROUND = 9;

/** Redis takes each item that it is given for the index. */
async function behind(limits?: Partial<Limits>) {
  const partition = await memoryPartition(limits);
  const { files, store, context, stateNow } = partition;
  store.catchUp.mockImplementation(async (_state, _round, step, args) =>
    step === 'index' ? (args as { items: [] }).items.length : 0,
  );

  /** A journal file with the items after one number, up to another. */
  function addJournal(after: number, last: number, more: Partial<JournalPart> = {}): Promise<void> {
    const part = { ...EMPTY_STATE, after: `${after}-0`, last: `${last}-0`, round: ROUND, ...more };
    const writer = new FileWriter({ hasFilter: false });
    for (let n = after + 1; n <= last; n++) writer.add(itemOf(n, part.partition));
    return storeJournal(files, writer, { parts: [part] });
  }

  /** A segment with one item. */
  function addSegment(n: number, version = 0) {
    const writer = new FileWriter();
    writer.add(itemOf(n));
    return storeSegment(files, writer, { partition: 0, after: `${n - 1}-0`, last: `${n}-0`, expired: NO_ID }, version);
  }

  return {
    ...partition,
    addSegment,
    addJournal,
    run: (states = [stateNow()], acceptsLoss = false) =>
      catchUp(context, 'ours', states, { acceptsLoss, isUnexpected: false }),
    argsOf: (step: string) => store.catchUp.mock.calls.filter((call) => call[2] === step).map((call) => call[3]),
    segments: () => Array.fromAsync(listSegments(files, 0), shortName),
  };
}

const BOTH = [EMPTY_STATE, { ...EMPTY_STATE, partition: 1 }];

test('all partitions are read before one is finished, and the clock gets the newest id of all', async () => {
  const { addJournal, run, store, argsOf, reports } = await behind();
  await addJournal(0, 2);
  await addJournal(0, 3, { partition: 1 });
  await run(BOTH);
  expect(store.catchUp.mock.calls.map(([{ partition }, round, step]) => `${step} ${partition} ${round}`)).toEqual(
    ['catalog 0', 'index 0', 'catalog 1', 'index 1', 'finish 0', 'finish 1'].map((step) => `${step} ${ROUND + 1}`),
  );
  expect(argsOf('finish')).toMatchObject([
    { archive: 'ours', last: '2-0', clock: '3-0' },
    { archive: 'ours', last: '3-0', clock: NO_ID },
  ]);
  expect(reports).toEqual([
    'warn: Redis is older than the archive in 2 partitions, and catches up',
    'info: 1 of 2 partitions are read, with 2 items that Redis lacked',
    'info: 2 of 2 partitions are read, with 5 items that Redis lacked',
    'caught up 5',
  ]);
});

test('the items of a large segment reach the index in steps of 1,000, each once', async () => {
  const { files, addJournal, run, argsOf, reports } = await behind();
  const ids = Array.from({ length: 2_001 }, (_, n) => `${n + 1}-0`);
  const writer = new FileWriter();
  for (const id of ids) writer.addKey({ ...itemOf(0), id });
  await storeSegment(files, writer, { partition: 0, after: NO_ID, last: '2001-0', expired: NO_ID }, 0);
  await addJournal(2_001, 2_001);
  await run();
  const steps = (argsOf('index') as { items: string[][] }[]).map(({ items }) => items.map(([, , id]) => id));
  expect(steps).toEqual([ids.slice(0, 1_000), ids.slice(1_000, 2_000), ['2001-0']]);
  expect(reports.at(-1)).toBe('caught up 2001');
});

test('the reported number of items is that of all segments together', async () => {
  const { addSegment, addJournal, run, reports } = await behind();
  await addSegment(1);
  await addSegment(2);
  await addJournal(2, 5);
  await run();
  expect(reports.at(-1)).toBe('caught up 5');
});

test('nothing changes if no journal file describes a partition', async () => {
  const { addJournal, run, store } = await behind();
  await addJournal(0, 2);
  await expect(run(BOTH, true)).rejects.toThrow('no journal file describes partition 1');
  expect(store.catchUp).not.toHaveBeenCalled();
});

test('an accepted loss is logged, with the damaged file and the lost items', async () => {
  const { files, addJournal, run, reports } = await behind();
  await addJournal(0, 2, { round: 1 });
  const [torn] = await Array.fromAsync(files.list(JOURNAL));
  await files.write(torn!.name, Buffer.from('torn'));
  await addJournal(2, 3);
  await run([EMPTY_STATE], true);
  expect(reports.slice(1, 3)).toEqual([
    `warn: ${torn!.name} is damaged`,
    'warn: lost: the items of partition 0 after 0-0 up to 2-0',
  ]);
});

/** Redis has the items 1 and 2 in a segment. The archive has erased item 1 since, and has the items 3 and 4. */
async function restoredBackup() {
  const backup = await behind();
  const { files, seal, addJournal } = backup;
  const [former] = await seal(2);
  const writer = new FileWriter();
  writer.add(itemOf(2));
  const next = await storeSegment(files, writer, { ...former!, expired: NO_ID }, 1);
  await storeErased(files, ['1-0-0', '3-0-0']);
  await addJournal(2, 4, { sealed: '2-0', subscriptions: { billing: {} } });
  return { ...backup, former: former!, next };
}

test('a backup gets the newer version of a segment in place of its own, and only the items after it', async () => {
  const { run, argsOf, former, next, segments } = await restoredBackup();
  await run();
  expect(await segments()).toEqual(['0-2 v0', '0-2 v1', '2-4 v2']);
  expect(argsOf('catalog')).toEqual([
    { added: [memberOf(next), expect.stringContaining('_v2_')], removed: [] },
    { added: [], removed: [memberOf(former)] },
  ]);
  const idsOf = (step: string) =>
    (argsOf(step) as { items: string[][] }[]).flatMap(({ items }) => items.map(([, , id]) => id));
  expect([idsOf('erase'), idsOf('index')]).toEqual([['1-0', '3-0'], ['4-0']]);
});

test.each(['erase', 'catalog', 'catalog', 'erase', 'index', 'subscription', 'finish'].map((step, n) => [n + 1, step]))(
  'catching up ends at once if its step %i fails, which is %s',
  async (count, failing) => {
    const { run, store } = await restoredBackup();
    store.catchUp.mockImplementation(async (_state, _round, step) => {
      if (store.catchUp.mock.calls.length === count) throw new Error(`${step} is not confirmed`);
      return 0;
    });
    await expect(run()).rejects.toThrow(`${failing} is not confirmed`);
    expect(store.catchUp).toHaveBeenCalledTimes(count);
  },
);

test.each([
  ['an older Redis gets those of the archive', ROUND - 1, ROUND + 1, 'archive'],
  ['a Redis of the same round keeps its own', ROUND, ROUND + 1, 'Redis'],
  ['a newer Redis keeps its own, and its round goes on', 20, 21, 'Redis'],
])('of the notes about the service, %s', async (_, round, nextRound, from) => {
  const { state, addJournal, run, store } = await behind();
  await addJournal(0, 1, { meta: { ...state.meta, from: 'archive', version: '7' } });
  Object.assign(state, { round, meta: { from: 'Redis', version: '5' } });
  await run();
  expect(store.catchUp.mock.lastCall?.slice(1)).toMatchObject([nextRound, 'finish', { meta: { from, version: '7' } }]);
});

test.each([
  ['ours', 2],
  [null, 0],
])('a Redis with the archive %s keeps %i erasures of release 0.3.0 to look for', async (archive, unnoted) => {
  const { state, addJournal, run, argsOf } = await behind();
  await addJournal(0, 1);
  Object.assign(state, { archive, deleted: 5, noted: 3 });
  await run();
  expect(argsOf('finish')).toMatchObject([{ unnoted }]);
});

test('the items of Redis and of overlapping journal files fill segments, and no empty one follows', async () => {
  const { state, save, addJournal, run, argsOf, segments, contentsIn } = await behind({ segmentBytes: 300 });
  save(3);
  state.journaled = '3-0';
  for (const [after, last] of [
    [2, 6],
    [3, 4],
    [5, 7],
  ] as const) {
    await addJournal(after, last);
  }
  await run();
  expect(await segments()).toEqual(['0-2 v0', '2-3 v0', '3-5 v0', '5-7 v0']);
  expect(await contentsIn(segmentFolder(0))).toEqual([[1, 2], [3], [4, 5], [6, 7]]);
  expect(argsOf('catalog')).toMatchObject([{ added: { length: 4 } }]);
});

test('of a gap between segments, only the items that are nowhere else are lost', async () => {
  const { state, save, addJournal, run } = await behind();
  save(7);
  Object.assign(state, { expired: '2-0', trimmed: '4-0', journaled: '6-0' });
  await addJournal(8, 9);
  await expect(run()).rejects.toThrow(
    'lacks the items of partition 0 after 2-0 up to 4-0; the items of partition 0 after 6-0 up to 8-0.',
  );
});

test('the journal fills a gap with exactly its items, in a version above that of every segment', async () => {
  const { addSegment, addJournal, run, segments, contentsIn } = await behind();
  await addSegment(1, 5);
  await addSegment(4);
  await addJournal(0, 4);
  await run();
  expect(await segments()).toEqual(['0-1 v5', '1-3 v6', '3-4 v0']);
  expect(await contentsIn(segmentFolder(0))).toEqual([[1], [2, 3], [4]]);
});

test('a gap between segments that are newer than the journal is a loss', async () => {
  const { addSegment, addJournal, run } = await behind();
  await addJournal(0, 1);
  await addSegment(3);
  await expect(run()).rejects.toThrow('lacks the items of partition 0 after 1-0 up to 2-0.');
});

test('an old segment is not read whole, and is a loss if its keys cannot be read', async () => {
  const { files, addSegment, addJournal, run } = await behind();
  const [first, second] = [await addSegment(1), await addSegment(2)];
  await addJournal(2, 2, { sealed: '2-0' });
  files.bytes.get(first.name)?.fill(0, 10, 20);
  files.bytes.get(second.name)?.fill(0);
  await expect(run()).rejects.toThrow('lacks the items of partition 0 after 1-0 up to 2-0.');
});

test('a segment that cannot be stored stops the catching up before Redis changes', async () => {
  const { files, addJournal, run, store } = await behind({ segmentBytes: 1 });
  await addJournal(0, 2);
  const { write } = files;
  files.write = (name, bytes) =>
    name.includes('/000000000000001-') ? Promise.reject(new Error('no space left')) : write(name, bytes);
  await expect(run()).rejects.toThrow('no space left');
  expect(store.catchUp).not.toHaveBeenCalled();
});
