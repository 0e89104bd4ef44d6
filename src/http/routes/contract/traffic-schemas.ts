// Schemas of sources and clients, and of the traffic.
import { z } from 'zod';
import { NOT_KEPT_REASONS } from '../../../features/rejected/rejected-store.ts';
import { MAX_LISTED_CLIENTS } from '../../server/limits.ts';
import { attemptFigures, responseTimes } from './attempt-schemas.ts';
import { count, text, time, nextPage } from './common-schemas.ts';
import { openProblems } from './notice-schemas.ts';
import { name } from './subscription-schemas.ts';

const trafficOf = (counts: z.ZodRawShape) =>
  z.strictObject({
    stepSeconds: z.int(),
    points: z
      .array(z.strictObject({ at: time, ...counts }))
      .meta({ description: 'Oldest first. `at` is the start of a step; the last one is not over yet.' }),
  });
const attempts = { delivered: count('Attempts that succeeded.'), failed: count('Attempts that failed.') };
const webhooks = {
  saved: count('Webhooks with a new item.'),
  duplicate: count('Webhooks with only existing items.'),
  rejected: count('Webhooks that got an error.'),
};

const rejection = z
  .strictObject({
    at: time,
    reason: text(
      '`signature-missing`, `signature-wrong`, `signature-format`, `signature-stale`, `secret-missing`, `address-not-allowed`, or the code of a problem.',
    ),
    detail: z.string(),
    status: z.int().meta({ description: 'Of the response. From 500, the webhook may have been saved all the same.' }),
    count: count(
      'Requests with this reason within about a second, or a minute while Redis is down. The other fields are those of the first one.',
    ),
    requestId: z.string(),
    method: z.string(),
    address: z.string(),
    userAgent: z.string().nullable(),
    contentType: z.string().nullable(),
    bodyBytes: count('Its Content-Length.').nullable(),
    headerNames: z.array(z.string()),
  })
  .meta({ id: 'Rejection' });

const check = z
  .strictObject({
    ...rejection.shape,
    reason: text('`challenge`, `signature-test`, `no-event`, `query-ignored` or `options`.'),
  })
  .meta({ id: 'AddressCheck' });

const kept = z
  .strictObject({
    count: count('Rejected webhooks that are kept, and can be accepted when the secret is corrected.'),
    valid: count('Those that are valid with the present secrets. Null while they are being verified.').nullable(),
    expiresAt: time.nullable().meta({ description: 'When the oldest one is deleted.' }),
    notKept: z
      .array(z.strictObject({ reason: z.enum(NOT_KEPT_REASONS), count: z.int(), firstAt: time, lastAt: time }))
      .meta({ description: 'Each reason is forgotten seven days after its last webhook.' }),
  })
  .meta({ id: 'KeptWebhooks' });

export const acceptance = z
  .strictObject({
    valid: count('Webhooks that are valid with the present secrets.'),
    invalid: count('Their signature is still wrong. They stay kept.'),
    tooLarge: count('Their signature is right, but they are too large for an item. They stay kept.'),
    saved: count('Valid ones with a new item. This and the following ones are 0 in a dry run.'),
    duplicate: count('Valid ones with only existing items.'),
    erased: count('Valid ones whose items were erased after their arrival. They are not saved again.'),
    checks: count('Valid ones that were a verification handshake, and no event.'),
    ...nextPage(z.string()),
  })
  .meta({ id: 'Acceptance' });

