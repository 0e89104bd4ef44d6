// Builds the HTTP applications from their dependencies. Does not listen or read settings.
import fastify, { type FastifyInstance, type FastifyServerOptions } from 'fastify';
import type { SpanTracer } from '../lib/observability/tracing-spans.ts';
import { authenticate, type AuthenticationDeps } from './admission/access/authentication.ts';
import { chooseSpace, type SpaceDeps } from './admission/access/chosen-space.ts';
import { type CorsOrigins, installCors } from './admission/access/cors.ts';
import { keepPathInHeaders } from './admission/access/forwarded.ts';
import { checkHost } from './admission/access/known-hosts.ts';
import { keepLocal, type LocalOnlyDeps } from './admission/access/local-only.ts';
import { type ClientRouteDeps, clientRoutes } from './routes/clients/client-routes.ts';
import { recordMisdirectedPosts } from './routes/clients/misdirected-posts.ts';
import { recordPostTimes } from './routes/clients/post-times.ts';
import { eventRoutes } from './routes/events/event-routes.ts';
import { accessRoutes } from './routes/history/access-routes.ts';
import { sourceRoutes } from './routes/history/source-routes.ts';
import { trafficRoute } from './routes/history/traffic-route.ts';
import { allMetricsRoute, type MetricsTarget } from './routes/health/all-metrics-route.ts';
import { buildHealthApp } from './routes/health/health-app.ts';
import { healthRoutes, metricsRoute } from './routes/health/ops-routes.ts';
import { batchRoute } from './routes/items/batch-route.ts';
import { erasureRoute } from './routes/items/erasure-route.ts';
import { feedRoute } from './routes/items/feed-route.ts';
import { itemRoutes } from './routes/items/item-routes.ts';
import { saveRoute } from './routes/items/save-route.ts';
import { installResponseShare, limitBodies } from './server/memory-share.ts';
import { limitRate, type RateLimit } from './admission/limits/rate-limit.ts';
import { type NoticeRouteDeps, noticeRoutes } from './routes/notices/notice-routes.ts';
import { type LoadShedderDeps, installLoadShedder } from './admission/overload/load-shedder.ts';
import { consoleRoutes, fontRoutes } from './routes/pages/console-routes.ts';
import { documentRoutes } from './routes/pages/document-routes.ts';
import { manualRoutes } from './routes/pages/manual-routes.ts';
import { problemPages } from './routes/pages/problem-pages.ts';
import { type StatusRouteDeps, statusRoutes } from './routes/pages/status-routes.ts';
import { parseJsonBodies } from './server/request/body-parser.ts';
import { checkParameters } from './server/request/known-parameters.ts';
import { prepare, type ServerDeps, serverOptions } from './server/base-app.ts';
import { leaveToNextInstance } from './server/next-instance.ts';
import { offerStreamAddress } from './server/stream-address.ts';
import { lookAgainForNames } from './routes/setup/look-again.ts';
import { setupRoutes } from './routes/setup/setup-routes.ts';
import { subscriptionRoutes } from './routes/subscriptions/subscription-routes.ts';
import { recordWrongMethods, unreadableWebhooks } from './routes/webhooks/early-rejections.ts';
import { originalRoutes } from './routes/webhooks/original-routes.ts';
import { routedUrl } from './server/request/sub-path.ts';
import { webhookRoutes } from './routes/webhooks/webhook-routes.ts';
import { withholdingSecrets } from './routes/common/withholding.ts';
import type { ProxyWatch } from './admission/access/proxy-watch.ts';
import type { ItemRouteDeps } from './routes/items/deps.ts';
import type { WebhookRouteDeps } from './routes/webhooks/deps.ts';
import type { EventRouteDeps } from './routes/events/deps.ts';
import type { SubscriptionRouteDeps } from './routes/subscriptions/deps.ts';
import type { SetupRouteDeps } from './routes/setup/deps.ts';
import type { HistoryRouteDeps } from './routes/history/deps.ts';

export { urlOf } from './server/base-app.ts';

/** What this file and the checks before the routes need. */
type ClientAppDeps = ServerDeps &
  AuthenticationDeps &
  LocalOnlyDeps &
  SpaceDeps &
  LoadShedderDeps & {
    readonly proxyWatch: ProxyWatch;
    /** Null turns rate limits off. */
    readonly rateLimit: RateLimit | null;
    readonly corsOrigins: CorsOrigins;
    /** Null turns tracing off. */
    readonly tracer: SpanTracer | null;
    /** Whether this application serves /metrics. Otherwise `buildOpsApp` does, on its own port. */
    readonly servesMetrics: boolean;
  };

