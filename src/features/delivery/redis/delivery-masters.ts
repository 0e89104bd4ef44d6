// Runs calls of the delivery script at the master that has a partition, or at all of them.
import { setTimeout as sleep } from 'node:timers/promises';
import { ServiceFailure } from '../../../model/errors.ts';
import { retryDelayMs } from '../../../model/retry.ts';
import { BUDGET_BYTES, ByteBudget } from '../byte-budget.ts';
import { reasonOf } from '../../../redis/connection/faults.ts';
import type { AckObserver } from '../../../redis/confirm/confirmed-script.ts';
import { metaKey } from '../../../redis/data/keys.ts';
import type { LogReader } from '../../../redis/data/log-reader.ts';
import { allPartitions, type Shard, type Shards } from '../../../redis/data/shards.ts';
import type { CallKind, DeliveryCalls, News } from './delivery-calls.ts';
import { DeliveryQueue, TryAgain } from './delivery-queue.ts';
import { DeliveryScript } from './delivery-script.ts';
import { LogCache } from './log-cache.ts';
import { WorkWatch } from './work-watch.ts';

type Deps = {
  readonly shards: Shards;
  readonly observer: AckObserver;
  /** How long to repeat a call while it cannot be confirmed. */
  readonly deadlineMs: number;
  readonly log: LogReader;
  readonly maxWaiting: number;
  readonly onNews: (subscription: string, news: News) => void;
};

/** What all subscriptions of this instance share at one master. */
export type Master = {
  readonly shard: Shard;
  readonly queue: DeliveryQueue;
  readonly cache: LogCache;
  readonly watch: WorkWatch;
};
type Reply<K extends CallKind> = DeliveryCalls[K]['reply'];

export class DeliveryMasters {
  /** For the large entries of all masters. */
  readonly reads = new ByteBudget(BUDGET_BYTES.reads);
  readonly #deps: Deps;
  readonly #script: DeliveryScript;
  readonly #masters = new Map<Shard, Master>();

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#script = new DeliveryScript(deps.shards, deps.observer, deps.maxWaiting);
  }

  deadlineMs(): number {
    return performance.now() + this.#deps.deadlineMs;
  }

  /** That of partition 0. */
  get metaKey(): string {
    return metaKey(this.#deps.shards.keyspace, 0);
  }

  get partitions(): readonly number[] {
    return allPartitions(this.#deps.shards.keyspace);
  }

  get all(): readonly Master[] {
    return this.#deps.shards.all.map((shard) => this.#masterAt(shard));
  }

  /** Throws while no master is known for the partition. */
  of(partition: number): Master {
    return this.#masterAt(this.#deps.shards.shardOf(partition));
  }

  /** Runs a call at each master. */
  ofAll<K extends 'pause' | 'sweep'>(kind: K, args: DeliveryCalls[K]['args']): Promise<Reply<K>[]> {
    return Promise.all(this.all.map(async ({ queue }) => (await queue.run(kind, args, this.deadlineMs())).reply));
  }

  /** Runs a call at the master with this partition, which can move meanwhile. `isHere`: whether the reply says that it did not. */
  async at<K extends CallKind>(
    partition: number,
    kind: K,
    args: DeliveryCalls[K]['args'],
    deadlineMs = this.deadlineMs(),
    isHere: (reply: Reply<K>) => boolean = () => true,
    mayWait = false,
  ): Promise<Reply<K>> {
    for (;;) {
      try {
        const { reply } = await this.of(partition).queue.run(kind, args, deadlineMs, mayWait ? 'later' : 'soon');
        if (isHere(reply)) return reply;
      } catch (error) {
        if (!(error instanceof TryAgain) && reasonOf(error as Error) !== 'cluster_down') throw error;
      }
      if (performance.now() >= deadlineMs)
        throw new ServiceFailure('store-unavailable', 'the partition or subscription is not available yet');
      await sleep(retryDelayMs());
    }
  }

  /** Runs a call at all masters until each partition has it. */
  async everywhere<K extends 'create' | 'seek' | 'remove' | 'halt' | 'resume'>(
    kind: K,
    args: DeliveryCalls[K]['args'],
  ): Promise<void> {
    const deadlineMs = this.deadlineMs();
    const left = new Set(this.partitions);
    for (const partition of left) {
      const isHere = (reply: Reply<K>): boolean => {
        for (const done of reply as readonly number[]) left.delete(done);
        return !left.has(partition);
      };
      await this.at(partition, kind, args, deadlineMs, isHere);
    }
  }

  close(): void {
    for (const { queue, cache } of this.#masters.values()) {
      queue.close();
      cache.clear();
    }
  }

  #masterAt(shard: Shard): Master {
    const known = this.#masters.get(shard);
    if (known !== undefined) return known;
    const { shards, log, onNews } = this.#deps;
    const cache = new LogCache(shard, log);
    const queue = new DeliveryQueue(shard, this.#script, onNews);
    const master = { shard, queue, cache, watch: new WorkWatch(shards, shard, cache) };
    this.#masters.set(shard, master);
    return master;
  }
}
