// Validates input with zod, and reports errors in terms of the request: 422, because it was readable. What is not gets 400.
import { z } from 'zod';
import { type ProblemDetail, ProblemError } from '../response/problems.ts';
import { removeRejectedNulls } from './null-fields.ts';

/** Validates the body, or its part at the pointer `at`. Throws a `validation-failed` problem with JSON pointers. */
export function parseBody<T extends z.ZodType>(schema: T, body: unknown, at = ''): z.output<T> {
  return parse(schema, body, (path) => ({ pointer: at + pointerTo(path) }));
}

/**
 * Validates the query parameters. Throws a `validation-failed` problem with their names. Schemas ignore unknown ones, see
 * known-parameters.ts.
 */
export function parseQuery<T extends z.ZodType>(schema: T, query: unknown): z.output<T> {
  return parse(schema, query, (path) => ({ parameter: String(path[0] ?? '') }));
}

type Where = (path: readonly PropertyKey[]) => Pick<ProblemDetail, 'pointer' | 'parameter'>;

export const MAX_ERRORS = 20;
export const MAX_NAME_LENGTH = 100;

/** A JSON pointer (RFC 6901, section 3). Shortens and repairs names, because clients can send anything. */
export const pointerTo = (path: readonly PropertyKey[]): string =>
  path
    .map((step) => String(step).slice(0, MAX_NAME_LENGTH).toWellFormed())
    .map((name) => `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`)
    .join('');

/** For the name of a field, zod says only that it is invalid. */
const detailOf = (issue: z.core.$ZodIssue): string =>
  ((issue.code === 'invalid_key' ? issue.issues[0] : undefined) ?? issue).message;

function parse<T extends z.ZodType>(schema: T, input: unknown, where: Where): z.output<T> {
  let result = schema.safeParse(input);
  if (!result.success && removeRejectedNulls(input, result.error.issues)) result = schema.safeParse(input);
  if (result.success) return result.data;
  const errors = result.error.issues.flatMap((issue) =>
    issue.code === 'unrecognized_keys'
      ? issue.keys.map((key) => ({ ...where([...issue.path, key]), detail: 'is not a known field' }))
      : [{ ...where(issue.path), detail: detailOf(issue) }],
  );
  const hasUnknown = result.error.issues.some(({ code, path }) => code === 'unrecognized_keys' && path.length === 0);
  const known = hasUnknown && schema instanceof z.ZodObject ? `; it takes ${Object.keys(schema.shape).join(', ')}` : '';
  throw new ProblemError('validation-failed', `the request has invalid fields or parameters${known}`, {
    errors: errors.slice(0, MAX_ERRORS),
  });
}
