// Starts the reporter of notices.
import { saveConfirmed, type Submit } from '../model/save.ts';
import { originAt } from '../features/notices/console-origin.ts';
import { Reporter, type ReporterDeps, ROUND_MS } from '../features/notices/reporter.ts';
import type { OutageCause } from '../features/status/outage-cause.ts';
import { problemsOfSubscription, webhooksHeld } from '../features/status/problems.ts';
import { redisUnavailable } from '../features/status/redis-problems.ts';
import type { SubscriptionCounts } from '../features/status/report.ts';
import { sourceRejected } from '../features/status/source-problems.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { SourceWatch } from '../features/sources/source-watch.ts';
import type { Config } from './config.ts';

/** Longer than one failed ping. */
const SILENT_STORE_MS = 2_000;

type Needs = Pick<ReporterDeps, 'store' | 'subscriptionConfigs' | 'look'> & {
  readonly readiness: Readiness;
  readonly logger: Logger;
  readonly submit: Submit;
  readonly sourceWatch: SourceWatch;
  readonly counts: () => readonly SubscriptionCounts[];
  readonly outageCause: OutageCause;
  readonly heldWebhooks: () => number;
};

export function openNotices(config: Config, needs: Needs): Reporter {
  const { ALLOWED_HOSTS: hosts = [], PUBLIC_URL, SAVE_DEADLINE_MS } = config;
  const { readiness, logger, submit, sourceWatch, counts, heldWebhooks } = needs;
  const host = hosts.find((name) => name !== '*');
  return new Reporter({
    ...needs,
    canSave: () => readiness.canServe && !readiness.isStoreSilentFor(SILENT_STORE_MS),
    unavailable: () => redisUnavailable(needs.outageCause),
    isPassive: () => readiness.passiveBecause !== null,
    save: (request) => saveConfirmed(submit, { ...request, deadlineMs: performance.now() + SAVE_DEADLINE_MS }),
    ownProblems: (sinceMs) => [
      ...(heldWebhooks() > 0 ? [webhooksHeld(heldWebhooks())] : []),
      ...sourceWatch.withWrongSignature(sinceMs).map(({ name, reason }) => sourceRejected(name, reason)),
      ...counts()
        .flatMap(problemsOfSubscription)
        .filter(({ kind }) => kind === 'items-parked'),
    ],
    pauses: () =>
      new Map(
        counts()
          .filter(({ isPaused }) => isPaused)
          .map(({ name, pausedUntil }) => [name, pausedUntil === undefined ? null : Date.parse(pausedUntil)]),
      ),
    publicUrl: PUBLIC_URL,
    consoleOrigin: host === undefined ? null : originAt(host, false),
    onFailure: ({ message }) => logger.warn({ reason: message }, 'notices cannot be saved now'),
    intervalMs: ROUND_MS,
  });
}
