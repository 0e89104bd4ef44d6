// Schemas of subscriptions, their deliveries and their parked items.
import { z } from 'zod';
import { FRESHNESS } from '../../../features/delivery/deliveries.ts';
import { OUTCOMES, RESEND_OUTCOMES, SET_ASIDE_OUTCOMES } from '../../../features/delivery/item-delivery.ts';
import { CHAT_FORMATS } from '../../../features/delivery/push-target.ts';
import { LIMITS } from '../../../features/delivery/subscription-status.ts';
import { attemptFigures } from './attempt-schemas.ts';
import { count, time, nextPage } from './common-schemas.ts';
import { item, itemId } from './item-schemas.ts';
import { openProblems } from './notice-schemas.ts';

export const name = z.string().meta({ description: 'The name in the subscriptions file.' });

const receipt = z
  .string()
  .meta({ description: 'Proves that you got the item. Send it back in `done`, `retry` and so on.' });

export const outdatedBy = itemId.optional().meta({
  description:
    'Only if it is outdated: the item with a higher version of its object, which the consumer has confirmed.',
});

const results = z
  .array(
    z.strictObject({
      receipt,
      outcome: z.enum(['settled', 'taken-over', 'too-many-parked', 'invalid']).meta({
        description:
          '`taken-over`: the lease had ended and somebody else has the item, or the subscription was moved; nothing was changed. `too-many-parked`: the item comes again later instead. `invalid`: not a receipt of this subscription.',
      }),
    }),
  )
  .meta({ id: 'SettleResults' });

const deliveredItem = item
  .extend({
    space: z.string().nullable().optional().meta({
      description: 'Only in a subscription with `spaces`: the space of the item, or null for the default space.',
    }),
  })
  .meta({ id: 'DeliveredItem', description: 'An item in a subscription.' });

const delivery = z
  .strictObject({
    receipt,
    attempt: z.int().min(1).meta({ description: '1 for the first one. Attempts without a response count, too.' }),
    leasedUntil: time.meta({ description: 'Until then, nobody else gets the item.' }),
    redelivered: z
      .literal(true)
      .optional()
      .meta({ description: 'A worker has tried it before, even if that attempt did not count.' }),
    freshness: z.enum(FRESHNESS).optional().meta({
      description:
        'Only in a subscription with `outdated`. Its version against the highest one of its object that was confirmed. `tied`: another item had the same. `unknown`: it has none that can be compared.',
    }),
    outdatedBy,
    item: deliveredItem,
    original: z
      .looseObject({
        method: z.string(),
        path: z
          .string()
          .optional()
          .meta({ description: 'What followed the name of the source in the URL, like `/orders/paid`.' }),
        query: z.string().meta({ description: 'Without the question mark.' }),
        headers: z.record(z.string(), z.string()).meta({ description: 'In lower case, and without credentials.' }),
        bodyBase64: z.string(),
      })
      .optional()
      .meta({
        description:
          'The request that the item came with, if the pull asks for it. For an item of a client, its content in a POST. Further fields tell `items listen` how to sign it; they contain no secret, and may change.',
      }),
  })
  .meta({ id: 'Delivery' });

