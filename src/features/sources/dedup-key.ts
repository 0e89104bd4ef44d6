// Creates the deduplication key of a webhook. Stored items are found by these keys, so the same webhook must keep its key.
import { hash } from 'node:crypto';
import type { Body } from '../../model/body/body.ts';
import type { JsonValue } from '../../model/body/json-value.ts';
import { type ItemSelector, parseSelector, SUB_PATH } from '../../model/field-selector.ts';
import { canonicalSteps } from '../../model/json/canonical-json.ts';
import { partsOf } from '../../model/json/json-scan.ts';
import { atOnce, type Steps } from '../../lib/slices.ts';
import { headerOf, parameterOf, type Webhook } from './webhook.ts';

/** A part of the key: a field of the body, a header, a query parameter, the sub-path, the whole body, or the id of the webhook. */
export type KeyPart = ItemSelector | { readonly place: 'whole' } | { readonly place: 'delivery' };

/** What a key can take from a webhook besides its body. */
export type Head = Pick<Webhook, 'id' | 'headers' | 'path' | 'query'> & {
  /** See compared-query.ts. Missing or empty if the query does not count beside the content. */
  readonly comparedQuery?: string;
};

const MAX_KEY_LENGTH = 255;
/** The prefix of digests. A sender's key with this prefix is replaced by its digest, so they never collide. */
const DIGEST = 'sha256:';

/** Parses `body:/order/id`, `header:x-request-id`, `query:id`, `path`, `body` or `delivery`. Returns null if the text is invalid. */
export function keyPart(text: string): KeyPart | null {
  if (text === 'delivery') return { place: 'delivery' };
  if (text === 'path') return SUB_PATH;
  return text === 'body' ? { place: 'whole' } : parseSelector(text);
}

/** Not those of a multipart form with U+FFFD, which stands for invalid bytes and would make different values equal. */
export function hasComparedTree(body: Body): boolean {
  if (body.json?.isContainer === true) return true;
  if (body.fields === null || body.kind !== 'multipart') return body.fields !== null;
  const texts = [...body.fields].flat(2).flatMap((one) => (typeof one === 'string' ? one : Object.values(one)));
  return !texts.some((text) => text.includes('\ufffd'));
}

export const comparedTree = (body: Body): JsonValue | null => (hasComparedTree(body) ? body.tree : null);

/**
 * The key from these parts. Null if one is missing, empty, null, an object or an array. `index` is the position of an element
 * in its webhook. It tells elements apart if nothing of the key is in the body.
 */
export function keyAt(keyParts: readonly KeyPart[], head: Head, body: Body, index?: number): string | null {
  const parts: string[] = [];
  for (const at of keyParts) {
    const part = partAt(at, head, body);
    if (part === undefined || part === '') return null;
    parts.push(part);
  }
  if (index !== undefined && !keyParts.some(({ place }) => place === 'body' || place === 'whole'))
    parts.push(String(index));
  const [only = ''] = parts;
  const key = parts.length === 1 ? only : JSON.stringify(parts);
  const isPlain = key.length <= MAX_KEY_LENGTH && key.isWellFormed() && !isDigest(key);
  return isPlain ? key : digestOf('key', JSON.stringify(key));
}

function partAt(at: KeyPart, head: Head, body: Body): string | undefined {
  if (at.place === 'body') return hasComparedTree(body) ? body.treeFor(at.path)?.scalarAt(at.path) : undefined;
  if (at.place === 'header') return headerOf(head, at.name);
  if (at.place === 'query') return parameterOf(head, at.name);
  if (at.place === 'path') return head.path ?? '/';
  if (at.place === 'delivery') return head.id;
  return keyOfParts(body) ?? keyOfBody(body, NOTHING_IGNORED) ?? digestOf('text', body.text);
}

export const hasAddress = ({ path, comparedQuery = '' }: Head): boolean => path !== undefined || comparedQuery !== '';

/** For a key that stands for the content: equal contents with different sub-paths or queries are different events. */
export function keyWithAddress({ path, comparedQuery = '' }: Head, key: string | null): string | null {
  if (key === null) return null;
  const below = path === undefined ? key : digestOf('path', JSON.stringify([path, key]));
  return comparedQuery === '' ? below : digestOf('query', JSON.stringify([comparedQuery, below]));
}

