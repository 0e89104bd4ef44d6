// Whether the events of a subscription expire before it has delivered them.
import { inSpace } from '../../model/space.ts';
import { longestDelayMs } from './delay.ts';
import type { SubscriptionState } from './deliveries.ts';
import type { SubscriptionConfig } from './subscription-file.ts';
import { takesSource } from './taken-spaces.ts';

/** Longer than a weekend. */
const WARNING_MS = 3 * 86_400_000;

/** When the oldest undelivered event expires, in ms since 1970. Null unless that is soon. */
export function nearExpiryMs(
  { oldestUnfinishedMs, oldestParkedMs = Infinity }: SubscriptionState,
  subscription: SubscriptionConfig,
  retentionMs: number | null,
): number | null {
  if (retentionMs === null) return null;
  const expiryMs = Math.min(oldestUnfinishedMs ?? Infinity, oldestParkedMs) + retentionMs;
  // An event that only waits for its delay is in no danger, unless the delay is too long.
  const spareMs = retentionMs - longestDelayMs(subscription);
  return expiryMs - Date.now() < Math.min(WARNING_MS, (spareMs > 0 ? spareMs : retentionMs) / 2) ? expiryMs : null;
}

type Forgetting = { readonly name: string; readonly space?: string | undefined; readonly forgetAfterMs: number | null };

/** One sentence for each retention period that ends before the subscription delivers or retries an event. */
export function expiryWarnings(
  subscription: SubscriptionConfig,
  sources: Iterable<Forgetting>,
  retentionMs: number | null,
): string[] {
  const isTaken = ({ space, name }: Forgetting): boolean => takesSource(subscription, inSpace(space, name));
  const periods = [
    { ms: retentionMs, cause: 'CONTENT_RETENTION or FORGET_AFTER' },
    ...[...sources]
      .filter(isTaken)
      .map(({ name, forgetAfterMs }) => ({ ms: forgetAfterMs, cause: `"forgetAfter" of the source ${name}` })),
  ];
  const delayMs = longestDelayMs(subscription);
  return periods.flatMap(({ ms, cause }) => {
    if (ms === null || delayMs + (subscription.retryAfterMs[0] ?? 0) < ms) return [];
    const [field, what] = delayMs >= ms ? ['delay', 'delivered'] : ['retryAfter', 'retried'];
    return `Events can expire before the "${field}" of ${subscription.name} is over, and are then never ${what}. Shorten it, or raise ${cause}.`;
  });
}
