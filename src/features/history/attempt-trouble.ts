// Decides whether a subscription fails often, or comes close to its timeout.
import type { SubscriptionState } from '../delivery/deliveries.ts';
import type { SubscriptionConfig } from '../delivery/subscription-file.ts';
import { figuresOf, type Points, readerOf, responseTimesOf, counterOf, total } from './attempt-figures.ts';
import { sumOfAttempts } from './attempt-counter.ts';
import { seriesOf } from './attempts.ts';
import type { HistoryStore, Range } from './store.ts';

const HIGH_FAILURE_RATE = 0.05;
/** Fewer can be an accident. */
const MIN_FAILED = 5;
const MIN_SLOW = 3;
/** Of the timeout. */
const NEAR_TIMEOUT = 2 / 3;
/** With so many attempts in a period, older ones say nothing more about the present. */
const ENOUGH_ATTEMPTS = 100;
/** A problem is over once the good attempts in a row would be less likely than this if it still existed. */
const CHANCE = 0.01;
const WATCH_EVERY_MS = 60_000;

/** `after` good attempts have followed the last bad one, and `share` of all were bad. */
const isOver = (share: number, after: number): boolean => after > 0 && (1 - share) ** after < CHANCE;

function highFailureRateIn(points: Points, minutes: number) {
  const { delivered, failed, failureRate, failures } = figuresOf(points);
  if (failed < MIN_FAILED || failureRate === null || failureRate < HIGH_FAILURE_RATE) return undefined;
  const sinceFailure = points.slice(points.findLastIndex(({ counts }) => (counts[1] ?? 0) > 0));
  if (isOver(failureRate, sumOfAttempts(sinceFailure.map(counterOf)).streak)) return undefined;
  const { cause = 'other', status = null } = failures[0] ?? {};
  return { minutes, failed, attempts: delivered + failed, cause, status };
}

/** The attempts that took at least `fromMs`. */
function countIn(points: Points, fromMs: number): number {
  const durations = points.flatMap((point) => Object.entries(counterOf(point).durations));
  return total(durations.map(([ms, count]) => (Number(ms) >= fromMs ? count : 0)));
}

function nearTimeoutIn(points: Points, minutes: number, hour: Points, timeoutSeconds: number) {
  const limitMs = NEAR_TIMEOUT * 1_000 * timeoutSeconds;
  const { medianMs, p95Ms } = responseTimesOf(sumOfAttempts(points.map(counterOf)));
  const slow = countIn(points, limitMs);
  if (medianMs === null || p95Ms === null || p95Ms < limitMs || slow < MIN_SLOW) return undefined;
  // The short steps of the hour show sooner that a fix works.
  const steps = countIn(hour, limitMs) > 0 ? hour : points;
  const afterSlow = steps.slice(steps.findLastIndex((point) => countIn([point], limitMs) > 0) + 1);
  return isOver(slow / countIn(points, 0), countIn(afterSlow, 0))
    ? undefined
    : { minutes, medianMs, p95Ms, timeoutSeconds };
}

export type AttemptTrouble = {
  readonly highFailureRate?: ReturnType<typeof highFailureRateIn>;
  readonly nearTimeout?: ReturnType<typeof nearTimeoutIn>;
};

/** Looks at the last 15 minutes, and at the last hour and day only if there were few attempts. Throws what `read` throws. */
export async function troubleOf(
  { push }: Pick<SubscriptionConfig, 'push'>,
  { done, lastFailure }: Pick<SubscriptionState, 'done' | 'lastFailure'>,
  read: (range: Range) => Promise<Points>,
): Promise<AttemptTrouble> {
  let found: AttemptTrouble = {};
  // Any attempts are then of a deleted subscription with the same name.
  if (done === 0 && lastFailure === null) return found;
  const hour = await read('hour');
  for (const minutes of [15, 60, 1_440]) {
    const points = minutes > 60 ? await read('day') : hour.slice(-minutes);
    found = {
      highFailureRate: found.highFailureRate ?? highFailureRateIn(points, minutes),
      nearTimeout: found.nearTimeout ?? (push && nearTimeoutIn(points, minutes, hour, push.timeoutSeconds)),
    };
    if (total(points.flatMap(({ counts }) => counts)) >= ENOUGH_ATTEMPTS) break;
  }
  return found;
}

/** `troubleOf` for regular checks. It asks Redis once a minute, or again after a change of the subscription. Never rejects. */
export function watchTrouble(store: Pick<HistoryStore, 'read'>) {
  const known = new WeakMap<SubscriptionConfig, { readonly atMs: number; readonly trouble: AttemptTrouble }>();
  return async (subscription: SubscriptionConfig, state: SubscriptionState): Promise<AttemptTrouble> => {
    const last = known.get(subscription);
    if (last !== undefined && performance.now() - last.atMs < WATCH_EVERY_MS) return last.trouble;
    const trouble = await troubleOf(subscription, state, readerOf(store, seriesOf(subscription))).catch(() => ({}));
    known.set(subscription, { atMs: performance.now(), trouble });
    return trouble;
  };
}
