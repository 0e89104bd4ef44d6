// Health checks and metrics.
import type { FastifyInstance } from 'fastify';
import type { Scope } from '../../../features/auth/key-file.ts';
import type { ReadinessReport } from '../../../lib/observability/readiness.ts';
import type { KeyCheck } from '../../../features/auth/keyring.ts';
import { isOperator, rejectInSpace } from '../../admission/access/authentication.ts';
import { checkHost } from '../../admission/access/known-hosts.ts';
import { installChecks } from '../../server/checks.ts';
import { ProblemError } from '../../server/response/problems.ts';
import type { ServerDeps } from '../../server/base-app.ts';
import { sendMetrics } from './metrics-response.ts';

const UNCACHED = { 'cache-control': 'no-store' };
const WHY_NOT: Readonly<Record<Exclude<ReadinessReport['status'], 'ready'>, string>> = {
  starting: 'this instance is starting',
  draining: 'this instance is shutting down',
  misconfigured: 'this instance saves nothing, because Redis could lose it',
  'store-unreachable': 'Redis is unavailable for longer than a failover takes',
};

export type HealthRouteDeps = ServerDeps & {
  readonly allowedHosts?: readonly string[];
  readonly keys?: KeyCheck | null;
  /** Whether this is the port for clients. */
  readonly servesMetrics?: boolean;
};

/**
 * Registers /livez and /readyz. Neither queries Redis: otherwise its outage would restart all instances. The reasons for a
 * 503 name settings and hosts, so `showsReasons` must be true for operators only.
 */
export function healthRoutes(
  app: FastifyInstance,
  { readiness, showsReasons }: Pick<HealthRouteDeps, 'readiness'> & { readonly showsReasons: () => boolean },
): void {
  const config = { isProbe: true };
  app.get('/livez', { config }, async (_request, reply) => reply.headers(UNCACHED).send({ status: 'alive' }));
  app.get('/readyz', { config }, async (_request, reply) => {
    const { status, storeReachable, reasons, site } = readiness.report();
    if (status === 'ready') return reply.headers(UNCACHED).send({ status, storeReachable, site });
    throw new ProblemError('not-ready', [WHY_NOT[status], ...(showsReasons() ? reasons : [])].join('; '), {
      headers: UNCACHED,
      fields: { state: status, storeReachable },
    });
  });
}

/** Registers /metrics in the Prometheus text format. On the port for clients, it needs an API key once there are spaces. */
export function metricsRoute(
  app: FastifyInstance,
  { metrics: { registry }, allowedHosts = [], keys, servesMetrics }: HealthRouteDeps,
): void {
  installChecks(app, [checkHost(allowedHosts)]);
  const scope = (): Scope | null => (keys?.hasSpaces?.() === true ? 'items:read' : null);
  app.get('/metrics', { config: { isProbe: true, scope } }, async (request, reply) => {
    rejectInSpace(request);
    const all = await registry.metrics();
    // On the port for clients, strangers must not learn who has an API key.
    const caller = request.caller ?? keys?.callerOf(request.headers.authorization) ?? null;
    const hidesClients = servesMetrics === true && keys?.areRequired() === true && !(caller && isOperator({ caller }));
    const text = hidesClients ? all.replaceAll(/^client_\w+\{.*\n/gm, '') : all;
    return sendMetrics(reply, text);
  });
}
