// Counts the webhooks that a source had too many of, among its other counts over time.
import { type Counts, DIFFERING, type SeriesReading } from './store.ts';

export const REFUSAL_REASONS = ['overloaded', 'rate-limited'] as const;
export type RefusalReason = (typeof REFUSAL_REASONS)[number];

const indexOf = (reason: RefusalReason): number => DIFFERING + 1 + REFUSAL_REASONS.indexOf(reason);

export const countsOfRefusal = (reason: RefusalReason, count: number): Counts => [
  ...Array<number>(indexOf(reason)).fill(0),
  count,
];

/** The steps that have refusals, oldest first. */
export const refusalsIn = ({ points }: Pick<SeriesReading, 'points'>, stepMs: number) =>
  points.flatMap(({ atMs, counts }) => {
    const [overloaded = 0, limited = 0] = counts.slice(indexOf('overloaded'));
    return overloaded + limited === 0 ? [] : [{ fromMs: atMs, toMs: atMs + stepMs, overloaded, limited }];
  });
