// What is measured, and its medians.
import { PERCENTILES } from './load-job.ts';

/** One candidate in one round. */
export type Sample = {
  readonly perSecond: number;
  /** Without the time for work that the candidate has left for later, if that was measured. */
  readonly perSecondOfTurn?: number;
  readonly statuses: Readonly<Record<string, number>>;
  /** At each of `PERCENTILES`. */
  readonly latencyMs: readonly number[];
  /** CPU time per request in microseconds, by role. */
  readonly cpuMicroseconds: Readonly<Record<string, number>>;
};

/** One candidate in all rounds. */
export type Row = { readonly candidate: string; readonly samples: readonly Sample[] };

/** A line of the printed table. */
export type Figure = {
  readonly what: string;
  readonly value: number;
  /** What it is compared with. */
  readonly beside?: { readonly what: string; readonly value: number; readonly ratio: number };
};

/** The median of some numbers, and the smallest and the largest. */
export type Spread = { readonly median: number; readonly min: number; readonly max: number };

export function spreadOf(numbers: readonly number[]): Spread {
  const sorted = numbers.toSorted((a, b) => a - b);
  const at = (index: number): number => sorted[index] ?? Number.NaN;
  const middle = (sorted.length - 1) / 2;
  return {
    median: (at(Math.floor(middle)) + at(Math.ceil(middle))) / 2,
    min: at(0),
    max: at(sorted.length - 1),
  };
}

export type Metric = (sample: Sample) => number;

export const perSecond: Metric = (sample) => sample.perSecond;
export const perSecondOfTurn: Metric = (sample) => sample.perSecondOfTurn ?? sample.perSecond;
export const cpuOfRole =
  (role: string): Metric =>
  (sample) =>
    sample.cpuMicroseconds[role] ?? Number.NaN;
export const cpuOfAll: Metric = ({ cpuMicroseconds }) =>
  Object.values(cpuMicroseconds).reduce((sum, time) => sum + time, 0);
export const latencyAt =
  (percentile: (typeof PERCENTILES)[number]): Metric =>
  (sample) =>
    sample.latencyMs[PERCENTILES.indexOf(percentile)] ?? Number.NaN;

/** The spread of a metric over the rounds of a row. */
export function spread(row: Row, metric: Metric): Spread {
  return spreadOf(row.samples.map(metric));
}

/** Compares the medians of values from the same rounds. */
export function compared(what: string, values: readonly number[], name: string, others: readonly number[]): Figure {
  const [value, other] = [spreadOf(values).median, spreadOf(others).median];
  return { what, value, beside: { what: name, value: other, ratio: value / other } };
}

export const comparedRows = (what: string, row: Row, other: Row, metric: Metric): Figure =>
  compared(what, row.samples.map(metric), other.candidate, other.samples.map(metric));

export const readable = (value: number): string =>
  value >= 100 ? Math.round(value).toLocaleString('en') : String(Number(value.toPrecision(3)));

/** A table in Markdown. */
export function tableOf(figures: readonly Figure[]): string {
  const lines = figures.map(({ what, value, beside }) => [
    what,
    readable(value),
    ...(beside === undefined
      ? ['', '']
      : [`${beside.what}: ${readable(beside.value)}`, Number.isFinite(beside.ratio) ? beside.ratio.toFixed(2) : '']),
  ]);
  return markdownOf(['', 'this service', 'compared with', 'ratio'], lines);
}

export function markdownOf(head: readonly string[], lines: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...lines].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
