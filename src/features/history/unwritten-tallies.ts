// Counts and rejections on their way to the store. They wait while it is away, because that is when webhooks are lost.
import { type HistoryStore, RANGES, sumOfTallies, type Tallies } from './store.ts';

/** One for each minute. Beyond that, the oldest ones are joined: their counts stay, and their times become rough. */
const MAX_WAITING = 60;

/** So many series, and as many rejections. A series costs Redis about ten commands, and there can be one for each API key. */
const MAX_IN_WRITE = 200;

const minuteOf = ({ atMs }: Tallies): number => Math.floor(atMs / RANGES.hour.stepMs);

export class UnwrittenTallies {
  readonly #store: Pick<HistoryStore, 'addTallies'>;
  /** It may have been added already, so it is sent again unchanged. */
  #sent: Tallies | undefined;
  readonly #waiting: Tallies[] = [];
  #writing: Promise<void> | null = null;

  constructor(store: Pick<HistoryStore, 'addTallies'>) {
    this.#store = store;
  }

  get isEmpty(): boolean {
    return this.#sent === undefined && this.#waiting.length === 0;
  }

  add(tallies: Tallies): void {
    const waiting = this.#waiting;
    const last = waiting.at(-1);
    if (last !== undefined && minuteOf(last) === minuteOf(tallies)) waiting.splice(-1, 1, joined(last, tallies));
    else waiting.push(tallies);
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
      await this.#store.addTallies(this.#sent);
      this.#sent = undefined;
    }
  }

  #takeNext(): Tallies | undefined {
    const oldest = this.#waiting.shift();
    if (oldest === undefined || Math.max(oldest.counts.length, oldest.rejections.length) <= MAX_IN_WRITE) return oldest;
    const { atMs, counts, rejections } = oldest;
    this.#waiting.unshift({ atMs, counts: counts.slice(MAX_IN_WRITE), rejections: rejections.slice(MAX_IN_WRITE) });
    return { atMs, counts: counts.slice(0, MAX_IN_WRITE), rejections: rejections.slice(0, MAX_IN_WRITE) };
  }
}

function joined(earlier: Tallies, later: Tallies): Tallies {
  const counted = Map.groupBy([...earlier.counts, ...later.counts], ({ series }) => `${series.kind} ${series.name}`);
  const rejected = Map.groupBy(
    [...earlier.rejections, ...later.rejections],
    ({ source, rejection }) => `${source} ${rejection.reason}`,
  );
  return {
    atMs: later.atMs,
    counts: [...counted.values()].map((all) => all.reduce((a, b) => sumOfTallies(a, b))),
    rejections: [...rejected.values()].map((all) =>
      all.reduce((a, b) => ({ ...a, rejection: { ...a.rejection, count: a.rejection.count + b.rejection.count } })),
    ),
  };
}
