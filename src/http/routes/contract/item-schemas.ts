// Schemas of items and of responses with items.
import { z } from 'zod';
import { itemFields } from '../items/item-body.ts';
import { count } from './common-schemas.ts';

export const itemId = z
  .string()
  .regex(/^(0|[1-9]\d{0,14})-(0|[1-9]\d{0,14})-(0|[1-9]\d{0,3})$/)
  .meta({ id: 'ItemId', description: 'The id of an item. Do not parse it: its format can change.' });

export const contentDiffers = z.boolean().optional().meta({
  description:
    'Only with a deduplication key: whether the saved item has another content. A replay has it only if it is true.',
});

export const outdated = z.literal(true).optional().meta({
  description: 'Only with `versionOf`: the item was not saved, because its object has a newer version.',
});

const createdAt = z.iso.datetime({ precision: 3 }).meta({
  description: 'RFC 3339 in UTC with milliseconds.',
  // Replaces the pattern of zod, which checks leap years and is four lines long.
  override: { pattern: String.raw`\.\d{3}Z$` },
});

export const item = z
  .strictObject({
    id: itemId,
    ...itemFields,
    versionNumber: z
      .int()
      .min(1)
      .optional()
      .meta({ description: 'With `versionOf`: counts the versions of the object, from 1.' }),
    previousId: itemId.optional().meta({ description: 'The version before this one.' }),
    firstSavedAt: createdAt
      .optional()
      .meta({ description: 'Of a version from a complete export: when the first deployment saved it.' }),
    source: z.string().min(1).meta({
      description:
        'The client or webhook source that saved the item; `anonymous` without an API key; `*` in a duplicate that the API key may not read. With the scope `items:read-own`, the id is then `0-0-0`, and the time is that of this id.',
    }),
    postedBy: z.string().optional().meta({ description: 'The client whose API key posted the event to its source.' }),
    headers: z
      .record(z.string(), z.string())
      .optional()
      .meta({ description: 'Headers of the webhook delivery, if its source stores any.' }),
    hasRawBytes: z.literal(true).optional().meta({
      description:
        'Some bytes of the webhook were not text, such as those of an attachment. The content has one character for each of them, as in Latin-1. `/v1/items/{id}/original` has the bytes.',
    }),
    noDelivery: z
      .literal(true)
      .optional()
      .meta({ description: 'It was imported without delivery, so no subscription gets it.' }),
    savedAt: createdAt.optional().meta({
      description:
        'The true time of the save. Only if `createdAt` is later, because the clock of Redis was once ahead, or because this version was recovered after a takeover.',
    }),
    createdAt,
  })
  .meta({ id: 'Item', description: 'A saved item.' });

export const expiredItem = item
  .pick({ id: true, createdAt: true })
  .extend({ contentExpired: z.literal(true) })
  .meta({ id: 'ExpiredItem', description: 'An item whose content has expired.' });

/** The item that a request is a duplicate of. */
export const original = z.union([item, expiredItem]);

export const cursor = z.string().meta({ description: 'A position in a listing or in the feed. Do not parse it.' });

export const itemPage = z
  .strictObject({
    items: z.array(item),
    nextCursor: cursor.nullable().meta({ description: 'The cursor of the next page; null on the last page.' }),
    expiredUntil: createdAt.optional().meta({
      description: 'Present if expired items are missing here: when the newest of them was saved.',
    }),
  })
  .meta({ id: 'ItemPage' });

export const versionPage = z
  .strictObject({
    items: z.array(original),
    nextCursor: cursor.nullable().meta({ description: 'The cursor of the next page; null on the last page.' }),
  })
  .meta({ id: 'VersionPage' });

/** What the service compares. */
export const comparedContent = {
  kind: z.enum(['string', 'json', 'text']).meta({ description: '`text` is a JSON value without a canonical form.' }),
  canonical: z.string().meta({
    description: 'The string, the canonical form of another JSON value (RFC 8785), or its text if it has none.',
  }),
  sha256: z
    .string()
    .regex(/^[0-9a-f]{64}$/)
    .meta({ description: 'SHA-256 of the canonical form in UTF-8.' }),
};

export const lookupResult = z.strictObject({ item, contentDiffers, ...comparedContent }).meta({ id: 'LookupResult' });

export const stats = z
  .strictObject({
    saved: count('Saved items.'),
    duplicates: count('Requests for existing items.'),
    replayed: count('Retries that got their own item again.'),
    deleted: count('Erased items.'),
    stored: count('Items stored now, with their content.'),
    expired: count('Items whose content has expired. Their duplicates are still recognised.'),
  })
  .meta({ id: 'Stats', description: 'Totals of all instances since the first item.' });
