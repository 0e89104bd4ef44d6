// Finds the values that `where` and `orderKey` name in an item.
import { unescape } from 'node:querystring';
import { Body } from '../items/body/body.ts';
import { textOfHeader } from '../items/body/charsets.ts';
import { charsetOfForm, fieldsOf } from '../items/body/form.ts';
import { JsonValue } from '../items/body/json-value.ts';
import type { NewItem } from '../items/content.ts';
import { type ItemSelector, parseSelector, SUB_PATH } from '../items/field-selector.ts';

/** What stands at a place. A `JsonValue` fits; objects and lists have no `scalar`. */
export type Value = { readonly scalar: string | undefined };

export const A_PLACE = 'a JSON pointer like /order/id, or like header:x-topic or query:shop';

/** Parses `/type`, `body:/type`, `header:x-shopify-topic`, `query:shop` or `path`. Returns null if the text is invalid. */
export const placeIn = (text: string): ItemSelector | null =>
  text === 'path' ? SUB_PATH : parseSelector(text, { allowsBarePointer: true, allowsAnyParameter: true });

/** All values at this place, but `null`. If a list is there, its elements. */
export function valuesAt(at: ItemSelector, item: NewItem): readonly Value[] {
  if (at.place === 'body') {
    const found = jsonAt(at.path, item).flatMap((value) => (value.isList ? value.elements : [value]));
    return found.filter((value) => !value.isNull);
  }
  const { path, query = '', headers } = item.original ?? {};
  if (at.place === 'path') return path === undefined ? [] : [{ scalar: unescape(path) }];
  const type = headers?.['content-type'] ?? '';
  if (at.place === 'query')
    return [fieldsOf(query, charsetOfForm(query, type))[at.name] ?? []].flat().map((scalar) => ({ scalar }));
  const scalar = ownValue(item.details.headers, at.name) ?? ownValue(headers, at.name);
  return scalar === undefined ? [] : [{ scalar: textOfHeader(scalar, type) }];
}

const ownValue = (headers: Readonly<Record<string, string>> = {}, name: string): string | undefined =>
  Object.hasOwn(headers, name) ? headers[name] : undefined;

/** So that all conditions of all subscriptions read an item once. */
const bodies = new WeakMap<NewItem, Body>();

export function jsonAt(path: readonly string[], item: NewItem): JsonValue[] {
  const body = bodies.get(item) ?? Body.ofItem(item);
  bodies.set(item, body);
  const { members } = body;
  return members === null ? [] : path.reduce((found, name) => found.flatMap((value) => step(value, name)), [members]);
}

function step(value: JsonValue, name: string): JsonValue[] {
  // Amazon SNS has its event as JSON in a text, and so have the forms of GitHub and Slack.
  const inner = value.isString ? JsonValue.in(Buffer.from(value.scalar ?? '')) : null;
  if (inner?.isContainer === true) return inner.step(name);
  // A field of a form is a list only if it comes several times.
  return name === '*' && !value.isContainer ? [value] : value.step(name);
}
