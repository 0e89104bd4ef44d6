// Retries end with a success, a final error or the deadline.
import { beforeEach, expect, test, vi } from 'vitest';
import { retryDelayMs, retryUntil } from '../../../src/model/retry.ts';
import { useFakeTime } from '../../support/fake-time.ts';

beforeEach(useFakeTime);

/** Each attempt throws the next error, and succeeds when there is none. Returns the outcome and the times of the attempts. */
async function retry(errorOf: (attempt: number) => string | undefined) {
  const zeroMs = performance.now();
  const times: number[] = [];
  const attempt = async (): Promise<string> => {
    const error = errorOf(times.push(performance.now() - zeroMs));
    if (error !== undefined) throw new Error(error);
    return 'success';
  };
  const ended = retryUntil(zeroMs + 1_000, attempt, ({ message }) => message !== 'final').catch(
    (error: Error) => error.message,
  );
  await vi.advanceTimersByTimeAsync(10_000);
  return { outcome: await ended, times };
}

test('pauses are from 25 to 100 ms', () => {
  expect([0, 1].map(retryDelayMs)).toEqual([25, 100]);
});

test('a temporary error is retried after a pause', async () => {
  const { outcome, times } = await retry((n) => (n === 1 ? 'temporary' : undefined));
  expect([outcome, times.length]).toEqual(['success', 2]);
  expect(times[1]).toBeGreaterThanOrEqual(25);
});

test('a final error is thrown at once', async () => {
  expect(await retry(() => 'final')).toEqual({ outcome: 'final', times: [0] });
});

test('the first error after the deadline is thrown', async () => {
  const { outcome, times } = await retry((n) => `error ${n}`);
  expect(outcome).toBe(`error ${times.length}`);
  expect(times.filter((ms) => ms >= 1_000)).toHaveLength(1);
});