/** For an event whose own identity an item has got by another rule, see same-event.ts. */
export const keyOfRule = (rule: string, identity: string): string => digestOf('rule', JSON.stringify([rule, identity]));

/** Whether the key is made from a content, or is too long to be shown. */
export const isDigest = (key: string): boolean => key.startsWith(DIGEST);

/** The key from the text between the boundaries of a multipart form, which differ each time. Null for other bodies. */
export function keyOfParts(body: Body): string | null {
  const { boundary } = body;
  if (boundary === null) return null;
  const { text } = body.asReadEarlier ?? body;
  return keyOfRest(JSON.stringify(`\n${text}`.split(`\n--${boundary}`)), []);
}

/** The key from a whole JSON body without these paths, where `*` is every element. Null if the body has no canonical form. */
export const keyOfRest = (json: string, ignored: Paths): string | null => atOnce(findKeyOfRest(json, ignored));

function* findKeyOfRest(json: string, ignored: Paths): Steps<string | null> {
  const kept = ignored.length === 0 ? json : yield* without(json, removalsOf(ignored));
  const rest = yield* canonicalSteps(Buffer.from(kept));
  return rest === null ? null : digestOf('rest', rest.toString());
}

type Paths = readonly (readonly string[])[];
export const NOTHING_IGNORED: Paths = [];

/** What a key from the canonical form of a whole body leaves out. Null if these rules make no such key. */
export function pathsOfWholeKey(key: readonly KeyPart[] | null, ignored: Paths): Paths | null {
  if (key?.some(({ place }) => place === 'whole') === true) return NOTHING_IGNORED;
  return ignored.length === 0 ? null : ignored;
}

/** By the bytes, because the events of a list get their `Body` later. */
const preparedKeys = new WeakMap<
  Buffer,
  { readonly type: string; readonly ignored: Paths; readonly key: string | null }
>();

/** `keyOfRest` of the fields of a body, or without ignored paths of its JSON. Null if it has none. */
export function keyOfBody(body: Body, ignored: Paths): string | null {
  const prepared = preparedKeys.get(body.utf8);
  return prepared?.type === body.type && prepared.ignored === ignored ? prepared.key : atOnce(findKey(body, ignored));
}

/** Afterwards, `keyOfBody` takes no time for a body with these bytes and this type. */
export function* prepareKey(body: Body, ignored: Paths): Steps<void> {
  yield* ignored.length === 0 ? body.readJson() : body.readFields();
  yield;
  preparedKeys.set(body.utf8, { type: body.type, ignored, key: yield* findKey(body, ignored) });
}

function* findKey(body: Body, ignored: Paths): Steps<string | null> {
  const json = ignored.length === 0 ? body.json : comparedTree(body);
  yield;
  return json && (yield* findKeyOfRest(json.text, ignored));
}

export const withoutPaths = (json: string, paths: Paths): string =>
  paths.length === 0 ? json : atOnce(without(json, removalsOf(paths)));

const digestOf = (kind: string, text: string): string => DIGEST + hash('sha256', `${kind}\n${text}`);

/** What to remove from a value: whole fields or elements (null), or parts of them. */
type Removals = Map<string, Removals | null>;

function removalsOf(paths: readonly (readonly string[])[]): Removals {
  const removals: Removals = new Map();
  for (const path of paths) {
    let at: Removals | null | undefined = removals;
    path.forEach((step, i) => {
      if (i === path.length - 1) at?.set(step, null);
      else if (at?.has(step) === false) at.set(step, new Map());
      at = at?.get(step);
    });
  }
  return removals;
}

const CONTAINER = /^\s*[[{]/;
const PARTS_PER_STEP = 1_024;

function* without(json: string, removals: Removals): Steps<string> {
  if (!CONTAINER.test(json)) return json;
  const ofEach = removals.get('*');
  const parts: string[] = [];
  for (const [index, { name, start, end }] of partsOf(json).entries()) {
    if (index % PARTS_PER_STEP === 0) yield;
    const own = removals.get(name ?? String(index));
    if (own === null || (name === null && ofEach === null)) continue;
    let kept = json.slice(start, end);
    if (own) kept = yield* without(kept, own);
    if (name === null && ofEach) kept = yield* without(kept, ofEach);
    parts.push(name === null ? kept : `${JSON.stringify(name)}:${kept}`);
  }
  return json.trimStart().startsWith('{') ? `{${parts.join()}}` : `[${parts.join()}]`;
}
