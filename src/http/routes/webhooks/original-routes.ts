// The request that an item came with: GET /v1/items/{id}/original returns its body, and …/request the rest.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { IMPORTED } from '../../../model/content.ts';
import type { Item } from '../../../model/item.ts';
import { parseItemId } from '../../../model/log-id.ts';
import { requestOf } from '../../../model/original.ts';
import { findVisible } from '../../admission/access/authentication.ts';
import { READ_OWN } from '../../admission/access/own-items.ts';
import type { BodyOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/webhook-schemas.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { etagOf, JSON_TYPE, NO_CACHE, sendUnlessKnown } from '../../server/response/responses.ts';
import type { WebhookRouteDeps } from './deps.ts';

type Params = { readonly id: string };

/** Anybody may have written the body, so no browser may show it or run it as a script. */
const ONLY_BYTES = {
  'content-type': 'application/octet-stream',
  'content-disposition': 'attachment',
  'content-security-policy': "default-src 'none'; sandbox",
  'x-content-type-options': 'nosniff',
  'cache-control': NO_CACHE,
};

export function originalRoutes(app: FastifyInstance, deps: WebhookRouteDeps): void {
  const config = { scope: READ_OWN };

  app.get<{ Params: Params }>('/v1/items/:id/original', { config }, async (request, reply) => {
    const item = await findItem(request, deps);
    return sendUnlessKnown(request, reply.headers(ONLY_BYTES), etagOf(item), requestOf(item).body);
  });

  app.get<{ Params: Params }>('/v1/items/:id/request', { config }, async (request, reply) => {
    const item = await findItem(request, deps);
    void reply.type(JSON_TYPE).header('cache-control', NO_CACHE);
    return sendUnlessKnown(request, reply, etagOf(item), JSON.stringify(requestJson(item)));
  });
}

async function findItem(request: FastifyRequest<{ Params: Params }>, { store }: WebhookRouteDeps): Promise<Item> {
  const position = parseItemId(request.params.id);
  const item = position && (await findVisible(request, store, position));
  if (item === null) throw new ProblemError('item-not-found', 'no item has this id');
  if ('contentExpired' in item)
    throw new ProblemError('content-expired', 'the content of this item has expired', { item });
  return item;
}

function requestJson(item: Item): BodyOf<typeof schemas.request> {
  const { method, path, query, headers, withheld = [], isPartial, proof } = requestOf(item);
  const isImported = proof?.way === IMPORTED;
  return {
    method,
    path,
    query,
    headers,
    withheld,
    isReconstructed: item.original === undefined || isPartial === true || isImported,
    isVerified: proof !== undefined && !isImported,
  };
}