const failure = z.strictObject({ id: itemId, at: time, error: z.string() });
const setup = z
  .strictObject({
    push: z
      .strictObject({
        address: z.string().nullable().meta({
          description:
            'For people: `…` replaces the query, and the path from where it could be a secret. Null with `urlFile`.',
        }),
        as: z.enum(['item', 'original', ...CHAT_FORMATS]),
        method: z.string().optional().meta({ description: 'Only if the configuration names one.' }),
        hasBody: z
          .literal(true)
          .optional()
          .meta({ description: 'Only if it sends a body of its own, which is not shown.' }),
        timeoutSeconds: z.int(),
        concurrency: z.int(),
        perSecond: z.number().nullable().meta({ description: 'Also if the entry has `perMinute`.' }),
      })
      .nullable(),
    spaces: z
      .union([z.literal('all'), z.array(z.string())])
      .optional()
      .meta({ description: 'Only with `spaces`.' }),
    filter: z.array(z.string()).meta({ description: 'For people: a sentence for each condition of `where`.' }),
    orderKey: z.string().nullable(),
    whenParked: z.enum(['wait', 'continue']).nullable(),
    outdated: z
      .strictObject({
        version: z.array(z.string()).optional(),
        steps: z.record(z.string(), z.array(z.unknown())).optional(),
        per: z.array(z.string()).optional(),
        // oxlint-disable-next-line unicorn/no-thenable -- `await` calls only a function of this name
        then: z.enum(['mark', 'skip']),
      })
      .optional(),
    delaySeconds: z.int().optional().meta({ description: 'Only with `delay`.' }),
    leaseSeconds: z.number(),
    retryAfterSeconds: z.array(z.number()).meta({ description: 'The last one repeats.' }),
    parkAfter: z.union([z.strictObject({ seconds: z.number() }), z.strictObject({ attempts: z.int() })]),
  })
  .meta({
    id: 'SubscriptionSetup',
    description: 'The entry in the subscriptions file, with the defaults and without secrets.',
  });
const ofOneSubscription = attemptFigures
  .nullable()
  .optional()
  .meta({ description: 'Like `lastHour`. Only in the response to `GET /v1/subscriptions/{name}`.' });
export const state = z
  .strictObject({
    name,
    kind: z.enum(['push', 'pull']).nullable().meta({ description: 'Null if it is not in the subscriptions file.' }),
    sources: z.array(z.string()).nullable().meta({ description: 'The only sources that it takes; null for all.' }),
    setup: setup.nullable(),
    state: z.enum(['active', 'blocked', 'paused', 'stopped']).meta({
      description:
        '`blocked`: too many items wait or are parked, so new ones are not delivered. `paused`: a person has paused it, or it was removed and `kind` is null. `stopped`: nothing is pushed.',
    }),
    problem: z.string().nullable().meta({ description: 'Why it is not active. Null while a person has paused it.' }),
    limit: z
      .enum(LIMITS)
      .nullable()
      .meta({ description: 'The limit that holds items back now. The first three make it `blocked`.' }),
    pausedUntil: time.nullable().meta({
      description: 'When its pause ends: that of a person with `pausedAt`, and else one that a worker has asked for.',
    }),
    pausedAt: time.nullable().meta({ description: 'Since when a person has paused it.' }),
    pausedBy: z
      .string()
      .nullable()
      .meta({ description: 'The client of the API key that paused it. Null without API keys.' }),
    warnings: z.array(z.string()).meta({
      description: 'Probable errors in `sources`, `where`, `orderKey` and `outdated`, and a loss of versions.',
    }),
    problems: openProblems,
    oldestUnfinishedAt: time.nullable().meta({
      description: 'When the oldest item was saved that is neither done nor parked. Null if there is none.',
    }),
    behindSeconds: count(
      'For how long that item has been due. A `delay` does not count. Null for clients in a space.',
    ).nullable(),
    unread: count('Items that it has not looked at yet; see `estimates`. Null for clients in a space.').nullable(),
    leased: count('Items that a worker has now.'),
    waiting: count('Items that wait for their next attempt, or for an earlier one with the same order key.'),
    parked: count('Items that were set aside.'),
    missed: count(
      'Items whose contents expired or were lost before they were done. It can include unread ones that it did not want. Null for clients in a space.',
    ).nullable(),
    done: count('Items that workers have confirmed since the beginning; see `estimates`.'),
    filtered: count('Items that it did not want. Null for clients in a space.').nullable(),
    withoutOrderKey: count('Wanted items that had no value for `orderKey`, and so no order.'),
    outdated: z
      .strictObject({
        skipped: count('Outdated items that were not delivered.'),
        marked: count('Items that were confirmed with the freshness `outdated`.'),
        tied: count('Items that were confirmed with the freshness `tied`.'),
        unversioned: count('Items that were confirmed without a version that could be compared.'),
        objects: count('Objects whose version is remembered now.'),
        forgottenEarly: count('Objects that were forgotten within 30 days, because there were too many.'),
      })
      .nullable()
      .meta({ description: 'Null unless the subscription has `outdated`.' }),
    estimates: z.array(z.enum(['unread', 'done'])).meta({
      description: 'The figures that are estimated, or can include items that the subscription does not want.',
    }),
    lastFailure: failure.nullable(),
    lastHour: attemptFigures.nullable().meta({ description: 'Its attempts. Null if the counts could not be read.' }),
    lastDay: ofOneSubscription,
    lastWeek: ofOneSubscription,
    replayed: count(
      'Only after a seek with `until`: the items of the span that this request delivers again.',
    ).optional(),
    replayedUntil: time.nullable().optional().meta({
      description:
        'Only after a seek with `until`. If it is not null, the span was too long for one request: repeat it with this time as `to`.',
    }),
  })
  .meta({ id: 'Subscription' });

