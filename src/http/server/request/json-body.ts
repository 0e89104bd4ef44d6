// Reads bodies that are JSON.
import type { z } from 'zod';
import { JsonValue } from '../../../model/body/json-value.ts';
import { hasMoreValues } from '../../../model/json/json-scan.ts';
import { ProblemError } from '../response/problems.ts';
import { isBlank, notJson } from './malformed.ts';
import { parseBody } from './validation.ts';

/** Checks a body without building its values. Throws a `malformed-json` problem. */
export function readJson(body: Buffer | undefined): JsonValue {
  if (body === undefined) throw new ProblemError('malformed-json', 'the request has no body');
  const json = JsonValue.in(body);
  if (json !== null) return json;
  throw isBlank(body) ? new ProblemError('malformed-json', 'the body is empty') : notJson(body);
}

/** More than the largest valid body has. */
export const MAX_VALUES = 8_192;

/** Parses and validates a body. Throws a problem. */
export function readBody<T extends z.ZodType>(schema: T, body: unknown): z.output<T> {
  const bytes = body as Buffer | undefined;
  // First, because it stops at the limit. That also limits the nesting.
  if (bytes !== undefined && hasMoreValues(bytes.toString('latin1'), MAX_VALUES))
    throw new ProblemError('payload-too-large', `the body must have at most ${MAX_VALUES} values`);
  // Checked by us, because JSON.parse of Node 26 up to 26.15.0 has a security flaw with malformed texts.
  return parseBody(schema, JSON.parse(readJson(bytes).text));
}
