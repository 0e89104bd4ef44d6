// Runs a script of this folder at the master of a partition, without waiting for replicas.
import { hash } from 'node:crypto';
import type { Redis } from 'ioredis';
import { ServiceFailure } from '../../items/errors.ts';
import { reasonOf } from '../connection/faults.ts';
import type { Shards } from '../data/shards.ts';

export class EvidenceScript {
  readonly #shards: Shards;
  readonly #source: string;
  readonly #sha1: string;

  constructor(shards: Shards, source: string) {
    this.#shards = shards;
    this.#source = source;
    this.#sha1 = hash('sha1', source);
  }

  /** Throws `ServiceFailure`, without the message of Redis, which can quote the arguments. */
  async run(partition: number, keys: readonly string[], args: readonly string[]): Promise<unknown> {
    let reply: unknown;
    try {
      reply = await this.#send(this.#shards.shardOf(partition).commands, [keys.length, ...keys, ...args]);
    } catch (error) {
      throw new ServiceFailure('store-unavailable', `evidence is not available: ${reasonOf(error as Error)}`);
    }
    if (reply === null) throw new ServiceFailure('store-unavailable', 'the Redis user may not use the keys sub:*');
    return reply;
  }

  async #send(redis: Redis, args: [number, ...string[]]): Promise<unknown> {
    try {
      return await redis.evalsha(this.#sha1, ...args);
    } catch (error) {
      if (reasonOf(error as Error) !== 'noscript') throw error;
      return redis.eval(this.#source, ...args);
    }
  }
}
