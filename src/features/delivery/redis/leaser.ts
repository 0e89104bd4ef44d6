// One subscription at one master: offers the next items to the script, which leases them to the pulls of a round.
import { hash } from 'node:crypto';
import { ServiceFailure } from '../../../model/errors.ts';
import { gathersBursts } from '../delay.ts';
import { type Delivery, needsOrder, type Subscription, type TakeOptions } from '../deliveries.ts';
import { partitionsIn } from '../partition-share.ts';
import { type Decision, decideSoon, filterText } from '../selection.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { readCandidates, nameOf, type CandidateBatch } from './candidates.ts';
import { type LogState, logsIn, type TakeArgs, takenIn } from './delivery-calls.ts';
import type { DeliveryMasters, Master } from './delivery-masters.ts';
import type { Entry } from './log-cache.ts';
import { isWatched, RECHECK_MS, type Reply, type Wait, waitAfter } from './next-wait.ts';
import { prepareDeliveries, type Settle } from './prepare-deliveries.ts';
import { ReadTurn } from './read-turn.ts';
import { readFailure } from './retry-read.ts';
import { Passed } from './work-watch.ts';

const MAX_REACH = 256;
/** After so many offers in a row whose first item was handed out here, no other instance seems to take any. */
const OFFERS_UNTIL_ALONE = 16;

export type LeaserDeps = {
  readonly shards: Shards;
  readonly masters: DeliveryMasters;
  readonly create: (subscription: Subscription) => Promise<unknown>;
  readonly settle: Settle;
};

export type Round = {
  /** For each pull. */
  readonly deliveries: readonly (readonly Delivery[])[];
  /** What to wait for. Null if another round can find more at once. */
  readonly wait: Wait | null;
  /** Nothing is left for any pull, and no limit holds items back. So `wait` also serves pulls that come later. */
  readonly isCaughtUp?: boolean;
  /** Why the pulls without deliveries must fail. */
  readonly failure: ServiceFailure | null;
};

/** What is derived from one version of the subscription. */
type Definition = {
  readonly subscription: Subscription;
  readonly filterText: string;
  readonly filter: string;
  readonly decideOnce: (entry: Entry) => Decision;
};

type Limits = Pick<TakeArgs, 'leased' | 'leasedRetries' | 'perSecond' | 'hasTurn'>;

/** Shares are whole numbers, or a second could have one request too many from each master. */
const shareOfRate = (perSecond: number, masters: number): number =>
  masters === 1 ? perSecond : Math.floor(perSecond / masters);
/** Of a rate, the shares together must have this much. */
const MIN_SHARED_RATE = 0.95;

/** The rate, if it is too low to be divided among the masters. Then each round needs a turn, see `turn` in take.lua. */
export function rateOfTurns({ all }: Pick<Shards, 'all'>, pulls: readonly TakeOptions[]): number | undefined {
  const perSecond = pulls.at(-1)?.limits?.perSecond;
  if (perSecond === undefined) return undefined;
  return all.length * shareOfRate(perSecond, all.length) < MIN_SHARED_RATE * perSecond ? perSecond : undefined;
}

export class Leaser {
  readonly #deps: LeaserDeps;
  readonly #master: Master;
  #definition: Definition | null = null;
  /** As of the last reply. Other instances may have moved on. */
  #logs: readonly LogState[] | null = null;
  #passed = new Passed();
  #needsFilter = true;
  #isRetryTurn = true;
  /** Grows while offers yield nothing, as when their items wait for an order key. */
  #reach = 1;
  #offersTakenFirst = 0;
  #failedReads = 0;
  #hasMissedTurn = false;
  /** The last round has found nothing in its share, so the next one reads all partitions. */
  #wasShareEmpty = false;

  constructor(deps: LeaserDeps, master: Master) {
    this.#deps = deps;
    this.#master = master;
  }

