// When a poll loop polls.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { PollLoop } from '../../src/poll-loop.ts';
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

test('a request between polls replaces the next one', async () => {
  const { loop, starts } = loopOf(100);
  await vi.advanceTimersByTimeAsync(300);
  void loop.now();
  await vi.advanceTimersByTimeAsync(2_100);
  expect(starts).toEqual([0, 300, 1_300, 2_300]);
});

test('requests during a poll lead to one more, right after it', async () => {
  const { loop, starts } = loopOf(400);
  void loop.now();
  void loop.now();
  await vi.advanceTimersByTimeAsync(1_500);
  // A timer of 0 ms can take 1.
  expect(starts.map((ms) => Math.round(ms / 10) * 10)).toEqual([0, 400, 1_400]);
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
