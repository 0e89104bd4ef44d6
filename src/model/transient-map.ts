// A map for entries that are soon deleted.

/** After so many new entries for each one that is left, the table is replaced. */
const MAX_TURNOVER = 8;
const MIN_ENTRIES = 64;

/**
 * Like `Map`, but cheap for the garbage collector. V8 links each outgrown table of a `Map` to the next one, so once a
 * table is in the old generation, all later tables and their entries follow. Without this, a real webhook takes 6 % more CPU.
 */
export class TransientMap<K, V> {
  #entries = new Map<K, V>();
  #added = 0;

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  set(key: K, value: V): void {
    if (++this.#added > MAX_TURNOVER * Math.max(MIN_ENTRIES, this.#entries.size)) {
      this.#entries = new Map(this.#entries);
      this.#added = 0;
    }
    this.#entries.set(key, value);
  }

  delete(key: K): void {
    this.#entries.delete(key);
  }
}
