// Creates the items of a webhook.
import { isUtf8 } from 'node:buffer';
import { parse } from 'node:querystring';
import { MIMEType } from 'node:util';
import { type Content, isTooDeep, type NewItem } from '../items/content.ts';
import { scalarAt, valuesAt } from '../items/json/json-pointer.ts';
import { keyAt, type KeyPlace, keyOfRest } from './dedup-key.ts';
import { type Webhook, headerOf, webhookPrefix } from './webhook.ts';
import type { Source } from './source-file.ts';

/** The body as text, with its media type and what that means. */
export type WebhookBody = {
  readonly text: string;
  readonly type: string;
  readonly kind: 'json' | 'form' | 'multipart' | 'text';
  /** Of a multipart form, see `withFields`. */
  readonly fields?: string | null;
};

/** `lacksKey` means that the deduplication key is missing, so that the content is compared. */
export type WebhookItem = { readonly item: NewItem; readonly lacksKey: boolean };

/** The items of a webhook: the elements that the source names, or else the whole body. */
export function itemsOf(
  source: Source,
  webhook: Pick<Webhook, 'headers' | 'id'>,
  body: WebhookBody,
): readonly WebhookItem[] {
  const json = source.items === null ? null : membersOf(body);
  const elements = json === null ? [] : elementsAt(json, source.items ?? []);
  if (elements.length === 0) return [itemOf(source, webhook, body)];
  return elements.map((text, index) => itemOf(source, webhook, { text, type: '', kind: 'json' }, index));
}

