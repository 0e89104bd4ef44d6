// Composition root of the push workers: one for each subscription with an endpoint.
import { lookup } from 'node:dns';
import { setTimeout as sleep } from 'node:timers/promises';
import { pushMarkOf } from '../features/auth/keyring.ts';
import { buildHealthApp } from '../http/routes/health/health-app.ts';
import { urlOf } from '../http/server/base-app.ts';
import type { Logger } from '../lib/observability/logger.ts';
import { Readiness } from '../lib/observability/readiness.ts';
import type { Mistake, Endpoint } from '../features/push-request/read-endpoints.ts';
import type { Running } from '../app/entry.ts';
import type { LocalPull } from '../features/push-request/pulled-items.ts';
import { curableStatuses, isRequestNew } from './curable-statuses.ts';
import { LargeItems } from './large-items.ts';
import { openEndpoints } from './open-endpoints.ts';
import type { PushConfig } from './push-config.ts';
import { createPushMetrics, removeSeries, startSeries } from './push-metrics.ts';
import { PushWorker } from './push-worker.ts';
import { EndpointReports } from './endpoint-reports.ts';
import { ServiceChannels } from './service-channel.ts';
import { sharingThrough } from './shared-token.ts';

/** Until the instances have noticed that the pulls of a replaced worker are over. An item for those would wait for its lease. */
const HANDOVER_MS = 250;

/** A worker goes on while this stays the same. */
const identityOf = (endpoint: Endpoint | Mistake | undefined): string => JSON.stringify({ ...endpoint, signers: null });

/** Starts the workers, and resolves when the port for health checks and metrics listens. */
export async function startPush(
  config: PushConfig,
  version: string,
  logger: Logger,
  localPull?: LocalPull,
): Promise<Running> {
  const metrics = createPushMetrics({ connections: [], buildInfo: { version, node: process.version } });
  const { PUSH_KEY: key, ITEMS_URL: baseUrl } = config;
  const channels = new ServiceChannels(baseUrl, key, { instanceUrls: config.INSTANCE_URLS, localPull });
  const { proxy } = config;
  if (proxy !== null) logger.info({ host: proxy.url?.host }, 'endpoints with https:// are reached through HTTPS_PROXY');
  const reports = new EndpointReports(baseUrl, key);
  const largeItems = new LargeItems(channels);
  // The small deployment has no other process.
  const sharing = sharingThrough(localPull === undefined ? (swap) => channels.swapToken(swap) : null, key);
  const deps = {
    channels,
    sharing,
    largeItems,
    network: { lookup, proxy },
    mark: pushMarkOf(key),
    metrics,
    logger,
    reports,
  };
  const workers = new Map<string, { readonly worker: PushWorker | null; readonly endpoint: string }>();
  /** Also while a file has a mistake. */
  const lastUsable = new Map<string, { readonly endpoint: Endpoint; readonly worker: PushWorker }>();
  const startWorker = (name: string, endpoint: Endpoint): PushWorker => {
    const before = lastUsable.get(name);
    if (before === undefined) startSeries(metrics, name);
    // Before its first request, so that no item is resent that has failed with the new entry.
    const resent = sleep(before === undefined ? 0 : HANDOVER_MS).then(() =>
      reports.resend(name, curableStatuses(endpoint, before?.endpoint)),
    );
    const worker = new PushWorker(name, endpoint, deps, { ready: resent, isDown: before?.worker.isDown ?? false });
    lastUsable.set(name, { endpoint, worker });
    metrics.timeout.set({ subscription: name }, endpoint.timeoutSeconds);
    return worker;
  };
  const renewSigners = (name: string, endpoint: Endpoint, worker: PushWorker): void => {
    const before = lastUsable.get(name)?.endpoint;
    lastUsable.set(name, { endpoint, worker });
    worker.useSigners(endpoint.signers);
    if (isRequestNew(endpoint, before)) void reports.resend(name, curableStatuses(endpoint, before));
  };
  /** A shutdown also waits for the requests of replaced workers. */
  const closing = new Set<Promise<void>>();
  const close = (worker: PushWorker | null): void => {
    if (worker === null) return;
    const closed = worker.close(config.SHUTDOWN_GRACE_MS).finally(() => closing.delete(closed));
    closing.add(closed);
  };
  const replaced = (next: ReadonlyMap<string, Endpoint | Mistake>): void => {
    for (const [name, { worker, endpoint }] of workers) {
      if (identityOf(next.get(name)) === endpoint) continue;
      workers.delete(name);
      reports.forget(name);
      metrics.timeout.remove({ subscription: name });
      if (!next.has(name)) {
        lastUsable.delete(name);
        removeSeries(metrics, name);
      }
      close(worker);
    }
    for (const [name, endpoint] of next) {
      const isUsable = !('mistake' in endpoint);
      const running = workers.get(name)?.worker;
      if (running && isUsable) renewSigners(name, endpoint, running);
      if (workers.has(name)) continue;
      workers.set(name, {
        worker: isUsable ? startWorker(name, endpoint) : null,
        endpoint: identityOf(endpoint),
      });
      if (isUsable) continue;
      reports.set(name, endpoint.mistake);
      logger.error({ subscription: name, reason: endpoint.mistake }, 'nothing is pushed for this subscription');
    }
  };
  const endpoints = openEndpoints(config, channels, replaced, { metrics, logger });
  const readiness = new Readiness(Infinity);
  readiness.storeResponded(true);
  readiness.started();
  const app = await buildHealthApp({ logger, metrics, readiness, isTrustedProxy: () => false });
  await app.listen({ host: config.HOST, port: config.PORT });
  return {
    url: urlOf(app),
    async close() {
      endpoints.stop();
      // The whole grace time, which is the default timeout of a request. The process has some seconds more for the results.
      for (const { worker } of workers.values()) close(worker);
      await Promise.all(closing);
      reports.close();
      channels.close();
      await app.close();
    },
  };
}
