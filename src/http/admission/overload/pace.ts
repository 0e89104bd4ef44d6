// How fast a sender's waiting requests have lately got their turns.

/** A shorter wait is no overload, and says little about the pace. */
export const OVERLOAD_AFTER_MS = 500;
const WINDOW_MS = 2_000;

export class Pace {
  readonly #sinceMs: number;
  #atMs: number;
  #cost = 0;

  constructor(nowMs: number) {
    this.#sinceMs = this.#atMs = nowMs;
  }

  add(cost: number, nowMs: number): void {
    this.#cost = cost + this.#cost * fadedAfter(nowMs - this.#atMs);
    this.#atMs = nowMs;
  }

  /** Null while it is too early to say. */
  perMs(nowMs: number): number | null {
    const ageMs = nowMs - this.#sinceMs;
    if (ageMs < OVERLOAD_AFTER_MS) return null;
    return (this.#cost * fadedAfter(nowMs - this.#atMs)) / (WINDOW_MS * (1 - fadedAfter(ageMs)));
  }
}

const fadedAfter = (ms: number): number => Math.exp(-ms / WINDOW_MS);
