// Adds the freshness to items that were just leased, for a subscription with `outdated`. See compare.lua.
import type { Delivery, Subscription } from '../deliveries.ts';
import { queueOf } from '../selection.ts';
import { versionedOf } from '../versions.ts';
import { formatAttempt, parseAttempt } from './attempt.ts';
import type { DeliveryMasters } from './delivery-masters.ts';

/** Each costs the script up to 20 commands. */
const COMPARED_AT_ONCE = 100;

/** The deliveries of each pull, without those that are skipped or must wait. Throws `ServiceFailure`. */
export async function withFreshness(
  masters: DeliveryMasters,
  subscription: Subscription,
  pulls: readonly (readonly Delivery[])[],
  perSecond: number | undefined,
): Promise<readonly (readonly Delivery[])[]> {
  const { name, orderKey, outdated } = subscription;
  if (orderKey === undefined || outdated === undefined) return pulls;
  const all = pulls.flat();
  const deadlineMs = masters.deadlineMs();
  const compared = new Map<Delivery, Delivery>();
  for (let from = 0; from < all.length; from += COMPARED_AT_ONCE) {
    const some = all.slice(from, from + COMPARED_AT_ONCE).map((delivery) => {
      const { item, attempt } = delivery;
      const versioned = versionedOf(orderKey, outdated, item);
      return { delivery, asked: { ...parseAttempt(attempt), ...versioned, orderKey: queueOf(subscription, item) } };
    });
    const attempts = some.map(({ asked }) => asked);
    const call = { name, meta: masters.metaKey, skips: outdated.then === 'skip', perSecond, attempts };
    const replies = await masters.at(0, 'compare', call, deadlineMs);
    for (const [i, { delivery, asked }] of some.entries()) {
      const [freshness, outdatedBy] = replies[i] ?? [];
      if (freshness === undefined) continue;
      const attempt = formatAttempt({ ...asked, freshness });
      compared.set(delivery, { ...delivery, attempt, freshness, ...(outdatedBy && { outdatedBy }) });
    }
  }
  return pulls.map((deliveries) => deliveries.flatMap((delivery) => compared.get(delivery) ?? []));
}
