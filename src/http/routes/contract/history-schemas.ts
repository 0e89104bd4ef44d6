// Schemas of what has happened to an item: its timeline, its errors and its requests.
import { z } from 'zod';
import { MAX_CHANGES } from '../../../features/history/differences.ts';
import { ACTIONS, ATTEMPT_RESULTS } from '../../../features/history/store.ts';
import { HIDDEN } from '../../../features/push-request/written-secrets.ts';
import { OUTCOMES } from '../../../features/delivery/item-delivery.ts';
import { count, text, time } from './common-schemas.ts';
import { itemId } from './item-schemas.ts';
import { name, outdatedBy } from './subscription-schemas.ts';

const failure = {
  status: z.int().nullable().meta({ description: 'The HTTP status of the endpoint.' }),
  answer: text('The beginning of its body. A cut one ends with `…`. Null if none was reported or kept.').nullable(),
};

const value = text('JSON for a JSON body, else text. Null if it is missing there. `…` marks a cut.').nullable();
const change = z.strictObject({
  in: z.enum(['body', 'query', 'path']),
  path: text('A JSON pointer for JSON, the name of a field for a form or query, and empty for other text.'),
  offset: count('Only for other text: where these two parts begin.').optional(),
  saved: value,
  repeated: value,
});

const entry = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('received'),
    at: time,
    savedAt: time
      .optional()
      .meta({ description: 'Only if it was saved later: it was held, or accepted after a rejection.' }),
  }),
  z.strictObject({
    kind: z.literal('repeated'),
    at: time,
    count: count('Requests of the sender within about a second.'),
    differs: z.boolean(),
    changes: z.array(change).max(MAX_CHANGES).nullable().meta({ description: 'Null if they were not kept.' }),
    hasMoreChanges: z.boolean(),
    isOutdated: z.literal(true).optional().meta({ description: 'It was an older version of the object of this item.' }),
  }),
  z.strictObject({
    kind: z.literal('attempt'),
    at: time,
    subscription: name,
    attempt: z.int(),
    result: z.enum(ATTEMPT_RESULTS).meta({
      description: '`postponed`: it failed and does not count, because the endpoint was down or asked for a pause.',
    }),
    error: z.string().nullable(),
    durationMs: z.number().nullable(),
    ...failure,
  }),
  z.strictObject({
    kind: z.literal('action'),
    at: time,
    subscription: name,
    action: z.enum(ACTIONS),
    by: text('The client of the API key. Null without API keys.').nullable(),
  }),
]);

export const timeline = z
  .strictObject({
    id: itemId,
    deliveries: z.array(
      z.strictObject({
        subscription: name,
        state: z.enum(['unread', 'leased', 'waiting', 'parked', 'finished']),
        outcome: z.enum(OUTCOMES).nullable().meta({
          description: 'As in ItemHistory. Also `filtered` for an unread item that the subscription does not want.',
        }),
        outdatedBy,
        isFailing: z.boolean().meta({ description: 'An attempt has failed or was put off, and more will follow.' }),
        dueAt: time.nullable().meta({ description: 'When the lease or the delay ends, or the next attempt begins.' }),
        parkedBecause: text(
          'Its last error, while it is parked. This is known even if its attempts no longer are.',
        ).nullable(),
        actions: z.array(z.enum(ACTIONS)).meta({ description: 'What your API key can do with it now.' }),
      }),
    ),
    entries: z.array(entry).meta({ description: 'Oldest first.' }),
    gap: text('A sentence if entries or their details may be missing. `deliveries` is true either way.').nullable(),
  })
  .meta({ id: 'Timeline' });

const groupItems = z.array(z.strictObject({ id: itemId, state: z.enum(['failing', 'parked']) }));
export const errorGroups = z
  .strictObject({
    groups: z.array(
      z.strictObject({
        id: text('For `group` in a resend request.'),
        error: text('Of the latest failure, like `status` and `answer`.'),
        ...failure,
        failing: count('Items that wait for another attempt.'),
        parked: count('Items that were set aside.'),
        lastAt: time.nullable(),
        items: groupItems.meta({ description: 'Up to 100, newest first.' }),
      }),
    ),
    isComplete: z.boolean().meta({
      description: 'False with more than 100 groups, or more than about 10,000 failing or parked items.',
    }),
  })
  .meta({ id: 'ErrorGroups' });

export const errorGroupItems = z.strictObject({ items: groupItems });

export const sentRequest = z
  .strictObject({
    configuration: z.enum(['same', 'changed', 'unknown']).meta({
      description:
        'Whether the push still has the configuration of the attempt. If not, `request` is what it would send now.',
    }),
    request: z
      .strictObject({
        method: z.string(),
        url: text(`Parts that can be a secret are \`${HIDDEN}\`, and so is a URL that is kept as a secret.`),
        headers: z
          .array(z.strictObject({ name: z.string(), value: z.string() }))
          .meta({ description: `Without Host, Content-Length and Connection. A secret value is \`${HIDDEN}\`.` }),
        body: text('Null if it is not shown. `notes` then says why.').nullable(),
      })
      .nullable()
      .meta({ description: 'Null if there is an `error`.' }),
    error: text('Why no request was sent, or why the present configuration can make none.').nullable(),
    notes: z.array(z.string()).meta({ description: 'Sentences about what is left out, or can differ.' }),
  })
  .meta({ id: 'SentRequest' });
