// When a failed item is delivered again, and when it is parked instead.
import type { Delivery } from './deliveries.ts';
import type { SubscriptionConfig } from './subscription-file.ts';

type Rules = Pick<SubscriptionConfig, 'retryAfterMs' | 'parkAfter'>;
type Attempt = Pick<Delivery, 'attemptNumber' | 'failingSinceMs'>;

/** Spreads items that failed together. */
const JITTER = 0.1;

/** The pause after this attempt. `random` is from 0 to 1. */
export function pauseAfter(
  { retryAfterMs }: Pick<Rules, 'retryAfterMs'>,
  attemptNumber: number,
  random: number,
): number {
  const pauseMs = retryAfterMs[Math.min(attemptNumber, retryAfterMs.length) - 1] ?? 0;
  return Math.round(pauseMs * (1 + JITTER * random));
}

/** Whether an item is parked after this failed attempt. `nowMs` is the time of day. */
export const isLastAttempt = ({ parkAfter }: Rules, attempt: Attempt, nowMs: number): boolean =>
  'ms' in parkAfter
    ? attempt.failingSinceMs !== null && nowMs - attempt.failingSinceMs >= parkAfter.ms
    : attempt.attemptNumber >= parkAfter.attempts;

/**
 * Whether the workers of an item crash each time, so that nobody reports a failure. After a pause of all workers, an old
 * item still gets as many attempts as it would have had.
 */
export function isHopeless(rules: Rules, delivery: Attempt & Pick<Delivery, 'mayBeParked'>, nowMs: number): boolean {
  const { attemptNumber, failingSinceMs, mayBeParked } = delivery;
  const last = { attemptNumber: attemptNumber - 1, failingSinceMs };
  return mayBeParked && isLastAttempt(rules, last, nowMs) && last.attemptNumber >= attemptsIn(rules);
}

/** The number of attempts before an item is parked, if each fails at once. */
function attemptsIn({ parkAfter, retryAfterMs }: Rules): number {
  if ('attempts' in parkAfter) return parkAfter.attempts;
  let attempts = 1;
  for (let ms = 0; ms < parkAfter.ms; attempts++) ms += retryAfterMs[Math.min(attempts, retryAfterMs.length) - 1] ?? 0;
  return attempts;
}

/** Retries get half of the requests of a push, because they may hang again. */
export const slotsForRetries = (concurrency: number): number => Math.ceil(concurrency / 2);
