// What every HTTP application has: the options of its server, request ids, the log line and errors as problems.
import type { IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import {
  type FastifyInstance,
  type FastifyReply,
  type FastifyRequest,
  type FastifyServerOptions,
  LogController,
} from 'fastify';
import { type IsTrustedProxy, withoutPorts } from '../../lib/trusted-proxy.ts';
import type { Logger } from '../../lib/observability/logger.ts';
import type { CommonMetrics } from '../../lib/observability/common-metrics.ts';
import type { Readiness } from '../../lib/observability/readiness.ts';
import type { SpanTracer } from '../../lib/observability/tracing-spans.ts';
import { type Check, installChecks } from './checks.ts';
import { limitBodyTime } from './body-timeout.ts';
import * as limits from './limits.ts';
import { originForm, requestIdOf } from './request/request-headers.ts';
import { collectAllowedMethods, hideRareMethod, restoreMethod } from './response/allowed-methods.ts';
import { checkUrl, installErrorHandler, renderError } from './response/error-handler.ts';
import { checkProtocol, type UnreadableHandler } from './response/protocol-errors.ts';
import { installRequestLog, recordRequest } from './request-log.ts';
import { traceRequests } from './request-trace.ts';

type Options = {
  /** Null turns tracing off. */
  readonly tracer: SpanTracer | null;
  readonly onUnreadable?: UnreadableHandler;
  /** Adds hooks that must see a request before any check can reject it. */
  readonly beforeChecks?: () => Promise<void>;
};

export type ServerDeps = {
  readonly logger: Logger;
  readonly metrics: CommonMetrics;
  readonly readiness: Readiness;
  readonly isTrustedProxy: IsTrustedProxy;
};

/** Where an application listens, as `http://host:port`. */
export function urlOf({ server }: FastifyInstance): string {
  const { address, family, port } = server.address() as AddressInfo;
  return `http://${family === 'IPv6' ? `[${address}]` : address}:${port}`;
}

/** Call the returned function when all routes are added. */
export async function prepare(
  app: FastifyInstance,
  { logger, metrics, readiness }: ServerDeps,
  { tracer, onUnreadable, beforeChecks }: Options,
  furtherChecks: () => readonly (Check | null)[] = () => [],
): Promise<() => void> {
  installRequestLog(app, logger, metrics);
  installErrorHandler(app);
  await beforeChecks?.();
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
  restoreMethod(request.raw);
  void reply.header('x-request-id', request.id);
  const { headers } = request.raw;
  const forwardedFor = headers['x-forwarded-for'];
  if (forwardedFor?.includes(':') === true) headers['x-forwarded-for'] = withoutPorts(String(forwardedFor));
};

/**
 * Closes the connection after each response during a shutdown, so that no later request is cut. HTTP/2 has no such
 * header, and nginx opens a connection for each stream.
 */
function endConnectionWhenDraining({ raw }: FastifyRequest, reply: FastifyReply, readiness: Readiness): void {
  if (readiness.isDraining && raw.httpVersionMajor === 1) void reply.header('connection', 'close');
}

export function serverOptions(
  { logger, metrics, readiness, isTrustedProxy }: ServerDeps,
  routedUrl: (request: IncomingMessage) => string = originForm,
): FastifyServerOptions {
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
      // Node would look only every 30 s.
      connectionsCheckingInterval: 2_000,
      // For HTTP/2, whose default is 128. Beyond it, Node resets the stream, so `checkProtocol` must come first.
      maxHeaderListPairs: 2 * limits.MAX_HEADERS,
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
    rewriteUrl(request) {
      const url = routedUrl(request);
      hideRareMethod(request);
      return url;
    },
    // Accept requests on open connections during a shutdown.
    return503OnClosing: false,
    allowErrorHandlerOverride: false,
    // For a URL that cannot be decoded: Fastify responds before all hooks.
    frameworkErrors: (error, request, reply) => {
      restoreMethod(request.raw);
      void reply.header('x-request-id', request.id);
      endConnectionWhenDraining(request, reply, readiness);
      renderError(error, request, reply);
      recordRequest(request, reply, logger, metrics);
    },
  } as FastifyServerOptions;
}
