// Saves real events for so long that the archiver must free memory for each of them.
import { setTimeout as sleep } from 'node:timers/promises';
import { type LoadResult, MOMENT_MS } from '../load-job.ts';
import { Deployment } from './deployment.ts';
import { INDEX_BYTES_PER_ITEM, trendOf } from './level.ts';
import { type Comparison, cpuDetails, type Rate } from './rate.ts';

/** Slow cores get less memory, so that they fill it as soon as whole ones do. */
const BYTES_PER_CORE = 640 * 2 ** 20;
/** Of a compressed event. */
const BYTES_IN_REDIS = 2_800;
/** Until the segment threads have started. */
const SETTLE_MS = 30_000;
/** Without an archiver, so much more memory has room for the whole load. */
const MEMORY_FOR_BURST = 16;

const savedIn = ({ timeline }: LoadResult, fromMs: number, durationMs: number): number =>
  timeline.slice(fromMs / MOMENT_MS, (fromMs + durationMs) / MOMENT_MS).reduce((sum, { saved }) => sum + saved, 0);

export async function lastingSaves(kind: 'event' | 'webhook', comparison: Comparison): Promise<Rate[]> {
  const { workshop, quotas, sizes, shareOfCore, durationMs, say } = comparison;
  const limitBytes = Math.round(BYTES_PER_CORE * shareOfCore);
  const deployments: Deployment[] = [];
  for (const size of sizes) {
    const factor = size.archivers === 0 ? MEMORY_FOR_BURST : 1;
    deployments.push(await Deployment.start(workshop, { ...size, limitBytes: factor * limitBytes }));
  }

  say('filling Redis until contents leave it');
  await Promise.all(deployments.map((one, i) => one.fill(kind, (sizes[i]!.shards * limitBytes) / 2 / BYTES_IN_REDIS)));
  await Promise.all(deployments.map((one) => one.untilArchived()));
  say('the lasting load');
  using _ = quotas.limit(deployments.flatMap(({ pids }) => pids));
  const runs = await Promise.all(
    deployments.map((one) =>
      Promise.all([one.send(kind, SETTLE_MS + durationMs), sleep(SETTLE_MS).then(() => one.observe(durationMs))]),
    ),
  );

  return runs.map(([result, { readings, cpuSeconds, shareSealedInVain }]) => {
    const savedItems = savedIn(result, SETTLE_MS, durationMs);
    const perSecond = (savedItems / durationMs) * 1_000;
    const others = Object.entries({ 507: 0, ...result.statuses }).filter(([status]) => status !== '201');
    const details = {
      ...Object.fromEntries(others.map(([status, count]) => [`responses with ${status}`, count])),
      'slowest response, ms': result.latencyMs.at(-1) ?? Number.NaN,
      'sealed in vain, %': 100 * shareSealedInVain,
      'growth of the index, calculated, MB per hour': (perSecond * 3_600 * INDEX_BYTES_PER_ITEM) / 1e6,
      ...cpuDetails(cpuSeconds, savedItems),
    };
    return { perSecond, trend: trendOf(readings, { savedItems, limitBytes }), details };
  });
}
