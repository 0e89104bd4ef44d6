// What subscriptions need from the store. `src/features/delivery/redis` implements it.
import type { ExpiredItem, Item } from '../../model/item.ts';
import type { ItemPosition } from '../../model/log-id.ts';
import type { Condition } from './condition.ts';
import type {
  CountedTrouble,
  ItemDelivery,
  ItemRepeat,
  ItemState,
  Replayed,
  ResendOptions,
  ResendOutcome,
  SetAsideOutcome,
  StoredReason,
  Trouble,
} from './item-delivery.ts';
import type { OutdatedRule } from './outdated-rule.ts';
import type { Share } from './partition-share.ts';

/** What the store must know of a subscription. It keeps a position and the unfinished items under the name. */
export type Subscription = {
  /** 1 to 64 characters of `a-z0-9_-`. */
  readonly name: string;
  /** Deliver only items of this space; by default those without one. With `spaces`, it is `MANY_SPACES`. */
  readonly space?: string | undefined;
  /** Deliver the items of these spaces. */
  readonly spaces?: 'all' | readonly string[] | undefined;
  /** Deliver only items of these sources, each with `space`. Undefined: of all. See `takesSource`. */
  readonly sources?: readonly string[] | undefined;
  /** Deliver only items that meet all of these. */
  readonly where?: readonly Condition[] | undefined;
  /**
   * A field path. Items with the same value there are delivered one after the other, in the order in which they
   * were saved; the next one only after the last one is done. Items without such a value wait for nobody, but
   * a version always waits for the earlier ones of its object.
   */
  readonly orderKey?: string | undefined;
  /** Whether later items with the same order key wait for a parked one. By default they do, so that it cannot overwrite them. */
  readonly whenParked?: 'wait' | 'continue' | undefined;
  /** Where items have their version. Needs `orderKey`. */
  readonly outdated?: OutdatedRule | undefined;
  /** No item is handed out sooner after it was saved. With `outdated` and `skip`, see `gathersBursts`. */
  readonly delayMs?: number | undefined;
  /** Where it begins if the store does not know it yet. */
  readonly from: DeliveryStart;
};

/** Whether items must be read in their order over all partitions. With a delay, the first item that is not due ends the read. */
export const needsOrder = ({ orderKey, delayMs }: Subscription): boolean =>
  orderKey !== undefined || delayMs !== undefined;

/** `now`: with the next item that is saved. A time: with the first item saved then or later, in ms since 1970. */
export type DeliveryStart = 'now' | 'beginning' | { readonly timeMs: number } | ItemPosition;

/** A pull that waits so long is a long poll. It can rely on the store's regular checks, and needs none of its own. */
export const isLongPoll = ({ waitMs }: Pick<TakeOptions, 'waitMs'>): boolean => waitMs > 1_500;

export type SettleOptions = {
  /** Nobody needs the outcomes soon, so the store may wait a moment for other work to do with them. */
  readonly mayWait?: boolean;
  /** Gets the index of each settlement that is `settled` because an earlier one has ended its attempt. */
  readonly onRepeated?: (index: number) => void;
};

export type TakeOptions = {
  /** At most this many items. There may be fewer, also because their contents are large. */
  readonly max: number;
  /** How long nobody else gets them, from now. */
  readonly leaseMs: number;
  /** How long to wait for the first item. 0: not at all. */
  readonly waitMs: number;
  /** How long to pass over unwanted items if the wait is shorter. Tests raise it. */
  readonly searchMs?: number | undefined;
  /** At most this many may be items that a worker has tried before. By default all. */
  readonly maxRetries?: number | undefined;
  /** The subscription as it is now, because it can change during the wait. Undefined ends the wait. */
  readonly current?: (() => Subscription | undefined) | undefined;
  /** New items come from these partitions while they have any. Ignored if the subscription `needsOrder`. */
  readonly share?: Share | undefined;
  /** Ends the wait; the result is then empty. */
  readonly signal?: AbortSignal | undefined;
  /** Limits over all instances. A Redis Cluster divides them by its masters, except a low rate. */
  readonly limits?: TakeLimits | undefined;
};

type TakeLimits = {
  readonly leased?: number | undefined;
  /** How many of the leased items may be retries. */
  readonly leasedRetries?: number | undefined;
  readonly perSecond?: number | undefined;
};

