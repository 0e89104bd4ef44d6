// Which part the status names as the limit, from the measurements of several instances to the list of problems.
import { EventEmitter } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readWorkedMs } from '../../../src/redis/connection/node-info.ts';
import { StatusAggregator } from '../../../src/features/status/aggregator.ts';
import { LoadWatch, type PushProgress } from '../../../src/features/status/load-watch.ts';
import type { StatusChannel } from '../../../src/features/status/report.ts';
import { aggregatorDeps } from '../../support/aggregator-deps.ts';
import { useFakeTime } from '../../support/fake-time.ts';

/** What happens at an instance in each second. */
const QUIET = { saved: 2, activeMs: 20, redisMs: 10, memoryWaits: 0, pending: 0, pushed: 50, drained: 0 };
type Second = Partial<typeof QUIET> & { readonly push?: Partial<PushProgress>; readonly isWorkerBusy?: true };

const BUSY = { saved: 200, activeMs: 950, pending: 60 };
const BEHIND = { name: 'crm', concurrency: 10, unread: 9_000, leased: 9, behindSeconds: 60 };

/** Two instances, of which the first reports. */
function start(isSmall = false) {
  useFakeTime();
  const messages = new EventEmitter();
  const published = vi.fn<(text: string) => void>((text) => void messages.emit('text', text));
  const channel: StatusChannel = { publish: published, listen: (onText) => (messages.on('text', onText), () => {}) };
  const askedRedis = vi.fn<() => void>();
  let now: readonly Second[] = [];
  const [watch] = ['a', 'b'].map((name, i) => {
    const sum = { ...QUIET };
    const loadWatch = new LoadWatch({
      activeMs: () => sum.activeMs,
      memoryWaits: () => sum.memoryWaits,
      pendingSaves: () => now[i]?.pending ?? 0,
      workedMs: async () => (askedRedis(), new Map([['master', sum.redisMs]])),
      pushes: () =>
        now[i]?.push ? [{ ...BEHIND, unread: BEHIND.unread - sum.drained, done: sum.pushed, ...now[i].push }] : [],
    });
    const load: LoadWatch['measure'] = (totals) => {
      for (const key of Object.keys(sum) as (keyof typeof sum)[]) sum[key] += now[i]?.[key] ?? QUIET[key];
      if (now[i]?.isWorkerBusy) loadWatch.noteBusyPushWorker();
      return loadWatch.measure({ ...totals, saved: sum.saved });
    };
    const aggregator = new StatusAggregator({ ...aggregatorDeps(name), channel, load, isSmall, intervalMs: 1_000 });
    onTestFinished(() => aggregator.stop());
    return aggregator.watch();
  });
  /** The problems after so many seconds. */
  const after = async (seconds: number, first: Second, second = first): Promise<string[] | undefined> => {
    now = [first, second];
    await vi.advanceTimersByTimeAsync((seconds - 1) * 1_000);
    const next = watch?.next();
    await vi.advanceTimersByTimeAsync(1_000);
    return (await next)?.openProblems?.map(({ name, text }) => `${name}: ${text}`);
  };
  return { after, askedRedis, published };
}

test.each<[string, [Second, Second?], RegExp[]]>([
  ['busy instances', [BUSY], [/^instances: .*"\.\/items scale 4"/]],
  ['one busy instance of two', [BUSY, {}], []],
  ['instances that a busy machine starves', [{ activeMs: 1_000, redisMs: 1_000, pending: 30 }], []],
  ['a high load with time to spare', [{ saved: 900, activeMs: 450, redisMs: 600, pending: 40 }], []],
  ['saves that wait for room at another instance', [BUSY, { ...BUSY, memoryWaits: 5 }], [/^archiver: .*SEAL_THREADS/]],
  ['a busy master behind busy instances', [{ ...BUSY, redisMs: 900 }], [/^redis: .*several masters/]],
  ['saves that wait for a Redis that seems idle', [{ ...BUSY, activeMs: 200 }], [/^redis: /]],
  ['a push that uses its concurrency', [{ push: {} }], [/^crm\/concurrency: .*10 requests.*raise "concurrency"/]],
  ['that push with a busy worker', [{ push: {} }, { isWorkerBusy: true }], [/^push-workers: .*crm.*scale 4"/]],
  ['that push with busy instances', [{ push: {}, activeMs: 950 }], [/^instances: /]],
  ['more concurrency than its workers have', [{ push: { concurrency: 400, leased: 98 } }], [/^push-workers: /]],
  ['a busy worker that keeps up', [{ push: { unread: 20 }, isWorkerBusy: true }], []],
  ['a backlog that is gone within a minute', [{ push: {}, drained: 100 }], []],
  ['a push that delivers nothing', [{ push: {}, pushed: 0 }], []],
  ['a push that waits for something else', [{ push: { leased: 1 } }], []],
])('%s', async (_, seconds, expected) => {
  expect(await start().after(45, ...seconds)).toEqual(expected.map((text): unknown => expect.stringMatching(text)));
});

test('a burst is no limit, a short pause ends none, and the end of the load does', async () => {
  const { after } = start();
  expect(await after(20, { ...BUSY, memoryWaits: 1, push: {} })).toEqual([]);
  for (let i = 0; i < 8; i++) expect(await after(5, {})).toEqual([]);
  expect(await after(45, BUSY)).toHaveLength(1);
  expect(await after(6, {})).toHaveLength(1);
  expect(await after(15, {})).toEqual([]);
});

test('the small deployment is told to grow', async () => {
  expect(await start(true).after(45, BUSY)).toEqual([expect.stringContaining('"./items grow"')]);
});

test('a quiet service sends nothing more to Redis', async () => {
  const { after, askedRedis, published } = start();
  await after(45, {});
  expect(askedRedis).not.toHaveBeenCalled();
  expect(published).not.toHaveBeenCalledWith(expect.stringContaining('"busy"'));
});

test.each([
  ['its CPU time in Redis 7.0', '', false, 3_500],
  ['the time of its event loop later', 'eventloop_duration_sum:9000000', false, 9_000],
  ['its CPU time if it waits for the disk', 'eventloop_duration_sum:9000000', true, 3_500],
])('the work of a master is %s', async (_, line, waitsForDisk, ms) => {
  const info = async () => `run_id:one\r\nused_cpu_sys_main_thread:1.5\r\nused_cpu_user_main_thread:2.0\r\n${line}`;
  expect(await readWorkedMs({ info }, waitsForDisk)).toEqual(['one', ms]);
});
