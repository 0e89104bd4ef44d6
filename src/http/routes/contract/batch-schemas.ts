// Schemas of batches and streams.
import { z } from 'zod';
import { newItem } from '../items/item-body.ts';
import { MAX_BATCH_ITEMS } from '../../server/limits.ts';
import { contentDiffers, item, itemId, original, outdated } from './item-schemas.ts';
import { problemCodes, problemDetail, warnings } from './problem-schemas.ts';

export const batchBody = z
  .strictObject({ items: z.array(newItem).min(1).max(MAX_BATCH_ITEMS) })
  .meta({ id: 'Batch', description: 'Items to save. Each has its own result.' });

const number = z
  .int()
  .meta({ description: 'The number of the line or item, if the response does not list all. See `first`.' });

const uncompared = z.literal(true).optional().meta({
  description: 'The item with this deduplication key has expired, so nobody knows whether it had the same content.',
});

/** A result has the item, or its id: with `Prefer: return=minimal`, and see shown-originals.ts. A listed one has the number of its line. */
const naming = <S extends z.core.$ZodShape>(shape: S, named: z.ZodType = item) => [
  z.strictObject({ ...shape, item: named }),
  z.strictObject({ ...shape, id: itemId }),
  z.strictObject({ ...shape, id: itemId.optional(), number }),
];

export const batchResult = z
  .union([
    ...naming({
      status: z.literal(201),
      replayed: z
        .literal(true)
        .meta({ description: 'An earlier request with this idempotency key saved the item.' })
        .optional(),
      contentDiffers,
      warnings,
      versionNumber: z.int().min(1).optional().meta({ description: 'Beside the `id` of a version: 1 if it is new.' }),
    }),
    ...naming(
      { status: z.literal(409), code: z.literal('duplicate-item'), contentDiffers, outdated, uncompared },
      original,
    ),
    ...naming(
      {
        status: z.literal(200).meta({ description: 'A duplicate, with Prefer: handling=lenient.' }),
        contentDiffers,
        outdated,
        uncompared,
      },
      original,
    ),
    z.strictObject({
      status: z.int().min(400).max(599),
      code: z.enum(problemCodes).exclude(['duplicate-item']),
      detail: z.string().min(1),
      errors: z.array(problemDetail).min(1).max(20).optional(),
      number: number.optional(),
    }),
  ])
  .meta({ id: 'BatchResult', description: 'The result of one item.' });

const count = z.int().min(0);

const change = (what: string) => count.optional().meta({ description: `With \`Prefer: results=changes\`: ${what}.` });

const totals = {
  saved: count,
  replayed: count,
  duplicates: count,
  differing: count.optional().meta({
    description:
      'How many of the duplicates and replays have `contentDiffers` and are not outdated: their content is not saved. Missing if there are none.',
  }),
  uncompared: count
    .optional()
    .meta({ description: 'How many of the duplicates have `uncompared`. Missing if there are none.' }),
  outdated: count.optional().meta({ description: 'How many of the duplicates have `outdated`. Can be missing if 0.' }),
  new: change('the saved and replayed items that are the first version of their object, or no version'),
  changed: change('the saved and replayed items that are a later version'),
  unchanged: change('the duplicates that are not outdated, differing or uncompared'),
  warned: count
    .optional()
    .meta({ description: 'How many of the saved and replayed items have `warnings`. Missing if there are none.' }),
  failed: count,
};

export const batchTotals = z
  .strictObject({
    ...totals,
    unlisted: count
      .meta({ description: 'The number of lines that would be listed, but did not fit into the response.' })
      .optional(),
  })
  .meta({ id: 'BatchTotals', description: 'The last line of a stream that does not list all results.' });

export const batchAnswer = z
  .strictObject({ results: z.array(batchResult).meta({ description: 'In the order of the request.' }), ...totals })
  .meta({ id: 'BatchAnswer' });
