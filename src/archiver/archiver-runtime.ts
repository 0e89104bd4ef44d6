// Composition root of the archiver: opens its parts, connects them, and closes them in reverse order.
import { explain } from '../lib/object-store/errors.ts';
import { buildHealthApp } from '../http/routes/health/health-app.ts';
import { urlOf } from '../http/server/base-app.ts';
import { observeConnections } from '../lib/observability/common-metrics.ts';
import type { Logger } from '../lib/observability/logger.ts';
import { Readiness } from '../lib/observability/readiness.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import type { Running } from '../app/entry.ts';
import { openArchiveFiles } from '../app/open-archive-files.ts';
import { shutDown } from '../app/shutdown.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import type { ArchiverConfig } from './archiver-config.ts';
import { type ArchiverMetrics, createArchiverMetrics } from './archiver-metrics.ts';
import { Archiver, type Job } from './archiver.ts';
import { connectToRedis, UNOBSERVED } from './connect-archiver.ts';
import { type ArchiverObserver, type Context, LIMITS } from './context.ts';
import { TOLERANCE_MS } from './problem-report.ts';
import { maxThreadsOf, SegmentThreads, startSegmentThread } from './segment-threads.ts';
import { SiteJob } from './site/site-job.ts';
import { openSiteStores } from './site/site-stores.ts';

const CONNECT_INTERVAL_MS = 200;
const STANDBY_INTERVAL_MS = 1_000;
/** Before it, Redis is probably still starting. */
const REPORT_AFTER_MS = 10_000;
const UNFINISHED_JOURNAL =
  'the archive may lack the items since this time: keep the data of Redis, and the next archiver adds them';

export type ArchiverOptions = Partial<Pick<Context, 'limits' | 'probe'>> & {
  /** See `ReconcilerOptions`. */
  readonly rebuilds: boolean;
};

