// Removes contents after CONTENT_RETENTION, in the background. Their duplicates are still recognised.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import { ServiceFailure } from '../../../model/errors.ts';
import { idBefore, NO_ID } from '../../../model/log-id.ts';
import { PollLoop } from '../../../lib/poll-loop.ts';
import { reasonOf } from '../../../redis/connection/faults.ts';
import { withIds } from '../../../redis/data/ids-in-lua.ts';
import { countsKey, expiredSourcesKey, itemsKey, partitionLockKey } from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import type { TrimmedKeys } from '../../archive/redis/trimmed-keys.ts';

const SCRIPT = withIds(readFileSync(new URL('expire-contents.lua', import.meta.url), 'utf8'));
/** While there is more to remove. Each step removes up to 200 contents of each partition. */
const BUSY_PAUSE_MS = 50;
const IDLE_PAUSE_MS = 30_000;
const TRIMMED_PER_STEP = 1_000;
/** The script rejects items that are not due by the clock of Redis, which it reads in whole seconds. */
const CLOCK_MARGIN_MS = 2_000;

/**
 * The wall-clock time without forward jumps, so that contents are not removed too soon. After a corrected clock or a suspended
 * machine, it lags until the process restarts.
 */
export const steadyNowMs = (): number => Math.floor(Math.min(Date.now(), performance.timeOrigin + performance.now()));

/** Every instance runs one. They need no coordination, because the script is idempotent. */
export class ContentExpiry {
  readonly #shards: Shards;
  readonly #retentionMs: number;
  readonly #failed: (error: Error) => void;
  readonly #trimmedKeys: TrimmedKeys;
  #runs: PollLoop | null = null;
  #isClosed = false;

  /** `failed` is called with errors that a retry will not fix. */
  constructor(
    shards: Shards,
    retentionMs: number,
    failed: (error: Error) => void = () => {},
    trimmedKeys: TrimmedKeys = async () => [],
  ) {
    this.#trimmedKeys = trimmedKeys;
    this.#shards = shards;
    this.#retentionMs = retentionMs;
    this.#failed = failed;
  }

  /** Runs until closed. While Redis is unreachable, contents stay a little longer. `afterwards` follows each whole round. */
  run(afterwards: () => Promise<void> = async () => {}): void {
    // Random, so that instances take turns.
    this.#runs = new PollLoop(async () => (await this.#runOnce(afterwards)) * (0.5 + Math.random()), IDLE_PAUSE_MS);
  }

  async #runOnce(afterwards: () => Promise<void>): Promise<number> {
    try {
      if (await this.expireSome()) return BUSY_PAUSE_MS;
    } catch (error) {
      if (reasonOf(error as Error) !== 'other') return BUSY_PAUSE_MS;
      this.#failed(error as Error);
    }
    if (!this.#isClosed)
      await afterwards().catch((error: Error) => {
        if (!(error instanceof ServiceFailure) && reasonOf(error) === 'other') this.#failed(error);
      });
    return IDLE_PAUSE_MS;
  }

  /** Removes some of the expired contents of each partition. Returns whether more may be left. Throws the errors of ioredis. */
  async expireSome(): Promise<boolean> {
    let isMoreLeft = false;
    let failure: Error | null = null;
    for (let partition = 0; partition < this.#shards.keyspace.partitions && !this.#isClosed; partition++) {
      const keys = [itemsKey, countsKey, partitionLockKey].map((key) => key(this.#shards.keyspace, partition));
      try {
        const { commands } = this.#shards.shardOf(partition);
        const trimmed = await this.#dueInArchive(commands, partition);
        const args = [
          this.#retentionMs,
          steadyNowMs(),
          ...trimmed,
          expiredSourcesKey(this.#shards.keyspace, partition),
        ];
        const reply = await commands.eval(SCRIPT, keys.length, ...keys, ...args);
        isMoreLeft ||= reply === 1;
      } catch (error) {
        // Other partitions may be on another master.
        failure ??= error as Error;
      }
    }
    if (failure !== null) throw failure;
    return isMoreLeft;
  }

  /** First id, last id and number of the next ones. While the archive is away, contents in Redis still expire. */
  async #dueInArchive(redis: Redis, partition: number): Promise<[string, string, number]> {
    const firstKeptMs = Math.max(0, steadyNowMs() - this.#retentionMs - CLOCK_MARGIN_MS);
    const due = { after: NO_ID, last: idBefore(`${firstKeptMs}-0`) };
    const keys = await this.#trimmedKeys(redis, partition, due, TRIMMED_PER_STEP).catch((error: Error) =>
      error instanceof ServiceFailure ? [] : Promise.reject(error),
    );
    return [keys[0]?.id ?? '', keys.at(-1)?.id ?? '', keys.length];
  }

  close(): void {
    this.#isClosed = true;
    this.#runs?.close();
  }
}
