// Schemas of exports and imports.
import { z } from 'zod';
import { exportedItem } from '../items/exported-item.ts';
import { batchResult } from './batch-schemas.ts';
import { contentDiffers, item, itemId, itemPage } from './item-schemas.ts';
import { warnings } from './problem-schemas.ts';

export const exportPage = z
  .strictObject({
    ...itemPage.shape,
    items: z.array(z.union([item, exportedItem])),
    undelivered: z
      .array(
        z.strictObject({ subscription: z.string(), parked: z.int(), waiting: z.int(), unread: z.int().nullable() }),
      )
      .nullable()
      .optional()
      .meta({
        description:
          'Only on the last page: what subscriptions have not finished, or null if that cannot be read. `unread` is an upper bound, and null for an API key in a space.',
      }),
    lacksSpaces: z.boolean().meta({ description: 'Items of other spaces were left out of this page.' }),
    lacksRequests: z.boolean().meta({ description: 'Items of this page have requests, which were left out.' }),
  })
  .meta({ id: 'ExportPage' });

const names = (description: string) => z.array(z.string()).optional().meta({ description });

const eventResult = z.union([
  z.strictObject({
    status: z.literal(201),
    id: itemId.optional(),
    versionNumber: z.int().min(1).optional().meta({ description: 'Only of a version of an object.' }),
    replayed: z.literal(true).optional(),
    contentDiffers,
    warnings,
    space: z.string().optional().meta({ description: 'The space of the item, if it is not that of the API key.' }),
    lacksHeader: z.string().optional().meta({ description: 'The header for the type of the event, if it is missing.' }),
    subscriptions: names(
      'Those that get the item. Missing unless the API key may read all subscriptions of its space.',
    ),
    filteredBy: names('Subscriptions that take its source, but whose `where` leaves it out.'),
  }),
  batchResult,
]);

const listResult = z.looseObject({ status: z.int(), events: z.array(eventResult) }).meta({
  description:
    'For a list that its source splits. The other fields are those of its first failed event, or else of its first new one.',
});

export const importResult = z
  .union([...eventResult.options, listResult])
  .meta({ id: 'ImportResult', description: 'The result of one line of an import.' });