/** Starts the archiver, and resolves when its port listens. */
export async function startArchiver(
  config: ArchiverConfig,
  version: string,
  logger: Logger,
  options: ArchiverOptions,
): Promise<Running> {
  await using undo = new AsyncDisposableStack();
  const files = await openArchiveFiles(config.ARCHIVE_URL, config);
  undo.defer(() => files.close());
  const stores = await openSiteStores(config, files, undo);
  let archiver: Archiver | null = null;
  const buildInfo = { version, node: process.version };
  const metrics = createArchiverMetrics(
    { connections: ['feed', 'command'], buildInfo },
    files,
    () => archiver,
    () => (site?.isWaiting === true ? site.copiedAtMs : null),
  );
  const readiness = new Readiness(TOLERANCE_MS);
  const redis = connectToRedis(config, files, { ...UNOBSERVED, ...observeConnections(metrics, logger) });
  undo.defer(() => redis.close());
  const threads = new SegmentThreads({
    maxThreads: maxThreadsOf(config),
    hasOwnCores: config.SEAL_THREADS !== undefined,
    start: () => startSegmentThread(config),
    noticed: (level, text) => logger[level](text),
  });
  undo.defer(() => threads.close());

  /** The last reason for each job, so that a lasting failure is logged once. */
  const logged = new Map<string, string>();
  const report = (task: string, error: Error | null): void => {
    const reason = error === null ? '' : explain(error);
    if ((logged.get(task) ?? '') === reason) return;
    logged.set(task, reason);
    if (error === null) logger.info({ task }, 'the archiver works again');
    else
      logger[error instanceof Interrupted ? 'warn' : 'error']({ task, reason }, 'the archiver failed, and tries again');
  };
  const waitsFor = (...more: string[]): void =>
    readiness.obstructedBy([...(archiver?.problems ?? []), ...more].map((text) => ({ effect: 'prevents', text })));
  const onResult = (job: Job, error: Error | null): void => {
    report(job, error);
    if (error !== null) metrics.failures.inc({ task: job });
    if (job === 'journal') readiness.storeResponded(error === null);
    if (job === 'journal' && error === null) readiness.started();
    waitsFor();
  };

  const say = (text: string): void => logger.info(text);
  const site: SiteJob | null =
    stores && new SiteJob({ ...stores, store: redis.site, archiver: () => archiver, onResult: report, say });
  undo.defer(() => site?.close());
  await site?.checkStart();

  const startedMs = performance.now();
  const connecting: PollLoop = new PollLoop(async () => {
    const mayArchive = site === null || (await site.mayArchive());
    readiness.passiveBecause = !mayArchive && site.isWaiting ? 'this site is a standby' : null;
    if (!mayArchive) return site.isWaiting ? STANDBY_INTERVAL_MS : CONNECT_INTERVAL_MS;
    const store = await redis.store().catch((error: Error) => {
      if (performance.now() - startedMs > REPORT_AFTER_MS) report('start', error);
      waitsFor(error.message.includes('enableOfflineQueue') ? 'it has no connection to Redis yet' : explain(error));
      return null;
    });
    if (store === null || connecting.isClosed) return CONNECT_INTERVAL_MS;
    connecting.close();
    const { limits = LIMITS, probe, rebuilds } = options;
    waitsFor();
    // A rebuild takes minutes, and whoever waits for the start sees its progress in /readyz.
    const observer = observeArchiver(metrics, logger, (text) => readiness.hasStarted || waitsFor(text));
    const context = { files, store, limits, probe, observer, isOfSite: site !== null, isSmall: config.isSmall };
    archiver = new Archiver(context, { rebuilds }, threads);
    archiver.start(onResult);
    return CONNECT_INTERVAL_MS;
  }, CONNECT_INTERVAL_MS);
  undo.defer(() => connecting.close());

  const app = await buildHealthApp({ logger, metrics, readiness, isTrustedProxy: () => false });
  undo.defer(() => app.close());
  await app.listen({ host: config.HOST, port: config.PORT });
  const rest = undo.move();
  return {
    url: urlOf(app),
    async close() {
      readiness.drain();
      connecting.close();
      site?.close();
      const ending = new AbortController();
      const closeRest = (): Promise<void> => {
        ending.abort();
        const sinceMs = archiver?.lacksSinceMs ?? null;
        if (sinceMs !== null) logger.error({ since: new Date(sinceMs).toISOString() }, UNFINISHED_JOURNAL);
        return rest.disposeAsync();
      };
      const steps = [
        [
          'finish the journal',
          async () => archiver?.finishJournal(ending.signal).catch((error: Error) => report('journal', error)),
        ],
        ['finish jobs', async () => archiver?.close()],
        ['close the rest', closeRest],
      ] as const;
      await shutDown(steps, config.SHUTDOWN_GRACE_MS, logger);
    },
  };
}

function observeArchiver(
  metrics: ArchiverMetrics,
  logger: Logger,
  onProgress: (text: string) => void,
): ArchiverObserver {
  return {
    journaled: (items) => metrics.journaledItems.inc({}, items),
    sealed({ name, items, size }) {
      metrics.segments.inc({ event: 'sealed' });
      metrics.sealedItems.inc({ outcome: 'kept' }, items);
      metrics.segmentBytes.inc({}, size);
      logger.info({ file: name, items }, 'sealed a segment');
    },
    sealedInVain: (items) => metrics.sealedItems.inc({ outcome: 'in_vain' }, items),
    trimmed({ name, items }) {
      metrics.segments.inc({ event: 'trimmed' });
      logger.info({ file: name, items }, 'trimmed a segment');
    },
    rewritten({ name }, why) {
      metrics.segments.inc({ event: why });
      logger[why === 'damage' ? 'warn' : 'info']({ file: name, why }, 'wrote a segment again');
    },
    caughtUp(items) {
      metrics.restoredItems.inc({}, items);
      logger.warn({ items }, 'Redis has caught up with the archive');
    },
    noticed(level, text) {
      logger[level](text);
      onProgress(text);
    },
  };
}
