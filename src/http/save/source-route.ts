// /v1/sources/{source}: webhooks of senders that cannot be changed.
import { randomUUID } from 'node:crypto';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteShorthandOptions } from 'fastify';
import { PUSH_HEADER } from '../../access/keyring.ts';
import { ServiceFailure } from '../../items/errors.ts';
import { type DeliveredBody, itemsOf, withFields } from '../../sources/delivered-item.ts';
import type { Delivery } from '../../sources/delivery.ts';
import { answerToCheck, type Echo } from '../../sources/echo.ts';
import type { Source } from '../../sources/source-file.ts';
import { spaceIn } from '../server/authentication.ts';
import { addBodyParser } from '../server/body-parser.ts';
import { ProblemError } from '../server/problems.ts';
import type { AppDeps } from '../app-deps.ts';
import { pathOf } from '../server/responses.ts';
import { type Body, checkItemCount, checkItemSize, eventInQuery, NO_BODY, readBody } from './delivered-body.ts';
import { isAlwaysNew, saveDelivered, type StoredOutcome } from './delivery-save.ts';
import { afterOtherRequests, proxyAttemptOf, respondTo } from './save-request.ts';

const noSource = (): ProblemError => new ProblemError('not-found', 'there is no source with this name');

type Params = { readonly source: string };

