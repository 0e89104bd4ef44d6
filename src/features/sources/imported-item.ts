// Creates the item of an event that an operator has fetched from its sender, and imports into a source.
import { Body, typeOfText } from '../../model/body/body.ts';
import { STEP_BYTES } from '../../model/body/charsets.ts';
import { IMPORTED, type NewItem, type Original } from '../../model/content.ts';
import { TYPE_HEADER } from '../../model/type-header.ts';
import { atOnce, type Steps } from '../../lib/slices.ts';
import { keyAt, pathsOfWholeKey, prepareKey } from './dedup-key.ts';
import { requestHeadOf } from './original.ts';
import type { Source } from './source.ts';
import { eventsOf, findListed } from './webhook-events.ts';
import { eachItemOf, type OldForms, shownHeaders, type WebhookItem } from './webhook-items.ts';

type Headers = Readonly<Record<string, string>>;

/** The header in which the webhooks of this source have their type, if it names one. */
export const typeHeaderOf = ({ headers }: Source): string | undefined => headers.find((name) => TYPE_HEADER.test(name));

/**
 * The item as if its sender had posted it with `sentHeaders`, whose names are in lower case. `lacksKey` only if it has no
 * key of its own either.
 */
export function* importedItem(
  source: Source,
  { content, details }: NewItem,
  sentHeaders: Headers = {},
  oldForms?: OldForms,
): Steps<WebhookItem> {
  const head = { id: '', headers: sentHeaders, query: '' };
  const bytes = content.bytes ?? Buffer.from(content.text);
  const body = Body.ofText(bytes, content.kind === 'json' ? '' : 'text/plain');
  const webhook = { ...head, method: 'POST', urls: () => [], bytes, unpacked: bytes, body };
  const request = requestHeadOf(webhook, source, { way: IMPORTED });
  const itemWith = (own: NewItem['details'], dedupKey = own.dedupKey): NewItem => ({
    content,
    details: { ...own, ...shownHeaders(source, head) },
    original: originalOf({ content, details: { dedupKey } }, request, source),
  });
  const withGivenKey = (): WebhookItem => ({ item: itemWith(details), lacksKey: false, earlier: [] });
  if (details.versionOf !== undefined || (details.dedupKey !== undefined && source.object === undefined))
    return withGivenKey();

  // A single event has its envelope only if the items of the source keep it.
  const listed = source.keepsEnvelope ? yield* findListed(source, body) : [];
  if (bytes.length > STEP_BYTES) {
    yield* body.readJson();
    const paths = pathsOfWholeKey(source.key, source.ignored);
    const compared = listed.length === 1 ? Body.ofText(listed[0]!.bytes, '') : body;
    if (paths !== null) yield* prepareKey(compared, paths);
  }
  const [present] = eventsOf(source, head, body, listed.length === 1 ? listed : []);
  if (present === undefined) throw new Error('a body has at least one event');
  if (present.details.versionOf !== undefined) {
    const eventId = details.dedupKey ?? present.eventId;
    const lacksKey = present.lacksKey && details.dedupKey === undefined;
    return { item: itemWith(present.details, eventId), lacksKey, earlier: [], eventId };
  }
  if (details.dedupKey !== undefined) return withGivenKey();
  // Some senders have a second rule, by which an event without the usual key is still no mistake.
  const [bySecondRule] = present.lacksKey && source.earlier !== null ? eventsOf(source.earlier, head, body, []) : [];
  const event = bySecondRule ?? present;
  const item = withKeyOfRule(itemWith(event.details));
  return { item, lacksKey: event.lacksKey, earlier: oldForms?.ofImport(source, head, body, event, item) ?? [] };
}

/** The events of a whole request, as another gateway has stored it. Null if the item is a single event. */
export function* importedList(
  source: Source,
  item: NewItem,
  sentHeaders: Headers = {},
  oldForms?: OldForms,
): Steps<{ readonly length: number; readonly events: IteratorObject<WebhookItem, undefined> } | null> {
  const {
    content,
    details: { dedupKey },
  } = item;
  const body = Body.ofItem(item);
  const elements = yield* findListed(source, body);
  if (elements.length <= (source.keepsEnvelope ? 1 : 0)) return null;
  // A single event can have a field with the name of the list. It has its own key then, and no request around it.
  const mayBeSingle = !source.keepsEnvelope && Object.keys(sentHeaders).every((name) => name === typeHeaderOf(source));
  const inBody = source.key?.filter(({ place }) => place === 'body') ?? [];
  if (mayBeSingle && inBody.length > 0 && keyAt(inBody, { id: '', headers: {}, query: '' }, body) !== null) return null;

  const { 'content-encoding': _coding, ...headers }: Record<string, string> = sentHeaders;
  headers['content-type'] = content.kind === 'json' ? 'application/json' : typeOfText(content.text);
  const bytes = body.utf8;
  const webhook = { id: '', headers, query: '', method: 'POST', urls: () => [], bytes, unpacked: bytes, body };
  // A given key is that of the request, and counts like one in a header.
  const withKey = (event: WebhookItem, index: number): WebhookItem => {
    const isVersion = event.item.details.versionOf !== undefined;
    if (
      dedupKey === undefined ||
      (!event.lacksKey && (isVersion ? event.eventId : event.item.details.dedupKey) !== undefined)
    )
      return { ...event, item: withKeyOfRule(event.item) };
    const key = keyAt([{ place: 'delivery' }], { ...webhook, id: dedupKey }, body, index) ?? dedupKey;
    if (isVersion) return { ...event, eventId: key, lacksKey: false };
    return { item: { ...event.item, details: { ...event.item.details, dedupKey: key } }, lacksKey: false, earlier: [] };
  };
  // One by one, because each can have the whole envelope.
  const events = eachItemOf(source, webhook, { way: IMPORTED }, elements, oldForms).map(
    ({ whole, ...event }, index) => ({
      ...withKey(event, index),
      // Old data has these lines from a webhook, or from an import. Only the first event is asked for them.
      ...(whole && index === 0 && { whole: [...whole, atOnce(importedItem(source, item, sentHeaders)).item] }),
    }),
  );
  return { length: elements.length, events };
}

const withKeyOfRule = (item: NewItem): NewItem =>
  item.original === undefined ? item : { ...item, original: { ...item.original, hasKeyOfRule: true } };

/** What a handler of the sender's webhooks needs, as far as it is known. */
function originalOf({ content, details: { dedupKey = '' } }: NewItem, request: Original, source: Source): Original {
  const isJson = content.kind === 'json';
  // The body is made from the content, whatever its type and coding were.
  const { 'content-encoding': _coding, ...headers }: Record<string, string> = request.headers;
  headers['content-type'] = isJson ? 'application/json' : typeOfText(content.text);
  const [at, ...others] = source.key ?? [];
  if (at?.place === 'header' && others.length === 0 && /^[!-~]+$/.test(dedupKey)) headers[at.name] ??= dedupKey;
  const original = { ...request, headers };
  const list = source.keepsEnvelope ? null : source.items;
  return isJson && list !== null ? { ...original, around: envelopeOf(list) } : original;
}

/** The smallest body in which this path finds one element. */
export function envelopeOf(path: readonly string[]): [before: string, after: string] {
  const steps = path.includes('*') ? path : [...path, '*'];
  const opening = steps.map((name) => (name === '*' ? '[' : `{${JSON.stringify(name)}:`));
  const closing = steps.map((name) => (name === '*' ? ']' : '}'));
  return [opening.join(''), closing.toReversed().join('')];
}
