// /v1/sources/{source}: webhooks of senders that cannot be changed.
import { oldFormsIn } from '../../../features/old-digests/forms.ts';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteShorthandOptions } from 'fastify';
import { Body } from '../../../model/body/body.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { withPoster } from '../../../model/original.ts';
import { inSlices } from '../../../lib/slices.ts';
import { answerToCheck, answerToEvent } from '../../../features/sources/echo.ts';
import type { Answer } from '../../../features/sources/response-template.ts';
import type { Source } from '../../../features/sources/source.ts';
import { eachItemOf, type WebhookItem } from '../../../features/sources/webhook-items.ts';
import { typeOfBody } from '../../../features/sources/webhook.ts';
import { withEventInQuery } from '../../../features/sources/query-event.ts';
import { isLarge, prepareKeys, readLarge } from '../../../features/intake/read-large.ts';
import { checkedElements } from '../../../features/intake/webhook-limits.ts';
import { UnknownSources } from '../../../features/sender-health/unknown-sources.ts';
import { canHold } from '../../../features/intake/save-or-hold.ts';
import { visibleTo } from '../items/save-request.ts';
import { MemoryShare } from '../../server/memory-share.ts';
import { OverLimit } from '../../admission/limits/rate-limit.ts';
import { countRefusal } from '../../admission/overload/refusals.ts';
import { SourceLimits } from '../../admission/overload/source-limits.ts';
import { awaitTurn, senderOfSource } from '../../admission/overload/senders.ts';
import { addBodyParser } from '../../server/request/body-parser.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { LATE_BODY } from '../../server/response/protocol-errors.ts';
import { recordCheck, wasCheck } from './checks.ts';
import { type Budgets, createBudgets, Reservation } from './large-webhooks.ts';
import { wasPassedOn, watchProxy } from './passed-on.ts';
import { recordRejection } from '../../admission/rejections/rejections.ts';
import { retriedProblem } from '../../admission/rejections/retried-problem.ts';
import { SOURCE_ROUTE } from '../../server/request/sub-path.ts';
import { checkClient, findSource, sourceNameIn, visibleSource } from '../../admission/access/source-access.ts';
import { takeVerificationToken } from './verification-tokens.ts';
import { checkOrigin, proofOf } from './webhook-access.ts';
import { type Received, receivedIn } from './webhook-body.ts';
import { recordFailed, recordRejected } from './webhook-records.ts';
import { hasNoEvent, hasQuery, rejectUnreadBody, rejectUnsignedQuery, webhookOf } from './webhook-request.ts';
import { NO_EVENT, sendAnswer, sendConsent, sendHeld, sendSaved, sendText } from './webhook-response.ts';
import { saveWebhook } from './webhook-save.ts';
import type { WebhookRouteDeps } from './deps.ts';

/** Eight of the largest, and half of what all requests share. So one source leaves memory for the others. */
export const MAX_BODIES_BYTES_OF_SOURCE = 67_108_864;

const OK: Answer = { headers: {}, body: 'OK' };

export async function webhookRoutes(app: FastifyInstance, deps: WebhookRouteDeps): Promise<void> {
  app.addHook('onRequest', async (request) => {
    checkOrigin(request, deps);
    // Fastify would reject an invalid Content-Type, which the sender cannot correct.
    if (request.mediaType === undefined) delete request.headers['content-type'];
  });
  app.removeAllContentTypeParsers();
  // Also for a missing or invalid type. Fastify finds a parser sooner by an expression.
  for (const types of [/^/, '*'])
    addBodyParser(app, types, (unpacked, _request, sent): Received => ({ sent, unpacked }), { takesCharsets: true });

  const unknownSources = new UnknownSources(deps.history.recorder, deps.nowMs);
  const limits = new SourceLimits();
  const budgets = createBudgets();
  const bodies = new Map<string, MemoryShare>();
  const isSigned = (request: FastifyRequest): boolean => findSource(request, deps)?.asksFor === 'signature';
  const options: RouteShorthandOptions = {
    config: {
      scope: (request) => (needsApiKey(request, findSource(request, deps)) ? 'items:write' : null),
      isSigned,
      bodyShareOf(request, common) {
        const name = findSource(request, deps)?.name ?? '';
        if (!bodies.has(name)) bodies.set(name, new MemoryShare(MAX_BODIES_BYTES_OF_SOURCE, common));
        return bodies.get(name) ?? common;
      },
      mayBeHeld(request) {
        const source = findSource(request, deps);
        return source !== undefined && canHold(source, deps);
      },
      problemFor: (problem, request) => retriedProblem(problem, findSource(request, deps)),
    },
    errorHandler(thrown, request, reply) {
      const error = request.failure === LATE_BODY ? LATE_BODY : thrown;
      const source = findSource(request, deps);
      if (source === undefined && hasCode(error, 'not-found')) unknownSources.record(sourceNameIn(request), request);
      if (source === undefined || wasCheck(request)) throw error;
      if (!wasPassedOn(request)) recordRejection(error, source, request, deps);
      if (error instanceof ServiceFailure && error.code === 'overloaded' && !wasPassedOn(request))
        countRefusal('overloaded', source, deps);
      if (error instanceof OverLimit) {
        recordFailed(source, request, deps);
        countRefusal('rate-limited', source, deps);
      }
      if (request.saveLog === null) recordRejected(error, source, request, deps);
      if (source.sender.wantsEmpty401 !== true || !hasCode(error, 'unauthorized')) throw error;
      void sendText(reply.code(401).header('www-authenticate', 'Bearer realm="items"'), '');
    },
  };
  for (const method of ['get', 'post', 'put', 'patch'] as const)
    app[method](SOURCE_ROUTE, options, (request, reply) => receive(request, reply, limits, budgets, deps));
  app.options(SOURCE_ROUTE, { config: { isSigned } }, async (request, reply) => {
    const source = findSource(request, deps);
    if (source !== undefined) recordCheck('options', 204, source, request, deps);
    return sendConsent(reply, source);
  });
}

