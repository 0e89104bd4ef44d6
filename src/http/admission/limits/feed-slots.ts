// Divides the slots for feed consumers among clients. One client can have all of them while no other needs one.

/** A client gives up a slot if it has more than this many times what another would have. */
const MOST_PER_OTHER = 3;

/** Ends a feed. Its consumer connects again with its last id, and misses nothing. */
type Disconnect = () => void;

export class FeedSlots {
  readonly #max: number;
  readonly #feeds = new Map<string, Set<Disconnect>>();
  #taken = 0;

  constructor(max: number) {
    this.#max = max;
  }

  get taken(): number {
    return this.#taken;
  }

  /** Takes a slot, or returns null if there is none for this client. Call the returned function to free it. */
  take(client: string, disconnect: Disconnect): (() => void) | null {
    const own = this.#feeds.get(client) ?? new Set();
    if (this.#taken >= this.#max && !this.#evict(MOST_PER_OTHER * (own.size + 1))) return null;
    this.#feeds.set(client, own.add(disconnect));
    this.#taken++;
    return () => this.#free(client, disconnect);
  }

  /** Ends the newest feed of a client that has more than `share`. Returns whether there was one. */
  #evict(share: number): boolean {
    for (const [client, feeds] of this.#feeds) {
      const newest = feeds.size > share ? [...feeds].at(-1) : undefined;
      if (newest === undefined) continue;
      this.#free(client, newest);
      newest();
      return true;
    }
    return false;
  }

  #free(client: string, disconnect: Disconnect): void {
    const feeds = this.#feeds.get(client);
    if (feeds?.delete(disconnect) !== true) return;
    if (feeds.size === 0) this.#feeds.delete(client);
    this.#taken--;
  }
}
