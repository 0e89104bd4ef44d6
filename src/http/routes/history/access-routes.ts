// GET /v1/access: what an API key may do. GET /v1/status: the figures of the status page, for the key of an operator.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KNOWN_SCOPES, OWN_SCOPE, type Scope, SCOPES } from '../../../features/auth/key-file.ts';
import { nameIn } from '../../../model/space.ts';
import { originAt } from '../../../features/notices/console-origin.ts';
import { hasScope, isOperator, rejectUnlessOperator, spaceIn } from '../../admission/access/authentication.ts';
import { isAdmin, knownSpaces, mayErase } from '../../admission/access/chosen-space.ts';
import { type ProxyDeps, reachedAt } from '../../admission/access/forwarded.ts';
import type * as schemas from '../contract/service-schemas.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { whyNotSetup } from '../../admission/access/setup-access.ts';
import { sendFresh } from '../common/responses.ts';
import type { HistoryRouteDeps } from './deps.ts';

/** The console needs both routes to say that Redis is away. */
const config = { worksWithoutStore: true };

/** Where the client has reached the service, with the path that a proxy removes. */
export function originOf(request: FastifyRequest, deps: ProxyDeps): string | null {
  const { host, prefix } = reachedAt(request, deps);
  const { origin, referer } = request.headers;
  // The browser knows about TLS even if the proxy does not say.
  const isSecure =
    request.protocol === 'https' ||
    origin?.startsWith('https:') === true ||
    referer?.startsWith(`https://${host}/`) === true;
  const found = originAt(host, isSecure);
  return found && found + prefix;
}

export function accessRoutes(app: FastifyInstance, deps: HistoryRouteDeps): void {
  const { keys, setup, snapshot, notices, publicUrl } = deps;
  app.get('/v1/access', { config: { ...config, scope: KNOWN_SCOPES } }, async (request, reply) => {
    const { caller } = request;
    // The console asks this first.
    if (isOperator(request)) notices?.reachedAt(originOf(request, deps), 'operator');
    const has = (scope: Scope): boolean => hasScope(request, scope);
    return sendFresh<typeof schemas.access>(reply, {
      needsKey: keys?.areRequired() === true,
      publicUrl,
      now: new Date().toISOString(),
      client: caller && nameIn(caller.client),
      keyId: caller?.keyId ?? null,
      space: spaceIn(request) || null,
      spaces: isAdmin(request, deps) ? knownSpaces(deps) : null,
      // Without a key, `may.setup` says whether it works from here.
      scopes: caller === null ? [...SCOPES] : KNOWN_SCOPES.filter(has),
      subscriptions: caller?.subscriptions === undefined ? null : [...caller.subscriptions],
      may: {
        save: has('items:write'),
        read: has('items:read') || has(OWN_SCOPE),
        erase: mayErase(request),
        deliver: has('items:deliver'),
        manage: has('subscriptions:manage'),
        watch: isOperator(request),
        setup: whyNotSetup(request, { keys, setup }) === null,
      },
    });
  });

  app.get('/v1/status', { config: { ...config, scope: 'subscriptions:manage' } }, async (request, reply) => {
    rejectUnlessOperator(request);
    const current = await snapshot();
    if (current === null) throw new ProblemError('draining', 'this instance is shutting down');
    return sendFresh<typeof schemas.status>(reply, current);
  });
}
