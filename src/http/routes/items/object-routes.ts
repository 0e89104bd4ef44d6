// Routes that read objects: the newest version of one, its history, and the newest versions of all.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import type { VersionPage } from '../../../model/ports.ts';
import { inSpace } from '../../../model/space.ts';
import { sourceOf, spaceIn } from '../../admission/access/authentication.ts';
import { onlyClientOf, READ_OWN, unlessOfOthers } from '../../admission/access/own-items.ts';
import { NO_CURSOR } from '../../server/request/cursors.ts';
import { limit, source } from '../../server/request/queries.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { bodyOf, etagOfPieces, jsonPieces, separated } from '../../server/response/long-response.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { etagOf, JSON_TYPE, NO_CACHE, sendUnlessKnown } from '../../server/response/responses.ts';
import type { ItemRouteDeps } from './deps.ts';
import { versionOf } from './item-body.ts';

const owner = source.meta({
  description: 'The client or webhook source whose objects these are. By default that of the API key.',
});
const cursorLike = (pattern: RegExp) =>
  z
    .string('must be given once')
    .regex(pattern, NO_CURSOR)
    .optional()
    .meta({ description: 'The `nextCursor` of the previous page.' });

// The key is a parameter, because proxies and URL parsers change a path with `..` or `%2F`.
export const objectQuery = z.object({ versionOf, source: owner });
export const historyQuery = objectQuery.extend({ limit, cursor: cursorLike(/^[1-9]\d{0,9}$/) });
export const objectsQuery = z.object({ source: owner, limit, cursor: cursorLike(/^\d{1,3}-[\da-f]{24}$/) });

const NO_PAGE: VersionPage<never> = { versions: [], next: null };

export function objectRoutes(app: FastifyInstance, { objects }: Pick<ItemRouteDeps, 'objects'>): void {
  const options = { config: { scope: READ_OWN } };

  app.get('/v1/objects/newest', options, async (request, reply) => {
    const query = parseQuery(objectQuery, request.query);
    const from = ownerIn(request, query.source);
    const newest = from === null ? null : await objects.newest(from, query.versionOf);
    const item = unlessOfOthers(request, newest?.item ?? null);
    if (item === null)
      throw new ProblemError(
        'item-not-found',
        'this source has no object with this key, or its newest version was erased',
      );
    if ('contentExpired' in item)
      throw new ProblemError('content-expired', 'the content of the newest version has expired', { item });
    void reply.type(JSON_TYPE).header('cache-control', NO_CACHE);
    return sendUnlessKnown(request, reply, etagOf(item), () => bodyOf(reply, jsonPieces(item)));
  });

  app.get('/v1/objects/history', options, async (request, reply) => {
    const query = parseQuery(historyQuery, request.query);
    app.responseShare.rejectWhenFull();
    const from = ownerIn(request, query.source);
    const first = query.cursor === undefined ? null : Number(query.cursor);
    const page = from === null ? NO_PAGE : await objects.history(from, query.versionOf, first, query.limit);
    return sendPage(request, reply, page, String);
  });

  app.get('/v1/objects', options, async (request, reply) => {
    const query = parseQuery(objectsQuery, request.query);
    app.responseShare.rejectWhenFull();
    const from = ownerIn(request, query.source);
    const [partition, object] = query.cursor?.split('-') ?? [];
    const after = object === undefined ? null : { partition: Number(partition), object };
    const page = from === null ? NO_PAGE : await objects.list(from, after, query.limit);
    return sendPage(request, reply, page, (next) => `${next.partition}-${next.object}`);
  });
}

/** The source with its space; null if the API key may not read its objects. */
function ownerIn(request: FastifyRequest, name: string | undefined): string | null {
  const from = name === undefined ? sourceOf(request) : inSpace(spaceIn(request), name);
  return (onlyClientOf(request) ?? from) === from ? from : null;
}

function sendPage<Cursor>(
  request: FastifyRequest,
  reply: FastifyReply,
  { versions, next }: VersionPage<Cursor>,
  encode: (next: Cursor) => string,
) {
  const items = versions.flatMap(({ item }) => unlessOfOthers(request, item) ?? []);
  const nextCursor = JSON.stringify(next === null ? null : encode(next));
  const pieces = ['{"items":[', ...separated(items.map(jsonPieces)), `],"nextCursor":${nextCursor}}`];
  void reply.type(JSON_TYPE).header('cache-control', NO_CACHE);
  return sendUnlessKnown(request, reply, etagOfPieces(pieces), () => bodyOf(reply, pieces));
}
