// Stops the service step by step, so that every accepted request gets its response.
import { setTimeout } from 'node:timers/promises';
import type { Logger } from '../lib/observability/logger.ts';
import { waitAtMost } from '../lib/timeout.ts';

/**
 * How long an instance still serves after it stopped being ready, so that load balancers notice. nginx does not need
 * it: it retries on the next instance.
 */
const DRAIN_MS = 2_000;
/** Reserved for the last step. The rest of the default grace time covers SAVE_DEADLINE_MS and the drain. */
const LAST_STEP_MS = 1_500;

export const drainMsOf = (graceMs: number): number => Math.min(DRAIN_MS, graceMs / 4);

type Step = readonly [name: string, work: () => Promise<unknown>];

/**
 * Gives load balancers time to notice the shutdown, and then runs the steps. Ends within `graceMs`. A step that fails
 * or takes too long is logged, and the next one follows.
 */
export async function shutDown(steps: readonly Step[], graceMs: number, logger: Logger): Promise<void> {
  const endMs = performance.now() + graceMs;
  logger.info({ graceMs }, 'draining');
  await setTimeout(drainMsOf(graceMs));
  for (const [i, [name, work]] of steps.entries()) {
    const reservedMs = i === steps.length - 1 ? 0 : Math.min(LAST_STEP_MS, graceMs / 8);
    const limitMs = endMs - reservedMs - performance.now();
    try {
      const isDone = await waitAtMost(
        work().then(() => true),
        limitMs,
      );
      if (isDone !== true) logger.error({ step: name }, 'shutdown step took too long');
    } catch (error) {
      logger.error({ step: name, err: error }, 'shutdown step failed');
    }
  }
  logger.info('stopped');
}
