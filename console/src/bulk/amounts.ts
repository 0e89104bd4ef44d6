// Counts in words. An event has a delivery for each subscription, so the two can differ.
import { counted, number } from '../format.ts';

/** `total` are the deliveries of so many `events`. */
export type Amount = { readonly total: number; readonly events: number };

/** For `count` of the total. */
export function amountText({ total, events }: Amount, count = total): string {
  if (total === events) return counted(count, 'event');
  const deliveries = `${number(count)} ${count === 1 ? 'delivery' : 'deliveries'}`;
  return count === total ? `${deliveries} of ${counted(events, 'event')}` : deliveries;
}
