// Responds to the sender of a webhook.
import type { FastifyReply } from 'fastify';
import type { Echo } from '../../sources/echo.ts';
import type { Source } from '../../sources/source-file.ts';
import { pathOf } from '../server/responses.ts';
import type { StoredOutcome } from './webhook-records.ts';
import { isAlwaysNew } from './webhook-save.ts';

export const NO_EVENT: Echo = { headers: {}, body: 'This address receives events. This request has none.\n' };

/** A cache must never answer a webhook that comes with GET. */
const NO_STORE = { 'cache-control': 'no-store' };

/** Never with a 409, because senders would treat it as a failure and send the event again. */
export function sendSaved(reply: FastifyReply, stored: readonly StoredOutcome[], source: Source): FastifyReply {
  const items = stored.map(({ kind, item }) => ({ id: item.id, isDuplicate: kind === 'duplicate' }));
  void reply.headers(NO_STORE);
  // Twilio sends any text that is not declared as XML to the person who wrote the SMS.
  if (source.response !== null)
    return sendText(reply, source.response, /^\s*</.test(source.response) ? 'xml' : 'plain');
  // Some senders accept only 200. They send the event again, and here it would be saved each time.
  void reply.code(items.every(({ isDuplicate }) => isDuplicate) || isAlwaysNew(source) ? 200 : 201);
  const [only] = stored;
  if (source.items !== null || only === undefined) return reply.send({ items });
  return reply.header('location', pathOf(only.item)).send(items[0]);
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
  return reply.code(204).header('allow', 'GET, HEAD, OPTIONS, POST').send();
}

/** Never XML with text of the request, which a browser would run. */
const sendText = (reply: FastifyReply, text: string, type: 'plain' | 'xml' = 'plain'): FastifyReply =>
  reply
    .headers({ 'content-type': `text/${type}; charset=utf-8`, 'x-content-type-options': 'nosniff', ...NO_STORE })
    .send(text);
