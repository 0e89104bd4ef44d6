// Collects evidence that a fault had an effect.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Instance } from '../../stack/instance.ts';

const EVERY_MS = 250;
/** Busy instances save hundreds of items per second, and still need seconds for their metrics. */
const METRICS_TIMEOUT_MS = 10_000;

/** Counters that show faults, summed over all instances. */
const COUNTERS = {
  unconfirmed: /^replication_ack_failures_total\{.*\} (\d+)/gm,
  locksLost: /^content_lock_lost_total (\d+)/gm,
  replayed: /^item_saves_total\{outcome="replayed",.*\} (\d+)/gm,
  saved: /^item_saves_total\{outcome="saved",.*\} (\d+)/gm,
  reconnects: /^redis_reconnects_total\{.*\} (\d+)/gm,
  masterChanges: /^redis_master_changes_total (\d+)/gm,
} as const;
type Counter = keyof typeof COUNTERS;

/** Why commits were not confirmed, by the label of replication_ack_failures_total. A Redis Cluster has a series for each shard. */
const REASON = /^replication_ack_failures_total\{reason="(\w+)".*\} (\d+)/gm;

/** The evidence since the start of the scenario. */
export type Evidence = Readonly<Record<Counter, number>> & {
  /** The number of failovers, from the configuration epochs of the masters. */
  readonly failovers: number;
  readonly reasons: Readonly<Record<string, number>>;
  /** Evidence that the scenario recorded. */
  readonly facts: ReadonlySet<string>;
};

type Watched = {
  readonly instances: readonly Instance[];
  /** See `epochsOf`. */
  readonly epochs: () => Promise<readonly number[]>;
  readonly everyMs?: number | undefined;
};

/** Samples the metrics of the instances and the epochs of the masters until it is stopped. */
export class Witness implements AsyncDisposable {
  readonly facts = new Set<string>();
  readonly #watched: Watched;
  /** The last value of each series. A decrease means that the process was restarted. */
  readonly #last = new Map<string, number>();
  readonly #sums = new Map<string, number>();
  readonly #savedBy = new Map<string, number>();
  readonly #epochs = new Set<number>();
  #lastEpochBefore = 0;
  readonly #stop = new AbortController();
  #running: Promise<unknown> = Promise.resolve();

  private constructor(watched: Watched) {
    this.#watched = watched;
  }

  static async start(watched: Watched): Promise<Witness> {
    const witness = new Witness(watched);
    await Promise.allSettled(witness.#samples.map((sample) => sample()));
    // Ignore counts from before the scenario.
    witness.#sums.clear();
    witness.#savedBy.clear();
    witness.#lastEpochBefore = Math.max(...witness.#epochs);
    witness.#running = Promise.all(witness.#samples.map((sample) => witness.#repeat(sample)));
    return witness;
  }

  get evidence(): Evidence {
    const counters = Object.fromEntries(Object.keys(COUNTERS).map((name) => [name, this.#sums.get(name) ?? 0]));
    const reasons = [...this.#sums].flatMap(([name, n]) =>
      name.startsWith('reason:') && n > 0 ? [[name.slice(7), n]] : [],
    );
    return {
      ...(counters as Record<Counter, number>),
      reasons: Object.fromEntries(reasons) as Record<string, number>,
      failovers: [...this.#epochs].filter((epoch) => epoch > this.#lastEpochBefore).length,
      facts: this.facts,
    };
  }

  /** The number of items that this instance has saved since the scenario began, also before restarts. */
  savedBy(instance: Instance): number {
    return this.#savedBy.get(instance.name) ?? 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  /** One for each source, because a paused one must not delay the others. */
  get #samples(): (() => Promise<void>)[] {
    const { instances, epochs } = this.#watched;
    return [
      ...instances.map((one) => () => this.#readMetrics(one)),
      async () => (await epochs()).forEach((epoch) => this.#epochs.add(epoch)),
    ];
  }

  async #repeat(sample: () => Promise<void>): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await sleep(this.#watched.everyMs ?? EVERY_MS);
      await sample().catch(() => {});
    }
  }

  async #readMetrics(instance: Instance): Promise<void> {
    const signal = AbortSignal.any([this.#stop.signal, AbortSignal.timeout(METRICS_TIMEOUT_MS)]);
    const answer = await fetch(`${instance.url}/metrics`, { signal });
    const text = await answer.text();
    for (const [name, pattern] of Object.entries(COUNTERS)) {
      const value = text.matchAll(pattern).reduce((sum, [, n]) => sum + Number(n), 0);
      const grown = this.#count(instance.name, name, value);
      if (name === 'saved') this.#savedBy.set(instance.name, (this.#savedBy.get(instance.name) ?? 0) + grown);
    }
    for (const [reason, series] of Map.groupBy(text.matchAll(REASON), ([, name]) => name)) {
      const value = series.reduce((sum, [, , n]) => sum + Number(n), 0);
      this.#count(instance.name, `reason:${reason}`, value);
    }
  }

  #count(instance: string, name: string, value: number): number {
    const series = `${instance} ${name}`;
    const last = this.#last.get(series) ?? 0;
    this.#last.set(series, value);
    const grown = value >= last ? value - last : value;
    this.#sums.set(name, (this.#sums.get(name) ?? 0) + grown);
    return grown;
  }
}
