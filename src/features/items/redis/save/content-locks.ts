// Takes a Redlock lock for each content. The only file that uses this library.
import type { Redis } from 'ioredis';
import Redlock, { ExecutionError, type Lock, ResourceLockedError } from 'redlock';
import { holdWrites, sendHeld } from '../../../../redis/connection/connect.ts';

export const LOCK_OUTCOMES = ['acquired', 'busy', 'unavailable'] as const;

export type LockObserver = {
  /** One call of Redlock is over. */
  lockAttempted(outcome: (typeof LOCK_OUTCOMES)[number], durationSeconds: number): void;
  /** A lock had expired, or a failover had taken it, when its commit ran. */
  lockLost(): void;
};

/** `busy`: somebody else holds the lock. `unavailable`: Redis did not answer, or rejected the request. */
export type LockResult =
  | { readonly outcome: 'acquired'; readonly lock: Lock }
  | { readonly outcome: 'busy' }
  | { readonly outcome: 'unavailable'; readonly error: Error };

/** The result for each key. */
export type Locks = ReadonlyMap<string, LockResult>;

export class ContentLocks {
  readonly #observer: Pick<LockObserver, 'lockAttempted'>;
  readonly #redlocks = new WeakMap<Redis, Redlock>();

  constructor(observer: Pick<LockObserver, 'lockAttempted'>) {
    this.#observer = observer;
  }

  /** Takes each of these locks that is free, and waits for none. The keys of a group are asked for in one call. Never rejects. */
  async acquire(redis: Redis, groups: readonly string[][], ttlMs: number): Promise<Locks> {
    const locks = new Map<string, LockResult>();
    const acquireGroup = async (keys: string[]): Promise<void> => {
      const result = await this.#acquireAllOrNone(redis, keys, ttlMs);
      // One held lock must not delay the other contents of its group.
      if (result.outcome === 'busy' && keys.length > 1) await Promise.all(keys.map((key) => acquireGroup([key])));
      else for (const key of keys) locks.set(key, result);
    };
    const acquiring = Promise.all(groups.map(acquireGroup));
    // At once, so that Redis works while the caller does.
    sendHeld(redis);
    await acquiring;
    return locks;
  }

  /** Releases the locks in the background. One that cannot be released expires. */
  release(redis: Redis, locks: Locks): void {
    holdWrites(redis);
    for (const result of new Set(locks.values())) {
      if (result.outcome === 'acquired') result.lock.release().catch(() => {});
    }
  }

  async #acquireAllOrNone(redis: Redis, keys: string[], ttlMs: number): Promise<LockResult> {
    const startedMs = performance.now();
    let result: LockResult;
    try {
      holdWrites(redis);
      result = { outcome: 'acquired', lock: await this.#redlockOf(redis).acquire(keys, ttlMs) };
    } catch (error) {
      const cause = await causeOf(error as Error);
      result = cause instanceof ResourceLockedError ? { outcome: 'busy' } : { outcome: 'unavailable', error: cause };
    }
    this.#observer.lockAttempted(result.outcome, (performance.now() - startedMs) / 1_000);
    return result;
  }

  #redlockOf(redis: Redis): Redlock {
    let redlock = this.#redlocks.get(redis);
    if (redlock === undefined) {
      // The save queue retries, because a retry here would hold up the other contents of the commit.
      redlock = new Redlock([redis], { retryCount: 0 });
      this.#redlocks.set(redis, redlock);
    }
    return redlock;
  }
}

/** Redlock reports "no quorum" for held locks and for unreachable nodes. The vote of the node shows the difference. */
async function causeOf(error: Error): Promise<Error> {
  const stats = error instanceof ExecutionError ? await error.attempts.at(-1) : undefined;
  const [cause = error] = stats?.votesAgainst.values() ?? [];
  return cause;
}
