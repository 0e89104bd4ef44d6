// The list of events, newest first, and one of its rows.
import type { FastifyInstance } from 'fastify';
import { parseItemId } from '../../../model/log-id.ts';
import { findVisible } from '../../admission/access/authentication.ts';
import { onlyClientOf, READ_OWN, viewOf } from '../../admission/access/own-items.ts';
import type { BodyOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/event-schemas.ts';
import { cursorsFor } from '../../server/request/cursors.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { eventsQuery } from './event-requests.ts';
import { extentOf, filterOf, NO_STORE, positionsIn, subscriptionsFor } from './event-view.ts';
import { matchesRoute } from './matches-route.ts';
import { searchRoute } from './search-route.ts';
import type { EventRouteDeps } from './deps.ts';

const READ = { config: { scope: READ_OWN } };

export function eventRoutes(app: FastifyInstance, deps: EventRouteDeps): void {
  const { events: finder, store } = deps;

  app.get('/v1/events', READ, async (request, reply) => {
    const { cursor, after, limit, ...filters } = parseQuery(eventsQuery, request.query);
    app.responseShare.rejectWhenFull();
    const visible = await subscriptionsFor(request, deps);
    const filter = { ...filterOf(request, filters, visible, deps), ids: filters.ids && new Set(filters.ids) };
    const view = viewOf(request) || filter.space;
    const cursors = await cursorsFor(view, deps.partitions, deps.cursorSecret);
    const from = after === undefined ? undefined : positionsIn(cursors, 'after', after, 'asc');
    const before = cursor === undefined ? await finder.log.ends() : positionsIn(cursors, 'cursor', cursor, 'desc');
    const page = await finder.page({ filter, visible, before, from, limit, isWanted: () => !reply.raw.destroyed });
    return reply.headers(NO_STORE).send({
      events: page.events,
      nextCursor: page.rest && cursors.encode({ order: 'desc', positions: page.rest }),
      newerCursor: cursor === undefined ? cursors.encode({ order: 'asc', positions: before }) : null,
      filteredBy: Object.keys(filters),
      ...extentOf(page, view),
    } satisfies BodyOf<typeof schemas.eventPage>);
  });

  app.get<{ Params: { id: string } }>('/v1/events/:id', READ, async (request, reply) => {
    const position = parseItemId(request.params.id);
    const item = position && (await findVisible(request, store, position));
    if (item === null) throw new ProblemError('item-not-found', 'no item has this id');
    if ('contentExpired' in item)
      throw new ProblemError('content-expired', 'the content of this item has expired', { item });
    const [summary] = await finder.summariesOf([item], await subscriptionsFor(request, deps), onlyClientOf(request));
    return reply.headers(NO_STORE).send(summary! satisfies BodyOf<typeof schemas.event>);
  });

  searchRoute(app, deps);
  matchesRoute(app, deps);
}
