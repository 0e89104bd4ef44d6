// Logs and measures each request.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { PUSH_CALLER } from '../../features/auth/keyring.ts';
import type { CommonMetrics } from '../../lib/observability/common-metrics.ts';
import type { Logger } from '../../lib/observability/logger.ts';
import type { Problem } from './response/problems.ts';
import { endTrace } from './request-trace.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** The outcome of a save and its digest, or the counts of a batch, for the log line. */
    saveLog: SaveLog | null;
    /** The number of delivered events, for the log line. */
    feedLog: { readonly events: number } | null;
    /** Set by routes that call `recordRequest` themselves, because Fastify does not report every aborted response. */
    isRecordedByRoute: boolean;
    /** The error or problem behind an error response. */
    failure: Error | Problem | null;
  }
  interface FastifyContextConfig {
    /** Health checks and scrapes: logged at debug level only, not measured. */
    isProbe?: boolean;
    /** Responses without an end, whose duration is not measured. */
    isEndless?: boolean;
  }
}

type SaveLog =
  | {
      readonly outcome: string;
      readonly digest?: string;
      readonly source?: string;
      /** The deduplication key was missing in a webhook. */
      readonly lacksKey?: boolean;
    }
  | ({ readonly mode: string; readonly end?: string } & BatchCounts)
  | { readonly mode: 'source'; readonly source: string; readonly saved: number; readonly duplicates: number };

/** Labels of unknown routes, whose URLs and methods clients can invent. */
export const UNKNOWN_ROUTE = 'unknown';
const OTHER_METHOD = 'other';

const SERVER_ERRORS = [500, 503, 507];
/** Only nginx sends these, and reports them to an instance. */
export const PROXY_ERRORS = [502, 504];
/** These start with all buckets. Rules read those of successes, and errors of saves come in bursts that would distort a quantile. */
const TIMED_STATUSES: Readonly<Record<string, readonly number[]>> = {
  'POST /v1/items': [200, 201, 409, ...SERVER_ERRORS],
  'POST /v1/items/batch': SERVER_ERRORS,
  'POST /v1/sources/:source': [200, 201, ...SERVER_ERRORS],
};

/** Installs the hooks. Call it before any route is registered. */
export function installRequestLog(app: FastifyInstance, logger: Logger, metrics: CommonMetrics): void {
  app.decorateRequest('saveLog', null);
  app.decorateRequest('feedLog', null);
  app.decorateRequest('isRecordedByRoute', false);
  app.decorateRequest('failure', null);
  for (const status of [400, 404]) metrics.httpRequestDuration.zeroCount(labelsOf(OTHER_METHOD, UNKNOWN_ROUTE, status));
  app.addHook('onRoute', ({ method, url }) => {
    const methods = [method].flat();
    // That route only responds with 405.
    if (methods.includes('TRACE')) return;
    for (const name of methods) if (name !== 'HEAD' && name !== 'OPTIONS') startSeries(metrics, name, url);
  });
  app.addHook('onResponse', (request, reply, done) => {
    if (!request.isRecordedByRoute) recordRequest(request, reply, logger, metrics);
    done();
  });
}

export function recordRequest(
  request: FastifyRequest,
  reply: FastifyReply,
  logger: Logger,
  metrics: CommonMetrics,
): void {
  const { url: route = UNKNOWN_ROUTE, config } = request.routeOptions;
  const { isProbe = false, isEndless = false } = config;
  const { statusCode: status, elapsedTime } = reply;
  const isMeasured = !isProbe && !(isEndless && status === 200);
  const { trace, caller } = request;
  if (isMeasured) metrics.httpRequestDuration.observe(labelsOf(request.method, route, status), elapsedTime / 1_000);
  const fields = {
    requestId: request.id,
    method: request.method,
    route,
    status,
    durationMs: Math.round(elapsedTime * 1_000) / 1_000,
    // There is no caller if the request was rejected before authentication.
    client: caller?.client,
    keyId: caller?.keyId,
    space: request.chosenSpace,
    ...request.saveLog,
    ...request.feedLog,
    ...trace?.ids,
    ...failureFields(request, status),
  };
  endTrace(request, status);
  logger[levelFor(request, status, isProbe)](fields, 'request');
}

/** rate() misses the first requests of a series that did not exist. So those that rules and dashboards read start at 0. */
function startSeries({ httpRequestDuration }: CommonMetrics, method: string, route: string): void {
  const isInErrorBudget = route.startsWith('/v1/items') || route === '/v1/sources/:source';
  for (const status of isInErrorBudget ? SERVER_ERRORS : [500])
    httpRequestDuration.zeroCount(labelsOf(method, route, status));
  const timed = TIMED_STATUSES[`${method} ${route}`];
  if (timed === undefined) return;
  for (const status of timed) httpRequestDuration.zero(labelsOf(method, route, status));
  for (const status of PROXY_ERRORS) httpRequestDuration.zeroCount(labelsOf(method, route, status));
}

export function labelsOf(method: string, route: string, status: number) {
  const isForeign = route === UNKNOWN_ROUTE || status === 405;
  return { method: isForeign ? OTHER_METHOD : method, route, status_code: String(status) };
}

function levelFor(request: FastifyRequest, status: number, isProbe: boolean): 'debug' | 'info' | 'warn' | 'error' {
  if (isProbe) return 'debug';
  if (isBug(request, status)) return 'error';
  // The push workers ask all the time, also without events, and log their failed pushes themselves.
  if (request.caller === PUSH_CALLER && status < 400) return 'debug';
  return status > 500 ? 'warn' : 'info';
}

/** Client errors and store failures are logged with their message, bugs with their stack. */
function failureFields(request: FastifyRequest, status: number): Record<string, unknown> | null {
  const { failure } = request;
  if (failure == null) return null;
  return isBug(request, status) ? { err: failure } : { reason: failure.message };
}

/** With a successful status, a failure belongs to one item of a batch and is kept only if it is a bug. */
function isBug({ failure }: FastifyRequest, status: number): boolean {
  return status === 500 || (failure != null && status < 400);
}

export type BatchCounts = {
  readonly saved: number;
  readonly replayed: number;
  readonly duplicates: number;
  /** How many of the duplicates and replays have `contentDiffers` or `uncompared`. Missing if there are none. */
  readonly differing?: number;
  readonly uncompared?: number;
  /** How many of the duplicates have `outdated`. They do not count as `differing`. */
  readonly outdated?: number;
  /** Only with `Prefer: results=changes`. A retry counts a replayed item as its first attempt did. */
  readonly new?: number;
  readonly changed?: number;
  readonly unchanged?: number;
  /** How many of the saved and replayed items have `warnings`. Missing if there are none. */
  readonly warned?: number;
  readonly failed: number;
};
