// When a segment is written, and where it ends.
import { expect, test } from 'vitest';
import { openSegment } from '../../../src/archive/file-reader.ts';
import type { FileWriter } from '../../../src/archive/file-writer.ts';
import { type Context, LIMITS } from '../../../src/archiver/context.ts';
import { ItemSize, Overtaken, Sealer } from '../../../src/archiver/seal.ts';
import type { PartitionState } from '../../../src/redis/archiver-store/partition-state.ts';
import { memoryPartition } from '../../support/memory-partition.ts';

const savedAgo = (hours: number): string => `${Date.now() - hours * 3_600_000}-0`;
const FEW = { saved: 5_001, sealedItems: 5_000, sealed: '5-0', left: '5-0', oldestUnsealed: savedAgo(0) };

function isDue(changes: Partial<PartitionState>, itemSize = new ItemSize()): boolean {
  return new Sealer({ limits: LIMITS } as Context, itemSize).isDue({ ...FEW, ...changes } as PartitionState);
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
  const itemSize = new ItemSize();
  const measure = (items: number) => itemSize.measured({ items, lineBytes: items * 1_000_000 } as FileWriter);
  measure(0);
  measure(1);
  expect(isDue({ saved: 5_020 }, itemSize)).toBe(false);
  measure(1_000);
  expect(itemSize.bytes).toBeCloseTo(1_000_000);
  expect(isDue({ saved: 5_020 }, itemSize)).toBe(true);
});

test('a segment ends when it is full, and erased items count as sealed once the last one is', async () => {
  const { archiver, state, stateNow, save, erase, reports } = await memoryPartition({ segmentBytes: 300 });
  save(6);
  erase(1);
  const sealedItems = [];
  for (let n = 0; n < 3; n++) {
    await archiver.sealer.seal(stateNow());
    sealedItems.push(state.sealedItems);
  }
  expect(reports).toEqual(['sealed 0-3 v0', 'sealed 3-5 v0', 'sealed 5-6 v0']);
  expect(sealedItems).toEqual([2, 4, 6]);
});

test('the keys of expired items get a segment of their own, and only that one says that they have expired', async () => {
  const { files, state, save, seal } = await memoryPartition();
  save(3);
  state.expired = '2-0';
  const readers = await Promise.all((await seal(0)).map((segment) => openSegment(files, segment, 'parts')));
  expect(readers.map(({ table }) => table.about)).toMatchObject([
    { last: '2-0', expired: '2-0' },
    { last: '3-0', expired: '0-0' },
  ]);
});

test('a segment that another archiver has sealed first is not reported, and ends the sealing', async () => {
  const { archiver, stateNow, steps, save, reports } = await memoryPartition();
  save(1);
  steps['seal'] = () => false;
  await expect(archiver.sealer.sealAll(stateNow())).rejects.toBeInstanceOf(Overtaken);
  expect(reports).toEqual([]);
});