/**
 * The version of an item against the highest one of its object that the consumer has confirmed. `tied`: another item had the
 * same. `unknown`: it has none that can be compared. Receipts contain the index, so the order stays.
 */
export const FRESHNESS = ['newest', 'tied', 'outdated', 'unknown'] as const;
export type Freshness = (typeof FRESHNESS)[number];

/** An item that is handed out. Nobody else gets it until the lease ends. */
export type Delivery = {
  readonly item: Item;
  /**
   * Names this attempt in `settle`; opaque, at most 140 characters of `A-Za-z0-9.-`. It can be guessed, so clients must get
   * it together with a signature by `receiptSecret`.
   */
  readonly attempt: string;
  /** 1 for the first one. Counts the attempts without a response, too. */
  readonly attemptNumber: number;
  /** When the first attempt failed, in ms since 1970; null if none has. To park items that have failed for too long. */
  readonly failingSinceMs: number | null;
  readonly leasedUntilMs: number;
  /** A worker has tried it before, even if that attempt did not count. */
  readonly isRetry: boolean;
  /** False for a first attempt, and if the last lease ended without a response for other items of its pull, too. */
  readonly mayBeParked: boolean;
  /** Only in a subscription with `outdated`. */
  readonly freshness?: Freshness;
  /** If it is outdated: the id of the item with the higher version. */
  readonly outdatedBy?: string;
};

/** The result of an attempt. `reason` is stored and shown; at most 500 characters. */
export type AttemptResult =
  | { readonly disposition: 'done' }
  | { readonly disposition: 'retry'; readonly afterMs: number; readonly reason: string }
  /** Sets the item aside until somebody retries or drops it. */
  | {
      readonly disposition: 'park';
      readonly reason: string;
      /** Nobody tried the item, so this attempt does not count. */
      readonly isUntried?: boolean;
    }
  /** The lease ends this much later than now. */
  | { readonly disposition: 'extend'; readonly leaseMs: number }
  /** Gives the item back, and the attempt does not count. Without `afterMs`, it is untouched, and comes again at once. */
  | { readonly disposition: 'release'; readonly afterMs?: number | undefined };

export type Settlement = { readonly attempt: string } & AttemptResult;

/**
 * `taken-over`: nothing was changed, because the item is in a later attempt or was replayed. Without an order key, a late
 * `done` still settles the item. `too-many-parked`: the item is retried later instead, because too many are parked already.
 */
export type SettleOutcome = 'settled' | 'taken-over' | 'too-many-parked';

/** All items that a subscription should get are finished, or counted here. Times are in ms since 1970. */
export type SubscriptionState = {
  readonly name: string;
  /** Items that the subscription has not looked at yet, whether it wants them or not. */
  readonly unread: number;
  /** After `seek` or a start at a time, `unread` is an estimate until the subscription has caught up. */
  readonly isUnreadGuessed: boolean;
  /** Handed out, and the lease has not ended. */
  readonly leased: number;
  /** Waiting for their next attempt, or for the one before them with the same order key. */
  readonly waiting: number;
  /** The latter, if there are any. */
  readonly behindOrderKey?: number;
  readonly parked: number;
  /** Items that are neither done nor parked: when the oldest one was saved. Null if there is none. */
  readonly oldestUnfinishedMs: number | null;
  /** When the oldest parked item was saved, if there is one. */
  readonly oldestParkedMs?: number;
  /** Items whose contents expired or were lost before they were done. Unread ones count whether it wants them or not. */
  readonly missed: number;
  /** With any: `missed` at the last `dismissMissed`, and how many of the later ones it has certainly wanted. */
  readonly missedDismissed?: number;
  readonly missedWanted?: number;
  /** Items that workers have confirmed since the beginning. */
  readonly done: number;
  /** The stored count `done` is from release 0.3.0, and includes the items that `where` left out. */
  readonly hasLegacyDone: boolean;
  /** Items that the subscription did not want. */
  readonly filtered: number;
  /** Wanted items that had no value for the order key. */
  readonly keyless: number;
  readonly versions: VersionCounts;
  /** When Redis lost confirmations, if an item was `unknown` in place of `newest` because of that within the last day. */
  readonly versionsLostMs?: number;
  /** Why no new items are handed out. */
  readonly blockedBy: Blockage | null;
  /** Until then, no item is handed out: see `pause`. */
  readonly pausedUntilMs: number | null;
  /** See `halt`. */
  readonly halt: { readonly atMs: number; readonly by: string; readonly untilMs?: number } | null;
  /** The limit `perSecond` allows no item now. */
  readonly isAtRate: boolean;
  readonly lastFailure: FailedAttempt | null;
  /** Recent pushes of unfinished items that have run into `timeoutSeconds`, or into the timeout of a proxy. */
  readonly timeouts: { readonly own: number; readonly ofProxy: number };
  /** The longest time limit that one of the `own` timeouts had. */
  readonly timedOutSeconds?: number;
  /** The last `reportEndpoint`, and how long ago it was. */
  readonly endpoint: { readonly ageMs: number; readonly problem: string } | null;
};

