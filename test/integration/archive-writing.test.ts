// What goes into journal files and segments, and what Redis learns of them.
import { expect, test } from 'vitest';
import { openSegment } from '../../src/features/archive/format/file-reader.ts';
import { NO_ID } from '../../src/model/log-id.ts';
import { readNewestParts } from '../../src/features/archive/format/journal-file.ts';
import { ERASED, JOURNAL } from '../../src/features/archive/format/names.ts';
import { Overtaken } from '../../src/archiver/build-segment.ts';
import { PartitionReader } from '../../src/features/archive/redis/store/partition-reader.ts';
import { keysOfSubscription, subscriptionsKey } from '../../src/redis/data/keys.ts';
import { numberedPartition } from '../support/numbered-partition.ts';
import { redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();

const fail = () => Promise.reject(new Error('no response'));

test('each item is in one file, unless it is sealed before, and an idle service writes none', async () => {
  const { archiver, state, save, writeSegments, reports, contentsIn } = await numberedPartition(redis);
  await writeSegments(1);
  for (const count of [2, 0, 1, 0]) {
    await save(count);
    await archiver.journal.write();
  }
  expect(await contentsIn(JOURNAL)).toEqual([[], [2, 3], [4]]);
  expect([(await state()).journaled, reports]).toEqual(['4-0', ['journaled 2', 'journaled 1']]);
});

test('the first segment waits for a journal file, without which no rebuild could use it', async () => {
  const { archiver, files, state, save, reports } = await numberedPartition(redis, { partitions: 2 });
  for (const _ of [1, 2]) {
    await save(1);
    await archiver.segmentWriter.write(await state());
  }
  expect(reports).toEqual(['journaled 0', 'sealed 0-1 v0', 'sealed 1-2 v0']);
  expect(await readNewestParts(files)).toMatchObject([{ partition: 0 }, { partition: 1 }]);
});

type Partition = Awaited<ReturnType<typeof numberedPartition>>;

test.each<[object, (partition: Partition) => Promise<unknown>]>([
  [
    { subscriptions: { billing: {} } },
    ({ keyspace }) =>
      redis
        .multi()
        .sadd(subscriptionsKey(keyspace, 0), 'billing')
        .hset(keysOfSubscription(keyspace, 0, 'billing').state, 'done', 1)
        .exec(),
  ],
  [{ counts: { duplicates: 1 } }, ({ keys }) => redis.hincrby(keys.counts, 'duplicates', 1)],
  [{ meta: { version: '7' } }, ({ keys }) => redis.hset(keys.meta, 'version', 7)],
  [{ expired: '1-0' }, ({ keys }) => redis.hset(keys.counts, 'expired', '1-0')],
])('the change %j is written although no item is new', async (expected, change) => {
  const partition = await numberedPartition(redis);
  await partition.save(1);
  await partition.archiver.journal.write();
  await change(partition);
  await partition.archiver.journal.write();
  expect(await readNewestParts(partition.files)).toMatchObject([expected]);
});

test('the reports of push workers about a handler cause no file', async () => {
  const { archiver, keyspace, save, contentsIn } = await numberedPartition(redis);
  const { state } = keysOfSubscription(keyspace, 0, 'billing');
  await redis.multi().sadd(subscriptionsKey(keyspace, 0), 'billing').hset(state, 'pos', NO_ID).exec();
  await save(1);
  await archiver.journal.write();
  for (const report of ['1000 ', '2000 ', '3000 connection refused']) {
    await redis.hset(state, 'receiver', report);
    await archiver.journal.write();
  }
  expect(await contentsIn(JOURNAL)).toEqual([[1]]);
  await redis.hset(state, 'pos', '1-0');
  await archiver.journal.write();
  expect(await contentsIn(JOURNAL)).toEqual([[1], []]);
});

test('items count as journaled only when their file is stored and Redis has confirmed it', async () => {
  const { archiver, files, state, save, failStep, reports } = await numberedPartition(redis);
  await save(1);
  const { write } = files;
  files.write = fail;
  await expect(archiver.journal.write()).rejects.toThrow('no response');
  expect((await state()).journaled).toBe(NO_ID);
  files.write = write;
  failStep('journaled');
  await expect(archiver.journal.write()).rejects.toThrow('no replica');
  expect(reports).toEqual([]);
});

test('no item is written before the erasures are listed, in the archive and then in Redis', async () => {
  const { archiver, files, state, save, erase, failStep, contentsIn } = await numberedPartition(redis);
  await save(2);
  await erase(1);
  const { write } = files;
  files.write = (name, bytes) => (name.startsWith(ERASED) ? fail() : write(name, bytes));
  await expect(archiver.journal.write()).rejects.toThrow('no response');
  expect((await state()).unlistedErasures).toEqual(['1-0']);
  files.write = write;
  failStep('listed');
  await expect(archiver.journal.write()).rejects.toThrow('no replica');
  expect([await contentsIn(ERASED), await contentsIn(JOURNAL)]).toEqual([[[1]], []]);
});

test.each(['journal', 'segment'])('the size of items is learnt from a %s', async (kind) => {
  const { archiver, state, save, writeSegments } = await numberedPartition(redis);
  await save(100);
  await (kind === 'journal' ? archiver.journal.write() : writeSegments(0));
  const one = { ...(await state()), saved: 101, sealedItems: 100, oldestUnsealed: '101-0' };
  // An item has about 200 bytes here, and a typical webhook 8,192.
  expect(archiver.segmentWriter.unsealedBytes(one)).toBeLessThan(300);
});

test('a file describes a partition that is away, and does not claim to have its items', async () => {
  const { archiver, files, save } = await numberedPartition(redis);
  await save(2);
  await archiver.journal.write();
  const [written] = await readNewestParts(files);
  archiver.reconciler.remember([{ ...written!, partition: 1 }]);
  await save(1);
  await archiver.journal.write();
  expect(await readNewestParts(files)).toMatchObject([
    { partition: 0, after: '2-0', last: '3-0' },
    { partition: 1, after: '2-0', last: '2-0' },
  ]);
});

test('a segment ends when it is full, and erased items count as sealed once the last one is', async () => {
  const { archiver, state, save, erase, reports } = await numberedPartition(redis, { limits: { segmentBytes: 300 } });
  // Redis is read eight entries at a time.
  await save(20);
  await erase(1);
  const sealedItems = [];
  for (let n = 0; n < 3; n++) {
    await archiver.segmentWriter.write(await state());
    sealedItems.push((await state()).sealedItems);
  }
  expect(reports).toEqual(['journaled 0', 'sealed 0-9 v0', 'sealed 9-17 v0', 'sealed 17-20 v0']);
  expect(sealedItems).toEqual([8, 16, 20]);
});

test('the keys of expired items get a segment of their own, and only that one says that they have expired', async () => {
  const { files, save, writeSegments, leaveLog } = await numberedPartition(redis);
  await save(3);
  await leaveLog('expired', 2);
  const readers = await Promise.all((await writeSegments(0)).map((segment) => openSegment(files, segment, 'parts')));
  expect(readers.map(({ table }) => table.about)).toMatchObject([
    { last: '2-0', expired: '2-0' },
    { last: '3-0', expired: '0-0' },
  ]);
});

test('a segment that another archiver has written first counts as in vain, and ends the writing', async () => {
  const { archiver, rival, state, save, beforeStep, reports } = await numberedPartition(redis);
  await save(1);
  beforeStep('seal', async () => rival().segmentWriter.writeAll(await state()));
  await expect(archiver.segmentWriter.writeAll(await state())).rejects.toBeInstanceOf(Overtaken);
  expect(reports).toEqual(['journaled 0', 'in vain 1']);
});

test('a large journal file ends early if the archiver must give way, and the next one has the rest', async () => {
  const { archiver, state, save } = await numberedPartition(redis);
  await save(20, 256 * 1024);
  expect(await archiver.journal.write(undefined, async () => true)).toMatchObject({ isComplete: false });
  expect(await state()).toMatchObject({ journaled: '8-0' });
  expect(await archiver.journal.write(undefined, async () => false)).toMatchObject({ isComplete: true });
  expect(await state()).toMatchObject({ journaled: '20-0' });
});

test('large items after small ones are unpacked a few at a time, and none is left out', async () => {
  const { keyspace, state, save } = await numberedPartition(redis);
  await save(8);
  await save(5, 1024 * 1024);
  const reads = new PartitionReader(keyspace, await state()).items({ after: NO_ID, last: '13-0' });
  expect(await Array.fromAsync(reads, ({ items }) => items.length)).toEqual([8, 4, 1]);
});