const answer = z.string().optional().meta({
  description: 'The beginning of what the endpoint answered, if that is kept and your API key has `items:read`.',
});

export const parkedItem = z
  .strictObject({
    id: itemId,
    parkedAt: time,
    attempts: z.int().min(0),
    error: z.string(),
    answer,
    item: deliveredItem.nullable().meta({ description: 'Null if the content was erased or has expired.' }),
  })
  .meta({ id: 'ParkedItem' });

export const history = z
  .strictObject({
    id: itemId,
    createdAt: time,
    repeats: z
      .array(
        z.strictObject({
          at: time,
          count: count('Requests within about a second.'),
          differing: count('How many of them had the same deduplication key and another content.'),
        }),
      )
      .meta({ description: 'When the item was sent again, oldest first. Old times are forgotten.' }),
    deliveries: z.array(
      z.strictObject({
        subscription: name,
        state: z.enum(['unread', 'leased', 'waiting', 'parked', 'finished']),
        outcome: z.enum(OUTCOMES).nullable().meta({
          description:
            'How it was finished. `done`: a worker confirmed it. `filtered`: the subscription did not want it. `dropped`: by an operator. `skipped`: the subscription began or continued after it. `expired`: its content expired first. `outdated`: it was not delivered, because a higher version was confirmed. Null if it is not finished, or if that is no longer known.',
        }),
        outdatedBy,
        dueAt: time.nullable().meta({ description: 'When the lease or the delay ends, or the next attempt begins.' }),
        attempts: z.array(z.strictObject({ attempt: z.int(), at: time, outcome: z.string(), answer })),
      }),
    ),
  })
  .meta({ id: 'ItemHistory' });

const resendOutcome = z.enum(RESEND_OUTCOMES).meta({
  description:
    '`leased`: a worker has it now. `unread`: it comes anyway. `queued`: it waits for an earlier item with its order key. `not-wanted`: it was never delivered, and the filter leaves it out. `not-found`: there is no such item, or its content has expired. `already-resent`: see `unlessResentSince`.',
});
export const resent = z
  .strictObject({
    resent: z.int().min(0),
    results: z.array(z.strictObject({ id: itemId, outcome: resendOutcome })).optional(),
  })
  .meta({ id: 'Resent' });

export const setAsideResults = z.strictObject({
  results: z.array(z.strictObject({ id: itemId, outcome: z.enum(SET_ASIDE_OUTCOMES) })),
});

export const subscriptionList = z.strictObject({ subscriptions: z.array(state) });

export const pulled = z.strictObject({
  deliveries: z.array(delivery),
  leaseSeconds: count('The length of these leases.'),
  results: results.optional(),
});

export const settled = z.strictObject({ results });

export const parkedPage = z.strictObject({ parked: z.array(parkedItem), ...nextPage(itemId) });

export const matchCount = z.strictObject({ matching: z.int().min(0), countedUntil: time.nullable() });

export const retried = z.strictObject({ retried: z.int().min(0) });

export const sharedToken = z.strictObject({ value: z.string() });

export const histories = z.strictObject({ items: z.array(history) });
