// Migrates the data before an instance becomes ready, and again whenever the data may have been replaced.
import pLimit from 'p-limit';
import { migrate } from '../migrations/migrate.ts';
import type { MigrationDeps } from '../migrations/step.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import { isRefusal, quoteOf } from '../redis/connection/faults.ts';
import type { RedisStore } from './store.ts';

const INTERVAL_MS = 1_000;

/** `run` throws unless the instance may serve the data. `problems` has what needs a person. */
export function openMigrations(
  { data, items }: Pick<RedisStore, 'data' | 'items'>,
  subscriptions: MigrationDeps['subscriptions'],
  { readiness, logger }: { readonly readiness: Pick<Readiness, 'hasStarted'>; readonly logger: Logger },
) {
  const deps: MigrationDeps = {
    shards: data.shards,
    items,
    subscriptions,
    notice: (text) => logger.info(text),
  };
  const oneAtATime = pLimit(1);
  let problems: readonly string[] = [];

  const run = (): Promise<void> =>
    oneAtATime(async () => {
      try {
        problems = await migrate(deps);
      } catch (error) {
        if (isRefusal(error as Error))
          problems = [
            `the data cannot be migrated, because Redis refuses it: "${quoteOf(error as Error)}". If you run Redis yourself, load the users.acl of this version`,
          ];
        throw error;
      }
    });

  const mayHaveChanged = data.followChanges();
  const polls = new PollLoop(async () => {
    if (readiness.hasStarted && (await mayHaveChanged())) await run().catch(() => {});
  }, INTERVAL_MS);
  return { run, problems: () => problems, stop: () => polls.close() };
}
