// A histogram whose series can start at 0 without their finite buckets, which are 14 of the 17 lines of a series.
import type { Histogram, Metric, Registry } from 'prom-client';

export type SparseHistogram<L extends string> = Pick<Histogram<L>, 'observe' | 'zero'> & {
  /** Shows `_sum`, `_count` and the bucket `+Inf` as 0 until the first observation, which adds the other buckets. */
  readonly zeroCount: (labels: Readonly<Record<L, string>>) => void;
};

/** Takes the place of `histogram` in the registry. */
export function makeSparse<L extends string>(histogram: Histogram<L>, registry: Registry): SparseHistogram<L> {
  // The types of prom-client lack these fields.
  const { name, help, labelNames } = histogram as unknown as { name: string; help: string; labelNames: L[] };
  const keyOf = (labels: Partial<Record<L, string | number>>): string => labelNames.map((one) => labels[one]).join();
  const unused = new Map<string, Readonly<Record<L, string>>>();
  const get = async () => {
    const metric = await histogram.get();
    const totals = [`${name}_sum`, `${name}_count`];
    for (const { metricName, labels } of metric.values) if (metricName === totals[0]) unused.delete(keyOf(labels));
    for (const labels of unused.values()) {
      // The text format requires this bucket, and some collectors drop a histogram without it.
      metric.values.push({ metricName: `${name}_bucket`, labels: { le: '+Inf', ...labels }, value: 0 });
      for (const metricName of totals) metric.values.push({ metricName, labels, value: 0 });
    }
    return metric;
  };
  const reset = (): void => histogram.reset();
  registry.removeSingleMetric(name);
  registry.registerMetric({ name, help, labelNames, type: 'histogram', get, reset } as unknown as Metric);
  return {
    observe: histogram.observe.bind(histogram),
    zero: (labels) => histogram.zero(labels),
    zeroCount: (labels) => void unused.set(keyOf(labels), labels),
  };
}
