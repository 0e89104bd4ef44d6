// A burst can fill Redis faster than the archiver empties it. New items then wait for memory instead of being rejected.
// This file tells whether an archiver frees memory, and how much there is. features/items/memory-wait-queue.ts decides who gets it.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Identity } from '../../../model/content.ts';
import type { Overtaking, FreeMemory, SaveCommand, SaveStore, SaveResult } from '../../../model/ports.ts';
import { readMemory } from '../../../redis/connection/node-info.ts';
import { countsKey, partitionOf } from '../../../redis/data/keys.ts';
import type { Shard, Shards } from '../../../redis/data/shards.ts';

/** An archiver that has made no progress for so long is down, or cannot trim. Then nobody waits for it. */
const MAX_SILENCE_MS = 10_000;
/** Between two looks at the memory of a master. */
const PAUSE_MS = 100;

export class MemoryWait implements SaveStore {
  readonly #saves: SaveStore;
  readonly #shards: Shards;
  readonly #watch: FreeMemoryWatch;

  constructor(saves: SaveStore, shards: Shards, watch = new FreeMemoryWatch(shards)) {
    this.#saves = saves;
    this.#shards = shards;
    this.#watch = watch;
  }

  shardOf(identity: Identity): string {
    return this.#saves.shardOf(identity);
  }

  async commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly SaveResult[]> {
    const results = await this.#saves.commit(commands, overtaking);
    const isRefused = (result: SaveResult, i: number): boolean => needsMemory(result, commands[i] as SaveCommand);
    const refused = commands[results.findIndex(isRefused)];
    if (refused === undefined) return results;
    const partition = partitionOf(this.#shards.keyspace, refused.identity);
    // Before the commit ends, so that no later save of these senders is sent meanwhile.
    const mayWait = await this.#watch.mayWait(partition);
    // After a wait, only a new commit may decide: the item can have been saved or erased meanwhile.
    const waiting: SaveResult = { kind: 'freeing_memory', nextFreeMemory: () => this.#watch.next(partition) };
    return results.map((result, i) => {
      if (!isRefused(result, i)) return result;
      return mayWait ? waiting : withoutWaiting(result);
    });
  }
}

/** Looks at the memory of the masters. All who wait for one master share each look. */
export class FreeMemoryWatch {
  /** How many looks have found an archiver at work. */
  waits = 0;
  readonly #shards: Shards;
  readonly #looks = new Map<Shard, Promise<FreeMemory>>();

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  /** Whether an archiver works at the master of this partition. Also true if Redis does not say, because it may be failing over. */
  async mayWait(partition: number): Promise<boolean> {
    try {
      return await this.#isFreeingMemory(this.#shards.shardOf(partition));
    } catch {
      return true;
    }
  }

  /** At the master of this partition, after a short pause. Never rejects. */
  async next(partition: number): Promise<FreeMemory> {
    try {
      const shard = this.#shards.shardOf(partition);
      const look = this.#looks.get(shard) ?? this.#look(shard).finally(() => this.#looks.delete(shard));
      this.#looks.set(shard, look);
      return await look;
    } catch {
      // Redis may be failing over, so let the save try again.
      await sleep(PAUSE_MS);
      return { freeBytes: Infinity };
    }
  }

  async #look(shard: Shard): Promise<FreeMemory> {
    await sleep(PAUSE_MS);
    const [isFreeingMemory, { usedBytes, limitBytes }] = await Promise.all([
      this.#isFreeingMemory(shard),
      readMemory(shard.commands),
    ]);
    if (!isFreeingMemory) return null;
    this.waits++;
    return { freeBytes: limitBytes === 0 ? Infinity : limitBytes - usedBytes };
  }

  /** By the clock of this master. */
  async #isFreeingMemory(shard: Shard): Promise<boolean> {
    const { keyspace } = this.#shards;
    const relievedAt = (partition: number) => shard.commands.hget(countsKey(keyspace, partition), 'relieved');
    const [[seconds], times] = await Promise.all([
      shard.commands.time(),
      Promise.all(this.#shards.partitionsOf(shard).map(relievedAt)),
    ]);
    return times.some((ms) => Math.abs(Number(seconds) * 1_000 - Number(ms)) < MAX_SILENCE_MS);
  }
}

/** A new item, or a duplicate whose requests all have a new idempotency key, which Redis must remember. */
const needsMemory = (result: SaveResult, { requesters }: SaveCommand): boolean =>
  result.kind === 'full' || (result.kind === 'duplicate' && result.unrecorded.length === requesters.length);

/** A duplicate still answers requests that have joined, unless its original would have to be read from the archive. */
const withoutWaiting = (result: SaveResult): SaveResult =>
  'item' in result && result.item !== null ? result : { kind: 'full' };
