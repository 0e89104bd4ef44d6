// Sees each request before Fastify does. In an overload, it refuses the excess of a sender by the headers alone.
import type { IncomingMessage, ServerResponse } from 'node:http';
import { unescape } from 'node:querystring';
import type { FastifyInstance } from 'fastify';
import { costOfBytes } from '../../../features/items/fair-queue.ts';
import type { Source, SourceLookup } from '../../../features/sources/source.ts';
import type { Described } from '../../../features/rejected/describe-request.ts';
import type { KeyCheck } from '../../../features/auth/keyring.ts';
import type { Readiness } from '../../../lib/observability/readiness.ts';
import type { IsTrustedProxy } from '../../../lib/trusted-proxy.ts';
import { MAX_BODY_BYTES } from '../../server/limits.ts';
import { requestIdOf } from '../../server/request/request-headers.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { recordRejection, type RejectionDeps } from '../rejections/rejections.ts';
import { routedUrl, SENDING, SOURCE_ROUTE } from '../../server/request/sub-path.ts';
import type { ClientRecords } from '../rejections/client-records.ts';
import { countProxyFailures, FAILURE_REPORT, reportedIn } from './proxy-failures.ts';
import { isVerified, type QuickVerifyDeps } from './quick-verify.ts';
import { countRefusal, OVERLOADED, type RefusalDeps, sendRefusal, TOO_MANY } from './refusals.ts';
import { senderOfClient, senderOfSource } from './senders.ts';
import { MIN_BACKLOG, type Turn, type FairScheduler } from './fair-scheduler.ts';

const TO_SOURCE = /^\/+v1\/+sources\/+([^/?]+)\/*(?:\?|$)/;
/** nginx reports the webhooks that it refuses, or one in sixteen, with their query. It passes no request of a client here. */
const REPORT_URL = /^\/problem\/refused-webhook(?:\?|$)/;
const REFUSED_BY_PROXY = new ProblemError(
  'overloaded',
  'nginx refused it, because too many webhooks from this IP address were open',
);
const FLOODED = new ProblemError('rate-limited', 'too many requests with a wrong signature, password or token');

export type LoadShedderDeps = QuickVerifyDeps &
  RefusalDeps &
  RejectionDeps & {
    readonly scheduler: FairScheduler;
    readonly sources: SourceLookup;
    readonly keys: KeyCheck | null;
    readonly clients: ClientRecords;
    readonly readiness: Readiness;
    readonly isTrustedProxy: IsTrustedProxy;
  };

