// Wakes pulls that wait. Nothing is taken or written meanwhile, so waiting costs a few reads a second.
import { readFileSync } from 'node:fs';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { idOf, isBefore, type ItemPosition, type LogPosition, positionOf } from '../../../model/log-id.ts';
import { retryDelayMs } from '../../../model/retry.ts';
import { msUntilDue } from '../../../lib/poll-loop.ts';
import { reasonOf } from '../../../redis/connection/faults.ts';
import { keyLine, keysOfSubscription } from '../../../redis/data/keys.ts';
import type { Shard, Shards } from '../../../redis/data/shards.ts';
import type { LogState } from './delivery-calls.ts';
import type { Entry, LogCache, Page } from './log-cache.ts';

const DUE_SCRIPT = readFileSync(new URL('find-due.lua', import.meta.url), 'utf8');
const MAX_KEYS_IN_SCRIPT = 256;
/** How often to count the items of a subscription that has open ones, and how long the read waits after a new wait. */
const LOOK_EVERY_MS = 200;
/** Well below the timeout of the connection. A new entry ends a read at once. */
const IDLE_READ_MS = 800;
/** Without open items, only another instance or an operator can make one due. */
const IDLE_COUNT_MS = 1_000;
/**
 * Unwanted entries end a wait only at one of these limits, so that a take stores the position. That take reads from the
 * stored position, so it also finds an item that was passed by mistake, as after a failover.
 */
export const MAX_PASSED = { entries: 96, size: 2_097_152, ms: 5_000 } as const;
const ENTRIES_OF_A_LOG = 8;
/** A Redis Cluster allows no read that waits for several partitions. */
const CLUSTER_PAUSE_MS = 10;

/** The unwanted entries that waits have moved over since the last offer of all logs. Redis knows nothing of that. */
export class Passed {
  /** By partition. */
  readonly seen = new Map<number, ItemPosition>();
  entries = 0;
  size = 0;
  sinceMs = Infinity;
  /** Set if the last wait has ended for an entry of this partition, and no other log had new ones. */
  wantedIn: number | undefined;

  /** Whether it is time to store the positions. The next count may be too late. */
  isOld(nowMs: number): boolean {
    return nowMs - this.sinceMs >= MAX_PASSED.ms - IDLE_COUNT_MS;
  }
}

/** What the pulls of a subscription wait for at one master. A `seek` always wakes them. */
export type Awaited = {
  readonly name: string;
  /** All of its partitions here. */
  readonly logs: readonly LogState[];
  /** An entry after one of these positions. */
  readonly newAfter: readonly LogPosition[];
  /** Whether such an entry ends the wait. By default, each does. */
  readonly wants?: (entry: Entry) => boolean;
  /** The wait continues where an earlier one has ended. */
  readonly passed?: Passed;
  /** An item that is due, or one that no worker has tried, or fewer leases than this number. */
  readonly open: 'due' | 'ready' | { readonly leasedBelow: number };
};

type Waiting = Awaited & {
  /** `hasEntry`: the reason is a wanted entry, which the cache probably has. */
  readonly wake: (hasEntry: boolean) => void;
  readonly passed: Passed;
  mayHaveOpen: boolean;
};

/** For the logs of one master. */
export class WorkWatch {
  readonly #shards: Shards;
  readonly #shard: Shard;
  readonly #cache: LogCache;
  readonly #waiting = new Set<Waiting>();
  #isReading = false;
  #isCounting = false;
  #hasNewWait = false;
  #nextCount: { readonly timer: NodeJS.Timeout; readonly isSoon: boolean } | null = null;
  /** When the subscriptions without open items are counted, too (monotonic). */
  #countAllAtMs = 0;

  constructor(shards: Shards, shard: Shard, cache: LogCache) {
    this.#shards = shards;
    this.#shard = shard;
    this.#cache = cache;
  }

