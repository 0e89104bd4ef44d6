// Divides a webhook into its events, each with its content and its deduplication key.
import { isAscii } from 'node:buffer';
import { Body } from '../../model/body/body.ts';
import {
  type Content,
  EncodedContent,
  type ItemDetails,
  MAX_CONTENT_LEVELS,
  type NewItem,
} from '../../model/content.ts';
import { MAX_VERSION_LENGTH, sortableVersion } from '../../model/sender-version.ts';
import { atOnce, type Steps } from '../../lib/slices.ts';
import { comparedTree, hasAddress, type Head, keyAt, keyOfParts, keyOfBody, keyWithAddress } from './dedup-key.ts';
import { type Element, elementsOf, elementsOfLines } from './elements.ts';
import type { Comparison } from './source.ts';
import { webhookPrefix } from './webhook.ts';

export type WebhookEvent = NewItem & {
  readonly content: Content & { readonly bytes: Buffer };
  /** Null if the event is the whole body. */
  readonly element: Element | null;
  /** The key of the source is missing, so that the next rule compares the event. */
  readonly lacksKey: boolean;
  /** The source names an object or a version, and the event has none that can be read. */
  readonly lacksVersion: boolean;
  /** Only of a version: the sender's id of the event, if it has one. */
  readonly eventId?: string | undefined;
};

/** Each one has the whole envelope. The senders that need this send fewer; a longer list stays one item. */
export const MAX_EVENTS_IN_ENVELOPES = 100;
/** Each webhook is another event. */
const EACH = [{ place: 'delivery' }] as const;
const WHOLE = [{ place: 'whole' }] as const;
const WEBHOOK_IDS = {
  webhook: [{ place: 'header', name: 'webhook-id' }],
  svix: [{ place: 'header', name: 'svix-id' }],
} as const;
/** Identifies an event whose data is the body (https://github.com/cloudevents/spec, HTTP binding, binary mode). */
const CLOUD_EVENT = [
  { place: 'header', name: 'ce-source' },
  { place: 'header', name: 'ce-id' },
] as const;

/** The elements that become items. None if the whole body is one. */
export const listedIn = (rules: Comparison, body: Body): readonly Element[] => atOnce(findListed(rules, body));

/** The same as `listedIn`. */
export function* findListed(rules: Comparison, body: Body): Steps<readonly Element[]> {
  if (rules.items === null || rules.keepsEnvelope) return yield* findInDocument(rules, body);
  if ((yield* body.readJson()) === null) yield* body.readLines();
  const elements = isLines(body) ? [] : yield* findInDocument(rules, body);
  return elements.length > 0 ? elements : yield* elementsOfLines(body, rules.items);
}

/** Lines that are declared as a form are none, even if one of them has `&name=` in a string. */
export const isLines = (body: Body): boolean => body.json === null && body.lines.length > 0;

/** The same as `listedIn`, without JSON lines. */
export const listedInDocument = (rules: Comparison, body: Body): readonly Element[] =>
  atOnce(findInDocument(rules, body));

function* findInDocument({ items, keepsEnvelope }: Comparison, body: Body): Steps<readonly Element[]> {
  const elements = items === null ? [] : yield* elementsOf(body, items);
  return keepsEnvelope && elements.length > MAX_EVENTS_IN_ENVELOPES ? [] : elements;
}

export const eventsOf = (...of: Parameters<typeof eachEventOf>): WebhookEvent[] => [...eachEventOf(...of)];

export function* eachEventOf(
  rules: Comparison,
  head: Head,
  body: Body,
  elements = listedIn(rules, body),
): Generator<WebhookEvent> {
  const eventOf = (compared: Body, shown: Body, element: Element | null, index?: number): WebhookEvent => {
    const { versionOf, version, lacksVersion } = objectOf(rules, head, compared);
    const { dedupKey, lacksKey, eventId } = (versionOf === undefined ? keyOf : keysOfVersion)(
      rules,
      head,
      compared,
      index,
    );
    const content = contentOf(shown);
    const details: { -readonly [Name in keyof ItemDetails]: ItemDetails[Name] } = {};
    if (dedupKey !== null) details.dedupKey = dedupKey;
    if (versionOf !== undefined) details.versionOf = versionOf;
    if (version !== undefined) details.version = version;
    if ((element?.line ?? body).hasRawBytes && !isAscii(content.bytes)) details.hasRawBytes = true;
    return { content, details, element, lacksKey, lacksVersion, eventId };
  };
  if (elements.length === 0) yield eventOf(body, body, null);
  for (const [index, element] of elements.entries()) {
    const compared = Body.ofText(element.bytes, '');
    const shown = rules.keepsEnvelope ? Body.ofText(Buffer.from(element.alone()), body.type) : compared;
    yield eventOf(compared, shown, element, index);
  }
}

