// Reads posted items: single ones, and those of a batch in one JSON body.
import { z } from 'zod';
import { JsonValue } from '../../items/body/json-value.ts';
import { type Content, EncodedContent, type NewItem, NO_DETAILS } from '../../items/content.ts';
import { hasMoreValues } from '../../items/json/json-scan.ts';
import { MAX_BATCH_ITEMS } from '../limits/limits.ts';
import { notJson } from '../request/malformed.ts';
import { parseBody } from '../request/validation.ts';
import { type ProblemDetail, ProblemError } from '../response/problems.ts';

/**
 * The largest number of members, elements, objects and arrays in a JSON batch. 8 MB of `[],[],…` blocked the process
 * for 2.5 s.
 */
export const MAX_BATCH_VALUES = 524_288;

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
const KEY = /^.{1,255}$/su;

export const dedupKey = z
  .string('must be a string')
  .refine((key) => KEY.test(key) && key.isWellFormed(), 'must have 1 to 255 characters and no lone surrogate')
  .meta({
    minLength: 1,
    maxLength: 255,
    description:
      'The deduplication key. Items of one source with the same key are duplicates, whatever their contents. Without a key, the contents are compared.',
  });

export const itemFields = { content: sentContent, dedupKey: dedupKey.optional() };

/** An item to save: a request body, a line of a stream or an element of a batch. */
export const newItem = z
  .strictObject({ ...itemFields, dedupKey: dedupKey.nullish() }, 'must be an object with the field content')
  .meta({ id: 'NewItem' });

/** A lookup can leave out the content, because a deduplication key alone identifies an item. */
export const keyOnly = z.strictObject({ dedupKey });

export type SentItem = NewItem & {
  /** Why it is rejected if it is new. Such items can be stored from before a limit, and their duplicates get a 409. */
  readonly problem?: ProblemError;
  /** Only of an exported item: its source, with the space. */
  readonly source?: string;
  /** Only of an exported item without a request: it is of a webhook source, and so compared within that. */
  readonly isEvent?: boolean;
  /** Only of an imported event: the headers of its webhook. */
  readonly sentHeaders?: Readonly<Record<string, string>>;
};

/** `read` gets valid UTF-8, and throws the problem of a line. */
export type LineFormat = { readonly maxBytes: number; readonly read: (line: Buffer) => SentItem };

export type ContentLimits = { readonly maxContentBytes: number; readonly maxContentLevels: number };

/** The problem of something that is no item at all, such as the bare record of a log shipper. */
export class NoContent extends ProblemError {}

export const RECORDS_HINT =
  'send each record as {"content": …}, or post the records as they are to a source with items (docs/import.md#log-shippers)';

/** Room for the other parts of a body, in bytes and in JSON values. */
const AROUND_CONTENT = { bytes: 4_096, values: 16 };

/**
 * Reads the item in a body of valid UTF-8. Throws a `malformed-json` or `validation-failed` problem.
 */
export function readItem(body: Buffer | undefined, limits: ContentLimits): SentItem {
  const { maxContentBytes } = limits;
  // A body this long is valid only if its content is a string with escapes, and then it has few values. Others are rejected
  // first, because validating 8 MB of member names would block the process for a second.
  const isLong = body !== undefined && body.length > maxContentBytes + AROUND_CONTENT.bytes;
  if (isLong && hasMoreValues(body.toString('latin1'), AROUND_CONTENT.values)) throw tooLarge('', maxContentBytes);
  return itemFrom(readJson(body), limits);
}

/** Like `readItem`. The item of a body with only a deduplication key gets an empty content. */
export function readLookup(
  body: Buffer | undefined,
  limits: ContentLimits,
): { readonly wanted: NewItem; readonly hasContent: boolean } {
  try {
    return { wanted: readItem(body, limits), hasContent: true };
  } catch (error) {
    if (!(error instanceof NoContent)) throw error;
    const { members } = readJson(body);
    if (!members.some(([name]) => name === 'dedupKey')) throw error;
    const details = parseBody(keyOnly, Object.fromEntries(members.map(([name, value]) => [name, keyIn(value)])));
    rejectRepeated(members);
    return { wanted: { content: { kind: 'string', text: '' }, details }, hasContent: false };
  }
}

const NO_BATCH = 'must be an object with the field items';

/** The body of a batch. Items are validated one by one, see `itemFrom`. */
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
 * Returns a function for each item, which returns the item or throws a `validation-failed` problem with pointers into
 * the body. Throws at once if the body is not a batch.
 */
