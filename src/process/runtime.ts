// Composition root: opens what the service needs, wires it, and closes it in reverse order.
import { randomUUID } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { hostname } from 'node:os';
import { buildApp, buildOpsApp, buildStreamApp, urlOf } from '../http/app.ts';
import { ANONYMOUS } from '../access/key-file.ts';
import { pushMarkOf } from '../access/keyring.ts';
import type { AppDeps } from '../http/app-deps.ts';
import { withCommit } from './commit.ts';
import { type Config, ConfigError } from './config.ts';
import type { Running } from './entry.ts';
import { BatchAdmission } from '../http/save/batch-admission.ts';
import { SourceHealth } from '../http/evidence/source-health.ts';
import { RateLimit } from '../http/limits/rate-limit.ts';
import { ENDLESS_TIMES } from '../http/limits/limits.ts';
import { trustedProxies } from '../http/access/trusted-proxy.ts';
import { systemClock } from '../items/ports.ts';
import { SaveQueue } from '../items/save-queue.ts';
import { inSpace } from '../items/space.ts';
import { type AuditLog, openAuditLog } from '../observability/audit-log.ts';
import type { Logger } from '../observability/logger.ts';
import { createMetrics, type Metrics, observeSaves, observeStore } from '../observability/metrics.ts';
import { Readiness } from '../observability/readiness.ts';
import { addUpkeepMetrics } from '../observability/upkeep-metrics.ts';
import type { OpenTracing } from '../observability/tracing-export.ts';
import { Findings, findingsOf } from './findings.ts';
import { openArchiveFiles, openFiles } from './open-archive-files.ts';
import { findLostFile } from './open-file.ts';
import { openHolding } from './open-holding.ts';
import { openKept } from './open-kept.ts';
import { openKeys } from './open-keys.ts';
import { openNotices } from './open-notices.ts';
import { openRecorder } from './open-recorder.ts';
import { openSetup } from './open-setup.ts';
import { type OpenSite, openSite } from './open-site.ts';
import { openSources, watchSources } from './open-sources.ts';
import { openSubscriptions } from './open-subscriptions.ts';
import { LOCK_OUTCOMES } from '../redis/save/content-locks.ts';
import { UNCONFIRMED_REASONS } from '../redis/connection/faults.ts';
import type { StoreHooks } from '../redis/save/save-store.ts';
import { CONNECTIONS, openStore } from '../redis/store.ts';
import { SETUP_PROBLEMS } from '../redis/checks/setup-problem.ts';
import { EventFinder } from '../search/event-finder.ts';
import { StatusAggregator } from '../status/aggregator.ts';
import { latestSnapshots } from '../status/snapshots.ts';
import { shutDown } from './shutdown.ts';
import { fileProblems, saveTotals, sourceTotals } from './status-totals.ts';
import { storeSettings } from './store-settings.ts';
import { addStoreFindings, watchStore } from './store-watch.ts';

/**
 * How many connections can wait while an instance is busy. It equals nginx's limit of requests from one address. With
 * Node's default of 511, one client could fill the queue and cause 504 for others. Linux may lower it (`net.core.somaxconn`).
 */
const LISTEN_BACKLOG = 4_096;

const SHARED_NAME =
  'an API client has the name of a webhook source: what one of them saves can keep an event of the other from its consumers';

/** Longer than any failover. After this time, the instance itself has lost its connection. */
const STORE_LOST_AFTER_MS = 15_000;

const STATUS_INTERVAL_MS = 1_000;
/** To send the last replies and spans during a shutdown. */
const REDIS_GRACE_MS = 250;
const TRACING_GRACE_MS = 1_000;

