// Responds to the sender of a webhook.
import type { FastifyReply } from 'fastify';
import { answerToEvent, type Echo } from '../../sources/echo.ts';
import type { Source } from '../../sources/source.ts';
import type { Webhook } from '../../sources/webhook.ts';
import { pathOf } from '../response/responses.ts';
import type { StoredOutcome } from './webhook-records.ts';
import { isAlwaysNew } from './webhook-save.ts';

export const NO_EVENT: Echo = { headers: {}, body: 'This address receives events. This request has none.\n' };

/** A cache must never answer a webhook that comes with GET. */
const NO_STORE = { 'cache-control': 'no-store' };

/** Never with a 409, because senders would treat it as a failure and send the event again. */
export function sendSaved(
  reply: FastifyReply,
  stored: readonly StoredOutcome[],
  source: Source,
  webhook: Webhook,
): FastifyReply {
  const items = stored.map(({ kind, item }) => ({ id: item.id, isDuplicate: kind === 'duplicate' }));
  const [first] = stored;
  const isList = source.items !== null && !(source.keepsEnvelope && stored.length === 1);
  if (!isList && first !== undefined) void reply.header('location', pathOf(first.item));
  // Some senders accept only 200, and send the event again. If each webhook is an event, it would be saved each time.
  const wants200 = source.sender.wants200 === true || isAlwaysNew(source);
  const status = wants200 || items.every(({ isDuplicate }) => isDuplicate) ? 200 : 201;
  return acknowledge(reply, source, webhook, status, isList ? { items } : items[0]);
}

/** With 200, which every sender accepts. A 202 would first be tried in an outage. */
export const sendHeld = (reply: FastifyReply, source: Source, webhook: Webhook): FastifyReply =>
  acknowledge(reply, source, webhook, 200, { isHeld: true });

/** Sends what the sender expects, or else our own response. */
function acknowledge(
  reply: FastifyReply,
  source: Source,
  webhook: Webhook,
  status: number,
  own: unknown,
): FastifyReply {
  void reply.headers(NO_STORE);
  const echo = answerToEvent(source, webhook, Date.now());
  if (echo !== undefined && echo.body !== '') return sendEcho(reply, echo);
  void reply.headers(echo?.headers ?? {});

  const isShown = source.sender.answersFormsEmpty === true && webhook.body.kind === 'form';
  const text = source.response ?? (isShown ? '' : null);
  // Twilio sends any text that is not declared as XML to the person who wrote the SMS.
  if (text !== null) return sendText(reply, text, /^\s*</.test(text) ? 'xml' : 'plain');
  return reply.code(echo === undefined ? status : 200).send(own);
}

export function sendEcho(reply: FastifyReply, { headers, body }: Echo): FastifyReply {
  void reply.headers(headers);
  return typeof body === 'string' ? sendText(reply, body) : reply.headers(NO_STORE).send(body);
}

/**
 * Answers OPTIONS. Senders of CloudEvents ask for consent with it
 * (https://github.com/cloudevents/spec/blob/main/cloudevents/http-webhook.md, section 4).
 */
export function sendConsent(reply: FastifyReply, source: Source | undefined): FastifyReply {
  const origin = reply.request.headers['webhook-request-origin'];
  if (origin !== undefined && source !== undefined)
    void reply.headers({ 'webhook-allowed-origin': origin, 'webhook-allowed-rate': '*' });
  return reply.code(204).header('allow', 'GET, HEAD, OPTIONS, PATCH, POST, PUT').send();
}

/** Never XML with text of the request, which a browser would run. */
export const sendText = (reply: FastifyReply, text: string, type: 'plain' | 'xml' = 'plain'): FastifyReply =>
  reply
    .headers({ 'content-type': `text/${type}; charset=utf-8`, 'x-content-type-options': 'nosniff', ...NO_STORE })
    .send(text);
