// Opens Redis as an instance does, for a command that ends by itself.
import { setTimeout as sleep } from 'node:timers/promises';
import { createLogger } from '../lib/observability/logger.ts';
import { createMetrics, observeStore } from '../lib/observability/metrics.ts';
import { openStore, type RedisStore, type StoreSettings } from './store.ts';

/** Longer than a failover. */
const CONNECT_TIMEOUT_MS = 60_000;

/** Returns at once. It lets nothing expire or be forgotten, and nobody reads its metrics. */
export function openCommandStore(settings: StoreSettings): RedisStore {
  const labels = { connections: [], unconfirmedReasons: [], lockOutcomes: [], pendingSaves: () => 0 };
  const metrics = createMetrics({ ...labels, buildInfo: { version: '', node: process.version } });
  const keeping = { ...settings, contentRetentionMs: undefined, forgetAfterMs: undefined };
  return openStore(keeping, observeStore(metrics, createLogger('silent')));
}

/** Resolves when the store can be used. */
export async function readLayout(store: RedisStore): Promise<void> {
  const deadlineMs = performance.now() + CONNECT_TIMEOUT_MS;
  for (;;) {
    const result = await store.checkDataVersion().catch((error: Error) => error);
    if (result === null) return;
    if (typeof result === 'string') throw new Error(result);
    if (performance.now() > deadlineMs) throw result;
    await sleep(100);
  }
}
