// Divides a limited number of slots among clients.

/** A client can have three times as many slots as are left, so that there is always one for the next client. */
const MOST_PER_FREE_SLOT = 3;

export class ClientSlots {
  readonly #max: number;
  readonly #maxPerClient: number;
  readonly #taken = new Map<string, number>();
  #total = 0;

  constructor(max: number, maxPerClient = Infinity) {
    this.#max = max;
    this.#maxPerClient = maxPerClient;
  }

  get taken(): number {
    return this.#total;
  }

  /** Takes a slot, or returns null if this client may have no more. Call the returned function once to free it. */
  take(client: string): (() => void) | null {
    const limit = Math.min(this.#maxPerClient, MOST_PER_FREE_SLOT * (this.#max - this.#total));
    if ((this.#taken.get(client) ?? 0) >= limit) return null;
    this.#add(client, 1);
    return () => this.#add(client, -1);
  }

  #add(client: string, change: 1 | -1): void {
    const taken = (this.#taken.get(client) ?? 0) + change;
    if (taken === 0) this.#taken.delete(client);
    else this.#taken.set(client, taken);
    this.#total += change;
  }
}
