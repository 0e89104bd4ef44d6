// Schemas of the responses to webhooks, and of the requests that items came with.
import { z } from 'zod';
import { itemId } from './item-schemas.ts';

export const delivered = z
  .strictObject({
    id: itemId,
    isDuplicate: z.boolean().meta({ description: 'Whether the item existed already.' }),
  })
  .meta({ id: 'Delivered' });

export const deliveredItems = z
  .strictObject({ items: z.array(delivered) })
  .meta({ description: 'If the source saves several items of one delivery.' });

export const held = z
  .strictObject({ isHeld: z.literal(true) })
  .meta({ description: 'Redis could not save it in time. It is on disk and will be saved, so it has no id yet.' });

export const forZoom = z
  .strictObject({ plainToken: z.string(), encryptedToken: z.string() })
  .meta({ description: 'What Zoom expects in its verification handshake.' });
export const forEventGrid = z
  .strictObject({ validationResponse: z.string() })
  .meta({ description: 'What Azure Event Grid expects in its verification handshake.' });

export const forOthers = z.record(z.string(), z.unknown()).meta({
  description:
    'What `response`, `checks` or `echo` in the sources file describe, which can have any type and headers. Or what Amazon Data Firehose expects.',
});

export const request = z
  .strictObject({
    method: z.string(),
    path: z
      .string()
      .optional()
      .meta({ description: 'What followed the name of the source in the URL, like `/orders/paid`.' }),
    query: z.string().meta({ description: 'As it was written, without the question mark and without credentials.' }),
    headers: z
      .record(z.string(), z.string())
      .meta({ description: 'By their names in lower case. Without credentials and those of the connection.' }),
    withheld: z
      .array(z.string())
      .meta({ description: 'The credentials that were not stored, like `header:authorization` and `query:token`.' }),
    isReconstructed: z.boolean().meta({
      description:
        'The request was not kept, so it is made from the content: for items of clients, imported ones, and old webhooks.',
    }),
    isVerified: z.boolean().meta({ description: 'It came with a valid signature, password or token of its source.' }),
  })
  .meta({ id: 'OriginalRequest' });
