// Decides which items a subscription wants, and which of them must wait for each other.
import { hash } from 'node:crypto';
import { z } from 'zod';
import { writtenAs } from '../../lib/json-file/json-file.ts';
import { messageOf } from '../../lib/json-file/schema-messages.ts';
import type { NewItem } from '../../model/content.ts';
import { atOnce, type Steps } from '../../lib/slices.ts';
import { type Condition, DECIMAL, meetsCondition } from './condition.ts';
import { A_FIELD_PATH, eachValueAt, selectorIn } from './item-values.ts';

/** Of each list in a filter, and of each text. */
export const MAX_CHOICES = 100;
export const MAX_VALUE_LENGTH = 1_000;

const A_VALUE = 'must be a text, a number, true or false';
export const value = z.union([z.string().max(MAX_VALUE_LENGTH), z.number(), z.boolean()], A_VALUE);
const A_NUMBER = 'must be a number';
const limit = z.union([z.number(), z.string().max(100).regex(DECIMAL, A_NUMBER)], A_NUMBER).optional();
const oneOrMore = <T extends z.ZodType>(one: T) =>
  writtenAs(
    z.union([one, z.array(one).min(1)]),
    z.preprocess((given) => [given].flat(), z.array(one).min(1).max(MAX_CHOICES)),
  );

const operators = {
  prefix: oneOrMore(z.string().min(1).max(MAX_VALUE_LENGTH))
    .optional()
    .describe('The value begins with this string, or with one in this list.'),
  contains: oneOrMore(value.refine((given) => given !== '', 'must not be empty'))
    .optional()
    .describe('The value is a text with this part, or a list with this element. Of several, one is enough.'),
  gt: limit.describe('The value is a number that is greater than this one.'),
  gte: limit.describe('The value is a number that is greater than or equal to this one.'),
  lt: limit.describe('The value is a number that is less than this one.'),
  lte: limit.describe('The value is a number that is less than or equal to this one.'),
};

/** A value, or an object of operators. Not a union, whose message would not say what is wrong in the object. */
const valueOr = <T extends z.ZodType<object>>(object: T) =>
  writtenAs(
    z.union([value, object]),
    z.unknown().transform((given, context): z.output<typeof value> | z.output<T> => {
      const isObject = typeof given === 'object' && given !== null && !Array.isArray(given);
      const { data, error } = (isObject ? object : value).safeParse(given, { error: messageOf });
      if (isObject && Object.keys(given).length === 0)
        context.issues.push({ code: 'custom', input: '', message: `must have one of ${OPERATORS}` });
      for (const { message, path } of error?.issues ?? [])
        context.issues.push({ code: 'custom', input: '', message, path });
      return data ?? z.NEVER;
    }),
  );
const OPERATORS = 'prefix, contains, not, exists, gt, gte, lt and lte';

const choice = valueOr(
  z.strictObject({
    ...operators,
    exists: z
      .boolean()
      .optional()
      .describe('Whether the field must be present or missing. `null` and an empty list count as missing.'),
    not: oneOrMore(valueOr(z.strictObject(operators)))
      .optional()
      .describe('The field is missing, or matches none of these values or operators.'),
  }),
);

export const fieldPath = z.string().refine((text) => selectorIn(text) !== null, `must be ${A_FIELD_PATH}`);

/** A field path, or this word. */
export const fieldPathOr = (word: string) =>
  z.string().refine((text) => text === word || selectorIn(text) !== null, `must be ${A_FIELD_PATH}, or ${word}`);

/** As an order key: all items of a source have the same one. */
export const BY_SOURCE = 'source';
/** The order key of a subscription without one. */
export const BY_OBJECT = 'versionOf';

/** The field `where` of the subscriptions file. */
export const where = z.record(fieldPath, oneOrMore(choice)).transform((entries) =>
  Object.entries(entries).flatMap(([text, choices]): Condition[] => {
    const selector = selectorIn(text);
    return selector === null ? [] : [{ selector, text, choices }];
  }),
);

/** The field `orderKey` of the subscriptions file. */
export const orderKey = fieldPathOr(BY_SOURCE);

/** Whether an item meets all conditions. */
export const meets = (conditions: readonly Condition[], item: NewItem): boolean => atOnce(meetsAll(conditions, item));

/** The same as `meets`. It pauses only for a large item or filter. */
export function* meetsAll(conditions: readonly Condition[], item: NewItem): Steps<boolean> {
  for (const [index, condition] of conditions.entries()) {
    if (index >= FEW_CONDITIONS) yield;
    if (!(yield* meetsCondition(condition, item))) return false;
  }
  return true;
}

const FEW_CONDITIONS = 16;
const ELEMENTS_PER_STEP = 1_000;

/** A digest, because a key can be long or personal data. */
export const digestOf = (key: string): string => hash('sha1', key).slice(0, 16);

/** The order key of an item; empty if it has none. Of several values, the first one counts. */
export const orderKeyOf = (key: string, item: SourcedItem): string => atOnce(findOrderKey(key, item));

type SourcedItem = NewItem & { readonly source?: string };

/** The same as `orderKeyOf`. */
export function* findOrderKey(key: string, item: SourcedItem): Steps<string> {
  if (key === BY_SOURCE) return digestOf(item.source ?? '');
  const selector = selectorIn(key);
  let passed = 0;
  for (const found of selector === null ? [] : eachValueAt(selector, item)) {
    if (found) return found.scalar === undefined ? '' : digestOf(found.scalar);
    if (found === undefined || ++passed % ELEMENTS_PER_STEP === 0) yield;
  }
  return '';
}