/** All are 0 unless the subscription has had `outdated`. */
export type VersionCounts = {
  /** Outdated items that no worker got. */
  readonly skipped: number;
  /** These three count items that were confirmed as `outdated`, as `tied`, and without a version that could be compared. */
  readonly marked: number;
  readonly tied: number;
  readonly unversioned: number;
  /** Those whose version is stored now. */
  readonly objects: number;
  /** Objects that were forgotten before their time, because there were too many. */
  readonly forgottenEarly: number;
};

/** A partition has too many waiting or parked items, or the order queues are full. `heldBy` is the id of an item. */
export type Blockage =
  | { readonly limit: 'waiting-items' | 'parked-items' }
  | { readonly limit: 'order-queue'; readonly heldBy: string };

/** The most items of a subscription that wait, or are parked, in one partition. Its order queues hold as many for each. */
export const MAX_WAITING = 10_000;

type FailedAttempt = { readonly itemId: string; readonly atMs: number; readonly reason: string };

export type ParkedItem = {
  /** Null if its content was erased or has expired. */
  readonly item: Item | null;
  readonly position: ItemPosition;
  readonly parkedAtMs: number;
  readonly attempts: number;
  readonly reason: string;
};

/** In the order of ids. `next` is null on the last page. */
export type ParkedPage = { readonly items: readonly ParkedItem[]; readonly next: ItemPosition | null };

/** By the clock of the store: from now on, or in ms since 1970. */
export type HaltEnd = { readonly forMs: number } | { readonly untilMs: number };

/**
 * Hands out items, and keeps what became of them. Each result is on all required replicas, like a save. All methods retry
 * until the deadline of the store, then throw `ServiceFailure`. Then the call may have had an effect; repeating it is safe.
 */
