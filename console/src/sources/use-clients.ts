// The API clients, which are the sources of the events that they post.
import type { ClientList, ClientState } from '../../../client/index.ts';
import { pathTo, type Query } from '../router.ts';
import { useSession } from '../session.ts';
import { type Data, LIVE_MS, useData } from '../use-data.ts';

/** The service's name for the posts whose API key names no client. */
export const UNKNOWN_CLIENT = '_unknown';

export const clientTitle = (name: string): string => (name === UNKNOWN_CLIENT ? 'Unknown API key' : name);

/** An admin's list has the clients of other spaces as `SPACE/NAME`. This is the query of their events. */
export function splitName(name: string): { readonly space?: string; readonly source: string } {
  const at = name.indexOf('/');
  return at < 0 ? { source: name } : { space: name.slice(0, at), source: name.slice(at + 1) };
}

export function clientPath(name: string, query: Query = {}): string {
  const { source, ...space } = splitName(name);
  return pathTo('clients', source, { ...query, ...space });
}

export function useClients(everyMs = 2 * LIVE_MS): Data<ClientList> {
  const { client } = useSession();
  return useData('clients', (signal) => client.clients({ signal }), everyMs);
}

/** Many API keys may post, and never do. */
export const isInUse = ({ lastEventAt, lastRejection, expectEverySeconds }: ClientState): boolean =>
  (lastEventAt ?? lastRejection ?? expectEverySeconds) !== null;

/** Those that can be the source of an event. */
export const namesOf = (list: ClientList | undefined): string[] =>
  (list?.clients ?? [])
    .filter((one) => one.name !== UNKNOWN_CLIENT && (one.name !== 'anonymous' || isInUse(one)))
    .map(({ name }) => name);
