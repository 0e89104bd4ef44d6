// A segment takes seconds to write on a slow CPU. If the event loop stood still meanwhile, the connection to Redis would
// time out, and the new segment could not be entered into the catalog.
import { rmSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { FilterWriter } from '../../src/features/archive/format/search-filter.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { newArchiveStorage, openArchiver, openStoreAt, pathsIn, webhooks } from '../support/archive.ts';
import { saved } from '../support/open-store.ts';

const ITEMS = 200;

/** One segment with several blocks. Its items are also in the journal, and have left Redis. */
async function archived() {
  const { files, keyspace } = newArchiveStorage();
  const storage = { files, keyspace: { ...keyspace, partitions: 1 } };
  const store = await openStoreAt(storage);
  const { journal, trimAll, sweep } = await openArchiver(storage, { limits: { segmentBytes: Infinity } });
  const positions = await saved(store, ...webhooks(0, ITEMS));
  await journal();
  await trimAll();
  return { files, store, positions, sweep };
}

/** How many blocks `work` has written in each turn of the event loop in which it wrote any. */
async function blocksPerTurn(work: () => Promise<void>): Promise<number[]> {
  using closeBlock = vi.spyOn(FilterWriter.prototype, 'closeBlock');
  const blocks: number[] = [];
  let next = setImmediate(function count() {
    if (closeBlock.mock.calls.length > 0) blocks.push(closeBlock.mock.calls.length);
    closeBlock.mockClear();
    next = setImmediate(count);
  });
  await work().finally(() => clearImmediate(next));
  return blocks;
}

function expectOneBlockPerTurn(blocks: number[]): void {
  expect(new Set(blocks)).toEqual(new Set([1]));
  expect(blocks.length).toBeGreaterThan(3);
}

test('the event loop turns after each block of a segment that is written again without an erased item', async () => {
  const { files, store, positions, sweep } = await archived();
  await store.erasure.erase(positions[0]!);

  expectOneBlockPerTurn(await blocksPerTurn(sweep));
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: ITEMS - 1 });
});

test('the event loop turns after each block of a lost segment that is written again from the journal', async () => {
  const { files, sweep } = await archived();
  rmSync(pathsIn(files, 'items')[0]!);

  expectOneBlockPerTurn(await blocksPerTurn(sweep));
  expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: ITEMS });
});
