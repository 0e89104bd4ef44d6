// GET /v1/erasure: which locations still have what was erased up to a time.
import type { FastifyInstance } from 'fastify';
import { z } from 'zod';
import { spaceIn } from '../../admission/access/authentication.ts';
import type * as schemas from '../contract/erasure-schemas.ts';
import { sendFresh } from '../common/responses.ts';
import { parseQuery } from '../../server/request/validation.ts';
import type { ItemRouteDeps } from './deps.ts';

/** The clock of a client can be ahead. */
const MAX_AHEAD_MS = 300_000;

export const erasureQuery = z.object({
  at: z.iso
    .datetime({ offset: true, error: 'must be a time like 2027-01-31T00:00:00Z' })
    .optional()
    .meta({ description: 'The `at` of the first response after your last erasure. By default now.' }),
});

const notAfter = (nowMs: number) =>
  z.object({ at: z.string().refine((at) => Date.parse(at) <= nowMs + MAX_AHEAD_MS, 'must not be in the future') });

export function erasureRoute(app: FastifyInstance, { erasureStatus }: ItemRouteDeps): void {
  const config = { scope: 'items:delete' as const };
  app.get('/v1/erasure', { config }, async (request, reply) => {
    const { at } = parseQuery(erasureQuery, request.query);
    const status = await erasureStatus({ atMs: at === undefined ? at : Date.parse(at), space: spaceIn(request) });
    // Only now, because the clock of Redis decides.
    parseQuery(notAfter(Date.parse(status.checkedAt)), { at: status.at });
    return sendFresh<typeof schemas.status>(reply, status);
  });
}
