// Tells a sender's check of the address from an event, and what the sender expects back from each.
import type { JsonValue } from '../items/body/json-value.ts';
import { isCredentialName } from '../items/credentials.ts';
import type { FieldSelector } from '../items/field-selector.ts';
import { isPresent, membersOf, textAt } from './signing/signed-text.ts';
import type { Source } from './source.ts';
import { filteredQuery, headerOf, parameterOf, type Webhook } from './webhook.ts';

export type Echo = { readonly headers: Readonly<Record<string, string>>; readonly body: string | object };

/**
 * The response to a request that is a check and nothing else; undefined for all others. `secret` is null before the webhook
 * has proven to know it.
 */
export function answerToCheck(source: Source, webhook: Webhook, secret: string | null): Echo | undefined {
  const isProven = secret !== null;
  const echo = echoOf(source, webhook);
  if (echo !== undefined && isEchoCheck(source, webhook, isProven)) return echo;
  const { handshake } = source.sender;
  const own = handshake?.isSigned === isProven ? handshake.responseTo(webhook, secret ?? '') : undefined;
  const isSingle = isProven && membersOf(webhook.body)?.firstElements(2).length === 1;
  const body = isProven
    ? (own ?? (isSingle ? gridValidationIn(webhook) : undefined))
    : (challengeIn(webhook, source) ?? own);
  return body === undefined ? undefined : { headers: {}, body };
}

/** What the sender expects back when its event is saved; undefined if it expects nothing from its request. */
export function answerToEvent(source: Source, webhook: Webhook, nowMs: number): Echo | undefined {
  const body = firehoseReceiptFor(webhook, nowMs) ?? gridValidationIn(webhook);
  const echo = echoOf(source, webhook);
  return body === undefined ? echo : { headers: echo?.headers ?? {}, body };
}

/** What the source describes. */
function echoOf(source: Source, webhook: Webhook): Echo | undefined {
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
  const hasBody = hasMoreInBody(source.sender, webhook, from);
  // A sender that signs its events and not this request sends no event, whatever it says about the check.
  if (ways.length > 0 && !ways.some((way) => isPresent(way, webhook))) return !hasBody || repeats(webhook, from);
  if (hasBody) return false;
  if (from.place === 'body' || repeats(webhook, from)) return true;
  return !hasMoreInQuery(source, webhook, from) && !hasEventInHeaders(source, webhook, from);
}

/** No sender's check has more members. */
const MAX_MEMBERS = 16;
const isEmptyList = (value: JsonValue): boolean => value.isList && value.firstElements(1).length === 0;

function hasMoreInBody({ checkMembers = [] }: Source['sender'], { body }: Webhook, from: FieldSelector): boolean {
  if (body.utf8.length === 0) return false;
  const members = membersOf(body);
  return members === null || hasMore(members, from.place === 'body' ? from.path : [], checkMembers);
}

/** Whether there is anything but the value at this path, the members with these names, and empty lists. */
function hasMore(value: JsonValue, [name, ...rest]: readonly string[], allowed: readonly string[]): boolean {
  const parts = value.isList
    ? value.firstElements(MAX_MEMBERS).map((part, i) => [name === '*' ? name : String(i), part] as const)
    : value.firstMembers(MAX_MEMBERS);
  if (parts.length === MAX_MEMBERS) return true;
  return parts.some(([key, part]) => {
    if (key !== name) return !allowed.includes(key) && !isEmptyList(part);
    return rest.length === 0 ? part.isContainer : hasMore(part, rest, []);
  });
}

/** Whether a member of the body has the challenge, too. */
function repeats(webhook: Webhook, from: FieldSelector): boolean {
  const text = textAt(webhook, from);
  const members = from.place === 'body' ? [] : (membersOf(webhook.body)?.firstMembers(MAX_MEMBERS) ?? []);
  return members.some(([, value]) => value.scalar === text);
}

/** `hub.mode` and `hub.topic` belong to `hub.challenge`. */
function hasMoreInQuery({ takesQueries, secretParameter }: Source, { query }: Webhook, from: FieldSelector): boolean {
  const own = from.place === 'query' ? from.name : undefined;
  const family = own?.match(/^\w+\./)?.[0];
  const isOther = (name: string): boolean =>
    name !== own && name !== secretParameter && !isCredentialName(name) && !(family && name.startsWith(family));
  return takesQueries && !/^&*$/.test(filteredQuery(query, isOther));
}

function hasEventInHeaders({ headers, key }: Source, webhook: Webhook, from: FieldSelector): boolean {
  const names = [...headers, ...(key ?? []).flatMap((at) => (at.place === 'header' ? at.name : []))];
  const isOther = (name: string): boolean => from.place !== 'header' || name !== from.name;
  return webhook.method !== 'GET' && names.some((name) => isOther(name) && headerOf(webhook, name) !== undefined);
}

/** What Dropbox and others expect back. */
function challengeIn(webhook: Webhook, { secretParameter }: Source): string | undefined {
  if (webhook.method !== 'GET') return undefined;
  const others = filteredQuery(webhook.query, (name) => name !== 'challenge' && name !== secretParameter);
  return /^&*$/.test(others) ? parameterOf(webhook, 'challenge') : undefined;
}

/** What Azure Event Grid expects back (https://learn.microsoft.com/azure/event-grid/end-point-validation-event-grid-events-schema). */
function gridValidationIn(webhook: Webhook): object | undefined {
  if (headerOf(webhook, 'aeg-event-type') !== 'SubscriptionValidation') return undefined;
  const validationResponse = membersOf(webhook.body)?.scalarAt(['0', 'data', 'validationCode']);
  return validationResponse === undefined ? undefined : { validationResponse };
}

/** What Amazon Data Firehose expects back (https://docs.aws.amazon.com/firehose/latest/dev/httpdeliveryrequestresponse.html). */
function firehoseReceiptFor(webhook: Webhook, nowMs: number): object | undefined {
  const requestId = headerOf(webhook, 'x-amz-firehose-request-id');
  return requestId === undefined ? undefined : { requestId, timestamp: nowMs };
}
