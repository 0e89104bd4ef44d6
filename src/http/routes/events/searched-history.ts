// The texts of the delivery history that a client may search: all that a sender, a handler or a worker has written.
import type { FastifyRequest } from 'fastify';
import { mayUse } from '../../../features/auth/keyring.ts';
import { shownChange } from '../../../features/history/differences.ts';
import type { Note } from '../../../features/history/store.ts';
import { idOf } from '../../../model/log-id.ts';
import { MANY_SPACES } from '../../../model/space.ts';
import type { Unreadable } from '../../../features/search/event-log.ts';
import type { History } from '../../../features/search/history-scan.ts';
import { spaceIn } from '../../admission/access/authentication.ts';
import { onlyClientOf } from '../../admission/access/own-items.ts';
import { forbidden } from '../../admission/access/setup-access.ts';
import { isVisible, maySeeNote } from '../../admission/access/subscription-access.ts';
import type { EventRouteDeps } from './deps.ts';

type Deps = Pick<EventRouteDeps, 'history' | 'subscriptions'>;

/** Notes outlive their subscription, and a subscription keeps its errors for longer than the notes. So both are read. */
export function historyFor(request: FastifyRequest, { history, subscriptions }: Deps): History {
  const { caller } = request;
  if (onlyClientOf({ caller }) !== undefined)
    throw forbidden('to search the delivery history, an API key needs the scope items:read');
  const textsIn = (note: Note): (string | null)[] => {
    if (note.kind === 'repeat')
      return note.changes.map(shownChange).flatMap((one) => [one.path, one.saved, one.repeated]);
    return note.kind === 'attempt' && mayUse(caller, note.subscription) && maySeeNote(request, note)
      ? [note.error, note.answer]
      : [];
  };
  let stored: Promise<ReadonlyMap<string, string>> | undefined;
  return async (partition) => {
    const [noted, all = [], spaces] = await Promise.all([
      history.store.withNotes(partition),
      subscriptions?.deliveries.reasonsIn(partition),
      (stored ??= subscriptions?.deliveries.spaces()),
    ]);
    const reasons = all.filter(({ subscription }) =>
      spaces?.get(subscription) === MANY_SPACES
        ? isVisible(request, subscription, MANY_SPACES)
        : mayUse(caller, subscription),
    );
    const reasonsById = Map.groupBy(reasons, ({ position }) => idOf(position));
    const positions = [...noted, ...reasons.map(({ position }) => position)];
    return {
      positions: [...new Map(positions.map((position) => [idOf(position), position])).values()],
      async textsOf(some) {
        const notes = await history.store.notesIn(partition, some);
        return some.map((position, i) => {
          const kept = reasonsById.get(idOf(position))?.map(({ reason }) => reason) ?? [];
          return [...new Set([...(notes[i] ?? []).flatMap(textsIn), ...kept])].filter(Boolean).join('\n');
        });
      },
    };
  };
}

/** What `historyFor` leaves out for this client. */
export async function historyGapsFor(request: FastifyRequest, { subscriptions }: Deps): Promise<Unreadable[]> {
  const { caller } = request;
  if (subscriptions === null || caller?.subscriptions === undefined) return [];
  const spaces = [...(await subscriptions.deliveries.spaces())];
  if (spaces.every(([name, space]) => space !== spaceIn(request) || mayUse(caller, name))) return [];
  const detail = 'this API key may not read the delivery history of all subscriptions';
  return [{ sinceMs: 0, untilMs: Date.now(), detail }];
}
