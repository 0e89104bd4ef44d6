// The gauges of the event loop's delay. Those of prom-client wake the process every 10 ms, a quarter of its idle CPU.
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { MetricSet } from './metric-set.ts';

const RESOLUTION_MS = 250;
/** Node's values include the resolution. Ours include that of prom-client, because alerts and dashboards expect it. */
const USUAL_RESOLUTION_MS = 10;

/** Replaces the gauges of prom-client in this set. Each scrape shows the time since the last one, and the first 0. */
export function addEventLoopDelay(set: MetricSet): void {
  const monitor = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  const delay = (ns: number): number => USUAL_RESOLUTION_MS + Math.max(0, ns / 1e6 - RESOLUTION_MS);
  const statistics = Object.entries({
    min: () => delay(monitor.min),
    max: () => delay(monitor.max),
    mean: () => delay(monitor.mean),
    stddev: () => monitor.stddev / 1e6,
    p50: () => delay(monitor.percentile(50)),
    p90: () => delay(monitor.percentile(90)),
    p99: () => delay(monitor.percentile(99)),
  });
  const collect = (): void => {
    // From the first scrape on, so that it wakes no process that nobody scrapes.
    monitor.enable();
    if (monitor.count === 0) return;
    for (const { gauge, readMs } of gauges) gauge.set(readMs() / 1_000);
    monitor.reset();
  };
  const gauges = statistics.map(([statistic, readMs], i) => {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    set.registry.removeSingleMetric(name);
    // The first one is read first, and sets all.
    return {
      gauge: set.gauge(name, `Delay of the event loop: ${statistic}.`, {}, i === 0 ? collect : undefined),
      readMs,
    };
  });
}
