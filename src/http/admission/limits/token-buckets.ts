// Token buckets for many keys, in bounded memory.

/** If `waitMs` is 0, the token was taken. Otherwise retry after that time. */
type Taken = { readonly remaining: number; readonly waitMs: number };

/** Stores one number per key: the time at which its bucket is full again (GCRA). Times are monotonic. */
export class TokenBuckets {
  readonly burst: number;
  /** The time to fill an empty bucket. */
  readonly fillMs: number;
  readonly #msEach: number;
  readonly #maxKeys: number;
  readonly #fullAtMs = new Map<string, number>();

  constructor({ perSecond, burst, maxKeys }: { perSecond: number; burst: number; maxKeys: number }) {
    this.burst = burst;
    this.#msEach = 1_000 / perSecond;
    this.fillMs = burst * this.#msEach;
    this.#maxKeys = maxKeys;
  }

  /** Takes a token if there is one. */
  take(key: string, nowMs: number): Taken {
    const fullAtMs = this.#fullAfterNext(key, nowMs);
    const waitMs = fullAtMs - nowMs - this.fillMs;
    // Tolerates rounding errors.
    if (waitMs > 1e-6) return { remaining: 0, waitMs };
    this.#keep(key, fullAtMs, nowMs);
    return { remaining: Math.max(0, Math.floor(-waitMs / this.#msEach + 1e-6)), waitMs: 0 };
  }

  /** Takes a token even if there is none. Returns the time until the bucket is no longer overdrawn, or 0. */
  charge(key: string, nowMs: number): number {
    const fullAtMs = this.#fullAfterNext(key, nowMs);
    this.#keep(key, fullAtMs, nowMs);
    return Math.max(0, fullAtMs - nowMs - this.fillMs);
  }

  #fullAfterNext(key: string, nowMs: number): number {
    return Math.max(nowMs, this.#fullAtMs.get(key) ?? nowMs) + this.#msEach;
  }

  #keep(key: string, fullAtMs: number, nowMs: number): void {
    if (this.#fullAtMs.size >= this.#maxKeys && !this.#fullAtMs.has(key)) this.#evict(nowMs);
    this.#fullAtMs.set(key, fullAtMs);
  }

  /** Removes full buckets. If that frees too little, removes all, and their keys start again with a full bucket. */
  #evict(nowMs: number): void {
    for (const [key, fullAtMs] of this.#fullAtMs) if (fullAtMs <= nowMs) this.#fullAtMs.delete(key);
    if (this.#fullAtMs.size > this.#maxKeys / 2) this.#fullAtMs.clear();
  }
}
