// Reads posted items: single ones, and those of a batch in one JSON body.
import { z } from 'zod';
import { type Content, isTooDeep, MAX_CONTENT_LEVELS, type NewItem, NO_DETAILS } from '../../items/content.ts';
import { hasMoreValues, levelsOf, type Part, partsOf } from '../../items/json/json-scan.ts';
import { MAX_BATCH_ITEMS } from '../server/limits.ts';
import { type ProblemDetail, ProblemError } from '../server/problems.ts';
import { parseBody } from '../server/validation.ts';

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
      'Any JSON value, up to 1 MiB in UTF-8 by default and 96 levels of objects and arrays. Members keep their order, and numbers their digits. ' +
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

/** An item to save: a request body, a line of a stream or an element of a batch. */
export const newItem = z
  .strictObject({ content: sentContent, dedupKey: dedupKey.optional() }, 'must be an object with the member content')
  .meta({ id: 'NewItem' });

type Posted = z.input<typeof newItem>;

/** `problem`: why it is rejected if it is new. Earlier versions saved such items, whose duplicates still get a 409. */
export type SentItem = NewItem & { readonly problem?: ProblemError };

/** Room for the other parts of a body, in characters and in JSON values. */
const AROUND_CONTENT = { length: 4_096, values: 16 };

/**
 * Parses the item in a body. Its content has at most `maxContentBytes` in UTF-8. Throws a `malformed-json` or
 * `validation-failed` problem.
 */
export function readItem(text: string | undefined, maxContentBytes: number): SentItem {
  // A body this long is valid only if its content is a string with escapes, and then it has few values. Others are rejected
  // before JSON.parse, which blocked the process for 850 ms on 8 MB of member names.
  if (
    text !== undefined &&
    text.length > maxContentBytes + AROUND_CONTENT.length &&
    hasMoreValues(text, AROUND_CONTENT.values)
  ) {
    throw tooLarge('', maxContentBytes);
  }
  return itemFrom(readJson(text), text ?? '', maxContentBytes);
}

/** The body of a batch. Items are validated one by one, see `itemFrom`. */
const batchBody = z.strictObject(
  {
    items: z
      .array(z.unknown(), 'must be an array')
      .min(1, 'must have at least one item')
      .max(MAX_BATCH_ITEMS, `must have at most ${MAX_BATCH_ITEMS} items; more can be sent as application/x-ndjson`),
  },
  'must be an object with the member items',
);

/**
 * Returns a function for each item, which returns the item or throws a `validation-failed` problem with pointers into
 * the body. Throws at once if the body is not a batch.
 */
export function readBatch(text: string | undefined, maxContentBytes: number): (() => SentItem)[] {
  if (text !== undefined && hasMoreValues(text, MAX_BATCH_VALUES)) {
    throw new ProblemError(
      'payload-too-large',
      `the items must have at most ${MAX_BATCH_VALUES} values in all; more can be sent as application/x-ndjson`,
    );
  }
  const { items } = parseBody(batchBody, readJson(text));
  const body = text ?? '';
  const parts = partsOf(body, onlyPart(partsOf(body), 'items').start);
  return items.map((item, index) => {
    const { start = 0, end = 0 } = parts[index] ?? {};
    return () => itemFrom(item, body.slice(start, end), maxContentBytes, `/items/${index}`);
  });
}

/** Parses a body. Throws a `malformed-json` problem without the text, which the parser's own error quotes. */
export function readJson(text: string | undefined): unknown {
  if (text === undefined) throw new ProblemError('malformed-json', 'the request has no body');
  try {
    return JSON.parse(text);
  } catch {
    throw new ProblemError('malformed-json', text.trim() === '' ? 'the body is empty' : 'the body is not valid JSON');
  }
}

/**
 * Converts a parsed value to an item. `text` is its JSON, from which the content is copied unchanged. `at` is the
 * pointer to the item in the body. Throws a `validation-failed` problem.
 */
function itemFrom(value: unknown, text: string, maxContentBytes: number, at = ''): SentItem {
  const parts = typeof value === 'object' && value !== null && 'content' in value ? partsOf(text) : [];
  const { sent, details } = membersOf(value, parts, at);
  const { start, end } = onlyPart(parts, 'content', at);
  const json = text.slice(start, end);
  // A lone surrogate has no UTF-8 form, so the content keeps its JSON notation.
  const content: Content =
    typeof sent === 'string' && sent.isWellFormed() ? { kind: 'string', text: sent } : { kind: 'json', text: json };
  // UTF-8 never takes fewer bytes than a string has UTF-16 units, so most texts need no second pass.
  if (content.text.length > maxContentBytes || Buffer.byteLength(content.text) > maxContentBytes) {
    throw tooLarge(at, maxContentBytes);
  }
  if (content.kind === 'string' || !isTooDeep(json)) return { content, details };
  const detail = `must have at most ${MAX_CONTENT_LEVELS} levels of objects and arrays, and has ${levelsOf(json)}`;
  return { content, details, problem: invalid({ pointer: `${at}/content`, detail }) };
}

/** Validates the members of an item. Most have only a content, which can be any value. */
function membersOf(value: unknown, parts: readonly Part[], at: string) {
  if (parts.length === 1 && parts[0]?.name === 'content')
    return { sent: (value as Posted).content, details: NO_DETAILS };
  const { content: sent, ...details } = parseBody(newItem, value, at);
  return { sent, details };
}

/**
 * The member with this name. Throws a `validation-failed` problem if any member occurs twice: parsers differ in which one counts.
 * Call it after the names are validated, so that there are few different ones.
 */
function onlyPart(parts: readonly Part[], name: string, at = ''): Part {
  const repeated = parts.find((part, i) => parts.findIndex((other) => other.name === part.name) < i);
  if (repeated !== undefined) throw invalid({ pointer: `${at}/${repeated.name}`, detail: 'occurs more than once' });
  const found = parts.find((part) => part.name === name);
  if (found === undefined) throw new Error(`a checked body has no member ${name}`);
  return found;
}

const tooLarge = (at: string, maxContentBytes: number): ProblemError =>
  invalid({ pointer: `${at}/content`, detail: `must have at most ${maxContentBytes} bytes in UTF-8` });

const invalid = (error: ProblemDetail): ProblemError =>
  new ProblemError('validation-failed', 'the request has invalid members or parameters', { errors: [error] });
