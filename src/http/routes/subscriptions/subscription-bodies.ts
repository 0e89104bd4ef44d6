// The request bodies of subscription routes.
import { z } from 'zod';
import { MAX_ANSWER_LENGTH } from '../../../features/history/attempts.ts';
import { CONTENT_PARTS } from '../../../features/delivery/deferred-content.ts';
import type { HaltEnd } from '../../../features/delivery/deliveries.ts';
import { MAX_RECEIPT_LENGTH } from '../../../features/delivery/receipt.ts';
import {
  deliveryStart,
  duration,
  MAX_LEASE_SECONDS,
  MAX_PAUSE_MS,
} from '../../../features/delivery/subscription-file.ts';
import { itemPosition } from '../../server/request/queries.ts';
import { readBody } from '../../server/request/json-body.ts';

export const MAX_TAKEN = 100;
export const MAX_RECEIPTS = 1_000;
/** As in SQS. */
export const MAX_WAIT_SECONDS = 20;
const MAX_RETRY_SECONDS = 2_592_000;
const MAX_PAUSE_SECONDS = 86_400;
export const MAX_REASON_LENGTH = 500;
export const MAX_IDS = 100;
const MAX_DURATION_MS = 2_592_000_000;

const OBJECT = 'must be an object';
const receipt = z
  .string('must be a receipt')
  .max(MAX_RECEIPT_LENGTH, 'is not a receipt')
  .meta({ description: 'Of a delivery of this subscription.' });
/** What a worker can add to its report, for the timeline of the item. */
const details = {
  durationMs: z.number().min(0).max(MAX_DURATION_MS).optional().meta({ description: 'How long the attempt took.' }),
  status: z.int().min(0).max(999).optional().meta({ description: 'The HTTP status of the endpoint, if there is one.' }),
  answer: z
    .string()
    .optional()
    .meta({
      description: `The body that the endpoint sent. The first ${MAX_ANSWER_LENGTH.failure} characters are kept, or ${MAX_ANSWER_LENGTH.success} after a success.`,
    }),
};
const RECEIPT_OR_OBJECT = 'must be a receipt, or an object with one';
const receipts = z
  .array(z.union([receipt, z.strictObject({ receipt, ...details })], RECEIPT_OR_OBJECT))
  .max(MAX_RECEIPTS)
  .default([]);
const leaseSeconds = z.int().min(1).max(MAX_LEASE_SECONDS).optional();

export const pullBody = z
  .strictObject(
    {
      max: z.int().min(1).max(MAX_TAKEN).default(1).meta({ description: 'The maximum number of items.' }),
      waitSeconds: z.int().min(0).max(MAX_WAIT_SECONDS).default(0).meta({
        description: 'How long to wait for an item if there is none. The response can come earlier, without any.',
      }),
      leaseSeconds: leaseSeconds.meta({
        description: 'How long nobody else gets the items. The default is that of the subscription.',
      }),
      maxRetries: z.int().min(0).max(MAX_TAKEN).optional().meta({
        description:
          'At most so many of the items may have been tried before. By default, retries and new items take turns.',
      }),
      original: z.boolean().default(false).meta({ description: 'Adds the request that each item came with.' }),
      done: receipts.meta({ description: 'Receipts of earlier deliveries that are done.' }),
    },
    OBJECT,
  )
  .meta({ id: 'Pull' });

export const contentBody = z.strictObject(
  {
    receipt,
    part: z.enum(CONTENT_PARTS).meta({ description: 'The item as JSON, or the body of its original request.' }),
    hasWaited: z.boolean().default(false).meta({ description: 'Checks that the subscription is not paused.' }),
  },
  OBJECT,
);

const entryOf = <T extends z.ZodRawShape>(fields: T) =>
  z
    .array(z.strictObject({ receipt, ...fields }, OBJECT))
    .max(MAX_RECEIPTS)
    .default([]);
const afterSeconds = z.number().min(0).max(MAX_RETRY_SECONDS).optional();
const errorText = z.string().transform((text) => text.slice(0, MAX_REASON_LENGTH).toWellFormed());
const error = errorText
  .default('')
  .meta({ description: `Why it failed. The first ${MAX_REASON_LENGTH} characters are kept and shown.` });

export const settleBody = z
  .strictObject(
    {
      done: receipts.meta({ description: 'These items never come again.' }),
      retry: entryOf({ afterSeconds, error, ...details }).meta({
        description: 'These come again, by default after the pause of the subscription.',
      }),
      park: entryOf({ error, ...details }).meta({
        description: 'These are set aside until somebody retries or drops them.',
      }),
      extend: entryOf({ leaseSeconds }).meta({ description: 'The leases of these end later, counted from now.' }),
      release: z
        .array(
          z.union(
            [receipt, z.strictObject({ receipt, afterSeconds, error: errorText.optional(), ...details })],
            RECEIPT_OR_OBJECT,
          ),
        )
        .max(MAX_RECEIPTS)
        .default([])
        .meta({
          description:
            'Somebody else gets these at once, or after `afterSeconds`. The attempt does not count. With an `error`, the timeline shows it.',
        }),
      pauseSeconds: z.number().min(0).max(MAX_PAUSE_SECONDS).optional().meta({
        description: 'No worker of this subscription gets an item for so long. A longer pause stays.',
      }),
    },
    OBJECT,
  )
  .refine(
    ({ done, retry, park, extend, release }) => [done, retry, park, extend, release].flat().length <= MAX_RECEIPTS,
    `must have at most ${MAX_RECEIPTS} receipts`,
  )
  .meta({ id: 'Settle' });

