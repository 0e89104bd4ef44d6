// Many serializers write null for a field that is not set, so it counts as absent. Where that would keep a secret, it is
// an error.
import type { z } from 'zod';
import { ProblemError } from '../response/problems.ts';

/** Users choose the names in these, so a null in them is a value or an error. Without it, a filter would match more. */
const USER_DATA = new Set<PropertyKey>(['body', 'defaults', 'headers', 'parameters', 'steps', 'when', 'where']);

/** No entry has these fields, and its secrets outlast a change. So a null in them stays, and is rejected as unknown. */
const SECRETS = new Set(['authorization', 'clientSecret', 'secret', 'secrets']);

type Fields = Record<PropertyKey, unknown> | null | undefined;

/** The fields of a body that are null. Call it before the validation, which removes them. */
export const nullFieldsOf = (body: unknown): string[] =>
  typeof body === 'object' ? Object.entries(body ?? {}).flatMap(([name, value]) => (value === null ? name : [])) : [];

export const nullProblem = (name: string, advice: string): ProblemError =>
  new ProblemError('validation-failed', 'the request has invalid fields or parameters', {
    errors: [{ pointer: `/${name}`, detail: `cannot be null here: ${advice}` }],
  });

/** Keeps those to which the schema gives a meaning. Returns whether any were removed. */
export function removeRejectedNulls(input: unknown, issues: readonly z.core.$ZodIssue[]): boolean {
  const valueAt = (path: readonly PropertyKey[]) => path.reduce((at, step) => at?.[step] as Fields, input as Fields);
  const removals = issues.map((issue) => {
    const [parent, name, value] = [issue.path.slice(0, -1), issue.path.at(-1), valueAt(issue.path)];
    if (parent.some((step) => USER_DATA.has(step))) return false;
    if (value === null && typeof name === 'string') return delete valueAt(parent)?.[name];
    return issue.code === 'invalid_union' && removeRejectedNulls(value, issue.errors.flat());
  });
  return removals.includes(true);
}

/** For the configuration of a source or subscription, which is stored as it is given. */
export function withoutNullFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNullFields);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name, field]) => field !== null || SECRETS.has(name))
      .map(([name, field]) => [name, USER_DATA.has(name) ? field : withoutNullFields(field)]),
  );
}
