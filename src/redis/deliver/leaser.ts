// One subscription at one master: offers the next items to the script, and adds the contents to what it has handed out.
import { hash } from 'node:crypto';
import { ServiceFailure } from '../../items/errors.ts';
import { isBefore, positionOf } from '../../items/log-id.ts';
import type { Delivery, Subscription, TakeOptions } from '../../subscriptions/deliveries.ts';
import { decide, filterText, type Wanted } from '../../subscriptions/selection.ts';
import type { Shards } from '../data/shards.ts';
import { parseAttempt } from './attempt.ts';
import {
  type LogState,
  logsIn,
  type ScriptSettlement,
  type TakeArgs,
  takenIn,
  type TakeLimit,
} from './delivery-calls.ts';
import type { DeliveryMasters, Master } from './delivery-masters.ts';
import type { Entry } from './log-cache.ts';
import { readCandidates, nameOf, type CandidateBatch } from './candidates.ts';
import { withFreshness } from './compared-versions.ts';
import { readFailure } from './retry-read.ts';
import { withContents } from './taken-contents.ts';
import type { Awaited } from './work-watch.ts';

/** Nothing announces that another instance has ended a blockage or a pause, or that a partition has arrived. */
const RECHECK_MS = 3_000;
const MAX_REACH = 256;
/** After so many offers in a row whose first item was handed out here, no other instance seems to take any. */
const OFFERS_UNTIL_ALONE = 16;

export type LeaserDeps = {
  readonly shards: Shards;
  readonly masters: DeliveryMasters;
  readonly create: (subscription: Subscription) => Promise<unknown>;
  readonly settle: (subscription: Subscription, settlements: readonly ScriptSettlement[]) => Promise<unknown>;
};

/** Without `awaited`, only time helps. */
export type Wait = { readonly awaited: Awaited | null; readonly forMs: number };

export type Round = {
  /** For each pull. */
  readonly deliveries: readonly (readonly Delivery[])[];
  /** What to wait for. Null if another round can find more at once. */
  readonly wait: Wait | null;
  /** Why the pulls without deliveries must fail. */
  readonly failure: ServiceFailure | null;
};

/** What is derived from one version of the subscription. */
type Definition = {
  readonly subscription: Subscription;
  readonly filterText: string;
  readonly filter: string;
  readonly decisions: WeakMap<Entry, Wanted | null>;
};

type Reply = {
  readonly pulls: readonly string[];
  readonly logs: readonly LogState[];
  readonly limit: TakeLimit;
  readonly waitMs: number;
  readonly nowMs: number;
};

const isEarlier = (id: string, other: string): boolean => isBefore(positionOf(id, 0), positionOf(other, 0));

export class Leaser {
  readonly #deps: LeaserDeps;
  readonly #master: Master;
  #definition: Definition | null = null;
  /** As of the last reply. Other instances may have moved on. */
  #logs: readonly LogState[] | null = null;
  #needsFilter = true;
  #isRetryTurn = true;
  /** Grows while offers yield nothing, as when their items wait for an order key. */
  #reach = 1;
  #offersTakenFirst = 0;
  #failedReads = 0;

  constructor(deps: LeaserDeps, master: Master) {
    this.#deps = deps;
    this.#master = master;
  }

