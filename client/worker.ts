// Runs a handler for the items of a subscription, several at a time. One pull serves all handlers that are idle.
import type { Delivery } from './delivery.ts';
import { type Channel, type LeaseOptions, Leases, type Wanted } from './leases.ts';

/** The service hands out no more in one pull. */
const MAX_TAKEN = 100;
/** Handlers that finish during a request share the next one. A request that takes longer is waiting for items. */
const GATHER_MS = 10;

/** What a worker holds and has asked for. */
export type Load = {
  /** How many items it could take now. */
  readonly free: number;
  /** Items that it holds or has asked for. */
  readonly busy: number;
  /** Redelivered items that it holds, and how many more its open pulls can bring. */
  readonly heldRetries: number;
  readonly askedRetries: number;
};

/** Decides what the next pull asks for. A number is the time in ms after which to ask again. */
export type PullPolicy = (load: Load) => Wanted | number;

export type WorkerOptions = LeaseOptions & {
  readonly concurrency?: number | undefined;
  readonly batch?: number | undefined;
  readonly pace?: PullPolicy;
  /**
   * Saves requests, because one costs as much as several items. While most handlers are busy, a request waits this long for
   * more of them. While a pull waits, another one begins only to carry results.
   */
  readonly lingerMs?: number;
  /** While a pull is open: how much longer the next request should wait for more free slots. */
  readonly spacingMs?: (load: Load) => number;
};

type Timer = ReturnType<typeof setTimeout>;

export class Worker<I> {
  readonly #handler: (delivery: Delivery<I>) => unknown;
  readonly #concurrency: number;
  readonly #capacity: number;
  readonly #pace: PullPolicy;
  readonly #signal: AbortSignal | undefined;
  readonly #end = new AbortController();
  readonly #leases: Leases<I>;
  readonly #queue: Delivery<I>[] = [];
  /** Not a Set, see `take` in leases.ts. */
  #running: Delivery<I>[] = [];
  readonly #pulls = new Set<Wanted>();
  #requests = 0;
  /** Set while the latest request is young. */
  #gathering: Timer | null = null;
  readonly #lingerMs: number;
  readonly #spacingMs: WorkerOptions['spacingMs'];
  /** Set from when the next request could begin; `over` once it has waited long enough. */
  #lingering: Timer | 'over' | undefined;
  #wakeTimer: Timer | undefined;
  #wake = (): void => {};
  #failure: { readonly error: unknown } | null = null;

  constructor(channel: Channel, handler: (delivery: Delivery<I>) => unknown, options: WorkerOptions) {
    const { concurrency = 1, batch = 1, pace = ({ free }) => ({ max: free }) } = options;
    if (!(concurrency >= 1 && batch >= 1)) throw new RangeError('concurrency and batch must be at least 1');
    this.#handler = handler;
    this.#concurrency = Math.floor(concurrency);
    this.#capacity = this.#concurrency * Math.floor(batch);
    this.#pace = pace;
    this.#lingerMs = options.lingerMs ?? 0;
    this.#spacingMs = options.spacingMs;
    this.#signal = options.signal;
    this.#leases = new Leases(channel, { ...options, signal: this.#end.signal });
  }

  /** Works until the signal is aborted. Rejects if the service rejects a request for good. */
  async run(): Promise<void> {
    const end = (): void => {
      this.#end.abort();
      this.#wake();
    };
    this.#signal?.addEventListener('abort', end, { once: true });
    if (this.#signal?.aborted === true) end();
    while (!this.#end.signal.aborted || this.#running.length + this.#requests > 0) {
      const changed = new Promise<void>((resolve) => (this.#wake = resolve));
      this.#startHandlers();
      this.#startRequest();
      await changed;
    }
    this.#signal?.removeEventListener('abort', end);
    clearTimeout(this.#wakeTimer);
    await this.#leases.close();
    if (this.#failure !== null) throw this.#failure.error;
  }

  #startHandlers(): void {
    while (this.#running.length < this.#concurrency && !this.#end.signal.aborted) {
      const delivery = this.#queue.shift();
      if (delivery === undefined) return;
      void this.#handle(delivery);
    }
  }

  async #handle(delivery: Delivery<I>): Promise<void> {
    const leave = (): void => {
      this.#running = this.#running.filter((other) => other !== delivery);
      this.#wake();
    };
    this.#running.push(delivery);
    const stopLimit = this.#leases.limitTime(delivery, leave);
    try {
      await this.#handler(delivery);
    } catch (error) {
      delivery.retry({ error: error ?? 'the handler failed without an error' });
    }
    stopLimit();
    this.#leases.finish(delivery);
    leave();
  }

  /** Pulls if a handler is idle. Results travel with the pull, or alone if there is none. */
  #startRequest(): void {
    if (this.#gathering !== null || this.#running.length === this.#concurrency || this.#lingers()) return;
    const spacingMs = this.#pulls.size === 0 ? 0 : (this.#spacingMs?.(this.#load()) ?? 0);
    if (spacingMs > 0) return this.#wakeAfter(spacingMs);
    const wanted = this.#wanted();
    if (wanted !== null) void this.#request(() => this.#pull(wanted));
    else if (this.#leases.hasUnsent) void this.#request(() => this.#leases.report());
  }

  #lingers(): boolean {
    const areMostBusy = this.#running.length > this.#concurrency / 4;
    if (this.#lingerMs === 0 || !areMostBusy || this.#lingering === 'over') {
      if (this.#lingering !== 'over') clearTimeout(this.#lingering);
      this.#lingering = undefined;
      return false;
    }
    this.#lingering ??= setTimeout(() => {
      this.#lingering = 'over';
      this.#wake();
    }, this.#lingerMs);
    return true;
  }

  #wanted(): Wanted | null {
    const load = this.#load();
    if (this.#end.signal.aborted || load.free === 0) return null;
    const wanted = this.#pace(load);
    // The open pull brings the next item, be it fresh or a retry. The pull after it asks for all free slots.
    const isSpare = this.#lingerMs > 0 && load.askedRetries > 0 && !this.#leases.hasUnsent;
    if (typeof wanted !== 'number') return isSpare ? null : wanted;
    this.#wakeAfter(wanted);
    return null;
  }

  #wakeAfter(ms: number): void {
    clearTimeout(this.#wakeTimer);
    this.#wakeTimer = setTimeout(() => this.#wake(), ms);
  }

  #load(): Load {
    const held = [...this.#running, ...this.#queue];
    const pulls = [...this.#pulls];
    const busy = pulls.reduce((sum, { max }) => sum + max, held.length);
    return {
      free: Math.max(0, Math.min(MAX_TAKEN, this.#capacity - busy)),
      busy,
      heldRetries: held.filter(({ redelivered }) => redelivered).length,
      askedRetries: pulls.reduce((sum, { max, maxRetries = max }) => sum + maxRetries, 0),
    };
  }

  async #pull(wanted: Wanted): Promise<void> {
    this.#pulls.add(wanted);
    try {
      this.#queue.push(...(await this.#leases.take(wanted)));
    } finally {
      this.#pulls.delete(wanted);
    }
  }

  async #request(send: () => Promise<void>): Promise<void> {
    const endGathering = (): void => {
      clearTimeout(timer);
      if (this.#gathering === timer) this.#gathering = null;
      this.#wake();
    };
    const timer = setTimeout(endGathering, GATHER_MS);
    this.#gathering = timer;
    this.#requests++;
    try {
      await send();
    } catch (error) {
      if (!this.#end.signal.aborted) this.#failure = { error };
      this.#end.abort();
    }
    this.#requests--;
    endGathering();
  }
}