const hasCode = (error: Error, code: ProblemError['code']): boolean =>
  error instanceof ProblemError && error.code === code;

const needsApiKey = (request: FastifyRequest, source: Source | undefined): boolean =>
  source?.asksFor === 'api-key' && !hasNoEvent(request, source);

async function receive(
  request: FastifyRequest,
  reply: FastifyReply,
  limits: SourceLimits,
  budgets: Budgets,
  deps: WebhookRouteDeps,
): Promise<FastifyReply> {
  const source = visibleSource(request, deps);
  const { unpacked } = receivedIn(request);
  const type = typeOfBody(unpacked, request.headers);
  using memory = new Reservation(budgets, source);
  await memory.forBody(unpacked, type);
  const body = isLarge(unpacked) ? await inSlices(readLarge(unpacked, type, source)) : Body.ofRequest(unpacked, type);
  const webhook = webhookOf(request, body, deps);
  const sendCheck = (reason: Parameters<typeof recordCheck>[0], answer: Answer): FastifyReply => {
    recordCheck(reason, answer.status ?? 200, source, request, deps);
    return sendAnswer(reply, answer);
  };

  rejectUnreadBody(request, source);
  const openAnswer = answerToCheck(source, webhook, null);
  if (openAnswer !== undefined) return sendCheck('challenge', openAnswer);
  if (hasNoEvent(request, source)) {
    rejectUnsignedQuery(webhook, source);
    return sendCheck(hasQuery(webhook, source) ? 'query-ignored' : 'no-event', NO_EVENT);
  }

  checkClient(request, source);
  if (await takeVerificationToken(webhook, source, request, deps)) return sendCheck('challenge', OK);

  const proof = await inSlices(proofOf(webhook, source, request, deps));
  const secret = source.signer?.secrets[proof?.secret ?? 0] ?? '';
  const provenAnswer = answerToCheck(source, webhook, secret);
  if (provenAnswer !== undefined) return sendCheck('challenge', provenAnswer);

  // Only now, so that unsigned requests use up neither the limit nor the turns of a source.
  const arrivedMs = deps.nowMs();
  const overLimit = limits.take(source, arrivedMs);
  if (overLimit !== null) throw overLimit;
  watchProxy(request, reply, source, deps);
  const sender = senderOfSource(source, { canHold: canHold(source, deps) });
  await awaitTurn(deps.scheduler, sender, webhook.unpacked.length, reply);

  const event = withEventInQuery(webhook, source);
  const elements = await inSlices(checkedElements(source, event, deps.maxContentBytes));
  if ('tooLarge' in elements) throw new ProblemError('payload-too-large', elements.tooLarge);
  await memory.forEvents(elements, event.body);
  if (isLarge(unpacked)) await prepareKeys(source, event.body, elements);
  const items = eachItemOf(source, event, proof, elements, oldFormsIn(deps.store));
  const stored = await saveWebhook(postedBy(request, items), source, request, deps, arrivedMs);
  const expected = answerToEvent(source, { webhook, secret, nowMs: Date.now() });
  if (stored === 'held') return sendHeld(reply, expected);
  const shown = stored.map((outcome) => visibleTo(request.caller, outcome));
  return sendSaved(reply, shown, source, expected);
}

function* postedBy({ caller }: FastifyRequest, events: Iterable<WebhookItem>): Generator<WebhookItem> {
  for (const event of events) yield caller === null ? event : { ...event, item: withPoster(event.item, caller.client) };
}
