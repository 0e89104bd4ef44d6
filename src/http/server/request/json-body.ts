// Reads bodies that are JSON.
import type { z } from 'zod';
import { inSlices, type Steps } from '../../../lib/slices.ts';
import { hasMoreValues } from '../../../model/json/json-scan.ts';
import { ProblemError } from '../response/problems.ts';
import { checkedJson } from './sent-json.ts';
import { parseBody } from './validation.ts';

/** More than the largest valid body has. */
export const MAX_VALUES = 8_192;
/** Other requests get their turn between the passes over a larger body. */
const SMALL_BYTES = 262_144;

/** Parses and validates a body. Throws a problem. */
export const readBody = <T extends z.ZodType>(schema: T, body: unknown): Promise<z.output<T>> =>
  inSlices(bodySteps(schema, body as Buffer | undefined));

function* bodySteps<T extends z.ZodType>(schema: T, body: Buffer | undefined): Steps<z.output<T>> {
  // First, because it stops at the limit. That also limits the nesting.
  if (body !== undefined && hasMoreValues(body.toString('latin1'), MAX_VALUES))
    throw new ProblemError('payload-too-large', `the body must have at most ${MAX_VALUES} values`);
  // Checked by us, because JSON.parse of Node 26 up to 26.15.0 has a security flaw with malformed texts.
  const { bytes } = yield* checkedJson(body, 0);
  if (bytes.length > SMALL_BYTES) yield;
  const value: unknown = JSON.parse(bytes.toString());
  if (bytes.length > SMALL_BYTES) yield;
  return parseBody(schema, value);
}
