// The second part of an instance's start: Redis, and everything that works on it without a request.
import { randomUUID } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { performance as ofProcess } from 'node:perf_hooks';
import { ANONYMOUS } from '../features/auth/key-file.ts';
import { ProxyWatch } from '../http/admission/access/proxy-watch.ts';
import { ClientHealth } from '../features/sender-health/client-health.ts';
import { ClientWatch } from '../http/routes/clients/client-watch.ts';
import { SourceHealth } from '../features/sender-health/source-health.ts';
import { BatchAdmission } from '../http/admission/limits/batch-admission.ts';
import { Floods } from '../http/admission/overload/floods.ts';
import type { LateSaveDeps } from '../features/intake/late-save.ts';
import { systemClock } from '../model/ports.ts';
import { SaveQueue } from '../features/items/save-queue.ts';
import { sourceCalled } from '../model/space.ts';
import { observeSaves, observeStore } from '../lib/observability/metrics.ts';
import { addUpkeepMetrics } from '../lib/observability/upkeep-metrics.ts';
import type { StoreHooks } from '../features/items/redis/save/save-store.ts';
import { openStore } from './store.ts';
import { StatusAggregator } from '../features/status/aggregator.ts';
import { LoadWatch } from '../features/status/load-watch.ts';
import { sharedChannel } from '../features/status/shared-channel.ts';
import { withCommit } from './commit.ts';
import { Findings, findingsOf } from './findings.ts';
import { lookForNotices } from './look-for-notices.ts';
import { findLostFile } from './open-file.ts';
import { openHolding } from './open-holding.ts';
import { openRejected } from './open-rejected.ts';
import { openMigrations } from './open-migrations.ts';
import { openNotices } from './open-notices.ts';
import { openRecorder } from './open-recorder.ts';
import { openRetention } from './open-retention.ts';
import { openProcessRegistry } from './open-process-registry.ts';
import { openSetup } from './open-setup.ts';
import { type OpenSite, openSite } from './open-site.ts';
import { openSubscriptions } from './open-subscriptions.ts';
import { openScheduler } from './open-scheduler.ts';
import { watchRedisDisk } from './redis-disk.ts';
import type { Start, StartedFiles } from './start-files.ts';
import { fileProblems, saveTotals, sourceTotals } from './status-totals.ts';
import { storeSettings } from './store-settings.ts';
import { watchExpiries } from './watch-expiries.ts';
import { watchLastWebhooks } from './watch-last-webhooks.ts';

const SHARED_NAME =
  'an API client has the name of a webhook source: what one of them saves can keep an event of the other from its consumers';

const STATUS_INTERVAL_MS = 1_000;
/** To send the last replies during a shutdown. */
const REDIS_GRACE_MS = 250;

export type StartedStore = Awaited<ReturnType<typeof startStore>>;

