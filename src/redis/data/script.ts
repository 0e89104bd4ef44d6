// Runs a script at the master of a partition, without waiting for replicas.
import { hash } from 'node:crypto';
import { ServiceFailure } from '../../model/errors.ts';
import { holdWrites } from '../connection/connect.ts';
import { reasonOf } from '../connection/faults.ts';
import type { Shard, Shards } from './shards.ts';

type Send = (shard: Shard) => Promise<unknown>;

export class PartitionScript {
  readonly #shards: Shards;
  readonly #source: string;
  readonly #sha1: string;
  readonly #subject: string;

  /** `subject` is what a failure calls not available. */
  constructor(shards: Shards, source: string, subject: string) {
    this.#subject = subject;
    this.#shards = shards;
    this.#source = source;
    this.#sha1 = hash('sha1', source);
  }

  /** Throws `ServiceFailure`, without the message of Redis, which can quote the arguments. */
  run(partition: number, keys: readonly string[], args: readonly string[]): Promise<unknown> {
    return this.#run(
      partition,
      ({ commands }) => {
        // The scripts of several partitions leave in one write.
        holdWrites(commands);
        return commands.evalsha(this.#sha1, keys.length, ...keys, ...args);
      },
      ({ commands }) => commands.eval(this.#source, keys.length, ...keys, ...args),
    );
  }

  /** Like `run`, with binary replies. Large arguments and replies must not delay short commands. */
  runWithBytes(partition: number, keys: readonly string[], args: readonly (string | Buffer)[]): Promise<unknown> {
    return this.#run(
      partition,
      ({ pages }) => pages.callBuffer('evalsha', this.#sha1, keys.length, ...keys, ...args),
      ({ pages }) => pages.callBuffer('eval', this.#source, keys.length, ...keys, ...args),
    );
  }

  async #run(partition: number, bySha1: Send, bySource: Send): Promise<unknown> {
    try {
      const shard = this.#shards.shardOf(partition);
      return await bySha1(shard).catch((error: Error) => {
        if (reasonOf(error) !== 'noscript') throw error;
        return bySource(shard);
      });
    } catch (error) {
      throw new ServiceFailure('store-unavailable', `${this.#subject} is not available: ${reasonOf(error as Error)}`);
    }
  }
}
