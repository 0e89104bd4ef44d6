// The turn of one round to read large entries. While the round waits for it, the small items of that round wait, too.
// A round asks for it only when it meets a large entry, or when the subscription's last round has waited in vain.
import type { ByteBudget } from '../byte-budget.ts';

/** About what a round can hold: a largest entry in its offer, and another one that is retried. */
const ROUND_BYTES = 16_777_216;
const MAX_WAIT_MS = 5_000;

export class ReadTurn implements Disposable {
  readonly #budget: ByteBudget;
  readonly #subscription: string;
  #waitMs = MAX_WAIT_MS;
  #held: Disposable | null | undefined;

  constructor(budget: ByteBudget, subscription: string) {
    this.#budget = budget;
    this.#subscription = subscription;
  }

  /** The round has waited in vain. */
  get isMissed(): boolean {
    return this.#held === null;
  }

  /** Leases run from now on, and most of their time belongs to the worker. */
  noteLease(leaseMs: number): void {
    this.#waitMs = Math.min(this.#waitMs, Math.ceil(leaseMs / 4));
  }

  /** Whether large entries may be read. It waits only once. Calls must not overlap. */
  async take(): Promise<boolean> {
    if (this.#held === undefined)
      this.#held = await this.#budget.reserve(this.#subscription, ROUND_BYTES, AbortSignal.timeout(this.#waitMs));
    return this.#held !== null;
  }

  [Symbol.dispose](): void {
    this.#held?.[Symbol.dispose]();
  }
}
