// Limits the memory that the large items of all subscriptions take in one process. Small items reserve nothing, but they
// can be delayed by a large one that waits here for the same subscription.

/** The shares of a process's budget. They are separate, so that no read waits for a slow handler. */
export const BUDGET_BYTES = {
  /** An instance: contents that it reads to filter them and hand them out. */
  reads: 32 * 1024 * 1024,
  /** A push worker: the bodies of its open requests. */
  pushes: 64 * 1024 * 1024,
} as const;

type Waiter = { readonly owner: string; readonly bytes: number; readonly admit: () => void };

export class ByteBudget {
  readonly #maxBytes: number;
  #freeBytes: number;
  readonly #heldBytes = new Map<string, number>();
  #waiters: Waiter[] = [];

  constructor(maxBytes: number) {
    this.#freeBytes = this.#maxBytes = maxBytes;
  }

  /**
   * Waits until the bytes are free, and holds them until the result is disposed. Null if the signal ends the wait. No item counts
   * as more than half of the budget, so that any can get its turn.
   */
  reserve(owner: string, wantedBytes: number, signal: AbortSignal): Promise<Disposable | null> {
    if (signal.aborted) return Promise.resolve(null);
    const bytes = Math.min(wantedBytes, this.#maxBytes / 2);
    return new Promise((resolve) => {
      const leave = (): void => {
        this.#waiters = this.#waiters.filter((other) => other !== waiter);
        resolve(null);
      };
      const admit = (): void => {
        signal.removeEventListener('abort', leave);
        this.#count(owner, bytes);
        resolve({ [Symbol.dispose]: () => this.#release(waiter) });
      };
      const waiter = { owner, bytes, admit };
      if (this.#fits(waiter)) return admit();
      signal.addEventListener('abort', leave, { once: true });
      this.#waiters.push(waiter);
    });
  }

  /** Beyond its first item, an owner must leave twice as much as it holds. So one that hangs leaves room for the others. */
  #fits({ owner, bytes }: Waiter): boolean {
    const held = this.#heldBytes.get(owner);
    return this.#freeBytes - bytes >= (held === undefined ? 0 : 2 * (held + bytes));
  }

  #count(owner: string, bytes: number): void {
    const held = (this.#heldBytes.get(owner) ?? 0) + bytes;
    if (held === 0) this.#heldBytes.delete(owner);
    else this.#heldBytes.set(owner, held);
    this.#freeBytes -= bytes;
  }

  #release({ owner, bytes }: Waiter): void {
    this.#count(owner, -bytes);
    // This owner has had its turn.
    const inTurn = this.#waiters.toSorted((a, b) => Number(a.owner === owner) - Number(b.owner === owner));
    this.#waiters = [];
    for (const waiter of inTurn) {
      if (this.#fits(waiter)) waiter.admit();
      else this.#waiters.push(waiter);
    }
  }
}
