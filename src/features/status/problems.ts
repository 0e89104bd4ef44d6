// The one list of what needs a person. The status page, the console and the notices all take their sentences from here.
import { causeText, percentText, responseTimeText } from './attempt-texts.ts';
import { bucketsNeeded, compactItems, indexedItemsIn } from '../../model/index-size.ts';
import type { Finding, Problem, ProblemKind, Snapshot, StorageReport, SubscriptionCounts } from './report.ts';

/** Instances send a message every second. After three missed ones, an instance no longer counts. */
export const SILENT_AFTER_MS = 3_500;
const BEHIND_SECONDS = 3_600;
/** With the default plan, three attempts have failed by then. */
const FAILING_SECONDS = 600;
const FORGOTTEN_PAUSE_SECONDS = 86_400;
/** A single one can be an accident. */
const REPEATED_TIMEOUTS = 2;
/** As for the alert BackupOld. A daily backup may fail once. */
const OLD_BACKUP_MS = 2 * 86_400_000;
const HIGH_MEMORY_SHARE = 0.8;

export const OVERVIEW = '/console/overview';
export const REDIS = `${OVERVIEW}/redis`;
export const INSTANCES = `${OVERVIEW}/instances`;

/** Ends the text about an API key that expires, and that a newer one has replaced. */
export const REPLACED_KEY_CURE = 'when that uses its newer API key, revoke this one.';

export const problem = (kind: ProblemKind, name: string | null, path: string, summary: string, cure = ''): Problem => ({
  kind,
  name,
  summary,
  text: `${summary} ${cure}`.trimEnd(),
  path,
});

export const sourcePath = (name: string): string => `/console/sources/${name}`;
export const subscriptionPath = (name: string): string => `/console/subscriptions/${name}`;

type Figures = Pick<Snapshot, 'at' | 'backup' | 'instances' | 'subscriptions' | 'holding' | 'storage'> & {
  readonly findings: readonly Finding[];
  /** Those that Redis knows of, see source-problems.ts. Null if they could not be read. */
  readonly ofSources: readonly Problem[] | null;
  /** See redis-problems.ts. */
  readonly ofRedis?: readonly Problem[];
  /** See process-registry.ts. */
  readonly ofProcesses?: readonly Problem[];
  /** See limits.ts. */
  readonly limits?: readonly Problem[];
};

const SOURCES_UNCHECKED = problem(
  'sources-unchecked',
  null,
  REDIS,
  'The sources could not be checked, because Redis did not respond in time.',
  'Their problems are missing from this list. Try again.',
);

const has = (some: readonly Problem[], name: string | null, ...kinds: ProblemKind[]): boolean =>
  some.some((one) => one.name === name && kinds.includes(one.kind));

/** The service and sources come first, because they can lose events. */
export function problemsIn(figures: Figures): Problem[] {
  const { findings, subscriptions } = figures;
  const ofService = problemsOfService(figures);
  const ofSources = figures.ofSources ?? (has(ofService, null, 'redis-away') ? [] : [SOURCES_UNCHECKED]);
  const found = [...new Map(findings.map((one) => [one.text, problemOfFinding(one, figures)])).values()];
  const others = [
    ...ofService.filter(({ kind, name }) => kind !== 'memory' || name !== null || !has(found, null, 'memory')),
    ...(figures.ofProcesses ?? []),
    ...(figures.limits ?? []),
    ...ofSources,
    ...subscriptions.flatMap(problemsOfSubscription),
    ...problemsOfBackup(figures),
  ];
  // Redis has counted the rejections of all instances.
  const isKnown = ({ kind, name }: Problem): boolean =>
    kind === 'source-rejections' &&
    has(ofSources, name, 'source-rejected', 'source-partly-rejected', 'source-rejections');
  return [...found.filter((one) => !isKnown(one)), ...others];
}

/** Their sentences include the cure. */
function problemOfFinding({ kind, name, text }: Finding, { storage }: Figures): Problem {
  const found = problem(kind, name, kind.startsWith('source-') && name !== null ? sourcePath(name) : INSTANCES, text);
  return kind === 'memory' ? { ...found, text: `${text.replace(/\.$/, '')}. ${indexCure(storage)}` } : found;
}

/** Neither the archive nor CONTENT_RETENTION makes the index smaller. */
const indexCure = (storage: Figures['storage']): string =>
  storage?.forgetAfterMs === undefined
    ? 'The index of all items grows forever, unless you set FORGET_AFTER.'
    : 'A shorter FORGET_AFTER makes the index of all items smaller.';

const RAISE_MEMORY = 'Raise maxmemory (REDIS_MAXMEMORY in the small deployment)';