/** The values at the path. If it leads to a single list, its elements. Forms can have JSON in a field. */
function elementsAt(json: string, path: readonly string[]): string[] {
  const [name = '', ...rest] = path;
  const field = scalarAt(json, [name]);
  if (field !== undefined && parsed(field) !== undefined) return elementsAt(field, rest);
  const values = valuesAt(json, path);
  const [only = ''] = values;
  return !path.includes('*') && /^\s*\[/.test(only) ? valuesAt(only, ['*']) : values;
}

/** `index` is the place in the webhook. It tells items apart whose key is the same for all of them. */
function itemOf(
  source: Source,
  webhook: Pick<Webhook, 'headers' | 'id'>,
  body: WebhookBody,
  index?: number,
): WebhookItem {
  const { ignored, isNotice } = source;
  const keyOf = (places: readonly KeyPlace[]): string | null =>
    keyAt(places, webhook, json, places.some((place) => 'path' in place) ? undefined : index);
  const json = hasKeyInBody(source) ? membersOf(body) : null;
  const hasNoVersion = json !== null && isNotice?.(json) === true;
  const ownKey = hasNoVersion ? keyOf(EACH) : source.key && keyOf(source.key);
  const rest = ignored.length === 0 || json === null ? null : keyOfRest(json, ignored);
  const standardKey = keyOf([{ header: `${webhookPrefix(webhook)}-id` }]) ?? keyOf(CLOUD_EVENT);
  const parts = partsOfForm(body);
  const contentKey = parts && keyOfRest(JSON.stringify(parts), []);
  // Two webhooks without any content are two events.
  const dedupKey = ownKey ?? rest ?? standardKey ?? contentKey ?? (body.text === '' ? keyOf(EACH) : null);
  const headers = source.headers.flatMap((name) => {
    const value = headerOf(webhook, name);
    return value === undefined ? [] : [[name, value] as const];
  });
  const details = {
    ...(dedupKey !== null && { dedupKey }),
    ...(headers.length > 0 && { headers: Object.fromEntries(headers) }),
  };
  return { item: { content: contentOf(body), details }, lacksKey: source.key !== null && ownKey === null };
}

const hasKeyInBody = ({ ignored, isNotice, key }: Source): boolean =>
  ignored.length > 0 || isNotice !== undefined || key?.some((place) => 'path' in place) === true;

/** An event that was fetched from its sender, as if it had been delivered. Null if it lacks the key of the source. */
export function fetchedItem(source: Source, { content, details }: NewItem): NewItem | null {
  if (details.dedupKey !== undefined) return { content, details };
  const body = { kind: content.kind === 'json' ? 'json' : 'text', type: '', text: content.text } as const;
  const { item, lacksKey } = itemOf(source, { headers: {}, id: '' }, body);
  return lacksKey ? null : { content, details: item.details };
}

/** Each webhook is another event. */
const EACH = [{ isWebhookId: true }] as const;
/** Identifies an event whose data is the body (https://github.com/cloudevents/spec, HTTP binding, binary mode). */
const CLOUD_EVENT = [{ header: 'ce-source' }, { header: 'ce-id' }];

/** The text between the boundaries of a multipart form, which differ in each webhook. Null for other bodies. */
function partsOfForm({ text, type, kind }: WebhookBody): string[] | null {
  if (kind !== 'multipart') return null;
  try {
    const boundary = new MIMEType(type).params.get('boundary');
    return boundary === null ? null : `\n${text}`.split(`\n--${boundary}`);
  } catch {
    return null;
  }
}

/** Stores invalid and too deeply nested JSON as text, because the sender cannot correct it. */
function contentOf({ text, kind }: WebhookBody): Content {
  const value = kind === 'json' ? parsed(text) : undefined;
  if (value === undefined || isTooDeep(text)) return { kind: 'string', text };
  return typeof value === 'string' && value.isWellFormed() ? { kind: 'string', text: value } : { kind: 'json', text };
}

/** Parsing 16,000 empty parts took 2 s. */
const MAX_PARTS = 1_000;

/** The body as JSON with members, or null. Many senders declare JSON as a form or as text/plain. */
function membersOf({ text, kind, fields = null }: WebhookBody): string | null {
  if (/^\s*[[{]/.test(text) && parsed(text) !== undefined) return text;
  if (kind === 'form') return JSON.stringify(parse(text, '&', '=', { maxKeys: 0, decodeURIComponent: unescaped }));
  return fields;
}

/** Reads the fields of a multipart form, if the source needs them. Call it before `itemsOf`, which cannot wait. */
export async function withFields(source: Source, body: WebhookBody): Promise<WebhookBody> {
  const parts = source.items !== null || hasKeyInBody(source) ? partsOfForm(body) : null;
  return parts === null || parts.length > MAX_PARTS ? body : { ...body, fields: await multipartFields(body) };
}

/** The fields of a multipart form (RFC 7578) as JSON. Null if it is invalid or contains packed data. */
async function multipartFields({ text, type }: WebhookBody): Promise<string | null> {
  try {
    const form = await new Response(text, { headers: { 'content-type': type } }).formData();
    const fields = [...Map.groupBy(form, ([name]) => name)].map(async ([name, entries]) => {
      const values = await Promise.all(entries.map(([, value]) => fieldValue(value)));
      return [name, values.length === 1 ? values[0] : values] as const;
    });
    const json = JSON.stringify(Object.fromEntries(await Promise.all(fields)));
    return json.includes(UNREADABLE) ? null : json;
  } catch {
    return null;
  }
}

const fieldValue = async (value: string | File): Promise<unknown> =>
  typeof value === 'string' ? value : { filename: value.name, type: value.type, text: await value.text() };

/** What decoding makes of invalid bytes. It would make different values equal. */
const UNREADABLE = '\ufffd';

/** Escapes that are not UTF-8 are read as Latin-1. */
const unescaped = (text: string): string =>
  isEscapedUtf8(text)
    ? decodeURIComponent(text)
    : text.replaceAll(/%([\da-f]{2})/gi, (_, code: string) => String.fromCharCode(parseInt(code, 16)));

/** Whether `decodeURIComponent` accepts this. It takes much longer to throw. */
const isEscapedUtf8 = (text: string): boolean =>
  !/%(?![\da-f]{2})/i.test(text) &&
  (text.match(/(?:%[89a-f][\da-f])+/gi) ?? []).every((run) => isUtf8(Buffer.from(run.replaceAll('%', ''), 'hex')));

/** Undefined for invalid JSON. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