export const source = z
  .strictObject({
    name: z.string(),
    path: text('Its path after the base URL.'),
    tokenParameter: text('Only if its URL needs the secret: the query parameter for it.').optional(),
    sender: text('The `scheme` of a sender with a preset.').nullable(),
    asksFor: z.enum(['signature', 'api-key', 'nothing']),
    checks: z.array(text('`hmac`, `public-key`, `basic`, `token` or `client-state`.')),
    lastEventAt: time.nullable().meta({ description: 'The last accepted webhook, to within a few seconds.' }),
    expectEverySeconds: z.number().nullable(),
    retention: z
      .strictObject({
        forgetAfterSeconds: count('Its `forgetAfter`: older events are erased. Null without one.').nullable(),
        contentSeconds: count('How long the service keeps the contents of all items. Null: forever.').nullable(),
        nextErasureAt: time.nullable().meta({ description: 'When `forgetAfter` next erases events.' }),
      })
      .meta({ description: 'How long its events are kept.' }),
    lastHour: z.strictObject(webhooks),
    savedLateLastHour: count(
      'Rejected webhooks that were confirmed after their 503. They also count as saved or duplicate.',
    ),
    differingLastDay: count(
      "Duplicates with other content, which was not saved. Null if the source compares the sender's id of the event.",
    ).nullable(),
    savedPerMinute: z.strictObject({
      now: count('In about the last 60 seconds.'),
      peak: count('In the busiest minute of the last hour.'),
    }),
    lastRejection: rejection.nullable(),
    kept,
    problems: openProblems,
  })
  .meta({ id: 'Source' });

const posts = {
  saved: count('New items.'),
  duplicate: count('Duplicates and replays.'),
  rejected: count('Items that got an error. A request that is rejected as a whole counts as one.'),
  failed: count(
    'Those of the rejected items whose response asks for a retry, such as 503 or 429. The others are invalid.',
  ),
};
export const clientList = z.strictObject({
  clients: z.array(
    z
      .strictObject({
        name: text(
          'The `source` of its items. An admin API key also gets the clients of other spaces, as `SPACE/NAME`. `_unknown` stands for the posts whose API key names no client.',
        ),
        lastEventAt: time.nullable().meta({ description: 'Its last new item or duplicate.' }),
        expectEverySeconds: z.number().nullable(),
        schemaMode: z.enum(['reject', 'report']).nullable().meta({ description: 'Null without a JSON Schema.' }),
        rateLimit: z
          .strictObject({ perSecond: z.number(), burst: z.int() })
          .nullable()
          .meta({ description: 'Its own limit of requests and items, for each instance.' }),
        lastHour: z.strictObject(posts),
        differingLastDay: count('Its items of the last day whose deduplication key was saved with another content.'),
        placeholdersLastDay: count('Its items of the last day that look like a placeholder for its data.'),
        warnedLastDay: count('Its items of the last day that were saved although they violate its JSON Schema.'),
        lastWarning: text('What was wrong with one of the last of them.').nullable(),
        savedPerMinute: source.shape.savedPerMinute,
        lastRejection: rejection.nullable(),
        problems: openProblems,
      })
      .meta({ id: 'ClientState' }),
  ),
  isComplete: z.boolean().meta({ description: `False if there are more than ${MAX_LISTED_CLIENTS} clients.` }),
});

export const subscriptionTraffic = trafficOf({ ...attempts, ...responseTimes });

const postsOfStep = z
  .strictObject({
    failed: posts.failed,
    medianMs: responseTimes.medianMs.meta({ description: 'The median response time. Null without a post.' }),
    p95Ms: responseTimes.p95Ms.meta({ description: '95 % of the posts took no longer. Null without a post.' }),
  })
  .meta({
    description:
      'The posts of API clients. The times are those of the single posts and JSON batches of the whole space, measured in the instances and rounded by up to 8 %. Of the responses with 4xx, only 409 is timed.',
  });

export const totals = trafficOf({ ...webhooks, ...attempts, posts: postsOfStep }).extend({
  sources: z.array(z.strictObject({ name: z.string(), ...webhooks })),
  clients: z.array(z.strictObject({ name: z.string(), ...posts })),
  subscriptions: z.array(z.strictObject({ name, ...attemptFigures.shape })),
});

export const sourceList = z.strictObject({ sources: z.array(source) });

export const rejectionList = z.strictObject({ rejections: z.array(rejection) });

export const checkList = z.strictObject({ checks: z.array(check) });

export const discarded = z.strictObject({ discarded: count('How many.') });

export const sourceTraffic = trafficOf(webhooks);

export const clientTraffic = trafficOf(posts);