const nowMs = (): number => performance.now();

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
): Promise<Running> {
  const isTrustedProxy = readTrustedProxies(config);
  await using undo = new AsyncDisposableStack();
  const metrics = createMetrics({
    connections: CONNECTIONS,
    unconfirmedReasons: UNCONFIRMED_REASONS,
    lockOutcomes: LOCK_OUTCOMES,
    buildInfo: { version, node: process.version },
    pendingSaves: () => queue.pending,
    usesRedisUrl: config.REDIS_URL !== undefined,
    checks: { kinds: SETUP_PROBLEMS, problems: () => redisProblems() },
    shards: () => (config.REDIS_CLUSTER === undefined ? [] : store.reports.sets()),
  });
  const tracing = await openTracing(config, version, metrics, logger);
  undo.defer(() => tracing?.close(TRACING_GRACE_MS));
  const readiness = new Readiness(STORE_LOST_AFTER_MS);
  const redisProblems = () => [...store.checks.problems, ...readiness.impairments];
  const sourceNames = (): string[] => [...sources.entries().values()].map(({ space, name }) => inSpace(space, name));
  const checkFiles = async (): Promise<string | null> => {
    const lost = await findLostFile(config, store, logger);
    const shared = sourceNames().filter((name) => keys.clients().has(name));
    if (shared.length > 0) logger.error({ names: shared.join(', ') }, SHARED_NAME);
    return lost;
  };
  const changes = new EventEmitter();
  const changed = (): void => {
    changes.emit('change');
    checkFiles().catch(() => {});
  };
  const reporting = { metrics, logger, changed };
  const keys = openKeys(config, readiness, reporting);
  undo.defer(keys.stop);
  const sourceWatch = watchSources(metrics, logger);
  const sources = openSources(config, () => keys.check.areRequired(), { ...reporting, sourceWatch });
  undo.defer(sources.stop);
  if (config.CORS_ORIGINS === '*' && !keys.check.areRequired())
    logger.warn('CORS_ORIGINS is *, and no API key is required: every website can read, save and erase items');
  if (config.CORS_ORIGINS !== '*' && config.CORS_ORIGINS?.some((origin) => origin.includes('*')) === true)
    logger.warn('CORS_ORIGINS has a pattern, which matches no origin: list each origin');
  const auditLog = openAudit(config, metrics, logger);
  undo.defer(async () => auditLog?.close());
  const archive = config.ARCHIVE_URL && (await openArchiveFiles(config.ARCHIVE_URL, config));
  undo.defer(() => archive?.close());
  const files = config.HOLD_URL && (await openFiles('HOLD', config.HOLD_URL, config));
  undo.defer(() => files?.close());
  let site: OpenSite | null = null;
  const isSiteActive = config.SITE === undefined ? undefined : () => site?.isActive() === true;
  const store = openStore({ ...storeSettings(config), archive, isSiteActive }, observeStore(metrics, logger), hooks);
  undo.defer(() => store.close(REDIS_GRACE_MS));
  site = openSite(config, { store: store.site, files, readiness, metrics, logger });
  undo.defer(() => site?.close());
  const isPassive = (): boolean => readiness.passiveBecause !== null;
  addUpkeepMetrics(metrics.set, { certificates: config.TLS, lastBackup: store.lastBackup });
  const subscriptions = openSubscriptions(config, store.deliveries, reporting);
  undo.defer(subscriptions.stop);
  const senders = (): string[] => [ANONYMOUS, ...keys.clients(), ...sourceNames()];
  const { storedSetup, deliveries } = store;
  const setup = await openSetup(
    config,
    {
      store: storedSetup,
      deliveries,
      sources,
      subscriptions,
      files,
      changes,
      senders,
      clients: keys.clients,
      isPassive,
    },
    reporting,
  );
  undo.defer(setup.stop);
  const { recorder, close: closeRecorder } = openRecorder(store.evidence, metrics, sources.entries, (name) =>
    sourceWatch.acceptedMs(name),
  );
  undo.defer(closeRecorder);
  const kept = openKept(store.kept, sources.entries);
  undo.defer(kept.close);
  const queue: SaveQueue = new SaveQueue(
    { store, clock: systemClock, random: Math.random, observer: observeSaves(metrics) },
    { maxPendingSaves: config.MAX_PENDING_SAVES, maxBusyMs: config.LOCK_WAIT_MS },
  );
  const admission = new BatchAdmission(config.MAX_PENDING_SAVES);
  const holding = openHolding(
    {
      files,
      store: site?.holdingIn(store.holding) ?? store.holding,
      readiness,
      admission,
      metrics,
      logger,
      onHandedIn: (...held) => notices.handedIn(...held),
    },
    () => deps,
  );
  undo.defer(() => holding?.close());
  // The host name identifies containers, the port identifies processes on one machine.
  const self = {
    id: randomUUID(),
    name: `${hostname()}:${config.PORT}`,
    version: withCommit(version),
    startedAt: Date.now(),
  };
  const evidence = { recorder, store: store.evidence };
  const sourceHealth = new SourceHealth({ evidence, kept, metrics, maxContentBytes: config.MAX_CONTENT_BYTES });
  const findings = new Findings(logger);
  findings.addUnlogged(() => fileProblems(metrics));
  findings.addUnlogged(() => findingsOf('archive', store.archiveProblems()));
  addStoreFindings(findings, store, readiness);
  findings.add(() => findingsOf('holding', holding?.state().problems));
  findings.add(() => findingsOf('setup', setup.problems()));
  findings.add(() => site?.problems() ?? []);
  findings.addUnlogged(() => sourceWatch.problems);
  const status = new StatusAggregator({
    ...store.reports,
    measure: async () => ({
      ...self,
      state: readiness.report().status,
      totals: await saveTotals(metrics),
      waiting: queue.pending,
      sources: await sourceTotals(metrics),
      findings: await findings.all(),
    }),
    problemsOfSources: () => sourceHealth.problemsOf(sources.entries().values()),
    subscriptions: subscriptions.counts,
    holding: () => holding?.state() ?? null,
    intervalMs: STATUS_INTERVAL_MS,
  });
  undo.defer(() => status.stop());
  const submit: AppDeps['submit'] = (request, waiter) => queue.submit(request, waiter);
  const notices = openNotices(config, {
    store: store.notices,
    consumers: subscriptions.entries,
    counts: subscriptions.counts,
    problems: () => status.problems(),
    heldWebhooks: () => holding?.state().webhooks ?? 0,
    readiness,
    logger,
    submit,
    sourceWatch,
  });
  undo.defer(() => notices.stop());
  const deps: AppDeps = {
    logger,
    metrics,
    readiness,
    isTrustedProxy,
    nowMs,
    store: store.items,
    erasure: store.erasure,
    feed: store.feed,
    events: new EventFinder(store.eventLog, store.items, {
      isSaving: () => queue.pending > 0,
      repeats: store.evidence,
    }),
    maxFeedConsumers: config.MAX_FEED_CONSUMERS,
    times: ENDLESS_TIMES,
    submit,
    hold: holding?.hold ?? null,
    partitions: () => store.partitions(),
    cursorSecret: () => store.deliveries.receiptSecret(),
    history: site?.history,
    saveDeadlineMs: config.SAVE_DEADLINE_MS,
    maxContentBytes: config.MAX_CONTENT_BYTES,
    maxContentLevels: config.MAX_CONTENT_LEVELS,
    hasLegacyLabels: config.FORMER_METRICS === 'on',
    admission,
    servesMetrics: config.METRICS_PORT === undefined,
    corsOrigins: config.CORS_ORIGINS ?? null,
    allowedHosts: config.ALLOWED_HOSTS ?? [],
    keys: keys.check,
    subscriptions: {
      consumers: subscriptions.entries,
      deliveries: store.deliveries,
      pushMark: pushMarkOf(config.PUSH_KEY),
    },
    sources: { get: (name) => sources.entries().get(name) },
    sourceWatch,
    evidence,
    notices,
    kept,
    snapshot: latestSnapshots(status),
    senders,
    setup,
    auditLog,
    rateLimit: openRateLimit(config),
    // With API keys, the status page is only on the port for operators.
    status: config.API_KEYS_FILE === undefined ? status : null,
    tracer: tracing?.tracer ?? null,
  };
  const app = undo.use(await buildApp(deps));
  const streams = config.STREAM_PORT === undefined ? null : undo.use(await buildStreamApp(deps));
  const opsDeps = { ...deps, status, targets: config.METRICS_TARGETS };
  const ops = config.METRICS_PORT === undefined ? null : undo.use(await buildOpsApp(deps, opsDeps));

  await app.listen({ host: config.HOST, port: config.PORT, backlog: LISTEN_BACKLOG });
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
    if (lost === null) await listenForStreams();
    return lost;
  };
  const refuse = (reason: string): void => onFatal(new ConfigError(reason));
  const impairment = async () => (subscriptions.entries().size === 0 ? null : store.subscriptionProblem());
  undo.defer(watchStore(store, readiness, { logger, findings }, refuse, beforeReady, impairment));
  const rest = undo.move();
  return {
    url: urlOf(app),
    opsUrl: ops && urlOf(ops),
    async close() {
      readiness.drain();
      // Feeds and status pages do not end by themselves. Their clients reconnect to another instance.
      store.feed.close();
      status.drain();
      notices.stop();
      const steps = [
        ['close server', () => Promise.all([app.close(), streams?.close()])],
        ['finish saves', () => queue.close()],
        ['close the rest', () => rest.disposeAsync()],
      ] as const;
      await shutDown(steps, config.SHUTDOWN_GRACE_MS, logger);
    },
  };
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
  const tracing = await import('../observability/tracing-export.ts');
  const { OTEL_TRACES_SAMPLER: sampler, OTEL_TRACES_SAMPLER_ARG: ratio, OTEL_SERVICE_NAME: serviceName } = config;
  return tracing.openTracing({ endpoint, sampler, ratio, serviceName, version }, set, logger);
}

/** Null if the audit log is off. */
function openAudit({ AUDIT_LOG: path }: Config, metrics: Metrics, logger: Logger): AuditLog | null {
  if (path === undefined) return null;
  try {
    return openAuditLog(path, metrics, logger);
  } catch (error) {
    throw new ConfigError(`AUDIT_LOG cannot be written: ${(error as NodeJS.ErrnoException).code ?? 'unknown error'}`);
  }
}

function openRateLimit(config: Config): RateLimit | null {
  const { RATE_LIMIT_PER_SECOND: perSecond = null, MAX_REQUESTS_PER_CLIENT: maxConcurrent = null } = config;
  if (perSecond === null && maxConcurrent === null) return null;
  return new RateLimit({ perSecond, burst: config.RATE_LIMIT_BURST ?? 2 * (perSecond ?? 1), maxConcurrent, nowMs });
}
