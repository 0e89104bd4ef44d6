// The items that one worker holds: takes them, and extends their leases until the service has confirmed what became of them.
import { Delivery, type Given, type Measured, type Report } from './delivery.ts';
import { ProblemError, UnreachableError } from './errors.ts';
import { isRetryable, pause, pauseMs, type RetryOptions, withRetry } from './retry.ts';

const WAIT_SECONDS = 20;
const MAX_PAUSE_MS = 30_000;
/** How long the end of the work waits for the last confirmation. */
const LAST_REPORT_MS = 5_000;
/** The service takes no more in one request. */
const MAX_RECEIPTS = 1_000;
const MAX_EXTEND_INTERVAL_MS = 10_000;
/** Timers fire at once beyond this. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** The way to one subscription of the service. */
export type Channel = {
  readonly name: string;
  readonly retry: RetryOptions;
  /** Sends a request once. Throws like `exchange`. */
  readonly send: (
    action: 'pull' | 'settle',
    body: object,
    call: { readonly signal?: AbortSignal | undefined; readonly timeoutMs?: number },
  ) => Promise<unknown>;
};

export type LeaseOptions = {
  readonly signal?: AbortSignal | undefined;
  readonly leaseSeconds?: number | undefined;
  readonly timeLimitSeconds?: number | undefined;
  readonly onInterruption?: ((error: Error, pauseMs: number) => void) | undefined;
};

/** Fields of a pull request. */
export type Wanted = { readonly max: number; readonly maxRetries?: number; readonly waitSeconds?: number };

type Pulled<I> = { readonly deliveries: readonly Given<I>[]; readonly leaseSeconds: number };
/** `leaseEndMs` is the end of its first lease (monotonic). */
type Reported = {
  readonly receipt: string;
  readonly report: Report;
  readonly measured: Measured | null;
  readonly leaseEndMs: number;
};

export class Leases<I> {
  readonly #channel: Channel;
  readonly #options: LeaseOptions;
  /** Empty for the lease of the subscriptions file. */
  readonly #lease: { readonly leaseSeconds?: number };
  /** Items without a result, by receipt. */
  #open = new Map<string, { readonly delivery: Delivery<I>; readonly leaseEndMs: number }>();
  /** Results that the service has not confirmed, and those of them that no request carries yet. */
  #unconfirmed = new Set<Reported>();
  #unsent: Reported[] = [];
  #extending: { readonly timer: ReturnType<typeof setInterval>; readonly everyMs: number } | null = null;
  #hasPulled = false;

  constructor(channel: Channel, options: LeaseOptions) {
    const { leaseSeconds, timeLimitSeconds } = options;
    if (timeLimitSeconds !== undefined && !(timeLimitSeconds > 0))
      throw new RangeError('timeLimitSeconds must be a number above 0');
    this.#channel = channel;
    this.#options = options;
    this.#lease = leaseSeconds === undefined ? {} : { leaseSeconds: Math.ceil(leaseSeconds) };
  }

  get hasUnsent(): boolean {
    return this.#unsent.length > 0;
  }