  /** `hasEntry`: a new entry has ended a wait, and should not wait for a search for others. Throws `ServiceFailure`. */
  async round(subscription: Subscription, pulls: readonly TakeOptions[], hasEntry: boolean): Promise<Round> {
    const definition = this.#definitionOf(subscription);
    const limits = this.#shareOf(pulls.at(-1)?.limits);
    if (this.#logs === null) await this.#call(definition, [], limits, () => undefined);
    const before = this.#logs ?? [];
    const epoch = this.#master.cache.epoch();
    const asked = pulls.reduce((sum, { max }) => sum + max, 0);
    const needed = (hasEntry ? 1 : Math.min(asked, limits.leased ?? asked)) * this.#reach;
    const offered = await this.#master.queue.holdFor(this.#offer(definition, before, needed));
    const offer = offered instanceof Error ? null : offered;
    // The connection can change while the call waits, or is repeated.
    const validOffer = (): TakeArgs['offer'] =>
      offer !== null && epoch === this.#master.cache.epoch() ? { logs: offer.logs, steps: offer.steps } : undefined;
    const reply = await this.#call(definition, pulls, limits, validOffer);
    if (reply === 'again') return { deliveries: [], wait: null, failure: null };
    if (reply === 'elsewhere') return { deliveries: [], wait: { awaited: null, forMs: RECHECK_MS }, failure: null };

    const taken = reply.pulls.map((text, i) => ({
      items: takenIn(text),
      leasedUntilMs: reply.nowMs + (pulls[i]?.leaseMs ?? 0),
    }));
    const [first] = offer?.entries.keys() ?? [];
    if (first !== undefined) {
      const isTaken = taken.some(({ items }) => items.some((one) => nameOf(one) === first));
      this.#offersTakenFirst = isTaken ? this.#offersTakenFirst + 1 : 0;
    }
    const {
      deliveries: leased,
      returned,
      failure,
    } = await withContents(taken, {
      subscription,
      offered: (validOffer() && offer?.entries) ?? new Map(),
      cache: this.#master.cache,
      deadlineMs: this.#deps.masters.deadlineMs(),
    });
    // If this fails, they are due again after their lease.
    if (returned.length > 0) await this.#deps.settle(subscription, returned).catch(() => {});
    const deliveries = await withFreshness(this.#deps.masters, subscription, leased, limits.perSecond).catch(
      (error: unknown) => {
        const released = leased
          .flat()
          .map(({ attempt }) => ({ ...parseAttempt(attempt), verdict: 'release' as const }));
        this.#deps.settle(subscription, released).catch(() => {});
        throw error;
      },
    );
    // A skipped item lets the next one of its order key begin.
    const hasLeftOut = returned.length > 0 || deliveries.some((some, i) => some.length !== leased[i]?.length);
    const wait = hasLeftOut ? null : this.#waitAfter(subscription, pulls, limits, { before, offer, reply });
    const isFutile = wait === null && deliveries.every((some) => some.length === 0);
    this.#reach = isFutile ? Math.min(MAX_REACH, this.#reach * 4) : 1;
    return { deliveries, wait, failure: failure ?? this.#failureAfter(offered) };
  }

  #definitionOf(subscription: Subscription): Definition {
    if (this.#definition?.subscription !== subscription) {
      const text = filterText(subscription);
      const filter = hash('sha1', text);
      this.#needsFilter ||= filter !== this.#definition?.filter;
      this.#definition = { subscription, filterText: text, filter, decisions: new WeakMap() };
    }
    return this.#definition;
  }

  /** Each master of a Redis Cluster gets its share of the limits. */
  #shareOf({ leased, perSecond }: TakeOptions['limits'] = {}): Pick<TakeArgs, 'leased' | 'perSecond'> {
    const masters = this.#deps.shards.all.length;
    return {
      leased: leased && Math.max(1, Math.floor(leased / masters)),
      perSecond: perSecond && perSecond / masters,
    };
  }

  /** Returns the error if the logs cannot be read, because items that are due can still be handed out. */
  async #offer({ subscription, decisions }: Definition, logs: readonly LogState[], needed: number) {
    const isOrdered = subscription.orderKey !== undefined;
    const isAlone = this.#offersTakenFirst >= OFFERS_UNTIL_ALONE;
    const positions = logs.filter(({ isBlocked }) => isOrdered || !isBlocked);
    const decideOnce = (entry: Entry): Wanted | null => {
      if (!decisions.has(entry)) decisions.set(entry, decide(subscription, entry.item));
      return decisions.get(entry) ?? null;
    };
    try {
      return await readCandidates(this.#master.cache, { positions, decide: decideOnce, needed, isOrdered, isAlone });
    } catch (error) {
      return error as Error;
    }
  }