  /** Calls `wake` once, when the subscription may have items. Returns a function that ends the wait. */
  add(awaited: Awaited, wake: Waiting['wake']): () => void {
    const { passed = new Passed() } = awaited;
    const { seen } = passed;
    for (const { partition, id } of awaited.newAfter) {
      const [stored, earlier] = [positionOf(id, partition), seen.get(partition)];
      if (earlier === undefined || isBefore(earlier, stored)) seen.set(partition, stored);
    }
    const waiting = { ...awaited, wake, passed, mayHaveOpen: true };
    this.#waiting.add(waiting);
    this.#hasNewWait = true;
    // The running read may have begun after entries that were read for another subscription.
    for (const partition of seen.keys()) {
      while (this.#passes(waiting, this.#cache.pageAfter(seen.get(partition) as ItemPosition)));
    }
    if (!this.#isReading) void this.#readWhileNeeded();
    this.#countLater(true);
    return () => this.#waiting.delete(waiting);
  }

  #wake(waiting: Waiting, hasEntry: boolean): void {
    if (this.#waiting.delete(waiting)) waiting.wake(hasEntry);
  }

  /** Ends the wait if the page has a wanted entry. Returns whether the wait has moved over its entries instead. */
  #passes(waiting: Waiting, page: Page | undefined, isOnlyNews = false): boolean {
    const { passed, wants } = waiting;
    const { seen } = passed;
    const at = page && seen.get(page.partition);
    if (page === undefined || at === undefined || !this.#waiting.has(waiting)) return false;
    const entries = page.entries.filter(({ position }) => isBefore(at, position));
    if (entries.length === 0) return false;
    if (wants === undefined || isBefore(at, page.from) || entries.some((one) => one.item === undefined || wants(one))) {
      if (isOnlyNews) passed.wantedIn = page.partition;
      this.#wake(waiting, true);
      return false;
    }
    if (passed.entries === 0) passed.sinceMs = performance.now();
    for (const { position, size } of entries) {
      seen.set(page.partition, position);
      passed.entries++;
      passed.size += size;
    }
    if (passed.entries >= MAX_PASSED.entries || passed.size >= MAX_PASSED.size) this.#wake(waiting, false);
    return true;
  }

  async #readWhileNeeded(): Promise<void> {
    this.#isReading = true;
    for (let positions = this.#earliest(); positions.length > 0; positions = this.#earliest()) {
      try {
        const blockMs = this.#hasNewWait ? LOOK_EVERY_MS : IDLE_READ_MS;
        this.#hasNewWait = false;
        const pages = await this.#cache.readWaiting(positions, ENTRIES_OF_A_LOG, blockMs);
        const news = pages.filter(({ entries }) => entries.length > 0);
        for (const page of news) for (const waiting of this.#waiting) this.#passes(waiting, page, news.length === 1);
        if (this.#shards.isCluster) await sleep(CLUSTER_PAUSE_MS);
        // The takes for these entries go first, because handlers wait for them.
        else if (news.length > 0) await nextTurn();
      } catch (error) {
        await sleep(retryDelayMs());
        // The next take finds out which partitions are here.
        if (reasonOf(error as Error) === 'moved') for (const waiting of this.#waiting) this.#wake(waiting, false);
      }
    }
    this.#isReading = false;
  }

  /** For each partition, the earliest position that somebody waits at. */
  #earliest(): LogPosition[] {
    const earliest = new Map<number, ItemPosition>();
    for (const { passed } of this.#waiting) {
      for (const at of passed.seen.values()) {
        const other = earliest.get(at.partition);
        if (other === undefined || isBefore(at, other)) earliest.set(at.partition, at);
      }
    }
    return Array.from(earliest.values(), (at) => ({ partition: at.partition, id: idOf(at) }));
  }

  #countLater(isSoon: boolean): void {
    if (this.#isCounting || this.#waiting.size === 0 || this.#nextCount?.isSoon === true) return;
    clearTimeout(this.#nextCount?.timer);
    const timer = setTimeout(
      () => void this.#countNow(),
      isSoon ? LOOK_EVERY_MS : Math.max(0, this.#countAllAtMs - performance.now()),
    );
    this.#nextCount = { timer, isSoon };
  }

  async #countNow(): Promise<void> {
    const nowMs = performance.now();
    const isForAll = this.#nextCount?.isSoon === false || nowMs >= this.#countAllAtMs;
    this.#nextCount = null;
    this.#isCounting = true;
    if (isForAll) {
      this.#countAllAtMs = nowMs + msUntilDue(IDLE_COUNT_MS);
      // Together, so that one script stores their positions.
      for (const one of this.#waiting) if (one.passed.isOld(nowMs)) this.#wake(one, false);
    }
    const all = [...this.#waiting].filter(({ logs, mayHaveOpen }) => logs.length > 0 && (isForAll || mayHaveOpen));
    const atOnce = Math.ceil(MAX_KEYS_IN_SCRIPT / (all[0]?.logs.length ?? 1));
    for (let from = 0; from < all.length; from += atOnce) {
      // A failed count is repeated in a moment.
      await this.#count(all.slice(from, from + atOnce)).catch(() => {});
    }
    this.#isCounting = false;
    this.#countLater(this.#waiting.values().some(({ mayHaveOpen }) => mayHaveOpen));
  }

  async #count(some: readonly Waiting[]): Promise<void> {
    const lines = some.map(({ name, logs, open }) => {
      const keys = logs.map(({ partition }) => keysOfSubscription(this.#shards.keyspace, partition, name));
      return keyLine([typeof open === 'string' ? open : 'leased', keys[0]?.state ?? '', ...keys.map((of) => of.open)]);
    });
    const found = (await this.#shard.commands.eval(DUE_SCRIPT, 0, lines.join('\n'))) as number[][];
    for (const [i, waiting] of some.entries()) {
      const [count = 0, replay = 0, allOpen = 0] = found[i] ?? [];
      waiting.mayHaveOpen = allOpen > 0;
      const { open, logs } = waiting;
      const hasWork = typeof open === 'string' ? count > 0 : count < open.leasedBelow;
      if (hasWork || replay !== logs[0]?.replay) this.#wake(waiting, false);
    }
  }
}
