// Finds the values of placeholders in an item.
import type { JsonValue } from '../../../model/body/json-value.ts';
import { isCredentialParameter } from '../../../model/credentials.ts';
import type { Item } from '../../../model/item.ts';
import { nameIn, SERVICE_SPACE, spaceOf } from '../../../model/space.ts';
import { amountWriter } from '../amounts.ts';
import { eachJsonAt, jsonAt, valuesAt } from '../item-values.ts';
import { type Placeholder, SECRET_IN_BODY, withoutFormat } from './placeholders.ts';
import { type Format, timeText } from './value-formats.ts';

const MAX_NAMED = 5;
/** Of the elements that all placeholders with `*` pass in one item. They are read without a pause. */
export const MAX_LISTED_VALUES = 15_000;
/** Writing an amount or a time takes longer, so it counts as this many values. */
export const FORMAT_COST = 5;

/** `link` leads to the item in the console. `nowMs` is the time of day. */
export type Filling = {
  readonly item: Item;
  readonly link: string;
  readonly nowMs: number;
  /** The preset of the item's source. */
  readonly sender?: string | undefined;
  /** Gets a warning for each amount or time that may not be what its reader expects. */
  readonly onDoubt?: (warning: string) => void;
};

/** A value as it stands alone in JSON, and within a text. `text` is null for JSON's null. */
export type Value = { readonly json: string; readonly text: string | null };

/** Only a placeholder that stands alone in JSON can be null. */
export type Use = { readonly at: Placeholder; readonly takesNull: boolean };

/** Why an item is parked. It quotes nothing of the item, because it stays after an erasure. */
export type NotSent = { readonly error: string };

type Rules = {
  /** The field of `push` that has the placeholders. */
  readonly field: string;
  readonly defaults: Readonly<Record<string, unknown>>;
  /** Which texts get their default like a missing value. */
  readonly isEmpty?: (text: string) => boolean;
  /** Of all values together. */
  readonly maxLength?: number;
};

/** By the key of the placeholder. */
export function valuesFor(uses: readonly Use[], filling: Filling, rules: Rules): ReadonlyMap<string, Value> | NotSent {
  const { field, defaults, isEmpty, maxLength = Infinity } = rules;
  const values = new Map<string, Value>();
  const missing = new Set<string>();
  let length = 0;
  const lists = listsFor(uses, filling.item);
  if (lists === null) {
    const limit = `${MAX_LISTED_VALUES} values, or ${MAX_LISTED_VALUES / FORMAT_COST} with a format`;
    return { error: `Not sent: the placeholders with * in push.${field} read more than ${limit}.` };
  }
  const read = new Map<string, Value | NotSent | null>();
  for (const { at, takesNull } of uses) {
    const hasDefault = Object.hasOwn(defaults, at.key);
    const list = lists.get(at.key);
    if (!read.has(at.key))
      read.set(
        at.key,
        at.format ? formattedAt(at, at.format, filling, list) : list ? listOf(list) : valueAt(at, filling),
      );
    const found = values.get(at.key) ?? read.get(at.key) ?? null;
    if (found !== null && 'error' in found) return found;
    const text = found?.text ?? null;
    const value = hasDefault && (text === null || isEmpty?.(text)) ? ownValue(defaults[at.key]) : found;
    if (value === null || (value.text === null && !takesNull && !hasDefault)) missing.add(at.key);
    else values.set(at.key, value);
    length += value?.json.length ?? 0;
    if (length > maxLength)
      return { error: `Not sent: the values for push.${field} have more than ${maxLength} characters.` };
  }
  return missing.size > 0 ? lackOf([...missing], field) : values;
}

/** The values of each placeholder with `*`, by its key. Null if they pass too many elements. */
function listsFor(uses: readonly Use[], item: Item): ReadonlyMap<string, readonly Value[]> | null {
  const lists = new Map<string, Value[]>();
  let passed = 0;
  for (const { at } of uses) {
    if (at.place !== 'body' || !at.path.includes('*') || lists.has(at.key)) continue;
    const list: Value[] = [];
    for (const found of eachJsonAt(at.path, item)) {
      if (found) list.push(foundValue(found));
      else if (found === null && (passed += at.format ? FORMAT_COST : 1) > MAX_LISTED_VALUES) return null;
    }
    lists.set(at.key, list);
  }
  return lists;
}

