// Creates metrics with every series at 0, so that rates and alerts work from the first scrape.
import { Counter, Gauge, Histogram, type LabelValues, Registry } from 'prom-client';

/** The values of each label. Without values, a series appears when it is first used. `optional`: most series lack it. */
type Labels<L extends string> = Readonly<Record<L, readonly string[] | 'optional'>>;

// Buckets around the latency objective of 100 ms, up to the longest wait of a save.
const SECONDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 15];

export class MetricSet {
  readonly registry = new Registry();

  counter<L extends string = never>(name: string, help: string, labels = {} as Labels<L>): Counter<L> {
    const counter = new Counter<L>(this.#described(name, help, labels));
    for (const series of seriesOf(labels)) counter.inc(series, 0);
    return counter;
  }

  /** For a count that is kept elsewhere. `read` returns it before each scrape. */
  counterOf(name: string, help: string, read: () => number): void {
    const counter: Counter = new Counter({
      ...this.#described(name, help, {}),
      collect() {
        counter.reset();
        counter.inc(read());
      },
    });
  }

  /** `collect` updates the gauge before each scrape. */
  gauge<L extends string = never>(
    name: string,
    help: string,
    labels = {} as Labels<L>,
    collect?: (gauge: Gauge<L>) => void | Promise<void>,
  ): Gauge<L> {
    const gauge: Gauge<L> = new Gauge({
      ...this.#described(name, help, labels),
      ...(collect && { collect: () => collect(gauge) }),
    });
    for (const series of seriesOf(labels)) gauge.set(series, 0);
    return gauge;
  }

  histogram<L extends string = never>(
    name: string,
    help: string,
    labels = {} as Labels<L>,
    buckets = SECONDS,
  ): Histogram<L> {
    const histogram = new Histogram<L>({ ...this.#described(name, help, labels), buckets });
    for (const series of seriesOf(labels)) histogram.zero(series);
    return histogram;
  }

  #described<L extends string>(name: string, help: string, labels: Labels<L>) {
    return { name, help, labelNames: Object.keys(labels) as L[], registers: [this.registry] };
  }
}

/** Every combination of label values. */
function seriesOf<L extends string>(labels: Labels<L>): LabelValues<L>[] {
  return Object.entries<readonly string[] | 'optional'>(labels).reduce<Record<string, string>[]>(
    (all, [name, values]) =>
      values === 'optional' ? all : all.flatMap((series) => values.map((value) => ({ ...series, [name]: value }))),
    [{}],
  ) as LabelValues<L>[];
}