  /** `hasEntry`: a new entry has ended a wait, and should not wait for a search for others. Throws `ServiceFailure`. */
  async round(subscription: Subscription, pulls: readonly TakeOptions[], hasEntry: boolean): Promise<Round> {
    using turn = new ReadTurn(this.#deps.masters.reads, subscription.name);
    // Before any lease runs, so that it can wait longer this time.
    if (this.#hasMissedTurn) await turn.take();
    const definition = this.#definitionOf(subscription);
    const limits = this.#limitsHere(pulls);
    if (this.#logs === null) await this.#call(definition, [], limits, () => undefined);
    const before = this.#logs ?? [];
    const epoch = this.#master.cache.epoch();
    const asked = pulls.reduce((sum, { max }) => sum + max, 0);
    const needed = Math.min(asked, limits.leased ?? asked) * this.#reach;
    const amounts = { needed, least: hasEntry ? this.#reach : needed };
    const only = this.#onlyLogOf(subscription, pulls, hasEntry);
    const share = hasEntry || this.#wasShareEmpty || needsOrder(subscription) ? undefined : pulls[0]?.share;
    const own = share === undefined ? before : partitionsIn(share, before);
    const logs = only === undefined ? own : before.filter(({ partition }) => partition === only);
    const offered = await this.#master.queue.holdFor(this.#offer(definition, logs, amounts, turn));
    const offer = offered instanceof Error ? null : offered;
    this.#wasShareEmpty = share !== undefined && (offer === null || (offer.isComplete && offer.entries.size === 0));
    // The connection can change while the call waits, or is repeated.
    const validOffer = (): TakeArgs['offer'] =>
      offer !== null && epoch === this.#master.cache.epoch()
        ? {
            logs: offer.logs,
            steps: offer.steps,
            isComplete: offer.isComplete,
            isNarrow: only !== undefined || undefined,
          }
        : undefined;
    const reply = await this.#call(definition, pulls, limits, validOffer);
    if (reply === 'again') return { deliveries: [], wait: null, failure: null };
    if (reply === 'elsewhere') return { deliveries: [], wait: { awaited: null, forMs: RECHECK_MS }, failure: null };

    for (const { leaseMs } of pulls) turn.noteLease(leaseMs);
    const taken = reply.pulls.map((text, i) => ({
      items: takenIn(text),
      leasedUntilMs: reply.nowMs + (pulls[i]?.leaseMs ?? 0),
    }));
    const [first] = offer?.entries.keys() ?? [];
    if (first !== undefined) {
      const isTaken = taken.some(({ items }) => items.some((one) => nameOf(one) === first));
      this.#offersTakenFirst = isTaken ? this.#offersTakenFirst + 1 : 0;
    }
    const entries = (validOffer() && offer?.entries) ?? new Map<string, Entry>();
    const { shards, masters, settle } = this.#deps;
    const { cache, shard } = this.#master;
    const round = { subscription, masters, cache, turn, settle, perSecond: limits.perSecond };
    const { deliveries, hasLeftOut, failure } = await prepareDeliveries(round, taken, entries);
    this.#hasMissedTurn = turn.isMissed;
    const countPartitions = (): number => shards.partitionsOf(shard).length;
    const watching = { leased: limits.leased, countPartitions, passed: this.#passed };
    const wait = hasLeftOut ? null : waitAfter(definition, pulls, watching, { before, offer, reply, hasEntry, only });
    const isFutile = wait === null && !this.#wasShareEmpty && deliveries.every((some) => some.length === 0);
    this.#reach = isFutile ? Math.min(MAX_REACH, this.#reach * 4) : 1;
    const isCaughtUp = wait?.forMs === Infinity && reply.limit === '' && hadCapacityLeft(pulls, deliveries);
    return { deliveries, wait, isCaughtUp, failure: failure ?? this.#failureAfter(offered) };
  }

  /** For an entry that has come alone, its log is enough. The watch goes on in the others where it was. */
  #onlyLogOf(subscription: Subscription, pulls: readonly TakeOptions[], hasEntry: boolean): number | undefined {
    const wantedIn = this.#passed.isOld(performance.now()) ? undefined : this.#passed.wantedIn;
    this.#passed.wantedIn = undefined;
    const isPlain = !this.#deps.shards.isCluster && this.#logs?.every(({ isBlocked }) => !isBlocked) === true;
    if (wantedIn !== undefined && isPlain && isWatched(subscription, pulls, hasEntry)) return wantedIn;
    this.#passed = new Passed();
    return undefined;
  }

  #definitionOf(subscription: Subscription): Definition {
    if (this.#definition?.subscription !== subscription) {
      const text = filterText(subscription);
      const filter = hash('sha1', text);
      this.#needsFilter ||= filter !== this.#definition?.filter;
      const decisions = new WeakMap<Entry, Decision>();
      const decideOnce = (entry: Entry): Decision => {
        const known = decisions.get(entry);
        if (known !== undefined) return known;
        const decision = decideSoon(subscription, entry.item);
        decisions.set(entry, decision);
        // A watch does not wait for it. The round that it wakes gets the error.
        if (decision instanceof Promise)
          decision.then(
            (wanted) => decisions.set(entry, wanted),
            () => {},
          );
        return decision;
      };
      this.#definition = { subscription, filterText: text, filter, decideOnce };
      this.#passed = new Passed();
    }
    return this.#definition;
  }

  /** Each master of a Redis Cluster gets its share of the limits. */
  #limitsHere(pulls: readonly TakeOptions[]): Limits {
    const { shards } = this.#deps;
    const { leased, leasedRetries, perSecond } = pulls.at(-1)?.limits ?? {};
    const masters = shards.all.length;
    return {
      leased: leased && Math.max(1, Math.floor(leased / masters)),
      leasedRetries: leasedRetries && Math.max(1, Math.floor(leasedRetries / masters)),
      ...(rateOfTurns(shards, pulls) === undefined
        ? { perSecond: perSecond && shareOfRate(perSecond, masters) }
        : { hasTurn: true }),
    };
  }

  /** Returns the error if the logs cannot be read, because items that are due can still be handed out. */
  async #offer(
    { subscription, decideOnce }: Definition,
    logs: readonly LogState[],
    amounts: { needed: number; least: number },
    turn: ReadTurn,
  ) {
    const hasOrderKey = subscription.orderKey !== undefined;
    const isOrdered = needsOrder(subscription);
    const isAlone = this.#offersTakenFirst >= OFFERS_UNTIL_ALONE;
    const positions = logs.filter(({ isBlocked }) => hasOrderKey || !isBlocked);
    try {
      return await readCandidates(this.#master.cache, {
        positions,
        decide: decideOnce,
        ...amounts,
        isOrdered,
        isAlone,
        turn,
      });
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
    limits: Limits,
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
      delayMs: subscription.delayMs,
      gathers: gathersBursts(subscription) || undefined,
      isRetryTurn: this.#isRetryTurn,
      blocked: (this.#logs ?? []).filter(({ isBlocked }) => isBlocked).map(({ partition }) => partition),
    };
    const { queue, cache } = this.#master;
    const { reply, nowMs } = await queue.run(
      'take',
      () => ({ ...args, offer: offer() }),
      this.#deps.masters.deadlineMs(),
      offer()?.isNarrow ? 'now' : 'soon',
    );
    if (reply[0] !== 'taken') {
      this.#logs = null;
      if (reply[0] === 'missing') await this.#deps.create(subscription);
      return reply[0] === 'elsewhere' ? 'elsewhere' : 'again';
    }
    const [, taken, logs, limit, waitMs, flags] = reply;
    const told = logsIn(logs);
    if (flags.includes('n')) {
      this.#logs = (this.#logs ?? []).map((log) => told.find(({ partition }) => partition === log.partition) ?? log);
      for (const log of told) cache.observeOne(log);
    } else cache.observe((this.#logs = told));
    this.#needsFilter = flags.includes('f');
    this.#isRetryTurn = flags.includes('r');
    return { pulls: taken, logs: this.#logs, limit, waitMs, holdsRetries: flags.includes('h'), nowMs };
  }
}

/** Whether a pull could have got one more item, be it fresh or a retry. A retry can end a pull early, see take.lua. */
const hadCapacityLeft = (pulls: readonly TakeOptions[], deliveries: Round['deliveries']): boolean =>
  pulls.some(({ max, maxRetries }, i) => {
    const got = deliveries[i] ?? [];
    return got.length < max && maxRetries !== 0 && !got.some(({ isRetry }) => isRetry);
  });
