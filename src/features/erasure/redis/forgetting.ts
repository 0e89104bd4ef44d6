// Removes items from the index after FORGET_AFTER, in the background. A later duplicate is then saved as a new item.
import { readFileSync } from 'node:fs';
import { PollLoop } from '../../../lib/poll-loop.ts';
import { reasonOf } from '../../../redis/connection/faults.ts';
import { withObjects } from '../../../redis/data/ids-in-lua.ts';
import { expiredSourcesKey, partitionKeys, partitionLockKey } from '../../../redis/data/keys.ts';
import { allPartitions, type Shards } from '../../../redis/data/shards.ts';
import { steadyNowMs } from './content-expiry.ts';

const SCRIPT = withObjects(readFileSync(new URL('forget-items.lua', import.meta.url), 'utf8'));
const BUSY_PAUSE_MS = 50;
const IDLE_PAUSE_MS = 5_000;
const FAILED_PAUSE_MS = 30_000;

/** Every instance runs one. They need no coordination, because Redis keeps the progress. */
export class Forgetting {
  readonly #shards: Shards;
  readonly #periodMs: number;
  #runs: PollLoop | null = null;

  constructor(shards: Shards, periodMs: number) {
    this.#shards = shards;
    this.#periodMs = periodMs;
  }

  /** Runs until closed. `failed` is called with errors that a retry will not fix. */
  run(failed: (error: Error) => void): void {
    const runOnce = (): Promise<number> =>
      this.forgetSome().then(
        (isMoreLeft) => (isMoreLeft ? BUSY_PAUSE_MS : IDLE_PAUSE_MS),
        (error: Error) => {
          if (reasonOf(error) !== 'other') return IDLE_PAUSE_MS;
          failed(error);
          return FAILED_PAUSE_MS;
        },
      );
    this.#runs = new PollLoop(runOnce, IDLE_PAUSE_MS);
  }

  /** Does one step in each partition. Returns whether more is left. Throws the errors of ioredis. */
  async forgetSome(): Promise<boolean> {
    const { keyspace } = this.#shards;
    let isMoreLeft = false;
    let failure: Error | null = null;
    for (const partition of allPartitions(keyspace)) {
      if (this.#runs?.isClosed === true) break;
      const [items = '', counts = '', index = ''] = partitionKeys(keyspace, partition);
      const keys = [items, counts, partitionLockKey(keyspace, partition)];
      const args = [this.#periodMs, steadyNowMs(), index, keyspace.buckets, expiredSourcesKey(keyspace, partition)];
      try {
        const reply = await this.#shards.shardOf(partition).commands.eval(SCRIPT, keys.length, ...keys, ...args);
        isMoreLeft ||= reply === 1;
      } catch (error) {
        // Other partitions may be on another master.
        failure ??= error as Error;
      }
    }
    if (failure !== null && !isMoreLeft) throw failure;
    return isMoreLeft;
  }

  close(): void {
    this.#runs?.close();
  }
}
