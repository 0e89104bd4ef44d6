// See `NoticeStore` and notices.lua. The ledger and the turn are in the first partition.
import { readFileSync } from 'node:fs';
import { ServiceFailure } from '../../../model/errors.ts';
import { idOf, type ItemPosition } from '../../../model/log-id.ts';
import type { NoticeStore } from '../reporter.ts';
import { countsKey, keysOfSubscription, ownItemsKey, partitionLockKey } from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { PartitionScript } from '../../../redis/data/script.ts';
import { ContentLocks } from '../../items/redis/save/content-locks.ts';

const SOURCE = readFileSync(new URL('notices.lua', import.meta.url), 'utf8');

type Calls = {
  read: { args: { states: string[] }; reply: [] | [version: number, text: string] };
  write: { args: { states: string[]; version: number; text: string }; reply: 0 | 1 };
  exclude: { args: { own: string; counts: string; id: string; ms: string }; reply: 1 };
};

export class RedisNoticeStore implements NoticeStore {
  readonly #shards: Shards;
  readonly #script: PartitionScript;
  /** The metrics of locks are about those of contents. */
  readonly #locks = new ContentLocks({ lockAttempted: () => {} });
  /** The lock of another turn, and when it was first seen by the monotonic clock. */
  #held: { readonly value: string | null; readonly sinceMs: number } | null = null;

  constructor(shards: Shards) {
    this.#shards = shards;
    this.#script = new PartitionScript(shards, SOURCE, 'the list of notices');
  }

  /** The lock is left to expire. */
  async takeTurn(forMs: number): Promise<boolean> {
    const key = `${partitionLockKey(this.#shards.keyspace, 0)}:notices`;
    const result = (await this.#locks.acquire(this.#shards.shardOf(0).commands, [[key]], Math.ceil(forMs))).get(key);
    if (result?.outcome === 'busy') return this.#isOverdue(key, forMs);
    if (result?.outcome !== 'unavailable') return result?.outcome === 'acquired';
    const isFull = /\bOOM\b/.test(result.error.message);
    throw new ServiceFailure(isFull ? 'storage-full' : 'store-unavailable', `Redis is ${isFull ? 'full' : 'away'}`);
  }

  /** After the clock has gone back, a lock expires hours late. Nothing would be reported until then. */
  async #isOverdue(key: string, forMs: number): Promise<boolean> {
    const [value = null] = await this.#shards
      .shardOf(0)
      .commands.mget(key)
      .catch(() => []);
    if (this.#held?.value !== value) this.#held = { value, sinceMs: performance.now() };
    return value !== null && performance.now() - this.#held.sinceMs > forMs;
  }

  async read(names: readonly string[]): ReturnType<NoticeStore['read']> {
    const reply = await this.#run(0, 'read', { states: this.#statesOf(names) });
    return reply.length === 0 ? null : { version: reply[0], text: reply[1] };
  }

  async write(names: readonly string[], version: number, text: string): Promise<boolean> {
    return (await this.#run(0, 'write', { states: this.#statesOf(names), version, text: text.toWellFormed() })) === 1;
  }

  async exclude(position: ItemPosition): Promise<void> {
    const { keyspace } = this.#shards;
    const { partition, ms } = position;
    const keys = { own: ownItemsKey(keyspace, partition), counts: countsKey(keyspace, partition) };
    await this.#run(partition, 'exclude', { ...keys, id: idOf(position), ms: String(ms) });
  }

  #statesOf(names: readonly string[]): string[] {
    return names.map((name) => keysOfSubscription(this.#shards.keyspace, 0, name).state);
  }

  async #run<K extends keyof Calls>(partition: number, kind: K, args: Calls[K]['args']): Promise<Calls[K]['reply']> {
    const { keyspace } = this.#shards;
    const call = JSON.stringify({ kind, ...args });
    return (await this.#script.run(partition, [partitionLockKey(keyspace, partition)], [call])) as Calls[K]['reply'];
  }
}
