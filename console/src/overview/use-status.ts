// The status of the whole service, for keys that may see it.
import type { Snapshot } from '../../../src/features/status/report.ts';
import { useSession } from '../session.ts';
import { type Data, LIVE_MS, useData } from '../use-data.ts';

export const ONLY_FOR_OPERATORS =
  'Rates, Redis and instances are shown to API keys that manage all subscriptions and have no space.';

/** Its value is null for other keys. */
export function useStatus(everyMs = LIVE_MS): Data<Snapshot | null> {
  const { client, access } = useSession();
  const load = async (signal: AbortSignal) =>
    access.may.watch ? ((await client.status({ signal })) as unknown as Snapshot) : null;
  return useData('status', load, everyMs);
}
