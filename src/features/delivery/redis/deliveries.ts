// Delivers items to subscriptions. Only the script changes anything; the files of this folder prepare its calls.
import { randomBytes, randomUUID } from 'node:crypto';
import { ServiceFailure } from '../../../model/errors.ts';
import type { ExpiredItem, Item } from '../../../model/item.ts';
import { type ItemPosition, positionOf } from '../../../model/log-id.ts';
import type { ItemStore } from '../../../model/ports.ts';
import {
  type Deliveries,
  type Delivery,
  type DeliveryStart,
  type HaltEnd,
  MAX_WAITING,
  type ParkedPage,
  type SettleOptions,
  type SettleOutcome,
  type Settlement,
  type Subscription,
  type SubscriptionState,
  type TakeOptions,
} from '../deliveries.ts';
import type {
  ItemDelivery,
  ItemRepeat,
  ItemState,
  Replayed,
  ResendOptions,
  ResendOutcome,
  SetAsideOutcome,
  StoredReason,
  Trouble,
} from '../item-delivery.ts';
import { isQueueOfObject } from '../selection.ts';
import type { UnconfirmedReason } from '../../../redis/connection/faults.ts';
import type { AckObserver } from '../../../redis/confirm/confirmed-script.ts';
import { subscriptionsKey } from '../../../redis/data/keys.ts';
import { type LogReader, redisLogReader } from '../../../redis/data/log-reader.ts';
import type { Shard, Shards } from '../../../redis/data/shards.ts';
import { parseAttempt } from './attempt.ts';
import type { Forgotten, ScriptSettlement } from './delivery-calls.ts';
import { DeliveryMasters } from './delivery-masters.ts';
import { startAt } from './delivery-start.ts';
import { finishExpired } from './expired-items.ts';
import { ItemStates } from './item-states.ts';
import { NewSubscriptions } from './new-subscriptions.ts';
import { parkedPage, unpark } from './parked-items.ts';
import { Pulls } from './pulls.ts';
import { ReadTurn } from './read-turn.ts';
import { retryRead } from './retry-read.ts';
import { SingleItems } from './single-items.ts';
import { readIsPaused, readState } from './subscription-state.ts';
import { UnreadItems } from './unread-items.ts';

const MAX_SETTLED_AT_ONCE = 100;
const MAX_REASON_LENGTH = 500;
const NOT_HERE = -1;
const REPEATED = 3;
const OUTCOMES: Readonly<Record<number, SettleOutcome>> = {
  0: 'taken-over',
  1: 'settled',
  2: 'too-many-parked',
  [REPEATED]: 'settled',
};

type Deps = {
  readonly shards: Shards;
  readonly observer: AckObserver;
  readonly items: Pick<ItemStore, 'find'>;
  /** How long to repeat a call while it cannot be confirmed. */
  readonly deadlineMs: number;
  /** By default, entries come from Redis. */
  readonly log?: LogReader;
  /** Tests lower it. */
  readonly maxWaiting?: number;
};

const isHere = (outcomes: readonly number[]): boolean => !outcomes.includes(NOT_HERE);

/** The script cannot decode half of a surrogate pair. */
const shortened = (text: string): string => text.slice(0, MAX_REASON_LENGTH).toWellFormed();

export class RedisDeliveries implements Deliveries {
  readonly #deps: Required<Deps> & { readonly masters: DeliveryMasters };
  readonly #masters: DeliveryMasters;
  readonly #items: SingleItems;
  readonly #states: ItemStates;
  readonly #new: NewSubscriptions;
  readonly #unread: UnreadItems;
  readonly #pulls = new Map<string, Pulls>();
  #secret: Promise<Buffer> | null = null;

  /** Connects when it is first used. */
  constructor(given: Deps) {
    const deps = { log: redisLogReader(given.shards), maxWaiting: MAX_WAITING, ...given };
    this.#masters = new DeliveryMasters({ ...deps, onNews: (name, news) => this.#pulls.get(name)?.tell(news) });
    this.#deps = { ...deps, masters: this.#masters };
    this.#new = new NewSubscriptions(deps.shards, deps.observer, deps.maxWaiting);
    this.#unread = new UnreadItems(this.#masters);
    this.#items = new SingleItems(this.#deps);
    this.#states = new ItemStates(this.#masters);
  }

