// Learns the URL of the console from an instance, for the placeholder `{link}`.
import type { Outage } from '../features/notices/notice.ts';

const KEPT_MS = 60_000;

export class ConsoleOrigin {
  readonly #ask: () => Promise<Outage | null>;
  #value: string | null = null;
  #isKnown = false;
  #asked = { atMs: -Infinity, done: Promise.resolve() };

  constructor(ask: () => Promise<Outage | null>) {
    this.#ask = ask;
  }

  /** Null if the instances do not know it either. */
  get value(): string | null {
    return this.#value;
  }

  /** False while no instance has said where the console is. */
  async isReady(): Promise<boolean> {
    if (performance.now() - this.#asked.atMs > KEPT_MS)
      this.#asked = { atMs: performance.now(), done: this.#learn(this.#ask()) };
    // Later answers are not awaited, because they could take longer than the lease has to spare.
    if (!this.#isKnown) await this.#asked.done;
    return this.#isKnown;
  }

  async #learn(asking: Promise<Outage | null>): Promise<void> {
    const answer = await asking;
    if (answer === null) this.#asked.atMs = -Infinity;
    this.#isKnown ||= answer !== null;
    this.#value = answer?.consoleOrigin ?? this.#value;
  }
}
