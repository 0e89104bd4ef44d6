// When a segment is due.
import { expect, test, vi } from 'vitest';
import { LIMITS } from '../../../src/archiver/context.ts';
import { Estimates } from '../../../src/archiver/estimates.ts';
import { type SegmentWriterContext, SegmentWriter } from '../../../src/archiver/segment-writer.ts';
import type { SegmentThreads } from '../../../src/archiver/segment-threads.ts';
import { ThreadDemand } from '../../../src/archiver/thread-demand.ts';
import type { PartitionState } from '../../../src/features/archive/redis/store/partition-state.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const savedAgo = (hours: number): string => `${Date.now() - hours * 3_600_000}-0`;
const FEW = { saved: 5_001, sealedItems: 5_000, sealed: '5-0', left: '5-0', oldestUnsealed: savedAgo(0) };

function isDue(changes: Partial<PartitionState>, estimates = new Estimates()): boolean {
  return new SegmentWriter({ limits: LIMITS } as SegmentWriterContext, estimates).isDue({
    ...FEW,
    ...changes,
  } as PartitionState);
}

test.each([
  ['one new item', {}, false],
  ['almost 16 MB of typical webhooks', { saved: 7_047 }, false],
  ['16 MB of them', { saved: 7_048 }, true],
  ['an item of 11 hours', { oldestUnsealed: savedAgo(11) }, false],
  ['an item of 12 hours', { oldestUnsealed: savedAgo(12) }, true],
  ['only erased items', { saved: 9_000, oldestUnsealed: null }, false],
  ['items that have expired before they were sealed', { left: '6-0', oldestUnsealed: null }, true],
])('a partition with %s', (_, changes, expected) => {
  expect(isDue(changes)).toBe(expected);
});

test('the size of items follows many that were measured, but not a single one or an empty file', () => {
  const estimates = new Estimates();
  const measure = (items: number) => estimates.measured({ items, lineBytes: items * 1_000_000, buildMs: 1 });
  measure(0);
  measure(1);
  expect(isDue({ saved: 5_020 }, estimates)).toBe(false);
  measure(1_000);
  expect(estimates.itemBytes).toBeCloseTo(1_000_000);
  expect(isDue({ saved: 5_020 }, estimates)).toBe(true);
});

const withItems = (saved: number, sealedItems = 0) => ({ ...FEW, partition: 0, saved, sealedItems }) as PartitionState;

test('a partition is due when it gets 4 MB between two journal files, but not when it gets them slowly', () => {
  const segmentWriter = new SegmentWriter({ limits: LIMITS } as SegmentWriterContext, new Estimates());
  const isDueInTurn = [500, 1_000, 1_511, 2_023].map((saved) => {
    const result = segmentWriter.isDue(withItems(saved));
    if (!result) segmentWriter.journaled([withItems(saved)]);
    return result;
  });
  expect(isDueInTurn).toEqual([false, false, false, true]);
  expect([2_534, 2_535].map((saved) => segmentWriter.isDue(withItems(saved, 2_023)))).toEqual([false, true]);
});

test.each([
  ['a fast core', 20_000, true, 512],
  ['a core that writes 2 MB a second', 2_000, true, 102],
  ['a core that has nearly stood still', 1, true, 64],
  ['a slow core without threads', 2_000, false, 512],
])(
  'the new items from which a partition is sealed instead of journaled, with %s',
  (_, bytesPerMs, isEnabled, items) => {
    const estimates = new Estimates();
    estimates.measured({ items: 100, lineBytes: 819_200, buildMs: 819_200 / bytesPerMs });
    estimates.measured({ items: 1, lineBytes: 8_192, buildMs: 1_000 });
    const context = { limits: LIMITS, store: { keyspace: { partitions: 12 } } } as SegmentWriterContext;
    const segmentWriter = new SegmentWriter(context, estimates, { isEnabled } as SegmentThreads);
    segmentWriter.journaled([withItems(0)]);
    expect([items - 1, items].map((saved) => segmentWriter.isDue(withItems(saved)))).toEqual([false, true]);
  },
);

test('while a master lacks memory, its partitions are due although they no longer grow', () => {
  useFakeTime();
  const segmentWriter = new SegmentWriter({ limits: LIMITS } as SegmentWriterContext, new Estimates());
  const isDueAt = (shard: string, items: number): boolean => segmentWriter.isDue({ ...withItems(items), shard });
  segmentWriter.hurry('a', 10 * 8_192);
  expect([isDueAt('a', 10), isDueAt('a', 9), isDueAt('b', 10)]).toEqual([true, false, false]);
  vi.advanceTimersByTime(LIMITS.journalMs);
  expect(isDueAt('a', 10)).toBe(false);
});

/** Returns the second at which a thread was first asked for. A round writes segments of these partitions, and one begins every ten seconds. */
async function firstThreadAt({
  items = [9_000, 9_000],
  writeMs = 5_000,
  idleCores = 1,
  waitsForFiles = false,
  hasOwnCores = false,
}) {
  useFakeTime();
  const startMs = performance.now();
  let second: number | null = null;
  const grow = () => (second ??= Math.round((performance.now() - startMs) / 1_000));
  const demand = new ThreadDemand(LIMITS.journalMs, () => idleCores * performance.now());
  demand.waitsForFiles = waitsForFiles;
  const threads = { grow, hasOwnCores, isEnabled: true } as unknown as SegmentThreads;
  const segmentWriter = new SegmentWriter(
    { limits: LIMITS, store: { keyspace: { partitions: 12 } } } as SegmentWriterContext,
    new Estimates(),
    threads,
    demand,
  );
  const isWanted = () => new Promise<boolean>((resolve) => setTimeout(resolve, writeMs, false));
  for (let round = 0; round < 6; round++) {
    for (const [partition, saved] of items.entries())
      void segmentWriter.write({ ...withItems(saved), partition }, { isWanted });
    await vi.advanceTimersByTimeAsync(LIMITS.journalMs);
  }
  return second;
}

test.each([
  ['a backlog that lasts', {}, true],
  ['the same where the system reports no idle time', { idleCores: NaN }, true],
  ['the same without a free core', { idleCores: 0.3 }, false],
  ['the same without a free core, but with a slow disk', { idleCores: 0, waitsForFiles: true }, true],
  ['the same without a free core, but with SEAL_THREADS', { idleCores: 0, hasOwnCores: true }, true],
  ['seals that take 60 % of the time', { writeMs: 3_000 }, false],
  ['a backlog in one partition', { items: [9_000], writeMs: 10_000 }, false],
  ['two partitions that have just become full', { items: [2_050, 2_050] }, false],
])('whether a thread starts after one interval of the journal, with %s', async (_, changes, starts) => {
  const second = await firstThreadAt(changes);
  expect(second).toBeOneOf(starts ? [11, 12] : [null]);
});
