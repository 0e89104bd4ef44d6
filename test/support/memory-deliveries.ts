// Subscriptions in memory, for tests of what is above the store. They behave like those in Redis with one partition:
// delivery-examples.ts runs against both, and delivery-model.test.ts compares them. They have no rate and no versions.
import { ServiceFailure } from '../../src/model/errors.ts';
import { type Item, itemAt } from '../../src/model/item.ts';
import { comparePositions, formatItemId, type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import {
  type Deliveries,
  type Delivery,
  type DeliveryStart,
  type HaltEnd,
  MAX_WAITING,
  type Settlement,
  type SettleOutcome,
  type Subscription,
  type SubscriptionState,
  type TakeOptions,
} from '../../src/features/delivery/deliveries.ts';
import type { ItemRepeat, Replayed, ResendOutcome } from '../../src/features/delivery/item-delivery.ts';
import { refusalToResend, resendQueueOf } from '../../src/features/delivery/selection.ts';
import { MemorySubscription } from './memory-subscription.ts';

const START_MS = Date.UTC(2027, 0, 1);

export class MemoryDeliveries implements Deliveries {
  readonly items: Item[] = [];
  readonly known = new Map<string, MemorySubscription>();
  readonly repeats = new Map<string, ItemRepeat[]>();
  /** The ids of items without a content. */
  readonly gone = new Map<string, 'erased' | 'expired'>();
  maxWaiting = MAX_WAITING;
  /** The number of calls of `take`. */
  takes = 0;
  /** The subscription of each pull that waits for an item. */
  readonly waitingPulls: string[] = [];
  supportsOrderKeys = true;
  isDown = false;
  #nowMs = START_MS;
  #changed = Promise.withResolvers<void>();

  /** The time of day. It stands still. */
  get nowMs(): number {
    return this.#nowMs;
  }

  set nowMs(ms: number) {
    this.#nowMs = ms;
    this.#wake();
  }

  add(...items: readonly Item[]): void {
    this.items.push(...items);
    this.#wake();
  }

  /** Adds an item with this JSON text. */
  save(text: string, source = 'shop'): Item {
    const position = { ms: 1_763_712_000_000, seq: this.items.length, partition: 3 };
    const item = itemAt(position, { content: { kind: 'json', text }, details: {} }, source);
    this.add(item);
    return item;
  }

  erase(id: string): void {
    this.gone.set(id, 'erased');
    for (const known of this.known.values()) known.forget(id);
    this.#wake();
  }

  expireAll(): void {
    for (const { id } of this.items) if (!this.gone.has(id)) this.gone.set(id, 'expired');
  }

  reset(): void {
    this.items.length = 0;
    for (const map of [this.known, this.repeats, this.gone]) map.clear();
    Object.assign(this, { nowMs: START_MS, takes: 0, isDown: false, maxWaiting: MAX_WAITING });
  }

  /** Items are added from outside, so no save can wait here. */
  expect(): void {}

  async create(subscription: Subscription): Promise<boolean> {
    return this.#known(subscription).space === (subscription.space ?? '');
  }

  async take(subscription: Subscription, options: TakeOptions): Promise<readonly Delivery[]> {
    this.takes++;
    this.#rejectIfDown();
    const { waitMs, signal, current = () => subscription } = options;
    const timeout = AbortSignal.timeout(Math.ceil(waitMs));
    const end = AbortSignal.any(signal === undefined ? [timeout] : [timeout, signal]);
    const ended = Promise.withResolvers<void>();
    end.addEventListener('abort', () => ended.resolve(), { once: true });
    for (let now = current(); now !== undefined; now = current()) {
      if (signal?.aborted === true) break;
      const taken = this.#known(now).take(now, options);
      if (taken.length > 0 || waitMs === 0 || end.aborted) return taken;
      this.waitingPulls.push(now.name);
      await Promise.race([this.#changed.promise, ended.promise]);
      this.waitingPulls.splice(this.waitingPulls.indexOf(now.name), 1);
    }
    return [];
  }

  async settle(
    { name, whenParked }: Pick<Subscription, 'name' | 'whenParked'>,
    settlements: readonly Settlement[],
  ): Promise<readonly SettleOutcome[]> {
    this.#rejectIfDown();
    return this.#change(name, (known) => settlements.map((one) => known?.settle(one, whenParked) ?? 'settled'));
  }

  async read(_name: string, attempt: string): Promise<Item | null> {
    return this.items.find(({ id }) => id === attempt.split('.')[0]) ?? null;
  }

  itemOf(attempt: string): ItemPosition {
    return parseItemId(attempt.split('.')[0] ?? '') as ItemPosition;
  }

  async isPaused(name: string): Promise<boolean> {
    const state = await this.state(name);
    return state !== null && (state.halt !== null || state.pausedUntilMs !== null);
  }

  async pause(name: string, ms: number): Promise<void> {
    const known = this.known.get(name);
    if (known !== undefined) known.pausedUntilMs = Math.max(known.pausedUntilMs, this.nowMs + ms);
  }

  async halt(subscription: Subscription, by: string, end?: HaltEnd): Promise<void> {
    const known = this.#known(subscription);
    const since = { atMs: known.halt?.atMs ?? this.nowMs, by: known.halt?.by ?? by };
    known.halt = { ...since, ...(end && { untilMs: 'forMs' in end ? this.nowMs + end.forMs : end.untilMs }) };
    this.#wake();
  }

  async resume(name: string): Promise<void> {
    this.#change(name, (known) => known && Object.assign(known, { halt: null, pausedUntilMs: 0 }));
  }

  async receiptSecret(): Promise<Buffer> {
    this.#rejectIfDown();
    return Buffer.alloc(32, 7);
  }

  async spaces(): Promise<ReadonlyMap<string, string>> {
    return new Map([...this.known].map(([name, { space }]) => [name, space]));
  }

  async state(name: string): Promise<SubscriptionState | null> {
    return this.known.get(name)?.state(name) ?? null;
  }

  async reportEndpoint(name: string, problem: string, isNews?: boolean): Promise<void> {
    const known = this.known.get(name);
    if (known === undefined) return;
    if (isNews === true) known.lastNews = problem;
    known.endpoint = { atMs: this.nowMs, problem: isNews === false ? known.lastNews : problem };
  }

  async parked(name: string, after: ItemPosition | null, limit: number) {
    const all = (this.known.get(name)?.parked() ?? []).filter(
      ({ position }) => after === null || comparePositions(position, after) > 0,
    );
    const items = all.slice(0, limit);
    return { items, next: all.length > limit ? (items.at(-1)?.position ?? null) : null };
  }

  async retryParked(name: string, which: readonly ItemPosition[] | 'all'): Promise<number> {
    return this.#change(name, (known) => known?.unpark(which, true) ?? 0);
  }

  async dropParked(name: string, which: readonly ItemPosition[] | 'all'): Promise<number> {
    return this.#change(name, (known) => known?.unpark(which, false) ?? 0);
  }

  async resend(...[subscription, position, options]: Parameters<Deliveries['resend']>): Promise<ResendOutcome> {
    const id = formatItemId(position);
    const item = this.items.find((one) => one.id === id && !this.gone.has(id));
    if (item === undefined) return 'not-found';
    const known = this.#known(subscription);
    const refusal = refusalToResend(subscription, item, known.historyOf(id).outcome);
    if (refusal === 'not-found') return refusal;
    const key = resendQueueOf(subscription, item, options ?? {});
    return this.#change(subscription.name, () => known.resend(item, refusal, key));
  }

  async resendUnfinished(name: string, positions: readonly ItemPosition[]): Promise<ItemPosition[]> {
    return this.#change(name, (known) =>
      positions.filter((position) => {
        const entry = known?.entries.get(formatItemId(position));
        return entry !== undefined && known?.resend(entry.item, 'not-wanted') === 'resent';
      }),
    );
  }

  async replay({ name }: Subscription, items: readonly Replayed[]): Promise<void> {
    for (const { position, key } of items) this.#change(name, (known) => known?.replay(formatItemId(position), key));
  }

  async park({ name, whenParked }: Pick<Subscription, 'name' | 'whenParked'>, position: ItemPosition) {
    return this.#change(name, (known) => known?.park(formatItemId(position), whenParked) ?? 'unread');
  }

  async drop(name: string, position: ItemPosition, isWanted = true) {
    return this.#change(name, (known) => known?.drop(formatItemId(position), isWanted) ?? 'unread');
  }

  async statesOf(...[names, items]: Parameters<Deliveries['statesOf']>) {
    const known = [...this.known].filter(([name]) => names.includes(name));
    return items.map(({ id }) => known.map(([subscription, one]) => ({ subscription, ...one.stateOf(id) })));
  }

  async troublesOf(name: string, positions: readonly ItemPosition[]) {
    const known = this.known.get(name);
    const troubles = known === undefined ? [] : [...known.troubles('failing'), ...known.troubles('parked')];
    return positions.map((position) => {
      const trouble = troubles.find((one) => comparePositions(one.position, position) === 0);
      const attempts = known?.historyOf(formatItemId(position)).attempts.at(-1)?.attemptNumber ?? 0;
      return trouble === undefined ? null : { ...trouble, attempts };
    });
  }

  async newestIn(...[name, state, partition, before, limit]: Parameters<Deliveries['newestIn']>) {
    const isMeant = (position: ItemPosition): boolean =>
      position.partition === partition && (before === null || comparePositions(position, { ...before, partition }) < 0);
    return (this.known.get(name)?.troubles(state) ?? []).filter(({ position }) => isMeant(position)).slice(0, limit);
  }

  /** The history is searched with Redis, which also has the notes. */
  async reasonsIn() {
    return [];
  }

  async resendWaiting(name: string): Promise<number> {
    return this.#change(name, (known) => known?.resendWaiting() ?? 0);
  }

  async seek(name: string, to: DeliveryStart): Promise<void> {
    this.#change(name, (known) => known?.seek(this.#indexOf(to)));
  }

  async redact(): Promise<void> {
    this.#rejectIfDown();
  }

  async forgetVersions(): Promise<void> {
    this.#rejectIfDown();
  }

  async dismissMissed(): Promise<void> {
    this.#rejectIfDown();
  }

  async remove(name: string): Promise<void> {
    this.known.delete(name);
  }

  async repeatsOf(position: ItemPosition) {
    return this.repeats.get(formatItemId(position)) ?? [];
  }

  async historyOf(position: ItemPosition) {
    return [...this.known].map(([subscription, known]) => ({
      subscription,
      ...known.historyOf(formatItemId(position)),
    }));
  }

  #rejectIfDown(): void {
    if (this.isDown) throw new ServiceFailure('not-replicated', 'the store is down');
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  #change<T>(name: string, change: (known: MemorySubscription | undefined) => T): T {
    this.#wake();
    return change(this.known.get(name));
  }

  /** The position of the first item from there on. */
  #indexOf(start: DeliveryStart): number {
    if (start === 'beginning') return 0;
    const isThere = ({ id, createdAt }: Item): boolean => {
      if (start === 'now') return false;
      if ('timeMs' in start) return Date.parse(createdAt) >= start.timeMs;
      return comparePositions(parseItemId(id) as ItemPosition, start) >= 0;
    };
    const index = this.items.findIndex(isThere);
    return index === -1 ? this.items.length : index;
  }

  #known({ name, space = '', from }: Subscription): MemorySubscription {
    const known = this.known.get(name) ?? new MemorySubscription(this, space, this.#indexOf(from));
    this.known.set(name, known);
    return known;
  }
}
