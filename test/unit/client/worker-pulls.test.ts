// The timing and size of a worker's pulls, and its shutdown. The test answers each pull, and moves the clock.
import { beforeEach, expect, test, vi } from 'vitest';
import type { Channel } from '../../../client/leases.ts';
import { DEFAULT_RETRY } from '../../../client/retry.ts';
import { type Load, Worker, type WorkerOptions } from '../../../client/worker.ts';
import { useFakeTime } from '../../support/fake-time.ts';

beforeEach(() => useFakeTime());

/** Each pull stays open until `answer` gives it these receipts, and each handler runs until `finish`. */
function workerWith(options: WorkerOptions) {
  const sent: object[] = [];
  const pulls: ((body: object) => void)[] = [];
  const send: Channel['send'] = async (action, body) => {
    sent.push({ action, ...body });
    return action === 'pull' ? await new Promise((resolve) => pulls.push(resolve)) : { results: [] };
  };
  const handlers: (() => void)[] = [];
  const handle = () => new Promise<void>((resolve) => handlers.push(resolve));
  const end = new AbortController();
  const channel = { name: 'shop', retry: DEFAULT_RETRY, send };
  const running = new Worker(channel, handle, { ...options, signal: end.signal }).run();
  const answer = async (...receipts: string[]): Promise<void> => {
    pulls.shift()?.({ deliveries: receipts.map((receipt) => ({ receipt, attempt: 1, item: {} })), leaseSeconds: 600 });
    await vi.advanceTimersByTimeAsync(0);
  };
  const finish = async (): Promise<void> => {
    handlers.shift()?.();
    await vi.advanceTimersByTimeAsync(0);
  };
  return { sent, handlers, answer, finish, end, running };
}

test('a worker asks only for the slots that no item and no open pull has', async () => {
  const { sent, answer, finish } = workerWith({ concurrency: 3 });
  await answer('a');
  await vi.advanceTimersByTimeAsync(100);
  await finish();
  await vi.advanceTimersByTimeAsync(100);
  expect(sent).toMatchObject([{ max: 3 }, { max: 2 }, { max: 1, done: [{ receipt: 'a' }] }]);
});

test('the items of a batch wait for a handler, and are confirmed together', async () => {
  const { sent, handlers, answer, finish } = workerWith({ batch: 2 });
  await answer('a', 'b');
  expect(handlers).toHaveLength(1);
  await finish();
  await finish();
  expect(sent).toMatchObject([{ max: 2 }, { max: 2, done: [{ receipt: 'a' }, { receipt: 'b' }] }]);
});

test('handlers that finish during a young request share the next one', async () => {
  const { sent, answer, finish } = workerWith({ concurrency: 3 });
  await answer('a', 'b', 'c');
  for (let count = 0; count < 3; count++) await finish();
  await vi.advanceTimersByTimeAsync(10);
  expect(sent).toMatchObject([{ max: 3 }, { max: 1 }, { max: 2 }]);
});

test('a pace knows how many retries the open pulls can bring', async () => {
  const loads: Load[] = [];
  const pace = (load: Load) => (loads.push(load) === 1 ? { max: 3, maxRetries: 1 } : { max: 2 });
  const { sent } = workerWith({ concurrency: 7, pace });
  await vi.advanceTimersByTimeAsync(100);
  expect(loads.map(({ askedRetries }) => askedRetries)).toEqual([0, 1, 3]);
  expect(sent[0]).toMatchObject({ max: 3, maxRetries: 1 });
});

test('a pace can delay the next pull, but neither a confirmation nor the end', async () => {
  const paces = [500, { max: 2 }];
  const { sent, answer, finish, end, running } = workerWith({ concurrency: 2, pace: () => paces.shift() ?? 60_000 });
  await vi.advanceTimersByTimeAsync(499);
  expect(sent).toEqual([]);
  await vi.advanceTimersByTimeAsync(1);
  await answer('a');
  await finish();
  expect(sent).toMatchObject([{ action: 'pull' }, { action: 'settle', done: [{ receipt: 'a' }] }]);
  end.abort();
  await running;
  expect(vi.getTimerCount()).toBe(0);
});

test('items that arrive after the end are given back unhandled', async () => {
  const { sent, handlers, answer, end, running } = workerWith({});
  end.abort();
  await vi.advanceTimersByTimeAsync(100);
  await answer('a');
  await running;
  expect([handlers, sent]).toMatchObject([[], [{ action: 'pull' }, { action: 'settle', release: ['a'] }]]);
});
