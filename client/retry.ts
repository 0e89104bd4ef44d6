// When a request is sent again, and how long to wait before.
import { ProblemError, UnreachableError } from './errors.ts';

export type RetryOptions = {
  /** Give up after this time without success; a stream after this time without progress (60,000). */
  readonly deadlineMs: number;
  /** Timeout of one attempt (30,000). */
  readonly attemptTimeoutMs: number;
  /** The first pause is random, up to this; the limit doubles with each retry (100). */
  readonly baseMs: number;
  /** The longest pause, unless `Retry-After` asks for more (5,000). */
  readonly capMs: number;
};

/** A save during a failover takes up to 12 s. */
export const DEFAULT_RETRY: RetryOptions = { deadlineMs: 60_000, attemptTimeoutMs: 30_000, baseMs: 100, capMs: 5_000 };

/**
 * For how long versions of objects are sent again, whatever the deadline. A later retry could undo a newer version: the service
 * remembers such a request for an hour if its idempotency key is random, and otherwise for a day.
 */
export const MAX_VERSION_RETRY_MS = { randomKey: 45 * 60_000, givenKey: 23 * 3_600_000 } as const;

/** The same for a request with this body. */
export const maxRetryMs = (body: string, isKeyRandom: boolean): number =>
  body.includes('"versionOf"') ? MAX_VERSION_RETRY_MS[isKeyRandom ? 'randomKey' : 'givenKey'] : Infinity;

const RETRYABLE_STATUS: ReadonlySet<number> = new Set([408, 425, 429, 500, 502, 503, 504, 507]);

/**
 * Whether a retry could succeed. Retries are safe for every request of this client: saves have an Idempotency-Key, and
 * the others are idempotent.
 */
export function passesByItself(status: number, code: string): boolean {
  return RETRYABLE_STATUS.has(status) || code === 'save-in-progress';
}

/** Whether a request with this error can be retried. */
export function isRetryable(error: unknown): boolean {
  return (
    error instanceof UnreachableError || (error instanceof ProblemError && passesByItself(error.status, error.code))
  );
}

/**
 * The pause before attempt `attempt` (from 1), with full jitter, so that clients do not retry together. Never shorter
 * than Retry-After.
 */
export function pauseMs(attempt: number, error: unknown, { baseMs, capMs }: RetryOptions): number {
  const jitterMs = Math.random() * Math.min(capMs, baseMs * 2 ** Math.min(attempt - 1, 30));
  const askedMs = error instanceof ProblemError ? error.retryAfterMs : null;
  return (askedMs ?? 0) + jitterMs;
}

/** Waits. Rejects with the signal's reason if it is aborted. */
export async function pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
  signal?.throwIfAborted();
  await new Promise<void>((resolve, reject) => {
    const onAbort = (): void => {
      clearTimeout(timer);
      reject(signal?.reason as Error);
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    }, ms);
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}

/** Runs `attempt` until it succeeds, fails for good, or the deadline would pass. Then throws its last error. */
export async function withRetry<T>(
  options: RetryOptions | null,
  signal: AbortSignal | undefined,
  attempt: (timeoutMs: number) => Promise<T>,
): Promise<T> {
  const { deadlineMs, attemptTimeoutMs } = options ?? DEFAULT_RETRY;
  const endMs = performance.now() + deadlineMs;
  for (let n = 1; ; n++) {
    try {
      return await attempt(Math.max(1, Math.min(attemptTimeoutMs, endMs - performance.now())));
    } catch (error) {
      signal?.throwIfAborted();
      if (options === null || !isRetryable(error)) throw error;
      const waitMs = pauseMs(n, error, options);
      // Do not wait beyond the deadline.
      if (performance.now() + waitMs >= endMs) throw error;
      await pause(waitMs, signal);
    }
  }
}
