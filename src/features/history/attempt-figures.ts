// The failure rate and the response times of a subscription.
import {
  type AttemptCounter,
  byFrequency,
  type CauseCounter,
  percentileMs,
  sumOfAttempts,
  sumOfCause,
} from './attempt-counter.ts';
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
export const counterOf = ({ counts: [delivered = 0, failed = 0], attempts }: Points[number]): AttemptCounter =>
  attempts ?? { durations: {}, causes: {}, streak: failed === 0 ? delivered : 0 };

export const responseTimesOf = (counter: Pick<AttemptCounter, 'durations'> = { durations: {} }) => ({
  medianMs: percentileMs(counter, 50),
  p95Ms: percentileMs(counter, 95),
});

const spanOf = ({ count, postponed = 0, firstMs, lastMs, itemId }: CauseCounter) => ({
  count,
  postponed,
  firstAt: new Date(firstMs).toISOString(),
  lastAt: new Date(lastMs).toISOString(),
  lastId: itemId,
});

function exampleOf({ errors, lastMs, itemId }: CauseCounter) {
  const [, atMs, id] = byFrequency(errors)[0]?.[1] ?? [0, lastMs, itemId];
  return { id, at: new Date(atMs).toISOString() };
}

const sizeOf = ({ count = 0, postponed = 0 }: Partial<CauseCounter> = {}): number => count + postponed;

/** The most failures in steps that follow each other. One stray failure at noon must not hide that the outage was at night. */
function peakOf(cause: string, points: Points): CauseCounter | undefined {
  let [peak, run]: (CauseCounter | undefined)[] = [];
  for (const { attempts } of points) {
    const added = attempts?.causes[cause];
    run = added && sumOfCause(run, added);
    if (run !== undefined && sizeOf(run) >= sizeOf(peak)) peak = run;
  }
  return peak;
}

export function figuresOf(points: Points) {
  const [delivered = 0, failed = 0] = [0, 1].map((i) => total(points.map(({ counts }) => counts[i] ?? 0)));
  const counter = sumOfAttempts(points.map(counterOf));
  return {
    delivered,
    failed,
    failureRate: delivered + failed === 0 ? null : failed / (delivered + failed),
    ...responseTimesOf(counter),
    failures: Object.entries(counter.causes)
      .map(([cause, all]) => ({
        ...readCause(cause),
        ...spanOf(all),
        peak: spanOf(peakOf(cause, points) ?? all),
        example: exampleOf(all),
      }))
      .toSorted((a, b) => b.count - a.count),
  };
}