export const redisAway = (isFull = false): Problem =>
  isFull
    ? problem('redis-away', null, REDIS, 'Redis is full, so nothing is saved.', `${RAISE_MEMORY}.`)
    : problem(
        'redis-away',
        null,
        REDIS,
        'Redis is down, so nothing is saved or delivered.',
        'Start Redis, or read its log.',
      );

export const webhooksHeld = (count: number): Problem =>
  problem(
    'webhooks-held',
    null,
    OVERVIEW,
    `${counted(count, 'webhook is', 'webhooks are')} held on disk, because Redis cannot save them now.`,
    'They are saved by themselves when Redis works again, or has caught up with a burst.',
  );

function problemsOfService({ ofRedis = [], holding, storage }: Figures): Problem[] {
  const problems = [...ofRedis];
  if (holding && holding.webhooks > 0) problems.push(webhooksHeld(holding.webhooks));
  const share = storage?.limitBytes ? storage.usedBytes / storage.limitBytes : 0;
  if (share > HIGH_MEMORY_SHARE) {
    const summary = `Redis uses ${Math.floor(100 * share)} % of its memory, and saves nothing when it is full.`;
    const cure = storage?.hasArchive === true ? 'check the archiver' : 'set ARCHIVE_URL or CONTENT_RETENTION';
    problems.push(problem('memory', null, REDIS, summary, `${RAISE_MEMORY}, or ${cure}. ${indexCure(storage)}`));
  }
  return [...problems, ...(storage === null ? [] : problemsOfIndex(storage))];
}

function problemsOfIndex(storage: StorageReport): Problem[] {
  const [needed, { layout, hasArchive }] = [bucketsNeeded(storage), storage];
  if (needed === null || layout === undefined) return [];
  const [items, capacity] = [indexedItemsIn(storage), compactItems(layout.partitions * layout.buckets)].map((count) =>
    count.toLocaleString('en'),
  );
  const summary = `The index has ${items} items, and needs more than twice the memory for each soon after ${capacity}.`;
  const cure = `${hasArchive === true ? 'Run' : 'Set ARCHIVE_URL, and run'} "./items archive rebuild --buckets ${needed}", during which saves wait: see docs/scaling.md#resize-the-index.`;
  return [problem('memory', 'index', REDIS, summary, cure)];
}

/** Without any backup, the time counts from the start, so that somebody who tries the service out is not notified. */
function problemsOfBackup({ at, backup, instances }: Figures): Problem[] {
  if (backup === null) return [];
  const ageMs = at - (backup.at === null ? Math.min(...instances.map((one) => one.startedAt)) : Date.parse(backup.at));
  if (ageMs <= OLD_BACKUP_MS) return [];
  const summary =
    backup.at === null
      ? 'There is no backup yet.'
      : `Backups have stopped: the last one is ${durationText(ageMs)} old.`;
  return [
    problem('backup', null, `${REDIS}?figure=backup`, summary, 'Run "./items backup DIR", and check its cron job.'),
  ];
}

type Backlog = Omit<SubscriptionCounts, 'unread' | 'leased'>;

export function problemsOfSubscription(backlog: Backlog): Problem[] {
  const { name, problem: why, behindSeconds, waiting, parked, pausedSeconds, hasFailed = false } = backlog;
  const problems: Problem[] = [];
  const add = (kind: ProblemKind, what: string, cure: string): void =>
    void problems.push(problem(kind, name, subscriptionPath(name), `Subscription ${name}: ${what}`, cure));
  const isFailing = waiting > 0 && hasFailed && pausedSeconds === undefined;
  const losses = lossesOf(backlog);
  if (why !== null) add('subscription-stopped', why, losses.length === 0 ? 'Its events wait, and none is lost.' : '');
  const { own = 0, ofProxy = 0 } = backlog.timeouts ?? {};
  if (own + ofProxy >= REPEATED_TIMEOUTS) {
    const [limit, raised] =
      own >= ofProxy
        ? ['"timeoutSeconds"', '"timeoutSeconds"']
        : ['the proxy in front of it waits', 'the timeout of that proxy and "timeoutSeconds"'];
    add(
      'subscription-slow',
      `its handler needs longer than ${limit}: ${counted(own + ofProxy, 'attempt')} timed out.`,
      `It may have done its work all the same, and a retry does it again. Raise ${raised} (in the console under "Retries and limits"), or let the handler respond before it does the work.`,
    );
  }
  if (why === null && pausedSeconds === undefined) {
    for (const trouble of troublesOf(backlog, has(problems, name, 'subscription-slow'))) add(...trouble);
  }
  if (parked > 0)
    add('items-parked', `${counted(parked, 'event is', 'events are')} parked.`, 'Read the errors, then retry or drop.');
  if (pausedSeconds !== undefined && pausedSeconds >= FORGOTTEN_PAUSE_SECONDS && backlog.pausedUntil === undefined)
    add(
      'subscription-paused',
      `it has been paused for ${durationText(1_000 * pausedSeconds)}.`,
      'Resume or delete it.',
    );
  if (backlog.isExample !== true && behindSeconds >= (isFailing ? FAILING_SECONDS : BEHIND_SECONDS)) {
    const what = `its oldest unfinished event is ${durationText(1_000 * behindSeconds)} old.`;
    add(
      'subscription-behind',
      what,
      adviceFor(backlog, isFailing) ?? 'Check that its handler runs, and read its errors.',
    );
  } else if (isFailing) {
    add('items-failing', waitingText(backlog), adviceFor(backlog, isFailing) ?? 'Read its errors.');
  }
  for (const loss of losses) add(...loss);
  return problems;
}