  get supportsOrderKeys(): boolean {
    return !this.#deps.shards.isCluster;
  }

  expect(subscriptions: readonly Subscription[]): void {
    this.#new.expect(subscriptions);
    this.#unread.expect(subscriptions);
  }

  /** See `NewSubscriptions.prepare`. */
  prepare(shard: Shard, partitions: readonly number[]): Promise<ReadonlyMap<number, UnconfirmedReason>> {
    return this.#new.prepare(shard, partitions);
  }

  async create(subscription: Subscription): Promise<boolean> {
    this.#check(subscription);
    const { name, space = '' } = subscription;
    const spaces = (): Promise<(string | undefined)[]> =>
      Promise.all(this.#masters.partitions.map((partition) => this.#spaceOf(name, partition)));
    try {
      if ((await spaces()).includes(undefined)) {
        const start = await startAt(this.#deps, this.#new.startOf(subscription));
        await this.#masters.everywhere('create', { name, space, ...start });
      }
    } catch (error) {
      await this.#new.prepareAll();
      throw error;
    }
    this.#new.created(name);
    // It can be missing again if Redis has just lost its data. The next save or pull then creates it.
    return (await spaces()).every((stored) => stored === undefined || stored === space);
  }

  async take(subscription: Subscription, options: TakeOptions): Promise<readonly Delivery[]> {
    this.#check(subscription);
    return this.#pullsOf(subscription.name).take(subscription, options);
  }

  async settle(
    subscription: Pick<Subscription, 'name' | 'whenParked'>,
    settlements: readonly Settlement[],
    { mayWait = false, onRepeated }: SettleOptions = {},
  ): Promise<readonly SettleOutcome[]> {
    const asked = settlements.map((settlement) => ({
      ...parseAttempt(settlement.attempt),
      disposition: settlement.disposition,
      ms: 'afterMs' in settlement ? settlement.afterMs : 'leaseMs' in settlement ? settlement.leaseMs : undefined,
      reason: 'reason' in settlement ? shortened(settlement.reason) : undefined,
      isUntried: 'isUntried' in settlement ? settlement.isUntried : undefined,
    }));
    // The next version of an object would wait for this report, and so would the items of a take at another master.
    const holdsNoItem = !this.#deps.shards.isCluster && !asked.some(({ key }) => isQueueOfObject(key));
    return this.#settle(subscription, asked, mayWait && holdsNoItem, onRepeated);
  }

  async read(name: string, attempt: string): Promise<Item | null> {
    const position = parseAttempt(attempt);
    using turn = new ReadTurn(this.#masters.reads, name);
    return await retryRead(this.#masters.deadlineMs(), async () => {
      const { cache } = this.#masters.of(position.partition);
      const entry = await cache.at(position);
      if (entry === null) return null;
      if (entry.item === undefined && !(await turn.take()))
        throw new ServiceFailure('overloaded', 'too many large items are being read');
      return (await cache.whole(entry))?.item ?? null;
    });
  }

  itemOf(attempt: string): ItemPosition {
    const { id, partition } = parseAttempt(attempt);
    return positionOf(id, partition);
  }

  isPaused(name: string): Promise<boolean> {
    return readIsPaused(this.#masters, name);
  }

  async pause(name: string, ms: number): Promise<void> {
    await this.#masters.ofAll('pause', { name, ms });
  }

  async halt(subscription: Subscription, by: string, end?: HaltEnd): Promise<void> {
    await this.create(subscription);
    await this.#masters.everywhere('halt', { name: subscription.name, by, token: randomUUID(), ...end });
  }

  async resume(name: string): Promise<void> {
    await this.#masters.everywhere('resume', { name });
  }

  receiptSecret(): Promise<Buffer> {
    const meta = this.#masters.metaKey;
    this.#secret ??= this.#masters
      .at(0, 'secret', { meta, secret: randomBytes(32).toString('hex') })
      .then((hex) => Buffer.from(hex, 'hex'));
    this.#secret.catch(() => (this.#secret = null));
    return this.#secret;
  }

  async spaces(): Promise<ReadonlyMap<string, string>> {
    // After an interrupted `create` or `remove`, only some partitions have a name.
    const named = await Promise.all(
      this.#masters.partitions.map(async (partition) => {
        const names = await this.#masters.at(partition, 'names', { partition });
        return names.map((name) => [name, partition] as const);
      }),
    );
    const spaces = await Promise.all(
      [...new Map(named.flat())].map(async ([name, partition]) => {
        const space = await this.#spaceOf(name, partition);
        return space === undefined ? [] : [[name, space] as const];
      }),
    );
    return new Map(spaces.flat());
  }

  state(name: string): Promise<SubscriptionState | null> {
    return readState({ ...this.#deps, unreadItems: this.#unread }, name);
  }

  async reportEndpoint(name: string, problem: string, isNews?: boolean): Promise<void> {
    await this.#masters.at(0, 'endpoint', { name, problem: shortened(problem), isNews });
  }

  parked(name: string, after: ItemPosition | null, limit: number): Promise<ParkedPage> {
    return parkedPage(this.#deps, name, after, limit);
  }

  retryParked(...[name, which, onRetried]: Parameters<Deliveries['retryParked']>): Promise<number> {
    return unpark(this.#masters, name, which, true, onRetried);
  }

  dropParked(name: string, which: readonly ItemPosition[] | 'all'): Promise<number> {
    return unpark(this.#masters, name, which, false);
  }

  async resend(subscription: Subscription, position: ItemPosition, options?: ResendOptions): Promise<ResendOutcome> {
    this.#check(subscription);
    return this.#exists(position) ? this.#items.resend(subscription, position, options) : 'not-found';
  }

  resendUnfinished(...asked: Parameters<Deliveries['resendUnfinished']>): Promise<ItemPosition[]> {
    return this.#items.resendUnfinished(...asked);
  }

  replay(subscription: Subscription, items: readonly Replayed[]): Promise<void> {
    this.#check(subscription);
    return this.#items.replay(subscription, items);
  }

  async park(
    subscription: Pick<Subscription, 'name' | 'whenParked'>,
    position: ItemPosition,
  ): Promise<SetAsideOutcome> {
    const { name, whenParked } = subscription;
    return this.#exists(position) ? this.#items.park(name, whenParked !== 'continue', position) : 'not-found';
  }

  async drop(name: string, position: ItemPosition, isWanted = true): Promise<SetAsideOutcome> {
    return this.#exists(position) ? this.#items.drop(name, position, isWanted) : 'not-found';
  }

  async resendWaiting(name: string): Promise<number> {
    const resendIn = async (partition: number): Promise<number> => {
      let total = 0;
      // Items that fail again meanwhile must not keep this going.
      for (let left = Number.MAX_SAFE_INTEGER; left > 0;) {
        const [count, rest] = await this.#masters.at(partition, 'resendWaiting', { name, partition, most: left });
        total += count;
        left = Math.min(left - count, rest);
      }
      return total;
    };
    const counts = await Promise.all(this.#masters.partitions.map(resendIn));
    return counts.reduce((sum, count) => sum + count, 0);
  }

  async seek(name: string, to: DeliveryStart): Promise<void> {
    await this.#masters.everywhere('seek', { name, token: randomUUID(), ...(await startAt(this.#deps, to)) });
    while ((await this.#masters.ofAll('sweep', { name })).includes(0));
  }

  async forgetVersions(name: string): Promise<void> {
    await this.#masters.at(0, 'forgetVersions', { name });
  }

  async dismissMissed(name: string): Promise<void> {
    const masters = this.#masters;
    await Promise.all(
      masters.partitions.map((partition) => masters.at(partition, 'dismissMissed', { name, partition })),
    );
  }

  async remove(name: string): Promise<void> {
    await this.#masters.everywhere('remove', { name });
    this.#pulls.get(name)?.endJoining();
  }

  async repeatsOf(position: ItemPosition): Promise<readonly ItemRepeat[]> {
    return this.#exists(position) ? this.#items.repeatsOf(position) : [];
  }

  async historyOf(position: ItemPosition): Promise<readonly ItemDelivery[]> {
    return this.#exists(position) ? this.#items.historyOf(position) : [];
  }

  statesOf(names: readonly string[], items: readonly (Item | ExpiredItem)[]): Promise<ItemState[][]> {
    return this.#states.statesOf(names, items);
  }

  newestIn(...asked: Parameters<Deliveries['newestIn']>): Promise<Trouble[]> {
    return this.#states.newestIn(...asked);
  }

  troublesOf(...asked: Parameters<Deliveries['troublesOf']>): ReturnType<Deliveries['troublesOf']> {
    return this.#states.troublesOf(...asked);
  }

  reasonsIn(partition: number): Promise<StoredReason[]> {
    return this.#states.reasonsIn(partition);
  }

  redact(position: ItemPosition, text: string): Promise<void> {
    return this.#items.redact(position, text);
  }

  /** Removes what subscriptions know of some erased items of a partition. */
  async forget(partition: number, items: readonly Forgotten[]): Promise<void> {
    if (!this.#exists({ partition })) return;
    if ((await this.#namesIn(partition))?.length !== 0) await this.#items.forget(partition, items);
  }

  /** Counts unfinished items as missed if their contents have expired, and removes their errors. */
  async finishExpired(): Promise<void> {
    await finishExpired(this.#masters, (await this.#namesIn(0)) ?? []);
  }

  /** Ends all waits. */
  close(): void {
    for (const pulls of this.#pulls.values()) pulls.close();
    this.#masters.close();
  }

  #pullsOf(name: string): Pulls {
    const pulls =
      this.#pulls.get(name) ??
      new Pulls({
        ...this.#deps,
        create: (subscription) => this.create(subscription),
        settle: (subscription, settlements) => this.#settle(subscription, settlements),
      });
    this.#pulls.set(name, pulls);
    return pulls;
  }

  async #settle(
    { name, whenParked }: Pick<Subscription, 'name' | 'whenParked'>,
    asked: readonly ScriptSettlement[],
    mayWait = false,
    onRepeated?: SettleOptions['onRepeated'],
  ): Promise<readonly SettleOutcome[]> {
    const outcomes: SettleOutcome[] = [];
    const deadlineMs = this.#masters.deadlineMs();
    const settleSome = async ([partition, entries]: [number, [number, ScriptSettlement][]]): Promise<void> => {
      for (let from = 0; from < entries.length; from += MAX_SETTLED_AT_ONCE) {
        const some = entries.slice(from, from + MAX_SETTLED_AT_ONCE);
        const call = { name, holdsKey: whenParked !== 'continue', settlements: some.map(([, one]) => one) };
        const reply = await this.#masters.at(partition, 'settle', call, deadlineMs, isHere, mayWait && from === 0);
        for (const [i, [index]] of some.entries()) {
          outcomes[index] = OUTCOMES[reply[i] as number] as SettleOutcome;
          if (reply[i] === REPEATED) onRepeated?.(index);
        }
      }
    };
    await Promise.all([...Map.groupBy(asked.entries(), ([, { partition }]) => partition)].map(settleSome));
    return outcomes;
  }

  /** Null if Redis does not respond. */
  #namesIn(partition: number): Promise<string[] | null> {
    const { shards } = this.#deps;
    // On a connection that exists already.
    return shards
      .shardOf(partition)
      .commands.smembers(subscriptionsKey(shards.keyspace, partition))
      .catch(() => null);
  }

  async #spaceOf(name: string, partition: number): Promise<string | undefined> {
    return (await this.#masters.at(partition, 'space', { name, partition }))[0];
  }

  #exists({ partition }: Pick<ItemPosition, 'partition'>): boolean {
    return partition < this.#deps.shards.keyspace.partitions;
  }

  #check({ orderKey }: Subscription): void {
    if (orderKey !== undefined && !this.supportsOrderKeys) {
      throw new TypeError('A Redis Cluster cannot keep the order of items: remove orderKey from the subscription.');
    }
  }
}
