// A time limit ends the wait, not the work, and leaves no timer behind.
import { beforeEach, expect, test, vi } from 'vitest';
import { waitAtMost, withTimeout } from '../../src/lib/timeout.ts';
import { useFakeTime } from '../support/fake-time.ts';

beforeEach(useFakeTime);

const late = (): Error => new Error('late');

test('work that ends in time gives its result or its error, and no timer is left', async () => {
  expect(await waitAtMost(Promise.resolve(7), 100)).toBe(7);
  expect(await withTimeout(Promise.resolve(undefined), 100, late)).toBeUndefined();
  await expect(withTimeout(Promise.reject(new Error('own')), 100, late)).rejects.toThrow('own');
  expect(vi.getTimerCount()).toBe(0);
});

test('at the limit, one gives up quietly and the other throws; a later failure of the work harms nobody', async () => {
  const work = Promise.withResolvers<number>();
  const outcomes = Promise.allSettled([waitAtMost(work.promise, 100), withTimeout(work.promise, 100, late)]);
  await vi.advanceTimersByTimeAsync(99);
  expect(vi.getTimerCount()).toBe(2);
  await vi.advanceTimersByTimeAsync(1);
  work.reject(new Error('afterwards'));
  expect(await outcomes).toEqual([
    { status: 'fulfilled', value: undefined },
    { status: 'rejected', reason: late() },
  ]);
});
