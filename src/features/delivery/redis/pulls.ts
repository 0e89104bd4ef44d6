// The pulls of one subscription in this instance. They take in common rounds, and wait together while there is nothing to take.
import { type Delivery, isLongPoll, type Subscription, type TakeOptions } from '../deliveries.ts';
import { parseAttempt } from './attempt.ts';
import { NEWS, type News } from './delivery-calls.ts';
import type { Master } from './delivery-masters.ts';
import { Leaser, type LeaserDeps, rateOfTurns } from './leaser.ts';
import { RECHECK_MS, type Wait } from './next-wait.ts';

/** Bounds the work of one script. A round has at least one pull. */
const MAX_ITEMS_IN_ROUND = 200;
/** How long a pull that does not wait can search among unwanted items. The next one continues there. */
const MAX_SEARCH_MS = 5_000;
/** Only a round notices that Redis has lost the subscription, so a pull begins one after this time. */
const JOINS_FOR_MS = 15_000;
/** How long a wait goes on without a pull. A worker that has just got items will soon be back. */
const UNATTENDED_MS = 1_000;

type Pull = {
  readonly subscription: Subscription;
  readonly options: TakeOptions;
  readonly searchUntilMs: number;
  readonly result: PromiseWithResolvers<readonly Delivery[]>;
  isWaitOver: boolean;
};

const definitionOf = ({ subscription, options }: Pull): Subscription | undefined =>
  options.current === undefined ? subscription : options.current();

export class Pulls {
  readonly #deps: LeaserDeps;
  readonly #leasers = new Map<Master, Leaser>();
  /** In the order of their arrival. */
  readonly #pulls = new Set<Pull>();
  #isRunning = false;
  #isClosed = false;
  /** Since the round began. */
  #news: News = NEWS.none;
  /** Only between rounds. */
  #sleep: { readonly endsAt: News; readonly end: (hasEntry: boolean) => void } | null = null;
  /** Set if the last round has left nothing to take. Long polls then join its wait, without a round of their own. */
  #caughtUp: { readonly subscription: Subscription; readonly untilMs: number } | null = null;

  constructor(deps: LeaserDeps) {
    this.#deps = deps;
  }

