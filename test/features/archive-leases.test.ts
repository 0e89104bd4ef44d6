// Each item is sealed once, by the jobs of one archiver and by several archivers, and a lease never keeps it from being sealed.
import { expect, test, vi } from 'vitest';
import { listOurs, listSegments, segmentFolder } from '../../src/features/archive/format/names.ts';
import { buildElsewhere } from '../../src/archiver/build-segment.ts';
import { atEnd } from '../support/ending.ts';
import { numberedPartition } from '../support/numbered-partition.ts';
import { redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();
const HOUR_MS = 3_600_000;

async function withItems(partitionLeaseMs = HOUR_MS) {
  const partition = await numberedPartition(redis, { limits: { partitionLeaseMs } });
  await partition.save(3);
  return {
    ...partition,
    segmentWriter: partition.archiver.segmentWriter,
    written: () => listOurs(partition.files, segmentFolder(0)),
  };
}

test('two jobs with the same state write one segment', async () => {
  const { segmentWriter, state, written } = await withItems();
  const same = await state();
  await Promise.all([segmentWriter.write(same), segmentWriter.write(same)]);
  expect(await written()).toHaveLength(1);
});

test('another archiver leaves a partition alone until its segment is in the catalog', async () => {
  const { segmentWriter, rival, state, beforeStep, written } = await withItems();
  const other = rival().segmentWriter;
  const seen: unknown[] = [];
  beforeStep('seal', async () => seen.push(other.isTaken(await state()), await other.write(await state())));
  await segmentWriter.write(await state());
  expect([...seen, other.isTaken(await state()), (await written()).length]).toEqual([true, null, false, 1]);
});

test.each([
  ['has made no progress', -2 * HOUR_MS],
  ['was noted by a clock that was ahead', 2 * HOUR_MS],
])('a lease that %s is taken over, and only one segment counts', async (_, shiftMs) => {
  const { segmentWriter, rival, state, keys, beforeStep, reports, catalog } = await withItems();
  beforeStep('seal', async () => {
    await redis.hincrby(keys.counts, 'claimedMs', shiftMs);
    await rival().segmentWriter.write(await state());
  });
  await segmentWriter.write(await state());
  expect([reports, (await catalog()).length]).toEqual([['journaled 0', 'in vain 3'], 1]);
});

test('a slow write of a segment renews its lease as it reads', async () => {
  const { segmentWriter, state, store, save } = await withItems(0);
  await save(10);
  const step = vi.spyOn(store, 'step');
  await segmentWriter.write(await state());
  const names = step.mock.calls.map(([, name]) => name);
  expect(names.filter((name) => name !== 'beginUpload')).toEqual(['claim', 'claim', 'claim', 'seal']);
});

test('an archiver that cannot write frees the partition, and its further attempts let no save wait for memory', async () => {
  const { segmentWriter, rival, state, files, keys } = await withItems();
  const write = vi.spyOn(files, 'write').mockRejectedValue(new Error('no disk'));
  for (const promisesMemory of [1, 0]) {
    await expect(segmentWriter.write(await state())).rejects.toThrow('no disk');
    expect(await redis.hdel(keys.counts, 'relieved')).toBe(promisesMemory);
  }
  write.mockRestore();
  expect(await rival().segmentWriter.write(await state())).toMatchObject({ items: 3 });
});

test.each(['before', 'while'])('a thread builds nothing from a Redis that loses steps %s it reads', async (when) => {
  const { store, state, keys } = await withItems();
  const ordered = await state();
  const goBack = vi.fn<() => void>(() => void redis.hset(keys.counts, 'round', 0));
  if (when === 'before') goBack();
  await expect(buildElsewhere(store, ordered, { onProgress: goBack })).rejects.toThrow('has changed: behind');
  expect(goBack).toHaveBeenCalledOnce();
});

test('a thread builds nothing if another master than the one that it has read confirms the state', async () => {
  const { store, state } = await withItems();
  const ordered = await state();
  const connection = { ...ordered.connection };
  vi.spyOn(store, 'confirm')
    .mockResolvedValueOnce({ ...ordered, connection })
    .mockImplementationOnce(async () => {
      connection.stream = {};
      return ordered;
    });
  await expect(buildElsewhere(store, ordered, {})).rejects.toThrow('the connection to Redis has changed');
});

test('three archivers that find a backlog read under 5 % of the items in vain', async () => {
  const limits = { journalMs: 20, segmentBytes: 1, partitionLeaseMs: HOUR_MS, erasureDelayMs: HOUR_MS };
  const { rival, save, state, files } = await numberedPartition(redis, { limits });
  await save(80);
  const all = [rival(), rival(), rival()];
  for (const archiver of all) archiver.start(() => {});
  const close = atEnd(() => Promise.all(all.map((archiver) => archiver.close())));
  await expect.poll(state).toMatchObject({ sealed: '80-0' });
  await close();
  const segments = await Array.fromAsync(listSegments(files, 0));
  expect(segments.reduce((sum, { items }) => sum + items, 0)).toBeLessThan(80 * 1.05);
});
