// The limits of a webhook and of its events.
import type { Body } from '../../model/body/body.ts';
import { hasMoreFields } from '../../model/body/form.ts';
import { STEP_BYTES } from '../../model/body/charsets.ts';
import { MAX_WEBHOOK_ITEMS } from '../../model/body/json-lines.ts';
import type { Steps } from '../../lib/slices.ts';
import type { Element } from '../sources/elements.ts';
import type { Source } from '../sources/source.ts';
import { findListed, isLines } from '../sources/webhook-events.ts';
import { MAX_REPEATED_BYTES } from '../sources/webhook-items.ts';
import { headerOf, type Webhook } from '../sources/webhook.ts';

/** Of a form whose fields the source reads. PHP takes 1,000 by default. */
export const MAX_FORM_FIELDS = 50_000;

/** Says which limit a webhook is over. */
type TooLarge = { readonly tooLarge: string };

/** See `listedIn`. */
export function* checkedElements(
  source: Source,
  webhook: Webhook,
  maxContentBytes: number,
): Steps<readonly Element[] | TooLarge> {
  const { body, unpacked } = webhook;
  const maxItemBytes = source.maxBytes ?? maxContentBytes;
  // Decoding can make a text longer, and that is not the fault of its sender.
  const bodyBytes = Math.min(unpacked.length || Infinity, body.utf8.length);
  const isLarge = bodyBytes > maxItemBytes;
  const tooLargeItem = `an item must have at most ${maxItemBytes} bytes`;
  if (isLarge && (source.items === null || source.keepsEnvelope)) return { tooLarge: tooLargeItem };
  if (body.utf8.length > STEP_BYTES) yield* body.readJson();
  if (hasTooManyFields(source, body)) return { tooLarge: `a form must have at most ${MAX_FORM_FIELDS} fields` };
  if (source.items === null) {
    if (body.utf8.length > STEP_BYTES && readsFields(source)) yield* body.readFields();
    return [];
  }

  const elements = yield* findListed(source, body);
  if (elements.length > MAX_WEBHOOK_ITEMS)
    return { tooLarge: `a delivery must have at most ${MAX_WEBHOOK_ITEMS} items` };
  if (isLarge && (elements.length === 0 || elements.some(({ bytes }) => bytes.length > maxItemBytes)))
    return { tooLarge: tooLargeItem };
  if (elements.length * sharedBytes(source, webhook, elements) > MAX_REPEATED_BYTES)
    return { tooLarge: `what all items of a delivery repeat must add up to at most ${MAX_REPEATED_BYTES} bytes` };
  return elements;
}

const readsFields = ({ items, ignored, key, isNotice }: Source): boolean =>
  items !== null || ignored.length > 0 || isNotice !== undefined || key?.some(({ place }) => place === 'body') === true;

const hasTooManyFields = (source: Source, body: Body): boolean =>
  body.kind === 'form' &&
  body.utf8.length >= MAX_FORM_FIELDS &&
  readsFields(source) &&
  body.json?.isContainer !== true &&
  hasMoreFields(body.text, MAX_FORM_FIELDS) &&
  (source.items === null || !isLines(body));

/** What the body has besides an event, if the others are left out. */
export const envelopeBytesOf = ([first]: readonly Element[]): number =>
  first === undefined ? 0 : Math.max(0, Buffer.byteLength(first.alone()) - first.bytes.length);

/** What each event needs of the request, in its deduplication key, its headers or its content. */
function sharedBytes(source: Source, webhook: Webhook, elements: readonly Element[]): number {
  if (elements.length < 2) return 0;
  const inKey = source.key?.flatMap((at) => (at.place === 'header' ? at.name : [])) ?? [];
  const names = [...source.headers, ...inKey, 'webhook-id', 'svix-id', 'ce-source', 'ce-id'];
  const texts = [webhook.query, webhook.path, ...names.map((name) => headerOf(webhook, name))];
  return texts.join('').length + (source.keepsEnvelope ? envelopeBytesOf(elements) : 0);
}