export type AppDeps = ClientAppDeps &
  ItemRouteDeps &
  WebhookRouteDeps &
  EventRouteDeps &
  SubscriptionRouteDeps &
  SetupRouteDeps &
  HistoryRouteDeps &
  ClientRouteDeps &
  NoticeRouteDeps &
  StatusRouteDeps;

/** Every application for clients. */
async function prepareForClients(app: FastifyInstance, deps: AppDeps): Promise<() => void> {
  installResponseShare(app);
  keepPathInHeaders(app, deps);
  recordMisdirectedPosts(app, deps.clients);
  recordPostTimes(app, deps.history.recorder);
  const { corsOrigins, tracer } = deps;
  const beforeChecks = async () => (corsOrigins === null ? undefined : installCors(app, corsOrigins));
  return prepare(app, deps, { tracer, beforeChecks, onUnreadable: unreadableWebhooks(app, deps) }, () => [
    leaveToNextInstance(deps),
    (request) => deps.proxyWatch.see(request, deps),
    checkHost(deps.allowedHosts, () => deps.keys?.areRequired() !== true),
    authenticate(app, deps),
    keepLocal(deps),
    limitRate(app, deps.rateLimit),
    chooseSpace(app, deps),
    checkParameters,
    parseJsonBodies(app),
    limitBodies(),
  ]);
}

/** Builds the application for clients. Routes with their own body parsers are plugins, which keep these to themselves. */
export async function buildApp(deps: AppDeps): Promise<FastifyInstance> {
  const app = fastify(serverOptions(deps, routedUrl));
  installLoadShedder(app, deps);
  lookAgainForNames(app, deps);
  const addAllowedMethods = await prepareForClients(app, deps);
  const reading = withholdingSecrets(deps);
  saveRoute(app, deps);
  await app.register(batchRoute, deps);
  await app.register(webhookRoutes, deps);
  recordWrongMethods(app, deps);
  itemRoutes(app, reading);
  erasureRoute(app, deps);
  originalRoutes(app, reading);
  feedRoute(app, reading);
  sourceRoutes(app, deps);
  clientRoutes(app, deps);
  trafficRoute(app, deps);
  accessRoutes(app, deps);
  noticeRoutes(app, deps);
  eventRoutes(app, reading);
  await subscriptionRoutes(app, deps);
  setupRoutes(app, deps);
  documentRoutes(app);
  manualRoutes(app);
  problemPages(app);
  consoleRoutes(app);
  fontRoutes(app);
  const showsReasons = (): boolean => deps.servesMetrics && deps.keys?.areRequired() !== true;
  healthRoutes(app, { ...deps, showsReasons });
  // A plugin, so that its check of the host leaves requests with an API key alone.
  if (deps.servesMetrics) await app.register(async (plugin) => metricsRoute(plugin, deps));
  statusRoutes(app, deps, 'console');
  addAllowedMethods();
  return app;
}

/**
 * Builds the application for streams from nginx: batches over HTTP/2 without TLS. Over HTTP/1.1, nginx stops sending a
 * request for good if the response has begun and we read slowly.
 */
export async function buildStreamApp(deps: AppDeps): Promise<FastifyInstance> {
  const app = fastify({ ...serverOptions(deps, routedUrl), http2: true } as FastifyServerOptions);
  offerStreamAddress(app, deps);
  const addAllowedMethods = await prepareForClients(app, deps);
  await app.register(batchRoute, deps);
  addAllowedMethods();
  return app;
}

/** Builds the application for metrics, health checks and the status page on their own port. */
export function buildOpsApp(
  deps: ServerDeps,
  status?: StatusRouteDeps & { readonly targets?: readonly MetricsTarget[] | undefined },
): Promise<FastifyInstance> {
  return buildHealthApp({ ...deps, ...status }, (app) => {
    if (status === undefined) return;
    statusRoutes(app, status, 'status');
    fontRoutes(app);
    if (status.targets !== undefined) allMetricsRoute(app, { ...status, targets: status.targets });
  });
}
