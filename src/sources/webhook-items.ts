// Creates the items of a webhook.
import type { NewItem, Original, Proof } from '../items/content.ts';
import type { Head } from './dedup-key.ts';
import type { Element } from './elements.ts';
import { legacyFormsOf } from './legacy-identity.ts';
import { headOfCut, headOfPartial, requestHeadOf, withBody } from './original.ts';
import type { Source } from './source.ts';
import { eventsOf, listedIn, type WebhookEvent } from './webhook-events.ts';
import { headerOf, type Webhook } from './webhook.ts';

export type WebhookItem = {
  readonly item: NewItem;
  /** The key of the source is missing. */
  readonly lacksKey: boolean;
  /** The same event as earlier releases saved it, where its identity was another one. Nearly always none. */
  readonly earlier: readonly NewItem[];
};

/** Of the envelopes and headers that the elements of one webhook repeat. Later elements are stored without them. */
const MAX_REPEATED_BYTES = 33_554_432;

/** `elements` are those of `listedIn`. `proof` is missing if the source asks for none. */
export function itemsOf(
  source: Source,
  webhook: Webhook,
  proof?: Proof,
  elements: readonly Element[] = listedIn(source, webhook.body),
): WebhookItem[] {
  const request = requestHeadOf(webhook, source, proof);
  // A key must not take the secret from the address.
  const head: Head = { id: webhook.id, headers: webhook.headers, path: request.path, query: request.query };
  const events = eventsOf(source, head, webhook.body, elements);
  const originals = originalsOf(events, request, webhook);
  const legacyForms = legacyFormsOf(events, source, head, webhook.body);
  const headers = shownHeaders(source, webhook);
  return events.map(({ content, details, lacksKey }, index) => ({
    item: { content, details: { ...details, ...headers }, original: originals[index] as Original },
    lacksKey,
    earlier: legacyForms[index] ?? [],
  }));
}

function shownHeaders({ headers: names }: Source, webhook: Webhook): Pick<NewItem['details'], 'headers'> {
  const headers = names.map((name) => [name, headerOf(webhook, name)]).filter(([, value]) => value !== undefined);
  return headers.length === 0 ? {} : { headers: Object.fromEntries(headers) as Record<string, string> };
}

/** The only event of a webhook keeps its very bytes. One of several keeps the body without the others. */
function originalsOf(events: readonly WebhookEvent[], request: Original, { bytes, body }: Webhook): Original[] {
  if (events.length === 1) return events.map(({ content }) => withBody(request, bytes, content.bytes));
  const head = headOfCut(request);
  const headBytes = JSON.stringify(head).length;
  // The text of a multipart form with files does not have their bytes.
  let leftBytes = body.kind === 'multipart' && body.hasRawBytes ? 0 : MAX_REPEATED_BYTES;
  return events.map(({ content, element }) => {
    if (leftBytes <= 0 || element === null) return headOfPartial(request);
    const alone = Buffer.from(element.alone());
    leftBytes -= headBytes + alone.length - element.bytes.length;
    return withBody(head, alone, content.bytes);
  });
}
