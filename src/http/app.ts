// Builds the HTTP applications from their dependencies. Does not listen or read settings.
import type { AddressInfo } from 'node:net';
import fastify, {
  type FastifyInstance,
  type FastifyReply,
  type FastifyRequest,
  type FastifyServerOptions,
  LogController,
} from 'fastify';
import type { AppDeps, OpsDeps, StatusDeps } from './app-deps.ts';
import { eventRoutes } from './events/event-routes.ts';
import { consoleRoutes, fontRoutes } from './pages/console-routes.ts';
import { documentRoutes } from './pages/document-routes.ts';
import { problemPages } from './pages/problem-pages.ts';
import { statusRoutes } from './pages/status-routes.ts';
import { accessRoutes } from './evidence/access-routes.ts';
import { noticeRoutes } from './notices/notice-routes.ts';
import { sourceRoutes } from './evidence/source-routes.ts';
import { allMetricsRoute, type MetricsTarget } from './routes/all-metrics-route.ts';
import { feedRoute } from './routes/feed-route.ts';
import { itemRoutes } from './routes/item-routes.ts';
import { healthRoutes, metricsRoute } from './routes/ops-routes.ts';
import { batchRoute } from './save/batch-route.ts';
import { saveRoute } from './save/save-route.ts';
import { collectAllowedMethods } from './response/allowed-methods.ts';
import { authenticate } from './access/authentication.ts';
import { parseJsonBodies } from './request/body-parser.ts';
import { limitBodyTime } from './limits/body-timeout.ts';
import { type Check, installChecks } from './server/checks.ts';
import { installCors } from './access/cors.ts';
import { checkUrl, installErrorHandler, renderError } from './response/error-handler.ts';
import { keepPathInHeaders } from './access/forwarded.ts';
import { checkHost } from './access/known-hosts.ts';
import * as limits from './limits/limits.ts';
import { installResponseShare, limitBodies } from './limits/memory-share.ts';
import { leaveToNextInstance } from './server/next-instance.ts';
import { checkProtocol, type UnreadableHandler } from './response/protocol-errors.ts';
import { limitRate } from './limits/rate-limit.ts';
import { requestIdOf } from './request/request-headers.ts';
import { installRequestLog, recordRequest } from './server/request-log.ts';
import { traceRequests } from './server/request-trace.ts';
import { lookAgainForNames } from './setup/look-again.ts';
import { setupRoutes } from './setup/setup-routes.ts';
import { subscriptionRoutes } from './subscriptions/subscription-routes.ts';
import { withoutPorts } from './access/trusted-proxy.ts';
import { recordWrongMethods, unreadableWebhooks } from './webhooks/early-rejections.ts';
import { originalRoutes } from './webhooks/original-routes.ts';
import { routedUrl } from './webhooks/sub-path.ts';
import { webhookRoutes } from './webhooks/webhook-routes.ts';

/** Every application for clients. */
async function prepareForClients(app: FastifyInstance, deps: AppDeps): Promise<() => void> {
  installResponseShare(app);
  keepPathInHeaders(app, deps);
  return prepare(app, deps, { ...deps, onUnreadable: unreadableWebhooks(app, deps) }, () => [
    leaveToNextInstance(deps),
    (request) => deps.proxyWatch.see(request, deps),
    checkHost(deps.allowedHosts, () => deps.keys?.areRequired() !== true),
    authenticate(app, deps),
    limitRate(app, deps.rateLimit),
    parseJsonBodies(app),
    limitBodies(),
  ]);
}

/** Builds the application for clients. Routes with their own body parsers are plugins, which keep these to themselves. */
export async function buildApp(deps: AppDeps): Promise<FastifyInstance> {
  const app = fastify(serverOptions(deps));
  lookAgainForNames(app, deps);
  const addAllowedMethods = await prepareForClients(app, deps);
  saveRoute(app, deps);
  await app.register(batchRoute, deps);
  await app.register(webhookRoutes, deps);
  recordWrongMethods(app, deps);
  itemRoutes(app, deps);
  originalRoutes(app, deps);
  feedRoute(app, deps);
  sourceRoutes(app, deps);
  accessRoutes(app, deps);
  noticeRoutes(app, deps);
  eventRoutes(app, deps);
  await subscriptionRoutes(app, deps);
  setupRoutes(app, deps);
  documentRoutes(app);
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
  const app = fastify({ ...serverOptions(deps), http2: true } as FastifyServerOptions);
  const addAllowedMethods = await prepareForClients(app, deps);
  await app.register(batchRoute, deps);
  addAllowedMethods();
  return app;
}

