// Made-up counts for the hours before the demo, so that its charts show a day. No request can save an event in the past.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { roundedMs } from '../../src/features/history/attempt-counter.ts';
import { RANGES, type Counter } from '../../src/features/history/store.ts';
import { type Environment, loadConfig } from '../../src/app/config.ts';
import { openCommandStore, readLayout } from '../../src/app/open-command-store.ts';
import { storeSettings } from '../../src/app/store-settings.ts';

const PEAK = { hour: 16, ordersPerStep: 60 };
const WEBHOOKS_PER_ORDER = { stripe: 1, shopify: 2, warehouse: 1 };
const DELIVERIES_PER_ORDER = { billing: 1, crm: 2, shipping: 1, analytics: 4 };

function countersAt(atMs: number): Counter[] {
  const ofDay = 0.55 + 0.45 * Math.cos(((new Date(atMs).getHours() - PEAK.hour) / 12) * Math.PI);
  const orders = Math.round(PEAK.ordersPerStep * ofDay * (0.7 + 0.6 * Math.random()));
  const received = Object.entries(WEBHOOKS_PER_ORDER).map(([name, each]): Counter => ({
    series: { kind: 'source', name },
    counts: [each * orders],
    isEvent: false,
  }));
  const delivered = Object.entries(DELIVERIES_PER_ORDER).map(([name, each]): Counter => {
    const count = each * orders;
    const attempts = { durations: { [roundedMs(3 + count / 10)]: count }, causes: {}, streak: count };
    return { series: { kind: 'subscription', name }, counts: [count], isEvent: false, attempts };
  });
  return [...received, ...delivered];
}

const read = (path: string): string => readFileSync(path, 'utf8');

/** `dir` has the data of `npm run up`. Steps that have counts stay as they are. */
export async function addEarlierHours(dir: string): Promise<void> {
  const store = openCommandStore(
    storeSettings(loadConfig(JSON.parse(read(join(dir, 'instance.json'))) as Environment, read)),
  );
  try {
    await readLayout(store);
    const { points } = await store.history.read({ kind: 'source', name: 'stripe' }, 'day', Date.now());
    // The last hour has only real counts, because problems are derived from it.
    const untilMs = Date.now() - RANGES.hour.steps * RANGES.hour.stepMs;
    for (const { atMs, counts } of points)
      if (atMs < untilMs && counts.length === 0)
        await store.history.addCounters({ atMs, counts: countersAt(atMs), rejections: [] });
  } finally {
    await store.close(250);
  }
}
