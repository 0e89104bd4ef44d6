// Creates the deduplication key of a webhook.
import { hash } from 'node:crypto';
import { canonicalJson } from '../items/json/canonical-json.ts';
import { isContainer, pathOf, scalarAt } from '../items/json/json-pointer.ts';
import { partsOf } from '../items/json/json-scan.ts';
import { type Webhook, headerOf } from './webhook.ts';

/** A part of the key: the path of a member in the body, the name of a header, or the id of the webhook. */
export type KeyPlace =
  | { readonly path: readonly string[] }
  | { readonly header: string }
  | { readonly isWebhookId: true };

export const HEADER_NAME = /^[A-Za-z0-9_-]{1,100}$/;
const MAX_KEY_LENGTH = 255;
/** The prefix of digests. A sender's key with this prefix is replaced by its digest, so they never collide. */
const DIGEST = 'sha256:';

/** Parses `body:/order/id`, `header:x-request-id` or `delivery`. Returns null if the text is invalid. */
export function keyPlace(text: string): KeyPlace | null {
  if (text === 'delivery') return { isWebhookId: true };
  const colon = text.indexOf(':');
  const [kind, at] = [text.slice(0, colon), text.slice(colon + 1)];
  if (kind === 'header') return HEADER_NAME.test(at) ? { header: at.toLowerCase() } : null;
  const path = kind === 'body' ? pathOf(at) : null;
  return path && { path };
}

/**
 * The key from these parts, and from the place in the webhook if there is one. Null if a part is missing, empty, null, an
 * object or an array. `json` is the body, if it has members.
 */
export function keyAt(
  places: readonly KeyPlace[],
  webhook: Pick<Webhook, 'headers' | 'id'>,
  json: string | null,
  index?: number,
): string | null {
  const parts: string[] = [];
  for (const place of places) {
    const part =
      'path' in place ? scalarAt(json, place.path) : 'header' in place ? headerOf(webhook, place.header) : webhook.id;
    if (part === undefined || part === '') return null;
    parts.push(part);
  }
  if (index !== undefined) parts.push(String(index));
  const [only = ''] = parts;
  const key = parts.length === 1 ? only : JSON.stringify(parts);
  const isPlain = key.length <= MAX_KEY_LENGTH && key.isWellFormed() && !key.startsWith(DIGEST);
  return isPlain ? key : digestOf('key', JSON.stringify(key));
}

/** The key from a whole JSON body without these paths, where `*` is every element. Null if the body has no canonical form. */
export function keyOfRest(json: string, ignored: readonly (readonly string[])[]): string | null {
  const rest = canonicalJson(ignored.length === 0 ? json : without(json, removalsOf(ignored)));
  return rest === null ? null : digestOf('rest', rest);
}

const digestOf = (kind: string, text: string): string => DIGEST + hash('sha256', `${kind}\n${text}`);

/** What to remove from a value: whole members or elements (null), or parts of them. */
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

function without(json: string, removals: Removals): string {
  if (!isContainer(json)) return json;
  const ofEach = removals.get('*');
  const parts = partsOf(json).flatMap(({ name, start, end }, index) => {
    const meant = [removals.get(name ?? String(index)), name === null ? ofEach : undefined];
    if (meant.includes(null)) return [];
    const kept = meant.reduce<string>(
      (value, inner) => (inner ? without(value, inner) : value),
      json.slice(start, end),
    );
    return name === null ? kept : `${JSON.stringify(name)}:${kept}`;
  });
  return json.trimStart().startsWith('{') ? `{${parts.join()}}` : `[${parts.join()}]`;
}
