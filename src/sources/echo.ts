// Answers requests with which a sender checks an address.
import { membersOf, textAt } from './signing/signed-text.ts';
import type { Source } from './source.ts';
import { filteredQuery, headerOf, parameterOf, type Webhook } from './webhook.ts';

export type Echo = { readonly headers: Readonly<Record<string, string>>; readonly body: string | object };

/** The response to a check; undefined for other requests. `secret` is null before the webhook has proven to know it. */
export function answerToCheck(source: Source, webhook: Webhook, secret: string | null): Echo | undefined {
  const isProven = secret !== null;
  const echo = echoOf(source, webhook, isProven);
  if (echo !== undefined) return echo;
  const { handshake } = source.sender;
  const own = handshake?.isSigned === isProven ? handshake.responseTo(webhook, secret ?? '') : undefined;
  const body = isProven ? (own ?? gridValidationIn(webhook)) : (challengeIn(webhook, source) ?? own);
  return body === undefined ? undefined : { headers: {}, body };
}

/**
 * What the source describes. Without a proof, only a GET gets a response, and a header if the sender signs: it may send the
 * secret itself there.
 */
function echoOf(source: Source, webhook: Webhook, isProven: boolean): Echo | undefined {
  if (source.echo === null) return undefined;
  const { from, to = from.place === 'header' ? from : null } = source.echo;
  const signs = source.signer?.ways.some(({ kind }) => kind !== 'basic' && kind !== 'token') === true;
  if (!isProven && webhook.method !== 'GET' && !(signs && from.place === 'header')) return undefined;
  const text = textAt(webhook, from);
  if (text === undefined || !/^[\x20-\x7e]{1,4096}$/.test(text)) return undefined;
  if (to === null || to.place === 'query') return { headers: {}, body: text };
  if (to.place === 'header') return { headers: { [to.name]: text }, body: '' };
  return { headers: {}, body: to.path.reduceRight<string | object>((value, name) => ({ [name]: value }), text) };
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
