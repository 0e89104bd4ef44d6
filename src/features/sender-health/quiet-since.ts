// Since when a source or client with `expectEvery` has sent nothing.
import type { Series } from '../history/store.ts';
import type { HistoryAccess } from '../history/recorder.ts';

const RENEW_EVERY_MS = 86_400_000;
export const MAX_CLOCK_DIFFERENCE_MS = 60_000;

const isPast = (ms: number): boolean => ms <= Date.now() + MAX_CLOCK_DIFFERENCE_MS;
const seenOf = (own: Series): Series => ({ ...own, name: `${own.name}:seen` });

export class QuietSince {
  readonly #history: HistoryAccess;
  /** By source or client. Monotonic. */
  readonly #renewedMs = new WeakMap<object, number>();

  constructor(history: HistoryAccess) {
    this.#history = history;
  }

  /** A sender that has never had an event is quiet since it was first seen. A series of its own keeps that time. */
  async readMs(
    sender: object,
    own: Series,
    lastEventMs: number | null,
    firstSeenMs: () => Promise<number> | number = Date.now,
  ): Promise<number> {
    if (lastEventMs !== null) return this.#keep(sender, own, lastEventMs, firstSeenMs);
    const { lastEventMs: seenMs } = await this.#history.store.read(seenOf(own), 'hour', Date.now());
    return this.#keep(sender, seenOf(own), seenMs, firstSeenMs);
  }

  /** The same for thousands of senders, with few reads. */
  async readAllMs<T extends object>(senders: readonly T[], seriesOf: (sender: T) => Series): Promise<Map<T, number>> {
    const { store } = this.#history;
    const times = await store.lastEvents(senders.map(seriesOf));
    const found = new Map<T, number>();
    for (const [i, sender] of senders.entries()) {
      const ms = times[i] ?? null;
      if (ms !== null && isPast(ms)) found.set(sender, await this.#keep(sender, seriesOf(sender), ms));
    }
    const others = senders.filter((sender) => !found.has(sender));
    const seen = await store.lastEvents(others.map((sender) => seenOf(seriesOf(sender))));
    for (const [i, sender] of others.entries())
      found.set(sender, await this.#keep(sender, seenOf(seriesOf(sender)), seen[i] ?? null));
    return found;
  }

  async #keep(
    sender: object,
    series: Series,
    sinceMs: number | null,
    firstSeenMs: () => Promise<number> | number = Date.now,
  ): Promise<number> {
    const { recorder } = this.#history;
    if (sinceMs === null || !isPast(sinceMs)) {
      const seenMs = await firstSeenMs();
      recorder.count(series, [], true, seenMs);
      return seenMs;
    }
    // A series expires unless it is written, and the silence would seem to be over.
    if (performance.now() - (this.#renewedMs.get(sender) ?? -Infinity) > RENEW_EVERY_MS) {
      this.#renewedMs.set(sender, performance.now());
      recorder.count(series, []);
    }
    return sinceMs;
  }
}
