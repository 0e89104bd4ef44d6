// Decides when the pulls of one subscription go to several instances in turn. Without a backlog, one instance costs less.
import type { Wanted } from '../../client/leases.ts';
import type { Load } from '../../client/worker.ts';
import type { PulledItem } from '../features/push-request/pulled-items.ts';
import type { Endpoint } from '../features/push-request/read-endpoints.ts';
import type { Turn } from './instances.ts';

/** So many items in one response show a backlog, for this long. */
const BACKLOG = { items: 16, ms: 2_000 };
/** Of `concurrency`. With fewer, the pulls would cost more than their items. */
const MIN_SLOTS_OF_INSTANCE = 25;
/** Otherwise each failing instance would get its turn again and again. */
const AFTER_FAILURE_MS = 5_000;
/** When the backlog is over, a pull that still waits makes its instance read every new item. */
const WAIT_SECONDS = 1;
/** A pull that takes longer is waiting for items, and perhaps for the results that the next request would bring. */
const MAX_SPACING_MS = 250;
/** After a pull that got less than it asked for, the backlog or `concurrency` is the limit, and not the cost of pulls. */
const AFTER_SHORT_PULL_MS = 1_000;

export class Spread {
  readonly #concurrency: number;
  readonly #maxInstances: number;
  /** Random, so that the push workers do not all begin at the same instance. */
  #turns = Math.floor(Math.random() * 1_000);
  #fromMs = 0;
  #untilMs = 0;
  #spacedFromMs = 0;
  #spacedUntilMs = 0;

  constructor({ concurrency, perSecond, needsOrder }: Pick<Endpoint, 'concurrency' | 'perSecond' | 'needsOrder'>) {
    this.#concurrency = concurrency;
    // The fastest instance would use up a rate, and the items of the other shares would wait.
    const staysAtOne = needsOrder === true || perSecond !== undefined;
    this.#maxInstances = staysAtOne ? 1 : Math.floor(concurrency / MIN_SLOTS_OF_INSTANCE);
  }

  /** Undefined if the next pull goes to the usual instance. */
  nextTurn(): Turn | undefined {
    const nowMs = performance.now();
    if (nowMs < this.#fromMs || nowMs >= this.#untilMs) return undefined;
    return { number: this.#turns++, maxInstances: this.#maxInstances };
  }

  /** What a pull asks of one of several instances. If it took all free slots, only one of them would work at a time. */
  limit({ max, waitSeconds = 0 }: Wanted, instances: number): Wanted {
    const nowMs = performance.now();
    if (nowMs >= this.#spacedFromMs) this.#spacedUntilMs = nowMs + MAX_SPACING_MS;
    return {
      max: Math.min(max, Math.ceil(this.#concurrency / instances)),
      waitSeconds: Math.min(waitSeconds, WAIT_SECONDS),
    };
  }

  /**
   * See `WorkerOptions`. One instance responds to all open pulls together, so their slots get free together. Several do not, and
   * without this wait the pulls would get smaller and smaller.
   */
  spacingMs({ free }: Pick<Load, 'free'>): number {
    return free < MIN_SLOTS_OF_INSTANCE ? Math.max(0, this.#spacedUntilMs - performance.now()) : 0;
  }

  /** One of several instances has given fewer items than it was asked for. */
  noteShortPull(): void {
    [this.#spacedFromMs, this.#spacedUntilMs] = [performance.now() + AFTER_SHORT_PULL_MS, 0];
  }

  /** Large items do not count: the usual instance serves their contents, so two would read each. */
  notePulled(deliveries: readonly { readonly item: Pick<PulledItem, 'deferredBytes'> }[]): void {
    const whole = deliveries.filter(({ item }) => item.deferredBytes === undefined);
    if (whole.length >= BACKLOG.items) this.#untilMs = performance.now() + BACKLOG.ms;
  }

  noteFailure(): void {
    this.#fromMs = performance.now() + AFTER_FAILURE_MS;
  }
}
