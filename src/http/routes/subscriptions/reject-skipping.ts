// A replay is meant to deliver more, but it also moves the position of a subscription forward.
import { ProblemError } from '../../server/response/problems.ts';
import { countMatches } from '../../../features/delivery/count-matches.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

type Deps = Pick<
  SubscriptionRouteDeps & SubscriptionDeps,
  'store' | 'deliveries' | 'subscriptionConfigs' | 'partitions'
>;

/** Throws a problem if a seek to this time could skip an item that the subscription wants, and `ServiceFailure`. */
export async function rejectSkipping(name: string, endMs: number, deps: Deps, isWanted: () => boolean): Promise<void> {
  const { unread = 0, behindOrderKey = 0, oldestUnfinishedMs = null } = (await deps.deliveries.state(name)) ?? {};
  if (unread + behindOrderKey === 0 || oldestUnfinishedMs === null || oldestUnfinishedMs >= endMs) return;
  // The state also counts items that the filter leaves out, and those of other spaces.
  const subscription = deps.subscriptionConfigs().get(name);
  const options = { endMs, most: 1 };
  const found =
    subscription &&
    (await countMatches(subscription, oldestUnfinishedMs, deps.store, deps.partitions(), isWanted, options));
  if (found?.matching === 0 && found.untilMs === null && isWanted()) return;
  throw new ProblemError(
    'subscription-in-use',
    'undelivered items from before this time could be skipped; give the replay an end with until (--until), or skip them with acceptLoss (--accept-loss)',
  );
}
