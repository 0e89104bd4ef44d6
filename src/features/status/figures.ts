// Calculates the figures of the status page. No I/O.
import type { Failover } from '../../redis/masters/shard-report.ts';
import { OUTCOMES, type PerOutcome, type SourceCounts } from './report.ts';

const rounded = (value: number): number => Math.round(value * 100) / 100;

/** Items per second between two totals. */
export const ratesBetween = (before: PerOutcome, after: PerOutcome, seconds: number): PerOutcome =>
  Object.fromEntries(OUTCOMES.map((name) => [name, rounded((after[name] - before[name]) / seconds)])) as PerOutcome;

/** The history of several instances together. They may have started at different times. */
export function sumOfHistories(pasts: readonly (readonly (readonly number[])[])[]): number[][] {
  const length = Math.max(0, ...pasts.map((past) => past.length));
  return Array.from({ length }, (_, i) => {
    const second = pasts.map((past) => past[i - length + past.length] ?? []);
    return [...OUTCOMES, 'waiting'].map((_name, n) => rounded(second.reduce((sum, each) => sum + (each[n] ?? 0), 0)));
  });
}

/** The webhooks of each source at all instances, ordered by name. */
export function sumBySource(counts: readonly SourceCounts[]): SourceCounts[] {
  const all = [...Map.groupBy(counts, ({ name }) => name).values()].map((same) =>
    same.reduce((a, b) => ({
      name: a.name,
      saved: a.saved + b.saved,
      duplicate: a.duplicate + b.duplicate,
      invalid: a.invalid + b.invalid,
      failed: a.failed + b.failed,
      ...(b.expectEveryMs !== undefined && {
        lastAt: Math.max(a.lastAt ?? 0, b.lastAt ?? 0),
        expectEveryMs: b.expectEveryMs,
      }),
    })),
  );
  return all.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

export const latest = (failovers: readonly (Failover | null)[]): Failover | null =>
  failovers.reduce((last, one) => (one !== null && (last === null || one.at > last.at) ? one : last), null);
