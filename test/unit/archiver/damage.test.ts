// What an archiver does about a segment that it cannot read.
import { expect, test, vi } from 'vitest';
import { ArchiveError } from '../../../src/archive/errors.ts';
import { segmentFolder } from '../../../src/archive/names.ts';
import { Interrupted } from '../../../src/redis/archiver-store/archiver-store.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { memoryPartition, shortName } from '../../support/memory-partition.ts';

/** Three segments of two items, whose files are gone. Redis has the contents after `trimmed`. */
async function withoutFiles(trimmed: string) {
  const partition = await memoryPartition();
  const { archiver, files, state, stateNow } = partition;
  const segments = await partition.seal(2, 2, 2);
  const backup = new Map(files.bytes);
  for (const { name } of segments) await files.remove(name);
  state.trimmed = trimmed;
  const { damage } = archiver;
  return {
    ...partition,
    damage,
    segments,
    check: (n: number) => damage.check(stateNow(), segments[n]!),
    bringBack: (n: number) => files.write(segments[n]!.name, backup.get(segments[n]!.name)!),
    lost: () => [...damage.lost.values()].map(shortName),
  };
}

test('a segment whose items are in Redis is written again, and any other one is reported once', async () => {
  const { check, lost, reports, contentsIn } = await withoutFiles('2-0');
  expect([await check(0), await check(0), await check(1)]).toEqual([false, false, false]);
  expect(reports).toEqual([expect.stringMatching(/^warn: .* is damaged or missing/), 'damage 2-4 v1']);
  expect([lost(), await contentsIn(segmentFolder(0))]).toEqual([['0-2 v0'], [[3, 4]]]);
});

test('a segment that another archiver has replaced meanwhile is not reported as written', async () => {
  const { check, steps, reports } = await withoutFiles('0-0');
  steps['replace'] = () => false;
  await expect(check(0)).rejects.toBeInstanceOf(Interrupted);
  expect(reports).toEqual([]);
});

test('a store that does not respond has lost nothing', async () => {
  const { files, check, lost } = await withoutFiles('6-0');
  files.read = () => Promise.reject(new ArchiveError('unavailable', 'no response'));
  await expect(check(0)).rejects.toThrow('no response');
  expect(lost()).toEqual([]);
});

test('lost segments are looked for up to the first that is still lost, and only in an available partition', async () => {
  const { damage, files, state, stateNow, check, bringBack, lost } = await withoutFiles('6-0');
  for (const n of [0, 1, 2]) await check(n);
  await bringBack(0);
  await damage.checkLost([{ ...state, partition: 1 }]);
  expect(lost()).toHaveLength(3);
  const read = vi.spyOn(files, 'read');
  await damage.checkLost([stateNow()]);
  expect([lost(), read.mock.calls.length]).toEqual([['2-4 v0', '4-6 v0'], 2]);
});

test('a lost segment is no longer a problem when its contents have expired', async () => {
  const { damage, state, stateNow, check, lost } = await withoutFiles('6-0');
  for (const n of [0, 1, 2]) await check(n);
  state.expired = '4-0';
  await damage.checkLost([stateNow()]);
  expect(lost()).toEqual(['4-6 v0']);
});

test('a missing segment that is given up loses only the contents that have left Redis and have not expired', async () => {
  const { archiver, files, state, stateNow, seal, contentsIn } = await memoryPartition();
  const [segment] = await seal(5);
  await files.remove(segment!.name);
  Object.assign(state, { expired: '1-0', trimmed: '3-0' });
  expect(await archiver.damage.giveUp(stateNow(), segment!)).toBe(2);
  expect(await contentsIn(segmentFolder(0))).toEqual([[4, 5]]);
});

test('the samples go through all segments, and begin again only after a day', async () => {
  const { archiver, files, seal, stateNow } = await memoryPartition();
  await seal(1, 1, 1);
  useFakeTime();
  const read = vi.spyOn(files, 'read');
  const counts = [];
  for (const hours of [0, 1, 1, 21, 1]) {
    vi.advanceTimersByTime(hours * 3_600_000);
    await archiver.damage.checkSome(stateNow());
    counts.push(read.mock.calls.length);
  }
  expect(counts).toEqual([2, 3, 3, 3, 5]);
});
