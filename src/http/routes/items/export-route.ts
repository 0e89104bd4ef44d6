// GET /v1/items/export: pages of items, oldest first, also with their requests and from all spaces.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { z } from 'zod';
import type { Item } from '../../../model/item.ts';
import type { ListCursor } from '../../../model/ports.ts';
import { nameIn, SERVICE_SPACE, spaceOf } from '../../../model/space.ts';
import { isConfined, spaceIn } from '../../admission/access/authentication.ts';
import { invalidSpace } from '../../admission/access/chosen-space.ts';
import { onlyClientOf, READ_OWN, viewOf } from '../../admission/access/own-items.ts';
import type { RestOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/moving-schemas.ts';
import { acrossTakeovers, cursorsFor, invalidCursor, NO_CURSOR } from '../../server/request/cursors.ts';
import { flagParameter, listQuery, matchesQuery } from '../../server/request/queries.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { bodyOf, jsonPieces, separated } from '../../server/response/long-response.ts';
import { JSON_TYPE } from '../../server/response/responses.ts';
import { forbidden, whyNotSetup } from '../../admission/access/setup-access.ts';
import { visibleNames } from '../../admission/access/subscription-access.ts';
import { exportedPieces } from './exported-line.ts';
import type { ItemRouteDeps } from './deps.ts';

/** The highest that the cursor of a space can hold. */
const LAST_SEQ = 2 ** 48 - 1;

export const exportQuery = z.object({
  requests: flagParameter('Returns each item as an `ExportedItem`, with its space and its request.'),
  all: flagParameter('Like `requests`, and with the items of all spaces. It needs the scope `setup`.'),
  source: listQuery.shape.source,
  ...matchesQuery.shape,
  limit: listQuery.shape.limit,
  cursor: listQuery.shape.cursor.meta({
    description: 'The `nextCursor` of the previous page. Repeat all other parameters.',
  }),
});

const config = { scope: READ_OWN };

export function exportRoute(app: FastifyInstance, deps: ItemRouteDeps): void {
  app.get('/v1/items/export', { config }, async (request, reply) => {
    const { requests, all, source, since, until, limit, cursor } = parseQuery(exportQuery, request.query);
    const refusal = whyNotSetup(request, deps);
    if (all && refusal !== null)
      throw forbidden(`To export all spaces, you need the right to change the configuration. ${refusal}`);
    if (all && onlyClientOf(request) !== undefined)
      throw forbidden('To export all spaces, an API key needs the scope items:read.');
    if (all && request.chosenSpace !== undefined) throw invalidSpace('cannot be used with all; use requests instead');
    app.responseShare.rejectWhenFull();
    const space = spaceIn(request);
    const cursors = acrossTakeovers(
      await cursorsFor(viewOf(request), deps.partitions, deps.cursorSecret),
      deps.takeovers,
    );
    const sinceMs = since === undefined ? 0 : Date.parse(since);
    const untilMs = until === undefined ? Infinity : Date.parse(until);
    const from = cursor === undefined ? startAt(sinceMs, deps.partitions()) : cursors.decode(cursor);
    if (from?.order !== 'asc') throw invalidCursor('cursor', NO_CURSOR);

    // The default space may know that others have items, as it does from the totals. Their sources are not its business.
    const isWanted = (): boolean => !reply.raw.destroyed;
    const client = onlyClientOf(request);
    const withOtherSpaces = viewOf(request) === '' && (source === undefined || refusal === null);
    const page = await deps.store.list(from, limit, { space, withOtherSpaces, client, untilMs, isWanted });
    const isInTime = ({ createdAt }: Item): boolean => until === undefined || Date.parse(createdAt) < untilMs;
    const selected = page.items
      .filter(isInTime)
      .filter((item) => source === undefined || nameIn(item.source) === source);
    const items = all ? selected : selected.filter((item) => spaceOf(item.source) === space);
    const isComplete = all || requests;
    const nextCursor = page.next !== null && page.items.every(isInTime) ? cursors.encode(page.next) : null;
    const others = JSON.stringify({
      nextCursor,
      // An export must also work while Redis confirms no writes, which the state of a subscription needs.
      undelivered: nextCursor === null ? await undeliveredFor(request, all, deps).catch(() => null) : undefined,
      expiredUntil: page.expiredUntilMs === undefined ? undefined : new Date(page.expiredUntilMs).toISOString(),
      lacksSpaces: items.length < selected.length,
      lacksRequests: !isComplete && items.some(({ original }) => original !== undefined),
    } satisfies RestOf<typeof schemas.exportPage, 'items'>);
    const lines = separated(items.map(isComplete ? exportedPieces : jsonPieces));
    const body = bodyOf(reply, ['{"items":[', ...lines, `],${others.slice(1)}`]);
    return reply.type(JSON_TYPE).header('cache-control', 'no-store').send(body);
  });
}

/** The subscriptions with unfinished items. A move would lose these deliveries. */
async function undeliveredFor(request: FastifyRequest, hasAllSpaces: boolean, { subscriptions }: ItemRouteDeps) {
  if (subscriptions === null) return [];
  const visible = await visibleNames(request, subscriptions);
  const meant = [...subscriptions.subscriptionConfigs().values()].filter(
    ({ name, space }) => space !== SERVICE_SPACE && (hasAllSpaces || visible.has(name)),
  );
  const states = await Promise.all(meant.map(({ name }) => subscriptions.deliveries.state(name)));
  // `unread` can include items of other spaces.
  const showsUnread = !isConfined(request);
  return states
    .filter((state) => state !== null)
    .filter(({ parked, waiting, leased, unread }) => !showsUnread || parked + waiting + leased + unread > 0)
    .map(({ name, parked, waiting, leased, unread }) => ({
      subscription: name,
      parked,
      waiting: waiting + leased,
      unread: showsUnread ? unread : null,
    }));
}

function startAt(sinceMs: number, partitions: number): ListCursor {
  const before = sinceMs <= 0 ? null : { ms: sinceMs - 1, seq: LAST_SEQ };
  return { order: 'asc', positions: Array.from({ length: partitions }, () => before) };
}
