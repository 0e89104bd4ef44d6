// The status for clients that ask again and again.
import { expect, test, vi } from 'vitest';
import type { Snapshot } from '../../../src/features/status/report.ts';
import { latestSnapshots } from '../../../src/features/status/snapshots.ts';
import { settle } from '../../support/virtual-clock.ts';

function watchedBoard() {
  const board = { viewers: 0, waiting: Promise.withResolvers<Snapshot | null>() };
  const watch = () => {
    board.viewers++;
    return { next: () => board.waiting.promise, close: () => void board.viewers-- };
  };
  const publish = async (at: number): Promise<void> => {
    const { resolve } = board.waiting;
    board.waiting = Promise.withResolvers();
    resolve({ at } as Snapshot);
    await settle();
  };
  return { board, publish, latest: latestSnapshots({ watch }) };
}

test('the first caller waits until every instance has reported, and later ones get the newest at once', async () => {
  const { board, publish, latest } = watchedBoard();
  const first = latest();
  for (const at of [1, 2, 3]) await publish(at);
  expect([await first, await latest(), board.viewers]).toEqual([{ at: 2 }, { at: 3 }, 1]);
});

test('the board is left when nobody asks, and the next caller gets nothing old', async () => {
  using now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const { board, publish, latest } = watchedBoard();
  void latest();
  for (const at of [1, 2]) await publish(at);
  now.mockReturnValue(31_000);
  await publish(3);
  expect(board.viewers).toBe(0);
  const next = latest();
  for (const at of [4, 5]) await publish(at);
  expect(await next).toEqual({ at: 5 });
});

test('the board is not left while somebody keeps asking', async () => {
  using now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const { board, publish, latest } = watchedBoard();
  for (const at of [1, 2, 3, 4]) {
    void latest();
    now.mockReturnValue(at * 20_000);
    await publish(at);
    expect(board.viewers).toBe(1);
  }
});

test('an instance that shuts down has no snapshot', async () => {
  const { board, publish, latest } = watchedBoard();
  void latest();
  for (const at of [1, 2]) await publish(at);
  board.waiting.resolve(null);
  await settle();
  expect([board.viewers, await latest(), await latestSnapshots({ watch: () => null })()]).toEqual([0, null, null]);
});
