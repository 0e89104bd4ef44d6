// The gauges of the event loop's delay. Those of prom-client wake the process every 10 ms, a quarter of its idle CPU.
import { createHistogram } from 'node:perf_hooks';
import type { MetricSet } from './metric-set.ts';

const RESOLUTION_MS = 250;
/** The values of prom-client include its resolution. Ours include the same, because alerts and dashboards expect it. */
const USUAL_RESOLUTION_MS = 10;
/** After a stall, the scrapes that have timed out are served first, and nobody reads their values. So the maximum stays. */
const MAX_KEPT_MS = 60_000;

/** Node's own monitor forgets its last tick when it is reset, and so misses a stall that begins just after a scrape. */
function startSampling() {
  const sinceScrapeUs = createHistogram();
  const latestUs = new Float64Array(MAX_KEPT_MS / RESOLUTION_MS);
  let ticks = 0;
  let tickedAtMs = 1_000 * process.uptime();
  setInterval(() => {
    const nowMs = 1_000 * process.uptime();
    const delayUs = Math.round(1_000 * (USUAL_RESOLUTION_MS + Math.max(0, nowMs - tickedAtMs - RESOLUTION_MS)));
    tickedAtMs = nowMs;
    sinceScrapeUs.record(delayUs);
    latestUs[ticks++ % latestUs.length] = delayUs;
  }, RESOLUTION_MS).unref();
  return { sinceScrapeUs, latestUs };
}

type Samples = ReturnType<typeof startSampling>;

const STATISTICS: Readonly<Record<string, (samples: Samples) => number>> = {
  min: ({ sinceScrapeUs }) => sinceScrapeUs.min,
  max: ({ sinceScrapeUs, latestUs }) => Math.max(sinceScrapeUs.max, ...latestUs),
  mean: ({ sinceScrapeUs }) => sinceScrapeUs.mean,
  stddev: ({ sinceScrapeUs }) => sinceScrapeUs.stddev,
  p50: ({ sinceScrapeUs }) => sinceScrapeUs.percentile(50),
  p90: ({ sinceScrapeUs }) => sinceScrapeUs.percentile(90),
  p99: ({ sinceScrapeUs }) => sinceScrapeUs.percentile(99),
};

/** Replaces the gauges of prom-client in this set. Each scrape shows the time since the last one, and the first 0. */
export function addEventLoopDelay(set: MetricSet): void {
  let samples: Samples | undefined;
  const collect = (): void => {
    // From the first scrape on, so that it wakes no process that nobody scrapes.
    samples ??= startSampling();
    if (samples.sinceScrapeUs.count === 0) return;
    for (const { gauge, readUs } of gauges) gauge.set(readUs(samples) / 1e6);
    samples.sinceScrapeUs.reset();
  };
  const gauges = Object.entries(STATISTICS).map(([statistic, readUs], i) => {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    set.registry.removeSingleMetric(name);
    // The first one is read first, and sets all.
    return {
      gauge: set.gauge(name, `Delay of the event loop: ${statistic}.`, {}, i === 0 ? collect : undefined),
      readUs,
    };
  });
}
