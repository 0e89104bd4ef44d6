// Items whose contents expired before they were sealed: their keys fill segments of a limited size, and none is left out.
import { expect, test, vi } from 'vitest';
import { NOTHING_FORGOTTEN } from '../../../src/features/archive/format/forgotten.ts';
import type { ItemKey } from '../../../src/features/archive/format/line.ts';
import type { Context } from '../../../src/archiver/context.ts';
import { copyFromRedis } from '../../../src/archiver/build-segment.ts';
import { PartitionReader } from '../../../src/features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../../../src/features/archive/redis/store/partition-state.ts';
import { MemoryFiles } from '../../support/memory-files.ts';

const COUNT = 100_002;
/** The item with this id was erased. */
const LAST = `${COUNT + 1}-0`;

test.each([
  ['a new segment ends after 100,000, and the next one has the rest', { maxBytes: 1 }, [100_000, 2]],
  ['a segment that is written again has all', {}, [COUNT]],
])('of many keys, %s', async (_name, options, sizes) => {
  using _ = vi.spyOn(PartitionReader.prototype, 'index').mockImplementation(async function* () {
    for (const first of [2, 1]) {
      const keyOf = (n: number) => ({ partition: 0, id: `${first + 2 * n}-0`, digest: '0', source: '', token: '' });
      yield Array.from({ length: COUNT / 2 }, (_key, n): ItemKey => keyOf(n));
    }
  });
  const context = { files: new MemoryFiles(), store: { keyspace: { prefix: '' } } } as unknown as Context;
  const state = {
    partition: 0,
    expired: LAST,
    left: LAST,
    forgotten: NOTHING_FORGOTTEN,
    connection: {},
  } as PartitionState;
  const found = [];
  for (let after = '0-0'; after !== LAST;) {
    const { segment } = await copyFromRedis(context, state, { after, last: LAST }, { version: 0, ...options });
    found.push(segment.items);
    after = segment.last;
  }
  expect(found).toEqual(sizes);
});
