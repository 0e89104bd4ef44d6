// Creates the items of a webhook.
import type { Body } from '../../model/body/body.ts';
import type { NewItem, Original, Proof } from '../../model/content.ts';
import { atOnce } from '../../lib/slices.ts';
import { comparedQueryOf } from './compared-query.ts';
import type { Head } from './dedup-key.ts';
import type { Element } from './elements.ts';
import { withSecretSpans } from './item-secrets.ts';
import { headOfCut, headOfPartial, requestHeadOf, withBody } from './original.ts';
import type { Source } from './source.ts';
import { eachEventOf, listedIn, type WebhookEvent } from './webhook-events.ts';
import { headerOf, type Webhook } from './webhook.ts';

export type WebhookItem = {
  readonly item: NewItem;
  /** The key of the source is missing. */
  readonly lacksKey: boolean;
  /** See `WebhookEvent`. */
  readonly lacksVersion?: boolean | undefined;
  readonly eventId?: string | undefined;
  /** The same event as old data can have it, with another identity. Only the form of 1.3.1 has the original request. */
  readonly earlier: readonly NewItem[];
  /** Only with the first event of JSON lines: the whole webhook, as old data can have it. */
  readonly whole?: readonly NewItem[] | undefined;
};

/** Finds the forms that an event can have in data with old digests, see features/old-digests/forms.ts. */
export type OldForms = {
  ofWebhook(
    source: Source,
    head: Head,
    body: Body,
    elements: readonly Element[],
  ): (event: WebhookEvent, item: NewItem, index: number) => Pick<WebhookItem, 'earlier' | 'whole'>;
  ofImport(source: Source, head: Head, body: Body, event: WebhookEvent, item: NewItem): NewItem[];
};

/** Of the envelopes and headers that the elements of one webhook repeat. Later elements are stored without them. */
export const MAX_REPEATED_BYTES = 33_554_432;

/** The envelopes alone are limited by the size of their webhook, so that a small one cannot store megabytes many times. */
export const ENVELOPES = { reserveBytes: 4_194_304, timesBody: 32 };

export const maxEnvelopesBytes = ({ utf8 }: Body): number =>
  Math.min(MAX_REPEATED_BYTES, ENVELOPES.reserveBytes + ENVELOPES.timesBody * utf8.length);

export const itemsOf = (...of: Parameters<typeof eachItemOf>): WebhookItem[] => [...eachItemOf(...of)];

/** One by one, so that a long list can pause. `elements` are those of `listedIn`. `proof` is missing if the source asks for none. */
export function* eachItemOf(
  source: Source,
  webhook: Webhook,
  proof?: Proof,
  elements: readonly Element[] = listedIn(source, webhook.body),
  oldForms?: OldForms,
): Generator<WebhookItem> {
  const request = requestHeadOf(webhook, source, proof);
  // Without a body, the query is the content.
  const comparedQuery = webhook.unpacked.length === 0 ? '' : comparedQueryOf(webhook.query, source.signer);
  // A key must not take the secret from the address.
  const { path, query } = request;
  const head: Head = { id: webhook.id, headers: webhook.headers, path, query, comparedQuery };
  const count = Math.max(1, elements.length);
  const originalOf = originalsOf(count, request, webhook);
  const oldFormsOf = oldForms?.ofWebhook(source, head, webhook.body, elements);
  const headers = shownHeaders(source, webhook);
  let index = 0;
  for (const event of eachEventOf(source, head, webhook.body, elements)) {
    const { content, details, lacksKey, lacksVersion, eventId } = event;
    const item = withSecretSpans({ content, details: { ...details, ...headers }, original: originalOf(event) }, source);
    // No earlier release has saved a version.
    const old = details.versionOf === undefined ? oldFormsOf?.(event, item, index) : { eventId };
    yield { item, lacksKey, ...(lacksVersion && { lacksVersion }), earlier: [], ...old };
    index++;
  }
}

export function shownHeaders(
  { headers: names }: Source,
  webhook: Pick<Webhook, 'headers'>,
): Pick<NewItem['details'], 'headers'> {
  const headers = names.map((name) => [name, headerOf(webhook, name)]).filter(([, value]) => value !== undefined);
  return headers.length === 0 ? {} : { headers: Object.fromEntries(headers) as Record<string, string> };
}

/** The only event of a webhook keeps its very bytes. One of several keeps the body without the others. */
function originalsOf(count: number, request: Original, { bytes, body }: Webhook): (event: WebhookEvent) => Original {
  if (count === 1) return ({ content }) => atOnce(withBody(request, bytes, content.bytes)) ?? headOfPartial(request);
  const head = headOfCut(request);
  const headBytes = JSON.stringify(head).length;
  // The text of a multipart form with files does not have their bytes.
  let leftBytes = body.kind === 'multipart' && body.hasRawBytes ? 0 : MAX_REPEATED_BYTES;
  let leftEnvelopeBytes = maxEnvelopesBytes(body);
  let last: Original | undefined;
  return ({ content, element }) => {
    if (leftBytes <= 0 || leftEnvelopeBytes <= 0 || element === null) return headOfPartial(request);
    const alone = element.alone();
    const envelopeBytes = Buffer.byteLength(alone) - element.bytes.length;
    leftBytes -= headBytes + envelopeBytes;
    leftEnvelopeBytes -= envelopeBytes;
    // Most elements have the envelope of the one before.
    if (last?.around !== undefined && alone === last.around.join(content.bytes.toString())) return last;
    return (last = atOnce(withBody(head, Buffer.from(alone), content.bytes)) ?? headOfPartial(request));
  };
}
