// Keeps the states of rows true that no live list loads again.
import type { EventSummary } from '../../../client/index.ts';
import { useSession } from '../session.ts';
import { LIVE_MS, useData } from '../use-data.ts';

/** Their ids are in the URL of the request. */
const IDS_PER_REQUEST = 100;

/** Finished events change rarely, and may have to be read from the archive. */
export const isUnfinished = ({ deliveries }: EventSummary): boolean =>
  deliveries.some(({ state }) => state !== 'finished');

/** Returns a function that gives each of the `watched` events its present deliveries. Notices are found only with their `subscription`. */
export function useCurrent(watched: readonly EventSummary[], subscription: string | undefined) {
  const { client } = useSession();
  const all = watched.map(({ id }) => id);
  async function load(signal: AbortSignal): Promise<Map<string, EventSummary['deliveries']>> {
    const found = new Map<string, EventSummary['deliveries']>();
    for (let from = 0; from < all.length; from += IDS_PER_REQUEST) {
      const ids = all.slice(from, from + IDS_PER_REQUEST);
      const { events } = await client.events({ ids, subscription, limit: IDS_PER_REQUEST, signal });
      for (const { id, deliveries } of events) found.set(id, deliveries);
    }
    return found;
  }
  const { value } = useData('deliveries', load, LIVE_MS, all.join());
  return <Event extends EventSummary>(event: Event): Event => ({
    ...event,
    deliveries: value?.get(event.id) ?? event.deliveries,
  });
}