export function readBatch(body: Buffer | undefined, limits: ContentLimits): (() => SentItem)[] {
  const json = readJson(body);
  if (json.outline.values > MAX_BATCH_VALUES) {
    throw new ProblemError(
      'payload-too-large',
      `the items must have at most ${MAX_BATCH_VALUES} values in all; more can be sent as application/x-ndjson`,
    );
  }
  if (json.isList)
    throw new ProblemError('validation-failed', `a batch is {"items": […]}; ${RECORDS_HINT}`, {
      errors: [{ pointer: '', detail: NO_BATCH }],
    });
  const { members } = json;
  const { items } = parseBody(
    batchBody,
    shallow(json, members, (_name, value) => (value.isList ? value.firstElements(MAX_BATCH_ITEMS + 1) : null)),
  );
  rejectRepeated(members);
  return items.map((item, index) => () => itemFrom(item as JsonValue, limits, `/items/${index}`));
}

/** Checks a body without building its values. Throws a `malformed-json` problem. */
export function readJson(body: Buffer | undefined): JsonValue {
  if (body === undefined) throw new ProblemError('malformed-json', 'the request has no body');
  const json = JsonValue.in(body);
  if (json !== null) return json;
  throw body.toString().trim() === '' ? new ProblemError('malformed-json', 'the body is empty') : notJson(body);
}

type Members = JsonValue['members'];

/** What a schema gets to validate: the object with a value of our choice for each member, so that no content is parsed. */
const shallow = (
  json: JsonValue,
  members: Members,
  valueOf: (name: string, value: JsonValue) => unknown,
): object | null =>
  json.isContainer && !json.isList
    ? Object.fromEntries(members.map(([name, value]) => [name, valueOf(name, value)]))
    : null;

/** The content is taken as it is written. `at` is the pointer to the item in the body. Throws a `validation-failed` problem. */
function itemFrom(json: JsonValue, limits: ContentLimits, at = ''): SentItem {
  const { members } = json;
  const sent = shallow(json, members, (name, value) => (name === 'dedupKey' ? keyIn(value) : value));
  const { content: value, dedupKey: key } = parseItem(newItem, sent, at);
  rejectRepeated(members, at);
  const details = key == null ? NO_DETAILS : { dedupKey: key };
  // The item itself is the first level.
  return checkedItem({ content: contentOf(value as JsonValue), details }, json.outline.levels - 1, limits, at);
}

function parseItem<T extends z.ZodType>(schema: T, sent: object | null, at = ''): z.output<T> {
  try {
    return parseBody(schema, sent, at);
  } catch (error) {
    if (!(error instanceof ProblemError) || (sent !== null && 'content' in sent)) throw error;
    throw new NoContent(error.code, error.message, error.extras);
  }
}

function keyIn(value: JsonValue): unknown {
  if (value.isString) return value.scalar;
  return !value.isContainer && value.text === 'null' ? null : value;
}

/** Of the fields beside a content, such as headers. They are parsed, so they must be few. */
const MAX_FIELDS = 32;
const MAX_FIELD_VALUES = 10_000;

/** Reads a line with a content and further fields. Throws a `malformed-json` or `validation-failed` problem. */
export function readFields<T extends z.ZodType<{ content: unknown }>>(schema: T, line: Buffer) {
  const json = readJson(line);
  const members = json.firstMembers(MAX_FIELDS);
  const sent = shallow(json, members, (name, value) => {
    if (name === 'content') return value;
    if (value.outline.values <= MAX_FIELD_VALUES) return JSON.parse(value.text) as unknown;
    throw invalid({ pointer: '', detail: `has a field with more than ${MAX_FIELD_VALUES} values beside the content` });
  });
  const fields = parseItem(schema, sent);
  rejectRepeated(members);
  const content = fields.content as JsonValue;
  return { fields, content, levels: content.outline.levels };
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

export function contentOf(value: JsonValue): Content {
  const text = value.isString ? value.scalar : undefined;
  // A lone surrogate has no UTF-8 form, so the content keeps its JSON notation.
  return text?.isWellFormed() === true ? { kind: 'string', text } : new EncodedContent('json', value.bytes);
}

/**
 * Throws a `validation-failed` problem if a member occurs twice: parsers differ in which one counts. Call it after the names
 * are validated, so that there are few different ones.
 */
function rejectRepeated(members: Members, at = ''): void {
  const repeated = members.find(([name], i) => members.findIndex(([other]) => other === name) < i);
  if (repeated !== undefined) throw invalid({ pointer: `${at}/${repeated[0]}`, detail: 'occurs more than once' });
}

const tooLarge = (at: string, maxContentBytes: number): ProblemError =>
  invalid({ pointer: `${at}/content`, detail: `must have at most ${maxContentBytes} bytes in UTF-8` });

export const invalid = (error: ProblemDetail): ProblemError =>
  new ProblemError('validation-failed', 'the request has invalid fields or parameters', { errors: [error] });
