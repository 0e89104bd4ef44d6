// Routes that read, list, count, look up and erase saved items.
import { hash } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import {
  comparedFormSteps,
  contentDiffersSoon,
  formInSlices,
  lengthOf,
  prepareIdentity,
  eventWith,
  identityOf,
  type NewItem,
} from '../../../model/content.ts';
import type { ExpiredItem, Item } from '../../../model/item.ts';
import { parseItemId } from '../../../model/log-id.ts';
import { sameContent } from '../../../model/object-digest.ts';
import type { ListCursor, ListOrder } from '../../../model/ports.ts';
import { inSpace, sourceCalled, spaceOf } from '../../../model/space.ts';
import { findVisible, rejectInSpace, sourceOf, spaceIn } from '../../admission/access/authentication.ts';
import { ifCertainlyOwn, onlyClientOf, READ_OWN, unlessOfOthers, viewOf } from '../../admission/access/own-items.ts';
import { inSlices } from '../../../lib/slices.ts';
import type { BodyOf, RestOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/item-schemas.ts';
import { acrossTakeovers, type Cursors, cursorsFor, invalidCursor, NO_CURSOR } from '../../server/request/cursors.ts';
import { listQuery, lookupQuery } from '../../server/request/queries.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { bodyOf, etagOfPieces, jsonPieces, separated } from '../../server/response/long-response.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { etagOf, JSON_TYPE, NO_CACHE, sendUnlessKnown } from '../../server/response/responses.ts';
import { storedPost } from '../../../features/old-digests/lookups.ts';
import { eraseRoutes } from './erase-routes.ts';
import { exportRoute } from './export-route.ts';
import { readLookupSteps } from './item-body.ts';
import { objectRoutes } from './object-routes.ts';
import type { ItemRouteDeps } from './deps.ts';

const CONTENT_EXPIRED = 'the content of this item has expired';

const REDIRECTED_POST =
  'nothing was saved: this GET has an Idempotency-Key, so a redirect has probably replaced a POST; post to the final URL, or leave out that header to list items';

export function itemRoutes(app: FastifyInstance, deps: ItemRouteDeps): void {
  lookupRoute(app, deps);
  readRoutes(app, deps);
  objectRoutes(app, deps);
  exportRoute(app, deps);
  eraseRoutes(app, deps);
}

function readRoutes(app: FastifyInstance, { store, partitions, cursorSecret, takeovers }: ItemRouteDeps): void {
  app.get<{ Params: { id: string } }>('/v1/items/:id', { config: { scope: READ_OWN } }, async (request, reply) => {
    const position = parseItemId(request.params.id);
    const item = position && (await findVisible(request, store, position));
    if (item === null) throw new ProblemError('item-not-found', 'no item has this id');
    if ('contentExpired' in item) throw new ProblemError('content-expired', CONTENT_EXPIRED, { item });
    void reply.type(JSON_TYPE).header('cache-control', NO_CACHE);
    return sendUnlessKnown(request, reply, etagOf(item), () => bodyOf(reply, jsonPieces(item)));
  });

  app.get('/v1/items', { config: { scope: READ_OWN } }, async (request, reply) => {
    // After a 301, 302 or 303, HTTP libraries repeat a post as a GET. Its program would take the list for a success.
    if (request.headers['idempotency-key'] !== undefined && Object.keys(request.query as object).length === 0)
      throw new ProblemError('bad-request', REDIRECTED_POST);
    const { limit, cursor, order, source } = parseQuery(listQuery, request.query);
    app.responseShare.rejectWhenFull();
    // Skip pages of disconnected clients. Over HTTP/2, one client could cancel thousands of requests a second.
    const isWanted = (): boolean => !reply.raw.destroyed;
    const space = spaceIn(request);
    const cursors = acrossTakeovers(await cursorsFor(viewOf(request), partitions, cursorSecret), takeovers);
    const page = await store.list(startOf(cursor, order, cursors), limit, {
      space,
      source: source && inSpace(space, source),
      client: onlyClientOf(request),
      isWanted,
    });
    const nextCursor = page.next === null ? null : cursors.encode(page.next);
    if (nextCursor !== null) {
      const filter = source === undefined ? '' : `&source=${source}`;
      void reply.header('link', `</v1/items?limit=${limit}${filter}&cursor=${nextCursor}>; rel="next"`);
    }
    const { expiredUntilMs } = page;
    const expiredUntil = expiredUntilMs === undefined ? undefined : new Date(expiredUntilMs).toISOString();
    const others = JSON.stringify({ nextCursor, expiredUntil } satisfies RestOf<typeof schemas.itemPage, 'items'>);
    const pieces = ['{"items":[', ...separated(page.items.map(jsonPieces)), `],${others.slice(1)}`];
    void reply.type(JSON_TYPE).header('cache-control', NO_CACHE);
    return sendUnlessKnown(request, reply, etagOfPieces(pieces), () => bodyOf(reply, pieces));
  });

  app.get('/v1/stats', { config: { scope: 'items:read' } }, async (request, reply) => {
    rejectInSpace(request);
    return reply
      .header('cache-control', 'no-store')
      .send((await store.counts()) satisfies BodyOf<typeof schemas.stats>);
  });
}

function startOf(
  cursor: string | undefined,
  order: ListOrder | undefined,
  { decode }: Cursors,
): ListCursor | ListOrder {
  if (cursor === undefined) return order ?? 'asc';
  const from = decode(cursor);
  if (from !== null && (order === undefined || order === from.order)) return from;
  throw invalidCursor('cursor', from === null ? NO_CURSOR : 'is a cursor of the other order');
}

/**
 * Finds an item by its content or key. Responses contain the canonical form of a content and its SHA-256, so that clients
 * can see why items are equal or not.
 */
function lookupRoute(app: FastifyInstance, deps: ItemRouteDeps): void {
  app.post<{ Body: Buffer | undefined }>(
    '/v1/items/lookup',
    { config: { scope: READ_OWN } },
    async (request, reply) => {
      const { wanted, hasContent } = await inSlices(readLookupSteps(request.body, deps));
      await prepareIdentity(wanted, sourceOf(request));
      const item = await lookUp(wanted, request, deps);
      // Last, because it can be several times as long as the content, and must not wait for other requests in memory.
      const { kind, value } = await formInSlices(lengthOf(wanted.content), comparedFormSteps(wanted.content));
      const compared = { kind, canonical: value.toString(), sha256: hash('sha256', value) };
      const fields = hasContent ? compared : {};
      if (item === null) {
        throw new ProblemError('item-not-found', 'no such item is saved', { fields });
      }
      if ('contentExpired' in item) {
        throw new ProblemError('content-expired', CONTENT_EXPIRED, { fields, item });
      }
      const sendAfter = (start: string) => reply.type(JSON_TYPE).send(bodyOf(reply, [start, ...jsonPieces(item), '}']));
      if (!hasContent) return sendAfter('{"item":');
      const found = JSON.stringify({
        contentDiffers: await contentDiffersSoon(wanted, item),
        ...compared,
      } satisfies RestOf<typeof schemas.lookupResult, 'item'>);
      return sendAfter(`${found.slice(0, -1)},"item":`);
    },
  );
}

/** A program that can post may take a found item as a reason not to, so it gets a webhook only if it asks for one. */
async function lookUp(
  wanted: NewItem,
  request: FastifyRequest,
  deps: ItemRouteDeps,
): Promise<Item | ExpiredItem | null> {
  const { caller, query } = request;
  const { webhooks = String(caller?.scopes.has('items:write') === false) } = parseQuery(lookupQuery, query);
  if (wanted.details.versionOf !== undefined) {
    const newest = await deps.objects.newest(sourceOf(request), wanted.details.versionOf);
    const mark = identityOf(wanted, sourceOf(request)).versionMark ?? '';
    return newest !== null && sameContent(mark, newest.mark) ? unlessOfOthers(request, newest.item) : null;
  }
  const stored = await storedPost(wanted, sourceOf(request), deps);
  if (wanted.details.dedupKey !== undefined) return unlessOfOthers(request, stored);
  const posted = ifCertainlyOwn(request, stored);
  if (posted !== null || webhooks === 'false') return posted;
  const content = identityOf(wanted, sourceOf(request));
  const sources = deps
    .senders()
    .filter((name) => spaceOf(name) === spaceIn(request) && sourceCalled(name, deps.sources));
  const identities = [content, ...sources.map((source) => eventWith(content, source))];
  const found = await Promise.all(identities.map((one) => deps.store.lookup(one)));
  return found.find((item) => ifCertainlyOwn(request, item) !== null) ?? null;
}
