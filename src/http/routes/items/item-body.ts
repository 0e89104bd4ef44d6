// Reads posted items: single ones, and those of a batch in one JSON body.
import { z } from 'zod';
import { type Content, EncodedContent, type ItemDetails, type NewItem, NO_DETAILS } from '../../../model/content.ts';
import { charactersOf } from '../../../model/json/parse-in-steps.ts';
import { MAX_VERSION_LENGTH, sortableVersion } from '../../../model/sender-version.ts';
import type { Steps } from '../../../lib/slices.ts';
import { MAX_BATCH_ITEMS } from '../../server/limits.ts';
import { parseBody, pointerTo } from '../../server/request/validation.ts';
import { type ProblemDetail, ProblemError } from '../../server/response/problems.ts';
import {
  checkedJson,
  isList,
  isNull,
  isObject,
  isString,
  type Field,
  fieldsOf,
  partsOf,
  type SentJson,
} from '../../server/request/sent-json.ts';

/** Of a batch, an item or a line, whatever their content has. Further ones are not looked at. */
export const MAX_FIELDS = 32;
/** Of each field beside a content, such as headers, because it is parsed at once. */
export const MAX_FIELD_VALUES = 10_000;
export const MAX_FIELD_BYTES = 262_144;
/** In characters. */
export const MAX_KEY_LENGTH = 255;

const sentContent = z
  .unknown()
  .refine((value) => value !== undefined, 'is missing')
  .meta({
    id: 'Content',
    description:
      'Any JSON value, by default up to 1 MiB in UTF-8 and 96 levels of objects and arrays. Fields keep their order, and numbers their digits. ' +
      'Two strings are the same content if their characters are equal; two other values, if their canonical forms (RFC 8785) are.',
  });

/** Counts characters like `maxLength` of JSON Schema, not UTF-16 units. */
const KEY = new RegExp(`^.{1,${MAX_KEY_LENGTH}}$`, 'su');
/** In JSON, with each character as two escapes. */
const MAX_KEY_BYTES = 12 * MAX_KEY_LENGTH + 2;

const key = z
  .string('must be a string')
  .refine(
    (text) => KEY.test(text) && text.isWellFormed(),
    `must have 1 to ${MAX_KEY_LENGTH} characters and no lone surrogate`,
  );
const keyFor = (description: string) => key.meta({ minLength: 1, maxLength: MAX_KEY_LENGTH, description });

export const dedupKey = keyFor(
  'The deduplication key. Items of one source with the same key are duplicates, whatever their contents. Without a key, the contents are compared.',
);

export const versionOf = keyFor(
  'The key of an object, such as a SKU. The item is then a duplicate only of the newest item of its source with this key.',
);

const NO_VERSION = 'must be a whole number, or a time like 2027-01-31T10:00:00Z that is at most an hour ahead';

const version = z.union([z.string().max(MAX_VERSION_LENGTH, NO_VERSION), z.number()], NO_VERSION).meta({
  description:
    "With `versionOf`: the sender's own version of the object, as a whole number or a time. An item with a lower one than the object has had is not saved.",
});

export const versionFields = { versionOf: versionOf.optional(), version: version.optional() };

export const itemFields = { content: sentContent, dedupKey: dedupKey.optional(), ...versionFields };

/** An item to save: a request body, a line of a stream or an element of a batch. */
export const newItem = z
  .strictObject(
    { ...itemFields, dedupKey: dedupKey.nullish(), versionOf: versionOf.nullish(), version: version.nullish() },
    'must be an object with the field content',
  )
  .meta({ id: 'NewItem' });

/** A lookup can leave out the content, because a deduplication key alone identifies an item. */
export const keyOnly = z.strictObject({ dedupKey });

export type SentItem = NewItem & {
  /** Why it is rejected if it is new. Such items can be stored from before a limit, and their duplicates get a 409. */
  readonly problem?: ProblemError;
  /** Where it violates a schema that only reports. Only a new item is reported, because only that would be rejected. */
  readonly warnings?: readonly ProblemDetail[];
  /** Only of an exported item: its source, with the space. */
  readonly source?: string;
  /** Only of an exported item without a request: it is of a webhook source, and so compared within that. */
  readonly isEvent?: boolean;
  /** Only of an imported event: the headers of its webhook. */
  readonly sentHeaders?: Readonly<Record<string, string>>;
};

/** `read` gets valid UTF-8, and throws the problem of a line. */
export type LineFormat = { readonly maxBytes: number; readonly read: (line: Buffer) => Promise<SentItem> };

export type ContentLimits = { readonly maxContentBytes: number; readonly maxContentLevels: number };

/** The problem of something that is no item at all, such as the bare record of a log shipper. */
export class NoContent extends ProblemError {}

export const RECORDS_HINT =
  'send each record as {"content": …}, or post the records as they are to a source with items (docs/import.md#log-shippers)';

