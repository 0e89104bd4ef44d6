// The job of forgetAfter on a real store, with clocks that the test moves. Its saves are ten days old at first.
import type { RetentionStore } from '../../src/features/erasure/retention/ports.ts';
import { Retention, type RetentionDeps } from '../../src/features/erasure/retention/retention.ts';
import { DAY_MS, type Rule } from '../../src/features/erasure/retention/schedule.ts';
import { formatItemId } from '../../src/model/log-id.ts';
import type { Subscription } from '../../src/features/delivery/deliveries.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from './ending.ts';
import type { TestStore } from './open-store.ts';

export const WEEK_MS = 7 * DAY_MS;
/** Less than the gap after which the day of waiting begins again. */
const STEP_MS = 1_800_000;

/** A `RetentionStore` whose methods can be replaced one by one. */
const methodsOf = (store: RetentionStore): RetentionStore => ({
  partitions: () => store.partitions(),
  read: (...args) => store.read(...args),
  replace: (...args) => store.replace(...args),
  page: (...args) => store.page(...args),
  erase: (...args) => store.erase(...args),
  complete: (...args) => store.complete(...args),
});

export function retentionOn({ retention, deliveries }: TestStore, clock = { aheadMs: 10 * DAY_MS }) {
  const state = {
    rules: [{ source: 'health', periodMs: WEEK_MS }] as Rule[],
    subscriptions: [] as Subscription[],
    erased: [] as string[],
    failures: [] as string[],
  };
  const store: RetentionStore = {
    ...methodsOf(retention),
    async read(name, partition) {
      const { text, nowMs, sweptMs } = await retention.read(name, partition);
      return { text, nowMs: nowMs + clock.aheadMs, sweptMs: sweptMs && sweptMs + clock.aheadMs };
    },
  };
  function instance(more: Partial<RetentionDeps> = {}): Retention {
    const job = new Retention({
      store,
      deliveries,
      rules: async () => state.rules,
      subscriptions: () => state.subscriptions,
      erased: (position) => void state.erased.push(formatItemId(position)),
      announced: () => {},
      failed: ({ message }) => void state.failures.push(message),
      dateMs: () => Date.now() + clock.aheadMs,
      ...more,
      // A busy machine must not make batches smaller.
      limits: { batchMs: Infinity, ...more.limits },
    });
    atEnd(() => job.stop());
    return job;
  }
  /** A round of each job now, and after each half hour. */
  async function pass(hours: number, ...jobs: Retention[]): Promise<void> {
    for (let step = 0; step <= 2 * hours; step++) {
      if (step > 0) clock.aheadMs += STEP_MS;
      for (const job of jobs) await job.round();
    }
  }
  /** Until the first erasure is due, but has not begun. */
  async function waitADay(job: Retention): Promise<void> {
    await pass(23.5, job);
    clock.aheadMs += STEP_MS;
  }
  /** Repeats rounds until no source waits for its first erasure. */
  const finish = (job: Retention): Promise<unknown> =>
    waitFor(
      async () => {
        await job.round();
        if (state.rules.every(({ source }) => job.planOf(source)?.announced === undefined)) return true;
        clock.aheadMs += STEP_MS;
        return false;
      },
      { what: 'the erasure did not end' },
    );
  return { state, clock, store, instance, pass, waitADay, finish };
}
