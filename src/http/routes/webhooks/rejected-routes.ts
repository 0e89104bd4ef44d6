// /v1/sources/{source}/kept: accepts or discards the rejected webhooks that a source has kept. No route returns one.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { inSpace } from '../../../model/space.ts';
import { audit } from '../../admission/access/audit.ts';
import { rejectOtherWebsites } from '../../admission/access/other-websites.ts';
import type * as schemas from '../contract/traffic-schemas.ts';
import { sendFresh } from '../common/responses.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { type AcceptDeps, acceptRejected } from '../../../features/rejected/accept-rejected.ts';
import { spaceIn } from '../../admission/access/authentication.ts';
import { sourceNameIn, visibleSource } from '../../admission/access/source-access.ts';
import { readBody } from '../../server/request/json-body.ts';
import type { CorsOrigins } from '../../admission/access/cors.ts';

const NO_CURSOR = 'must be the nextCursor of an earlier response';
const position = z
  .string(NO_CURSOR)
  .regex(/^\d{1,16}$/, NO_CURSOR)
  .optional();

export const acceptBody = z.strictObject(
  {
    dryRun: z.boolean('must be true or false').optional().meta({ description: 'Only verify and count them.' }),
    cursor: position.meta({ description: 'The `nextCursor` of the previous response.' }),
    after: position.meta({ description: 'The same as `cursor`.' }),
  },
  'must be an object',
);

export type RejectedRouteDeps = AcceptDeps & { readonly corsOrigins: CorsOrigins };

export function rejectedRoutes(app: FastifyInstance, deps: RejectedRouteDeps): void {
  const preHandler = async (request: FastifyRequest) => rejectOtherWebsites(request, deps.corsOrigins);

  const accepting = { config: { scope: 'subscriptions:manage' }, preHandler } as const;
  app.post('/v1/sources/:source/kept/accept', accepting, async (request, reply) => {
    rejectLimitedKey(request);
    const source = visibleSource(request, deps);
    const { dryRun = false, after = '0', cursor = after } = await readBody(acceptBody, request.body);
    if (!dryRun) audit(deps.auditLog, request, { event: 'source', outcome: 'accept', source: source.name });
    const { id: requestId, ip: address, caller, chosenSpace: space } = request;
    const by = { requestId, address, client: caller?.client, keyId: caller?.keyId, space };
    const { next, ...counts } = await acceptRejected(source, { after: Number(cursor), isDryRun: dryRun, by }, deps);
    const nextCursor = next === null ? null : String(next);
    return sendFresh<typeof schemas.acceptance>(reply, { ...counts, nextCursor, next: nextCursor });
  });

  const discarding = { config: { scope: ['subscriptions:manage', 'items:delete'] }, preHandler } as const;
  app.delete('/v1/sources/:source/kept', discarding, async (request, reply) => {
    if (request.caller?.scopes.has('items:delete') !== true) rejectLimitedKey(request);
    const { space, name } = await sourceToClear(request, deps);
    audit(deps.auditLog, request, { event: 'source', outcome: 'discard', source: name });
    return sendFresh<typeof schemas.discarded>(reply, {
      discarded: await deps.rejected.store.removeAll(inSpace(space, name)),
    });
  });
}

/** Also one that was removed and has left rejected webhooks, because no erasure is complete while they are kept. */
async function sourceToClear(request: FastifyRequest, deps: RejectedRouteDeps) {
  const [space, name] = [spaceIn(request), sourceNameIn(request)];
  const { sources } = await deps.rejected.store.remains(space, Date.now());
  return sources.some((one) => one.name === name) ? { space, name } : visibleSource(request, deps);
}

/** The webhooks of a source concern all subscriptions of its space. */
function rejectLimitedKey({ caller }: FastifyRequest): void {
  if (caller?.subscriptions === undefined) return;
  const headers = { 'www-authenticate': 'Bearer realm="items"' };
  throw new ProblemError('forbidden', 'this API key is limited to some subscriptions', { headers });
}
