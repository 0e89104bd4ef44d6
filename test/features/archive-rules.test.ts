// The rules by which several processes share the archive through losses and restores; see src/archiver/README.md.
import { describe, expect, test } from 'vitest';
import { openSegment } from '../../src/features/archive/format/file-reader.ts';
import { FileWriter, storeSegment } from '../../src/features/archive/format/file-writer.ts';
import { readNewestParts } from '../../src/features/archive/format/journal-file.ts';
import type { ArchivedItem } from '../../src/features/archive/format/line.ts';
import { JOURNAL, listOurs, listSegments, segmentFolder } from '../../src/features/archive/format/names.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import { catchUp } from '../../src/archiver/catch-up.ts';
import { isEarlier, LateFiles } from '../../src/archiver/late-files.ts';
import { repair as runRepair } from '../../src/archiver/repair.ts';
import { hasErasures } from '../../src/archiver/sweep.ts';
import { msOf, NO_ID } from '../../src/model/log-id.ts';
import { Interrupted } from '../../src/features/archive/redis/store/archiver-store.ts';
import { StoredKeyspace } from '../../src/redis/data/keys.ts';
import { ArchiveComparison } from '../../src/features/archive/redis/archive-comparison.ts';
import { memberOf } from '../../src/features/archive/redis/catalog.ts';
import { itemOf, numberedPartition, shortName } from '../support/numbered-partition.ts';
import { redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();

const SEGMENTS = segmentFolder(0);
const range = (first: number, last: number): number[] => Array.from({ length: last - first + 1 }, (_, i) => first + i);

async function installation() {
  const partition = await numberedPartition(redis);
  const { files, keys, context, reports } = partition;
  const names = Object.values(keys);
  const newProcess = (): Archiver => new Archiver(context, { rebuilds: true });

  /** Returns the function that restores it. */
  async function snapshot(): Promise<() => Promise<void>> {
    const dumps = await Promise.all(names.map((name) => redis.dumpBuffer(name)));
    return async () => {
      await redis.del(names);
      for (const [i, dump] of dumps.entries()) if (dump !== null) await redis.restore(names[i]!, 0, dump);
    };
  }

  /** Returns the function that puts this copy in the place of the archive. */
  function copy(): () => void {
    const copied = new Map(files.bytes);
    return () => {
      files.bytes.clear();
      for (const [name, bytes] of copied) files.bytes.set(name, bytes);
    };
  }

  /** A segment that no catalog has, as another archiver leaves it. */
  function addFile(after: number, last: number, version = 0, items = range(after + 1, last).map((n) => itemOf(n))) {
    const writer = new FileWriter();
    for (const item of items) writer.add(item);
    return storeSegment(
      files,
      writer,
      { partition: 0, after: `${after}-0`, last: `${last}-0`, expired: NO_ID },
      version,
    );
  }

  return {
    ...partition,
    snapshot,
    copy,
    addFile,
    newProcess,
    emptyRedis: () => redis.del(names),
    rebuild: () => newProcess().reconciler.allStates(),
    repair: (acceptsLoss = false) =>
      runRepair(newProcess(), context, { acceptsLoss, say: (line) => reports.push(line) }),
    indexed: async () => (await redis.hvals(keys.index)).map(msOf).toSorted((a, b) => a - b),
    segments: () => Array.fromAsync(listSegments(files, 0), shortName),
  };
}

describe('any readable file with an item is a source for it', () => {
  test.each([
    ['an erasure', [2, 3], [2, 3]],
    ['an expiry', [2, 3], [1, 2, 3]],
  ])('a copy from before %s has all other items of the segment', async (what, contents, index) => {
    const { archiver, writeSegments, erase, leaveLog, copy, repair, contentsIn, indexed } = await installation();
    await writeSegments(3);
    await leaveLog('trimmed', 3);
    const restoreCopy = copy();
    await (what === 'an erasure' ? erase(1) : leaveLog('expired', 1));
    await archiver.sweeper.sweep();
    restoreCopy();
    expect([await repair(), await contentsIn(SEGMENTS), await indexed()]).toEqual([0, [contents], index]);
  });

  test('files whose ranges leave a gap are enough if the items of the gap are erased', async () => {
    const { files, writeSegments, erase, leaveLog, addFile, repair, contentsIn } = await installation();
    const [segment] = await writeSegments(4);
    await leaveLog('trimmed', 4);
    await erase(2);
    await files.remove(segment!.name);
    await addFile(0, 1);
    await addFile(2, 4);
    expect([await repair(), await contentsIn(SEGMENTS)]).toEqual([0, [[1, 3, 4]]]);
  });

  test('a missing segment whose items are all erased is no loss', async () => {
    const { files, writeSegments, erase, leaveLog, repair, reports } = await installation();
    const [segment] = await writeSegments(1);
    await leaveLog('trimmed', 1);
    await erase(1);
    await files.remove(segment!.name);
    expect([await repair(), reports.at(-1)]).toEqual([0, 'The archive is whole.']);
  });

  test.each<[string, ArchivedItem[]]>([
    ['lacks an item', [itemOf(1)]],
    ['has another item with its id', [itemOf(1), itemOf(2, 0, 'of a former history')]],
  ])('a file for the same range that %s is not enough, and the loss is counted first', async (_, items) => {
    const { files, writeSegments, leaveLog, addFile, repair, reports, contentsIn, indexed } = await installation();
    const [segment] = await writeSegments(2);
    await leaveLog('trimmed', 2);
    await files.remove(segment!.name);
    await addFile(0, 2, 0, items);
    expect([await repair(), await indexed()]).toEqual([1, [1, 2]]);

    reports.length = 0;
    expect([await repair(true), await contentsIn(SEGMENTS), await indexed()]).toEqual([0, [[1]], [1]]);
    expect(reports.slice(1, 3)).toEqual(['No readable file has 1 item.', expect.stringContaining('lost: item 2-0-0')]);
  });

  test('no sweep deletes a journal file with some items of a lost segment', async () => {
    const { archiver, files, save, writeSegments, leaveLog, repair, contentsIn, state } = await installation();
    await save(2);
    await archiver.journal.write();
    const [segment] = await writeSegments(1);
    await leaveLog('trimmed', 3);
    await files.remove(segment!.name);
    expect([await repair(), await repair(), (await state()).sweptMs]).toEqual([1, 1, 0]);
    await repair(true);
    expect([await contentsIn(SEGMENTS), (await contentsIn(JOURNAL)).flat()]).toEqual([[[1, 2]], []]);
  });

  test('a running archiver notices an earlier version that a person has brought back', async () => {
    const { archiver, files, writeSegments, erase, leaveLog, catalog, state, contentsIn } = await installation();
    const [{ name } = { name: '' }] = await writeSegments(2);
    const former = files.bytes.get(name)!;
    await leaveLog('trimmed', 2);
    await erase(1);
    await archiver.sweeper.sweep();
    await files.remove((await catalog())[0]!.name);
    await archiver.sweeper.sweep();
    expect(archiver.damage.lost.size).toBe(1);
    await files.write(name, former);
    await archiver.damage.checkLost([await state()]);
    await archiver.sweeper.sweep();
    expect([archiver.damage.lost.size, await contentsIn(SEGMENTS)]).toEqual([0, [[2]]]);
  });

  test('a sweep reads the segment of the catalog before it deletes another file with its range', async () => {
    const { archiver, files, writeSegments, leaveLog, addFile, contentsIn } = await installation();
    const [, , third] = await writeSegments(1, 1, 1);
    await leaveLog('trimmed', 3);
    files.bytes.get(third!.name)!.fill(0);
    await addFile(2, 3);
    await archiver.sweeper.sweep();
    expect(await contentsIn(SEGMENTS)).toEqual([[1], [2], [3]]);
  });

  test('an erasure that a copy lacks is listed again, so that no snapshot brings its item back', async () => {
    const { archiver, writeSegments, erase, copy, snapshot, rebuild, repair, indexed } = await installation();
    await writeSegments(2);
    await archiver.journal.write();
    const [restoreCopy, restoreSnapshot] = [copy(), await snapshot()];
    await erase(1);
    await archiver.sweeper.sweep();
    restoreCopy();
    await repair();
    await restoreSnapshot();
    await rebuild();
    expect(await indexed()).toEqual([2]);
  });

  test('so is one that was listed after the copy, and still waits for its sweep', async () => {
    const { archiver, writeSegments, erase, copy, snapshot, rebuild, repair, indexed } = await installation();
    await writeSegments(2);
    await archiver.journal.write();
    const [restoreCopy, restoreSnapshot] = [copy(), await snapshot()];
    await erase(1);
    await archiver.journal.write();
    restoreCopy();
    await repair();
    await restoreSnapshot();
    await rebuild();
    expect(await indexed()).toEqual([2]);
  });

  test.each([[[]], [[2]]])('also if a sweep comes before the repair, after the erasures %j', async (further) => {
    const { archiver, save, erase, copy, snapshot, rebuild, repair, indexed } = await installation();
    await save(3);
    await archiver.reconciler.states();
    const [restoreCopy, restoreSnapshot] = [copy(), await snapshot()];
    await erase(1);
    await archiver.journal.write();
    restoreCopy();
    await erase(...further);
    await archiver.journal.write();
    await archiver.sweeper.sweep();
    await repair();
    await restoreSnapshot();
    await rebuild();
    expect(await indexed()).toEqual([2, 3].slice(further.length));
  });

  test.each([
    ['in a segment', 2, 0],
    ['only in the journal', 0, 2],
  ])('and if the erasure was swept before the restore, and the copy has its item %s', async (_, sealed, saved) => {
    const { archiver, save, writeSegments, erase, copy, snapshot, newProcess, rebuild, repair, indexed } =
      await installation();
    await writeSegments(sealed);
    await save(saved);
    await archiver.journal.write();
    const [restoreCopy, restoreSnapshot] = [copy(), await snapshot()];
    await erase(1);
    await archiver.sweeper.sweep();
    restoreCopy();
    await newProcess().sweeper.sweep();
    await repair();
    await restoreSnapshot();
    await rebuild();
    expect(await indexed()).toEqual([2]);
  });

  test('nor if that sweep has not looked at the segment of the item', async () => {
    const { archiver, save, writeSegments, erase, copy, snapshot, newProcess, rebuild, repair, indexed } =
      await installation();
    await writeSegments(1, 1, 1);
    await save(2);
    await archiver.journal.write();
    const [restoreCopy, restoreSnapshot] = [copy(), await snapshot()];
    await erase(3, 4);
    await archiver.sweeper.sweep();
    restoreCopy();
    await newProcess().sweeper.sweep();
    await repair();
    await restoreSnapshot();
    await rebuild();
    expect(await indexed()).toEqual([1, 2, 5]);
  });

  test('an earlier version that a catch-up takes loses its erased items again', async () => {
    const { archiver, files, save, writeSegments, erase, catalog, snapshot, addFile, repair, contentsIn } =
      await installation();
    await writeSegments(2);
    await erase(1);
    await archiver.sweeper.sweep();
    const restoreSnapshot = await snapshot();
    await save(1);
    await archiver.journal.write();
    await files.remove((await catalog())[0]!.name);
    await addFile(0, 2);
    await restoreSnapshot();
    expect([await repair(), await contentsIn(SEGMENTS)]).toEqual([0, [[2], [3]]]);
  });

  test('a rebuild takes the keys of a damaged segment that has more items than the whole one beside it', async () => {
    const { archiver, files, writeSegments, addFile, emptyRedis, rebuild, indexed, catalog } = await installation();
    const [segment] = await writeSegments(3);
    await archiver.sweeper.sweep();
    await addFile(0, 2);
    const { table } = await openSegment(files, segment!, 'parts');
    files.bytes.get(segment!.name)![table.blocks[0]!.at + 20]! ^= 1;
    await emptyRedis();
    await rebuild();
    expect([await indexed(), (await catalog()).map(shortName)]).toEqual([range(1, 3), ['0-3 v0']]);
  });

  test('so it does of two damaged segments, if the whole one ends within the second', async () => {
    const { archiver, files, writeSegments, addFile, emptyRedis, rebuild, indexed } = await installation();
    const segments = await writeSegments(3, 3);
    await archiver.sweeper.sweep();
    await addFile(0, 4);
    for (const segment of segments) {
      const { table } = await openSegment(files, segment, 'parts');
      files.bytes.get(segment.name)![table.blocks[0]!.at + 20]! ^= 1;
    }
    await emptyRedis();
    await rebuild();
    expect(await indexed()).toEqual(range(1, 6));
  });

  test('but never those of a damaged segment that has a whole version', async () => {
    const { archiver, files, writeSegments, addFile, emptyRedis, rebuild, catalog } = await installation();
    const [, ...later] = await writeSegments(3, 3, 3);
    await archiver.sweeper.sweep();
    await addFile(3, 7);
    for (const segment of [await addFile(0, 3, 1), ...later]) {
      const { table } = await openSegment(files, segment, 'parts');
      files.bytes.get(segment.name)![table.blocks[0]!.at + 20]! ^= 1;
    }
    await emptyRedis();
    await rebuild();
    expect((await catalog()).map(shortName)).toEqual(['0-3 v0', '3-6 v0', '6-9 v0']);
  });

  test('nor those of one whose items are in whole segments with other ranges', async () => {
    const { archiver, files, writeSegments, addFile, emptyRedis, rebuild, catalog } = await installation();
    await writeSegments(2, 1);
    await archiver.sweeper.sweep();
    const damaged = await addFile(0, 3, 1);
    const { table } = await openSegment(files, damaged, 'parts');
    files.bytes.get(damaged.name)![table.blocks[0]!.at + 20]! ^= 1;
    await emptyRedis();
    await rebuild();
    expect((await catalog()).map(shortName)).toEqual(['0-2 v0', '2-3 v0']);
  });

  test('a rebuild and verify use a segment that fits no chain', async () => {
    const { archiver, files, writeSegments, addFile, emptyRedis, rebuild, indexed, catalog } = await installation();
    const [first] = await writeSegments(2, 2);
    await archiver.journal.write();
    await files.remove(first!.name);
    await addFile(0, 3);
    expect((await verifyArchive(files, () => {})).problems).toEqual([]);
    await emptyRedis();
    await rebuild();
    expect([await indexed(), (await catalog()).map(shortName)]).toEqual([range(1, 4), ['0-3 v0', '3-4 v1']]);
  });
});

describe('each sweep lists all segments', () => {
  test.each([1, 3])('it deletes a late upload of version %i, which has an erased item', async (version) => {
    const { archiver, writeSegments, erase, addFile, contentsIn } = await installation();
    await writeSegments(2, 2);
    await erase(1);
    await archiver.sweeper.sweep();
    await addFile(0, 2, version);
    await archiver.sweeper.sweep();
    expect(await contentsIn(SEGMENTS)).toEqual([[2], [3, 4]]);
  });
});

async function withTwoFiles() {
  const storage = await installation();
  await storage.save(1);
  await storage.archiver.journal.write();
  await storage.writeSegments(0);
  await storage.archiver.journal.write();
  return storage;
}

describe('a sweep that deletes journal files', () => {
  test('leaves only its checkpoint, so that the next one of an idle service writes nothing', async () => {
    const { archiver, files } = await withTwoFiles();
    await archiver.sweeper.sweep();
    const left = await listOurs(files, JOURNAL);
    await archiver.sweeper.sweep();
    expect([left.length, await listOurs(files, JOURNAL)]).toEqual([1, left]);
  });

  test('hides the journal from nobody who has just listed them', async () => {
    const { archiver, files } = await withTwoFiles();
    const read = files.read.bind(files);
    files.read = async (...args) => {
      files.read = read;
      await archiver.sweeper.sweep();
      return read(...args);
    };
    expect(await readNewestParts(files)).toMatchObject([{ sealed: '1-0' }]);
  });
});

describe('a journal file that has missed a catch-up, and ends with an item that Redis has lost', () => {
  test.each([
    ['stays while nothing was ever erased', [], [], true],
    ['is deleted after an erasure', [], [1], false],
    ['is deleted if it arrives after the sweep of an erasure', [1], [], false],
  ])('%s', async (_, swept, erased, stays) => {
    const { archiver, files, save, beforeStep, emptyRedis, rebuild, erase, newProcess, contentsIn } =
      await installation();
    await save(2);
    beforeStep('journaled', () => Promise.reject(new Error('no reply')));
    await expect(archiver.journal.write()).rejects.toThrow('no reply');
    await save(1);
    const arrived = new Set(files.bytes.keys());
    await archiver.journal.write();
    const late = [...files.bytes].filter(([name]) => !arrived.has(name));
    for (const [name] of late) files.bytes.delete(name);
    await emptyRedis();
    await rebuild();
    const { sweeper } = newProcess();
    await erase(...swept);
    await sweeper.sweep();
    for (const [name, bytes] of late) files.bytes.set(name, bytes);
    await erase(...erased);
    await sweeper.sweep();
    expect((await contentsIn(JOURNAL)).flat()).toEqual(stays ? [1, 2, 3] : []);
  });
});

test('a lost segment whose items are all erased is written again when another version of it is there', async () => {
  const { archiver, files, writeSegments, leaveLog, erase, addFile, catalog } = await installation();
  await writeSegments(1);
  await leaveLog('trimmed', 1);
  await erase(1);
  await files.remove((await catalog())[0]!.name);
  await addFile(0, 1, 2, []);
  await archiver.sweeper.sweep();
  expect([archiver.damage.lost.size, files.bytes.has((await catalog())[0]!.name)]).toEqual([0, true]);
});

test('after a rebuild, a journal file stays until the segment with its items has been read whole', async () => {
  const { archiver, files, save, writeSegments, emptyRedis, rebuild, catalog, contentsIn } = await installation();
  await writeSegments(1, 1);
  await save(2);
  await archiver.journal.write();
  await archiver.sweeper.writeAllSegments();
  await archiver.journal.write();
  // A rebuild reads only the keys, as it does of a torn upload whose rival is lost.
  files.bytes.get((await catalog()).at(-1)!.name)!.fill(0, 20, 30);
  await emptyRedis();
  await rebuild();
  await archiver.sweeper.sweep();
  expect((await contentsIn(SEGMENTS)).flat()).toEqual([1, 2, 3, 4]);
});

test('a catch-up keeps a trimmed segment although a late file reaches further, if that lacks one of its items', async () => {
  const { archiver, save, writeSegments, leaveLog, addFile, snapshot, rebuild, catalog } = await installation();
  const [first] = await writeSegments(2);
  await leaveLog('trimmed', 2);
  const restore = await snapshot();
  await save(1);
  await archiver.journal.write();
  // Of a former history, in which the item 2 was erased.
  await addFile(0, 3, 0, [itemOf(1), itemOf(3)]);
  await restore();
  await rebuild();
  expect((await catalog()).map(({ name, items }) => [name, items])).toEqual([
    [first!.name, 2],
    [expect.any(String), 1],
  ]);
});

/** Restores a snapshot with the items 1 and 2, after their segment was written again without the second. */
async function restoreBeforeRepair(storage: Awaited<ReturnType<typeof installation>>): Promise<void> {
  const { archiver, save, addFile, snapshot, rebuild } = storage;
  const restore = await snapshot();
  await save(1);
  await archiver.journal.write();
  await addFile(0, 2, 1, [itemOf(1)]);
  await restore();
  await rebuild();
}

test('a catch-up takes no repaired segment that lacks an item whose erasure Redis has lost', async () => {
  const storage = await installation();
  const [first] = await storage.writeSegments(2);
  await storage.leaveLog('trimmed', 2);
  await restoreBeforeRepair(storage);
  expect((await storage.catalog())[0]?.name).toBe(first!.name);
});

test('a catch-up takes no such segment either if it has an erased item in place of the one that it lacks', async () => {
  const { archiver, save, writeSegments, leaveLog, erase, addFile, snapshot, rebuild, catalog } = await installation();
  await writeSegments(3);
  await leaveLog('trimmed', 3);
  await erase(3);
  await archiver.sweeper.sweep();
  const [[own], restore] = [await catalog(), await snapshot()];
  await save(1);
  await archiver.journal.write();
  await addFile(0, 3, 2, [itemOf(1), itemOf(3)]);
  await restore();
  await rebuild();
  expect((await catalog())[0]).toEqual(own);
});

test('an item in the log stays if a repaired segment lacks it, and Redis has lost its erasure', async () => {
  const storage = await installation();
  await storage.writeSegments(2);
  await restoreBeforeRepair(storage);
  expect((await storage.catalog()).map(({ items }) => items)).toEqual([2, 1]);
});

test('a catch-up does not finish with the catalog of another plan, whose files it has not read', async () => {
  const { archiver, context, writeSegments, addFile, emptyRedis, rebuild } = await installation();
  await writeSegments(2);
  await archiver.journal.write();
  await emptyRedis();
  const { store } = context;
  const step = store.catchUp.bind(store);
  store.catchUp = async (state, round, name, args) => {
    if (name === 'finish') {
      const members = [await addFile(0, 1), await addFile(1, 2)].map(memberOf);
      await step(state, round, 'catalog', {
        after: NO_ID,
        last: undefined,
        members,
        planEnd: '2-0',
        plan: 'other',
        additions: 0,
      });
    }
    return step(state, round, name, args);
  };
  await expect(rebuild()).rejects.toBeInstanceOf(Interrupted);
});

describe('a file that arrives after the sweep of an erasure is found by the next sweep', () => {
  test('a journal file of a time that a restore of Redis has undone, although no catch-up came between', async () => {
    const { archiver, files, save, erase, snapshot, copy, beforeStep, newProcess, contentsIn } = await installation();
    await save(1);
    beforeStep('journaled', () => Promise.reject(new Error('no reply')));
    await expect(archiver.journal.write()).rejects.toThrow('no reply');
    const [restoreSnapshot, restoreCopy] = [await snapshot(), copy()];
    await save(1);
    await archiver.journal.write();
    const late = [...files.bytes].filter(([name]) => name.startsWith(JOURNAL));
    restoreCopy();
    await restoreSnapshot();
    const { sweeper } = newProcess();
    await erase(1);
    await sweeper.sweep();
    for (const [name, bytes] of late) files.bytes.set(name, bytes);
    await sweeper.sweep();
    expect((await contentsIn(JOURNAL)).flat()).toEqual([]);
  });

  test.each<[string, [after: number, last: number, version: number], number[][]]>([
    ['the next version of a segment', [0, 2, 2], [[2]]],
    ['a segment with an item that Redis has lost', [2, 4, 0], [[2]]],
  ])('%s', async (_, file, contents) => {
    const { archiver, writeSegments, erase, addFile, contentsIn } = await installation();
    await writeSegments(2);
    await erase(1);
    await archiver.sweeper.sweep();
    await addFile(...file);
    await archiver.sweeper.sweep();
    expect(await contentsIn(SEGMENTS)).toEqual(contents);
  });

  test('and by the sweep of the erasure itself, if a repair has left it nothing to write', async () => {
    const { archiver, files, writeSegments, leaveLog, erase, addFile, catalog, contentsIn } = await installation();
    await writeSegments(2);
    await leaveLog('trimmed', 2);
    await erase(1);
    await files.remove((await catalog())[0]!.name);
    await addFile(0, 2, 2);
    await archiver.sweeper.sweep();
    expect(await contentsIn(SEGMENTS)).toEqual([[2]]);
  });

  test('a segment with other items than Redis has in its range', async () => {
    const { archiver, save, writeSegments, erase, addFile, contentsIn } = await installation();
    await writeSegments(2);
    await erase(1);
    await archiver.sweeper.sweep();
    await save(2);
    await addFile(2, 3, 0, [itemOf(3, 0, 'of a former history')]);
    await addFile(3, 9);
    await archiver.sweeper.sweep();
    expect(await contentsIn(SEGMENTS)).toEqual([[2], [3, 4]]);
  });

  test('a receipt is pending again while such a file stays beside a lost segment', async () => {
    const { archiver, files, writeSegments, erase, leaveLog, addFile, catalog, state } = await installation();
    await writeSegments(3);
    await leaveLog('trimmed', 3);
    await erase(1);
    await archiver.sweeper.sweep();
    await files.remove((await catalog())[0]!.name);
    await addFile(0, 2);
    await archiver.sweeper.sweep();
    expect((await state()).sweptMs).toBe(0);
  });

  test('it stays there also if it ends with an item that Redis has lost', async () => {
    const { archiver, files, writeSegments, erase, leaveLog, addFile, catalog } = await installation();
    await writeSegments(3);
    await leaveLog('trimmed', 3);
    await erase(1);
    await archiver.sweeper.sweep();
    await files.remove((await catalog())[0]!.name);
    const { name } = await addFile(2, 4);
    await archiver.sweeper.sweep();
    expect(files.bytes.has(name)).toBe(true);
  });

  test('a damaged segment, which can have anything', async () => {
    const { archiver, files, writeSegments, erase, addFile } = await installation();
    await writeSegments(2);
    await erase(1);
    await archiver.sweeper.sweep();
    const { name } = await addFile(0, 2, 2);
    files.bytes.get(name)!.fill(0);
    await archiver.sweeper.sweep();
    expect(files.bytes.has(name)).toBe(false);
  });

  test('a segment with only the key of a forgotten item, which the index still has', async () => {
    const { context, files, writeSegments, leaveLog, state } = await installation();
    await writeSegments(1);
    await leaveLog('expired', 1);
    const writer = new FileWriter();
    writer.addKey(itemOf(1));
    const file = await storeSegment(files, writer, { partition: 0, after: NO_ID, last: '1-0', expired: '1-0' }, 1);
    const now = { ...(await state()), forgotten: { last: '1-0', items: 1 } };
    expect(await new LateFiles(context).among([file], now, [now], new Set())).toEqual([file]);
  });

  test('a journal file of a former epoch, whose clock was ahead', async () => {
    const now = { ...(await (await installation()).state()), round: 1_000_000_000 };
    const part = { partition: 0, round: 1, currentMs: now.currentMs + 1, after: NO_ID, last: '1-0' };
    expect([isEarlier(part, now), isEarlier({ ...part, round: now.round }, now)]).toEqual([true, false]);
  });
});

describe('an upload that was prepared before an erasure', () => {
  type Installation = Awaited<ReturnType<typeof installation>>;

  /** Another archiver prepares a file with the items 1 and 2, or with their terms. */
  const UPLOADS: [folder: string, (storage: Installation) => Promise<() => Promise<unknown>>][] = [
    [JOURNAL, ({ save, rival }) => save(2).then(() => () => rival().journal.write())],
    [SEGMENTS, ({ save, rival }) => save(2).then(() => () => rival().sweeper.writeAllSegments())],
    ['filters', ({ writeSegments, rival }) => writeSegments(2).then(() => () => rival().sweeper.gather(() => true))],
    [
      `${SEGMENTS}/`,
      async ({ writeSegments, erase, rival }) => {
        await writeSegments(3);
        await erase(3);
        return () => rival().sweeper.sweep();
      },
    ],
  ];

  /** Resolves when the next upload into the folder has begun. */
  function holdUpload({ files }: Installation, folder: string) {
    const write = files.write.bind(files);
    const held = Promise.withResolvers<{ name: string; arrive(): Promise<void>; end(error?: Error): void }>();
    files.write = (name, bytes) => {
      if (!name.startsWith(folder)) return write(name, bytes);
      files.write = write;
      return new Promise((resolve, reject) => {
        held.resolve({ name, arrive: () => write(name, bytes), end: (error) => (error ? reject(error) : resolve()) });
      });
    };
    return held.promise;
  }

  /** Times have whole milliseconds. */
  async function eraseLater({ state, erase }: Installation): Promise<number> {
    const { readAtMs } = await state();
    await expect.poll(async () => (await state()).readAtMs).toBeGreaterThan(readAtMs);
    await erase(1);
    return readAtMs;
  }

  test.each(UPLOADS)('keeps the receipt pending until its file in %s is deleted', async (folder, prepare) => {
    const storage = await installation();
    const { archiver, files, state } = storage;
    const run = await prepare(storage);
    const holding = holdUpload(storage, folder);
    const running = run().catch(() => {});
    const upload = await holding;
    const erasedMs = await eraseLater(storage);
    await archiver.sweeper.sweep();
    expect([(await state()).sweptMs, hasErasures(await state())]).toEqual([0, false]);

    await upload.arrive();
    upload.end();
    await running;
    expect([(await state()).sweptMs, hasErasures(await state())]).toEqual([0, true]);
    await archiver.sweeper.sweep();
    expect([files.bytes.has(upload.name), hasErasures(await state())]).toEqual([false, false]);
    expect((await state()).sweptMs).toBeGreaterThan(erasedMs);
  });

  test('does so also after it has failed, because its request can still arrive', async () => {
    const storage = await installation();
    const { archiver, save, rival, state } = storage;
    await save(2);
    const holding = holdUpload(storage, JOURNAL);
    const running = rival().journal.write();
    (await holding).end(new Error('timed out'));
    await expect(running).rejects.toThrow('timed out');
    await eraseLater(storage);
    await archiver.sweeper.sweep();
    expect((await state()).sweptMs).toBe(0);
  });

  test('counts as over after its time, and makes the receipt pending again if it ends even later', async () => {
    const storage = await installation();
    const { archiver, context, save, state, contentsIn } = storage;
    await save(2);
    const holding = holdUpload(storage, JOURNAL);
    const limits = { ...context.limits, uploadMs: 0 };
    const running = new Archiver({ ...context, limits }, { rebuilds: false }).journal.write();
    const upload = await holding;
    const erasedMs = await eraseLater(storage);
    await archiver.sweeper.sweep();
    expect((await state()).sweptMs).toBeGreaterThan(erasedMs);

    await upload.arrive();
    upload.end();
    await running;
    expect((await state()).sweptMs).toBeLessThanOrEqual(erasedMs);
    expect(hasErasures(await state())).toBe(true);
    await archiver.sweeper.sweep();
    expect((await contentsIn(JOURNAL)).flat()).toEqual([]);
  });

  test('is never sent once the sweep is over', async () => {
    const storage = await installation();
    const { archiver, save, rival, beforeStep, contentsIn } = storage;
    await save(2);
    beforeStep('beginUpload', async () => {
      await eraseLater(storage);
      await rival().sweeper.sweep();
    });
    await expect(archiver.journal.write()).rejects.toBeInstanceOf(Interrupted);
    expect((await contentsIn(JOURNAL)).flat()).toEqual([]);
  });
});

describe('rounds never repeat', () => {
  test.each([1, 2])('a snapshot of a quiet time catches up with what was saved after rebuild %i', async (rebuilds) => {
    const { archiver, keys, save, snapshot, emptyRedis, rebuild, indexed } = await installation();
    await save(1);
    await archiver.journal.write();
    for (let left = rebuilds - 1; left > 0; left--) {
      await emptyRedis();
      await archiver.journal.write();
    }
    await redis.hincrby(keys.counts, 'round', 100_000);
    const restoreSnapshot = await snapshot();
    await emptyRedis();
    await rebuild();
    await save(1);
    await archiver.journal.write();
    await restoreSnapshot();
    await rebuild();
    expect(await indexed()).toEqual([1, 2]);
  });

  test.each([
    ['a save', [1, 2, 3]],
    ['an erasure', [2]],
  ])(
    'a snapshot with a higher round catches up with %s that followed the restore of an older one',
    async (what, index) => {
      const { archiver, files, keys, keyspace, save, erase, snapshot, rebuild, state, indexed } = await installation();
      await save(2);
      await archiver.journal.write();
      const restoreOlder = await snapshot();
      await redis.hincrby(keys.counts, 'round', 100_000);
      const restoreNewer = await snapshot();
      const { readAtMs } = await state();
      await restoreOlder();
      await expect.poll(async () => (await state()).readAtMs).toBeGreaterThan(readAtMs);
      await (what === 'a save' ? save(1) : erase(1));
      await archiver.journal.write();
      await restoreNewer();

      const comparison = new ArchiveComparison(new StoredKeyspace(keyspace.prefix), files);
      const gated = Object.assign(Object.create(redis), { inspect: (read: () => unknown) => read() });
      const objection = async () => (await comparison.compare(gated, [0])).objection;
      await comparison.lookSince(0);
      expect(await objection()).toContain('Redis is older than the archive');
      await rebuild();
      expect([await indexed(), await objection()]).toEqual([index, null]);
    },
  );

  test('a step that was prepared before a catch-up is refused after it', async () => {
    const { archiver, store, save, state, emptyRedis, rebuild } = await installation();
    await save(1);
    await archiver.journal.write();
    const former = await state();
    await emptyRedis();
    await rebuild();
    await expect(store.step(former, 'swept', { ids: [], cleared: NO_ID })).rejects.toBeInstanceOf(Interrupted);
  });

  test('also after one of release 1.3.1, which only begins an epoch', async () => {
    const { store, keys, state } = await installation();
    const former = await state();
    await redis.hset(keys.counts, 'round', 1_000_000_000);
    await expect(store.step(former, 'swept', { ids: [], cleared: NO_ID })).rejects.toBeInstanceOf(Interrupted);
  });

  test('a catch-up is refused if another archiver has sealed since its plan', async () => {
    const { archiver, context, save, writeSegments, states, catalog } = await installation();
    await save(1);
    await archiver.journal.write();
    const planned = await states();
    const sealed = await writeSegments(1);
    const late = catchUp(context, 'ours', planned, { acceptsLoss: false, isUnexpected: false });
    await expect(late).rejects.toBeInstanceOf(Interrupted);
    expect(await catalog()).toEqual(sealed);
  });

  test('once a catch-up has begun, an archiver that knows only an older journal writes no segment until its end', async () => {
    const { archiver, store, save, state, catalog } = await installation();
    await save(1);
    await archiver.journal.write();
    const before = await state();
    const emptied = { after: NO_ID, last: undefined, members: [], planEnd: NO_ID, plan: '', additions: 0 };
    await store.catchUp(before, 1_000_000_000, 'catalog', emptied);
    await expect(archiver.segmentWriter.writeAll(before)).rejects.toBeInstanceOf(Interrupted);
    expect(await catalog()).toEqual([]);
    expect(await archiver.reconciler.allStates()).toMatchObject([{ catchUps: 1, sealed: '1-0' }]);
  });
});

/** Two files have the same range, and a rebuild would choose the one that the catalog lacks. */
async function withRival() {
  const storage = await installation();
  await storage.writeSegments(2);
  await storage.archiver.journal.write();
  await storage.addFile(0, 2, 2);
  return storage;
}

describe('no catch-up takes a file that a sweep may delete', () => {
  test('also if Redis is lost just before the deletion', async () => {
    const { context, emptyRedis, rebuild, catalog, segments } = await withRival();
    const probe = async (point: string) => {
      if (point !== 'before-removal') return;
      await emptyRedis();
      await rebuild();
    };
    await new Archiver({ ...context, probe }, { rebuilds: false }).sweeper.sweep().catch(() => {});
    expect([(await catalog()).map(shortName), await segments()]).toEqual([['0-2 v0'], ['0-2 v0']]);
  });

  test('also if a later sweep spares that file, and deletes the first checkpoint', async () => {
    const { archiver, addFile, emptyRedis, rebuild, catalog } = await withRival();
    // A step could still put this version into the catalog.
    const { name } = await addFile(0, 2, 1);
    await archiver.journal.checkpoint([name]);
    await archiver.sweeper.sweep();
    await emptyRedis();
    await rebuild();
    expect((await catalog()).map(shortName)).toEqual(['0-2 v0']);
  });

  test('a sweep deletes nothing if Redis was rebuilt before its checkpoint arrived', async () => {
    const { archiver, files, emptyRedis, rebuild, catalog, segments, indexed } = await withRival();
    const { write } = files;
    files.write = async (name, bytes) => {
      files.write = write;
      await emptyRedis();
      await rebuild();
      await write(name, bytes);
    };
    await expect(archiver.sweeper.sweep()).rejects.toBeInstanceOf(Interrupted);
    expect([(await catalog()).map(shortName), await segments()]).toEqual([['0-2 v2'], ['0-2 v0', '0-2 v2']]);

    // The checkpoint condemns the file that counts. A further rebuild copies its items, if no other file has them.
    await files.remove((await Array.fromAsync(listSegments(files, 0)))[0]!.name);
    await emptyRedis();
    await rebuild();
    expect([(await catalog()).map(shortName), await indexed()]).toEqual([['0-2 v3'], [1, 2]]);
  });
});

describe('an item whose erasure was lost with Redis stays in a restored snapshot', () => {
  test.each(['before', 'after'])('if the snapshot is from %s its journal file', async (when) => {
    const { archiver, save, writeSegments, erase, snapshot, rebuild, repair, indexed, contentsIn } =
      await installation();
    await save(2);
    await archiver.reconciler.states();
    if (when === 'after') await archiver.journal.write();
    const restoreSnapshot = await snapshot();
    await save(1);
    await archiver.journal.write();
    await erase(2);
    await writeSegments(0);
    await restoreSnapshot();
    await rebuild();
    expect([await repair(), await indexed(), await contentsIn(SEGMENTS)]).toEqual([0, [1, 2, 3], [[1, 2, 3]]]);
  });
});