export async function startStore(start: Start, files: StartedFiles, version: string, hooks: StoreHooks) {
  const { config, logger, metrics, readiness, undo } = start;
  const { reporting, keys, sources, sourceNames, sourceWatch, archive, holdingLocation } = files;

  // The store serves only while its site is active, and the site learns of a takeover also through the store.
  let site: OpenSite | null = null;
  const isSiteActive = config.SITE === undefined ? undefined : () => site?.isActive() === true;
  const isWebhookSource = (name: string): boolean =>
    sourceCalled(name, sources.entries()) !== undefined && name !== ANONYMOUS && !keys.clients().has(name);
  const hasWebhookSources = (): boolean => sources.entries().size > 0;
  const settings = { ...storeSettings(config), archive, isSiteActive, isWebhookSource, hasWebhookSources };
  const store = openStore(settings, observeStore(metrics, logger), hooks);
  undo.defer(() => store.close(REDIS_GRACE_MS));
  site = openSite(config, { store: store.site, files: holdingLocation, readiness, metrics, logger });
  undo.defer(() => site?.close());
  addUpkeepMetrics(metrics.set, {
    certificates: config.TLS,
    disk: config.REDIS_DISK_PATH,
    lastBackup: store.lastBackup,
  });

  const changes = new EventEmitter();
  const checkFiles = async (): Promise<string | null> => {
    const lost = await findLostFile(config, store, logger, files.clientRules.areAny());
    const shared = sourceNames().filter((name) => keys.clients().has(name));
    if (shared.length > 0) logger.error({ names: shared.join(', ') }, SHARED_NAME);
    return lost;
  };
  files.fileChanges.on('change', () => {
    changes.emit('change');
    checkFiles().catch(() => {});
  });
  const subscriptions = openSubscriptions(config, store, reporting);
  undo.defer(subscriptions.stop);
  const senders = (): string[] => [ANONYMOUS, ...keys.clients(), ...sourceNames()];
  const { contentRetentionMs = null } = storeSettings(config);
  const retention = openRetention({
    store: store.retention,
    deliveries: store.deliveries,
    subscriptions: () => subscriptions.entries().values(),
    sources,
    // First called when the instance is ready.
    refreshSetup: (): Promise<void> => setup.known.refresh(),
    changes,
    clients: keys.clients,
    contentRetentionMs,
    readiness,
    auditLog: files.auditLog,
    logger,
  });
  undo.defer(retention.stop);
  const setup = await openSetup(
    config,
    {
      store: store.storedSetup,
      deliveries: store.deliveries,
      sources,
      subscriptions,
      files: holdingLocation,
      changes,
      senders,
      clients: keys.clients,
      countDue: (rule) => retention.job.countFor(rule),
      countRejected: async (source) => (await store.rejected.read(source, 0)).count,
      newestEvents: async (source, space) => (await store.items.list('desc', 10, { space, source })).items,
      contentRetentionMs,
      isPassive: () => readiness.passiveBecause !== null,
    },
    reporting,
  );
  undo.defer(setup.stop);
  site?.useSetup(setup.known);
  const migrations = openMigrations(store, subscriptions.entries, start);
  undo.defer(migrations.stop);

  const { recorder, close: closeRecorder } = openRecorder(store.history, metrics, sources.entries, (name) =>
    sourceWatch.acceptedMs(name),
  );
  undo.defer(closeRecorder);
  const history = { recorder, store: store.history };
  const clients = new ClientWatch(metrics, recorder);
  const useKeys = (): void => clients.useKeys(keys.check.areRequired() ? keys.records() : null);
  useKeys();
  files.fileChanges.on('change', useKeys);
  const rejected = openRejected(store.rejected, sources.entries);
  undo.defer(rejected.close);

  const queue = new SaveQueue(
    { store, clock: systemClock, random: Math.random, observer: observeSaves(metrics) },
    { maxPendingSaves: config.MAX_PENDING_SAVES, maxBusyMs: config.LOCK_WAIT_MS },
  );
  const saving = {
    submit: (request, waiter) => queue.submit(request, waiter),
    admission: new BatchAdmission(config.MAX_PENDING_SAVES),
    saveDeadlineMs: config.SAVE_DEADLINE_MS,
    nowMs: () => performance.now(),
    store: store.items,
    sources: { get: (name) => sources.entries().get(name) },
    retention,
    auditLog: files.auditLog,
    history,
    metrics,
  } satisfies LateSaveDeps;
  const scheduler = openScheduler(queue, recorder);
  const holdingStore = site?.holdingIn(store.holding) ?? store.holding;
  const forgetAfterMs = config.FORGET_AFTER;
  const holding = openHolding({
    ...saving,
    files: holdingLocation,
    holdingStore,
    readiness,
    logger,
    scheduler,
    forgetAfterMs,
  });
  undo.defer(() => holding?.close());

  const findings = new Findings(logger);
  findings.addUnlogged(() => fileProblems(metrics, reporting.unreadable));
  findings.addUnlogged(() => findingsOf('archive', store.archiveProblems()));
  findings.addOfStore(() => store.checks.problems);
  const disk = watchRedisDisk(config.REDIS_DISK_PATH);
  undo.defer(disk.stop);
  findings.add(() => findingsOf('redis-disk', disk.problems()));
  findings.add(() => findingsOf('clock-ahead', store.clockProblems()));
  findings.add(() => findingsOf('holding', holding?.state().problems));
  findings.add(() => findingsOf('setup', [...migrations.problems(), ...setup.problems()]));
  findings.add(() => site?.problems() ?? []);
  const expiries = watchExpiries(config, {
    keys: keys.records,
    subscriptionConfigs: subscriptions.entries,
    known: setup.known,
  });
  undo.defer(expiries.stop);
  findings.add(expiries.problems);
  findings.addUnlogged(() => sourceWatch.problems);
  const proxyWatch = new ProxyWatch(() => performance.now());
  findings.addUnlogged(() => proxyWatch.problems);

  const id = randomUUID();
  const channel = sharedChannel(store.reports.channel);
  const processRegistry = await openProcessRegistry(config, id, channel, () => holding?.state().sinceMs ?? undefined);
  undo.defer(processRegistry.stop);
  findings.add(() => findingsOf('setup', processRegistry.fileProblems()));
  metrics.instanceInfo.set({ name: processRegistry.name }, 1);
  const self = { id, name: processRegistry.name, version: withCommit(version), startedAt: Date.now() };
  const { PUBLIC_URL: publicUrl = null, MAX_CONTENT_BYTES: maxContentBytes } = config;
  const sourceHealth = new SourceHealth({ history, rejected, metrics, publicUrl, maxContentBytes, retention });
  const lastWebhooks = watchLastWebhooks({
    sources: sources.entries,
    lastWebhookMs: (source) => sourceHealth.lastWebhookMs(source),
    gauge: metrics.sourceLastWebhook,
  });
  undo.defer(() => lastWebhooks.close());
  const clientHealth = new ClientHealth({ history, clients });
  const loadWatch = new LoadWatch({
    ...store.load,
    activeMs: () => ofProcess.eventLoopUtilization().active,
    pendingSaves: () => queue.pending,
    pushes: subscriptions.pushes,
  });
  const status = new StatusAggregator({
    ...store.reports,
    channel,
    processRegistry,
    measure: async () => ({
      ...self,
      state: readiness.report().status,
      totals: await saveTotals(metrics),
      waiting: queue.pending + scheduler.waiting,
      sources: await sourceTotals(metrics),
      findings: await findings.all(),
    }),
    load: (totals) => loadWatch.measure(totals),
    isSmall: config.isSmall === true,
    problemsOfSources: async () =>
      (await Promise.all([sourceHealth.problemsOf(sources.entries().values()), clientHealth.problems()])).flat(),
    subscriptions: subscriptions.counts,
    holding: () => holding?.state() ?? null,
    intervalMs: STATUS_INTERVAL_MS,
  });
  undo.defer(() => status.stop());

  const notices = openNotices(config, {
    store: store.notices,
    subscriptionConfigs: subscriptions.entries,
    counts: subscriptions.counts,
    look: () =>
      lookForNotices(config, {
        status,
        sources: sources.entries,
        sourceHealth,
        clientHealth,
        subscriptionConfigs: subscriptions.entries,
        history: store.history,
        readiness,
      }),
    outageCause: store.reports.outageCause,
    heldWebhooks: () => holding?.state().webhooks ?? 0,
    readiness,
    logger,
    submit: saving.submit,
    sourceWatch,
  });
  undo.defer(() => notices.stop());
  holding?.onSavedHeld((...held) => notices.savedHeld(...held));

  return {
    store,
    site,
    checkFiles,
    subscriptions,
    senders,
    setup,
    migrations,
    retention,
    rejected,
    queue,
    saving: { ...saving, clients, scheduler, floods: new Floods(saving.nowMs) },
    holding,
    processRegistry,
    findings,
    status,
    notices,
    proxyWatch,
    loadWatch,
  };
}