const time = z.iso.datetime({ offset: true, error: 'must be a time like 2027-01-31T00:00:00Z' });
const idsUpTo = (most: number) => z.strictObject({ ids: z.array(itemPosition).min(1).max(most) }, OBJECT);
const all = z.strictObject({ all: z.literal(true) });
const unfinished = z.strictObject({ unfinished: z.array(itemPosition).min(1).max(MAX_IDS) });
const group = z.strictObject({ group: z.string().regex(/^[0-9a-f]{16}$/) });
const keepOrder = z.boolean().optional().meta({
  description: 'Whether finished items also take turns with the unfinished items of their order key.',
});
const unlessResentSince = time.optional().meta({
  description:
    'The `now` of `GET /v1/access` from before you looked at the items, at most an hour ago. A finished item that somebody has sent again since then is left out.',
});

export const retryBody = z
  .union([idsUpTo(MAX_RECEIPTS), all], `must be {"ids": […]} with up to ${MAX_RECEIPTS} ids of items, or {"all": true}`)
  .meta({ id: 'RetryParked' });
export const resendBody = z
  .union(
    [idsUpTo(MAX_IDS).extend({ keepOrder, unlessResentSince }), all, group, unfinished],
    `must be {"ids": […]} or {"unfinished": […]} with up to ${MAX_IDS} ids of items, {"group": …} with the id of a group of errors, or {"all": true}`,
  )
  .meta({ id: 'Resend' });
export const idsBody = idsUpTo(MAX_IDS).meta({ id: 'Ids' });

export const searchBody = z
  .strictObject(
    { text: z.string().min(1).meta({ description: 'The id, deduplication key, `versionOf` or content of an item.' }) },
    OBJECT,
  )
  .meta({ id: 'Search' });

/** The API calls an endpoint a receiver. */
export const endpointBody = z
  .strictObject(
    {
      problem: z.string().max(MAX_REASON_LENGTH).meta({ description: 'One sentence; empty if there is none.' }),
      resendStatuses: z.array(z.int().min(100).max(599)).max(500).optional().meta({
        description: 'Waiting items whose last attempt got one of these statuses are due at once. Parked ones stay.',
      }),
      isNews: z.boolean().optional().meta({
        description:
          'True if requests have just shown `problem`. With false, the last such problem stays, so a restart ends none.',
      }),
    },
    OBJECT,
  )
  .meta({ id: 'Receiver' });

const namedEndpoint = endpointBody
  .omit({ resendStatuses: true })
  .extend({ name: z.string().max(200).meta({ description: 'Of the subscription.' }) });

export const endpointsBody = z
  .strictObject(
    { receivers: z.array(namedEndpoint).max(200).meta({ description: 'One report for each subscription.' }) },
    OBJECT,
  )
  .meta({ id: 'Receivers' });

export const seekBody = z
  .strictObject(
    {
      to: deliveryStart.meta({
        description: 'Items that were saved then or later are delivered, whatever became of them before.',
      }),
      until: time.optional().meta({
        description:
          'Only the items that were saved before this time are delivered again. The position stays, so no item is skipped.',
      }),
      acceptLoss: z.boolean('must be true or false').optional().meta({
        description:
          'Also moves to a time before which items are still unread, and skips them. `now` does not need it.',
      }),
      dryRun: z.boolean('must be true or false').optional().meta({
        description: 'Changes nothing, but is rejected like the real request if items could be skipped.',
      }),
    },
    OBJECT,
  )
  .refine(
    ({ to, until }) => until === undefined || to === 'beginning' || (to !== 'now' && !(to.timeMs >= Date.parse(until))),
    {
      path: ['until'],
      message: 'must be later than the time in "to"',
    },
  )
  .meta({ id: 'Seek' });

export const pauseBody = z
  .strictObject(
    {
      for: duration
        .optional()
        .meta({ description: 'The pause ends by itself after this time, such as `30m` or `2h`, up to `30d`.' }),
      until: time
        .refine((text) => !(Date.parse(text) <= Date.now()), 'must be in the future')
        .refine((text) => !(Date.parse(text) > Date.now() + MAX_PAUSE_MS), 'must be within 30 days')
        .optional()
        .meta({ description: 'The pause ends by itself at this time, within 30 days.' }),
    },
    OBJECT,
  )
  .refine((given) => given.for === undefined || given.until === undefined, {
    path: ['until'],
    message: 'cannot be combined with "for"; remove one of them',
  })
  .meta({ id: 'Pause' });

/** Undefined for a pause without an end, which needs no body. Throws a problem. */
export async function readPause(body: unknown): Promise<HaltEnd | undefined> {
  if (['', 'null'].includes((body as Buffer | undefined)?.toString().trim() ?? '')) return undefined;
  const { for: forMs, until } = await readBody(pauseBody, body);
  if (forMs !== undefined) return { forMs };
  return until === undefined ? undefined : { untilMs: Date.parse(until) };
}
