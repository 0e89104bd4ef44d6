// /v1/sources/{source}: webhooks of senders that cannot be changed.
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteShorthandOptions } from 'fastify';
import { answerToCheck } from '../../sources/echo.ts';
import type { Source } from '../../sources/source-file.ts';
import { itemsOf, type WebhookItem, withFields } from '../../sources/webhook-items.ts';
import type { Webhook } from '../../sources/webhook.ts';
import type { AppDeps } from '../app-deps.ts';
import { addBodyParser } from '../server/body-parser.ts';
import { checkOrigin, findSource, provenSecret, visibleSource } from './webhook-access.ts';
import { type Body, bodyOf, checkItemCount, checkItemSize, eventInQuery, readBody } from './webhook-body.ts';
import { recordRejected } from './webhook-records.ts';
import { hasNoEvent, webhookOf } from './webhook-request.ts';
import { NO_EVENT, sendConsent, sendEcho, sendSaved } from './webhook-response.ts';
import { saveWebhook } from './webhook-save.ts';

const PATH = '/v1/sources/:source';

export async function webhookRoutes(app: FastifyInstance, deps: AppDeps): Promise<void> {
  app.addHook('onRequest', async (request) => {
    checkOrigin(request, deps);
    // Fastify would reject an invalid Content-Type, which the sender cannot correct.
    if (request.mediaType === undefined) delete request.headers['content-type'];
  });
  app.removeAllContentTypeParsers();
  // Also for a missing or invalid type. Fastify finds a parser sooner by an expression.
  for (const types of [/^/, '*']) addBodyParser(app, types, (unpacked, _request, sent): Body => ({ sent, unpacked }));

  const isSigned = (request: FastifyRequest): boolean => findSource(request, deps)?.asksFor === 'signature';
  const options: RouteShorthandOptions = {
    config: {
      scope: (request) => (needsApiKey(request, findSource(request, deps)) ? 'items:write' : null),
      isSigned,
      statusCodes: [200, 201, 400, 401, 403, 404, 413, 415, 429, 500, 503, 507],
    },
    errorHandler(error, request) {
      const source = findSource(request, deps);
      if (request.saveLog === null && source !== undefined) recordRejected(error, source, request, deps);
      throw error;
    },
  };
  app.get(PATH, options, (request, reply) => receive(request, reply, deps));
  app.post(PATH, options, (request, reply) => receive(request, reply, deps));
  app.options(PATH, { config: { isSigned, statusCodes: [204] } }, async (request, reply) =>
    sendConsent(reply, findSource(request, deps)),
  );
}

const needsApiKey = (request: FastifyRequest, source: Source | undefined): boolean =>
  source?.asksFor === 'api-key' && !hasNoEvent(request, source);

async function receive(request: FastifyRequest, reply: FastifyReply, deps: AppDeps): Promise<FastifyReply> {
  const source = visibleSource(request, deps);
  const webhook = webhookOf(request, deps);

  const openAnswer = answerToCheck(source, webhook, null);
  if (openAnswer !== undefined) return sendEcho(reply, openAnswer);
  if (hasNoEvent(request, source)) return sendEcho(reply, NO_EVENT);

  const secret = provenSecret(source, webhook, request);
  const provenAnswer = answerToCheck(source, webhook, secret);
  if (provenAnswer !== undefined) return sendEcho(reply, provenAnswer);

  const items = await readItems(source, webhook, request, deps);
  const stored = await saveWebhook(items, source, request, deps);
  return sendSaved(reply, stored, source);
}

async function readItems(
  source: Source,
  webhook: Webhook,
  request: FastifyRequest,
  { maxContentBytes }: AppDeps,
): Promise<readonly WebhookItem[]> {
  const body = bodyOf(request);
  const event = (body.unpacked.length === 0 ? eventInQuery(request.url, source) : null) ?? readBody(body, request);
  if (source.items === null) checkItemSize(event.text, maxContentBytes);
  else checkItemCount(event.text);
  const items = itemsOf(source, webhook, await withFields(source, event));
  for (const { item } of items) checkItemSize(item.content.text, maxContentBytes);
  return items;
}
