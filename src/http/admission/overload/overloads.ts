// Tells a short burst of a source from a lasting overload, by what has happened and not by a forecast.

/** An overload lasts if new requests have found their source behind for this long. */
const LASTING_AFTER_MS = { usual: 1_500, ifOneBurst: 6_000 };
/** nginx's 2,000 open webhooks, and some that it sends again. */
const ONE_BURST_REQUESTS = 2_500;
/** Of its peak. A backlog at nginx's limit varies a little. */
const SHRUNK_SHARE = 0.9;
/** After this time without such a request, it is over. A starved process can read none for seconds. */
const MAX_GAP_MS = { burst: 1_000, lasting: 4_000 };

type Backlog = {
  /** It has been behind for at least this long. */
  readonly behindMs: number;
  readonly cost: number;
  /** How many have had to wait since the instance last caught up. */
  readonly requests: number;
};

type Overload = {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly peakCost: number;
  readonly isLasting: boolean;
};

export class Overloads {
  /** At most one for each source. */
  readonly #bySender = new Map<string, Overload>();
  /** The source that sent last, and since when no other one has. */
  #alone = { key: '', sinceMs: 0 };

  /** Call it for each webhook that asks for a turn. */
  arrived(key: string, nowMs: number): void {
    if (key !== this.#alone.key) this.#alone = { key, sinceMs: nowMs };
  }

  /** A new request has found its source behind. */
  note(key: string, { behindMs, cost, requests }: Backlog, nowMs: number): void {
    const last = this.#bySender.get(key);
    const ongoing = last !== undefined && nowMs - behindMs <= last.untilMs ? last : undefined;
    const sinceMs = ongoing?.sinceMs ?? nowMs;
    const peakCost = Math.max(cost, ongoing?.peakCost ?? 0);
    // A starved process needs seconds just to read one burst. It gets them only if no other source waits unread behind that.
    const isAlone = this.#alone.key === key && this.#alone.sinceMs <= sinceMs;
    const mayBeOneBurst = cost < SHRUNK_SHARE * peakCost || (isAlone && requests <= ONE_BURST_REQUESTS);
    const afterMs = LASTING_AFTER_MS[mayBeOneBurst ? 'ifOneBurst' : 'usual'];
    const isLasting = ongoing?.isLasting === true || nowMs - sinceMs >= afterMs;
    const untilMs = nowMs + MAX_GAP_MS[isLasting ? 'lasting' : 'burst'];
    this.#bySender.set(key, { sinceMs, untilMs, peakCost, isLasting });
  }

  isLasting(key: string, nowMs: number): boolean {
    const overload = this.#bySender.get(key);
    return overload !== undefined && overload.isLasting && nowMs <= overload.untilMs;
  }
}
