// Finds the values that `where` and `orderKey` name in an item.
import { unescape } from 'node:querystring';
import { Body } from '../../model/body/body.ts';
import { textOfHeader } from '../../model/body/charsets.ts';
import { charsetOfForm, valuesByName } from '../../model/body/form.ts';
import { type JsonValue, SMALL_JSON_BYTES } from '../../model/body/json-value.ts';
import type { NewItem } from '../../model/content.ts';
import { type ItemSelector, parseSelector, SUB_PATH } from '../../model/field-selector.ts';
import type { Steps } from '../../lib/slices.ts';

/** What stands at a field path. Objects and lists have no `scalar`. */
export type Value = { readonly scalar: string | undefined; readonly isElement: boolean };

/** Yields what it finds, null for each element of a list that it passes, and undefined after other work that took long. */
type Walk<Found> = Generator<Found | null | void, void, void>;

const foundBy = <Found extends object>(steps: Walk<Found>, most = Infinity): Found[] => {
  const found: Found[] = [];
  for (const one of steps) if (one && found.push(one) >= most) break;
  return found;
};

export const A_FIELD_PATH = 'a JSON pointer like /order/id, or like header:x-topic or query:shop';

/** What a field path names. */
export type ValueSelector = ItemSelector | { readonly place: 'versionOf' } | { readonly place: 'versionNumber' };

/** Parses `/type`, `body:/type`, `header:x-shopify-topic`, `query:shop`, `path`, `versionOf` or `versionNumber`. Null if it is invalid. */
export function selectorIn(text: string): ValueSelector | null {
  if (text === 'versionOf' || text === 'versionNumber') return { place: text };
  return text === 'path' ? SUB_PATH : parseSelector(text, { allowsBarePointer: true, allowsAnyParameter: true });
}

/** The first values at this field path, but `null`. If a list is there, its elements. */
export const valuesAt = (at: ValueSelector, item: NewItem, most = Infinity): readonly Value[] =>
  foundBy(eachValueAt(at, item), most);

/** The same as `valuesAt`, one by one. */
export function* eachValueAt(at: ValueSelector, item: NewItem): Walk<Value> {
  if (at.place !== 'body') {
    for (const scalar of yield* textsInHead(at, item)) yield { scalar, isElement: false };
    return;
  }
  for (const found of eachJsonAt(at.path, item)) {
    if (!found) yield found;
    else if (!found.isList) yield valueOf(found, false);
    else for (const element of found.eachElement()) yield valueOf(element, true);
  }
}

const valueOf = ({ isNull, scalar }: JsonValue, isElement: boolean): Value | null =>
  isNull ? null : { scalar, isElement };

function* textsInHead(at: Exclude<ValueSelector, { place: 'body' }>, item: NewItem): Steps<readonly string[]> {
  if (at.place === 'versionOf' || at.place === 'versionNumber')
    return [item.details[at.place] ?? []].flat().map(String);
  const { path, query = '', headers } = item.original ?? {};
  if (at.place === 'path') return path === undefined ? [] : [unescape(path)];
  const type = headers?.['content-type'] ?? '';
  if (at.place === 'query') return (yield* valuesByName(query, charsetOfForm(query, type))).get(at.name) ?? [];
  const text = ownValue(item.details.headers, at.name) ?? ownValue(headers, at.name);
  return text === undefined ? [] : [textOfHeader(text, type)];
}

const ownValue = (headers: Readonly<Record<string, string>> = {}, name: string): string | undefined =>
  Object.hasOwn(headers, name) ? headers[name] : undefined;

/** So that all conditions of all subscriptions read an item once. */
const bodies = new WeakMap<NewItem, Body>();

/** Has only the latest one, because what was read of a large body can take many times its size. */
let largeBody = new WeakMap<NewItem, Body>();

function bodyOf(item: NewItem): Body {
  const known = bodies.get(item) ?? largeBody.get(item);
  if (known !== undefined) return known;
  const body = Body.ofItem(item);
  if (body.utf8.length > SMALL_JSON_BYTES) largeBody = new WeakMap([[item, body]]);
  else bodies.set(item, body);
  return body;
}

export const jsonAt = (path: readonly string[], item: NewItem): JsonValue[] => foundBy(eachJsonAt(path, item));

/** The same as `jsonAt`, one by one. */
export function* eachJsonAt(path: readonly string[], item: NewItem): Walk<JsonValue> {
  const body = bodyOf(item);
  if (body.utf8.length > SMALL_JSON_BYTES || body.kind === 'form') yield* body.readFields();
  const tree = body.treeFor(path);
  if (tree !== null) yield* walk(tree, path, 0);
}

function* walk(from: JsonValue, path: readonly string[], start: number): Walk<JsonValue> {
  let value: JsonValue | null = from;
  for (let index = start; index < path.length && value !== null; index++) {
    const name = path[index] as string;
    // Amazon SNS has its event as JSON in a text, and so have the forms of GitHub and Slack.
    const container: JsonValue = value.inner?.isContainer === true ? value.inner : value;
    if (name === '*' && container.isList) {
      for (const element of container.eachElement()) {
        yield null;
        yield* walk(element, path, index + 1);
      }
      return;
    }
    // A field of a form is a list only if it comes several times.
    if (name !== '*' || container.isContainer) value = yield* container.part(name);
  }
  if (value !== null) yield value;
}
