// Finds the masters and their replicas. Regularly polls those who elect a new master: Sentinels, or the masters of a cluster.
import type { ShardReport } from './shard-report.ts';
import { PollLoop } from '../../lib/poll-loop.ts';
import type { ConnectionObserver } from '../connection/connect.ts';
import { nodeIn, type StoreAccess } from '../connection/connection-options.ts';
import { slotOf } from './cluster-nodes.ts';
import { ClusterElectors } from './cluster-electors.ts';
import { IdleTracker } from './idle.ts';
import { connectionsOf, SentinelElectors } from './sentinel-electors.ts';
import { POLL_INTERVAL_MS } from './times.ts';
import {
  type Election,
  ONLY_SHARD,
  type Poll,
  type ShortReplies,
  type ViewOptions,
  type Electors,
  WatchedShard,
} from './watched-shard.ts';

type WatchOptions = ViewOptions & {
  /** How many partitions to find. 0 for the keeper, which needs the nodes only. Read before each poll. */
  readonly partitions: number;
  readonly onPoll?: (shard: WatchedShard, poll: Poll) => void;
  readonly onMasterChange?: (shard: WatchedShard, master: string) => void;
  readonly onShardRemoved?: (shard: WatchedShard) => void;
  /** See `SentinelElectors`. */
  readonly setsPace?: boolean;
};

/** Watches until closed. A shard is the same object through all failovers. */
export class MasterWatch {
  readonly #access: StoreAccess;
  readonly #options: WatchOptions;
  readonly #shards = new Map<string, WatchedShard>();
  readonly #lastMasters = new WeakMap<WatchedShard, string>();
  /** The name of the shard of each partition. */
  readonly #owners: (string | null)[] = [];
  readonly #idle: IdleTracker;
  #unowned: readonly number[] = [];
  /** Null with a URL, see `UrlWatch`. */
  readonly #electors: Electors | null;
  readonly #polls: PollLoop | null;

  constructor(access: StoreAccess, options: WatchOptions, electorsWith: (pollNow: () => void) => Electors | null) {
    this.#access = access;
    this.#options = options;
    this.#idle = new IdleTracker(options);
    if (access.target.kind !== 'cluster') this.#updateShards(new Set([ONLY_SHARD]));
    const electors = electorsWith(() => {
      this.#idle.end();
      void this.#polls?.now();
    });
    this.#electors = electors;
    this.#polls = electors && new PollLoop((askedAtMs) => this.#poll(electors, askedAtMs), POLL_INTERVAL_MS);
  }

  /** All shards, including those without a master at the moment. */
  get shards(): readonly WatchedShard[] {
    return [...this.#shards.values()];
  }

  /** The shard that a majority named last; null until then. */
  shardOf(partition: number): WatchedShard | null {
    return this.#shards.get(this.#owners[partition] ?? ONLY_SHARD) ?? null;
  }

  /** Partitions without an owner that most masters agree on. */
  get unowned(): readonly number[] {
    return this.#unowned;
  }

  /** For the status page. Null for a single node. */
  reportOf(shard: WatchedShard): ShardReport | null {
    return this.#electors && shard.report(this.#electors.kind);
  }

  close(): void {
    this.#polls?.close();
    this.#electors?.close();
  }

  async #poll(electors: Electors, askedAtMs: number): Promise<number | void> {
    const { next } = this.#idle;
    if (next !== 'all' && electors.askShortly)
      return this.#renew(await electors.askShortly(next !== 'master'), askedAtMs);
    const { shards, ownerOf, ...replies } = await electors.ask(askedAtMs, this.#idle.isIdle);
    // It may have opened connections meanwhile.
    if (this.#polls?.isClosed) return electors.close();
    this.#updateShards(new Set(shards.keys()));
    this.#assignPartitions(ownerOf);
    const updates = [...shards].map(async ([name, answers]) => {
      const shard = this.#shards.get(name) as WatchedShard;
      const poll = await shard.update({ ...replies, askedAtMs, answers });
      if (this.#polls?.isClosed) return;
      this.#idle.update(poll);
      this.#noteMaster(shard);
      this.#options.onPoll?.(shard, poll);
    });
    await Promise.all(updates);
    return this.#idle.intervalMs;
  }

  #noteMaster(shard: WatchedShard): void {
    const { master } = shard;
    if (master === null) return;
    if ((this.#lastMasters.get(shard) ?? master) !== master) this.#options.onMasterChange?.(shard, master);
    this.#lastMasters.set(shard, master);
  }

  /** Returns the time until the next poll. Unless the deployment is still idle, a full one follows at once. */
  #renew(replies: ShortReplies, askedAtMs: number): number {
    const shard = this.#shards.get(ONLY_SHARD) as WatchedShard;
    const poll = shard.renew(replies, askedAtMs, (renewed) => {
      this.#idle.update(renewed);
      return this.#idle.isIdle;
    });
    if (poll === null || this.#polls?.isClosed) {
      this.#idle.end();
      return 0;
    }
    this.#options.onPoll?.(shard, poll);
    return this.#idle.intervalMs;
  }

  #updateShards(names: ReadonlySet<string>): void {
    const accessTo = (master: () => string | null): StoreAccess =>
      this.#access.target.kind === 'standalone' ? this.#access : nodeIn(this.#access, master);
    for (const name of names)
      if (!this.#shards.has(name)) this.#shards.set(name, new WatchedShard(name, accessTo, this.#options));
    for (const [name, shard] of this.#shards) {
      if (names.has(name)) continue;
      this.#shards.delete(name);
      this.#options.onShardRemoved?.(shard);
    }
  }

  #assignPartitions(ownerOf: Election['ownerOf']): void {
    const owners = Array.from({ length: this.#options.partitions }, (_, partition) => ownerOf(slotOf(partition)));
    this.#unowned = [...owners.keys()].filter((partition) => owners[partition] === null);
    for (const [partition, owner] of owners.entries()) {
      this.#owners[partition] = owner ?? this.#owners[partition] ?? null;
    }
  }
}

export function watchMasters(access: StoreAccess, observer: ConnectionObserver, options: WatchOptions): MasterWatch {
  return new MasterWatch(access, options, (pollNow) => {
    const { target } = access;
    if (target.kind === 'cluster') return new ClusterElectors(target, access, observer, pollNow);
    if (target.kind !== 'sentinel') return null;
    return new SentinelElectors(target, connectionsOf(access, observer), pollNow, options.setsPace);
  });
}
