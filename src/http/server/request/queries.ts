// The query parameters. A list takes `cursor` and responds with `nextCursor`. known-parameters.ts deals with other names.
import { z } from 'zod';
import { MAX_CURSOR_LENGTH } from '../../../model/list-cursor.ts';
import { parseItemId } from '../../../model/log-id.ts';
import { NO_CURSOR } from './cursors.ts';

const DEFAULT_LIMIT = 50;
export const MAX_LIMIT = 1_000;
const MAX_FIRST = 999_999_999_999_999;

/** Parameters arrive as text. The document shows them as integers. */
const documentedAsInteger = (minimum: number, maximum: number, byDefault: number) => ({
  override: ({ jsonSchema }: { jsonSchema: Record<string, unknown> }) => {
    delete jsonSchema['pattern'];
    Object.assign(jsonSchema, { type: 'integer', minimum, maximum, default: byDefault });
  },
});

export const source = z
  .string('must be given once')
  .regex(/^[a-z0-9._-]{1,64}$/, 'is not the name of a source')
  .optional();

const cursor = z.string('must be given once').max(MAX_CURSOR_LENGTH, NO_CURSOR).optional();

export const limit = z
  .string(`must be a whole number from 1 to ${MAX_LIMIT}, given once`)
  .regex(/^[1-9]\d{0,3}$/, `must be a whole number from 1 to ${MAX_LIMIT}`)
  .transform(Number)
  .refine((number) => number <= MAX_LIMIT, `must be a whole number from 1 to ${MAX_LIMIT}`)
  .default(DEFAULT_LIMIT)
  .meta({
    description: 'The maximum number of items on the page.',
    ...documentedAsInteger(1, MAX_LIMIT, DEFAULT_LIMIT),
  });

export const flagParameter = (description: string) =>
  z
    .enum(['true', 'false'], 'must be true or false')
    .default('false')
    .transform((text) => text === 'true')
    .meta({ description });

/** An id as text, converted to the position of its item. */
export const itemPosition = z.string('must be given once').transform((text, context) => {
  const position = parseItemId(text);
  if (position !== null) return position;
  context.issues.push({ code: 'custom', message: 'is not the id of an item', input: '' });
  return z.NEVER;
});

export const parkedQuery = z.object({
  limit,
  cursor: itemPosition.optional().meta({ description: 'The `nextCursor` of the previous page.' }),
  after: itemPosition.optional().meta({ description: 'The same as `cursor`.' }),
});

export const matchesQuery = z.object({
  since: z.iso
    .datetime({ offset: true, error: 'must be a time like 2027-01-31T00:00:00Z' })
    .optional()
    .meta({ description: 'Only items that were saved then or later. By default all.' }),
  until: z.iso
    .datetime({ offset: true, error: 'must be a time like 2027-01-31T00:00:00Z' })
    .optional()
    .meta({ description: 'Only items that were saved before then.' }),
});

export const listQuery = z.object({
  limit,
  cursor: cursor.meta({ description: 'The `nextCursor` of the previous page. It includes the order.' }),
  order: z
    .enum(['asc', 'desc'], 'must be asc or desc')
    .optional()
    .meta({ description: '`asc` lists the oldest items first and is the default.' }),
  source: source.meta({
    description:
      'Only items of this source or client. A page can then have fewer items than `limit`, or none. The listing ends when `nextCursor` is null.',
  }),
});

export const lookupQuery = z.object({
  webhooks: z.enum(['true', 'false'], 'must be true or false').optional().meta({
    description:
      'If no posted item has the content, also finds a webhook that has it and has no deduplication key. A save would not be its duplicate. The default is false, or true for an API key without the scope `items:write`.',
  }),
});

export const batchQuery = z.object({
  first: z
    .string('must be a whole number from 1, given once')
    .regex(/^[1-9]\d{0,14}$/, 'must be a whole number from 1')
    .transform(Number)
    .default(1)
    .meta({
      description:
        'The number of the first line of this request. With an Idempotency-Key, the service recognizes each line of a stream by its number. So you can send the rest of an upload with the same key. A batch does not need it: its items can be in any order.',
      ...documentedAsInteger(1, MAX_FIRST, 1),
    }),
  source: source.meta({
    description:
      'Saves the items as events of this webhook source, compared by its rule, so that only missing ones are added. An API key also needs the scope `items:delete`, because it writes in the name of the sender. A value that names no source gets 422.',
  }),
});

export const feedQuery = z.object({
  after: cursor.meta({
    description:
      'Start after this cursor, from the feed or from a listing with `order=asc`. `latest` starts with the next saved item. The default is the first item.',
  }),
  lastEventId: cursor.meta({
    description: 'Like the header Last-Event-ID, for clients that cannot send headers. The header overrides it.',
  }),
  source: source.meta({ description: 'Only items of this source or client.' }),
});
