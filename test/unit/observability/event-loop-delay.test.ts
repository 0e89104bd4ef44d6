// The gauges of the event loop's delay.
import { expect, test, vi } from 'vitest';
import { addEventLoopDelay } from '../../../src/lib/observability/event-loop-delay.ts';
import { MetricSet } from '../../../src/lib/observability/metric-set.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { readSeries } from '../../support/metrics-text.ts';

/** Returns a function that scrapes, and returns one statistic in seconds. */
function start(): (statistic: string) => Promise<number | undefined> {
  const set = new MetricSet();
  addEventLoopDelay(set);
  return async (statistic) => readSeries(await set.registry.metrics()).get(`nodejs_eventloop_lag_${statistic}_seconds`);
}

test('an event loop that is blocked just after a scrape shows above the limit of its alert', async () => {
  const scrape = start();
  await expect.poll(() => scrape('p99')).toBeGreaterThanOrEqual(0.01);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  await expect.poll(() => scrape('p99')).toBeGreaterThan(0.2);
});

test('the maximum shows a stall to every scrape of the next minute, and to a rarer one', async () => {
  useFakeTime();
  let stalledMs = 0;
  using _ = vi.spyOn(process, 'uptime').mockImplementation(() => (performance.now() + stalledMs) / 1_000);
  const scrape = start();
  const after = (ms: number, statistic = 'max') => {
    vi.advanceTimersByTime(ms);
    return scrape(statistic);
  };
  expect(await after(0)).toBe(0);
  stalledMs += 2_000;
  expect(await after(250, 'p99')).toBeCloseTo(2.01);
  expect(await after(250, 'p99')).toBeCloseTo(0.01);
  expect(await after(59_000)).toBeCloseTo(2.01);
  expect(await after(1_000)).toBeCloseTo(0.01);
  stalledMs += 3_000;
  expect(await after(120_000)).toBeCloseTo(3.01);
});
