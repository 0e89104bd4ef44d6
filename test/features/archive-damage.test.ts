// A lost file needs a person only if it has the last copy of a content.
import { appendFileSync, existsSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FileError } from '../../src/lib/object-store/errors.ts';
import { listSegments, segmentFolder } from '../../src/features/archive/format/names.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { Interrupted } from '../../src/features/archive/redis/store/archiver-store.ts';
import { countsKey } from '../../src/redis/data/keys.ts';
import { event } from '../../stack/events.ts';
import {
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
  patiently,
  textOfFiles,
  webhook,
} from '../support/archive.ts';
import { numberedPartition, shortName } from '../support/numbered-partition.ts';
import { redisAtMaster, saved } from '../support/open-store.ts';

const redis = await redisAtMaster();

/** One partition, with a segment for each of these numbers of items. */
async function sealed(...counts: number[]) {
  const { files, keyspace: given } = newArchiveStorage();
  const storage = { files, keyspace: { ...given, partitions: 1 } };
  const store = await openStoreAt(storage);
  const jobs = await openArchiver(storage);
  const ids: string[] = [];
  for (const count of counts) {
    for (let n = 0; n < count; n++) {
      const [position] = await saved(store, webhook(ids.length));
      ids.push(`${position?.ms}-${position?.seq}`);
    }
    await jobs.writeAllSegments();
  }
  /** As the instances do for contents that have left Redis. */
  const expireUpTo = (n: number) => redis.hset(countsKey(storage.keyspace, 0), 'expired', ids[n]!);
  return { ...jobs, files, store, expireUpTo };
}

test('a sweep writes a missing segment again, also if it is not among those that it reads', async () => {
  const { files, sweep } = await sealed(1, 1, 1, 1, 1);
  const path = pathsIn(files, 'items').at(-1)!;
  rmSync(path);
  await sweep();

  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 5 });
});

test('a damaged segment whose contents have all expired is replaced by its keys', async () => {
  const { archiver, files, trimAll, sweep, expireUpTo } = await sealed(2);
  await trimAll();
  await expireUpTo(1);
  const [path = ''] = pathsIn(files, 'items');
  appendFileSync(path, 'x');
  await sweep();

  expect([archiver.problems, existsSync(path), await textOfFiles(files)]).toEqual([[], false, '']);
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 2 });
});

test('a segment that is given up keeps no expired content, and does not count it as lost', async () => {
  // On a busy machine, Redis can replace the segment but confirm it too late. All begins again then.
  const { lost, files, store } = await patiently(async () => {
    const { archiver, states, trimAll, expireUpTo, ...rest } = await sealed(3);
    await trimAll();
    await expireUpTo(0);
    const [segment] = await Array.fromAsync(listSegments(rest.files, 0));
    const [path = ''] = pathsIn(rest.files, 'items');
    appendFileSync(path, 'x');
    const [state] = await states();
    const count = await archiver.damage.giveUp(state!, segment!);
    rmSync(path);
    return { ...rest, lost: count };
  });

  const text = await textOfFiles(files);
  expect([lost, ...[0, 1, 2].map((n) => text.includes(event(n).key))]).toEqual([0, false, true, true]);
  expect(await listAll(store)).toHaveLength(2);
});

/** Three segments of two items, whose files are gone. Redis has the contents after `trimmed`. */
async function withoutFiles(trimmed: number) {
  const partition = await numberedPartition(redis);
  const { archiver, files, state } = partition;
  const segments = await partition.writeSegments(2, 2, 2);
  const backup = new Map(files.bytes);
  for (const { name } of segments) await files.remove(name);
  await partition.leaveLog('trimmed', trimmed);
  const { damage } = archiver;
  return {
    ...partition,
    damage,
    segments,
    check: async (n: number) => damage.check(await state(), segments[n]!),
    bringBack: (n: number) => files.write(segments[n]!.name, backup.get(segments[n]!.name)!),
    lost: () => [...damage.lost.values()].map(shortName),
  };
}

test('a segment whose items are in Redis is written again, and any other one is reported once', async () => {
  const { check, lost, reports, contentsIn } = await withoutFiles(2);
  expect([await check(0), await check(0), await check(1)]).toEqual([false, false, false]);
  expect(reports).toEqual([expect.stringMatching(/^warn: .* is damaged or missing/), 'damage 2-4 v1']);
  expect([lost(), await contentsIn(segmentFolder(0))]).toEqual([['0-2 v0'], [[3, 4]]]);
});

test('a segment that another archiver has replaced meanwhile is not reported as written', async () => {
  const { check, rival, state, segments, beforeStep, reports } = await withoutFiles(0);
  beforeStep('replace', async () => rival().damage.check(await state(), segments[0]!));
  await expect(check(0)).rejects.toBeInstanceOf(Interrupted);
  expect(reports).toEqual([]);
});

test('a store that does not respond has lost nothing', async () => {
  const { files, check, lost } = await withoutFiles(6);
  files.read = () => Promise.reject(new FileError('unavailable', 'no response'));
  await expect(check(0)).rejects.toThrow('no response');
  expect(lost()).toEqual([]);
});

test('lost segments are looked for up to the first that is still lost, and only in an available partition', async () => {
  const { damage, files, state, check, bringBack, lost } = await withoutFiles(6);
  for (const n of [0, 1, 2]) await check(n);
  await bringBack(0);
  await damage.checkLost([{ ...(await state()), partition: 1 }]);
  expect(lost()).toHaveLength(3);
  const read = vi.spyOn(files, 'read');
  await damage.checkLost([await state()]);
  const segmentsRead = read.mock.calls.filter(([name]) => name.startsWith('items/'));
  expect([lost(), segmentsRead.length]).toEqual([['2-4 v0', '4-6 v0'], 2]);
});

test('a lost segment is no longer a problem when its contents have expired', async () => {
  const { damage, state, leaveLog, check, lost } = await withoutFiles(6);
  for (const n of [0, 1, 2]) await check(n);
  await leaveLog('expired', 4);
  await damage.checkLost([await state()]);
  expect(lost()).toEqual(['4-6 v0']);
});

test('a missing segment that is given up loses only the contents that have left Redis and have not expired', async () => {
  const { archiver, files, state, writeSegments, leaveLog, contentsIn } = await numberedPartition(redis);
  const [segment] = await writeSegments(5);
  await files.remove(segment!.name);
  await leaveLog('expired', 1);
  await leaveLog('trimmed', 3);
  expect(await archiver.damage.giveUp(await state(), segment!)).toBe(2);
  expect(await contentsIn(segmentFolder(0))).toEqual([[4, 5]]);
});

test('the samples go through all segments, and begin again only after a day', async () => {
  const { archiver, files, state, writeSegments } = await numberedPartition(redis);
  await writeSegments(1, 1, 1);
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const read = vi.spyOn(files, 'read');
  const counts = [];
  for (const hours of [0, 1, 1, 21, 1]) {
    vi.advanceTimersByTime(hours * 3_600_000);
    await archiver.damage.checkSome(await state());
    counts.push(read.mock.calls.length);
  }
  expect(counts).toEqual([2, 3, 3, 3, 5]);
});
