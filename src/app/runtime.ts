// Composition root: opens what the service needs, wires it, and closes it in reverse order. `start` has three parts: the files,
// the store with what works on it, and the servers.
import type { RulesOfClient } from '../features/auth/client-rules.ts';
import { pushMarkOf } from '../features/auth/keyring.ts';
import { trustedProxies } from '../lib/trusted-proxy.ts';
import { type AppDeps, buildApp, buildOpsApp, buildStreamApp, urlOf } from '../http/app.ts';
import { ENDLESS_TIMES } from '../http/server/limits.ts';
import { RateLimit } from '../http/admission/limits/rate-limit.ts';
import { listenWidely, stopListening } from '../http/admission/overload/listeners.ts';
import type { Logger } from '../lib/observability/logger.ts';
import { createMetrics, type Metrics } from '../lib/observability/metrics.ts';
import { Readiness } from '../lib/observability/readiness.ts';
import type { OpenTracing } from '../lib/observability/tracing-export.ts';
import { SETUP_PROBLEMS } from '../redis/checks/setup-problem.ts';
import { UNCONFIRMED_REASONS } from '../redis/connection/faults.ts';
import { LOCK_OUTCOMES } from '../features/items/redis/save/content-locks.ts';
import type { StoreHooks } from '../features/items/redis/save/save-store.ts';
import { CONNECTIONS } from './store.ts';
import { EventFinder } from '../features/search/event-finder.ts';
import { latestSnapshots } from '../features/status/snapshots.ts';
import type { LocalPull } from '../features/push-request/pulled-items.ts';
import { allowedHostsOf, type Config, ConfigError } from './config.ts';
import type { Running } from './entry.ts';
import { readErasureStatus } from './erasure-status.ts';
import { drainMsOf, shutDown } from './shutdown.ts';
import { type Start, type StartedFiles, startFiles } from './start-files.ts';
import { type StartedStore, startStore } from './start-store.ts';
import { watchStore } from './store-watch.ts';

/**
 * How many connections can wait while an instance is busy. It equals nginx's limit of requests from one address. With
 * Node's default of 511, one client could fill the queue and cause 504 for others. Linux may lower it (`net.core.somaxconn`).
 */
const LISTEN_BACKLOG = 4_096;

/** Longer than any failover. After this time, the instance itself has lost its connection. */
const STORE_LOST_AFTER_MS = 15_000;

/** To send the last spans during a shutdown. */
const TRACING_GRACE_MS = 1_000;

/**
 * Starts the service and resolves when it listens. /readyz shows when it accepts traffic. Calls `onFatal` if the stored
 * data needs other settings.
 */
export async function start(
  config: Config,
  version: string,
  logger: Logger,
  onFatal: (error: Error) => void,
  hooks: StoreHooks = {},
): Promise<Running & { readonly localPull: LocalPull | undefined }> {
  const isTrustedProxy = readTrustedProxies(config);
  await using undo = new AsyncDisposableStack();
  const readiness = new Readiness(STORE_LOST_AFTER_MS);
  // The store counts in the metrics, and three gauges read the store when they are scraped.
  let measured: StartedStore | undefined;
  const metrics = createMetrics({
    connections: CONNECTIONS,
    unconfirmedReasons: UNCONFIRMED_REASONS,
    lockOutcomes: LOCK_OUTCOMES,
    buildInfo: { version, node: process.version },
    pendingSaves: () => measured?.queue.pending ?? 0,
    usesRedisUrl: config.REDIS_URL !== undefined,
    isSmall: config.isSmall === true,
    checks: {
      kinds: SETUP_PROBLEMS,
      problems: () => measured?.store.checks.problems ?? [],
    },
    shards: () => (config.REDIS_CLUSTER === undefined ? [] : (measured?.store.reports.shards() ?? [])),
  });
  const tracing = await openTracing(config, version, metrics, logger);
  undo.defer(() => tracing?.close(TRACING_GRACE_MS));

  const shared: Start = { config, logger, metrics, readiness, undo };
  const files = await startFiles(shared);
  const started = await startStore(shared, files, version, hooks);
  measured = started;
  const deps = { ...appDepsOf(shared, files, started), isTrustedProxy, tracer: tracing?.tracer ?? null };
  const { app, streams, ops } = await startServers(shared, started, deps, onFatal);

  const rest = undo.move();
  return {
    url: urlOf(app),
    opsUrl: ops && urlOf(ops),
    localPull: app.localPull,
    async close() {
      readiness.drain();
      // Not at once, because the streams for which this instance has offered itself are still on their way.
      if (streams !== null)
        setTimeout(() => void stopListening(streams.server), drainMsOf(config.SHUTDOWN_GRACE_MS) / 2);
      // Feeds and status pages do not end by themselves. Their clients reconnect to another instance.
      started.store.feed.close();
      started.status.drain();
      started.notices.stop();
      started.retention.stop();
      const steps = [
        ['close server', () => Promise.all([app.close(), streams?.close()])],
        ['finish saves', () => started.queue.close()],
        ['close the rest', () => rest.disposeAsync()],
      ] as const;
      await shutDown(steps, config.SHUTDOWN_GRACE_MS, logger);
    },
  };
}

