// How much memory the notes of a partition get, and when nothing is written.
import { expect, test, vi } from 'vitest';
import type { Shards } from '../../../src/redis/data/shards.ts';
import { Budget, quotaFor } from '../../../src/features/history/redis/budget.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const MIB = 1_048_576;

test.each([
  ['2 % of the limit, divided', 0, 400, 4, 2, true],
  ['at most 64 MiB of a master', 0, 100_000, 64, 1, true],
  ['at most 4 MiB', 0, 100_000, 1, 4, true],
  ['its share of 32 MiB without a limit', 100_000, 0, 16, 2, true],
  ['room at 80 %', 320, 400, 4, 2, true],
  ['no new notes above that', 321, 400, 4, 2, false],
  ['its notes at 90 %', 360, 400, 4, 2, false],
  ['nothing above that', 361, 400, 4, 0, false],
])('a partition has %s', (_, used, limit, partitions, quota, mayWrite) => {
  const memory = { usedBytes: used * MIB, limitBytes: limit * MIB };
  expect(quotaFor(memory, partitions)).toEqual({ bytes: quota * MIB, mayWrite });
});

/** Of a master with two partitions. */
function budgetOf(text: string) {
  useFakeTime();
  const info = vi.fn<() => Promise<string>>(async () => text);
  const shard = { commands: { info } };
  return { info, budget: new Budget({ shardOf: () => shard, partitionsOf: () => [0, 1] } as unknown as Shards) };
}

test('the buffers of replicas do not count as used', async () => {
  const { budget } = budgetOf('used_memory:9500\r\nmem_not_counted_for_evict:2000\r\nmaxmemory:10000\r\n');
  expect(await budget.quotaIn(0)).toEqual({ bytes: 100, mayWrite: true });
});

test('a master is asked once for all partitions, but at once again after a failure', async () => {
  const { info, budget } = budgetOf('used_memory:1\r\nmaxmemory:0\r\n');
  info.mockRejectedValueOnce(new Error('Connection is closed.'));
  await expect(budget.quotaIn(0)).rejects.toThrow('Connection is closed.');
  for (const partition of [0, 1]) expect(await budget.quotaIn(partition)).toMatchObject({ mayWrite: true });
  expect(info).toHaveBeenCalledTimes(2);
});

test('a master is asked again after two seconds, so that notes stop when it fills up', async () => {
  const { info, budget } = budgetOf('used_memory:1\r\nmaxmemory:100\r\n');
  const mayWriteAfter = async (ms: number) => (vi.advanceTimersByTime(ms), (await budget.quotaIn(0)).mayWrite);
  await mayWriteAfter(60_000);
  info.mockResolvedValue('used_memory:85\r\nmaxmemory:100\r\n');
  expect([await mayWriteAfter(2_000), await mayWriteAfter(1)]).toEqual([true, false]);
});
