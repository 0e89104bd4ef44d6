// Responds to the sender of a webhook.
import type { FastifyReply } from 'fastify';
import type { StoredOutcome } from '../../../model/save.ts';
import type { Answer } from '../../../features/sources/response-template.ts';
import { isAlwaysNew, type Source } from '../../../features/sources/source.ts';
import type { BodyOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/webhook-schemas.ts';
import { pathOf } from '../../server/response/responses.ts';

export const NO_EVENT: Answer = { headers: {}, body: 'This address receives events. This request has none.\n' };

/** A cache must never answer a webhook that comes with GET. */
const NO_STORE = { 'cache-control': 'no-store' };
const NO_SNIFF = { 'x-content-type-options': 'nosniff' };

/** Never with a 409, because senders would treat it as a failure and send the event again. */
export function sendSaved(
  reply: FastifyReply,
  stored: readonly StoredOutcome[],
  source: Source,
  expected: Partial<Answer>,
): FastifyReply {
  const items = stored.map(({ kind, item }) => ({ id: item.id, isDuplicate: kind === 'duplicate' }));
  const [first] = stored;
  const isList = source.items !== null && !(source.keepsEnvelope && stored.length === 1);
  if (!isList && first !== undefined) void reply.header('location', pathOf(first.item));
  // Some senders accept only 200, and send the event again. If each webhook is an event, it would be saved each time.
  const wants200 = source.sender.wants200 === true || isAlwaysNew(source);
  const status = wants200 || items.every(({ isDuplicate }) => isDuplicate) ? 200 : 201;
  return acknowledge(reply, expected, status, isList ? { items } : items[0]);
}

/** With 200, which every sender accepts. A 202 would first be tried in an outage. */
export const sendHeld = (reply: FastifyReply, expected: Partial<Answer>): FastifyReply =>
  acknowledge(reply, expected, 200, { isHeld: true });

type OwnBody = BodyOf<typeof schemas.delivered | typeof schemas.deliveredItems | typeof schemas.held>;

/** Sends what the sender expects, or else our own response. */
function acknowledge(
  reply: FastifyReply,
  expected: Partial<Answer>,
  status: number,
  own: OwnBody | undefined,
): FastifyReply {
  const { headers = {}, body } = expected;
  if (body !== undefined) return sendAnswer(reply, { ...expected, headers, body });
  return reply
    .code(expected.status ?? status)
    .headers({ ...headers, ...NO_STORE })
    .send(own);
}

export function sendAnswer(reply: FastifyReply, { status, type, headers, body }: Answer): FastifyReply {
  void reply.code(status ?? 200).headers({ ...headers, ...NO_STORE });
  if (typeof body !== 'string') return reply.send(body);
  if (status === undefined) return sendText(reply, body);
  if (type !== undefined) void reply.headers({ 'content-type': type, ...NO_SNIFF });
  // The text can have values of the request, and no browser may run them.
  if (!/^(?:text\/plain|application\/json|$)/.test(type ?? '')) void reply.header('content-security-policy', 'sandbox');
  // Fastify would add a charset to the type of a string, and remove the type of a 204 with any payload.
  return reply.send(body === '' ? undefined : Buffer.from(body));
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

export const sendText = (reply: FastifyReply, text: string): FastifyReply =>
  reply.headers({ 'content-type': 'text/plain; charset=utf-8', ...NO_SNIFF, ...NO_STORE }).send(text);
