// The field `outdated` of a subscription: where items have their version, and what happens to an older one.
import { z } from 'zod';
import { writtenAs } from '../../lib/json-file/json-file.ts';
import { fieldPathOr, fieldPath, value } from './item-filter.ts';

const MAX_PATHS = 8;
const MAX_STEPS = 50;
/** In `steps`, every value that is not listed. */
export const OTHER_STEP = '*';

/** As the version: the item that was saved later is the newer one. */
export const BY_ARRIVAL = 'createdAt';

const oneOrMore = (path: z.ZodString) =>
  writtenAs(
    z.union([path, z.array(path).min(1)]),
    z.preprocess((given) => [given].flat(), z.array(path).min(1).max(MAX_PATHS)),
  );

/** The values in an inner list are the same step. */
const order = z
  .array(z.union([value, z.array(value).min(1).max(MAX_STEPS)], 'must be a value, or a list of values of one step'))
  .min(2)
  .max(MAX_STEPS)
  .refine((steps) => new Set(steps.flat().map(String)).size === steps.flat().length, 'names a value twice');

export const outdatedRule = z
  .strictObject({
    version: oneOrMore(fieldPathOr(BY_ARRIVAL))
      .optional()
      .describe(
        'The field path of the version, which is a number or a time. In a list of up to 8 paths, the first that has a value counts. For events without a version, `createdAt` is the order in which they were saved. The rule needs `version` or `steps`.',
      ),
    steps: z
      .record(fieldPath, order)
      .refine(
        (given) => Object.keys(given).length === 1,
        'must have one field path, like {"/status": ["sent", "read"]}',
      )
      .optional()
      .describe(
        'One field path with up to 50 values in their order, such as `{ "/status": ["sent", "read"] }`. It decides between equal versions, or alone without `version`. `*` is every other value, and values in an inner list are the same step.',
      ),
    per: oneOrMore(fieldPath)
      .optional()
      .describe('Up to 8 field paths that tell objects apart, in addition to the source and the order key.'),
    // oxlint-disable-next-line unicorn/no-thenable -- `await` calls only a function of this name
    then: z
      .enum(['mark', 'skip'])
      .default('mark')
      .describe('Whether an outdated item is delivered with a mark, or skipped.'),
  })
  .refine(({ version, steps }) => version !== undefined || steps !== undefined, 'needs version or steps')
  .refine(({ version = [] }) => version.length === 1 || !version.includes(BY_ARRIVAL), {
    path: ['version'],
    message: `${BY_ARRIVAL} must stand alone, because our clock cannot be compared with the versions of a sender`,
  });

export type OutdatedRule = z.output<typeof outdatedRule>;
