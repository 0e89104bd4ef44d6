// Writes the warnings about subscriptions to the log, each once for each version of the file.
import type { Logger } from '../../lib/observability/logger.ts';
import { PollLoop } from '../../lib/poll-loop.ts';
import type { SubscriptionConfig } from './subscription-file.ts';
import type { SubscriptionWarnings } from './subscription-warnings.ts';

const INTERVAL_MS = 2_000;

/** Returns a function that stops it. */
export function logWarnings(
  subscriptionConfigs: () => ReadonlyMap<string, SubscriptionConfig>,
  warnings: Pick<SubscriptionWarnings, 'of'>,
  logger: Logger,
): () => void {
  const logged = new WeakMap<SubscriptionConfig, Set<string>>();
  const logNew = async (subscription: SubscriptionConfig): Promise<void> => {
    const known = logged.get(subscription) ?? new Set();
    logged.set(subscription, known);
    for (const warning of await warnings.of(subscription)) {
      // The number of items that were looked at makes no new warning.
      const kind = warning.replace(/(?:none of )?the newest (?:item has no|\d+ items has a)/, '');
      if (!known.has(kind)) logger.warn({ subscription: subscription.name }, warning);
      known.add(kind);
    }
  };
  const polls = new PollLoop(
    async () => void (await Promise.all([...subscriptionConfigs().values()].map(logNew))),
    INTERVAL_MS,
  );
  return () => polls.close();
}
