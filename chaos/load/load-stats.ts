// Counts outcomes during a run.
import type { Outcome } from '../journal/attempt.ts';

export type LoadStats = {
  readonly sent: number;
  readonly inFlight: number;
  /** The number of 201 responses, including replays. */
  readonly saved: number;
  /** The same for each shard. */
  readonly savedIn: readonly number[];
  readonly duplicates: number;
  /** By status and code. */
  readonly refused: Readonly<Record<string, number>>;
  readonly unknown: number;
  /** The time of the last 201, as in `Attempt.answeredAtMs`; null before the first. */
  readonly lastSavedAtMs: number | null;
  /** The longest time without a 201 from one of the shards since the load began, including the current one. */
  readonly longestGapMs: number;
  /** Latencies of 201 and 409, or null. Percentiles are exact to 1 %. */
  readonly latencyMs: { readonly p50: number; readonly p99: number; readonly max: number } | null;
};

// Each bucket is 1 % wider than the previous one, so 2,048 cover every possible latency.
const BUCKETS = 2_048;
const LOG_WIDTH = Math.log(1.01);
const SMALLEST_MS = 0.001;

type Shard = { saved: number; gapSinceMs: number };

export class LoadCounters {
  sent = 0;
  inFlight = 0;
  #duplicates = 0;
  #unknown = 0;
  readonly #refused = new Map<string, number>();
  #lastSavedAtMs: number | null = null;
  readonly #shards: readonly Shard[];
  #longestGapMs = 0;
  #stoppedAtMs: number | null = null;
  readonly #latencies = new Uint32Array(BUCKETS);
  #maxLatencyMs = 0;

  /** Partition `p` belongs to shard `p mod shards`, as in a new cluster. */
  constructor(startedAtMs: number, shards = 1) {
    this.#shards = Array.from({ length: shards }, () => ({ saved: 0, gapSinceMs: startedAtMs }));
  }

  note(outcome: Outcome, sentAtMs: number, answeredAtMs: number): void {
    switch (outcome.kind) {
      case 'saved':
        this.#noteSave(outcome.id, answeredAtMs);
        this.#noteLatency(answeredAtMs - sentAtMs);
        return;
      case 'duplicate':
        this.#duplicates++;
        this.#noteLatency(answeredAtMs - sentAtMs);
        return;
      case 'held':
        return;
      case 'refused': {
        const name = `${outcome.status} ${outcome.code}`;
        this.#refused.set(name, (this.#refused.get(name) ?? 0) + 1);
        return;
      }
      case 'unknown':
        this.#unknown++;
    }
  }

  /** The load has ended, so the time without a 201 no longer counts. */
  stopped(atMs: number): void {
    this.#longestGapMs = this.#longestGapAt(atMs);
    this.#stoppedAtMs ??= atMs;
  }

  /** Resets the longest gap, before a fault. */
  restartGap(atMs: number): void {
    for (const shard of this.#shards) shard.gapSinceMs = atMs;
    this.#longestGapMs = 0;
  }

  read(atMs: number): LoadStats {
    return {
      sent: this.sent,
      inFlight: this.inFlight,
      saved: this.#saved,
      savedIn: this.#shards.map(({ saved }) => saved),
      duplicates: this.#duplicates,
      refused: Object.fromEntries(this.#refused),
      unknown: this.#unknown,
      lastSavedAtMs: this.#lastSavedAtMs,
      longestGapMs: this.#longestGapAt(atMs),
      latencyMs:
        this.#saved + this.#duplicates === 0
          ? null
          : { p50: this.#percentile(0.5), p99: this.#percentile(0.99), max: this.#maxLatencyMs },
    };
  }

  get #saved(): number {
    return this.#shards.reduce((sum, { saved }) => sum + saved, 0);
  }

  #noteSave(id: string, atMs: number): void {
    this.#lastSavedAtMs = atMs;
    const partition = Number(id.slice(id.lastIndexOf('-') + 1));
    const shard = this.#shards[partition % this.#shards.length] as Shard;
    shard.saved++;
    if (this.#stoppedAtMs !== null) return;
    this.#longestGapMs = Math.max(this.#longestGapMs, atMs - shard.gapSinceMs);
    shard.gapSinceMs = atMs;
  }

  #longestGapAt(atMs: number): number {
    if (this.#stoppedAtMs !== null) return this.#longestGapMs;
    return Math.max(this.#longestGapMs, ...this.#shards.map(({ gapSinceMs }) => atMs - gapSinceMs));
  }

  #noteLatency(ms: number): void {
    const bucket = Math.floor(Math.log(Math.max(ms, SMALLEST_MS) / SMALLEST_MS) / LOG_WIDTH);
    const at = Math.min(bucket, BUCKETS - 1);
    this.#latencies[at] = (this.#latencies[at] ?? 0) + 1;
    this.#maxLatencyMs = Math.max(this.#maxLatencyMs, ms);
  }

  #percentile(share: number): number {
    let left = share * (this.#saved + this.#duplicates);
    const bucket = this.#latencies.findIndex((count) => (left -= count) <= 0);
    return SMALLEST_MS * Math.exp((bucket + 1) * LOG_WIDTH);
  }
}
