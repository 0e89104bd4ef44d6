// One subscription of `MemoryDeliveries`. src/features/delivery/README.md draws the states.
import type { Item } from '../../src/model/item.ts';
import { formatItemId, type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import type {
  Blockage,
  Delivery,
  ParkedItem,
  Settlement,
  SettleOutcome,
  Subscription,
  SubscriptionState,
  TakeOptions,
} from '../../src/features/delivery/deliveries.ts';
import type {
  ItemDelivery,
  ItemState,
  Outcome,
  ResendOutcome,
  SetAsideOutcome,
  Trouble,
} from '../../src/features/delivery/item-delivery.ts';
import { decide } from '../../src/features/delivery/selection.ts';

type Store = {
  readonly items: readonly Item[];
  readonly gone: ReadonlyMap<string, 'erased' | 'expired'>;
  readonly nowMs: number;
  readonly maxWaiting: number;
};

/** An item that is neither unread nor finished. */
type Entry = {
  readonly item: Item;
  state: 'queued' | 'ready' | 'leased' | 'waiting' | 'parked';
  key: string;
  dueMs: number;
  /** The number of all attempts, and of those that count. */
  serial: number;
  attempt: number;
  failingSinceMs: number | null;
  /** Leases in a row that ended without a response. */
  silent: number;
  wasAlone: boolean;
  wasRetry: boolean;
  isResent?: true;
  reason: string;
};
type Attempt = ItemDelivery['attempts'][number] & { readonly id: string };

const SILENT_BEFORE_TRIAL = 2;
const PARK_LATER_MS = 600_000;
const UNTRIED = {
  dueMs: 0,
  serial: 0,
  attempt: 0,
  failingSinceMs: null,
  silent: 0,
  wasAlone: false,
  wasRetry: false,
  reason: '',
};

const silentAttemptOf = ({ item, dueMs, attempt }: Entry): Attempt => ({
  id: item.id,
  atMs: dueMs,
  attemptNumber: attempt,
  outcome: 'no response',
});

export class MemorySubscription {
  readonly space: string;
  readonly entries = new Map<string, Entry>();
  pausedUntilMs = 0;
  endpoint: { readonly atMs: number; readonly problem: string } | null = null;
  lastNews = '';
  readonly #store: Store;
  /** Finished items without one were skipped. */
  readonly #outcomes = new Map<string, Outcome>();
  readonly #counts = { done: 0, filtered: 0, expired: 0, dropped: 0, skipped: 0, outdated: 0, keyless: 0 };
  /** Dropped while they were unread. */
  readonly #withdrawn = new Set<string>();
  #attempts: Attempt[] = [];
  /** The position of the first unread item, and of that after the last `seek`. */
  #next: number;
  #sought = 0;
  #replay = 0;
  #halt: SubscriptionState['halt'] = null;
  #isRetryTurn = true;
  #trial: Entry | null = null;

  constructor(store: Store, space: string, next: number) {
    this.#store = store;
    this.space = space;
    this.#next = next;
  }

  get halt(): SubscriptionState['halt'] {
    return (this.#halt?.untilMs ?? Infinity) > this.#store.nowMs ? this.#halt : null;
  }

  set halt(halt: SubscriptionState['halt']) {
    this.#halt = halt;
  }

  take(subscription: Subscription, { max, maxRetries = max, leaseMs, limits }: TakeOptions): Delivery[] {
    const { nowMs } = this.#store;
    if ((subscription.space ?? '') !== this.space || this.pausedUntilMs > nowMs || this.halt !== null) return [];
    if (subscription.orderKey === undefined) for (const entry of this.#in('queued')) entry.state = 'ready';
    const capacity = Math.min(max, (limits?.leased ?? Infinity) - this.#leased().length);
    const due = this.#in('leased', 'waiting').filter(({ dueMs }) => dueMs <= nowMs);
    due.sort((a, b) => a.dueMs - b.dueMs);
    const taken: [Entry, Omit<Delivery, 'leasedUntilMs'>][] = [];
    while (taken.length < capacity) {
      const mayRetry = taken.filter(([, { isRetry }]) => isRetry).length < maxRetries;
      const nextRetry = () => (mayRetry ? this.#nextRetry(due, taken.length === 0) : undefined);
      const entry = (this.#isRetryTurn ? nextRetry() : undefined) ?? this.#nextFresh(subscription) ?? nextRetry();
      if (entry === undefined) break;
      const gone = this.#store.gone.get(entry.item.id);
      if (gone === undefined) taken.push([entry, this.#lease(entry, nowMs + leaseMs)]);
      else this.#finish(entry, gone === 'expired' ? gone : null);
      if (entry.silent >= SILENT_BEFORE_TRIAL) break;
    }
    for (const [entry] of taken) entry.wasAlone = taken.length === 1;
    taken.sort(([a], [b]) => this.#indexOf(a.item.id) - this.#indexOf(b.item.id));
    return taken.map(([, delivery]) => ({ ...delivery, leasedUntilMs: nowMs + leaseMs }));
  }

  settle(one: Settlement, whenParked: Subscription['whenParked']): SettleOutcome {
    const [id = '', replay, serial] = one.attempt.split('.');
    const replays = this.#replay - Number(replay);
    if (replays > 1 || (replays === 1 && this.#indexOf(id) >= this.#sought)) return 'taken-over';
    const entry = this.entries.get(id);
    if (entry === undefined || entry.state === 'parked' || entry.state === 'queued') {
      if (entry?.state === 'parked' && one.disposition === 'done') this.#finish(entry, 'done');
      return one.disposition === 'extend' ? 'taken-over' : 'settled';
    }
    if (Number(serial) !== entry.serial && !(one.disposition === 'done' && entry.key === '')) return 'taken-over';
    const { nowMs, gone } = this.#store;
    if (gone.get(id) === 'erased' && one.disposition !== 'extend') this.#finish(entry, null);
    else if (one.disposition === 'done') {
      if (entry.serial > 1 || entry.state !== 'leased') this.#note(entry, 'done');
      this.#finish(entry, 'done');
    } else if (one.disposition === 'park') {
      if (one.isUntried === true) entry.attempt--;
      return this.#park(entry, one.reason, whenParked);
    } else if (entry.state !== 'leased') return one.disposition === 'extend' ? 'taken-over' : 'settled';
    else if (one.disposition === 'extend') entry.dueMs = nowMs + one.leaseMs;
    else if (one.disposition === 'retry') this.#fail(entry, one.afterMs, one.reason);
    else {
      const state = one.afterMs === undefined && !entry.wasRetry ? 'ready' : 'waiting';
      Object.assign(entry, { state, dueMs: nowMs + (one.afterMs ?? 0), attempt: entry.attempt - 1 });
    }
    return 'settled';
  }

  unpark(which: readonly ItemPosition[] | 'all', isRetry: boolean): number {
    const meant = this.#in('parked').filter(({ item }) => which === 'all' || which.map(formatItemId).includes(item.id));
    for (const entry of meant) {
      if (isRetry) this.#reopen(entry);
      else this.#finish(entry, 'dropped');
    }
    return meant.length;
  }

  resend(item: Item, refusal: ResendOutcome | null, key = ''): ResendOutcome {
    const entry = this.entries.get(item.id);
    if (this.#indexOf(item.id) >= this.#next) return this.#withdrawn.delete(item.id) ? 'resent' : 'unread';
    if (entry === undefined) {
      if (refusal === null) this.#reopenInOrder({ ...UNTRIED, item, state: 'waiting', key, serial: 1, isResent: true });
      return refusal ?? 'resent';
    }
    if (entry.state === 'queued') return 'queued';
    if (this.#leased().includes(entry)) return 'leased';
    if (entry.state === 'leased') this.#loseLease(entry);
    if (entry.state === 'parked') this.#reopen(entry);
    if (entry.state === 'waiting') entry.dueMs = 0;
    return 'resent';
  }

  replay(id: string, key: string): void {
    const [entry, index] = [this.entries.get(id), this.#indexOf(id)];
    if (index >= this.#next) this.#withdrawn.delete(id);
    if (entry?.state === 'parked') this.#reopen(entry);
    if (entry !== undefined || index >= this.#next) return;
    const isFirst = key === '' || !this.entries.values().some((other) => other.key === key);
    this.entries.set(id, { ...UNTRIED, item: this.#store.items[index]!, key, state: isFirst ? 'ready' : 'queued' });
  }

  park(id: string, whenParked: Subscription['whenParked']): SetAsideOutcome {
    const entry = this.entries.get(id);
    const { state, isQueued } = this.stateOf(id);
    if (entry === undefined || state !== 'waiting' || isQueued) return isQueued ? 'queued' : (state as SetAsideOutcome);
    if (this.#in('parked').length >= this.#store.maxWaiting) return 'too-many-parked';
    if (entry.state === 'leased') this.#loseLease(entry);
    if (whenParked === 'continue') this.#leaveQueue(entry);
    Object.assign(entry, { state: 'parked', dueMs: this.#store.nowMs, reason: 'parked by an operator' });
    return 'parked';
  }

  drop(id: string, isWanted: boolean): SetAsideOutcome {
    if (isWanted && this.stateOf(id).state === 'unread') this.#withdrawn.add(id);
    const entry = this.entries.get(id);
    if (entry !== undefined && !this.#leased().includes(entry)) this.#finish(entry, 'dropped');
    const { state, outcome } = this.stateOf(id);
    return outcome === 'dropped' ? outcome : (state as SetAsideOutcome);
  }

  stateOf(id: string): Omit<ItemState, 'subscription'> {
    const { attempts: _attempts, ...history } = this.historyOf(id);
    const entry = this.entries.get(id);
    const isOpen = entry?.state === 'leased' || entry?.state === 'waiting';
    const isFailing = isOpen && (entry.failingSinceMs !== null || (history.state === 'waiting' && entry.dueMs > 0));
    return { ...history, isFailing, isQueued: entry?.state === 'queued' };
  }

  /** Newest first. */
  troubles(state: Trouble['state']): Trouble[] {
    const entries = state === 'parked' ? this.#in(state) : this.#in('leased', 'waiting');
    return entries.toReversed().flatMap(({ item: { id }, dueMs, reason }): Trouble[] => {
      const position = parseItemId(id) as ItemPosition;
      if (state === 'parked') return [{ position, state, failure: { atMs: dueMs, reason } }];
      const last = this.#allAttempts().findLast((attempt) => attempt.id === id && attempt.outcome !== 'done');
      const failure = last === undefined ? null : { atMs: last.atMs, reason: last.outcome };
      return this.stateOf(id).isFailing ? [{ position, state, failure }] : [];
    });
  }

  resendWaiting(): number {
    const { nowMs } = this.#store;
    const waiting = this.#in('waiting').filter(({ dueMs }) => dueMs > nowMs);
    for (const entry of waiting) entry.dueMs = nowMs;
    this.pausedUntilMs = 0;
    return waiting.length;
  }

  seek(index: number): void {
    const isForward = index >= this.#next;
    for (const { id } of this.#store.items.slice(Math.min(index, this.#next))) this.#outcomes.delete(id);
    for (const entry of this.#in('queued', 'ready', 'leased', 'waiting', 'parked')) {
      if (this.#indexOf(entry.item.id) >= index) this.#finish(entry, null);
      else if (isForward && (entry.serial === 0 || entry.state === 'queued')) this.#finish(entry, 'skipped');
    }
    for (const id of this.#withdrawn) if (this.#indexOf(id) >= index) this.#withdrawn.delete(id);
    this.#next = this.#sought = index;
    this.#replay++;
  }

  forget(id: string): void {
    const entry = this.entries.get(id);
    if (entry !== undefined && !this.#leased().includes(entry)) this.#finish(entry, null);
    this.#withdrawn.delete(id);
    this.#attempts = this.#attempts.filter((attempt) => attempt.id !== id);
  }

  parked(): ParkedItem[] {
    return this.#in('parked').map(({ item, dueMs, attempt, reason }) => ({
      item: this.#store.gone.has(item.id) ? null : item,
      position: parseItemId(item.id) as ItemPosition,
      parkedAtMs: dueMs,
      attempts: attempt,
      reason,
    }));
  }

  historyOf(id: string): Omit<ItemDelivery, 'subscription'> {
    const entry = this.entries.get(id);
    const attempts = this.#allAttempts()
      .filter((attempt) => attempt.id === id)
      .map(({ id: _id, ...attempt }) => attempt);
    if (entry !== undefined) {
      const state = entry.state === 'parked' ? 'parked' : this.#leased().includes(entry) ? 'leased' : 'waiting';
      const dueMs = entry.state === 'leased' || entry.state === 'waiting' ? entry.dueMs || null : null;
      return { state, outcome: null, dueMs, attempts };
    }
    const index = this.#indexOf(id);
    const gone = this.#store.gone.get(id);
    if (this.#withdrawn.has(id)) {
      const outcome = (index < this.#next ? this.#outcomes.get(id) : undefined) ?? 'dropped';
      return { state: 'finished', outcome, dueMs: null, attempts };
    }
    if (index !== -1 && index < this.#next) {
      const outcome = gone === 'erased' ? null : (this.#outcomes.get(id) ?? 'skipped');
      return { state: 'finished', outcome, dueMs: null, attempts };
    }
    const isExpired = gone === 'expired';
    return { state: isExpired ? 'finished' : 'unread', outcome: isExpired ? 'expired' : null, dueMs: null, attempts };
  }

  state(name: string): SubscriptionState {
    const { items, gone, nowMs } = this.#store;
    const later = items.slice(this.#next);
    const unread = later.filter(({ id }) => !gone.has(id));
    const open = this.#in('queued', 'ready', 'leased', 'waiting');
    const oldest = open[0]?.item ?? unread[0];
    const failed = this.#attempts.findLast(({ outcome }) => outcome !== 'done');
    const { done, filtered, keyless, expired } = this.#counts;
    const limits = this.#attempts.flatMap(({ id, outcome }) =>
      this.entries.has(id) ? (/^no answer within (\d+)/.exec(outcome)?.[1] ?? []) : [],
    );
    const count = (reason: RegExp): number =>
      this.#attempts.filter(({ id, outcome }) => this.entries.has(id) && reason.test(outcome)).length;
    return {
      name,
      unread: unread.length,
      isUnreadGuessed: false,
      leased: this.#leased().length,
      waiting: open.length - this.#leased().length,
      parked: this.#in('parked').length,
      oldestUnfinishedMs: oldest === undefined ? null : Date.parse(oldest.createdAt),
      missed: expired + later.filter(({ id }) => gone.get(id) === 'expired' && !this.#withdrawn.has(id)).length,
      done,
      hasLegacyDone: false,
      filtered,
      keyless,
      versions: { objects: 0, skipped: 0, marked: 0, tied: 0, unversioned: 0, forgottenEarly: 0 },
      blockedBy: this.#blockage(),
      halt: this.halt,
      pausedUntilMs: this.pausedUntilMs > nowMs ? this.pausedUntilMs : null,
      ...(limits.length > 0 && { timedOutSeconds: Math.max(...limits.map(Number)) }),
      isAtRate: false,
      timeouts: { own: count(/^no answer within /), ofProxy: count(/^status 5[02]4/) },
      endpoint: this.endpoint && { ageMs: nowMs - this.endpoint.atMs, problem: this.endpoint.problem },
      lastFailure: failed === undefined ? null : { itemId: failed.id, atMs: failed.atMs, reason: failed.outcome },
    };
  }

  #indexOf(id: string): number {
    return this.#store.items.findIndex((item) => item.id === id);
  }

  /** In the order of the items. */
  #in(...states: readonly Entry['state'][]): Entry[] {
    return this.#store.items
      .flatMap(({ id }) => this.entries.get(id) ?? [])
      .filter(({ state }) => states.includes(state));
  }

  #leased(): Entry[] {
    return this.#in('leased').filter(({ dueMs }) => dueMs > this.#store.nowMs);
  }

  #blockage(): Blockage | null {
    const { maxWaiting } = this.#store;
    const keyed = [...this.entries.values()].filter(({ key }) => key !== '');
    if (keyed.length >= maxWaiting) return { limit: 'order-queue', heldBy: keyed[0]!.item.id };
    if (this.#in('ready', 'waiting').length >= maxWaiting) return { limit: 'waiting-items' };
    return this.#in('parked').length >= maxWaiting ? { limit: 'parked-items' } : null;
  }

  #nextFresh(subscription: Subscription): Entry | undefined {
    const { delayMs } = subscription;
    const [ready] = this.#in('ready');
    if (ready !== undefined) return ready;
    for (let item = this.#store.items[this.#next]; item !== undefined; item = this.#store.items[this.#next]) {
      const gone = this.#withdrawn.delete(item.id) ? 'dropped' : this.#store.gone.get(item.id);
      const wanted = gone === undefined ? decide(subscription, item) : null;
      const isDelayed = delayMs !== undefined && Date.parse(item.createdAt) + delayMs > this.#store.nowMs;
      if (wanted !== null && isDelayed) return undefined;
      if (wanted !== null && this.#blockage() !== null) return undefined;
      this.#next++;
      if (wanted === null) {
        if (gone !== 'erased') this.#end(item.id, gone ?? 'filtered');
        continue;
      }
      const { key } = wanted;
      if (key === '' && subscription.orderKey !== undefined) this.#counts.keyless++;
      const isFirst = key === '' || !this.entries.values().some((other) => other.key === key);
      const entry: Entry = { ...UNTRIED, item, key, state: isFirst ? 'ready' : 'queued' };
      this.entries.set(item.id, entry);
      if (isFirst) return entry;
    }
    return undefined;
  }

  #nextRetry(due: Entry[], isPullEmpty: boolean): Entry | undefined {
    for (let entry = due.shift(); entry !== undefined; entry = due.shift()) {
      if (entry.state === 'leased') this.#loseLease(entry);
      const earlier = this.#giveWay(entry);
      if (earlier !== undefined || entry.silent < SILENT_BEFORE_TRIAL) return earlier ?? entry;
      const isTrialRunning = this.#trial !== null && this.#leased().includes(this.#trial);
      if (isPullEmpty && !isTrialRunning) return (this.#trial = entry);
      if (isTrialRunning) entry.dueMs = this.#store.nowMs + 1_000;
      entry.wasAlone = false;
    }
    return undefined;
  }

  #lease(entry: Entry, untilMs: number): Omit<Delivery, 'leasedUntilMs'> {
    const isRetry = entry.state !== 'ready';
    const mayBeParked = isRetry && (entry.silent === 0 || entry.silent > SILENT_BEFORE_TRIAL || entry.wasAlone);
    Object.assign(entry, { state: 'leased', dueMs: untilMs, serial: entry.serial + 1, attempt: entry.attempt + 1 });
    entry.wasRetry = isRetry;
    this.#isRetryTurn = !isRetry;
    const { item, serial, attempt: attemptNumber, failingSinceMs } = entry;
    return {
      item,
      attempt: `${item.id}.${this.#replay}.${serial}`,
      attemptNumber,
      failingSinceMs,
      isRetry,
      mayBeParked,
    };
  }

  #note({ item, attempt }: Entry, outcome: string): void {
    this.#attempts.push({ id: item.id, atMs: this.#store.nowMs, attemptNumber: attempt, outcome });
  }

  /** Also those whose lease has ended, before their items are taken again. */
  #allAttempts(): Attempt[] {
    const ended = this.#in('leased').filter(({ dueMs }) => dueMs <= this.#store.nowMs);
    return [...this.#attempts, ...ended.map(silentAttemptOf)];
  }

  #loseLease(entry: Entry): void {
    this.#attempts.push(silentAttemptOf(entry));
    Object.assign(entry, {
      state: 'waiting',
      silent: entry.silent + 1,
      failingSinceMs: entry.failingSinceMs ?? entry.dueMs,
    });
  }

  #fail(entry: Entry, afterMs: number, reason: string): void {
    const { nowMs } = this.#store;
    this.#note(entry, reason);
    Object.assign(entry, {
      state: 'waiting',
      dueMs: nowMs + afterMs,
      silent: 0,
      failingSinceMs: entry.failingSinceMs ?? nowMs,
    });
  }

  #park(entry: Entry, reason: string, whenParked: Subscription['whenParked']): SettleOutcome {
    if (this.#in('parked').length >= this.#store.maxWaiting) {
      this.#fail(entry, PARK_LATER_MS, reason);
      return 'too-many-parked';
    }
    this.#note(entry, reason);
    if (whenParked === 'continue') this.#leaveQueue(entry);
    Object.assign(entry, { state: 'parked', dueMs: this.#store.nowMs, reason });
    return 'settled';
  }

  #reopen(entry: Entry): void {
    this.entries.set(entry.item.id, Object.assign(entry, UNTRIED, { state: 'waiting', serial: entry.serial }));
  }

  #firstWith(key: string): Entry | undefined {
    return this.#in('queued', 'ready', 'leased', 'waiting', 'parked').find((one) => key !== '' && one.key === key);
  }

  #reopenInOrder(entry: Entry): void {
    const other = this.#firstWith(entry.key);
    this.#reopen(entry);
    if (other === undefined) return;
    entry.state = 'queued';
    if (other.state === 'ready' || other.state === 'waiting') this.#giveWay(other);
  }

  #giveWay(entry: Entry): Entry | undefined {
    const first = this.#firstWith(entry.key);
    if (first?.state !== 'queued' || first.isResent !== true) return undefined;
    Object.assign(entry, { state: 'queued', serial: entry.serial + 1 });
    first.state = 'ready';
    return first;
  }

  #leaveQueue(entry: Entry): void {
    const next = this.#in('queued').find((other) => other !== entry && other.key === entry.key);
    if (next !== undefined && entry.state !== 'queued') next.state = 'ready';
    entry.key = '';
  }

  #finish(entry: Entry, outcome: Outcome | null): void {
    this.#leaveQueue(entry);
    this.entries.delete(entry.item.id);
    if (outcome !== null) this.#end(entry.item.id, outcome);
  }

  #end(id: string, outcome: Outcome): void {
    this.#outcomes.set(id, outcome);
    this.#counts[outcome]++;
  }
}
