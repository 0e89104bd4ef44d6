// Proves that reads reach the current master. One that has been replaced still responds, but its replicas confirm no write.
import { readFileSync } from 'node:fs';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { retryDelayMs } from '../../../../model/retry.ts';
import { waitAtMost } from '../../../../lib/timeout.ts';
import { ConfirmedScript } from '../../../../redis/confirm/confirmed-script.ts';
import { peerOf } from '../../../../redis/connection/peers.ts';
import { feedMarkKey, partitionLockKey } from '../../../../redis/data/keys.ts';
import type { Shard, Shards } from '../../../../redis/data/shards.ts';

const SCRIPT = readFileSync(new URL('prove-master.lua', import.meta.url), 'utf8');
/** The metrics of confirmations are about saves. */
const UNOBSERVED = { acknowledged: () => {}, unconfirmed: () => {} };

/** On this socket of `pages`, these partitions have every item that was acknowledged before `startedMs` (monotonic). */
type Proof = { readonly startedMs: number; readonly socket: object; readonly partitions: ReadonlySet<number> };

/** Each master has one proof under way at most, which all reads share that began before it. */
export class MasterProofs {
  readonly #shards: Shards;
  readonly #script = new ConfirmedScript(SCRIPT, UNOBSERVED);
  readonly #last = new WeakMap<Shard, Proof>();
  readonly #running = new Map<Shard, Promise<void>>();

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  /** Whether reads of these partitions now find all that was acknowledged before `sinceMs`. */
  hold(partitions: readonly number[], sinceMs: number): boolean {
    return partitions.every((partition) => {
      const shard = this.#shardOf(partition);
      const proof = shard && this.#last.get(shard);
      if (!proof) return false;
      return proof.startedMs > sinceMs && proof.socket === shard.pages.stream && proof.partitions.has(partition);
    });
  }

  /** Waits until `hold` is true. Returns false at `deadlineMs`. */
  async obtain(partitions: readonly number[], sinceMs: number, deadlineMs: number): Promise<boolean> {
    for (let round = 0; !this.hold(partitions, sinceMs); round++) {
      // The first round may only have waited for an earlier proof.
      if (round > 1) await setTimeout(retryDelayMs());
      const leftMs = deadlineMs - performance.now();
      if (leftMs <= 0) return false;
      const open = partitions.filter((partition) => !this.hold([partition], sinceMs));
      const shards = new Set(open.flatMap((partition) => this.#shardOf(partition) ?? []));
      await waitAtMost(Promise.all([...shards].map((shard) => this.#join(shard))), leftMs);
    }
    return true;
  }

  #join(shard: Shard): Promise<void> {
    const running = this.#running.get(shard) ?? this.#prove(shard).finally(() => this.#running.delete(shard));
    this.#running.set(shard, running);
    return running;
  }

  /** On the connection of the feeds, because WAIT on that of the pages would delay items that are found. */
  async #prove(shard: Shard): Promise<void> {
    // So that the other reads of this turn of the event loop share it.
    await setImmediate();
    const { feeds, pages, nodeOf = peerOf } = shard;
    const { keyspace } = this.#shards;
    const startedMs = performance.now();
    const [socket, ofFeeds] = [pages.stream, feeds.redis.stream];
    const attempt = feeds.ackRule(feeds.redis);
    if (typeof attempt === 'string' || pages.status !== 'ready') return;
    const writes = attempt.commands.some(([name]) => name === 'WAIT');
    const partitions = this.#shards.partitionsOf(shard);
    const keys = partitions.flatMap((one) => [partitionLockKey(keyspace, one), feedMarkKey(keyspace, one)]);
    const result = await this.#script.run(feeds, { keys: [], args: [writes ? '1' : '', ...keys] });
    if (result.kind !== 'confirmed' || feeds.redis.stream !== ofFeeds || nodeOf(pages) !== nodeOf(feeds.redis)) return;
    const served = result.reply as number[];
    this.#last.set(shard, { startedMs, socket, partitions: new Set(partitions.filter((_, i) => served[i] === 1)) });
  }

  #shardOf(partition: number): Shard | null {
    try {
      return this.#shards.shardOf(partition);
    } catch {
      return null;
    }
  }
}