export function installLoadShedder(app: FastifyInstance, deps: LoadShedderDeps): void {
  const { scheduler, floods, readiness } = deps;
  const countFailure = countProxyFailures(app, deps.metrics);
  let unverifiedWaiting = 0;

  /** What it lets pass can still be refused in its route, see `awaitTurn`. */
  const admit = (request: IncomingMessage, response: ServerResponse): void => {
    const { method = '', url = '', headers } = request;
    const isFailure = url.startsWith(FAILURE_REPORT);
    if ((isFailure || REPORT_URL.test(url)) && deps.isTrustedProxy(request.socket.remoteAddress)) {
      if (isFailure) countFailure(request);
      else countRefusedWebhook(request, deps);
      // Without a body, so that nginx keeps the connection.
      return void response.writeHead(403, { 'content-length': 0 }).end();
    }
    const isCalm = !floods.isAny && scheduler.waiting === 0 && !response.destroyed;
    // Browsers need the headers of CORS, and a shutdown closes connections.
    const isPlain = SENDING.includes(method) && headers.origin === undefined && !readiness.isDraining;
    if (isCalm || !isPlain) return route(request, response);
    const source = sourceAt(method, url, deps);
    if (source !== undefined) return admitWebhook(source, request, response);
    if (url !== '/v1/items') return route(request, response);
    const post = { ...described(request, deps), caller: deps.keys?.callerOf(headers.authorization) ?? null };
    if (!scheduler.isFull(senderOfClient(post))) return route(request, response);
    scheduler.refuseSoon(() => {
      deps.clients.rejected(post, TOO_MANY);
      sendRefusal(response, OVERLOADED, { id: post.id, route: url }, deps);
    });
  };

  const admitWebhook = (source: Source, request: IncomingMessage, response: ServerResponse): void => {
    const client = described(request, deps);
    const sender = senderOfSource(source);
    const unverified = floods.senderOf(source, client, sender.burst);
    const refuse = (problem = OVERLOADED): void => {
      record(problem, source, client, deps, { mayBeSigned: problem !== FLOODED && unverified?.mayBeSigned !== false });
      sendRefusal(response, problem, { id: client.id, route: SOURCE_ROUTE }, deps);
    };
    if (response.destroyed || scheduler.isFull(sender)) return scheduler.refuseSoon(refuse);
    if (unverified === null) return route(request, response);
    const bytes = Math.min(Number(request.headers['content-length'] ?? 0), MAX_BODY_BYTES);
    const check = (turn: Turn): void => {
      // With time to spare, the route stores a webhook with a wrong signature, so that it can be recovered.
      // Its own burst is no reason to drop it.
      const isRecoverable = floods.senderOf(source, client)?.isRecoverable !== false;
      const othersWaiting = scheduler.waiting - (isRecoverable ? unverifiedWaiting : 0);
      if (turn === 'granted' && othersWaiting <= MIN_BACKLOG / 2) return route(request, response);
      const isRight = unverified.mayBeSigned && isVerified(source, request, client, deps);
      if (isRight ?? turn === 'granted') route(request, response);
      else refuse(isRight === false && unverified.mayBeSigned ? FLOODED : OVERLOADED);
    };
    unverifiedWaiting++;
    void Promise.resolve(scheduler.take(unverified, costOfBytes(bytes), () => response.destroyed)).then((turn) => {
      unverifiedWaiting--;
      return turn === 'granted' ? check(turn) : scheduler.refuseSoon(() => check(turn));
    });
  };

  const route = (request: IncomingMessage, response: ServerResponse): void => {
    if (!response.destroyed) app.routing(request, response);
  };

  app.server
    .on('connection', () => scheduler.accepted())
    .removeAllListeners('request')
    .on('request', (request: IncomingMessage, response: ServerResponse) =>
      scheduler.afterAccepting(() => admit(request, response)),
    );
}

const sourceAt = (method: string, url: string, { sources }: LoadShedderDeps): Source | undefined =>
  sources.get(unescape(TO_SOURCE.exec(routedUrl({ method, url, headers: {} }))?.[1] ?? ''));

/** Our nginx leaves only the address of the client in X-Forwarded-For. */
function described(
  { method = '', headers, socket: { remoteAddress } }: IncomingMessage,
  { isTrustedProxy }: LoadShedderDeps,
) {
  const forwarded = isTrustedProxy(remoteAddress)
    ? headers['x-forwarded-for']?.toString().split(',').at(-1)
    : undefined;
  return { id: requestIdOf(headers), method, ip: forwarded?.trim() ?? remoteAddress ?? '', headers };
}

function record(
  problem: ProblemError,
  source: Source,
  client: Described,
  deps: LoadShedderDeps,
  { mayBeSigned = true, count = 1 },
): void {
  recordRejection(problem, source, client, deps);
  deps.metrics.sourceWebhooks.inc({ source: source.name, outcome: mayBeSigned ? 'failed' : 'invalid' }, count);
  if (mayBeSigned) countRefusal('overloaded', source, deps, count);
}

function countRefusedWebhook(report: IncomingMessage, deps: LoadShedderDeps): void {
  const { method, url, count } = reportedIn(report);
  const source = sourceAt(method, url, deps);
  if (source === undefined) return;
  const headers = { 'user-agent': report.headers['user-agent'] };
  record(REFUSED_BY_PROXY, source, { ...described(report, deps), method, headers }, deps, { count });
  if (!SENDING.includes(method)) return;
  const labels = { method, route: SOURCE_ROUTE, status_code: '503' };
  for (let i = 0; i < count; i++) deps.metrics.httpRequestDuration.observe(labels, 0);
}
