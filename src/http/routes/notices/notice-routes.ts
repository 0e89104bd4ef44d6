// POST /v1/notices/test saves a harmless notice. GET /v1/notices/outage tells the push workers what cannot be saved.
import type { FastifyInstance } from 'fastify';
import { PUSH_CALLER } from '../../../features/auth/keyring.ts';
import { unlessPush } from '../../admission/access/authentication.ts';
import { rejectOtherWebsites } from '../../admission/access/other-websites.ts';
import type { AppDeps } from '../../app-deps.ts';
import type * as schemas from '../contract/service-schemas.ts';
import { originOf, rejectUnlessOperator } from '../history/access-routes.ts';
import { sendFresh } from '../history/responses.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { lookAgain } from '../setup/look-again.ts';

const NOBODY = 'no subscription would get it: add one with "space": "_service" and "sources": ["notices"]';

export function noticeRoutes(app: FastifyInstance, deps: AppDeps): void {
  const { notices, keys, corsOrigins, setup } = deps;
  app.post('/v1/notices/test', { config: { scope: 'subscriptions:manage' } }, async (request, reply) => {
    rejectOtherWebsites(request, corsOrigins);
    rejectUnlessOperator(request);
    notices?.reachedAt(originOf(request, deps), 'operator');
    // Another instance may have stored the subscription just now.
    if (setup.isOn()) await lookAgain(setup);
    const saved = (await notices?.test()) ?? null;
    if (saved === null) throw new ProblemError('not-found', NOBODY);
    return sendFresh<typeof schemas.testNotice>(reply.code(201), saved);
  });

  const scope = unlessPush(keys, 'subscriptions:manage');
  const config = { scope, worksWithoutStore: true };
  app.get('/v1/notices/outage', { config }, async (request, reply) => {
    if (request.caller === PUSH_CALLER) notices?.reachedAt(originOf(request, deps), 'push');
    else rejectUnlessOperator(request);
    return sendFresh<typeof schemas.outage>(reply, notices?.outage() ?? { problems: [], consoleOrigin: null });
  });
}
