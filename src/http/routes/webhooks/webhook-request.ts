// Turns an HTTP request into a webhook.
import { randomUUID } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import type { Body } from '../../../model/body/body.ts';
import { isSignature } from '../../../features/sources/signing/auth-scheme.ts';
import { isPresent } from '../../../features/sources/signing/signed-text.ts';
import type { Source } from '../../../features/sources/source.ts';
import type { Webhook } from '../../../features/sources/webhook.ts';
import { eventIn } from '../../../features/sources/query-event.ts';
import { firstOf, proxyAttemptOf, reachedAt } from '../../admission/access/forwarded.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { checkedSubPath, queryOf, sentUrlOf, subPathOf } from '../../server/request/sub-path.ts';
import { receivedIn } from './webhook-body.ts';
import type { WebhookRouteDeps } from './deps.ts';

export function webhookOf(request: FastifyRequest, body: Body, deps: WebhookRouteDeps): Webhook {
  const { sent, unpacked } = receivedIn(request);
  return {
    id: proxyAttemptOf(request, deps) ?? randomUUID(),
    method: request.method,
    headers: headersAsSent(request),
    headerNames: request.raw.rawHeaders.filter((_, i) => i % 2 === 0),
    path: checkedSubPath(request),
    query: queryOf(request),
    urls: () => urlsOf(request, deps),
    bytes: sent,
    unpacked,
    body,
  };
}

/** Some senders check a new address with a GET; most accept any 200. Others send events in its query or path. */
export const hasNoEvent = (request: FastifyRequest, source: Source): boolean =>
  request.method === 'HEAD' ||
  (isGetWithoutEvent(request, source) && !(source.takesQueries && subPathOf(request) !== ''));

const isGetWithoutEvent = (request: FastifyRequest, source: Source): boolean =>
  request.method === 'GET' && eventIn(queryOf(request), source) === '';

/** Whether the query has more than the secret. */
export const hasQuery = ({ query }: Webhook, { secretParameter }: Source): boolean =>
  eventIn(query, { takesQueries: true, secretParameter }) !== '';

/** Some clients add `{}` to every request. */
const MAX_EMPTY_BODY_BYTES = 2;

/** Throws a `bad-request` problem for a GET whose event can only be in its body, which Fastify does not read. */
export function rejectUnreadBody(request: FastifyRequest, source: Source): void {
  const { 'content-length': length, 'transfer-encoding': coding } = request.headers;
  const hasBody = Number(length) > MAX_EMPTY_BODY_BYTES || coding !== undefined;
  if (hasBody && isGetWithoutEvent(request, source))
    throw new ProblemError('bad-request', 'the body of a GET is not read; send the event with POST');
}

/** Throws a `bad-request` problem for a GET with a signature and a query. That is an event, but anybody could change it. */
export function rejectUnsignedQuery(webhook: Webhook, source: Source): void {
  const isSigned = source.signer?.ways.some((way) => isSignature(way) && isPresent(way, webhook)) === true;
  if (webhook.method === 'GET' && isSigned && hasQuery(webhook, source))
    throw new ProblemError('bad-request', 'the signature does not cover the query; send the event in a body with POST');
}

/** An invalid or repeated Content-Type was changed, so that the body could be read. */
function headersAsSent({ headers, raw: { rawHeaders } }: FastifyRequest): Webhook['headers'] {
  const at = rawHeaders.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === 'content-type');
  const type = at === -1 ? headers['content-type'] : rawHeaders[at + 1];
  return type === headers['content-type'] ? headers : { ...headers, 'content-type': type };
}

const LOOPBACK = /^(?:localhost|127\.[\d.]+|\[::1\])(?::|$)/;

/** The likeliest one first. A proxy may have ended TLS, or changed the host, without saying so or being trusted. */
function urlsOf(request: FastifyRequest, deps: WebhookRouteDeps): string[] {
  const { headers } = request;
  const [path = ''] = sentUrlOf(request).split('?', 1);
  const { host, prefix } = reachedAt(request, deps);
  const others = [firstOf(headers['x-forwarded-host']), firstOf(headers.host)];
  const bases = [...(prefix !== '' || !others.includes(host) ? [host + prefix] : []), ...others].flatMap((base) => {
    const schemes =
      LOOPBACK.test(base.split('/', 1)[0] ?? '') && request.protocol !== 'https'
        ? ['http', 'https']
        : ['https', 'http'];
    return base === '' ? [] : schemes.map((scheme) => `${scheme}://${base}`);
  });
  return [...new Set(deps.publicUrl === null ? bases : [deps.publicUrl, ...bases])].map((base) => base + path);
}
