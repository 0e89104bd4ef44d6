// Delivers the items of a span of time again, and leaves the position of the subscription where it is.
import { MAX_WAITING } from '../../../features/delivery/deliveries.ts';
import type { Replayed } from '../../../features/delivery/item-delivery.ts';
import type { SubscriptionConfig } from '../../../features/delivery/subscription-file.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { countMatches } from '../../../features/delivery/count-matches.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

/** Of one request. A longer span takes several. */
export const MAX_REPLAYED = 10_000;

type Deps = Pick<SubscriptionRouteDeps & SubscriptionDeps, 'store' | 'deliveries' | 'partitions'>;

/** Returns how many items come, and where the next request continues. Throws a problem, and `ServiceFailure`. */
export async function replaySpan(
  subscription: SubscriptionConfig,
  { sinceMs, endMs }: { readonly sinceMs: number; readonly endMs: number },
  { store, deliveries, partitions }: Deps,
  isWanted: () => boolean,
): ReturnType<typeof countMatches> {
  // Each one takes memory until it is done, and half of the slots stay free for new items.
  const { waiting = 0 } = (await deliveries.state(subscription.name)) ?? {};
  if (waiting >= (MAX_WAITING * partitions()) / 2) {
    const since = new Date(sinceMs).toISOString();
    throw new ProblemError(
      'overloaded',
      `${waiting} items of this subscription are waiting already; let it deliver them, and then replay from ${since}`,
    );
  }
  const items: Replayed[] = [];
  const options = { endMs, most: MAX_REPLAYED, onMatch: (item: Replayed) => void items.push(item) };
  const counted = await countMatches(subscription, sinceMs, store, partitions(), isWanted, options);
  // A client that has left would not learn how far this came.
  if (isWanted()) await deliveries.replay(subscription, items);
  return counted;
}
