// A schema for each problem, created from `PROBLEMS`.
import { z } from 'zod';
import { PROBLEMS, type ProblemCode } from '../../server/response/problems.ts';
import { comparedContent, contentDiffers, cursor, expiredItem, original, outdated } from './item-schemas.ts';

export const problemCodes = Object.keys(PROBLEMS) as ProblemCode[];

export const problemDetail = z
  .strictObject({
    detail: z.string().min(1),
    pointer: z.string().meta({ description: 'The field in the body, as a JSON pointer (RFC 6901).' }).optional(),
    parameter: z.string().meta({ description: 'The name of the query parameter or header.' }).optional(),
  })
  .meta({ id: 'ProblemDetail', description: 'One error in a request.' });

export const warnings = z.array(problemDetail).min(1).max(20).optional().meta({
  description: 'Where the content violates the JSON Schema of its client, if that only reports. The item is saved.',
});

const FIELDS: Partial<Record<ProblemCode, z.core.$ZodShape>> = {
  'duplicate-item': { contentDiffers, outdated, item: original },
  'content-expired': { item: expiredItem },
  'cursor-expired': { cursor },
  'validation-failed': { errors: z.array(problemDetail).min(1).max(20) },
  'not-ready': {
    state: z.enum(['starting', 'draining', 'misconfigured', 'store-unreachable']),
    storeReachable: z.boolean(),
  },
};

function problemSchema(code: ProblemCode, id: string, fields: z.core.$ZodShape = {}) {
  const { status, title, advice } = PROBLEMS[code];
  return z
    .strictObject({
      type: z.literal(`/problems/${code}`),
      title: z.literal(title),
      status: z.literal(status),
      detail: z.string().min(1).meta({ description: 'What happened, in words.' }),
      instance: z.string().meta({ description: 'The requested path.' }),
      code: z.literal(code),
      requestId: z.string().regex(/^[A-Za-z0-9._:+/=@-]{1,128}$/),
      ...fields,
    })
    .meta({ id, description: advice });
}

/** `duplicate-item` as `DuplicateItem`. */
export const pascalCase = (slug: string): string =>
  slug.replaceAll(/(^|-)([a-z])/g, (_, _dash, letter: string) => letter.toUpperCase());

export type ProblemSchema = ReturnType<typeof problemSchema>;

export const problemSchemas = Object.fromEntries(
  problemCodes.map((code) => [code, problemSchema(code, `${pascalCase(code)}Problem`, FIELDS[code])]),
) as Record<ProblemCode, ProblemSchema>;

/** A problem with further fields. */
export const problemWith = (code: ProblemCode, id: string, fields: z.core.$ZodShape): ProblemSchema =>
  problemSchema(code, id, { ...FIELDS[code], ...fields });

/** Missing if the lookup had only a deduplication key. */
const compared = z.object(comparedContent).partial().shape;

/** `item-not-found` of a lookup, with what the service compared. */
export const lookupMiss = problemSchema('item-not-found', 'LookupMissProblem', compared);
export const lookupExpired = problemSchema('content-expired', 'LookupExpiredProblem', {
  item: expiredItem,
  ...compared,
});
