// How much memory the history may use now. Items come first.
import { parseInfo } from '../../../redis/connection/node-info.ts';
import type { Shard, Shards } from '../../../redis/data/shards.ts';

const MIB = 1_048_576;
/** Of `maxmemory`. */
const SHARE = 0.02;
const MAX_MASTER_BYTES = 64 * MIB;
/** Limits how long a script takes to remove notes. */
const MAX_PARTITION_BYTES = 4 * MIB;
const WITHOUT_LIMIT_BYTES = 32 * MIB;
/** Shares of `maxmemory` in use. */
const STOP_WRITING_ABOVE = 0.8;
const DELETE_ABOVE = 0.9;
const ASK_EVERY_MS = 2_000;
/** For rejected webhooks that are kept, beside the history. */
const REJECTED_SHARE = 0.05;
const MAX_REJECTED_BYTES = 64 * MIB;
/** With fewer sources, reserves stay free for those that are added later. */
const MIN_RESERVES = 4;

/** `bytes` is for the notes of one partition. */
export type Quota = { readonly bytes: number; readonly mayWrite: boolean };
type Memory = { readonly usedBytes: number; readonly limitBytes: number };

/** `limitBytes` is 0 without a limit. */
export function quotaFor({ usedBytes, limitBytes }: Memory, partitions: number): Quota {
  const usedShare = limitBytes === 0 ? 0 : usedBytes / limitBytes;
  const ofMaster = limitBytes === 0 ? WITHOUT_LIMIT_BYTES : Math.min(MAX_MASTER_BYTES, SHARE * limitBytes);
  const bytes = usedShare > DELETE_ABOVE ? 0 : Math.min(MAX_PARTITION_BYTES, ofMaster / partitions);
  return { bytes, mayWrite: usedShare <= STOP_WRITING_ABOVE };
}

/** Each source has a reserve, and can also use the shared bytes. */
export type RejectedQuota = { readonly allBytes: number; readonly reserveBytes: number; readonly sharedBytes: number };

export function rejectedQuotaFor(memory: Memory, sources: number): RejectedQuota {
  const wanted = Math.min(MAX_REJECTED_BYTES, REJECTED_SHARE * memory.limitBytes || Infinity);
  const allBytes = quotaFor(memory, 1).mayWrite ? Math.floor(wanted) : 0;
  const sharedBytes = Math.floor(allBytes / 2);
  return { allBytes, reserveBytes: Math.floor(sharedBytes / Math.max(MIN_RESERVES, sources)), sharedBytes };
}

export class Budget {
  readonly #shards: Shards;
  readonly #asked = new WeakMap<Shard, { readonly atMs: number; readonly memory: Promise<Memory> }>();

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  /** Throws the errors of ioredis. */
  async quotaIn(partition: number): Promise<Quota> {
    const { memory, partitions } = await this.masterOf(partition);
    return quotaFor(memory, partitions);
  }

  /** Throws the errors of ioredis. It also throws until the layout of the data is known, so nothing is written before. */
  async masterOf(partition: number): Promise<{ memory: Memory; partitions: number }> {
    const shard = this.#shards.shardOf(partition);
    const partitions = this.#shards.partitionsOf(shard).length || 1;
    let asked = this.#asked.get(shard);
    if (asked === undefined || performance.now() - asked.atMs > ASK_EVERY_MS) {
      asked = { atMs: performance.now(), memory: memoryOf(shard) };
      this.#asked.set(shard, asked);
      asked.memory.catch(() => this.#asked.delete(shard));
    }
    return { memory: await asked.memory, partitions };
  }
}

async function memoryOf({ commands }: Shard): Promise<Memory> {
  const info = parseInfo(await commands.info('memory'));
  const bytesOf = (name: string): number => Number(info.get(name) ?? 0);
  // Redis does not count the buffers of replicas against its limit either.
  return { usedBytes: bytesOf('used_memory') - bytesOf('mem_not_counted_for_evict'), limitBytes: bytesOf('maxmemory') };
}
