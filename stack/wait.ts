// Waits for conditions.
import { setTimeout as sleep } from 'node:timers/promises';

/** For what hangs, and not for what is slow: on a machine with 40 processes for each core, a Redis deployment took over a minute to start. */
export const LONGEST_MS = 180_000;

export type WaitOptions = {
  readonly timeoutMs?: number | undefined;
  /** Completes "… within 10 s": what was waited for, or why it matters. */
  readonly what: string;
  readonly everyMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
};

/** Calls `condition` until it returns a value other than false, null or undefined. Errors count as "not yet". */
export async function waitFor<T>(
  condition: () => T | Promise<T>,
  { timeoutMs = LONGEST_MS, what, everyMs = 50, signal }: WaitOptions,
): Promise<Exclude<T, false | null | undefined>> {
  const deadline = performance.now() + timeoutMs;
  let last: unknown;
  for (;;) {
    signal?.throwIfAborted();
    try {
      const value = await condition();
      if (value !== false && value !== null && value !== undefined) {
        return value as Exclude<T, false | null | undefined>;
      }
    } catch (error) {
      if (error instanceof Hopeless) throw error;
      last = error;
    }
    if (performance.now() > deadline) {
      throw new Error(`${what} within ${timeoutMs / 1000} s`, last === undefined ? {} : { cause: last });
    }
    await sleep(everyMs, undefined, signal === undefined ? {} : { signal });
  }
}

/** Thrown by a condition that cannot come true any more. */
export class Hopeless extends Error {}
