// What an empty or older Redis gets from the files, step by step.
import { expect, test, vi } from 'vitest';
import { storeErased } from '../../src/features/archive/format/erased-file.ts';
import { FileWriter, storeSegment } from '../../src/features/archive/format/file-writer.ts';
import { msOf, NO_ID } from '../../src/model/log-id.ts';
import { type JournalPart, storeJournal } from '../../src/features/archive/format/journal-file.ts';
import { JOURNAL, listSegments, segmentFolder } from '../../src/features/archive/format/names.ts';
import { readJournal } from '../../src/features/archive/format/inventory.ts';
import { namedStamp } from '../../src/features/archive/format/setup-file.ts';
import { findLargeSubscriptions } from '../../src/archiver/restore-subscriptions.ts';
import { catchUp } from '../../src/archiver/catch-up.ts';
import { ArchiverStore, Interrupted } from '../../src/features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../../src/features/archive/redis/store/partition-reader.ts';
import { memberOf } from '../../src/features/archive/redis/catalog.ts';
import { itemOf, numberedPartition, shortName } from '../support/numbered-partition.ts';
import { redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();

/** Of the journal files. The steps that prepare a test leave Redis below it. */
const ROUND = 100;
const NEXT_EPOCH = 1_000_000_000;

async function behind(options: Parameters<typeof numberedPartition>[1] = {}) {
  const partition = await numberedPartition(redis, options);
  const { files, keys, store, context, states } = partition;
  const { expired, sealed, counts, meta } = await partition.state();
  const steps = vi.spyOn(store, 'catchUp');

  /** A journal file with the items after one number, up to another. */
  function addJournal(after: number, last: number, more: Partial<JournalPart> = {}): Promise<void> {
    const empty = { partition: 0, expired, sealed, counts, meta, subscriptions: {} };
    const part = { ...empty, after: `${after}-0`, last: `${last}-0`, round: ROUND, ...more };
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
    meta,
    steps,
    run: async (acceptsLoss = false) => catchUp(context, 'ours', await states(), { acceptsLoss, isUnexpected: false }),
    /** The numbers of the items in the index. */
    indexed: async () => (await redis.hvals(keys.index)).map(msOf).toSorted((a, b) => a - b),
    segments: () => Array.fromAsync(listSegments(files, 0), shortName),
  };
}

test('all partitions are read before one is finished, and the clock gets the newest id of all', async () => {
  const { addJournal, run, steps, states, keys, reports } = await behind({ partitions: 2 });
  await addJournal(0, 2);
  await addJournal(0, 3, { partition: 1 });
  await run();
  expect(steps.mock.calls.map(([{ partition }, , step]) => `${step} ${partition}`).join()).toBe(
    'catalog 0,index 0,catalog 1,index 1,finish 1,finish 0',
  );
  expect(await states()).toMatchObject([
    { archive: 'ours', round: NEXT_EPOCH, sealed: '2-0', saved: 2 },
    { archive: 'ours', round: NEXT_EPOCH, sealed: '3-0', saved: 3 },
  ]);
  expect(await redis.hget(keys.counts, 'clock')).toBe('3-0');
  expect(reports).toEqual([
    'warn: Redis is older than the archive in 2 partitions, and catches up',
    'info: 1 of 2 partitions are read, with 2 items that Redis lacked',
    'info: 2 of 2 partitions are read, with 5 items that Redis lacked',
    'caught up 5',
  ]);
});

test('the items of a large segment reach the index in steps of 1,000, each once', async () => {
  const { files, addJournal, run, steps, indexed, reports } = await behind();
  const numbers = Array.from({ length: 2_001 }, (_, n) => n + 1);
  const writer = new FileWriter();
  for (const n of numbers) writer.addKey(itemOf(n));
  await storeSegment(files, writer, { partition: 0, after: NO_ID, last: '2001-0', expired: NO_ID }, 0);
  await addJournal(2_001, 2_001);
  await run();
  expect(steps.mock.calls.flatMap(([, , , args]) => ('items' in args ? [args.items.length] : []))).toEqual([
    1_000, 1_000, 1,
  ]);
  expect([await indexed(), reports.at(-1)]).toEqual([numbers, 'caught up 2001']);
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
  const { addJournal, run, steps } = await behind({ partitions: 2 });
  await addJournal(0, 2);
  await expect(run(true)).rejects.toThrow('no journal file describes partition 1');
  expect(steps).not.toHaveBeenCalled();
});

test('an accepted loss is logged, with the damaged file and the lost items', async () => {
  const { files, addJournal, run, reports } = await behind();
  await addJournal(0, 2, { round: 1 });
  const [torn] = await Array.fromAsync(files.list(JOURNAL));
  await files.write(torn!.name, Buffer.from('torn'));
  await addJournal(2, 3);
  await run(true);
  expect(reports.slice(1, 3)).toEqual([
    `warn: ${torn!.name} is damaged`,
    'warn: lost: the items of partition 0 after 0-0 up to 2-0',
  ]);
});

/** Redis has the items 1 and 2 in a segment. The archive has erased item 1 since, and has the items 3 and 4. */
async function restoredBackup() {
  const backup = await behind();
  const { files, writeSegments, addJournal } = backup;
  const [former] = await writeSegments(2);
  const writer = new FileWriter();
  writer.add(itemOf(2));
  const next = await storeSegment(files, writer, { ...former!, expired: NO_ID }, 1);
  await storeErased(files, ['1-0-0', '3-0-0']);
  await addJournal(2, 4, { sealed: '2-0', subscriptions: { billing: {} } });
  return { ...backup, next };
}

test('a backup gets the newer version of a segment in place of its own, and only the items after it', async () => {
  const { run, next, segments, catalog, indexed, dueErasures } = await restoredBackup();
  await run();
  expect(await segments()).toEqual(['0-2 v0', '0-2 v1', '2-4 v2']);
  expect(await catalog()).toMatchObject([next, { after: '2-0', last: '4-0', version: 2 }]);
  expect([await indexed(), (await dueErasures()).toSorted()]).toEqual([
    [2, 4],
    ['1-0', '3-0'],
  ]);
});

test('a backup takes an earlier version of a trimmed segment if its own is missing', async () => {
  const { archiver, files, run, writeSegments, erase, leaveLog, addJournal, catalog } = await behind();
  const { name } = (await writeSegments(2))[0]!;
  const former = files.bytes.get(name)!;
  await leaveLog('trimmed', 2);
  await erase(1);
  await archiver.sweeper.sweep();
  files.bytes.clear();
  await files.write(name, former);
  await addJournal(2, 2, { sealed: '2-0' });
  await run();
  expect((await catalog()).map(shortName)).toEqual(['0-2 v0']);
});

test('an item that a backup has journaled stays, if a segment lacks it and the archive knows of no erasure', async () => {
  const { files, keys, run, save, addJournal, indexed } = await behind();
  await save(2);
  await redis.hset(keys.counts, 'journaled', '2-0');
  const writer = new FileWriter();
  writer.add(itemOf(2));
  await storeSegment(files, writer, { partition: 0, after: NO_ID, last: '2-0', expired: NO_ID }, 0);
  await addJournal(2, 2, { sealed: '2-0' });
  await run();
  expect(await indexed()).toEqual([1, 2]);
});

test('a backup notes when it has erased an item again, because the files of Redis then have its bytes', async () => {
  const [backup, empty] = [await restoredBackup(), await behind()];
  await storeErased(empty.files, ['1-0-0']);
  await empty.addJournal(0, 2);
  const [seconds] = await redis.time();
  for (const { run } of [backup, empty]) await run();
  expect(Number(await redis.hget(backup.keys.counts, 'erasedAgainMs'))).toBeGreaterThanOrEqual(1_000 * Number(seconds));
  expect(await redis.hget(empty.keys.counts, 'erasedAgainMs')).toBeNull();
});

test.each(['erase', 'catalog', 'erase', 'index', 'subscription', 'finish'].map((step, n) => [n + 1, step] as const))(
  'catching up ends at once if its step %i fails, which is %s, and can be repeated',
  async (count, failing) => {
    const { run, store, steps, state, indexed } = await restoredBackup();
    steps.mockImplementation(async (...args) => {
      if (steps.mock.calls.length === count) throw new Error(`${args[2]} is not confirmed`);
      return ArchiverStore.prototype.catchUp.apply(store, args);
    });
    await expect(run()).rejects.toThrow(`${failing} is not confirmed`);
    expect(steps).toHaveBeenCalledTimes(count);
    await run();
    expect([await indexed(), await state()]).toMatchObject([[2, 4], { round: NEXT_EPOCH, sealed: '4-0' }]);
  },
);

test('of the segments that two archivers write for one range, the catalog gets one', async () => {
  const { run, store, steps, segments, catalog, indexed } = await restoredBackup();
  const bothHaveWritten = Promise.withResolvers<void>();
  let waiting = 0;
  steps.mockImplementation(async (...args) => {
    if (args[2] === 'catalog') await (++waiting < 2 ? bothHaveWritten.promise : bothHaveWritten.resolve());
    return ArchiverStore.prototype.catchUp.apply(store, args);
  });
  const results = await Promise.allSettled([run(), run()]);
  expect(results.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected']);
  expect(await segments()).toEqual(['0-2 v0', '0-2 v1', '2-4 v2', '2-4 v2']);
  expect((await catalog()).map(shortName)).toEqual(['0-2 v1', '2-4 v2']);
  expect(await indexed()).toEqual([2, 4]);
});

type Partition = Awaited<ReturnType<typeof behind>>;

/** Returns a function that starts or continues the catch-up with a name, and holds it before a step. */
function inTurns({ run, store, steps }: Partition) {
  const runs = new Map<string, Promise<unknown>>();
  const goes = new Map<string, () => void>();
  let turn = { who: '', step: '', stopped: Promise.withResolvers<void>() };
  steps.mockImplementation(async (...args) => {
    if (args[2] === turn.step) {
      const { promise, resolve } = Promise.withResolvers<void>();
      goes.set(turn.who, resolve);
      turn.stopped.resolve();
      await promise;
    }
    return ArchiverStore.prototype.catchUp.apply(store, args);
  });
  const unlessInterrupted = () => run().catch((error) => error instanceof Interrupted || Promise.reject(error));
  return async (who: string, step: string): Promise<void> => {
    turn = { who, step, stopped: Promise.withResolvers<void>() };
    if (runs.has(who)) goes.get(who)?.();
    else runs.set(who, unlessInterrupted());
    await Promise.race([turn.stopped.promise, runs.get(who)]);
  };
}

test.each([
  'short catalog, long finish, short finish, long end, short end',
  'short catalog, long index, short finish, long end, short end',
  'short finish, long index, short end, long end',
])(
  'the catalog has all that is sealed or trimmed while two catch-ups with different ends run to: %s',
  async (turns) => {
    const partition = await behind();
    const { run, state, addJournal, addSegment, catalog, indexed } = partition;
    await addJournal(0, 2);
    const runTo = inTurns(partition);
    let isLate = true;
    for (const [who = '', step = ''] of turns.split(', ').map((one) => one.split(' '))) {
      if (who === 'long' && isLate) await addSegment(3);
      isLate &&= who !== 'long';
      await runTo(who, step);
      const [{ sealed, trimmed }, segments] = [await state(), await catalog()];
      const end = segments.at(-1)?.last ?? NO_ID;
      expect(msOf(trimmed)).toBeLessThanOrEqual(msOf(end));
      expect([NO_ID, end]).toContain(sealed);
    }
    await run();
    expect(await indexed()).toEqual([1, 2, 3]);
  },
);

test.each(['catalog', 'finish'])(
  'the catalog has each indexed item if a catch-up adds items while one with an emptier file is before its %s',
  async (step) => {
    const partition = await behind();
    const { run, files, addJournal, addSegment, catalog, indexed } = partition;
    const fuller = await addSegment(1);
    await storeSegment(files, new FileWriter(), { ...fuller, expired: NO_ID }, 0);
    await addJournal(1, 1);
    const runTo = inTurns(partition);
    await runTo('fuller', 'index');
    await files.remove(fuller.name);
    await runTo('emptier', step);
    await runTo('fuller', 'finish');
    await runTo('emptier', 'end');
    await run();
    expect([await indexed(), await catalog()]).toMatchObject([[], [{ items: 0 }]]);
  },
);

test.each(['before', 'after'])(
  'subscriptions are restored by a catch-up that finds Redis not older %s another one has begun to restore them',
  async (when) => {
    const partition = await behind();
    const { keys, run, state, steps, addJournal } = partition;
    await addJournal(0, 2, { subscriptions: { billing: {} } });
    const runTo = inTurns(partition);
    await runTo('older', 'catalog');
    // By an archiver that does not know the journal file yet.
    await redis.hset(keys.counts, 'round', ROUND);
    if (when === 'before') await runTo('other', 'finish');
    await runTo('older', 'subscription');
    await runTo('other', 'end');
    if ((await state()).round < NEXT_EPOCH) await run();
    expect(steps.mock.calls.findLast(([, , step]) => step === 'finish')?.[3]).toMatchObject({
      stamps: { billing: '' },
    });
    await runTo('older', 'end');
  },
);

test('a catch-up begins again if an archiver trims the log before it has compared a rival with it', async () => {
  const { files, run, writeSegments, leaveLog, addJournal, catalog } = await behind();
  const [own] = await writeSegments(2);
  const writer = new FileWriter();
  writer.add(itemOf(2));
  await storeSegment(files, writer, { ...own!, expired: NO_ID }, 1);
  await addJournal(2, 2, { sealed: '2-0' });
  using _ = vi.spyOn(PartitionReader.prototype, 'items').mockImplementationOnce(async function* () {
    await leaveLog('trimmed', 2);
    yield { items: [], last: '2-0' };
  });
  await expect(run()).rejects.toBeInstanceOf(Interrupted);
  await run();
  expect(await catalog()).toEqual([own]);
});

/** Release 1.3.1 changes Redis before this step, and notes no plan. Returns the step at which the catch-up has ended. */
async function endBesideLastRelease(step: string, change: (keys: Partition['keys']) => Promise<unknown>) {
  const { keys, run, store, steps, addJournal } = await behind();
  await addJournal(0, 2);
  steps.mockImplementation(async (...args) => {
    if (args[2] === step) await change(keys);
    return ArchiverStore.prototype.catchUp.apply(store, args);
  });
  await expect(run()).rejects.toBeInstanceOf(Interrupted);
  return steps.mock.lastCall?.[2];
}

test('a catch-up begins again if one of release 1.3.1 has added later items', async () => {
  expect(await endBesideLastRelease('catalog', ({ counts }) => redis.hset(counts, 'trimmed', '3-0'))).toBe('catalog');
});

test('a catch-up begins again if one of release 1.3.1 has written a shorter catalog', async () => {
  expect(await endBesideLastRelease('index', ({ catalog }) => redis.del(catalog))).toBe('index');
});

test('a catch-up that release 1.3.1 has finished makes no later one rewind the subscriptions', async () => {
  const { keys, run, steps, addJournal } = await behind();
  await addJournal(0, 2, { subscriptions: { billing: {} } });
  await redis.hset(keys.counts, { olderUntil: NEXT_EPOCH, round: NEXT_EPOCH });
  await run();
  expect(steps.mock.calls.map(([, , step]) => step)).toEqual(['catalog', 'index', 'finish']);
});

test('a listed erasure that a backup has lost is repeated, although the backup counts as many and is not older', async () => {
  const { files, run, state, writeSegments, leaveLog, addJournal, indexed } = await behind();
  const [own] = await writeSegments(2);
  await leaveLog('trimmed', 2);
  const { archive, round, currentMs, deleted } = await state();
  await storeErased(files, ['1-0-0'], { listings: [{ partition: 0, archive, round, currentMs, deleted }] });
  const writer = new FileWriter();
  writer.add(itemOf(2));
  await storeSegment(files, writer, { ...own!, expired: NO_ID }, 1);
  await addJournal(2, 2, { sealed: '2-0' });
  await run();
  expect(await indexed()).toEqual([2]);
});

test('contents count as expired if the segment that replaces that of the catalog lacks them for this reason', async () => {
  const { files, run, state, writeSegments, leaveLog, addJournal, catalog } = await behind();
  const [own] = await writeSegments(2);
  await leaveLog('trimmed', 2);
  await addJournal(2, 2, { sealed: '2-0' });
  const writer = new FileWriter();
  writer.addKey(itemOf(1));
  writer.add(itemOf(2));
  const later = await storeSegment(files, writer, { ...own!, expired: '1-0' }, 1);
  await run();
  expect([await catalog(), await state()]).toMatchObject([[later], { expired: '1-0' }]);
});

/** A catch-up has indexed the items 1 to 3 and was killed. Then the segment with one of them was lost. */
async function lostAfterIndexing(lost: number, journaled: number) {
  const partition = await behind();
  const { run, files, store, steps, addJournal, addSegment } = partition;
  const segments = [await addSegment(1), await addSegment(2), await addSegment(3)];
  const { counts } = await partition.state();
  await addJournal(journaled, journaled, { counts: { ...counts, saved: journaled } });
  steps.mockImplementation(async (...args) => {
    if (args[2] === 'finish') throw new Error('killed');
    return ArchiverStore.prototype.catchUp.apply(store, args);
  });
  await expect(run()).rejects.toThrow('killed');
  steps.mockImplementation((...args) => ArchiverStore.prototype.catchUp.apply(store, args));
  await files.remove(segments[lost - 1]!.name);
  return partition;
}

test.each([
  { lost: 3, journaled: 2, left: [1, 2], counts: { saved: 2, deleted: 0 } },
  { lost: 2, journaled: 3, left: [1, 3], counts: { saved: 3, deleted: 1 } },
])(
  'item $lost, which only an unfinished catch-up has indexed, is reported as lost and leaves the index',
  async ({ lost, journaled, left, counts }) => {
    const { run, state, indexed } = await lostAfterIndexing(lost, journaled);
    await expect(run()).rejects.toThrow(`lacks the items of partition 0 after ${lost - 1}-0 up to ${lost}-0`);
    expect(await indexed()).toEqual([1, 2, 3]);
    await run(true);
    expect(await indexed()).toEqual(left);
    expect(await state()).toMatchObject({ round: NEXT_EPOCH, sealed: '3-0', ...counts });
  },
);

test('a lost item leaves the index before an empty segment hides its loss', async () => {
  const { run, steps, indexed } = await lostAfterIndexing(2, 3);
  steps.mockRejectedValueOnce(new Error('killed'));
  await expect(run(true)).rejects.toThrow('killed');
  await run(true);
  expect(await indexed()).toEqual([1, 3]);
});

test('an item of an unfinished catch-up counts as erased if the file in the place of its lost one lacks it', async () => {
  const { run, files, state, indexed } = await lostAfterIndexing(2, 3);
  // Of a former history, in which the item 2 was erased.
  await storeSegment(files, new FileWriter(), { partition: 0, after: '1-0', last: '2-0', expired: NO_ID }, 0);
  await run();
  expect(await indexed()).toEqual([1, 3]);
  expect(await state()).toMatchObject({ round: NEXT_EPOCH, saved: 3, deleted: 1 });
});

test('no catch-up goes on with a catalog that another has begun to replace', async () => {
  const { run, store, steps, state, addJournal } = await behind();
  await addJournal(0, 2);
  const before = await state();
  const part = { after: NO_ID, last: '1-0', members: [], planEnd: '2-0', plan: '', additions: 0 };
  const write = (more = {}) =>
    ArchiverStore.prototype.catchUp.call(store, before, NEXT_EPOCH, 'catalog', { ...part, ...more });
  const [replaced, ticket] = [await write(), await write()];
  await expect(write({ ticket: replaced })).rejects.toThrow('refused');
  expect(await write({ ticket })).toBe(ticket);
  steps.mockImplementation(async (...args) => {
    if (args[2] === 'finish') await write({ plan: (args[3] as { plan: string }).plan });
    return ArchiverStore.prototype.catchUp.apply(store, args);
  });
  await expect(run()).rejects.toBeInstanceOf(Interrupted);
  steps.mockRestore();
  await run();
  expect(await state()).toMatchObject({ round: NEXT_EPOCH, sealed: '2-0' });
});

test('the configuration is that of the latest time, unless the old site of a takeover has named it', async () => {
  const { files, addJournal } = await behind();
  const add = (round: number, currentMs: number, setup: string, archive: string) =>
    addJournal(0, 0, { round, currentMs, setup, versions: { archive, kept: {} } });
  await add(ROUND, 3_000, 'of a clock that is ahead', 'old');
  await add(NEXT_EPOCH + 9, 1_000, 'lost with Redis', 'ours');
  await add(NEXT_EPOCH + 1, 2_000, 'changed since', 'ours');
  expect(namedStamp(await readJournal(files))).toBe('changed since');
});

test('a large subscription is not rewound because a sweep deletes its sections while the journal is read', async () => {
  const { context, files, addJournal } = await behind();
  await addJournal(0, 2, { chains: { billing: { id: 'swept', sections: 1 } } });
  const journal = await readJournal(files);
  expect(await findLargeSubscriptions(context, journal)).toEqual(new Map([['billing', null]]));
  for (const name of journal.listed) await files.remove(name);
  await expect(findLargeSubscriptions(context, journal)).rejects.toBeInstanceOf(Interrupted);
});

test('a catalog of more segments than one step takes gets all of them, and keeps no other', async () => {
  const { keys, files, addSegment, addJournal, run, catalog } = await behind();
  for (const n of [1, 1_000, 1_001, 1_002]) {
    const stale = await addSegment(n);
    await redis.zadd(keys.catalog, 0, memberOf(stale));
    await files.remove(stale.name);
  }
  const wanted = [];
  for (let n = 1; n <= 1_001; n++) wanted.push(await addSegment(n));
  await addJournal(1_001, 1_001);
  await run();
  expect(await catalog()).toEqual(wanted);
});

test('two catch-ups with different long catalogs do not mix their steps', async () => {
  const { files, store, steps, addSegment, addJournal, run, catalog } = await behind();
  for (let n = 1; n <= 1_002; n++) await addSegment(n);
  await addJournal(1_002, 1_002);
  const [stopped, goesOn] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let calls = 0;
  // The first catch-up waits before its second step of the catalog, and the other is killed before its second.
  steps.mockImplementation(async (...args) => {
    const call = args[2] === 'catalog' ? ++calls : 0;
    if (call === 2) stopped.resolve();
    if (call === 2) await goesOn.promise;
    if (call === 4) throw new Error('killed');
    return ArchiverStore.prototype.catchUp.apply(store, args);
  });
  const first = run();
  await stopped.promise;
  const writer = new FileWriter();
  for (const n of [1_000, 1_001]) writer.add(itemOf(n));
  await storeSegment(files, writer, { partition: 0, after: '999-0', last: '1001-0', expired: NO_ID }, 1);
  await expect(run()).rejects.toThrow('killed');
  goesOn.resolve();
  await expect(first).rejects.toThrow('refused');
  await run();
  expect((await catalog()).slice(998).map(shortName)).toEqual(['998-999 v0', '999-1001 v1', '1001-1002 v0']);
});

test.each([
  ['new items', 4, false],
  ['a gap', 5, false],
  ['a gap that it may accept', 5, true],
])(
  'a slow archiver writes nothing after another has caught up, although it finds %s',
  async (_, after, acceptsLoss) => {
    const { context, states, run, addJournal, segments } = await restoredBackup();
    const outdated = await states();
    await run();
    await addJournal(after, 6, { round: ROUND + 1 });
    const late = catchUp(context, 'ours', outdated, { acceptsLoss, isUnexpected: false });
    await expect(late).rejects.toBeInstanceOf(Interrupted);
    expect(await segments()).toEqual(['0-2 v0', '0-2 v1', '2-4 v2']);
  },
);

test('a file that a faster archiver has swept only interrupts the slower one', async () => {
  const { run, files, store, steps, addJournal } = await behind();
  await addJournal(0, 2);
  steps.mockImplementationOnce(async (...args) => {
    const reply = await ArchiverStore.prototype.catchUp.apply(store, args);
    await run();
    for await (const { name } of listSegments(files, 0)) await files.remove(name);
    return reply;
  });
  await expect(run()).rejects.toBeInstanceOf(Interrupted);
});

test('a step of an archiver that knows only an older journal does not stop the catching up', async () => {
  const { context, store, states, state, indexed } = await restoredBackup();
  const before = await states();
  await store.confirm(await state());
  await catchUp(context, 'ours', before, { acceptsLoss: false, isUnexpected: false });
  expect(await indexed()).toEqual([2, 4]);
});

test('the clock also gets the newest id of a partition that an earlier attempt has finished', async () => {
  const { context, addJournal, state, keys } = await behind({ partitions: 2 });
  await addJournal(0, 2);
  await addJournal(0, 3, { partition: 1 });
  await catchUp(context, 'ours', [await state()], { acceptsLoss: false, isUnexpected: false });
  expect(await redis.hget(keys.counts, 'clock')).toBe('3-0');
});

test.each([
  ['an older Redis gets those of the archive', ROUND - 1, NEXT_EPOCH, 'archive'],
  ['a Redis of the same round keeps its own', ROUND, NEXT_EPOCH, 'Redis'],
  ['a newer Redis keeps its own, and its round goes on', NEXT_EPOCH + 200, 2 * NEXT_EPOCH, 'Redis'],
])('of the notes about the service, %s', async (_, round, nextRound, from) => {
  const { keys, meta, state, addJournal, run } = await behind();
  await addJournal(0, 1, { meta: { ...meta, from: 'archive', version: '7' } });
  await redis.multi().hset(keys.counts, 'round', round).hset(keys.meta, 'from', 'Redis').exec();
  await run();
  expect(await state()).toMatchObject({ round: nextRound, meta: { from, version: '7' } });
});

test.each([
  ['ours', 2],
  [null, 0],
])('a Redis with the archive %s keeps %i erasures of release 0.3.0 to look for', async (archive, unnoted) => {
  const { keys, state, addJournal, run } = await behind();
  await addJournal(0, 1);
  await redis.hset(keys.counts, { deleted: 5, noted: 3 });
  if (archive === null) await redis.hdel(keys.counts, 'archive');
  await run();
  expect(await state()).toMatchObject({ deleted: 5, noted: 5 - unnoted });
});

test('the items of Redis and of overlapping journal files fill segments, and no empty one follows', async () => {
  const { keys, save, addJournal, run, catalog, segments, contentsIn } = await behind({
    limits: { segmentBytes: 300 },
  });
  // Redis is read eight entries at a time.
  await save(9);
  await redis.hset(keys.counts, 'journaled', '9-0');
  for (const [after, last] of [
    [8, 12],
    [9, 10],
    [11, 13],
  ] as const) {
    await addJournal(after, last);
  }
  await run();
  expect(await segments()).toEqual(['0-8 v0', '8-9 v0', '9-11 v0', '11-13 v0']);
  expect(await contentsIn(segmentFolder(0))).toEqual([[1, 2, 3, 4, 5, 6, 7, 8], [9], [10, 11], [12, 13]]);
  expect((await catalog()).map(shortName)).toEqual(await segments());
});

test('of a gap between segments, only the items that are nowhere else are lost', async () => {
  const { keys, save, leaveLog, addJournal, run } = await behind();
  await save(7);
  await leaveLog('expired', 2);
  await leaveLog('trimmed', 4);
  await redis.hset(keys.counts, 'journaled', '6-0');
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
  const { files, addJournal, run, steps } = await behind({ limits: { segmentBytes: 1 } });
  await addJournal(0, 2);
  const { write } = files;
  files.write = (name, bytes) =>
    name.includes('/000000000000001-') ? Promise.reject(new Error('no space left')) : write(name, bytes);
  await expect(run()).rejects.toThrow('no space left');
  expect(steps).not.toHaveBeenCalled();
});
