// Creates the text that a sender has signed, from a template such as `{t}.{body}`.
import { crc32 } from 'node:zlib';
import { isContainer, pathOf, scalarAt } from '../items/json/json-pointer.ts';
import { hasMoreValues } from '../items/json/json-scan.ts';
import { HEADER_NAME } from './dedup-key.ts';
import { type Webhook, headerOf } from './webhook.ts';

/** Where a text is in a webhook. */
export type Place =
  | { readonly place: 'header'; readonly name: string }
  | { readonly place: 'query'; readonly name: string }
  | { readonly place: 'body'; readonly path: readonly string[] };

/** A piece of a template. `part` is a named part of the field with the signature, such as `t` in `t=1,v1=…`. */
type Slot =
  | Place
  | { readonly place: 'url' | 'method' | 'whole' | 'crc32' | 'form' | 'secret' }
  | { readonly place: 'part'; readonly name: string }
  | { readonly place: 'literal'; readonly text: string };

export type Template = readonly (Slot & { readonly isTime?: boolean })[];

export const WHOLE_BODY: Template = [{ place: 'whole' }];

/** What a template needs besides the webhook. */
type Signing = {
  /** The header or other field with the signature. */
  readonly field: string;
  readonly secret: string;
  /** Replaces the addresses of the webhook. */
  readonly url: string | undefined;
  readonly nowMs: number;
  readonly toleranceMs: number;
};

const WORDS = { body: 'whole', url: 'url', method: 'method', crc32: 'crc32', form: 'form', secret: 'secret' } as const;
const PLACEHOLDER = /\{([a-z][\w-]*(?::[^{}]+)?)\}/i;
/** Placeholders with such names must be recent times. */
const TIME_NAME = /(?:^|[-_/:])(?:t|ts|time|timestamp)$/i;
/** Limits the work for a body that is parsed before its signature is checked. */
const MAX_VALUES = 65_536;
const MAX_FORM_FIELDS = 1_000;

/** Parses `header:x-token`, `query:token` or `body:/token`. Returns null if the text is invalid. */
export function placeIn(text: string): Place | null {
  const [, place, name = ''] = /^(query|header|body):(.{1,200})$/.exec(text) ?? [];
  if (place === 'body') {
    const path = pathOf(name);
    return path && { place, path };
  }
  if (place === 'query') return /^[\w.-]{1,100}$/.test(name) ? { place, name } : null;
  return place === 'header' && HEADER_NAME.test(name) ? { place, name: name.toLowerCase() } : null;
}

/** Returns null for an invalid template, or one without placeholders. */
export function templateOf(text: string): Template | null {
  const template = text.split(PLACEHOLDER).map((part, i): Template[number] | null => {
    if (i % 2 === 0) return { place: 'literal', text: part };
    const slot = slotOf(part);
    return slot && { ...slot, isTime: TIME_NAME.test(part) };
  });
  return template.length < 3 || template.includes(null) ? null : (template as Template);
}

function slotOf(text: string): Slot | null {
  if (Object.hasOwn(WORDS, text)) return { place: WORDS[text as keyof typeof WORDS] };
  return text.includes(':') ? placeIn(text) : { place: 'part', name: text };
}

/** The text at a place; undefined if it is missing. */
export function textAt(webhook: Webhook, at: Place): string | undefined {
  if (at.place !== 'body')
    return at.place === 'header' ? headerOf(webhook, at.name) : (webhook.query.get(at.name) ?? undefined);
  const text = webhook.body.toString();
  const json = isContainer(text) ? text : JSON.stringify(Object.fromEntries(fieldsOf(text)));
  return hasMoreValues(json, MAX_VALUES) || !isJson(json) ? undefined : scalarAt(json, at.path);
}

/** The signed bytes, once for each address that the sender may have used. None if a part is missing or a time is not recent. */
export function signedTexts(template: Template, webhook: Webhook, signing: Signing): Buffer[] {
  const { url, nowMs, toleranceMs } = signing;
  const values: Buffer[] = [];
  for (const slot of template) {
    const value = valueOf(slot, webhook, signing);
    if (value === undefined) return [];
    if (slot.isTime === true && !(Math.abs(nowMs - timeMs(String(value))) <= toleranceMs)) return [];
    values.push(Buffer.from(value));
  }
  if (!template.some(({ place }) => place === 'url')) return [Buffer.concat(values)];
  return (url === undefined ? (webhook.urls?.() ?? []) : [url]).map((address) =>
    Buffer.concat(values.map((value, i) => (template[i]?.place === 'url' ? Buffer.from(address) : value))),
  );
}

function valueOf(slot: Slot, webhook: Webhook, { field, secret }: Signing): string | Buffer | undefined {
  switch (slot.place) {
    case 'literal':
      return slot.text;
    case 'whole':
      return webhook.body;
    case 'header':
    case 'query':
      return textAt(webhook, slot);
    case 'body':
      // Senders leave out the members that an event does not have.
      return textAt(webhook, slot) ?? '';
    case 'part':
      return field
        .split(/[,;\s]+/)
        .find((part) => part.startsWith(`${slot.name}=`))
        ?.slice(slot.name.length + 1);
    case 'method':
      return webhook.method;
    case 'crc32':
      return String(crc32(webhook.body));
    case 'form':
      return fieldsOf(webhook.body.toString())
        .toSorted(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0))
        .flat()
        .join('');
    case 'secret':
      return secret;
    case 'url':
      // `signedTexts` inserts each address.
      return '';
  }
}

/** The fields of a form; none for JSON. */
function fieldsOf(text: string): [string, string][] {
  if (isContainer(text) || text.split('&', MAX_FORM_FIELDS + 1).length > MAX_FORM_FIELDS) return [];
  return [...new URLSearchParams(text)];
}

/** Unix time in seconds or milliseconds, or ISO 8601. NaN for other texts. */
function timeMs(text: string): number {
  if (!/^\d+$/.test(text)) return Date.parse(text);
  return Number(text) * (text.length > 11 ? 1 : 1_000);
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
