// Keeps the pauses of items short while their requests cannot reach the handler. The pauses are in the store, so they outlast this process.
import { pauseAfter } from '../features/delivery/retry-rules.ts';

/** The longest pause of an item that has missed its endpoint. */
export const EXTRA_ATTEMPT_MS = 5_000;
/** An item is at fault if it gets no answer so often while others do. Once can be a server that is not up yet. */
const MISSES_WHEN_AT_FAULT = 2;
const MAX_ITEMS = 10_000;

type Missed = {
  /** The number of its next attempt that counts, and when `retryAfter` allows it. */
  readonly attempt: number;
  readonly countsFromMs: number;
  /** How often it got no answer while other items did. */
  readonly ownMisses: number;
};

/** What follows an attempt without an answer of the endpoint. */
export type Next = {
  /** The endpoint answers other items, so this one may be the cause. */
  readonly isSuspect: boolean;
  /** False for an extra attempt, so that no item is parked sooner for it. */
  readonly counts: boolean;
  /** Null for the pause of the subscription. */
  readonly afterMs: number | null;
};

export class MissedItems {
  readonly #retryAfterMs: readonly number[];
  readonly #items = new Map<string, Missed>();
  /** When the last request began that was answered, and the last one that suggests an outage. */
  #answeredMs = -Infinity;
  #awayMs = -Infinity;

  /** All times are monotonic. */
  constructor(retryAfterMs: readonly number[]) {
    this.#retryAfterMs = retryAfterMs;
  }

  /** Its last request may have reached the handler. */
  forget(id: string): void {
    this.#items.delete(id);
  }

  answered(id: string, startedMs: number): void {
    this.forget(id);
    this.#answeredMs = Math.max(this.#answeredMs, startedMs);
  }

  missed(
    id: string,
    request: { readonly attempt: number; readonly wasReached: boolean; readonly startedMs: number },
    nowMs: number,
  ): Next {
    const { attempt, wasReached, startedMs } = request;
    const known = this.#items.get(id);
    const suggestsOutage = known === undefined || !wasReached;
    if (suggestsOutage) this.#awayMs = Math.max(this.#awayMs, startedMs);
    const ownMisses = suggestsOutage ? 0 : known.ownMisses + Number(this.#answeredMs > this.#awayMs);
    // If another process has counted the last attempt, its pause begins again.
    const dueMs = known?.attempt === attempt ? known.countsFromMs : nowMs + this.#pauseAfter(attempt - 1);
    const counts = dueMs <= nowMs;
    const countsFromMs = counts ? nowMs + this.#pauseAfter(attempt) : dueMs;
    if (known === undefined && this.#items.size >= MAX_ITEMS) this.#items.clear();
    this.#items.set(id, { attempt: attempt + Number(counts), countsFromMs, ownMisses });
    const isSuspect = ownMisses > 0;
    if (ownMisses < MISSES_WHEN_AT_FAULT)
      return { isSuspect, counts, afterMs: Math.min(EXTRA_ATTEMPT_MS, countsFromMs - nowMs) };
    return { isSuspect, counts, afterMs: counts ? null : countsFromMs - nowMs };
  }

  #pauseAfter(attempt: number): number {
    return pauseAfter({ retryAfterMs: this.#retryAfterMs }, attempt, 0);
  }
}
