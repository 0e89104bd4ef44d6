// Counts and rejections on their way to the store. They wait while it is away, because that is when webhooks are lost.
import { type HistoryStore, RANGES, sumOfCounters, type CounterBatch } from './store.ts';

/** One for each minute. Beyond that, the oldest ones are joined: their counts stay, and their times become rough. */
const MAX_WAITING = 60;

/** So many series, and as many rejections. A series costs Redis about ten commands, and there can be one for each API key. */
const MAX_IN_WRITE = 200;

const minuteOf = ({ atMs }: CounterBatch): number => Math.floor(atMs / RANGES.hour.stepMs);

export class UnwrittenCounters {
  readonly #store: Pick<HistoryStore, 'addCounters'>;
  /** It may have been added already, so it is sent again unchanged. */
  #sent: CounterBatch | undefined;
  readonly #waiting: CounterBatch[] = [];
  #writing: Promise<void> | null = null;

  constructor(store: Pick<HistoryStore, 'addCounters'>) {
    this.#store = store;
  }

  get isEmpty(): boolean {
    return this.#sent === undefined && this.#waiting.length === 0;
  }

  add(batch: CounterBatch): void {
    const waiting = this.#waiting;
    const last = waiting.at(-1);
    if (last !== undefined && minuteOf(last) === minuteOf(batch)) waiting.splice(-1, 1, joined(last, batch));
    else waiting.push(batch);
    if (waiting.length > MAX_WAITING) waiting.splice(0, 2, joined(waiting[0]!, waiting[1]!));
  }

  /** Writes the oldest first, until one fails. Never rejects. */
  write(): Promise<void> {
    this.#writing ??= this.#writeAll()
      .catch(() => {})
      .finally(() => (this.#writing = null));
    return this.#writing;
  }

  async #writeAll(): Promise<void> {
    while ((this.#sent ??= this.#takeNext()) !== undefined) {
      await this.#store.addCounters(this.#sent);
      this.#sent = undefined;
    }
  }

  #takeNext(): CounterBatch | undefined {
    const oldest = this.#waiting.shift();
    if (oldest === undefined || Math.max(oldest.counts.length, oldest.rejections.length) <= MAX_IN_WRITE) return oldest;
    const { atMs, counts, rejections } = oldest;
    this.#waiting.unshift({ atMs, counts: counts.slice(MAX_IN_WRITE), rejections: rejections.slice(MAX_IN_WRITE) });
    return { atMs, counts: counts.slice(0, MAX_IN_WRITE), rejections: rejections.slice(0, MAX_IN_WRITE) };
  }
}

function joined(earlier: CounterBatch, later: CounterBatch): CounterBatch {
  const counted = Map.groupBy([...earlier.counts, ...later.counts], ({ series }) => `${series.kind} ${series.name}`);
  const rejected = Map.groupBy(
    [...earlier.rejections, ...later.rejections],
    ({ source, rejection }) => `${source} ${rejection.reason}`,
  );
  return {
    atMs: later.atMs,
    counts: [...counted.values()].map((all) => all.reduce((a, b) => sumOfCounters(a, b))),
    rejections: [...rejected.values()].map((all) =>
      all.reduce((a, b) => ({ ...a, rejection: { ...a.rejection, count: a.rejection.count + b.rejection.count } })),
    ),
  };
}
