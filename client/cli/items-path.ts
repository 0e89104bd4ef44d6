// --items: finds the items in a JSON document, by a path like that of a source's "items".
import { UsageError } from './command.ts';
import { ListInDocument } from './json-list.ts';
import { type Outline, outlinesOf } from './json-outline.ts';
import { elementsOf, fieldsOf, partsOf, stepsOf } from '../json-parts.ts';
import { COLUMNS, hasColumns, hasNumberedRecords, isOneRecord, optionFor } from './json-readings.ts';
import { JsonSplitter } from './json-splitter.ts';
import { isObject, parse } from './not-items.ts';
import type { TextSample } from './text-encoding.ts';

export type ItemsPath = {
  /** As it was written, without `body:`. */
  readonly pointer: string;
  /** The list, or before a star also the object, whose elements are read one by one, so that it can have any size. Null: each document is read whole. */
  readonly list: string | null;
  /** Leads from each element, or from each document, to the items. */
  readonly steps: readonly string[];
};

export type Found = {
  /** Null if the path leads nowhere. */
  readonly text: string | null;
  /** The values around it, the innermost first. */
  readonly envelopes: readonly string[];
  /** That of the innermost field for which a star stands. */
  readonly name?: string | undefined;
  /** It is that field itself. */
  readonly isOwnName?: boolean;
};

const SOURCE_PREFIX = 'body:';

/** Decides from the beginning of a file. Throws a `UsageError` for an invalid path. */
export function itemsPathOf(given: string, { sample }: Pick<TextSample, 'sample'>): ItemsPath {
  const isLikeSource = given.startsWith(SOURCE_PREFIX);
  const pointer = isLikeSource ? given.slice(SOURCE_PREFIX.length) : given;
  if (!pointer.startsWith('/'))
    throw new UsageError(`--items must be a JSON pointer such as /orders or /data/*/payload, not "${given}".`);
  const [, list = pointer, rest = ''] = /^(.*?)\/\*(\/.*)?$/s.exec(pointer) ?? [];
  const inList = { pointer, list, steps: stepsOf(rest) };
  if (list !== pointer && rest === '') refuseOtherObject(sample, list, isLikeSource);
  if (hasList(sample, list, list !== pointer)) return inList;

  const steps = stepsOf(pointer);
  const inDocument = { pointer, list: null, steps };
  if (isLikeSource || stepsOf(list).some(isIndex)) return inDocument;
  const documents = new JsonSplitter(Infinity, 0).push(Buffer.from(sample));
  const first = Buffer.from(documents[0]?.bytes ?? []).toString();
  const [found] = parse(first) === undefined ? [] : foundIn(first, inDocument);
  if (found?.text == null) return inList;
  if (!steps.includes('*') && outlinesOf(found.text).some(hasNumberedRecords)) return inList;
  // An object in the only document is more often a mistake, such as /data for /data/orders.
  const isSeveral = sample.slice(first.length).trim() !== '';
  return isSeveral || found.envelopes.length > steps.length || steps.includes('*') ? inDocument : inList;
}

/** Throws a `UsageError` if a star stands for the fields of an object, and these are no records. */
function refuseOtherObject(sample: string, pointer: string, isLikeSource: boolean): void {
  const object = stepsOf(pointer).reduce<Outline | undefined>(
    (outer, step) => outer?.parts.find(({ name }) => name === step),
    outlinesOf(sample)[0],
  );
  if (object?.kind !== 'object') return;
  if (hasColumns(object) && !isLikeSource)
    throw new UsageError(`${COLUMNS} To import each column as an item, use ${optionFor(`body:${pointer}/*`)}.`);
  if (!isOneRecord(object)) return;
  const whole = pointer === '' ? '--items ""' : optionFor(`body:${pointer}`);
  throw new UsageError(`${pointer}/* would name the fields of one record. To import that record, use ${whole}.`);
}

function hasList(sample: string, pointer: string, mayBeObject: boolean): boolean {
  const list = new ListInDocument(pointer, mayBeObject);
  try {
    for (const part of new JsonSplitter(Infinity, list.depth).push(Buffer.from(sample))) list.elementsIn(part);
  } catch {
    // It has something else there.
  }
  return list.hasFound;
}

const isIndex = (step: string): boolean => /^(?:0|[1-9]\d*)$/.test(step);

/** The items in one element of the list, or in one document. `json` must be valid. */
export function foundIn(json: string, { list, steps }: ItemsPath): Found[] {
  const found = walk(json.trim(), steps, []);
  if (list !== null || steps.includes('*')) return found;
  // Without a star, a text stands for the JSON in it, and a list for its elements.
  return found.flatMap(({ text, envelopes }) => {
    const value = text === null ? null : opened(text);
    return value?.startsWith('[') === true ? walk(value, ['*'], envelopes) : { text: value, envelopes };
  });
}

function walk(json: string, [step, ...rest]: readonly string[], envelopes: readonly string[], name?: string): Found[] {
  if (step === undefined) return [{ text: json === 'null' ? null : json, envelopes, name }];
  const outer = opened(json);
  const around = [outer, ...envelopes];
  if (step === '*' && outer.startsWith('{')) {
    return fieldsOf(outer).flatMap(([field, value]) =>
      walk(value, rest, around, field).map((found) => ({ isOwnName: rest.length === 0, ...found })),
    );
  }
  const inner = step === '*' && outer.startsWith('[') ? elementsOf(outer) : [partIn(outer, step) ?? 'null'];
  return inner.flatMap((value) => walk(value, rest, around, name));
}

function partIn(json: string, step: string): string | undefined {
  if (json.startsWith('{')) return partsOf(json).get(step);
  return json.startsWith('[') && isIndex(step) ? elementsOf(json)[Number(step)] : undefined;
}

/** The object or list that a text contains, as in the messages of Amazon SNS. Other values stay as they are. */
export function opened(json: string): string {
  const text = json.startsWith('"') ? (JSON.parse(json) as string).trim() : '';
  return /^[[{]/.test(text) && isObject(parse(text)) ? text : json;
}
