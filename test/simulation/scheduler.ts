// One queue of events in virtual time. Only one event runs at a time, and the next waits until all its promises have settled.

/** A timer of the product, too. `run` is null once it is cleared. */
export type ScheduledEvent = { readonly atMs: number; readonly order: number; run: (() => unknown) | null };

type DirectCall = { readonly effect: () => unknown; readonly result: PromiseWithResolvers<unknown> };

const realImmediate = setImmediate;
const settle = (): Promise<void> => new Promise((resolve) => realImmediate(resolve));
/** The product waits for a few iterations of the event loop in a row, to gather calls. */
const MAX_IDLE_ITERATIONS = 8;

const isBefore = (a: ScheduledEvent, b: ScheduledEvent): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);

export class Scheduler {
  /** Since the start of the run. */
  nowMs = 0;
  /** The last is the next. */
  readonly #events: ScheduledEvent[] = [];
  readonly #directCalls: DirectCall[] = [];
  #orders = 0;
  #frozen = 0;
  #hasEnded = false;

  /** Whether time stands still for `atOnce`. */
  get isFrozen(): boolean {
    return this.#frozen > 0;
  }

  /** `order` keeps the place of an event that is put off. */
  at(atMs: number, run: () => unknown, order = this.#orders++): ScheduledEvent {
    const event = { atMs, order, run };
    this.#events.splice(this.#events.findLastIndex((other) => isBefore(event, other)) + 1, 0, event);
    return event;
  }

  after(ms: number, run: () => unknown): ScheduledEvent {
    return this.at(this.nowMs + ms, run);
  }

  /** No further event runs, and time passes at once. */
  end(): void {
    this.#hasEnded = true;
  }

  /** Runs events for so long, or until `isDone`. Returns whether it is done. */
  async run(forMs: number, isDone: () => boolean = () => false): Promise<boolean> {
    const untilMs = this.nowMs + forMs;
    await settle();
    while (!isDone()) {
      const event = this.#events.at(-1);
      if (event === undefined || event.atMs > untilMs || this.#hasEnded) {
        this.nowMs = untilMs;
        return false;
      }
      this.#events.pop();
      if (event.run === null) continue;
      this.nowMs = Math.max(this.nowMs, event.atMs);
      await event.run();
      await settle();
    }
    return true;
  }

  /** A call that takes no time and meets no fault. Only work in `atOnce` may make one. */
  direct(effect: () => unknown): Promise<unknown> {
    const result = Promise.withResolvers<unknown>();
    this.#directCalls.push({ effect, result });
    return result.promise;
  }

  /** Runs code of the product with direct calls, while nothing else happens. */
  async atOnce<T>(work: () => Promise<T>): Promise<T> {
    this.#frozen++;
    try {
      const progress = { isDone: false };
      const result = work().finally(() => (progress.isDone = true));
      result.catch(() => {});
      for (let idle = 0; idle < MAX_IDLE_ITERATIONS; idle++) {
        await settle();
        const calls = this.#directCalls.splice(0);
        if (calls.length === 0 && progress.isDone) return await result;
        if (calls.length > 0) idle = 0;
        // All replies together, so that it does not matter in which pieces they arrive.
        const outcomes = calls.map(async ({ effect }) => effect());
        await Promise.allSettled(outcomes);
        for (const [i, call] of calls.entries()) call.result.resolve(outcomes[i]);
      }
      throw new Error('work that must take no time waits for a timer');
    } finally {
      this.#frozen--;
    }
  }
}
