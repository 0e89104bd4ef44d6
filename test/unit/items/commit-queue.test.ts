// Group commit: when a commit leaves, and how long a new save is expected to wait.
import { expect, test } from 'vitest';
import { CommitQueue } from '../../../src/features/items/commit-queue.ts';
import { PendingSave } from '../../../src/features/items/pending-save.ts';
import type { SaveResult } from '../../../src/model/ports.ts';
import { setUp } from '../../support/save-queue.ts';
import { settle, VirtualClock } from '../../support/virtual-clock.ts';

const MEBIBYTE = 1_048_576;

/** A queue whose commits end when the test says so. */
function openQueue() {
  const clock = new VirtualClock();
  const { request } = setUp({ clock });
  const sizes: number[] = [];
  const running: ((result: SaveResult) => void)[] = [];
  const durationsMs: number[] = [];
  const expired: PendingSave[] = [];
  const commit = (commands: readonly unknown[]) =>
    new Promise<SaveResult[]>((resolve) => {
      sizes.push(commands.length);
      running.push((result) => resolve(commands.map(() => result)));
    });
  const queue = new CommitQueue({
    store: { commit },
    clock,
    committed: (_size, durationMs) => durationsMs.push(durationMs),
    settled() {},
    expired: (save) => expired.push(save),
  });
  async function add(count: number, text = 'x', deadlineMs = 60_000): Promise<void> {
    for (let i = 0; i < count; i++)
      queue.add(
        new PendingSave(
          request(text, { deadlineMs }),
          () => {},
          () => false,
        ),
      );
    await settle();
  }
  /** Ends the oldest commit after this time. */
  async function finish(afterMs = 0, result: SaveResult = { kind: 'busy' }): Promise<void> {
    await clock.advance(afterMs);
    running.shift()?.(result);
    await settle();
  }
  return { queue, clock, sizes, durationsMs, expired, add, finish };
}

test('a second commit leaves early if twelve saves wait, and a third one never', async () => {
  const { add, finish, sizes } = openQueue();
  await add(1);
  await add(11);
  expect(sizes).toEqual([1]);
  await add(1);
  await add(50);
  expect(sizes).toEqual([1, 12]);
  await finish();
  expect(sizes).toEqual([1, 12, 50]);
});

test('a second commit also leaves early if 64 KB wait', async () => {
  const { add, sizes } = openQueue();
  await add(1);
  await add(7, 'x'.repeat(8_192));
  expect(sizes).toEqual([1]);
  await add(1, 'x'.repeat(8_192));
  expect(sizes).toEqual([1, 8]);
});

test('after a slow commit, they leave one at a time, until one is quick again', async () => {
  const { add, finish, sizes } = openQueue();
  await add(1);
  await finish(1_000);
  await add(1);
  await add(50);
  expect(sizes).toEqual([1, 1]);
  await finish(10);
  await add(12);
  expect(sizes).toEqual([1, 1, 50, 12]);
});

test('a content that is larger than a commit leaves alone', async () => {
  const { add, finish, sizes } = openQueue();
  await add(2, 'x'.repeat(MEBIBYTE + 1));
  await finish();
  expect(sizes).toEqual([1, 1]);
});

test('a save whose deadline passed in the queue is reported and not sent', async () => {
  const { add, finish, sizes, expired } = openQueue();
  await add(1);
  await add(1, 'late', 100);
  await finish(100);
  expect([sizes, expired.length]).toEqual([[1], 1]);
});

test('the expected wait follows the duration of commits, and ends with the backlog', async () => {
  const { queue, add, finish } = openQueue();
  await add(5, 'x'.repeat(MEBIBYTE));
  await finish(100);
  expect(queue.waitMsOf('')).toBe(3 * 100);
  // The newest commit counts for a quarter.
  await finish(500);
  expect(queue.waitMsOf('')).toBe(2 * 200);
  for (let i = 0; i < 3; i++) await finish(200);
  expect(queue.waitMsOf('')).toBe(0);
});

test('a commit that decides nothing, as in a failover, is measured but predicts no later one', async () => {
  const { queue, add, finish, durationsMs } = openQueue();
  await add(5, 'x'.repeat(MEBIBYTE));
  await finish(100);
  await finish(400, { kind: 'unknown', failure: 'store-unavailable', detail: 'timeout' });
  expect([queue.isFailing, queue.waitMsOf(''), durationsMs]).toEqual([true, 2 * 100, [100, 400]]);
});

test('the time that a commit waited behind another does not count as its duration', async () => {
  const { queue, add, finish } = openQueue();
  await add(1);
  await add(12);
  await finish(100);
  await finish(100);
  await add(2, 'x'.repeat(MEBIBYTE));
  expect(queue.waitMsOf('')).toBe(100);
});

test('it is idle only without saves, and since its last commit ended', async () => {
  const { queue, add, finish } = openQueue();
  const adding = add(1);
  expect(queue.isIdleSince(1_000)).toBe(false);
  await adding;
  expect(queue.isIdleSince(1_000)).toBe(false);
  await finish(100);
  expect([99, 100].map((ms) => queue.isIdleSince(ms))).toEqual([false, true]);
});

test('a commit that decides some of its items, as while one partition moves, is no failure', async () => {
  const { request, clock } = setUp();
  const saveResults: SaveResult[] = [
    { kind: 'unknown', failure: 'store-unavailable', detail: 'moved' },
    { kind: 'busy' },
  ];
  const results: unknown[] = [];
  const queue = new CommitQueue({
    store: { commit: async () => saveResults },
    clock,
    committed() {},
    settled: (_save, result) => results.push(result),
    expired() {},
  });
  for (const text of ['moving', 'staying'])
    queue.add(
      new PendingSave(
        request(text),
        () => {},
        () => false,
      ),
    );
  await settle();
  expect([results, queue.isFailing]).toEqual([saveResults, false]);
});