/** Builds the application for metrics, health checks and the status page on their own port. */
export async function buildOpsApp(
  deps: OpsDeps,
  status?: StatusDeps & { readonly targets?: readonly MetricsTarget[] | undefined },
): Promise<FastifyInstance> {
  const app = fastify(serverOptions(deps));
  const addAllowedMethods = await prepare(app, deps, { corsOrigins: null, tracer: null });
  problemPages(app);
  healthRoutes(app, { ...deps, showsReasons: () => true });
  metricsRoute(app, { ...deps, ...status });
  if (status !== undefined) {
    statusRoutes(app, status, 'status');
    fontRoutes(app);
  }
  if (status?.targets !== undefined) allMetricsRoute(app, { ...status, targets: status.targets });
  addAllowedMethods();
  return app;
}

/** Where an application listens, as `http://host:port`. */
export function urlOf({ server }: FastifyInstance): string {
  const { address, family, port } = server.address() as AddressInfo;
  return `http://${family === 'IPv6' ? `[${address}]` : address}:${port}`;
}

async function prepare(
  app: FastifyInstance,
  { logger, metrics, readiness }: OpsDeps,
  { corsOrigins, tracer, onUnreadable }: Pick<AppDeps, 'corsOrigins' | 'tracer'> & { onUnreadable?: UnreadableHandler },
  furtherChecks: () => readonly (Check | null)[] = () => [],
): Promise<() => void> {
  installRequestLog(app, logger, metrics);
  installErrorHandler(app);
  if (corsOrigins !== null) await installCors(app, corsOrigins);
  app.server.maxConnections = limits.MAX_CONNECTIONS;
  installChecks(app, [
    // The first one, so that every response has the id.
    identify,
    traceRequests(app, tracer),
    limitBodyTime(app),
    checkProtocol(app, logger, onUnreadable),
    checkUrl,
    ...furtherChecks(),
  ]);
  app.addHook('onSend', (request, reply, _payload, done) => {
    endConnectionWhenDraining(request, reply, readiness);
    done();
  });
  return collectAllowedMethods(app);
}

const identify: Check = (request, reply) => {
  void reply.header('x-request-id', request.id);
  const { headers } = request.raw;
  const forwardedFor = headers['x-forwarded-for'];
  if (forwardedFor?.includes(':') === true) headers['x-forwarded-for'] = withoutPorts(String(forwardedFor));
};

/**
 * Closes the connection after each response during a shutdown, so that no later request is cut. HTTP/2 has no such
 * header, and nginx opens a connection for each stream.
 */
function endConnectionWhenDraining(
  { raw }: FastifyRequest,
  reply: FastifyReply,
  readiness: OpsDeps['readiness'],
): void {
  if (readiness.isDraining && raw.httpVersionMajor === 1) void reply.header('connection', 'close');
}

function serverOptions({ logger, metrics, readiness, isTrustedProxy }: OpsDeps): FastifyServerOptions {
  return {
    loggerInstance: logger,
    // Requests need no logger of their own: `recordRequest` writes their id into their one line.
    childLoggerFactory: (parent) => parent,
    // Plugins start at once. On a busy machine, the default timeout of 10 s would end the process.
    pluginTimeout: 0,
    logController: new LogController({ disableRequestLogging: true }),
    genReqId: (request) => requestIdOf(request.headers),
    requestIdHeader: false,
    trustProxy: (address) => isTrustedProxy(address),
    bodyLimit: limits.MAX_BODY_BYTES,
    // `limitBodyTime` replaces it.
    requestTimeout: 0,
    keepAliveTimeout: limits.KEEP_ALIVE_TIMEOUT_MS,
    http: {
      maxHeaderSize: limits.MAX_HEADER_BYTES,
      headersTimeout: limits.HEADERS_TIMEOUT_MS,
      // `checkProtocol` replaces it.
      requireHostHeader: false,
      // By default Node takes the first of two Host or Authorization headers. A proxy might take the last one.
      joinDuplicateHeaders: true,
    },
    routerOptions: {
      // The router's default limit (100) would return its own error for a long id.
      maxParamLength: limits.MAX_HEADER_BYTES,
      // Clients that join a base URL and a path often send two slashes.
      ignoreTrailingSlash: true,
      ignoreDuplicateSlashes: true,
    },
    rewriteUrl: routedUrl,
    // Accept requests on open connections during a shutdown.
    return503OnClosing: false,
    allowErrorHandlerOverride: false,
    // For a URL that cannot be decoded: Fastify responds before all hooks.
    frameworkErrors: (error, request, reply) => {
      void reply.header('x-request-id', request.id);
      endConnectionWhenDraining(request, reply, readiness);
      renderError(error, request, reply);
      recordRequest(request, reply, logger, metrics);
    },
  } as FastifyServerOptions;
}
