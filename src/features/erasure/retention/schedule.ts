// Decides when the events of each source are erased. No I/O. All times are those of Redis, in ms since 1970.

export const DAY_MS = 86_400_000;
/**
 * A schedule that nobody has kept for longer may be from a backup, or the clock has jumped. Redis cannot tell these from an
 * outage, and a late erasure can be reported, whereas an early one cannot be undone.
 */
export const MAX_GAP_MS = 3_600_000;
/** Rarely, so that an idle Redis stays idle. */
const SEEN_EVERY_MS = 300_000;

/** `source` has its space, so a source that moves into another space gets another rule. */
export type Rule = { readonly source: string; readonly periodMs: number };

/** `isComplete` is false if there may be more. */
export type Count = { readonly events: number; readonly isComplete: boolean };

export type Plan = Rule & {
  /** The next erasure. */
  readonly dueMs: number;
  /** Only until the first erasure has ended: how many events it takes, or null until they are counted. */
  readonly announced?: Count | null | undefined;
};

/** It is stored as JSON. */
export type Schedule = {
  readonly plans: readonly Plan[];
  /** When an instance last had these rules. */
  readonly seenMs: number;
  /** The instance that works. One that has run out may have left a batch unfinished. */
  readonly turn: { readonly by: string; readonly untilMs: number } | null;
};

export const NO_SCHEDULE: Schedule = { plans: [], seenMs: 0, turn: null };

/** The schedule for the rules of this instance. If instances disagree, they keep each other's rules waiting. */
export function scheduleFor(rules: readonly Rule[], stored: Schedule, nowMs: number): Schedule {
  const gapMs = Math.abs(nowMs - stored.seenMs);
  const planOf = ({ source, periodMs }: Rule): Plan => {
    const known = gapMs > MAX_GAP_MS ? undefined : stored.plans.find((plan) => plan.source === source);
    if (known === undefined || periodMs < known.periodMs)
      return { source, periodMs, dueMs: nowMs + DAY_MS, announced: null };
    return periodMs === known.periodMs ? known : { ...known, periodMs, ...(known.announced && { announced: null }) };
  };
  const plans = rules.map(planOf).toSorted((a, b) => Number(a.source > b.source) - Number(a.source < b.source));
  return { ...stored, plans, seenMs: plans.length === 0 ? 0 : gapMs < SEEN_EVERY_MS ? stored.seenMs : nowMs };
}

/** Erases the events of some sources that are older than `periodMs` at the time `atMs`. */
export type Run = { readonly sources: readonly string[]; readonly periodMs: number; readonly atMs: number };

const midnightBefore = (ms: number): number => ms - (ms % DAY_MS);

/** Sources with the same period share a run, so that the archive rewrites a segment once for all of them. */
export function runsDue({ plans }: Schedule, nowMs: number): Run[] {
  const due = plans
    .filter(({ dueMs, announced }) => dueMs <= nowMs && announced !== null)
    .map(({ source, periodMs, dueMs }) => ({ source, periodMs, atMs: Math.max(dueMs, midnightBefore(nowMs)) }));
  return [...Map.groupBy(due, ({ periodMs, atMs }) => `${periodMs} ${atMs}`).values()].map((same) => {
    const { periodMs, atMs } = same[0] as (typeof same)[number];
    return { sources: same.map(({ source }) => source), periodMs, atMs };
  });
}

/** Whether a run that has begun may go on with this plan. */
export const isPartOf = ({ sources, periodMs, atMs }: Run, plan: Plan): boolean =>
  sources.includes(plan.source) && plan.periodMs === periodMs && plan.dueMs <= atMs;

export const afterRun = (run: Run, plan: Plan): Plan =>
  isPartOf(run, plan) ? { ...plan, dueMs: midnightBefore(run.atMs) + DAY_MS, announced: undefined } : plan;