  /** The script was confirmed after a failed read, so Redis is back, and the next read should succeed. */
  #failureAfter(offered: CandidateBatch | Error): ServiceFailure | null {
    this.#failedReads = offered instanceof Error ? this.#failedReads + 1 : 0;
    if (!(offered instanceof Error)) return null;
    return offered instanceof ServiceFailure || this.#failedReads > 2 ? readFailure(offered) : null;
  }

  async #call(
    { subscription, filter, filterText: text }: Definition,
    pulls: readonly TakeOptions[],
    limits: Pick<TakeArgs, 'leased' | 'perSecond'>,
    offer: () => TakeArgs['offer'],
  ): Promise<Reply | 'again' | 'elsewhere'> {
    const args = {
      name: subscription.name,
      space: subscription.space ?? '',
      isOrdered: subscription.orderKey !== undefined,
      filter,
      filterText: this.#needsFilter ? text : undefined,
      pulls: pulls.map(({ max, maxRetries = max, leaseMs }) => ({ max, maxRetries, leaseMs })),
      ...limits,
      isRetryTurn: this.#isRetryTurn,
      blocked: (this.#logs ?? []).filter(({ isBlocked }) => isBlocked).map(({ partition }) => partition),
    };
    const { queue, cache } = this.#master;
    const { reply, nowMs } = await queue.run(
      'take',
      () => ({ ...args, offer: offer() }),
      this.#deps.masters.deadlineMs(),
    );
    if (reply[0] !== 'taken') {
      this.#logs = null;
      if (reply[0] === 'missing') await this.#deps.create(subscription);
      return reply[0] === 'elsewhere' ? 'elsewhere' : 'again';
    }
    const [, taken, logs, limit, waitMs, flags] = reply;
    this.#logs = logsIn(logs);
    this.#needsFilter = flags.includes('f');
    this.#isRetryTurn = flags.includes('r');
    cache.observe(this.#logs);
    return { pulls: taken, logs: this.#logs, limit, waitMs, nowMs };
  }

  #waitAfter(
    { name, orderKey }: Subscription,
    pulls: readonly TakeOptions[],
    { leased = 0 }: Pick<TakeArgs, 'leased'>,
    { before, offer, reply }: { before: readonly LogState[]; offer: CandidateBatch | null; reply: Reply },
  ): Wait | null {
    const { logs, limit, waitMs } = reply;
    if (limit === 'pause' || limit === 'rate') return { awaited: null, forMs: Math.min(waitMs, RECHECK_MS) };
    if (limit === 'concurrency') {
      return { awaited: { name, logs, newAfter: [], open: { leasedBelow: leased } }, forMs: Infinity };
    }
    const open = pulls.every(({ maxRetries }) => maxRetries === 0) ? 'ready' : 'due';
    const free = logs.filter(({ isBlocked }) => !isBlocked);
    const isReadToEnd = offer?.isComplete === true && free.every((log) => isAtEndOf(offer, log));
    if (isReadToEnd) {
      const isWhole = free.length === this.#deps.shards.partitionsOf(this.#master.shard).length;
      return { awaited: { name, logs, newAfter: free, open }, forMs: isWhole ? Infinity : RECHECK_MS };
    }
    // With an order key, no item may overtake one that a limit holds back.
    const hasMoved = logs.some(({ id }, i) => id !== before[i]?.id);
    const isHeldUp = limit === 'order-queue' || (orderKey !== undefined && free.length < logs.length && !hasMoved);
    return isHeldUp ? { awaited: { name, logs, newAfter: [], open }, forMs: RECHECK_MS } : null;
  }
}

function isAtEndOf({ logs }: CandidateBatch, { partition, id }: LogState): boolean {
  const offered = logs.find((log) => log.partition === partition);
  return offered !== undefined && !isEarlier(id, offered.last);
}