export function lackOf(names: readonly string[], field: string): NotSent {
  const named = names.slice(0, MAX_NAMED).map((name) => `{${name.slice(0, 60)}}`);
  const others = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '';
  return {
    error: `Not sent: the item has no value for ${named.join(', ')}${others}. Correct push.${field} or add push.defaults, then retry it.`,
  };
}

function ownValue(value: unknown): Value {
  const json = JSON.stringify(value);
  return { json, text: value === null ? null : typeof value === 'string' ? value : json };
}

const SECRET_FIELD = new RegExp(String.raw`("${SECRET_IN_BODY}"\s*:\s*)"[^"\\]*(?:\\.[^"\\]*)*"`, 'g');
const withoutSecret = (json: string): string => json.trim().replaceAll(SECRET_FIELD, '$1"(withheld)"');

/** A number keeps the digits that its sender wrote. */
function foundValue(value: JsonValue): Value {
  const json = value.isContainer ? withoutSecret(value.text) : value.text;
  return { json, text: value.isNull ? null : value.isString ? (value.scalar ?? '') : json };
}

function listOf(values: readonly Value[]): Value | null {
  if (values.length === 0) return null;
  const texts = values.flatMap(({ text }) => text ?? []);
  return { json: `[${values.map(({ json }) => json).join()}]`, text: texts.length === 0 ? null : texts.join(', ') };
}

const FITS = { cents: 'a whole number with one currency code', time: 'a Unix time or a date with a time' };

function formattedAt(
  at: Placeholder,
  format: Format,
  filling: Filling,
  list?: readonly Value[],
): Value | NotSent | null {
  const found = list ?? [valueAt(at, filling)];
  // A form has an empty field where JSON has null.
  const texts = found.flatMap((value) => value?.text || []);
  const { item, sender, onDoubt } = filling;
  const write =
    format.kind === 'cents'
      ? amountWriter({ item, sender, path: at.place === 'body' ? at.path : [], currency: format.currency })
      : (text: string) => timeText(text, format.zone, withoutFormat(at.key));
  const written = texts.flatMap((text) => write(text) ?? []);
  if (written.length < texts.length) {
    const error = `Not sent: the value for {${at.key.slice(0, 100)}} is not ${FITS[format.kind]}. Correct the placeholder, then retry it.`;
    return { error };
  }
  for (const { doubt } of written) if (doubt !== undefined) onDoubt?.(`push: {${at.key.slice(0, 100)}} ${doubt}`);
  const values = written.map(({ text }) => ownValue(text));
  return list ? listOf(values) : (values[0] ?? null);
}

function valueAt(at: Placeholder, { item, link, nowMs }: Filling): Value | null {
  if (at.place === 'body') {
    if (at.path.length === 0) {
      const { kind, text } = item.content;
      const json = kind === 'string' ? null : withoutSecret(text);
      return json === null ? ownValue(text) : { json, text: json };
    }
    const [found] = jsonAt(at.path, item);
    return found === undefined ? null : foundValue(found);
  }
  if (at.place === 'header' || at.place === 'query') {
    const texts = valuesAt(at, item).map(({ scalar = '' }) => scalar);
    // Only its value tells a key in `code` from a country.
    if (at.place === 'query' && texts.some((text) => isCredentialParameter(at.name, text))) return null;
    return texts.length === 1 ? ownValue(texts[0]) : listOf(texts.map(ownValue));
  }
  if (at.place === 'versionOf' || at.place === 'versionNumber')
    return item.details[at.place] === undefined ? null : ownValue(item.details[at.place]);
  const { id, source, createdAt } = item;
  return ownValue({ id, source: nameIn(source), space: spaceOf(source), createdAt, link, nowMs }[at.place]);
}

/** Only the path while the URL of the console is unknown. A notice has a page of its own, and may never be saved. */
export function linkTo(item: Item, consoleOrigin: string | null): string {
  const space = spaceOf(item.source);
  const query = space === '' || space === SERVICE_SPACE ? '' : `?space=${space}`;
  const own = space === SERVICE_SPACE ? jsonAt(['url'], item)[0]?.scalar : undefined;
  return own ?? `${consoleOrigin ?? ''}/console/events/${item.id}${query}`;
}
