// The failure rate and the response times of a subscription.
import {
  type AttemptTally,
  byFrequency,
  type CauseTally,
  percentileMs,
  sumOfAttempts,
  sumOfCause,
} from './attempt-tally.ts';
import { readCause } from './failure-causes.ts';
import type { HistoryStore, Range, Series, SeriesReading } from './store.ts';

export type Points = SeriesReading['points'];

export const total = (counts: readonly number[]): number => counts.reduce((sum, count) => sum + count, 0);

/** Reads each range once. Throws `ServiceFailure`. */
export function readerOf(store: Pick<HistoryStore, 'read'>, series: Series): (range: Range) => Promise<Points> {
  const readings: Partial<Record<Range, Promise<SeriesReading>>> = {};
  return async (range) => (await (readings[range] ??= store.read(series, range, Date.now()))).points;
}

/** Steps that release 1.0.0 has stored have only the counts. */
export const tallyOf = ({ counts: [delivered = 0, failed = 0], attempts }: Points[number]): AttemptTally =>
  attempts ?? { durations: {}, causes: {}, streak: failed === 0 ? delivered : 0 };

export const responseTimesOf = (tally: Pick<AttemptTally, 'durations'> = { durations: {} }) => ({
  medianMs: percentileMs(tally, 50),
  p95Ms: percentileMs(tally, 95),
});

const spanOf = ({ count, postponed = 0, firstMs, lastMs, itemId }: CauseTally) => ({
  count,
  postponed,
  firstAt: new Date(firstMs).toISOString(),
  lastAt: new Date(lastMs).toISOString(),
  lastId: itemId,
});

function exampleOf({ errors, lastMs, itemId }: CauseTally) {
  const [, atMs, id] = byFrequency(errors)[0]?.[1] ?? [0, lastMs, itemId];
  return { id, at: new Date(atMs).toISOString() };
}

const sizeOf = ({ count = 0, postponed = 0 }: Partial<CauseTally> = {}): number => count + postponed;

/** The most failures in steps that follow each other. One stray failure at noon must not hide that the outage was at night. */
function peakOf(cause: string, points: Points): CauseTally | undefined {
  let [peak, run]: (CauseTally | undefined)[] = [];
  for (const { attempts } of points) {
    const added = attempts?.causes[cause];
    run = added && sumOfCause(run, added);
    if (run !== undefined && sizeOf(run) >= sizeOf(peak)) peak = run;
  }
  return peak;
}

export function figuresOf(points: Points) {
  const [delivered = 0, failed = 0] = [0, 1].map((i) => total(points.map(({ counts }) => counts[i] ?? 0)));
  const tally = sumOfAttempts(points.map(tallyOf));
  return {
    delivered,
    failed,
    failureRate: delivered + failed === 0 ? null : failed / (delivered + failed),
    ...responseTimesOf(tally),
    failures: Object.entries(tally.causes)
      .map(([cause, all]) => ({
        ...readCause(cause),
        ...spanOf(all),
        peak: spanOf(peakOf(cause, points) ?? all),
        example: exampleOf(all),
      }))
      .toSorted((a, b) => b.count - a.count),
  };
}
