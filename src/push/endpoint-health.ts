// Learns from the results of requests whether an endpoint is down or wants a pause, and what it can be sent now.
import type { Wanted } from '../../client/leases.ts';
import type { Load } from '../../client/worker.ts';
import { slotsForRetries } from '../features/delivery/retry-rules.ts';
import type { Result } from './result.ts';

export const FAILURES_WHEN_DOWN = 20;
/** While it is down, one waiting item is tried this long after the last one. */
const PROBE_PAUSE_MS = 1_000;
/** After a 429 without Retry-After. It doubles until a request succeeds. */
const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 60_000;
/** A quota per minute has ended twice by then, so the endpoint takes nothing at all. */
const THROTTLED_AFTER_MS = 120_000;
/** Nobody should learn of such a pause only at its end. */
const LONG_PAUSE_MS = 600_000;
/** How long a pull waits that could not bring a retry. The next one may be allowed to. */
const SHORT_WAIT = { waitSeconds: 1 } as const;

export class EndpointHealth {
  readonly #concurrency: number;
  readonly #nowMs: () => number;
  /** Failures in a row for which no item is known to be at fault. */
  #failures: number;
  #wasReached = true;
  #nextProbeMs = 0;
  #pausedUntilMs = 0;
  #nextPauseMs = FIRST_PAUSE_MS;
  /** Since when every response was 429. */
  #limitedSinceMs: number | null = null;

  /** `nowMs` is monotonic. */
  constructor(concurrency: number, nowMs: () => number, isDown = false) {
    this.#failures = isDown ? FAILURES_WHEN_DOWN : 0;
    this.#concurrency = concurrency;
    this.#nowMs = nowMs;
  }

  get isDown(): boolean {
    return this.#failures >= FAILURES_WHEN_DOWN;
  }

  /** Whether its 429s hold up all items for too long to be an ordinary rate limit. */
  get isThrottled(): boolean {
    if (this.#limitedSinceMs === null) return false;
    const [sinceMs, untilMs] = [this.#limitedSinceMs, this.#pausedUntilMs];
    return this.#nowMs() - sinceMs >= THROTTLED_AFTER_MS || untilMs - sinceMs >= LONG_PAUSE_MS;
  }

  /** How long the endpoint still wants no requests. */
  get pauseMs(): number {
    return Math.max(0, this.#pausedUntilMs - this.#nowMs());
  }

  /** `isSuspect`: the item may be the cause. */
  record(result: Result, isRetry: boolean, isSuspect = isRetry): void {
    this.#limitedSinceMs = result.kind === 'limited' ? (this.#limitedSinceMs ?? this.#nowMs()) : null;
    if (result.kind === 'limited') this.#pause(result.retryAfterMs);
    if (result.kind === 'delivered') this.#nextPauseMs = FIRST_PAUSE_MS;
    // The store keeps the long pause after a 410. This one holds back the items that are already taken.
    if (result.kind === 'gone') this.#pause(FIRST_PAUSE_MS);
    this.#wasReached = result.kind !== 'unreached' && result.kind !== 'gone';
    const hasFailed = result.kind === 'failed' || result.kind === 'unanswered' || result.kind === 'unavailable';
    if (result.kind === 'gone') this.#failures = FAILURES_WHEN_DOWN;
    // A suspect item says nothing about the endpoint, unless it did not even get there.
    else if (result.kind === 'unreached' || (hasFailed && !isSuspect)) this.#failures++;
    else if (!hasFailed) this.#failures = 0;
    if (isRetry || !this.#wasReached) this.#nextProbeMs = this.#nowMs() + PROBE_PAUSE_MS;
  }

  /** What to pull now, or after how many ms to ask again. */
  pace({ free, busy, heldRetries, askedRetries }: Load): Wanted | number {
    if (this.pauseMs > 0) return this.pauseMs;
    const untilProbeMs = this.#nextProbeMs - this.#nowMs();
    if (this.isDown && !this.#wasReached) {
      if (busy > 0) return PROBE_PAUSE_MS;
      return untilProbeMs > 0 ? untilProbeMs : { max: 1 };
    }
    // Each new item is tried even while the endpoint is down: only that tells an outage from a long run of bad items.
    const probes = untilProbeMs > 0 ? 0 : 1;
    const slots = this.isDown ? probes : slotsForRetries(this.#concurrency);
    const maxRetries = Math.max(0, Math.min(free, slots - heldRetries - askedRetries));
    return { max: free, maxRetries, ...(maxRetries + askedRetries === 0 && SHORT_WAIT) };
  }

  #pause(askedMs: number | null): void {
    // Requests that were on their way belong to the same pause.
    if (askedMs === null && this.pauseMs > 0) return;
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#nowMs() + (askedMs ?? this.#nextPauseMs));
    if (askedMs === null) this.#nextPauseMs = Math.min(LONGEST_PAUSE_MS, 2 * this.#nextPauseMs);
  }
}
