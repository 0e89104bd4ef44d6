// The search. Its text is in the body, because addresses are logged, and no cursor or message contains it.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { parseItemId } from '../../items/item.ts';
import type { StreamPosition } from '../../items/ports.ts';
import type { EventFilter, EventSummary, PageRequest } from '../../search/event-finder.ts';
import { justAfter, BEGINNING } from '../../search/event-log.ts';
import { Query } from '../../search/query.ts';
import { trimmed } from '../../search/work.ts';
import type { AppDeps } from '../app-deps.ts';
import { type Cursors, cursorsFor } from '../request/cursors.ts';
import { readBody } from '../subscriptions/subscription-bodies.ts';
import { shownItem } from '../webhooks/shown-item.ts';
import { type EventSearch, eventSearchBody } from './event-requests.ts';
import { extentOf, filterOf, NO_STORE, positionsIn, reachedMsOf, subscriptionsFor, timeFor } from './event-view.ts';

const SEARCH = {
  config: { scope: 'items:read' as const, statusCodes: [200, 400, 401, 403, 404, 413, 415, 422, 429, 500, 503] },
};
/** For a page without JavaScript, which cannot continue by itself. */
const FIRST_MATCHES_MS = 8_000;
const PROGRESS_STEPS = { exact: 1_000, inSpace: 10 };

type Deps = Pick<AppDeps, 'events' | 'store' | 'sources' | 'subscriptions' | 'partitions' | 'cursorSecret'>;

/** Where a search is. `isWidened`: `whole` has found nothing, and it goes on with `anywhere`. */
type SearchCursor = {
  readonly before: readonly StreamPosition[];
  readonly covered: number;
  readonly hasFound: boolean;
  readonly isWidened: boolean;
};

export function searchRoute(app: FastifyInstance, deps: Deps): void {
  app.post('/v1/events/search', SEARCH, async (request, reply) => {
    const search = readBody(eventSearchBody, request.body);
    app.responseShare.rejectWhenFull();
    return reply.headers(NO_STORE).send(await searchPage(request, deps, search, () => !reply.raw.destroyed));
  });
}

/** The newest events with a text, as far as some seconds allow. `isComplete`: there are no others. */
export async function firstMatches(request: FastifyRequest, deps: Deps, text: string, limit: number) {
  const events: EventSummary[] = [];
  if ((await deps.events.run(trimmed(text))) === '') return { events, isComplete: true };
  const endMs = performance.now() + FIRST_MATCHES_MS;
  const isWanted = (): boolean => !request.raw.socket.destroyed && performance.now() < endMs;
  let isReadable = true;
  let cursor: string | undefined;
  do {
    const page = await searchPage(request, deps, { text, cursor, limit: limit - events.length }, isWanted);
    events.push(...page.events);
    isReadable &&= page.unreadable.length === 0;
    cursor = page.nextCursor ?? undefined;
  } while (cursor !== undefined && events.length < limit && isWanted());
  return { events, isComplete: isReadable && cursor === undefined };
}

async function searchPage(request: FastifyRequest, deps: Deps, search: EventSearch, isWanted: () => boolean) {
  const { events: finder } = deps;
  const { text: typed, match, cursor, limit, ...filters } = search;
  const visible = await subscriptionsFor(request, deps);
  const filter = filterOf(request, filters, visible);
  const { space } = filter;
  const cursors = await cursorsFor(space, () => deps.partitions() + 1, deps.cursorSecret);
  const start = async (isWidened: boolean): Promise<SearchCursor> => ({
    before: await finder.log.ends(),
    covered: 0,
    hasFound: false,
    isWidened,
  });
  const place = cursor === undefined ? await start(false) : placeIn(cursors, cursor);
  const text = await finder.run(trimmed(typed));
  const query = await finder.run(Query.of(text, match ?? (place.isWidened ? 'anywhere' : 'whole')));
  const asked = { filter, visible, before: place.before, limit, isWanted };

  const named = cursor === undefined ? await eventNamed(deps, text, asked) : [];
  const page = await finder.page({
    ...asked,
    query,
    shown: (item) => shownItem(item, deps.sources),
    limit: limit - named.length,
  });
  const events = [...named, ...page.events.filter(({ id }) => id !== text)];
  const hasFound = place.hasFound || events.length > 0;
  const covered = place.covered + Math.round(page.covered);
  let next = page.rest && { ...place, before: page.rest, covered, hasFound };
  if (next === null && !hasFound && match === undefined && query.match === 'whole') next = await start(true);

  const expiredMs = next === null ? await finder.log.expiredUntilMs() : null;
  const lacksExpired = expiredMs !== null && expiredMs >= (filter.sinceMs ?? 0);
  return {
    events,
    nextCursor: next && cursorOf(cursors, next),
    match: query.match,
    progress: page.rest === null ? 1 : await progressOf(deps, filter, reachedMsOf(page.rest), covered),
    archiveBytes: space === '' ? page.archiveBytes : null,
    expiredUntil: lacksExpired ? timeFor(space, expiredMs) : null,
    ...extentOf(page, space),
  };
}

/** The event with this id, if the filter lets it pass. */
async function eventNamed({ events: finder }: Deps, id: string, asked: PageRequest): Promise<EventSummary[]> {
  const position = parseItemId(id);
  if (position === null) return [];
  const only = (at: StreamPosition) =>
    asked.before.map((_, partition) => (partition === position.partition ? at : BEGINNING));
  const { events } = await finder.page({ ...asked, from: only(position), before: only(justAfter(position)), limit: 1 });
  return events.map((event) => ({ ...event, snippet: { place: 'id', before: '', text: id, after: '' } }));
}

/** By time if the search has a beginning, else by the number of items. A space learns little of the others from it. */
async function progressOf({ store }: Deps, filter: EventFilter, reachedMs: number, covered: number): Promise<number> {
  const { space, sinceMs, untilMs = Date.now() } = filter;
  const share =
    sinceMs === undefined ? covered / (await store.counts()).stored : (untilMs - reachedMs) / (untilMs - sinceMs);
  const steps = space === '' ? PROGRESS_STEPS.exact : PROGRESS_STEPS.inSpace;
  return Math.max(0, Math.min(steps - 1, Math.floor(share * steps || 0))) / steps;
}

const HAS_FOUND = 1;
const IS_WIDENED = 2;

/** The rest of a place takes the room of one more position, so that it is encrypted for spaces too. */
function cursorOf(cursors: Cursors, { before, covered, hasFound, isWidened }: SearchCursor): string {
  const flags = (hasFound ? HAS_FOUND : 0) | (isWidened ? IS_WIDENED : 0);
  return cursors.encode({ order: 'desc', positions: [...before, { ms: covered, seq: flags }] });
}

function placeIn(cursors: Cursors, text: string): SearchCursor {
  const before = positionsIn(cursors, 'cursor', text, 'desc');
  const { ms: covered, seq: flags } = before.pop() as StreamPosition;
  return { before, covered, hasFound: (flags & HAS_FOUND) !== 0, isWidened: (flags & IS_WIDENED) !== 0 };
}
