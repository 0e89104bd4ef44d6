// Decides which part limits the service, from what all instances have measured, and says what helps.
import type { PushBacklog } from './load-watch.ts';
import { counted, INSTANCES, OVERVIEW, problem, REDIS, subscriptionPath } from './problems.ts';
import type { BusyPart, Problem } from './report.ts';

/** Of one subscription. It bounds the memory of a push worker, so a higher `concurrency` needs several. */
export const REQUESTS_PER_WORKER = 100;
/** Of the allowed requests. Some are always between a response and the next pull. */
const USED_SHARE = 0.7;
/** About six instances keep one Redis master busy, so doubling a large number gains nothing. */
const MAX_ADDED_INSTANCES = 4;

const SPEED_UP_ARCHIVER =
  'Give the archiver more cores and memory, or raise SEAL_THREADS and run "./items apply". More instances do not help.';
const GROW = 'The small deployment is one process. Run "./items grow", on a machine with free cores.';
/** The small deployment ignores SEAL_THREADS. */
export const cureForArchiver = (isSmall: boolean): string => (isSmall ? GROW : SPEED_UP_ARCHIVER);

export type LimitFigures = {
  /** For each instance that is ready, the parts that it finds busy. */
  readonly busy: readonly (readonly BusyPart[])[];
  readonly backlogs: readonly PushBacklog[];
  readonly isSmall: boolean;
};

export function limitsIn({ busy, backlogs, isSmall }: LimitFigures): Problem[] {
  const foundBy = (part: BusyPart): number => busy.filter((parts) => parts.includes(part)).length;
  const scale = `"./items scale ${busy.length + Math.min(busy.length, MAX_ADDED_INSTANCES)}"`;
  const limit = (part: BusyPart, path: string, what: string, cure: string): Problem =>
    problem('at-limit', part, path, `The service is at its limit: ${what}.`, isSmall ? GROW : cure);

  // From the back to the front, because more of an earlier part would only wait for the later one.
  const limits: Problem[] = [];
  if (foundBy('archiver') > 0) {
    limits.push(limit('archiver', REDIS, 'saves wait for the archiver to make room in Redis', SPEED_UP_ARCHIVER));
  } else if (foundBy('redis') > busy.length / 2) {
    const cure =
      'More instances do not help. Give Redis faster cores and disks, or use several masters: see docs/redis.md#several-redis-masters.';
    return [limit('redis', REDIS, 'the Redis master is busy nearly all the time, or slow to confirm saves', cure)];
  } else if (foundBy('instances') > busy.length / 2) {
    const what = `${busy.length === 1 ? 'its instance is' : 'its instances are'} busy nearly all the time`;
    const cure = `Run ${scale} (on Kubernetes, raise replicas.api). Each instance needs a free core.`;
    return [limit('instances', INSTANCES, what, cure)];
  }

  // A busy worker also uses up `concurrency`, because it is slow to read the responses.
  const ofWorkers = foundBy('push-workers') > 0 ? backlogs : backlogs.filter(lacksWorkers);
  if (ofWorkers[0] !== undefined) {
    const what = `the push workers cannot keep up with subscription ${ofWorkers[0].name}`;
    const others = ofWorkers.length > 1 ? ` and ${counted(ofWorkers.length - 1, 'other')}` : '';
    const cure = `Run ${scale}, which also adds push workers (on Kubernetes, raise replicas.push).`;
    limits.push(limit('push-workers', OVERVIEW, what + others, cure));
  }
  const ofConcurrency = backlogs.filter((one) => usesConcurrency(one) && !ofWorkers.includes(one));
  return [...limits, ...ofConcurrency.map(concurrencyLimit)];
}

const usesConcurrency = ({ leased, concurrency }: PushBacklog): boolean => leased >= USED_SHARE * concurrency;
const lacksWorkers = (backlog: PushBacklog): boolean =>
  !usesConcurrency(backlog) && backlog.leased >= USED_SHARE * REQUESTS_PER_WORKER;

function concurrencyLimit({ name, concurrency, unread }: PushBacklog): Problem {
  const workers = concurrency < REQUESTS_PER_WORKER ? '' : ` Each ${REQUESTS_PER_WORKER} need a push worker.`;
  return problem(
    'at-limit',
    `${name}/concurrency`,
    subscriptionPath(name),
    `Subscription ${name} is at its limit of ${counted(concurrency, 'request')} at a time, and up to ${counted(unread, 'event')} wait.`,
    `Let its handler respond sooner, or raise "concurrency" (in the console under "Retries and limits") if the endpoint can take more.${workers}`,
  );
}