export async function sourceRoutes(app: FastifyInstance, deps: AppDeps): Promise<void> {
  const { sources } = deps;
  const find = ({ params }: FastifyRequest): Source | undefined => sources.get((params as Params).source);
  const isSigned = (request: FastifyRequest): boolean => find(request)?.asksFor === 'signature';
  const sourceOf = (request: FastifyRequest): Source => {
    const source = find(request);
    if (source === undefined) throw noSource();
    return source;
  };
  app.addHook('onRequest', (request, _reply, done) => {
    const { headers, method, mediaType } = request;
    // With `"dedupKey": "delivery"`, one event would go round for ever.
    const mark = headers[PUSH_HEADER];
    if (mark !== undefined && mark === deps.subscriptions?.pushMark)
      throw new ProblemError('bad-request', 'a subscription pushes its items to this service itself');
    // Check the source first, so that an unknown one is always a 404.
    const asksFor = method === 'OPTIONS' ? find(request)?.asksFor : sourceOf(request).asksFor;
    // Without a key or secret, any website could make the browser of a user post here.
    const isOpen = asksFor === 'nothing' || (asksFor === 'api-key' && deps.keys?.areRequired() !== true);
    if (isOpen && isForeign(request, deps.corsOrigins))
      throw new ProblemError('bad-request', 'this source accepts no requests from other websites; see CORS_ORIGINS');
    // Fastify would reject an invalid Content-Type, which the sender cannot correct.
    if (mediaType === undefined) delete headers['content-type'];
    done();
  });
  app.removeAllContentTypeParsers();
  // Also for a missing or invalid type. Fastify finds a parser sooner by an expression.
  for (const types of [/^/, '*']) addBodyParser(app, types, (unpacked, _request, sent): Body => ({ sent, unpacked }));

  const options: RouteShorthandOptions = {
    config: {
      scope: (request) => (find(request)?.asksFor === 'api-key' && !isCheck(request) ? 'items:write' : null),
      isSigned,
      statusCodes: [200, 201, 400, 401, 403, 404, 413, 415, 429, 500, 503, 507],
    },
    preHandler: afterOtherRequests,
    errorHandler(error, request) {
      const source = find(request)?.name;
      if (request.saveLog === null && source !== undefined) countRejected(source, error, request, deps);
      throw error;
    },
  };
  /** Some senders check a new address with a GET; most accept any 200. Others deliver with GET. */
  const isCheck = (request: FastifyRequest): boolean =>
    request.method === 'HEAD' || (request.method === 'GET' && eventInQuery(request.url, find(request)) === null);
  const receive = (request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> | undefined => {
    const source = sourceOf(request);
    // Like an unknown source.
    if (request.caller !== null && spaceIn(request) !== (source.space ?? '')) throw noSource();
    const body = (request.body as Body | undefined) ?? NO_BODY;
    const delivery = deliveryOf(request, body, proxyAttemptOf(request, deps));
    const open = answerToCheck(source, delivery, null) ?? (isCheck(request) ? NO_EVENT : undefined);
    if (open !== undefined) return void sendEcho(reply, open);
    const secret = provenSecret(source, delivery, body);
    if (secret === null) throw app.failedLogin(request, forged(source), source.name);
    const proven = answerToCheck(source, delivery, secret);
    if (proven !== undefined) return void sendEcho(reply, proven);
    const event = (body.unpacked.length === 0 ? eventInQuery(request.url, source) : null) ?? readBody(body, request);
    if (source.items === null) checkItemSize(event.text, deps.maxContentBytes);
    else checkItemCount(event.text);
    if (event.kind !== 'multipart') return void save(source, delivery, event, reply);
    return withFields(source, event).then((form) => save(source, delivery, form, reply));
  };
  const save = (source: Source, delivery: Delivery, body: DeliveredBody, reply: FastifyReply): FastifyReply => {
    const items = itemsOf(source, delivery, body);
    for (const { item } of items) checkItemSize(item.content.text, deps.maxContentBytes);
    saveDelivered(items, source, reply.request, deps, (result) =>
      respondTo(result, reply, (stored) => respondToDelivery(stored, source, reply)),
    );
    return reply;
  };
  app.get('/v1/sources/:source', options, receive);
  app.post('/v1/sources/:source', options, receive);
  // Senders of CloudEvents ask for consent first
  // (https://github.com/cloudevents/spec/blob/main/cloudevents/http-webhook.md, section 4).
  app.options('/v1/sources/:source', { config: { isSigned, statusCodes: [204] } }, async (request, reply) => {
    const origin = request.headers['webhook-request-origin'];
    if (origin !== undefined && find(request) !== undefined)
      void reply.headers({ 'webhook-allowed-origin': origin, 'webhook-allowed-rate': '*' });
    return reply.code(204).header('allow', 'GET, HEAD, OPTIONS, POST').send();
  });
}

const NO_EVENT: Echo = { headers: {}, body: 'This address receives events. This request has none.\n' };

/** Whether another website made a browser send this. Origins in CORS_ORIGINS may. */
const isForeign = ({ headers }: FastifyRequest, origins: AppDeps['corsOrigins']): boolean =>
  headers['sec-fetch-site'] === 'cross-site' && origins !== '*' && origins?.includes(headers.origin ?? '') !== true;

/** See `Source.secretOf`. */
function provenSecret(source: Source, delivery: Delivery, { sent, unpacked }: Body): string | null {
  const secret = source.secretOf(delivery, Date.now());
  // Some senders sign the body before they compress it.
  return secret !== null || sent === unpacked ? secret : source.secretOf({ ...delivery, body: unpacked }, Date.now());
}

const forged = ({ authScheme }: Source): ProblemError =>
  new ProblemError('unauthorized', 'the signature, password or token of this delivery is missing or wrong', {
    headers: { 'www-authenticate': `${authScheme} realm="items"` },
  });

function countRejected(source: string, error: Error, request: FastifyRequest, deps: AppDeps): void {
  const { metrics, sourceWatch } = deps;
  const isFailure = error instanceof ServiceFailure;
  if (!isFailure) sourceWatch.rejected(source);
  request.saveLog = { outcome: isFailure ? 'failed' : 'invalid', source };
  metrics.itemSaves.inc({ outcome: isFailure ? 'failed' : 'invalid', mode: 'source' });
  metrics.sourceDeliveries.inc({ source, outcome: isFailure ? 'failed' : 'invalid' });
}

/** Never with a 409, because senders would treat it as a failure and deliver again. */
function respondToDelivery(stored: readonly StoredOutcome[], source: Source, reply: FastifyReply): FastifyReply {
  const items = stored.map(({ kind, item }) => ({ id: item.id, isDuplicate: kind === 'duplicate' }));
  void reply.headers(NO_STORE);
  // Twilio sends any text that is not declared as XML to the person who wrote the SMS.
  if (source.response !== null)
    return sendText(reply, source.response, /^\s*</.test(source.response) ? 'xml' : 'plain');
  // Some senders accept only 200. They deliver the event again, and here it would be saved each time.
  void reply.code(items.every(({ isDuplicate }) => isDuplicate) || isAlwaysNew(source) ? 200 : 201);
  const [only] = stored;
  if (source.items !== null || only === undefined) return reply.send({ items });
  return reply.header('location', pathOf(only.item)).send(items[0]);
}

function deliveryOf({ method, headers, url }: FastifyRequest, { sent }: Body, id: string = randomUUID()): Delivery {
  const start = url.indexOf('?');
  const query = start === -1 ? NO_QUERY : new URLSearchParams(url.slice(start));
  return { id, method, headers, query, urls: () => addressesOf(url, headers), body: sent };
}

const NO_QUERY = new URLSearchParams();

function addressesOf(url: string, headers: FastifyRequest['headers']): string[] {
  const hosts = [headers['x-forwarded-host'], headers.host].map((host) =>
    String(host ?? '')
      .split(',')[0]
      ?.trim(),
  );
  return hosts.flatMap((host) => (host ? [`https://${host}${url}`, `http://${host}${url}`] : []));
}

const sendEcho = (reply: FastifyReply, { headers, body }: Echo): FastifyReply => {
  void reply.headers(headers);
  return typeof body === 'string' ? sendText(reply, body) : reply.headers(NO_STORE).send(body);
};

/** A cache must never answer a delivery with GET. */
const NO_STORE = { 'cache-control': 'no-store' };

/** Never XML with text of the request, which a browser would run. */
const sendText = (reply: FastifyReply, text: string, type: 'plain' | 'xml' = 'plain'): FastifyReply =>
  reply
    .headers({ 'content-type': `text/${type}; charset=utf-8`, 'x-content-type-options': 'nosniff', ...NO_STORE })
    .send(text);
