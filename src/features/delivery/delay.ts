// What follows from the `delay` of a subscription.
import type { Subscription } from './deliveries.ts';
import type { ItemDelivery } from './item-delivery.ts';

type Delayed = Pick<Subscription, 'delayMs' | 'outdated'>;

/** Whether it delivers only the last of a burst. With `skip`, its consumer needs only the newest version anyway. */
export const gathersBursts = ({ delayMs, outdated }: Delayed): boolean =>
  delayMs !== undefined && outdated?.then === 'skip';

/** How long an item can wait by design. The first of a burst also waits until the last one is due. */
export const longestDelayMs = (subscription: Delayed): number =>
  (subscription.delayMs ?? 0) * (gathersBursts(subscription) ? 2 : 1);

/** The `dueMs` of an item, or the end of its delay while it is delayed. Times are in ms since 1970. */
export function dueMsWithDelay(
  { state, dueMs }: Pick<ItemDelivery, 'state' | 'dueMs'>,
  { delayMs }: Pick<Delayed, 'delayMs'> = {},
  savedMs: number,
): number | null {
  const isDelayed = state === 'unread' && delayMs !== undefined && savedMs + delayMs > Date.now();
  return isDelayed ? savedMs + delayMs : dueMs;
}
