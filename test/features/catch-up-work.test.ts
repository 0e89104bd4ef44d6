// Saves wait during a catch-up, so what it reads of the index must follow the erasures that Redis lacks, not the items.
import { expect, test, vi } from 'vitest';
import { storeErased } from '../../src/features/archive/format/erased-file.ts';
import { ERASED, listOurs } from '../../src/features/archive/format/names.ts';
import { catchUp } from '../../src/archiver/catch-up.ts';
import { msOf } from '../../src/model/log-id.ts';
import { PartitionReader } from '../../src/features/archive/redis/store/partition-reader.ts';
import { numberedPartition } from '../support/numbered-partition.ts';
import { redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();

/** Segments of five items have left the log, and three more items are in it. Item 1 is erased and swept. */
async function withSnapshot(segments = 2) {
  const partition = await numberedPartition(redis);
  const { keys, files, archiver, context, states, writeSegments, save, erase, leaveLog } = partition;
  await writeSegments(...Array.from({ length: segments }, () => 5));
  await leaveLog('trimmed', 5 * segments);
  await erase(1);
  await archiver.sweeper.sweep();
  await save(3);
  await archiver.journal.write();

  /** Returns the function that takes Redis back to now. */
  async function snapshot() {
    const names = [keys.log, keys.index, keys.counts, keys.catalog, keys.erased, keys.sweep];
    const dumps = await Promise.all(names.map((name) => redis.dumpBuffer(name)));
    return async (): Promise<void> => {
      await redis.del(names);
      for (const [i, dump] of dumps.entries()) if (dump !== null) await redis.restore(names[i]!, 0, dump);
    };
  }

  /** How often it has read the whole index, how many old segments it has opened, and which items are gone. */
  async function run() {
    const old = (await partition.catalog()).map(({ name }) => name);
    using walks = vi.spyOn(PartitionReader.prototype, 'index');
    using reads = vi.spyOn(files, 'read');
    await catchUp(context, 'ours', await states(), { acceptsLoss: false, isUnexpected: true });
    const indexed = new Set((await redis.hvals(keys.index)).map(msOf));
    return {
      walks: walks.mock.calls.length,
      opened: old.filter((name) => reads.mock.calls.some(([read]) => read === name)).length,
      gone: Array.from({ length: 5 * segments + 3 }, (_, n) => n + 1).filter((n) => !indexed.has(n)),
    };
  }
  return { ...partition, snapshot, restore: await snapshot(), run };
}

test.each([3, 30])('of %i segments, an erasure that Redis knows costs none, and not the index', async (segments) => {
  const { save, archiver, restore, run, reports } = await withSnapshot(segments);
  await save(2);
  await archiver.journal.write();
  await restore();
  expect([await run(), reports.at(-1)]).toEqual([{ walks: 0, opened: 0, gone: [1] }, 'caught up 2']);
});

test.each([3, 30])('of %i segments, later erasures cost only those that have their items', async (segments) => {
  const { erase, archiver, restore, run } = await withSnapshot(segments);
  const erased = [6, 10, 11, 5 * segments + 2];
  await erase(...erased);
  await archiver.journal.write();
  await restore();
  expect(await run()).toEqual({ walks: 0, opened: 2, gone: [1, ...erased] });
});

test('the index has the digest of an item whose segment was swept since', async () => {
  const { erase, archiver, restore, run } = await withSnapshot();
  await erase(7);
  await archiver.sweeper.sweep();
  await restore();
  expect(await run()).toMatchObject({ walks: 1, gone: [1, 7] });
});

test('of several segments that were swept since, only the one whose erasure is in no list stays', async () => {
  const { files, erase, archiver, restore, run, catalog } = await withSnapshot(6);
  const before = await catalog();
  await erase(7, 15, 21, 30);
  await archiver.sweeper.sweep();
  await restore();
  for (const { name } of await listOurs(files, ERASED)) await files.remove(name);
  await storeErased(files, ['1-0-0', '7-0-0', '15-0-0', '30-0-0']);
  expect(await run()).toMatchObject({ walks: 1, gone: [1, 7, 15, 30] });
  expect((await catalog()).slice(0, 6).map(({ name }, i) => name === before[i]?.name)).toEqual([
    true,
    false,
    false,
    true,
    true,
    false,
  ]);
});

test('segments whose contents have expired since do not cost the index', async () => {
  const { keys, archiver, restore, run } = await withSnapshot();
  await redis.hset(keys.counts, 'expired', '10-0');
  await archiver.sweeper.sweep();
  await restore();
  expect(await run()).toMatchObject({ walks: 0, gone: [1] });
});

test.each([
  ['a round and a time that an archiver with an older journal has raised', { round: 1e6, currentMs: 1e15 }],
  ['the round and the erasures of a former history', { round: 1e6, deleted: 9, noted: 9, currentMs: 1 }],
])('an erasure reaches a Redis with %s', async (_, counts) => {
  const { keys, erase, archiver, restore, run } = await withSnapshot();
  await erase(7);
  await archiver.journal.write();
  await restore();
  await redis.hset(keys.counts, counts);
  expect((await run()).gone).toEqual([1, 7]);
});

test('lists of earlier releases have no date, so each of their ids is looked up', async () => {
  const { files, run } = await withSnapshot(3);
  for (const { name } of await listOurs(files, ERASED)) await files.remove(name);
  await storeErased(files, ['1-0-0', '7-0-0', '17-0-0']);
  expect(await run()).toEqual({ walks: 0, opened: 2, gone: [1, 7, 17] });
});

test('with more erasures than are worth looking up, the index is read, and none is missed', async () => {
  const { files, run } = await withSnapshot();
  await storeErased(files, [...Array.from({ length: 10_000 }, (_, n) => `2-${n + 1}-0`), '7-0-0', '12-0-0']);
  expect(await run()).toEqual({ walks: 1, opened: 0, gone: [1, 7, 12] });
});

test.each([
  ['have left it', '5-0', 0],
  ['are still in it', '0-0', 1],
])('if forgotten items %s, the index is read for them only then', async (_, unindexed, walks) => {
  const { keys, run } = await withSnapshot();
  await redis.hset(keys.counts, { forgotten: '5-0', forgottenItems: 4, unindexed });
  const { gone, ...work } = await run();
  expect([work.walks, gone.includes(5)]).toEqual([walks, walks === 1]);
});
