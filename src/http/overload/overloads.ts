// Tells a short burst of a source from a lasting overload, by what has happened and not by a forecast.

/** An overload lasts if new requests have found their source behind for this long. */
const LASTING_AFTER_MS = 1_500;
/** A slow or cold process needs seconds just to read one burst: nginx's 2,000 open webhooks, and those it sends again. */
const ONE_BURST = { requests: 2_500, lastingAfterMs: 10_000 };
/** After this time without such a request, it is over. */
const MAX_GAP_MS = 1_000;

type Overload = { readonly sinceMs: number; readonly lastMs: number; readonly isLasting: boolean };

export class Overloads {
  readonly #bySender = new Map<string, Overload>();

  /** A new request has found its source behind. `requests` is how many have had to wait since the instance last caught up. */
  note(key: string, requests: number, nowMs: number): void {
    for (const [other, { lastMs }] of this.#bySender) if (nowMs - lastMs > MAX_GAP_MS) this.#bySender.delete(other);
    const { sinceMs = nowMs, isLasting = false } = this.#bySender.get(key) ?? {};
    const afterMs = requests > ONE_BURST.requests ? LASTING_AFTER_MS : ONE_BURST.lastingAfterMs;
    this.#bySender.set(key, { sinceMs, lastMs: nowMs, isLasting: isLasting || nowMs - sinceMs >= afterMs });
  }

  isLasting(key: string, nowMs: number): boolean {
    const overload = this.#bySender.get(key);
    return overload !== undefined && overload.isLasting && nowMs - overload.lastMs <= MAX_GAP_MS;
  }
}
