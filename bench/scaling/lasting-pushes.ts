// Pushes the backlog of one subscription again and again. Each pass must bring every event, and counts it once.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { replay, startEndpoint, SUBSCRIPTION } from '../pushes.ts';
import type { Workshop } from '../workshop.ts';
import { Deployment, type Size } from './deployment.ts';
import { trendOf } from './level.ts';
import { type Comparison, cpuDetails, type Rate } from './rate.ts';

const LIMIT_BYTES = 2 ** 30;
/** More than an instance keeps in its cache. */
const BACKLOG_PER_INSTANCE = 8_000;
const CONCURRENCY_PER_WORKER = 100;
const SETTLE_MS = 10_000;
/** More than a lease. */
const MAX_SILENCE_MS = 120_000;

export async function lastingPushes({ workshop, quotas, sizes, durationMs, say }: Comparison): Promise<Rate[]> {
  say('saving the backlog');
  const backlogs = [];
  for (const size of sizes) backlogs.push(await prepare(workshop, size));
  await Promise.all(backlogs.map(({ deployment }) => deployment.untilArchived()));
  say('the lasting load');
  using _ = quotas.limit(backlogs.flatMap(({ deployment }) => deployment.pids));
  return await Promise.all(
    backlogs.map(async ({ deployment, counts, pushFor }) => {
      const measure = async (): Promise<Rate> => {
        await sleep(SETTLE_MS);
        const before = counts.pushed;
        const [{ readings, cpuSeconds }, pushed] = await Promise.all([
          deployment.observe(durationMs),
          sleep(durationMs).then(() => counts.pushed - before),
        ]);
        return {
          perSecond: (pushed / durationMs) * 1_000,
          trend: trendOf(readings, { savedItems: 0, limitBytes: LIMIT_BYTES }),
          details: { 'pushed twice in a pass': counts.repeated, ...cpuDetails(cpuSeconds, pushed) },
        };
      };
      const [rate] = await Promise.all([measure(), pushFor(SETTLE_MS + durationMs)]);
      return rate;
    }),
  );
}

async function prepare(workshop: Workshop, size: Size) {
  const ofPass = new Set<string>();
  const counts = { pushed: 0, repeated: 0, lastMs: performance.now() };
  const { url } = await startEndpoint(workshop, (id) => {
    counts[ofPass.has(id) ? 'repeated' : 'pushed']++;
    counts.lastMs = performance.now();
    ofPass.add(id);
  });
  const subscriptionsFile = writeSubscription(workshop.dir, url, size);
  const deployment = await Deployment.start(workshop, { ...size, limitBytes: LIMIT_BYTES, subscriptionsFile });
  const events = await deployment.fill('event', BACKLOG_PER_INSTANCE * size.instances);
  const untilPassEnds = async (endMs: number): Promise<void> => {
    while (ofPass.size < events && performance.now() < endMs) {
      if (performance.now() - counts.lastMs > MAX_SILENCE_MS)
        throw new Error(`${events - ofPass.size} were not pushed`);
      await sleep(20);
    }
  };
  const pushFor = async (durationMs: number): Promise<void> => {
    for (const endMs = performance.now() + durationMs; performance.now() < endMs; await untilPassEnds(endMs)) {
      ofPass.clear();
      counts.lastMs = performance.now();
      await replay(deployment.url);
    }
  };
  await untilPassEnds(Infinity);
  return { deployment, counts, pushFor };
}

function writeSubscription(dir: string, url: string, { instances }: Size): string {
  const [file, secretFile] = [join(dir, `pushed-${instances}.json`), `pushed-${instances}.secret`];
  const push = { url, secretFile, allow: ['127.0.0.1'], concurrency: CONCURRENCY_PER_WORKER * instances };
  writeFileSync(join(dir, secretFile), randomBytes(32).toString('base64'));
  writeFileSync(file, JSON.stringify({ subscriptions: { [SUBSCRIPTION]: { from: 'beginning', push } } }));
  return file;
}
