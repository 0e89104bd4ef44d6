// Wakes pulls that wait. Nothing is taken or written meanwhile, so waiting costs a few reads a second.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isBefore, type LogPosition, positionOf } from '../../items/log-id.ts';
import { retryDelayMs } from '../../items/retry.ts';
import { msUntilDue } from '../../poll-loop.ts';
import { reasonOf } from '../connection/faults.ts';
import { keyLine, keysOfSubscription } from '../data/keys.ts';
import type { Shard, Shards } from '../data/shards.ts';
import type { LogState } from './delivery-calls.ts';
import type { LogCache, Page } from './log-cache.ts';

const DUE_SCRIPT = readFileSync(new URL('find-due.lua', import.meta.url), 'utf8');
const MAX_KEYS_IN_SCRIPT = 256;
/** How long a read waits for new items, and how often to count open ones. */
const LOOK_EVERY_MS = 200;
/**
 * Both are slower after so many looks in vain. A new entry still ends a read at once. Counts are slower only without open
 * items, when just an operator can make one due.
 */
const IDLE_AFTER_LOOKS = 5;
/** Well below the timeout of the connection. */
const IDLE_READ_MS = 800;
const IDLE_COUNT_MS = 1_000;
const ENTRIES_OF_A_LOG = 8;
/** A Redis Cluster allows no read that waits for several partitions. */
const CLUSTER_PAUSE_MS = 10;

/** What the pulls of a subscription wait for at one master. A `seek` always wakes them. */
export type Awaited = {
  readonly name: string;
  /** All of its partitions here. */
  readonly logs: readonly LogState[];
  /** An entry after one of these positions. */
  readonly newAfter: readonly LogPosition[];
  /** An item that is due, or one that no worker has tried, or fewer leases than this number. */
  readonly open: 'due' | 'ready' | { readonly leasedBelow: number };
};

/** `hasEntry`: the reason is a new entry, which the cache probably has. */
type Waiting = Awaited & { readonly wake: (hasEntry: boolean) => void };

const endsAfter = (page: Page | undefined, { partition, id }: LogPosition): boolean =>
  page?.partition === partition && isBefore(positionOf(id, partition), page.entries.at(-1)?.position ?? null);

/** For the logs of one master. */
export class WorkWatch {
  readonly #shards: Shards;
  readonly #shard: Shard;
  readonly #cache: LogCache;
  readonly #waiting = new Set<Waiting>();
  #isReading = false;
  #isCounting = false;
  #emptyReads = 0;
  #emptyCounts = 0;
  /** Ends the longer pause between two counts. */
  #pause: AbortController | null = null;

  constructor(shards: Shards, shard: Shard, cache: LogCache) {
    this.#shards = shards;
    this.#shard = shard;
    this.#cache = cache;
  }

  /** Calls `wake` once, when the subscription may have items. Returns a function that ends the wait. */
  add(awaited: Awaited, wake: Waiting['wake']): () => void {
    const waiting = { ...awaited, wake };
    this.#waiting.add(waiting);
    this.#emptyReads = this.#emptyCounts = 0;
    this.#pause?.abort();
    // The running read may have begun after entries that were read for another subscription.
    const isCached = (at: LogPosition): boolean =>
      endsAfter(this.#cache.pageAfter(positionOf(at.id, at.partition)), at);
    if (awaited.newAfter.some(isCached)) this.#wake(waiting, true);
    if (!this.#isReading) void this.#readWhileNeeded();
    if (!this.#isCounting) void this.#countWhileNeeded();
    return () => this.#waiting.delete(waiting);
  }

  #wake(waiting: Waiting, hasEntry: boolean): void {
    if (this.#waiting.delete(waiting)) waiting.wake(hasEntry);
  }

  async #readWhileNeeded(): Promise<void> {
    this.#isReading = true;
    for (let positions = this.#earliest(); positions.length > 0; positions = this.#earliest()) {
      try {
        const blockMs = this.#emptyReads++ < IDLE_AFTER_LOOKS ? LOOK_EVERY_MS : IDLE_READ_MS;
        const pages = await this.#cache.readWaiting(positions, ENTRIES_OF_A_LOG, blockMs);
        for (const waiting of this.#waiting) {
          if (waiting.newAfter.some((at) => pages.some((page) => endsAfter(page, at)))) this.#wake(waiting, true);
        }
        if (this.#shards.isCluster) await sleep(CLUSTER_PAUSE_MS);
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
    const earliest = new Map<number, LogPosition>();
    for (const { newAfter } of this.#waiting) {
      for (const at of newAfter) {
        const other = earliest.get(at.partition);
        if (other === undefined || isBefore(positionOf(at.id, 0), positionOf(other.id, 0)))
          earliest.set(at.partition, at);
      }
    }
    return [...earliest.values()];
  }

  async #countWhileNeeded(): Promise<void> {
    this.#isCounting = true;
    while (this.#waiting.size > 0) {
      await (this.#emptyCounts++ < IDLE_AFTER_LOOKS ? sleep(LOOK_EVERY_MS) : this.#pauseLonger());
      const all = [...this.#waiting].filter(({ logs }) => logs.length > 0);
      const atOnce = Math.ceil(MAX_KEYS_IN_SCRIPT / (all[0]?.logs.length ?? 1));
      for (let from = 0; from < all.length; from += atOnce) {
        // A failed count is repeated in a moment.
        await this.#count(all.slice(from, from + atOnce)).catch(() => {});
      }
    }
    this.#isCounting = false;
  }

  async #pauseLonger(): Promise<void> {
    const { signal } = (this.#pause = new AbortController());
    await sleep(msUntilDue(IDLE_COUNT_MS), undefined, { signal }).catch(() => {});
    this.#pause = null;
  }

  async #count(some: readonly Waiting[]): Promise<void> {
    const lines = some.map(({ name, logs, open }) => {
      const keys = logs.map(({ partition }) => keysOfSubscription(this.#shards.keyspace, partition, name));
      return keyLine([typeof open === 'string' ? open : 'leased', keys[0]?.state ?? '', ...keys.map((of) => of.open)]);
    });
    const found = (await this.#shard.commands.eval(DUE_SCRIPT, 0, lines.join('\n'))) as number[][];
    for (const [i, waiting] of some.entries()) {
      const [count = 0, replay = 0, allOpen = 0] = found[i] ?? [];
      if (allOpen > 0) this.#emptyCounts = 0;
      const { open, logs } = waiting;
      const hasWork = typeof open === 'string' ? count > 0 : count < open.leasedBelow;
      if (hasWork || replay !== logs[0]?.replay) this.#wake(waiting, false);
    }
  }
}
