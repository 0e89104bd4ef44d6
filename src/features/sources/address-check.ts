// Recognises a check of the address that a source describes.
import type { Body } from '../../model/body/body.ts';
import type { JsonValue } from '../../model/body/json-value.ts';
import { isCredentialName } from '../../model/credentials.ts';
import type { FieldSelector } from '../../model/field-selector.ts';
import type { ResponseTemplate } from './response-template.ts';
import { treeOf, textAt } from './signing/signed-text.ts';
import { filteredQuery, headerOf, type Webhook } from './webhook.ts';

export type AddressCheck = {
  /** The values that the request has. `*` is any. */
  readonly when: readonly { readonly at: FieldSelector; readonly text: string }[];
  /** The field paths of `when` and of the placeholders. */
  readonly fields: readonly FieldSelector[];
  /** What else it can have, with everything below that. */
  readonly allow: readonly FieldSelector[];
  /** It comes without a proof, as a GET always can. */
  readonly isUnsigned: boolean;
  readonly response: ResponseTemplate;
};

/** Where a source finds an event outside the body. */
export type EventSelectors = {
  readonly takesQueries: boolean;
  readonly secretParameter: string | null;
  readonly eventHeaders: readonly string[];
};

/** No sender's check has more fields. */
export const MAX_FIELDS = 16;
/** A larger body is an event, unless the check allows any body. */
export const MAX_CHECK_BYTES = 65_536;

/** The tree of a body that is small enough for a check. */
export const treeOfCheck = (body: Body): JsonValue | null => (body.utf8.length > MAX_CHECK_BYTES ? null : treeOf(body));

export const meetsConditions = ({ when }: AddressCheck, webhook: Webhook): boolean =>
  when.every(({ at, text }) => {
    const found = textAt(webhook, at);
    return found !== undefined && (text === '*' || text === found);
  });

/** Whether the request has anything besides these field paths, so that it can be an event. */
export function hasMore(webhook: Webhook, source: EventSelectors, { fields, allow }: Named): boolean {
  // Then the query is a part of the address, and the headers describe the body.
  if (fields.some(({ place }) => place === 'body')) return hasMoreInBody(webhook, { fields, allow });
  return hasMoreInBody(webhook, { fields, allow }) || hasMoreInHead(webhook, source, [...fields, ...allow]);
}

type Named = Pick<AddressCheck, 'fields' | 'allow'>;
type Paths = readonly (readonly string[])[];

const pathsOf = (selectors: readonly FieldSelector[]): Paths =>
  selectors.flatMap((at) => ('path' in at ? [at.path] : []));

export function hasMoreInBody({ body }: Webhook, { fields, allow }: Named): boolean {
  if (body.utf8.length < MAX_BLANK_BYTES && body.text.trim() === '') return false;
  const allowed = pathsOf(allow);
  if (allowed.some(({ length }) => length === 0)) return false;
  const tree = treeOfCheck(body);
  return tree === null || hasOtherParts(tree, pathsOf(fields), allowed);
}

const MAX_BLANK_BYTES = 100;
const isEmptyList = (value: JsonValue): boolean => value.isList && value.firstElements(1).length === 0;

/** Whether there is anything but a single value at each of `paths`, what is at `allowed`, and empty lists. */
function hasOtherParts(value: JsonValue, paths: Paths, allowed: Paths): boolean {
  const parts = value.isList
    ? value.firstElements(MAX_FIELDS).map((part, i) => [String(i), part] as const)
    : value.firstFields(MAX_FIELDS);
  if (parts.length === MAX_FIELDS) return true;
  return parts.some(([key, part]) => {
    const below = (all: Paths): Paths =>
      all.filter(([step]) => step === key || (step === '*' && value.isList)).map((path) => path.slice(1));
    const [inner, innerAllowed] = [below(paths), below(allowed)];
    if (innerAllowed.some(({ length }) => length === 0)) return false;
    if (inner.some(({ length }) => length === 0)) return part.isContainer;
    if (inner.length + innerAllowed.length === 0) return !isEmptyList(part);
    return !part.isContainer || hasOtherParts(part, inner, innerAllowed);
  });
}

/** `hub.mode` and `hub.topic` belong to `hub.challenge`. */
export function hasMoreInHead(webhook: Webhook, source: EventSelectors, named: readonly FieldSelector[]): boolean {
  const namesIn = (place: string): string[] =>
    named.flatMap((at) => (at.place === place && 'name' in at ? at.name : []));
  const [parameters, headers] = [namesIn('query'), namesIn('header')];
  const families = parameters.flatMap((name) => name.match(/^\w+\./)?.[0] ?? []);
  const isOther = (name: string): boolean =>
    !parameters.includes(name) &&
    name !== source.secretParameter &&
    !isCredentialName(name) &&
    !families.some((family) => name.startsWith(family));
  if (source.takesQueries && !/^&*$/.test(filteredQuery(webhook.query, isOther))) return true;
  const isEvent = (name: string): boolean => !headers.includes(name) && headerOf(webhook, name) !== undefined;
  return webhook.method !== 'GET' && source.eventHeaders.some(isEvent);
}