const periodText = (minutes: number): string =>
  `in the last ${minutes < 60 ? `${minutes} minutes` : minutes === 60 ? 'hour' : `${minutes / 60} hours`}`;

/** `timesOut`: another problem says already that the handler needs too long. */
function troublesOf({ highFailureRate: failing, nearTimeout: slow }: Backlog, timesOut: boolean) {
  const troubles: [kind: ProblemKind, what: string, cure: string][] = [];
  if (slow !== undefined && !timesOut) {
    troubles.push([
      'subscription-near-timeout',
      `its handler is close to the timeout of ${slow.timeoutSeconds} s: ${periodText(slow.minutes)}, its median response time was ${responseTimeText(slow.medianMs)}, and its p95 was ${responseTimeText(slow.p95Ms)}.`,
      'Let the handler respond before it does the work, or raise "timeoutSeconds".',
    ]);
  }
  if (failing !== undefined && !(timesOut && failing.cause === 'timeout')) {
    const { failed, attempts, minutes, cause } = failing;
    troubles.push([
      'subscription-failure-rate',
      `${percentText(failed / attempts)} of its attempts failed ${periodText(minutes)} (${failed.toLocaleString('en')} of ${attempts.toLocaleString('en')}).`,
      cause === 'other' ? 'Read its errors.' : `The most frequent cause: ${causeText(failing)}.`,
    ]);
  }
  return troubles;
}

/** Missed events that nobody has dismissed. */
export const newlyMissedIn = ({ missed, missedDismissed = 0 }: Backlog): number => missed - missedDismissed;

function lossesOf(backlog: Backlog) {
  const { name, expiresAt, missedWanted, isExample } = backlog;
  const losses: [kind: ProblemKind, what: string, cure: string][] = [];
  if (isExample === true) return losses;
  if (expiresAt !== undefined) {
    losses.push([
      'items-expiring',
      `events that it has not delivered may expire from ${expiresAt.slice(0, 16).replace('T', ' ')} UTC on, and are then lost.`,
      'Retry its parked events and let it catch up, or raise CONTENT_RETENTION or FORGET_AFTER.',
    ]);
  }
  const missed = newlyMissedIn(backlog);
  if (missed > 0) {
    const [upTo, doubt] =
      missed === missedWanted ? ['', ''] : ['up to ', ' The number can include events that it did not want.'];
    losses.push([
      'items-missed',
      `it has missed ${upTo}${counted(missed, 'event')}.`,
      `Their contents expired or were lost, so no retry delivers them.${doubt} Get their data from the sender, then dismiss this in the console or with "items subscriptions ${name} --dismiss-missed".`,
    ]);
  }
  return losses;
}

function waitingText({ waiting, behindOrderKey: behind = 0 }: Backlog): string {
  const failing = waiting - behind;
  if (failing === 0)
    return `${counted(behind, 'event waits', 'events wait')} for an earlier one with the same order key.`;
  const retries = `${counted(failing, 'event waits', 'events wait')} for a retry`;
  if (behind === 0) return `${retries}.`;
  return `${retries}, and ${counted(behind, 'waits', 'wait')} behind ${failing === 1 ? 'it' : 'them'} because of the order key.`;
}

/** Null unless the cause of a backlog is known. */
function adviceFor(backlog: Backlog, isFailing: boolean): string | null {
  const { raisedTimeoutSeconds, isRateLimited, problem: why } = backlog;
  if (isFailing && raisedTimeoutSeconds !== undefined)
    return `The time limit is now ${raisedTimeoutSeconds} s. Retry the events that timed out before, or wait for their next attempt.`;
  if (isRateLimited !== true || why !== null) return null;
  return `Its rate limit holds events back. Wait, or raise "perSecond" or "perMinute".${isFailing ? ' Also read its errors.' : ''}`;
}

export const counted = (count: number, one: string, several = `${one}s`): string =>
  `${count.toLocaleString('en')} ${count === 1 ? one : several}`;

export function durationText(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 2) return `${Math.floor(ms / 1_000)} s`;
  if (minutes < 120) return `${minutes} min`;
  return minutes < 2_880 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1_440)} days`;
}
