// Compares the stored bytes of webhooks with those that were sent.
import type { DeliveryJournal } from '../journal/delivery-journal.ts';
import { digestOfBody, webhookOf } from '../journal/webhooks.ts';
import type { Entry, NamedListing } from './copy.ts';
import type { FindingList } from './findings.ts';

/** Finds webhooks whose stored bytes are not those that were sent. Returns how many bodies it has compared. */
export function checkBodies(locations: readonly NamedListing[], found: FindingList): number {
  const sent = new Map<string, string>();
  let compared = 0;
  for (const { name, items } of locations) {
    for (const { id, content, body, isAltered } of items) {
      if (isAltered === true) found.add('altered', () => ({ what: `${name} has another content for ${id}`, content }));
      if (body === undefined) continue;
      if (!sent.has(content)) sent.set(content, digestOfBody(webhookOf(content).body));
      compared++;
      if (body !== sent.get(content))
        found.add('altered', () => ({ what: `${name} has other bytes for ${id}`, content }));
    }
  }
  return compared;
}

/** Finds deliveries with another content than is stored. */
export function checkDelivered({ seen }: DeliveryJournal, stored: readonly Entry[], found: FindingList): void {
  for (const [name, items] of seen) {
    for (const { id, content } of stored) {
      if (items.get(id)?.shown.some((one) => one.content !== content || one.isAltered === true))
        found.add('altered', () => ({ what: `${id} came with another content in ${name}`, content }));
    }
  }
}