  /** See `Deliveries.take`. */
  async take(subscription: Subscription, options: TakeOptions): Promise<readonly Delivery[]> {
    const { waitMs, searchMs = MAX_SEARCH_MS, signal } = options;
    const searchUntilMs = performance.now() + searchMs;
    const pull: Pull = {
      subscription,
      options,
      searchUntilMs,
      result: Promise.withResolvers(),
      isWaitOver: waitMs <= 0,
    };
    const endWait = (): void => {
      pull.isWaitOver = true;
      if (this.#sleep === null) return;
      this.#finish(pull, []);
      if (this.#pulls.size === 0) this.#sleep.end(false);
    };
    const timer = waitMs > 0 ? setTimeout(endWait, waitMs) : undefined;
    signal?.addEventListener('abort', endWait);
    this.#pulls.add(pull);
    if (!this.#mayJoin(pull)) this.#sleep?.end(false);
    if (!this.#isRunning) void this.#run();
    try {
      return await pull.result.promise;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', endWait);
    }
  }

  /** Something has changed that can give the pulls an item. */
  tell(news: News): void {
    this.#news = Math.max(this.#news, news) as News;
    if (this.#sleep !== null && news >= this.#sleep.endsAt) this.#sleep.end(false);
  }

  /** The next pull begins a round, which creates the subscription again if it was removed. */
  endJoining(): void {
    this.#caughtUp = null;
  }

  close(): void {
    this.#isClosed = true;
    this.tell(NEWS.due);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    let hasEntry = false;
    while (this.#pulls.size > 0) {
      this.#news = NEWS.none;
      this.#caughtUp = null;
      const present = new Set(this.#pulls);
      const waits = await this.#round(hasEntry);
      for (const pull of present) {
        const isSearching = waits === null && performance.now() < pull.searchUntilMs;
        if (this.#isAbandoned(pull) || (pull.isWaitOver && !isSearching)) this.#finish(pull, []);
      }
      const mayWait =
        this.#pulls.size > 0
          ? this.#pulls.values().every((pull) => present.has(pull) || this.#mayJoin(pull))
          : present.values().some((pull) => this.#mayJoin(pull));
      hasEntry = waits !== null && mayWait && (await this.#wait(waits));
    }
    this.#isRunning = false;
  }

  #mayJoin(pull: Pull): boolean {
    if (this.#caughtUp === null || !isLongPoll(pull.options) || pull.isWaitOver || this.#isAbandoned(pull))
      return false;
    return definitionOf(pull) === this.#caughtUp.subscription && performance.now() < this.#caughtUp.untilMs;
  }

  #isAbandoned(pull: Pull): boolean {
    return this.#isClosed || pull.options.signal?.aborted === true || definitionOf(pull) === undefined;
  }

  /** Asks one master after the other. Returns what to wait for at each, or null if another round can find more. */
  async #round(hasEntry: boolean): Promise<ReadonlyMap<Master, Wait> | null> {
    let pulls = this.#nextPulls();
    const subscription = pulls.map(definitionOf).at(-1);
    if (subscription === undefined) return null;
    const waits = new Map<Master, Wait>();
    try {
      const masters = inRandomRotation(this.#deps.masters.all);
      const perSecond = rateOfTurns(
        this.#deps.shards,
        pulls.map((pull) => pull.options),
      );
      const turn = perSecond === undefined ? null : { name: subscription.name, perSecond };
      const turnMs = turn === null ? 0 : await this.#deps.masters.at(0, 'turn', turn);
      const untilTurn = { awaited: null, forMs: Math.min(turnMs, RECHECK_MS) };
      if (turnMs > 0) return new Map(masters.map((master) => [master, untilTurn]));
      let caughtUp = 0;
      for (const master of masters) {
        if (pulls.length === 0) return null;
        const options = pulls.map((pull) => pull.options);
        const { deliveries, wait, isCaughtUp, failure } = await this.#leaserAt(master).round(
          subscription,
          options,
          hasEntry,
        );
        for (const [i, pull] of pulls.entries()) this.#deliver(pull, deliveries[i] ?? []);
        pulls = pulls.filter((pull) => this.#pulls.has(pull));
        if (failure !== null) throw failure;
        if (turn !== null && deliveries.flat().length > 0) return null;
        if (isCaughtUp) caughtUp++;
        if (wait !== null) waits.set(master, wait);
      }
      if (turn !== null) await this.#deps.masters.at(0, 'turn', { ...turn, isUnused: true });
      if (caughtUp === masters.length) this.#caughtUp = { subscription, untilMs: performance.now() + JOINS_FOR_MS };
      else if (pulls.length === 0) return null;
      return waits.size === masters.length ? waits : null;
    } catch (error) {
      for (const pull of pulls) if (this.#pulls.delete(pull)) pull.result.reject(error);
      return null;
    }
  }

  #nextPulls(): Pull[] {
    const pulls: Pull[] = [];
    let items = 0;
    for (const pull of this.#pulls) {
      if (items >= MAX_ITEMS_IN_ROUND) break;
      if (this.#isAbandoned(pull)) continue;
      pulls.push(pull);
      items += pull.options.max;
    }
    return pulls;
  }

  #leaserAt(master: Master): Leaser {
    const leaser = this.#leasers.get(master) ?? new Leaser(this.#deps, master);
    this.#leasers.set(master, leaser);
    return leaser;
  }

  #deliver(pull: Pull, deliveries: readonly Delivery[]): void {
    if (deliveries.length === 0) return;
    if (pull.options.signal?.aborted !== true) return this.#finish(pull, deliveries);
    const released = deliveries.map(({ attempt }) => ({ ...parseAttempt(attempt), disposition: 'release' as const }));
    // If this fails, they are due again after their lease.
    this.#deps.settle(pull.subscription, released).catch(() => {});
    this.#finish(pull, []);
  }

  #finish(pull: Pull, deliveries: readonly Delivery[]): void {
    if (this.#pulls.delete(pull)) pull.result.resolve(deliveries);
  }

  /** Resolves when there may be items, or no pull is left. Returns whether the reason is a new entry. */
  async #wait(waits: ReadonlyMap<Master, Wait>): Promise<boolean> {
    const all = [...waits.values()];
    const endsAt = all.some(({ awaited }) => typeof awaited?.open === 'object') ? NEWS.freed : NEWS.due;
    if (this.#news >= endsAt) return false;
    const woken = Promise.withResolvers<boolean>();
    const end = (hasEntry: boolean): void => {
      this.#sleep = null;
      woken.resolve(hasEntry);
    };
    this.#sleep = { endsAt, end };
    const forMs = Math.min(...all.map((wait) => wait.forMs));
    const timer = forMs === Infinity ? undefined : setTimeout(end, forMs, false);
    const endIfUnattended = (): void => void (this.#pulls.size === 0 && end(false));
    const unattended = this.#pulls.size === 0 ? setTimeout(endIfUnattended, UNATTENDED_MS) : undefined;
    const stops = [...waits].flatMap(([{ watch }, { awaited }]) => (awaited === null ? [] : [watch.add(awaited, end)]));
    const hasEntry = await woken.promise;
    clearTimeout(timer);
    clearTimeout(unattended);
    for (const stop of stops) stop();
    return hasEntry;
  }
}

/** So that each master has its turn to be the first. */
function inRandomRotation<T>(all: readonly T[]): T[] {
  const first = Math.floor(Math.random() * all.length);
  return [...all.slice(first), ...all.slice(0, first)];
}
