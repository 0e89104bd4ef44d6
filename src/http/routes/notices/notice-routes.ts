// POST /v1/notices/test saves a harmless notice. GET /v1/notices/outage tells the push workers what cannot be saved.
import type { FastifyInstance } from 'fastify';
import { type KeyCheck, PUSH_CALLER } from '../../../features/auth/keyring.ts';
import type { Reporter } from '../../../features/notices/reporter.ts';
import type { SetupDeps } from '../../../features/setup/ports.ts';
import { rejectUnlessOperator, unlessPush } from '../../admission/access/authentication.ts';
import { rejectOtherWebsites } from '../../admission/access/other-websites.ts';
import type * as schemas from '../contract/service-schemas.ts';
import { originOf } from '../history/access-routes.ts';
import { sendFresh } from '../common/responses.ts';
import { ProblemError } from '../../server/response/problems.ts';
import type { ProxyDeps } from '../../admission/access/forwarded.ts';
import type { CorsOrigins } from '../../admission/access/cors.ts';
import { lookAgain } from '../setup/look-again.ts';

const NOBODY = 'no subscription would get it: add one with "space": "_service" and "sources": ["notices"]';

export type NoticeRouteDeps = ProxyDeps & {
  /** Null turns notices off. */
  readonly notices: Pick<Reporter, 'test' | 'outage' | 'reachedAt'> | null;
  readonly setup: SetupDeps;
  /** Null turns authentication off. */
  readonly keys: KeyCheck | null;
  readonly corsOrigins: CorsOrigins;
};

export function noticeRoutes(app: FastifyInstance, deps: NoticeRouteDeps): void {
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
