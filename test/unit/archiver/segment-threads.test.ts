// When segment threads start and end. test/system/segment-threads.test.ts has real ones.
import { EventEmitter } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { maxThreadsOf, type Order, SegmentThreads } from '../../../src/archiver/segment-threads.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const GB = 2 ** 30;
const pass = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1_000);

beforeEach(useFakeTime);

test.each([
  ['two cores', {}, { cores: 2 }, 4],
  ['many cores', {}, {}, 8],
  ['one core', {}, { cores: 1 }, 0],
  ['a container of 1 GB', {}, { limitBytes: GB }, 3],
  ['a container of 512 MB', {}, { limitBytes: GB / 2 }, 0],
  ['a machine of 4 GB', {}, { totalBytes: 4 * GB, limitBytes: 2 ** 64 }, 3],
  ['the setting', { SEAL_THREADS: 6 }, { cores: 2 }, 6],
  ['the setting 0', { SEAL_THREADS: 0 }, {}, 0],
  ['the small deployment', { isSmall: true, SEAL_THREADS: 4 }, {}, 0],
] as const)('the most threads with %s', (_, config, machine, expected) => {
  expect(maxThreadsOf(config, { cores: 32, totalBytes: 64 * GB, limitBytes: 0, ...machine })).toBe(expected);
});

class SilentWorker extends EventEmitter {
  readonly postMessage = vi.fn<() => void>();
  readonly terminate = vi.fn<() => void>(() => void this.emit('exit', 1));

  says(kind: string): void {
    this.emit('message', { kind });
  }
}

/** Of at most two threads, so many are ready. */
async function pool(ready: number) {
  const workers: SilentWorker[] = [];
  const warnings: string[] = [];
  const start = vi.fn<() => Worker>(() => workers[workers.push(new SilentWorker()) - 1] as unknown as Worker);
  const noticed = (level: string, text: string) => level === 'warn' && warnings.push(text);
  const threads = new SegmentThreads({ maxThreads: 2, start, noticed });
  onTestFinished(() => threads.close());
  for (let i = 0; i < ready; i++) {
    threads.grow();
    workers[i]!.says('ready');
    await pass(1);
  }
  return { threads, workers, warnings, start, build: () => threads.build({} as Order, () => {}) };
}

test('threads start one after the other up to the limit, and get no work before they are ready', async () => {
  const { threads, workers, build } = await pool(0);
  const counts = [];
  for (const seconds of [0, 0, 1, 1]) {
    await pass(seconds);
    threads.grow();
    counts.push(workers.length);
  }
  expect([counts, threads.count, await build()]).toEqual([[1, 1, 2, 2], 0, null]);
});

test('a thread that is not needed ends, and one that makes slow progress stays', async () => {
  const { threads, workers, warnings, build } = await pool(2);
  void build();
  for (const kind of ['progress', 'progress', 'progress', 'built']) {
    await pass(10);
    workers[0]!.says(kind);
  }
  expect(workers.map(({ terminate }) => terminate.mock.calls.length)).toEqual([0, 1]);
  await pass(30);
  expect([threads.count, warnings, vi.getTimerCount()]).toEqual([0, [], 0]);
});

test.each<[string, (worker: SilentWorker) => unknown]>([
  ['it has not responded for 15 s', () => pass(15)],
  ['it has ended with code 3', (worker) => worker.emit('exit', 3)],
  ['out of memory', (worker) => worker.emit('error', new Error('out of memory'))],
])('a thread gives its work back, and is replaced after a pause: %s', async (reason, fault) => {
  const { threads, workers, warnings, build } = await pool(1);
  const outcome = build();
  await fault(workers[0]!);
  expect(await outcome).toEqual({ kind: 'failed', reason });
  expect(workers[0]!.terminate).toHaveBeenCalledOnce();
  threads.grow();
  expect([workers.length, threads.count, warnings]).toEqual([1, 0, [expect.stringContaining(reason)]]);
  await pass(30);
  threads.grow();
  expect(workers).toHaveLength(2);
});

test('a thread that cannot start, or never gets ready, is logged', async () => {
  const { threads, start, warnings } = await pool(0);
  start.mockImplementationOnce(() => {
    throw new Error('EAGAIN');
  });
  for (const _ of [1, 2]) {
    threads.grow();
    await pass(60);
  }
  expect(warnings).toEqual([expect.stringContaining('EAGAIN'), expect.stringContaining('60 s')]);
});

test('after closing, no thread runs or starts', async () => {
  const { threads, workers, warnings } = await pool(1);
  threads.close();
  threads.grow();
  expect([workers.map(({ terminate }) => terminate.mock.calls.length), warnings]).toEqual([[1], []]);
});
