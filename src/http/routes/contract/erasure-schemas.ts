// The schemas of an erasure of many items, and of the status of an erasure.
import { z } from 'zod';
import { LOCATION_KINDS, LOCATION_STATES } from '../../../features/erasure/status.ts';
import { count, text, time } from './common-schemas.ts';

export const erasedItems = z
  .strictObject({
    erased: z.array(z.string()).meta({ description: 'The ids of the items that this request has erased.' }),
    absent: z.array(z.string()).meta({
      description: 'The ids that no item of yours has. An earlier attempt may have erased it.',
    }),
  })
  .meta({ id: 'ErasedItems' });

const location = z
  .strictObject({
    kind: text(`Later versions can add kinds. Today: ${LOCATION_KINDS.map((kind) => `\`${kind}\``).join(', ')}.`),
    name: text(
      'Of a Redis node or a standby. An API key in a space gets one location for all, without a name.',
    ).nullable(),
    state: z.enum(LOCATION_STATES).meta({
      description:
        '`done` only on a report of the location itself. `retained`: kept on purpose, without any content. `out-of-reach`: the service cannot erase there.',
    }),
    detail: text('For people.'),
    dueAt: time.nullable().meta({ description: 'When it should be done at the latest, if that is known.' }),
    sources: z
      .array(z.strictObject({ name: z.string(), count: count('Its rejected webhooks from before `at`.') }))
      .optional()
      .meta({ description: 'Only for `rejected-webhooks`: the sources of your space that keep some.' }),
    acceptedAt: time.optional().meta({
      description: 'Only for `rejected-webhooks`, if one was accepted after `at`. Search again: it is an item now.',
    }),
  })
  .meta({ id: 'ErasureLocation' });

export const status = z
  .strictObject({
    at: time.meta({ description: 'The status is about all that was erased, or had expired, before this time.' }),
    checkedAt: time,
    space: text('Of your API key.').nullable(),
    isComplete: z.boolean().meta({ description: 'Whether no location is `pending`.' }),
    locations: z.array(location),
  })
  .meta({ id: 'ErasureStatus' });
