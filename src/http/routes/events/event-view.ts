// What a client may see of events, and what pages of lists and searches have in common.
import type { FastifyRequest } from 'fastify';
import { lastAttemptsIn } from '../../../features/history/last-attempts.ts';
import type { StreamPosition } from '../../../model/log-id.ts';
import { inSpace, MANY_SPACES, SERVICE_SPACE } from '../../../model/space.ts';
import type { EventFilter, EventPage } from '../../../features/search/event-finder.ts';
import type { VisibleSubscriptions } from '../../../features/search/event-states.ts';
import { spaceIn } from '../../admission/access/authentication.ts';
import { onlyClientOf } from '../../admission/access/own-items.ts';
import { type Cursors, invalidCursor, NO_CURSOR } from '../../server/request/cursors.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { forbidden, type SetupAccessDeps, whyNotSetup } from '../../admission/access/setup-access.ts';
import { visibleNames } from '../../admission/access/subscription-access.ts';
import type { Filters } from './event-requests.ts';
import type { EventRouteDeps } from './deps.ts';

const HOUR_MS = 3_600_000;

export const NO_STORE = { 'cache-control': 'no-store' };

export async function subscriptionsFor(
  request: FastifyRequest,
  { subscriptions, history }: Pick<EventRouteDeps, 'subscriptions' | 'history'>,
): Promise<VisibleSubscriptions | null> {
  if (subscriptions === null) return null;
  const { subscriptionConfigs, deliveries } = subscriptions;
  // Whoever has no subscription pays no call to Redis for them.
  if (subscriptionConfigs().size === 0) return null;
  const names = [...(await visibleNames(request, subscriptions))];
  return { names, inFile: subscriptionConfigs(), deliveries, lastAttempts: lastAttemptsIn(history.store) };
}

const msOf = (time: string | undefined) => (time === undefined ? undefined : Math.max(0, Date.parse(time)));

/** Throws a problem for a subscription that the client does not have, because no event would be a wrong answer. */
export function filterOf(
  request: FastifyRequest,
  given: Filters,
  visible: VisibleSubscriptions | null,
  deps: SetupAccessDeps,
): EventFilter {
  const { source, since, until, state, subscription, status, type, repeat } = given;
  if (subscription !== undefined && visible?.names.includes(subscription) !== true) {
    throw new ProblemError('not-found', 'there is no subscription with this name');
  }
  const filter = {
    client: onlyClientOf(request),
    sinceMs: msOf(since),
    untilMs: msOf(until),
    state,
    subscription,
    status,
    type,
    repeat,
  };
  const chosen = visible?.inFile.get(subscription ?? '');
  const space = chosen?.space === SERVICE_SPACE ? SERVICE_SPACE : spaceIn(request);
  const spaces = space === '' ? chosen?.spaces : undefined;
  if (spaces !== undefined) {
    // A list also has the events that the subscription does not want.
    rejectUnlessAdmin(request, deps);
    const reach = { spaces, sources: source ? [inSpace(MANY_SPACES, source)] : undefined };
    return { ...filter, space, reach };
  }
  return { ...filter, space, source: source && inSpace(space, source) };
}

export function rejectUnlessAdmin(request: FastifyRequest, deps: SetupAccessDeps): void {
  const refusal = whyNotSetup(request, deps);
  if (refusal !== null)
    throw forbidden(`To read the events of many spaces, you need the right to change the configuration. ${refusal}`);
}

/** Throws a problem unless the text is a cursor in this order with all its positions. */
export function positionsIn(
  cursors: Cursors,
  parameter: string,
  text: string,
  order: 'asc' | 'desc',
): StreamPosition[] {
  const cursor = cursors.decode(text);
  if (cursor?.order !== order || cursor.positions.includes(null)) throw invalidCursor(parameter, NO_CURSOR);
  return cursor.positions as StreamPosition[];
}

/** All events after this time have been looked at. */
export const reachedMsOf = (rest: readonly StreamPosition[]): number => Math.max(...rest.map(({ ms }) => ms));

/** A limited view gets whole hours, see `viewOf`. */
export const timeFor = (view: string, ms: number, round = Math.ceil): string =>
  new Date(view === '' ? ms : round(ms / HOUR_MS) * HOUR_MS).toISOString();

/** How far a page got, and what it lacks. */
export function extentOf({ rest, unreadable }: Pick<EventPage, 'rest' | 'unreadable'>, view: string) {
  return {
    reachedAt: rest && timeFor(view, reachedMsOf(rest)),
    unreadable: unreadable.map(({ sinceMs, untilMs, detail }) => ({
      since: sinceMs === 0 ? null : timeFor(view, sinceMs, Math.floor),
      until: timeFor(view, untilMs),
      detail,
    })),
  };
}
