// How long the attempts of a subscription took, and why they failed, in a size that does not grow with their number.

/** The attempts with one kind of error, and the last of them. */
type ErrorCounter = readonly [count: number, lastMs: number, itemId: string];

/** The attempts that failed for one cause. `itemId` is that of the last one. */
export type CauseCounter = {
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly itemId: string;
  /** Attempts that are not in `count`. Releases up to 1.1 wrote neither this nor `errors`. */
  readonly postponed?: number;
  /** The most frequent kinds, by a digest that is too short to reveal their text. */
  readonly errors?: Readonly<Record<string, ErrorCounter>>;
};

export type AttemptCounter = {
  /** The number of attempts for each duration, see `roundedMs`. */
  readonly durations: Readonly<Record<string, number>>;
  /** By an HTTP status, or by a word of failure-causes.ts. */
  readonly causes: Readonly<Record<string, CauseCounter>>;
  /** The successes since the last failure. */
  readonly streak: number;
};

/** The first two digits of a rounded duration. They include the usual timeouts, so that those are shown exactly. */
const ROUND_DIGITS = [10, 11, 12, 13, 14, 15, 16, 18, 20, 22, 25, 28, 30, 35, 40, 45, 50, 55, 60, 70, 80, 90, 100];
const LONGEST_MS = 3_600_000;

/** One of 135 values, which is at most 8 % off from 10 ms up to an hour. Longer durations count as an hour. */
export function roundedMs(ms: number): number {
  if (ms < 10) return Math.round(ms);
  if (ms >= LONGEST_MS) return LONGEST_MS;
  let unit = 1;
  while (ms >= 100 * unit) unit *= 10;
  const digits = ms / unit;
  return unit * ROUND_DIGITS.reduce((best, one) => (Math.abs(one - digits) < Math.abs(best - digits) ? one : best));
}

/** Redis keeps fewer for each step, see counters.lua. */
const MAX_ERRORS = 32;

export const byFrequency = (errors: CauseCounter['errors'] = {}) =>
  Object.entries(errors).toSorted(([, a], [, b]) => b[0] - a[0] || b[1] - a[1]);

export function sumOfCause(earlier: CauseCounter | undefined, later: CauseCounter): CauseCounter {
  if (earlier === undefined) return later;
  const errors = Object.fromEntries(byFrequency(earlier.errors).slice(0, MAX_ERRORS));
  for (const [kind, [count, ...last]] of Object.entries(later.errors ?? {}))
    errors[kind] = [count + (earlier.errors?.[kind]?.[0] ?? 0), ...last];
  const postponed = (earlier.postponed ?? 0) + (later.postponed ?? 0);
  return { ...later, count: earlier.count + later.count, firstMs: earlier.firstMs, postponed, errors };
}

/** Of counters in the order of their time. counters.lua adds in the same way. */
export function sumOfAttempts(counters: Iterable<AttemptCounter>): AttemptCounter {
  const durations: Record<string, number> = {};
  const causes: Record<string, CauseCounter> = {};
  let streak = 0;
  for (const counter of counters) {
    streak += counter.streak;
    for (const [ms, count] of Object.entries(counter.durations)) durations[ms] = (durations[ms] ?? 0) + count;
    for (const [cause, added] of Object.entries(counter.causes)) {
      causes[cause] = sumOfCause(causes[cause], added);
      streak = counter.streak;
    }
  }
  return { durations, causes, streak };
}

/** The duration that so many percent of the attempts did not exceed. Null without any. */
export function percentileMs({ durations }: Pick<AttemptCounter, 'durations'>, percent: number): number | null {
  // Keys that are whole numbers come in ascending order.
  const counts = Object.entries(durations);
  let rank = Math.ceil((percent * counts.reduce((total, [, count]) => total + count, 0)) / 100);
  const found = counts.find(([, count]) => (rank -= count) <= 0);
  return found === undefined ? null : Number(found[0]);
}