  /** Reports the finished items, and takes the next ones. Rejects only for good, or with the reason of the signal. */
  async take({ max, maxRetries, waitSeconds = WAIT_SECONDS }: Wanted): Promise<Delivery<I>[]> {
    // Other results than `done` need a request of their own.
    const fitsIn = this.#unsent.length <= MAX_RECEIPTS && this.#unsent.every(({ report }) => report.kind === 'done');
    if (!fitsIn) await this.report();
    const carried = fitsIn ? this.#unsent.splice(0) : [];
    const request = {
      max,
      waitSeconds,
      ...this.#lease,
      ...(maxRetries !== undefined && { maxRetries }),
      done: carried.map(shortest),
    };
    const { deliveries, leaseSeconds } = await this.#persist(() => this.#pull(request));
    this.#hasPulled = true;
    for (const one of carried) this.#unconfirmed.delete(one);
    // V8 links each outgrown table to the next one. In the same Map or Set, finished items would stay until a full collection.
    this.#open = new Map(this.#open);
    this.#unconfirmed = new Set(this.#unconfirmed);
    if (deliveries.length > 0) this.#extendEvery((leaseSeconds * 1_000) / 3);
    const taken = deliveries.map((given) => new Delivery(this.#channel.name, given));
    const leaseEndMs = performance.now() + leaseSeconds * 1_000;
    for (const delivery of taken) this.#open.set(delivery.receipt, { delivery, leaseEndMs });
    return taken;
  }

  /** Starts the clock and the time limit of an item; the result stops it. When it is over, the item has failed and `onOver` is called. */
  limitTime(delivery: Delivery<I>, onOver: () => void): () => void {
    delivery.startedMs = performance.now();
    const { timeLimitSeconds } = this.#options;
    if (timeLimitSeconds === undefined) return () => {};
    const end = (): void => {
      const error = `the handler did not finish within ${timeLimitSeconds} s`;
      delivery.retry({ error });
      this.finish(delivery);
      delivery.lose(error);
      onOver();
    };
    const timer = setTimeout(end, Math.min(MAX_TIMER_MS, timeLimitSeconds * 1_000));
    return () => clearTimeout(timer);
  }

  /** Keeps the result of an item for the next request. Only the first result counts. */
  finish(delivery: Delivery<I>, report = delivery.report): void {
    const { leaseEndMs = 0 } = this.#open.get(delivery.receipt) ?? {};
    if (!this.#open.delete(delivery.receipt)) return;
    const reported = {
      receipt: delivery.receipt,
      report,
      leaseEndMs,
      measured: measuredOf(delivery, report),
    };
    this.#unconfirmed.add(reported);
    this.#unsent.push(reported);
  }

  /** Reports the finished items. Rejects like `take`. */
  async report(): Promise<void> {
    for (const some of inRequests(this.#unsent.splice(0))) await this.#persist(() => this.#settle(some));
  }

  /** Gives back the open items, and makes a last effort to report all others. Never rejects. */
  async close(): Promise<void> {
    clearInterval(this.#extending?.timer);
    for (const { delivery } of this.#open.values()) this.finish(delivery, { kind: 'release' });
    const retry = { ...this.#channel.retry, deadlineMs: LAST_REPORT_MS };
    const reports = inRequests([...this.#unconfirmed]).map((some) =>
      withRetry(retry, undefined, (timeoutMs) => this.#settle(some, timeoutMs)),
    );
    // If this fails, the items come again after their lease.
    await Promise.allSettled(reports);
  }

  async #pull(request: object): Promise<Pulled<I>> {
    const pulled = (await this.#channel.send('pull', request, { signal: this.#options.signal })) as Pulled<I> | null;
    if (pulled?.deliveries === undefined) throw new UnreachableError('invalid response: it has no deliveries');
    // Without it, leases could end while their items are handled.
    if (pulled.deliveries.length > 0 && typeof pulled.leaseSeconds !== 'number')
      throw new Error('the service does not name the length of a lease; update the service');
    return pulled;
  }

  async #settle(reported: readonly Reported[], timeoutMs?: number): Promise<void> {
    const call = timeoutMs === undefined ? {} : { timeoutMs };
    const settled = (await this.#channel.send('settle', settlementOf(reported), call)) as { results?: unknown } | null;
    if (!Array.isArray(settled?.results)) throw new UnreachableError('invalid response: it has no results');
    for (const one of reported) this.#unconfirmed.delete(one);
  }

  /** Repeats a request until it succeeds or the service rejects it for good. */
  async #persist<T>(request: () => Promise<T>): Promise<T> {
    const { signal, onInterruption } = this.#options;
    for (let failures = 1; ; failures++) {
      try {
        return await request();
      } catch (error) {
        signal?.throwIfAborted();
        // It existed, so it is paused, or a proxy does not find the service for now.
        const isAway = this.#hasPulled && error instanceof ProblemError && error.status === 404;
        if (!isAway && !isRetryable(error)) throw error;
        const waitMs = pauseMs(failures, error, { ...this.#channel.retry, capMs: MAX_PAUSE_MS });
        onInterruption?.(error as Error, waitMs);
        await pause(waitMs, signal);
      }
    }
  }

  /** The interval only shrinks: items with a shorter lease may still be open. */
  #extendEvery(wantedMs: number): void {
    const everyMs = Math.min(MAX_EXTEND_INTERVAL_MS, wantedMs);
    if (this.#extending !== null && this.#extending.everyMs <= everyMs) return;
    // The new timer starts from zero, so what the old one was about to do happens now.
    if (this.#extending !== null) this.#extendAll();
    clearInterval(this.#extending?.timer);
    this.#extending = { timer: setInterval(() => this.#extendAll(), everyMs), everyMs };
  }

  #extendAll(): void {
    // A waiting pull confirms its results only when it ends, although the service has them. So results alone cause a request
    // only if a lease could end before the next extension arrives.
    const soonMs = performance.now() + 1.5 * (this.#extending?.everyMs ?? 0);
    const results = [...this.#unconfirmed];
    if (this.#open.size === 0 && results.every(({ leaseEndMs }) => leaseEndMs >= soonMs)) return;
    const receipts = [...this.#open.keys(), ...results.map(({ receipt }) => receipt)];
    // If a request fails, the next one is in time.
    for (const some of inRequests(receipts)) this.#extend(some).catch(() => {});
  }

  async #extend(receipts: readonly string[]): Promise<void> {
    const extend = receipts.map((receipt) => ({ receipt, ...this.#lease }));
    const body = await this.#channel.send('settle', { extend }, {});
    const { results } = body as { readonly results: readonly { receipt: string; outcome: string }[] };
    for (const { receipt, outcome } of results) {
      if (outcome === 'taken-over') this.#open.get(receipt)?.delivery.lose('another worker has the item');
    }
  }
}

function inRequests<T>(all: readonly T[]): T[][] {
  const count = Math.ceil(all.length / MAX_RECEIPTS);
  return Array.from({ length: count }, (_, n) => all.slice(n * MAX_RECEIPTS, (n + 1) * MAX_RECEIPTS));
}

/** Null if the item was given back without an attempt. */
function measuredOf({ measured, startedMs }: Delivery<unknown>, { kind, postponedBy }: Report): Measured | null {
  if (kind === 'release' && postponedBy === undefined) return null;
  return measured ?? (startedMs === null ? null : { durationMs: Math.round(performance.now() - startedMs) });
}

/** An entry of a report: only the receipt, if there is no more to say. */
function shortest({ receipt, report: { details, postponedBy }, measured }: Reported): string | object {
  if (details === undefined && measured === null) return receipt;
  return {
    receipt,
    ...details,
    ...measured,
    ...(measured !== null && postponedBy !== undefined && { error: postponedBy }),
  };
}

/** The body of a settle request. */
function settlementOf(reported: readonly Reported[]): object {
  const of = (wanted: Report['kind']) => reported.filter(({ report }) => report.kind === wanted);
  const full = ({ receipt, report, measured }: Reported) => ({ receipt, ...report.details, ...measured });
  const pauseSeconds = Math.max(0, ...of('release').map(({ report }) => report.pauseSeconds ?? 0));
  return {
    done: of('done').map(shortest),
    release: of('release').map(shortest),
    retry: of('retry').map(full),
    park: of('park').map(full),
    ...(pauseSeconds > 0 && { pauseSeconds }),
  };
}
