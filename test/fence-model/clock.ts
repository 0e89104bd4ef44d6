// Simulated time. Whatever sleeps is woken in order, one at a time.

/** Resolves when all other promises have done what they can. */
const settle = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));

type Sleeper = { readonly at: number; readonly step: () => boolean | void };

export class Clock {
  now = 0;
  /** The next one is last. */
  readonly #sleepers: Sleeper[] = [];

  /** `step` returns true if it has settled a promise. */
  after(ticks: number, step: Sleeper['step']): void {
    const at = this.now + ticks;
    this.#sleepers.splice(this.#sleepers.findLastIndex((other) => other.at > at) + 1, 0, { at, step });
  }

  sleep(ticks: number): Promise<void> {
    return new Promise((resolve) => this.after(ticks, () => (resolve(), true)));
  }

  async run(ticks: number, isDone = (): boolean => false): Promise<void> {
    const end = this.now + ticks;
    // From a microtask, because otherwise the tick would come first.
    await Promise.resolve().then(settle);
    while (this.now < end && !isDone()) {
      const next = this.#sleepers.pop() as Sleeper;
      this.now = next.at;
      if (next.step() === true) await settle();
    }
  }
}
