// Compares the stored bytes of webhooks with those that were sent.
import { digestOfBody, webhookOf } from '../journal/webhooks.ts';
import type { Entry } from './copy.ts';
import type { FindingList } from './findings.ts';

type Place = { readonly name: string; readonly items: readonly Pick<Entry, 'id' | 'content' | 'body'>[] };

/** Finds webhooks whose stored bytes are not those that were sent. Returns how many bodies it has compared. */
export function checkBodies(places: readonly Place[], found: FindingList): number {
  const sent = new Map<string, string>();
  let compared = 0;
  for (const { name, items } of places) {
    for (const { id, content, body } of items) {
      if (body === undefined) continue;
      if (!sent.has(content)) sent.set(content, digestOfBody(webhookOf(content).body));
      compared++;
      if (body !== sent.get(content))
        found.add('altered', () => ({ what: `${name} has other bytes for ${id}`, content }));
    }
  }
  return compared;
}
