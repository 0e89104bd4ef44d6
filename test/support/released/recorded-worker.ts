// A worker of one subscription that records where each item stands, for the ledger of a release.
import type { ItemDelivery } from '../../../client/contract.ts';
import { waitFor } from '../../../stack/wait.ts';
import type { Caller } from './caller.ts';
import type { OrderQueue, Progress, SavedItem, SavedSubscription } from './ledger.ts';

export type Delivered = { readonly receipt: string; readonly attempt: number; readonly item: SavedItem };

/** The longest that the service accepts. */
const LONG_LEASE_SECONDS = 43_200;
const LONG_PAUSE_SECONDS = 2_592_000;
/** Of leases and pauses that have ended when the data is archived. Nothing may be taken after they begin. */
const SHORT_SECONDS = 1;
const MAX_EMPTY_PULLS = 5;

export class RecordedWorker {
  readonly path: string;
  readonly #subscription: string;
  readonly #callerName: string;
  readonly #caller: Caller;
  readonly #items = new Map<string, Progress>();
  /** All ids of each order key. */
  readonly #orders = new Map<string, string[]>();

  constructor(subscription: string, callerName: string, caller: Caller) {
    this.path = `/v1/subscriptions/${subscription}`;
    this.#subscription = subscription;
    this.#callerName = callerName;
    this.#caller = caller;
  }

  /** Records that the subscription wants these items. `order` is their order key as JSON. */
  expect(items: readonly SavedItem[], order?: string): void {
    for (const { id } of items) {
      this.#items.set(id, { state: 'due', attempt: 1 });
      if (order !== undefined) this.#orders.set(order, [...(this.#orders.get(order) ?? []), id]);
    }
  }

  /** Takes exactly so many items. They stay leased until something else is reported. */
  async take(count: number): Promise<Delivered[]> {
    const taken: Delivered[] = [];
    for (let emptyPulls = 0; taken.length < count;) {
      const pull = { max: Math.min(100, count - taken.length), waitSeconds: 2, leaseSeconds: LONG_LEASE_SECONDS };
      const { deliveries } = await this.#caller.post<{ deliveries: Delivered[] }>(`${this.path}/pull`, pull);
      if (deliveries.length === 0 && ++emptyPulls > MAX_EMPTY_PULLS) throw new Error(`${this.path} has too few items`);
      taken.push(...deliveries);
    }
    this.#record(taken, ({ receipt }) => ({ state: 'leased', receipt }));
    return taken;
  }

  async done(some: readonly Delivered[]): Promise<void> {
    await this.#settle({ done: some.map(({ receipt }) => receipt) });
    this.#record(some, () => ({ state: 'done' }));
  }

  async release(some: readonly Delivered[]): Promise<void> {
    await this.#settle({ release: some.map(({ receipt }) => receipt) });
    this.#record(some, ({ attempt }) => ({ state: 'due', attempt }));
  }

  async letLeaseEnd(some: readonly Delivered[]): Promise<void> {
    await this.#settle({ extend: some.map(({ receipt }) => ({ receipt, leaseSeconds: SHORT_SECONDS })) });
    this.#record(some, ({ attempt }) => ({ state: 'due', attempt: attempt + 1 }));
  }

  async retrySoon(some: readonly Delivered[]): Promise<void> {
    await this.#retry(some, SHORT_SECONDS);
    this.#record(some, ({ attempt }) => ({ state: 'due', attempt: attempt + 1 }));
  }

  async retryLater(some: readonly Delivered[]): Promise<void> {
    await this.#retry(some, LONG_PAUSE_SECONDS);
    this.#record(some, () => ({ state: 'waiting' }));
  }

  async park(some: readonly Delivered[]): Promise<void> {
    const errorOf = ({ item }: Delivered): string => `${item.id} ist ungültig`;
    await this.#settle({ park: some.map((one) => ({ receipt: one.receipt, error: errorOf(one) })) });
    this.#record(some, (one) => ({ state: 'parked', attempts: one.attempt, error: errorOf(one) }));
  }

  async parkAndDrop(some: readonly Delivered[], operator: Caller): Promise<void> {
    await this.park(some);
    for (const { item } of some) await operator.delete(`${this.path}/parked/${item.id}`);
    this.#record(some, () => ({ state: 'dropped' }));
  }

  /** Waits until the short leases and pauses have ended. It takes nothing. */
  async untilDue(reader: Caller): Promise<void> {
    for (const [id, progress] of this.#items) {
      if (progress.state !== 'due' || progress.attempt === 1) continue;
      const { deliveries } = await reader.get<{ deliveries: ItemDelivery[] }>(`/v1/items/${id}/deliveries`);
      const delivery = deliveries.find(({ subscription }) => subscription === this.#subscription);
      if (delivery === undefined) throw new Error(`${this.path} does not know ${id}`);
      const { dueAt } = delivery;
      await waitFor(() => dueAt === null || Date.now() > Date.parse(dueAt), { what: `${id} did not become due` });
    }
  }

  /** Records that an item was erased. */
  forget({ id }: SavedItem): void {
    this.#items.delete(id);
  }

  /** With `skipsParked`, a parked item has left its order queue. */
  ledger(skipsParked = false): SavedSubscription {
    const left = ['done', 'dropped', ...(skipsParked ? ['parked'] : [])];
    const isQueued = (id: string): boolean => !left.includes(this.#items.get(id)?.state ?? '');
    const orderQueues = [...this.#orders].map(([value, ids]): OrderQueue => ({ value, ids: ids.filter(isQueued) }));
    return { caller: this.#callerName, items: Object.fromEntries(this.#items), orderQueues };
  }

  #retry(some: readonly Delivered[], afterSeconds: number): Promise<void> {
    return this.#settle({ retry: some.map(({ receipt }) => ({ receipt, afterSeconds, error: 'try later' })) });
  }

  async #settle(reports: object): Promise<void> {
    const { results } = await this.#caller.post<{ results: { outcome: string }[] }>(`${this.path}/settle`, reports);
    const refused = results.find(({ outcome }) => outcome !== 'settled');
    if (refused !== undefined) throw new Error(`${this.path}: ${refused.outcome}`);
  }

  #record(some: readonly Delivered[], progressOf: (one: Delivered) => Progress): void {
    for (const one of some) {
      if (!this.#items.has(one.item.id)) throw new Error(`${this.path} delivered ${one.item.id}, which it must not`);
      this.#items.set(one.item.id, progressOf(one));
    }
  }
}
