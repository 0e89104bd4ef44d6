// When a poll loop polls.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { msUntilDue, PollLoop } from '../../src/lib/poll-loop.ts';
import { useFakeTime } from '../support/fake-time.ts';

beforeEach(useFakeTime);

/** A loop with an interval of a second, whose polls take this long. `starts` are their times. */
function loopOf(takesMs: number, nextMs?: number) {
  const zeroMs = performance.now();
  const starts: number[] = [];
  const loop = new PollLoop(async (startedAtMs) => {
    starts.push(startedAtMs - zeroMs);
    await new Promise((resolve) => setTimeout(resolve, takesMs));
    return nextMs;
  }, 1_000);
  onTestFinished(() => loop.close());
  return { loop, starts };
}

test.each([
  ['counts the interval from start to start', 400, undefined, [0, 1_000, 2_000, 3_000]],
  ['lets a poll choose the next interval', 400, 1_500, [0, 1_500, 3_000]],
])('%s', async (_name, takesMs, nextMs, expected) => {
  const { starts } = loopOf(takesMs, nextMs);
  await vi.advanceTimersByTimeAsync(3_100);
  expect(starts).toEqual(expected);
});

test.each([
  [1_000, [0, 630, 1_630, 2_630, 3_630]],
  [500, [0, 130, 630, 1_130, 1_630, 2_130, 2_630, 3_130, 3_630]],
  [2_000, [0, 1_630, 3_630]],
  // No even part of a second.
  [900, [0, 900, 1_800, 2_700, 3_600]],
])('an interval of %i ms meets the beat of the other loops, and is never longer', async (intervalMs, expected) => {
  await vi.advanceTimersByTimeAsync(370);
  const { starts } = loopOf(10, intervalMs);
  await vi.advanceTimersByTimeAsync(3_700);
  expect(starts).toEqual(expected);
});

test('a timer that fires a moment before the beat does not count twice', () => {
  expect([999, 1_000, 1_001].map((startedAtMs) => msUntilDue(1_000, startedAtMs))).toEqual([2_000, 2_000, 2_000]);
});

test('a request between polls replaces the next one', async () => {
  const { loop, starts } = loopOf(100, 1_100);
  await vi.advanceTimersByTimeAsync(300);
  void loop.now();
  await vi.advanceTimersByTimeAsync(2_300);
  expect(starts).toEqual([0, 300, 1_400, 2_500]);
});

test('requests during a poll lead to one more, right after it', async () => {
  const { loop, starts } = loopOf(400);
  void loop.now();
  void loop.now();
  await vi.advanceTimersByTimeAsync(1_500);
  // A timer of 0 ms can take 1.
  expect(starts.map((ms) => Math.round(ms / 10) * 10)).toEqual([0, 400, 1_000]);
});

test.each([50, 500])('polls no more and leaves no timer if it is closed after %i ms', async (afterMs) => {
  const { loop, starts } = loopOf(100);
  await vi.advanceTimersByTimeAsync(afterMs);
  loop.close();
  await vi.advanceTimersByTimeAsync(100);
  void loop.now();
  expect([starts, vi.getTimerCount(), loop.isClosed]).toEqual([[0], 0, true]);
});

test('does not keep the process alive', async () => {
  // After the file, Vitest puts back what a spy has replaced. That must not be a fake timer.
  vi.useRealTimers();
  using timers = vi.spyOn(globalThis, 'setTimeout');
  const loop = new PollLoop(async () => {}, 1_000);
  onTestFinished(() => loop.close());
  await Promise.resolve();
  expect(timers.mock.results.map(({ value }) => (value as NodeJS.Timeout).hasRef())).toEqual([false]);
});