/** Reads the item in a body of valid UTF-8. Throws a `malformed-json` or `validation-failed` problem. */
export function* readItem(body: Buffer | undefined, limits: ContentLimits, at = ''): Steps<SentItem> {
  const json = yield* checkedJson(body, MAX_FIELDS);
  const sentFields = fieldsOf(json);
  const sent = shallow(sentFields, (name, value) =>
    name === 'content' ? value : name === 'version' ? versionIn(value) : keyIn(value),
  );
  const fields = parseItem(newItem, sent, at);
  rejectRepeated(json, sentFields, at);
  const details = detailsOf(fields, at);
  const content = yield* contentOf(fields.content as Buffer, limits.maxContentBytes);
  // The item itself is the first level.
  return checkedItem({ content, details }, json.levels - 1, limits, at);
}

/** The details that a client can send. Throws a `validation-failed` problem if they do not fit together. */
export function detailsOf(sent: Omit<z.output<typeof newItem>, 'content'>, at = ''): ItemDetails {
  if (sent.versionOf == null) {
    if (sent.version != null) throw invalid({ pointer: `${at}/version`, detail: 'needs versionOf' });
    return sent.dedupKey == null ? NO_DETAILS : { dedupKey: sent.dedupKey };
  }
  if (sent.dedupKey != null)
    throw invalid({
      pointer: `${at}/dedupKey`,
      detail: 'cannot be used with versionOf; to retry safely, send an Idempotency-Key',
    });
  if (sent.version == null) return { versionOf: sent.versionOf };
  if (sortableVersion(String(sent.version), Date.now()) === null)
    throw invalid({ pointer: `${at}/version`, detail: NO_VERSION });
  return { versionOf: sent.versionOf, version: sent.version };
}

/** Like `readItem`. The item of a body with only a deduplication key gets an empty content. */
export function* readLookupSteps(
  body: Buffer | undefined,
  limits: ContentLimits,
): Steps<{ readonly wanted: NewItem; readonly hasContent: boolean }> {
  try {
    return { wanted: yield* readItem(body, limits), hasContent: true };
  } catch (error) {
    if (!(error instanceof NoContent)) throw error;
    const json = yield* checkedJson(body, MAX_FIELDS);
    const sentFields = fieldsOf(json);
    if (sentFields?.some(([name]) => name === 'dedupKey') !== true) throw error;
    const details = parseBody(
      keyOnly,
      shallow(sentFields, (_name, value) => keyIn(value)),
    );
    rejectRepeated(json, sentFields);
    return { wanted: { content: { kind: 'string', text: '' }, details }, hasContent: false };
  }
}

const NO_BATCH = 'must be an object with the field items';

/** The body of a batch. Items are validated one by one, see `readItem`. */
const batchBody = z.strictObject(
  {
    items: z
      .array(z.unknown(), 'must be an array')
      .min(1, 'must have at least one item')
      .max(MAX_BATCH_ITEMS, `must have at most ${MAX_BATCH_ITEMS} items; more can be sent as application/x-ndjson`),
  },
  NO_BATCH,
);

/**
 * Returns the work for each item, which throws a `validation-failed` problem with pointers into the body. Throws at once if
 * the body is not a batch.
 */
export function* readBatch(body: Buffer | undefined, limits: ContentLimits): Steps<Steps<SentItem>[]> {
  const json = yield* checkedJson(body, MAX_FIELDS);
  if (isList(json.bytes))
    throw new ProblemError('validation-failed', `a batch is {"items": […]}; ${RECORDS_HINT}`, {
      errors: [{ pointer: '', detail: NO_BATCH }],
    });
  const sentFields = fieldsOf(json);
  const list = sentFields?.findLast(([name]) => name === 'items')?.[1];
  const elements = list !== undefined && isList(list) ? partsOf(yield* checkedJson(list, MAX_BATCH_ITEMS + 1)) : null;
  const { items } = parseBody(
    batchBody,
    shallow(sentFields, (name, value) => (name === 'items' ? elements : value)),
  );
  rejectRepeated(json, sentFields);
  return items.map((item, index) => readItem(item as Buffer, limits, `/items/${index}`));
}

/** What a schema gets to validate: the object with a value of our choice for each field, so that no content is parsed. */
const shallow = (
  sentFields: readonly Field[] | null,
  valueOf: (name: string, value: Buffer) => unknown,
): object | null => sentFields && Object.fromEntries(sentFields.map(([name, value]) => [name, valueOf(name, value)]));

function parseItem<T extends z.ZodType>(schema: T, sent: object | null, at = ''): z.output<T> {
  try {
    return parseBody(schema, sent, at);
  } catch (error) {
    if (!(error instanceof ProblemError) || (sent !== null && 'content' in sent)) throw error;
    throw new NoContent(error.code, error.message, error.extras);
  }
}

