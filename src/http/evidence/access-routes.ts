// GET /v1/access: what an API key may do. GET /v1/status: the figures of the status page, for the key of an operator.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ALL_SCOPES, type Scope, SETUP_SCOPE } from '../../access/key-file.ts';
import { nameIn } from '../../items/space.ts';
import { originAt } from '../../notices/console-origin.ts';
import { isOperator, spaceIn } from '../access/authentication.ts';
import type { AppDeps } from '../app-deps.ts';
import { ProblemError } from '../response/problems.ts';
import { whyNotSetup } from '../setup/setup-access.ts';
import { sendFresh } from './responses.ts';

/** The console needs both routes to say that Redis is away. */
const config = { statusCodes: [200, 401, 403, 429, 500, 503], worksWithoutStore: true };

/** Whether the request has this scope. Without API keys, it has all. */
export const hasScope = ({ caller }: FastifyRequest, scope: Scope): boolean => caller?.scopes.has(scope) !== false;

/** The status and the notices name Redis nodes, and the sources and subscriptions of all spaces. */
export function rejectUnlessOperator(request: FastifyRequest): void {
  if (isOperator(request)) return;
  const headers = { 'www-authenticate': 'Bearer realm="items"' };
  throw new ProblemError('forbidden', 'the status includes all spaces and subscriptions', { headers });
}

/** Where the client has reached the service. */
export const originOf = ({ headers, protocol }: FastifyRequest): string | null =>
  originAt(headers.host ?? '', protocol === 'https' || headers.origin?.startsWith('https:') === true);

export function accessRoutes(app: FastifyInstance, { keys, setup, snapshot, notices }: AppDeps): void {
  app.get('/v1/access', { config: { ...config, scope: ALL_SCOPES } }, async (request, reply) => {
    const { caller } = request;
    // The console asks this first.
    if (isOperator(request)) notices?.reachedAt(originOf(request), 'operator');
    const has = (scope: Scope): boolean => hasScope(request, scope);
    return sendFresh(reply, {
      needsKey: keys?.areRequired() === true,
      client: caller && nameIn(caller.client),
      keyId: caller?.keyId ?? null,
      space: spaceIn(request) || null,
      // Without a key, `may.setup` says whether it works from here.
      scopes: ALL_SCOPES.filter((scope) => has(scope) && (caller !== null || scope !== SETUP_SCOPE)),
      subscriptions: caller?.subscriptions === undefined ? null : [...caller.subscriptions],
      may: {
        save: has('items:write'),
        read: has('items:read'),
        erase: has('items:delete'),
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
    return sendFresh(reply, current);
  });
}
