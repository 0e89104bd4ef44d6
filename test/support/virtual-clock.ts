// A clock that the test controls.
import { setImmediate } from 'node:timers/promises';
import type { Clock } from '../../src/model/ports.ts';

export class VirtualClock implements Clock {
  #nowMs = 0;
  #sleepers: { readonly wakeMs: number; readonly wake: () => void }[] = [];

  nowMs(): number {
    return this.#nowMs;
  }

  delay(ms: number): Promise<void> {
    return new Promise((wake) => this.#sleepers.push({ wakeMs: this.#nowMs + ms, wake }));
  }

  /** After all promises that can settle, as in a real process. */
  afterArrivals(work: () => void): void {
    process.nextTick(work);
  }

  /** Advances the time by `ms`. Wakes each sleeper at its time and runs all its consequences. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    for (;;) {
      await settle();
      const due = this.#sleepers.filter(({ wakeMs }) => wakeMs <= untilMs);
      if (due.length === 0) break;
      const next = due.reduce((a, b) => (b.wakeMs < a.wakeMs ? b : a));
      this.#sleepers = this.#sleepers.filter((sleeper) => sleeper !== next);
      this.#nowMs = Math.max(this.#nowMs, next.wakeMs);
      next.wake();
    }
    this.#nowMs = untilMs;
  }
}

/** Settles all promises that do not wait for time. */
export async function settle(): Promise<void> {
  await setImmediate();
}
