// Repeats work regularly, and in between on request. Every folder may use it.

const BEAT_MS = 1_000;
/** Node can fire a timer a little before its time. */
const EARLY_MS = 2;

/**
 * The time until work is due again that began at `startedAtMs` (monotonic). Intervals of whole seconds, or even parts of one,
 * end on a common beat, so the first is shorter. Waking up costs an idle process more than its work.
 */
export function msUntilDue(intervalMs: number, startedAtMs = performance.now()): number {
  const stepMs = Math.min(intervalMs, BEAT_MS);
  const hasBeat = intervalMs % stepMs === 0 && BEAT_MS % stepMs === 0;
  const endMs = startedAtMs + intervalMs;
  const dueMs = hasBeat ? Math.floor((endMs + EARLY_MS) / stepMs) * stepMs : endMs;
  return Math.max(0, Math.ceil(dueMs - performance.now()));
}

/** Runs `poll` from the start until closed, never twice at a time. Does not keep the process alive. */
export class PollLoop {
  readonly #poll: (startedAtMs: number) => Promise<number | void>;
  readonly #intervalMs: number;
  #timer: NodeJS.Timeout | undefined;
  #isPolling = false;
  #pollAgain = false;
  #closed = false;

  /**
   * `poll` gets the monotonic time of its start, from which the age of its result counts. It can return the time until the
   * next one. An error is a bug, and ends the process.
   */
  constructor(poll: (startedAtMs: number) => Promise<number | void>, intervalMs: number) {
    this.#poll = poll;
    this.#intervalMs = intervalMs;
    void this.now();
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Polls at once, or right after the current poll. */
  async now(): Promise<void> {
    if (this.#closed) return;
    if (this.#isPolling) {
      this.#pollAgain = true;
      return;
    }
    clearTimeout(this.#timer);
    this.#isPolling = true;
    const startedAtMs = performance.now();
    const intervalMs = (await this.#poll(startedAtMs)) ?? this.#intervalMs;
    this.#isPolling = false;
    const again = this.#pollAgain;
    this.#pollAgain = false;
    // From start to start: a silent server delays a poll by 400 ms, and the view of the Redis deployment expires after a second.
    const waitMs = again ? 0 : msUntilDue(intervalMs, startedAtMs);
    if (!this.#closed) this.#timer = setTimeout(() => void this.now(), waitMs).unref();
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
  }
}
