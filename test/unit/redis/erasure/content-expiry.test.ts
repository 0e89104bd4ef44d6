// When contents are removed, and what happens if that fails. test/features/content-expiry.test.ts tests the script.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import type { Shards } from '../../../../src/redis/data/shards.ts';
import type { TrimmedKeys } from '../../../../src/features/archive/redis/trimmed-keys.ts';
import { ContentExpiry } from '../../../../src/features/erasure/redis/content-expiry.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

const DAY_MS = 86_400_000;

beforeEach(useFakeTime);

/** For two partitions. `replies` are those of the first steps; later ones find nothing. */
function expiryWith(replies: (number | Error)[], trimmedKeys?: TrimmedKeys) {
  const steps: { readonly nowMs: unknown }[] = [];
  const failures: Error[] = [];
  const commands = {
    async eval(...args: unknown[]) {
      steps.push({ nowMs: args[6] });
      const reply = replies.shift() ?? 0;
      if (reply instanceof Error) throw reply;
      return reply;
    },
  };
  const keyspace = { prefix: '', partitions: 2, buckets: 1 };
  const shards = { keyspace, shardOf: () => ({ commands }) } as unknown as Shards;
  const expiry = new ContentExpiry(shards, DAY_MS, (error) => failures.push(error), trimmedKeys);
  onTestFinished(() => expiry.close());
  return { expiry, steps, failures };
}

const DENIED = new Error('NOPERM User app has no permissions to run the xtrim command');

test.each([
  ['waits if nothing is left', [0, 0], 1, []],
  ['comes at once if the first partition has more', [1, 0], 2, []],
  ['comes at once after a fault of the connection', [new Error('Connection is closed.'), 0], 2, []],
  ['waits after an error that only an operator can end, which is reported', [DENIED, 0], 1, [DENIED]],
])('the next round %s', async (_name, replies, rounds, reported) => {
  const { expiry, steps, failures } = expiryWith([...replies]);
  expiry.run();
  await vi.advanceTimersByTimeAsync(1_000);
  expect([steps.length / 2, failures]).toEqual([rounds, reported]);
  await vi.advanceTimersByTimeAsync(45_000);
  expect(steps.length / 2).toBeGreaterThan(rounds);
});

test('closing ends the round after its current partition, and all later ones', async () => {
  const { expiry, steps } = expiryWith([1]);
  expiry.run();
  expiry.close();
  await vi.advanceTimersByTimeAsync(1);
  expect([steps.length, vi.getTimerCount()]).toEqual([1, 0]);
});

test('contents in Redis expire while the archive is away', async () => {
  const away = new ServiceFailure('store-unavailable', 'the archive is away');
  const { expiry, steps } = expiryWith([], () => Promise.reject(away));
  expect([await expiry.expireSome(), steps.length]).toEqual([false, 2]);
});

test('any other error about the archived contents is not hidden', async () => {
  await expect(expiryWith([], () => Promise.reject(DENIED)).expiry.expireSome()).rejects.toBe(DENIED);
});

test('a clock that jumps ahead makes no content older', async () => {
  const { expiry, steps } = expiryWith([]);
  await expiry.expireSome();
  vi.setSystemTime(Date.now() + 100 * DAY_MS);
  await expiry.expireSome();
  expect(Number(steps.at(-1)?.nowMs) - Number(steps[0]?.nowMs)).toBeLessThan(DAY_MS);
});

test('contents grow older with time, and younger if the clock is set back', async () => {
  const { expiry, steps } = expiryWith([]);
  const nowMs = () => expiry.expireSome().then(() => Number(steps.at(-1)?.nowMs));
  const startMs = await nowMs();
  vi.advanceTimersByTime(DAY_MS);
  expect(await nowMs()).toBe(startMs + DAY_MS);
  vi.setSystemTime(startMs - DAY_MS);
  expect(await nowMs()).toBe(startMs - DAY_MS);
});

test('archived contents are due two seconds after their retention, because Redis counts whole seconds', async () => {
  vi.setSystemTime(DAY_MS + 10_000);
  const trimmedKeys = vi.fn<TrimmedKeys>().mockResolvedValue([]);
  await expiryWith([], trimmedKeys).expiry.expireSome();
  expect(trimmedKeys.mock.lastCall?.slice(1)).toEqual([1, { after: '0-0', last: '7999-999999999999999' }, 1_000]);
});
