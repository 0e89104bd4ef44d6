// Gathers what a round of notices needs: the problems of now, and the facts that show how the others have ended.
import { seriesOf } from '../features/history/attempts.ts';
import { readMark } from '../features/history/marks.ts';
import type { HistoryStore } from '../features/history/store.ts';
import type { ClientHealth } from '../features/sender-health/client-health.ts';
import type { SourceHealth } from '../features/sender-health/source-health.ts';
import { endingOf, type Seen } from '../features/notices/endings.ts';
import type { ReporterDeps } from '../features/notices/reporter.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import type { Source } from '../features/sources/source.ts';
import type { StatusAggregator } from '../features/status/aggregator.ts';
import type { Config } from './config.ts';

export type LookNeeds = Pick<ReporterDeps, 'subscriptionConfigs'> & {
  readonly status: Pick<StatusAggregator, 'current'>;
  readonly sources: () => ReadonlyMap<string, Source>;
  readonly sourceHealth: Pick<SourceHealth, 'read'>;
  readonly clientHealth: Pick<ClientHealth, 'factsOf'>;
  readonly history: Pick<HistoryStore, 'read'>;
  readonly readiness: Pick<Readiness, 'site'>;
};

export async function lookForNotices(config: Config, needs: LookNeeds): ReturnType<ReporterDeps['look']> {
  const { status, sources, sourceHealth, clientHealth, subscriptionConfigs, history, readiness } = needs;
  const snapshot = await status.current();
  if (snapshot === null) return null;
  const seen: Seen = {
    ...snapshot,
    problems: snapshot.openProblems,
    site: readiness.site?.() ?? null,
    hasArchive: config.ARCHIVE_URL !== undefined,
    watchesDisk: config.REDIS_DISK_PATH !== undefined,
    async source(name) {
      const source = sources().get(name);
      return source === undefined
        ? null
        : { ...(await sourceHealth.read(source)).facts, hasEventId: source.hasEventId };
    },
    client: (name) => clientHealth.factsOf(name),
    async subscription(name) {
      const subscription = subscriptionConfigs().get(name);
      if (subscription === undefined) return null;
      const [{ lastEventMs: deliveredMs }, retriedMs, skippedMs] = await Promise.all([
        history.read(seriesOf(subscription), 'hour', Date.now()),
        readMark(history, { kind: 'subscription', name }, 'retried'),
        readMark(history, { kind: 'subscription', name }, 'skipped'),
      ]);
      const counts = snapshot.subscriptions.find((one) => one.name === name);
      return { counts, isPushed: subscription.push !== undefined, deliveredMs, retriedMs, skippedMs };
    },
  };
  return { problems: seen.problems, endingOf: (gone) => endingOf(gone, seen) };
}