function appDepsOf(
  { config, logger, readiness }: Start,
  { keys, clientRules, sourceWatch, holdingLocation }: StartedFiles,
  {
    store,
    site,
    subscriptions,
    senders,
    setup,
    retention,
    rejected,
    queue,
    saving,
    holding,
    processRegistry,
    status,
    notices,
    proxyWatch,
    loadWatch,
  }: StartedStore,
): Omit<AppDeps, 'isTrustedProxy' | 'tracer'> {
  return {
    ...saving,
    logger,
    readiness,
    objects: store.objects,
    erasure: store.erasure,
    erasureStatus: (query) =>
      readErasureStatus(
        { store, holdingLocation, site: config.SITE, heldElsewhereSinceMs: processRegistry.heldElsewhereSinceMs() },
        query,
      ),
    feed: store.feed,
    events: new EventFinder(store.eventLog, store.items, {
      isSaving: () => queue.pending > 0,
      repeats: store.history,
    }),
    maxFeedConsumers: config.MAX_FEED_CONSUMERS,
    times: ENDLESS_TIMES,
    // The rest is for the saves that they have started.
    streamGraceMs: config.SHUTDOWN_GRACE_MS / 3,
    hold: holding?.hold ?? null,
    partitions: () => store.partitions(),
    cursorSecret: () => store.deliveries.receiptSecret(),
    takeovers: site?.takeovers,
    maxContentBytes: config.MAX_CONTENT_BYTES,
    maxContentLevels: config.MAX_CONTENT_LEVELS,
    servesMetrics: config.METRICS_PORT === undefined,
    corsOrigins: config.CORS_ORIGINS ?? null,
    allowedHosts: allowedHostsOf(config),
    publicUrl: config.PUBLIC_URL ?? null,
    proxyWatch,
    keys: keys.check,
    isLocalWithoutKeys: config.AUTH !== 'off',
    subscriptions: {
      subscriptionConfigs: subscriptions.entries,
      deliveries: store.deliveries,
      swapToken: store.swapToken,
      onBusyPushWorker: () => loadWatch.noteBusyPushWorker(),
      pushMark: pushMarkOf(config.PUSH_KEY),
    },
    sourceWatch,
    retention,
    notices,
    rejected,
    snapshot: latestSnapshots(status),
    senders,
    setup,
    clientRules: clientRules.of,
    rateLimit: openRateLimit(config, clientRules.of, saving.nowMs),
    // With API keys, the status page is only on the port for operators.
    status: config.API_KEYS_FILE === undefined ? status : null,
  };
}

/** Listens, and watches the store until the instance is ready and from then on. */
async function startServers(
  { config, logger, readiness, undo }: Start,
  { store, site, checkFiles, setup, migrations, holding, findings, status }: StartedStore,
  deps: AppDeps,
  onFatal: (error: Error) => void,
) {
  const app = undo.use(await buildApp(deps));
  const streams = config.STREAM_PORT === undefined ? null : undo.use(await buildStreamApp(deps));
  const opsDeps = { ...deps, status, targets: config.METRICS_TARGETS };
  const ops = config.METRICS_PORT === undefined ? null : undo.use(await buildOpsApp(deps, opsDeps));

  await listenWidely(app, { host: config.HOST, port: config.PORT, backlog: LISTEN_BACKLOG });
  await ops?.listen({ host: config.HOST, port: config.METRICS_PORT ?? 0 });
  let listening: Promise<unknown> | undefined;
  const listenForStreams = async (): Promise<void> => {
    const options = { host: config.HOST, port: config.STREAM_PORT ?? 0, backlog: LISTEN_BACKLOG };
    if (!readiness.isDraining) await (listening ??= streams?.listen(options).catch(onFatal));
  };
  // Otherwise nginx would give streams a 502, which does not say why.
  void site?.passive.then(listenForStreams);
  const beforeReady = async (): Promise<string | null> => {
    await setup.known.refresh();
    const lost = await checkFiles();
    await holding?.prepare();
    if (lost !== null) return lost;
    // After the configuration, because a step needs the subscriptions.
    await migrations.run();
    await listenForStreams();
    return null;
  };
  const refuse = (reason: string): void => onFatal(new ConfigError(reason));
  undo.defer(watchStore(store, readiness, { logger, findings }, refuse, beforeReady));
  return { app, streams, ops };
}

function readTrustedProxies(config: Config): (address: string | undefined) => boolean {
  try {
    return trustedProxies(config.TRUST_PROXY ?? []);
  } catch (error) {
    throw new ConfigError((error as Error).message);
  }
}

/** Null without a collector. Then OpenTelemetry is not loaded. */
async function openTracing(
  config: Config,
  version: string,
  { set }: Metrics,
  logger: Logger,
): Promise<OpenTracing | null> {
  const endpoint = config.OTEL_EXPORTER_OTLP_ENDPOINT;
  if (endpoint === undefined) return null;
  const tracing = await import('../lib/observability/tracing-export.ts');
  const { OTEL_TRACES_SAMPLER: sampler, OTEL_TRACES_SAMPLER_ARG: ratio, OTEL_SERVICE_NAME: serviceName } = config;
  return tracing.openTracing({ endpoint, sampler, ratio, serviceName, version }, set, logger);
}

function openRateLimit(config: Config, clientRules: RulesOfClient, nowMs: () => number): RateLimit {
  const { RATE_LIMIT_PER_SECOND: perSecond = null, MAX_REQUESTS_PER_CLIENT: maxConcurrent = null } = config;
  return new RateLimit({
    perSecond,
    burst: config.RATE_LIMIT_BURST ?? 2 * (perSecond ?? 1),
    maxConcurrent,
    clientRules,
    nowMs,
  });
}
