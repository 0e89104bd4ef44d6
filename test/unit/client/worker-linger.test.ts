// A worker with `lingerMs` fills several slots with one pull, and never waits long for that.
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Channel } from '../../../client/leases.ts';
import { DEFAULT_RETRY } from '../../../client/retry.ts';
import { Worker } from '../../../client/worker.ts';
import { useFakeTime } from '../../support/fake-time.ts';

/** All eight handlers are busy, and the service has items without end. */
async function busyWorker() {
  useFakeTime();
  const pulls: number[] = [];
  let receipts = 0;
  const send: Channel['send'] = async (action, body) => {
    if (action === 'settle') return { results: [] };
    const { max } = body as { max: number };
    pulls.push(max);
    const deliveries = Array.from({ length: max }, () => ({ receipt: `${receipts++}`, attempt: 1, item: {} }));
    return { deliveries, leaseSeconds: 600 };
  };
  const handlers: (() => void)[] = [];
  const end = new AbortController();
  const handle = () => new Promise<void>((resolve) => handlers.push(resolve));
  const options = { concurrency: 8, lingerMs: 5, signal: end.signal };
  const running = new Worker({ name: 'shop', retry: DEFAULT_RETRY, send }, handle, options).run();
  const finish = async (count: number, thenMs: number): Promise<void> => {
    for (const resolve of handlers.splice(0, count)) resolve();
    await vi.advanceTimersByTimeAsync(thenMs);
  };
  onTestFinished(async () => {
    end.abort();
    await finish(8, 0);
    await running;
  });
  await finish(0, 0);
  return { pulls, finish };
}

test('handlers that finish close together share a pull, each time', async () => {
  const { pulls, finish } = await busyWorker();
  for (let round = 0; round < 2; round++) {
    await finish(1, 2);
    await finish(2, 3);
  }
  expect(pulls).toEqual([8, 3, 3]);
});

test('no pull waits once most handlers are idle', async () => {
  const { pulls, finish } = await busyWorker();
  await finish(1, 0);
  await finish(5, 0);
  expect(pulls).toEqual([8, 6]);
});

const handleSlowly = () => new Promise((resolve) => setTimeout(resolve, 50));

test('an idle worker goes back to one pull for all its slots', async () => {
  useFakeTime();
  const open: { max: number; respond: (deliveries: object[]) => void }[] = [];
  const send: Channel['send'] = (_action, body) =>
    new Promise((resolve) => {
      open.push({ ...(body as { max: number }), respond: (deliveries) => resolve({ deliveries, leaseSeconds: 600 }) });
    });
  const end = new AbortController();
  const options = { concurrency: 8, lingerMs: 5, signal: end.signal };
  const running = new Worker({ name: 'shop', retry: DEFAULT_RETRY, send }, handleSlowly, options).run();
  const openAfter = async (...deliveries: object[]): Promise<number[]> => {
    open.shift()?.respond(deliveries);
    await vi.advanceTimersByTimeAsync(100);
    return open.map(({ max }) => max);
  };
  expect(await openAfter({ receipt: 'a', attempt: 1, item: {} })).toEqual([7, 1]);
  expect([await openAfter(), await openAfter()]).toEqual([[1], [8]]);
  end.abort();
  await Promise.all([openAfter(), running]);
});

test('while a pull is open, the next one waits for enough free slots, but no longer than `spacingMs` says', async () => {
  useFakeTime();
  const pulls: { max: number; respond: () => void }[] = [];
  let receipts = 0;
  const send: Channel['send'] = (action, body, { signal }) =>
    new Promise((resolve) => {
      if (action === 'settle') return resolve({ results: [] });
      const { max } = body as { max: number };
      const deliveries = Array.from({ length: max }, () => ({ receipt: `${receipts++}`, attempt: 1, item: {} }));
      pulls.push({ max, respond: () => resolve({ deliveries, leaseSeconds: 600 }) });
      signal?.addEventListener('abort', () => resolve({ deliveries: [], leaseSeconds: 600 }));
    });
  const handlers: (() => void)[] = [];
  const end = new AbortController();
  const untilMs = Date.now() + 250;
  const spacingMs = ({ free }: { free: number }) => (free < 3 ? untilMs - Date.now() : 0);
  const handle = () => new Promise<void>((resolve) => handlers.push(resolve));
  const options = { concurrency: 8, spacingMs, signal: end.signal };
  const running = new Worker({ name: 'shop', retry: DEFAULT_RETRY, send }, handle, options).run();
  const askedAfter = async (finished: number, thenMs = 20): Promise<number[]> => {
    for (const resolve of handlers.splice(0, finished)) resolve();
    await vi.advanceTimersByTimeAsync(thenMs);
    return pulls.map(({ max }) => max);
  };
  await askedAfter(0);
  pulls.shift()?.respond();
  await askedAfter(0);
  expect(await askedAfter(1)).toEqual([1]);
  expect(await askedAfter(2)).toEqual([1]);
  expect(await askedAfter(1)).toEqual([1, 3]);
  expect(await askedAfter(1)).toEqual([1, 3]);
  expect(await askedAfter(0, 250)).toEqual([1, 3, 1]);
  end.abort();
  await Promise.all([askedAfter(8), running]);
});
