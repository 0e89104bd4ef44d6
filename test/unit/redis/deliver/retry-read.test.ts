// Reads of the logs outlast a failover, and end with an error that a client can be given.
import { beforeEach, expect, test, vi } from 'vitest';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { retryRead } from '../../../../src/features/delivery/redis/retry-read.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

beforeEach(useFakeTime);

const CLOSED = new Error('Connection is closed.');
const AWAY = new ServiceFailure('store-unavailable', 'the archive is away');

test.each([
  ['is repeated after an error of Redis', CLOSED, 1_000, { value: 'entry' }],
  ['is not repeated after its deadline', CLOSED, 0, { reason: { code: 'store-unavailable' } }],
  ['is not repeated after a failure of the archive', AWAY, 1_000, { reason: { message: AWAY.message } }],
])('a read %s', async (_name, error, forMs, expected) => {
  const read = vi.fn<() => Promise<string>>().mockRejectedValueOnce(error).mockResolvedValue('entry');
  const ended = Promise.allSettled([retryRead(performance.now() + forMs, read)]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await ended).toMatchObject([expected]);
});