/** A number that a double cannot hold becomes a string of its digits. */
function versionIn(value: Buffer): unknown {
  const text = value.length > MAX_VERSION_LENGTH ? '' : value.toString();
  if (!/^[-\d]/.test(text)) return keyIn(value);
  return /^\d{16,}$/.test(text) && String(Number(text)) !== text ? text : Number(text);
}

function keyIn(value: Buffer): unknown {
  // The empty text gets the same problem as a long one.
  if (isString(value)) return value.length > MAX_KEY_BYTES ? '' : JSON.parse(value.toString());
  return isNull(value) ? null : value;
}

/**
 * Reads a line with a content and further fields. `longTexts` are the pointers of strings that can be as long as the line.
 * Throws a `malformed-json` or `validation-failed` problem.
 */
export function* readFields<T extends z.ZodType<{ content: unknown }>>(
  schema: T,
  line: Buffer,
  longTexts: readonly string[] = [],
): Steps<{ readonly fields: z.output<T>; readonly content: SentJson }> {
  const json = yield* checkedJson(line, MAX_FIELDS);
  const sentFields = fieldsOf(json);
  const fields = parseItem(schema, sentFields && (yield* valuesOf(sentFields, '', longTexts)));
  rejectRepeated(json, sentFields);
  return { fields, content: yield* checkedJson(fields.content as Buffer, 0) };
}

function* valuesOf(sentFields: readonly Field[], at: string, longTexts: readonly string[]): Steps<object> {
  const entries: [string, unknown][] = [];
  for (const [name, value] of sentFields)
    entries.push([
      name,
      at === '' && name === 'content' ? value : yield* fieldIn(value, at + pointerTo([name]), longTexts),
    ]);
  return Object.fromEntries(entries);
}

function* fieldIn(value: Buffer, pointer: string, longTexts: readonly string[]): Steps<unknown> {
  if (pointer === '/version') return versionIn(value);
  if (isString(value) && longTexts.includes(pointer)) return yield* charactersOf(value);
  // A shorter one cannot have too many values.
  const json = value.length < MAX_FIELD_VALUES ? null : yield* checkedJson(value, MAX_FIELDS);
  if (json !== null && json.values > MAX_FIELD_VALUES)
    throw invalid({ pointer: '', detail: `has a field with more than ${MAX_FIELD_VALUES} values beside the content` });
  if (json === null || value.length <= MAX_FIELD_BYTES) return JSON.parse(value.toString());
  if (!isObject(value) || !longTexts.some((text) => text.startsWith(`${pointer}/`)))
    throw invalid({ pointer, detail: `must have at most ${MAX_FIELD_BYTES} bytes as JSON` });
  const sentFields = fieldsOf(json) ?? [];
  rejectRepeated(json, sentFields, pointer);
  return yield* valuesOf(sentFields, pointer, longTexts);
}

/** `levels` are those of its content. Throws a `validation-failed` problem if it is too large. */
export function checkedItem(item: NewItem, levels: number, limits: ContentLimits, at = ''): SentItem {
  const { content } = item;
  const { maxContentBytes, maxContentLevels } = limits;
  if ((content.bytes?.length ?? Buffer.byteLength(content.text)) > maxContentBytes) throw tooLarge(at, maxContentBytes);
  if (levels <= maxContentLevels) return item;
  const detail = `must have at most ${maxContentLevels} levels of objects and arrays, and has ${levels}`;
  return { ...item, problem: invalid({ pointer: `${at}/content`, detail }) };
}

/** A string of over `maxBytes` can be cut, and is then still too large. */
export function* contentOf(value: Buffer, maxBytes = Infinity): Steps<Content> {
  const text = isString(value) ? yield* charactersOf(value, maxBytes) : undefined;
  // A lone surrogate has no UTF-8 form, so the content keeps its JSON notation.
  return text?.isWellFormed() === true ? { kind: 'string', text } : new EncodedContent('json', value);
}

/** Throws a `validation-failed` problem if a field occurs twice, because parsers differ in which one counts, or was not read. */
function rejectRepeated({ partCount }: SentJson, sentFields: readonly Field[] | null, at = ''): void {
  const repeated = sentFields?.find(([name], i) => sentFields.findIndex(([other]) => other === name) < i);
  if (repeated !== undefined)
    throw invalid({ pointer: at + pointerTo([repeated[0]]), detail: 'occurs more than once' });
  if (partCount > MAX_FIELDS) throw invalid({ pointer: at, detail: `must have at most ${MAX_FIELDS} fields` });
}

const tooLarge = (at: string, maxContentBytes: number): ProblemError =>
  invalid({ pointer: `${at}/content`, detail: `must have at most ${maxContentBytes} bytes in UTF-8` });

export const invalid = (error: ProblemDetail): ProblemError =>
  new ProblemError('validation-failed', 'the request has invalid fields or parameters', { errors: [error] });