export interface Deliveries {
  /** False in a Redis Cluster, where each master has its own clock. Then `create` and `take` throw a `TypeError` for them. */
  readonly supportsOrderKeys: boolean;
  /**
   * Names the subscriptions that this instance knows. None of them skips an item that it saves from now on, also if `create`
   * comes later. Does not wait for the store.
   */
  expect(subscriptions: readonly Subscription[]): void;
  /**
   * Fixes where a new subscription begins. Does nothing if the store knows it. Returns false if the store has it in another
   * space: then `take` returns nothing, because its waiting items belong there.
   */
  create(subscription: Subscription): Promise<boolean>;
  /**
   * Leases the next items; retries and fresh ones take turns. Decides once about each new item, when its turn comes. Creates the
   * subscription if necessary. With `outdated`, it compares the version of each item every time.
   */
  take(subscription: Subscription, options: TakeOptions): Promise<readonly Delivery[]>;
  /** Ends or extends attempts. The outcomes are in the same order. Throws a `TypeError` for an invalid `attempt`. */
  settle(
    subscription: Pick<Subscription, 'name' | 'whenParked'>,
    settlements: readonly Settlement[],
    options?: SettleOptions,
  ): Promise<readonly SettleOutcome[]>;
  /** Reads the item of an attempt again. Null if it was erased or has expired. Throws like `settle`. */
  read(name: string, attempt: string): Promise<Item | null>;
  /** The item of an attempt. Throws like `settle`. */
  itemOf(attempt: string): ItemPosition;
  /** Hands out no item for so long. It never shortens a pause. */
  pause(name: string, ms: number): Promise<void>;
  /**
   * The pause of a person: hands out no item until its end or `resume`. `by` is the client of the API key, or empty. A second
   * call only replaces the end. Creates the subscription if necessary.
   */
  halt(subscription: Subscription, by: string, end?: HaltEnd): Promise<void>;
  /** By `halt` or `pause`. Unlike `state`, it reads no item. */
  isPaused(name: string): Promise<boolean>;
  /** Ends `halt` and `pause`. */
  resume(name: string): Promise<void>;
  /** 32 random bytes, the same for all instances, to sign receipts. */
  receiptSecret(): Promise<Buffer>;
  /** The space of each one that the store knows, also if it is no longer in the file; empty without one. */
  spaces(): Promise<ReadonlyMap<string, string>>;
  /** Null if the store does not know it. */
  state(name: string): Promise<SubscriptionState | null>;
  /**
   * Keeps what the push workers say about its endpoint. `problem` is empty if there is none. If `isNews` is false, the last
   * problem for which it was true takes its place, so a worker that knows nothing new ends none.
   */
  reportEndpoint(name: string, problem: string, isNews?: boolean): Promise<void>;
  parked(name: string, after: ItemPosition | null, limit: number): Promise<ParkedPage>;
  /** Makes parked items due now, as if they were new. Returns how many, and names them to `onRetried`. */
  retryParked(
    name: string,
    which: readonly ItemPosition[] | 'all',
    onRetried?: (some: readonly ItemPosition[]) => void,
  ): Promise<number>;
  /** Finishes parked items without delivering them. Returns how many. */
  dropParked(name: string, which: readonly ItemPosition[] | 'all'): Promise<number>;
  /** Makes an item due now, whether it waits, is parked or is finished. A finished one keeps the order of its key. */
  resend(subscription: Subscription, position: ItemPosition, options?: ResendOptions): Promise<ResendOutcome>;
  /** Makes those of the items due now that wait or are parked. Returns them. Reads no content. */
  resendUnfinished(name: string, positions: readonly ItemPosition[], options?: ResendOptions): Promise<ItemPosition[]>;
  /**
   * Delivers those of the items again that are finished or parked; the others come anyway. Finished ones are new again, as after
   * `seek`: they keep the order of their keys, and can be skipped as outdated. The oldest must come first.
   */
  replay(subscription: Subscription, items: readonly Replayed[]): Promise<void>;
  /** Parks an item that waits for its next attempt. */
  park(subscription: Pick<Subscription, 'name' | 'whenParked'>, position: ItemPosition): Promise<SetAsideOutcome>;
  /** Finishes an item that no worker has, without delivering it. An unread one stays if the filter does not want it. */
  drop(name: string, position: ItemPosition, isWanted?: boolean): Promise<SetAsideOutcome>;
  /** Makes all items due now that wait for a retry, and ends a `pause`. Returns how many. */
  resendWaiting(name: string): Promise<number>;
  /**
   * Continues from there, forward or back. All later items are new again, whatever became of them. Unfinished earlier ones
   * stay, but a step forward skips those that were never handed out.
   */
  seek(name: string, to: DeliveryStart): Promise<void>;
  /** Replaces the reasons of an item's failures with this text, in all subscriptions. Its states stay. */
  redact(position: ItemPosition, text: string): Promise<void>;
  /** Forgets which versions were confirmed, so that no item is outdated by them. */
  forgetVersions(name: string): Promise<void>;
  /** The items that it has missed so far are no longer a problem. */
  dismissMissed(name: string): Promise<void>;
  /** Deletes position, unfinished and parked items. */
  remove(name: string): Promise<void>;
  /** When an item was sent again, oldest first. Old times are forgotten. */
  repeatsOf(position: ItemPosition): Promise<readonly ItemRepeat[]>;
  /** What became of an item in each subscription that the store knows. */
  historyOf(position: ItemPosition): Promise<readonly ItemDelivery[]>;
  /** For each item, its state in those of the subscriptions that the store knows. */
  statesOf(names: readonly string[], items: readonly (Item | ExpiredItem)[]): Promise<ItemState[][]>;
  /** For each item; null if it is neither failing nor parked. */
  troublesOf(name: string, positions: readonly ItemPosition[]): Promise<(CountedTrouble | null)[]>;
  /** All that any subscription has of a partition, in any order. */
  reasonsIn(partition: number): Promise<StoredReason[]>;
  /** Items of a partition that are older than `before`, newest first. Fewer than `limit` only at the end. */
  newestIn(
    name: string,
    state: Trouble['state'],
    partition: number,
    before: Pick<ItemPosition, 'ms' | 'seq'> | null,
    limit: number,
  ): Promise<Trouble[]>;
}
