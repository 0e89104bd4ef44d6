// Tells a verification handshake from an event, and what the sender expects back from each.
import type { FieldSelector } from '../../model/field-selector.ts';
import {
  type AddressCheck,
  hasMore,
  hasMoreInBody,
  hasMoreInHead,
  MAX_FIELDS,
  meetsConditions,
  treeOfCheck,
} from './address-check.ts';
import { addressCheck, textResponse } from './response-schema.ts';
import { type Answer, type Filling, fillResponse } from './response-template.ts';
import { isPresent, readsFields, textAt } from './signing/signed-text.ts';
import type { Source } from './source.ts';
import { filteredQuery, parameterOf, type Webhook } from './webhook.ts';

/** Every source answers Azure Event Grid (https://learn.microsoft.com/azure/event-grid/end-point-validation-event-grid-events-schema). */
const EVENT_GRID = addressCheck.parse({
  when: { 'header:aeg-event-type': 'SubscriptionValidation' },
  allow: ['body:/0'],
  body: { validationResponse: '{body:/0/data/validationCode}' },
});
/** And Amazon Data Firehose (https://docs.aws.amazon.com/firehose/latest/dev/httpdeliveryrequestresponse.html). */
const FIREHOSE = addressCheck.parse({
  when: { 'header:x-amz-firehose-request-id': '*' },
  type: 'application/json',
  body: { requestId: '{header:x-amz-firehose-request-id}', timestamp: '{nowMs}' },
});

/** Whether single fields of a body are read before it is known who has sent it. */
export const readsFieldsEarly = ({ signer, checks, echo }: Source): boolean =>
  signer?.ways.some(readsFields) === true ||
  echo?.from.place === 'body' ||
  checks.some(({ fields }) => fields.some(({ place }) => place === 'body'));

/**
 * The response to a request that is a check and nothing else; undefined for all others. `secret` is null before the webhook
 * has proven to know it.
 */
export function answerToCheck(source: Source, webhook: Webhook, secret: string | null): Answer | undefined {
  const isProven = secret !== null;
  const echo = echoOf(source, webhook);
  if (echo !== undefined && isEchoCheck(source, webhook, isProven)) return echo;
  const filling = { webhook, secret: secret ?? source.signer?.secrets.at(-1) ?? '', nowMs: Date.now() };
  for (const check of isProven ? [...source.checks, EVENT_GRID] : source.checks) {
    const answer = isProven || check.isUnsigned || webhook.method === 'GET' ? answerOf(check, filling) : undefined;
    if (answer !== undefined && !hasMore(webhook, source, check)) return answer;
  }
  const challenge = isProven ? undefined : challengeIn(webhook, source);
  return challenge === undefined ? undefined : { headers: {}, body: challenge };
}

/** What the sender expects back when its event is saved. Without a body, the response of the service has these headers. */
export function answerToEvent(source: Source, filling: Filling): Partial<Answer> {
  const { webhook } = filling;
  const { response } = source;
  const echo = echoOf(source, webhook);
  const withEcho = (answer: Answer): Answer => ({ ...answer, headers: { ...echo?.headers, ...answer.headers } });
  if (response !== null && typeof response !== 'string') return withEcho(fillResponse(response, filling).answer);
  const expected = answerOf(FIREHOSE, filling) ?? answerOf(EVENT_GRID, filling);
  if (expected !== undefined) return withEcho(expected);
  if (echo !== undefined && echo.body !== '') return echo;
  const text = response ?? (source.sender.answersFormsEmpty === true && webhook.body.kind === 'form' ? '' : null);
  if (text !== null) return withEcho(fillResponse(textResponse(text), filling).answer);
  return echo === undefined ? {} : { status: 200, headers: echo.headers };
}

/** Undefined unless the request has the values of `when`, and one for each placeholder. */
function answerOf(check: AddressCheck, filling: Filling): Answer | undefined {
  if (!meetsConditions(check, filling.webhook)) return undefined;
  const { answer, isComplete } = fillResponse(check.response, filling);
  return isComplete ? answer : undefined;
}

/** What the field `echo` describes. */
function echoOf(source: Source, webhook: Webhook): Answer | undefined {
  if (source.echo === null) return undefined;
  const { from, to = from.place === 'header' ? from : null } = source.echo;
  const text = textAt(webhook, from);
  if (text === undefined || !/^[\x20-\x7e]{1,4096}$/.test(text)) return undefined;
  if (to === null || to.place === 'query') return { headers: {}, body: text };
  if (to.place === 'header') return { headers: { [to.name]: text }, body: '' };
  return { headers: {}, body: to.path.reduceRight<string | object>((value, name) => ({ [name]: value }), text) };
}

/** Without a proof, only a GET can be a check, and a header if the sender signs: it may send the secret itself there. */
function isEchoCheck(source: Source, webhook: Webhook, isProven: boolean): boolean {
  const from = source.echo?.from;
  if (from === undefined) return false;
  const ways = source.signer?.ways ?? [];
  const signs = ways.some(({ kind }) => kind !== 'basic' && kind !== 'token');
  if (!isProven && webhook.method !== 'GET' && !(signs && from.place === 'header')) return false;
  const allow = (source.sender.checkFields ?? []).map((name) => ({ place: 'body', path: [name] }) as const);
  const hasBody = hasMoreInBody(webhook, { fields: [from], allow });
  // A sender that signs its events and not this request sends no event, whatever it says about the check.
  if (ways.length > 0 && !ways.some((way) => isPresent(way, webhook))) return !hasBody || repeats(webhook, from);
  if (hasBody) return false;
  return from.place === 'body' || repeats(webhook, from) || !hasMoreInHead(webhook, source, [from]);
}

/** Whether a field of the body has the challenge, too. */
function repeats(webhook: Webhook, from: FieldSelector): boolean {
  const text = textAt(webhook, from);
  const fields = from.place === 'body' ? [] : (treeOfCheck(webhook.body)?.firstFields(MAX_FIELDS) ?? []);
  return fields.some(([, value]) => value.scalar === text);
}

/** What Dropbox and others expect back. */
function challengeIn(webhook: Webhook, { secretParameter }: Source): string | undefined {
  if (webhook.method !== 'GET') return undefined;
  const others = filteredQuery(webhook.query, (name) => name !== 'challenge' && name !== secretParameter);
  return /^&*$/.test(others) ? parameterOf(webhook, 'challenge') : undefined;
}
