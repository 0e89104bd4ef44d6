// How often to retry after a failure of the store.
import { setTimeout } from 'node:timers/promises';

const MIN_DELAY_MS = 25;
const JITTER_MS = 75;

/** Random, so that instances do not retry at the same moment. `random` is uniform in [0, 1). */
export const retryDelayMs = (random = Math.random()): number => MIN_DELAY_MS + random * JITTER_MS;

/** Repeats `attempt` until it succeeds, fails for good, or fails after `deadlineMs` (monotonic). Throws the last error. */
export async function retryUntil<T>(
  deadlineMs: number,
  attempt: () => Promise<T>,
  isTemporary: (error: Error) => boolean,
): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() >= deadlineMs || !isTemporary(error as Error)) throw error;
    }
    await setTimeout(retryDelayMs());
  }
}
