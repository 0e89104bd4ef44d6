// Responses for existing items are always counted, also when their notes are left out.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Shards } from '../../../../src/redis/data/shards.ts';
import { RedisAnswerCounter } from '../../../../src/features/items/redis/save/answer-counter.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { identityOfContent } from '../../../support/new-item.ts';

beforeEach(useFakeTime);

function counterWith() {
  const writes: { duplicates: unknown; notes: string[] }[] = [];
  const commands = {
    async eval(...args: unknown[]) {
      writes.push({ duplicates: args[4], notes: String(args.at(-1)).split('\n').filter(Boolean) });
      return 1;
    },
  };
  const keyspace = { prefix: '', partitions: 1, buckets: 1 };
  const counter = new RedisAnswerCounter({ keyspace, shardOf: () => ({ commands }) } as unknown as Shards);
  onTestFinished(() => counter.close());
  const repeat = (ms: number): void =>
    counter.add(identityOfContent(`${ms}`), 'duplicates', { id: `${ms}-0-0`, contentDiffers: false });
  return { counter, commands, writes, repeat };
}

test('under a flood of duplicates, all are counted, and a hundred items are noted with all their repeats', async () => {
  const { writes, repeat } = counterWith();
  for (let n = 0; n < 300; n++) repeat(n % 150);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(writes).toEqual([{ duplicates: 300, notes: Array.from({ length: 100 }, (_, n) => `${n}-0 2 0`) }]);
});

test('while a flood lasts, few equal repeats are noted, but those that differ are, and all again after it', async () => {
  const { counter, writes, repeat } = counterWith();
  const send = (count: number): void => void Array.from({ length: count }, (_, n) => repeat(n));
  send(150);
  await vi.advanceTimersByTimeAsync(300);
  send(150);
  counter.add(identityOfContent('other'), 'duplicates', { id: '777-0-0', contentDiffers: true });
  await vi.advanceTimersByTimeAsync(1_000);
  send(50);
  await vi.advanceTimersByTimeAsync(300);
  expect(writes.map(({ duplicates, notes }) => [duplicates, notes.length, notes.at(-1)])).toEqual([
    [150, 100, '99-0 1 0'],
    [151, 11, '777-0 1 1'],
    [50, 50, '49-0 1 0'],
  ]);
});

test('after a failed write, the next one has its duplicates and replays, and the new ones', async () => {
  const { counter, commands } = counterWith();
  const write = vi.spyOn(commands, 'eval').mockRejectedValueOnce(new Error('Connection is closed.'));
  for (let round = 0; round < 2; round++) {
    for (const answer of ['duplicates', 'replayed', 'replayed'] as const) counter.add(identityOfContent('a'), answer);
    await vi.advanceTimersByTimeAsync(300);
  }
  expect(write.mock.lastCall?.slice(4, 6)).toEqual([2, 4]);
});

test('closing writes the rest at once, and ends the regular writes', async () => {
  const { counter, writes, repeat } = counterWith();
  await vi.advanceTimersByTimeAsync(1);
  repeat(7);
  counter.close();
  expect([writes, vi.getTimerCount()]).toEqual([[{ duplicates: 1, notes: ['7-0 1 0'] }], 0]);
});