type Keys = Pick<WebhookEvent, 'lacksKey' | 'eventId'> & { readonly dedupKey: string | null };

/** The first rule that applies gives the key. Without one, the content is compared. */
export function keyOf(rules: Comparison, head: Head, body: Body, index?: number): Keys {
  const { ownKey, lacksKey } = ownKeyOf(rules, head, body, index);
  const dedupKey =
    ownKey ??
    keyWithoutIgnored(rules, head, body) ??
    usualIdOf(rules, head, body, index) ??
    keyOfRequest(head, body, index);
  return { dedupKey, lacksKey };
}

/** The same rules, but the id of an event only tells a redelivery. The key of a version stands for its content. */
function keysOfVersion(rules: Comparison, head: Head, body: Body, index?: number): Keys {
  const { ownKey, isId, lacksKey } = ownKeyOf(rules, head, body, index);
  const eventId = (isId ? ownKey : null) ?? usualIdOf(rules, head, body, index) ?? undefined;
  const dedupKey = (isId ? null : ownKey) ?? keyWithoutIgnored(rules, head, body) ?? keyOfRequest(head, body, index);
  return { dedupKey, lacksKey, eventId };
}

function ownKeyOf({ key: usual, isNotice, keyFor }: Comparison, head: Head, body: Body, index?: number) {
  const key = keyFor === undefined ? usual : keyFor(usual, (at) => keyAt([at], head, body));
  const tree = isNotice === undefined ? null : comparedTree(body);
  const keyParts = tree !== null && isNotice?.(tree, head) === true ? EACH : key;
  const ownKey = keyParts && keyAt(keyParts, head, body, index);
  const isId = keyParts?.every(({ place }) => place !== 'whole' && place !== 'delivery') === true;
  return { ownKey, isId, lacksKey: key !== null && ownKey === null };
}

const keyWithoutIgnored = ({ ignored }: Comparison, head: Head, body: Body): string | null =>
  ignored.length === 0 ? null : keyWithAddress(head, keyOfBody(body, ignored));

const usualIdOf = ({ spareKey }: Comparison, head: Head, body: Body, index?: number): string | null =>
  keyAt(WEBHOOK_IDS[webhookPrefix(head)], head, body, index) ??
  keyAt(CLOUD_EVENT, head, body, index) ??
  (spareKey === undefined || index !== undefined ? null : keyAt(spareKey, head, body));

const keyOfRequest = (head: Head, body: Body, index?: number): string | null =>
  keyWithAddress(head, keyOfParts(body)) ??
  // Two webhooks without any content are two events.
  (body.utf8.length === 0 ? keyAt(EACH, head, body, index) : null) ??
  (hasAddress(head) ? keyWithAddress(head, keyAt(WHOLE, head, body)) : null);

/** A webhook is never turned away. So one without its object is an ordinary event, and one without a readable version has none. */
function objectOf(
  { object }: Comparison,
  head: Head,
  body: Body,
): { versionOf?: string; version?: string; lacksVersion: boolean } {
  const versionOf = object && keyAt(object.key, head, body);
  if (versionOf == null) return { lacksVersion: object !== undefined };
  if (object?.version === undefined) return { versionOf, lacksVersion: false };
  const version = keyAt([object.version], head, body) ?? '';
  const isReadable = version.length <= MAX_VERSION_LENGTH && sortableVersion(version, Date.now()) !== null;
  return isReadable ? { versionOf, version, lacksVersion: false } : { versionOf, lacksVersion: true };
}

export const isTooDeep = (body: Body): boolean =>
  body.kind === 'json' && (body.json?.outline.levels ?? 0) > MAX_CONTENT_LEVELS;

/** Stores invalid and too deeply nested JSON as text, because the sender cannot correct it. */
export function contentOf(body: Body): EncodedContent {
  const json = body.kind === 'json' && !isTooDeep(body) ? body.json : null;
  const text = json?.isString === true ? json.scalar : undefined;
  if (text?.isWellFormed() === true) return new EncodedContent('string', Buffer.from(text));
  return new EncodedContent(json === null ? 'string' : 'json', body.utf8);
}
