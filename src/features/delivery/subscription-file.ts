// Parses and validates the subscriptions file.
import { z } from 'zod';
import { clientName } from '../auth/key-file.ts';
import { parseFile, readBy } from '../../lib/json-file/json-file.ts';
import { inSpace, MANY_SPACES, SERVICE_SOURCES, SERVICE_SPACE } from '../../model/space.ts';
import type { Subscription } from './deliveries.ts';
import type { Condition } from './condition.ts';
import { BY_OBJECT, orderKey, where } from './item-filter.ts';
import { outdatedRule } from './outdated-rule.ts';
import { isChatFormat, type PushTarget, pushTarget } from './push-target.ts';
import { lackingInNotices } from './templates/request-template.ts';

/** The configuration of a subscription: which items it wants, and what happens if a delivery fails. */
export type SubscriptionConfig = Subscription & {
  readonly where: readonly Condition[];
  readonly leaseMs: number;
  /** The pause after the first failed attempt, the second and so on. The last one repeats. */
  readonly retryAfterMs: readonly number[];
  /** When a failing item is parked: some time after its first attempt, or after so many attempts. */
  readonly parkAfter: { readonly ms: number } | { readonly attempts: number };
  /** The push workers post its items to this endpoint. */
  readonly push?: PushTarget | undefined;
};

export const MAX_SUBSCRIPTIONS = 100;
export const NO_ORDER_IN_CLUSTER =
  'needs Redis with Sentinels, because each master of a Redis Cluster has its own clock';
export const MAX_LEASE_SECONDS = 43_200;
const UNIT_MS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;
export const MAX_PAUSE_MS = 30 * UNIT_MS.d;

/** `30s`, `5m`, `2h` or `8d`. */
function durationIn(text: string): number | null {
  const [, digits = '', unit] = /^([1-9]\d{0,5})([smhd])$/.exec(text) ?? [];
  const ms = Number(digits) * UNIT_MS[(unit ?? 's') as keyof typeof UNIT_MS];
  return unit === undefined || ms > MAX_PAUSE_MS ? null : ms;
}
export const duration = readBy(durationIn, 'a time like 30s, 5m, 2h or 8d, at most 30d');

/** It is also a part of names in the store. */
const subscriptionName = clientName.refine((name) => !name.includes('.'), 'must not contain a dot');

const spaceName = z
  .string()
  .regex(
    /^([a-z0-9][a-z0-9._-]{0,63}|_service)$/,
    'must be 1 to 64 of a-z, 0-9, . _ -, and begin with a letter or digit; or _service',
  );

export const MAX_NAMED_SPACES = 1_000;
export const manySpaces = z.union(
  [z.literal('all'), z.array(clientName).min(1).max(MAX_NAMED_SPACES)],
  `must be "all", or a list of 1 to ${MAX_NAMED_SPACES} spaces like ["acme", "bolt"]`,
);

/** Where a subscription begins. */
export const deliveryStart = z.union(
  [z.enum(['now', 'beginning']), z.iso.datetime({ offset: true }).transform((text) => ({ timeMs: Date.parse(text) }))],
  'must be now, beginning or a time like 2027-01-31T00:00:00Z',
);

const subscription = z
  .strictObject({
    space: spaceName
      .optional()
      .describe(
        'The subscription gets only items of this space (tenant). The space `_service` has the notices. To change the space, create a subscription with another name.',
      ),
    spaces: manySpaces
      .optional()
      .describe(
        'In place of `space`: the subscription gets the items of these spaces, and each item names its space. `all` includes the default space and future ones, but not `_service`. See docs/subscriptions.md#one-subscription-for-many-spaces.',
      ),
    sources: z
      .array(clientName)
      .min(1)
      .max(200)
      .optional()
      .describe('The subscription gets only items of these webhook sources and API clients. Unset: of all.'),
    where: where
      .default([])
      .describe(
        'A filter: field paths with the value that each must have, such as `{ "/type": "invoice.paid" }`. A list allows several values, and an object has operators. See docs/subscriptions.md#filters.',
      ),
    from: deliveryStart
      .default('now')
      .describe('Where a new subscription begins: `now`, `beginning`, or a time such as `2027-01-31T00:00:00Z`.'),
    delay: duration
      .optional()
      .describe(
        'No item is delivered sooner after it was saved, such as `30s`, up to `30d`. With `outdated` and `"then": "skip"`, only the last version of a burst is delivered. See docs/subscriptions.md#delay-delivery.',
      ),
    leaseSeconds: z
      .int()
      .min(1)
      .max(MAX_LEASE_SECONDS)
      .default(30)
      .describe(
        'How long a worker has to confirm an item that it has pulled (the visibility timeout). After that, the item is delivered again.',
      ),
    // The schedule of Svix.
    retryAfter: z
      .array(duration)
      .min(1)
      .max(32)
      .prefault(['5s', '5m', '30m', '2h', '5h', '10h'])
      .describe('The delay before each retry, up to `30d`. The last delay repeats.'),
    parkAfter: z
      .union(
        [
          duration.transform((ms) => ({ ms })),
          z
            .int()
            .min(1)
            .max(1_000)
            .transform((attempts) => ({ attempts })),
        ],
        'must be a time like 8d, at most 30d, or a number of attempts up to 1000',
      )
      .prefault('8d')
      .describe(
        'When a failing item is parked (dead-lettered): a time after its first attempt, up to `30d`, or a number of attempts.',
      ),
    orderKey: orderKey
      .optional()
      .describe(
        'A field path. Items with the same value there are delivered one after the other, in the order in which they were saved. With `source`, that holds for all items of a source. It is not available with Redis Cluster. Unset: only the versions of each object are in order, also with Redis Cluster.',
      ),
    whenParked: z
      .enum(['wait', 'continue'])
      .optional()
      .describe(
        'Whether later items with the same order key wait for a parked item, or continue. It needs `orderKey`. Unset: `wait`.',
      ),
    outdated: outdatedRule
      .optional()
      .describe(
        'Marks or skips an item if the consumer has already confirmed a higher version of the same object. It needs `orderKey`.',
      ),
    push: pushTarget
      .optional()
      .describe('The service posts the items to an endpoint, see docs/push.md. Unset: your workers pull them.'),
  })
  .refine((given) => given.space === undefined || given.spaces === undefined, {
    path: ['spaces'],
    message: 'cannot be combined with "space"; remove one of them',
  })
  .refine((given) => given.orderKey !== undefined || given.whenParked === undefined, {
    path: ['whenParked'],
    message: 'needs orderKey: without an order, no item waits for a parked one',
  })
  .refine((given) => given.orderKey !== BY_OBJECT || given.whenParked !== 'continue' || given.outdated !== undefined, {
    path: ['whenParked'],
    message:
      'needs "outdated": {"version": "versionNumber"}, or the retry of a parked version would overwrite a newer one',
  })
  .refine((given) => given.orderKey !== undefined || given.outdated === undefined, {
    path: ['outdated'],
    message: 'needs orderKey, which names the object that an item is a version of',
  })
  .refine(({ space, push }) => space === SERVICE_SPACE || push?.body !== undefined || !isChatFormat(push?.as), {
    path: ['push', 'as'],
    message: 'this format needs "body" for events; without one it is only for notices, with "space": "_service"',
  })
  .superRefine(({ space, push }, context) => {
    const lacking = space === SERVICE_SPACE && push !== undefined ? lackingInNotices(push) : null;
    const path = push?.body === undefined ? ['push'] : ['push', 'body'];
    if (lacking !== null) context.addIssue({ code: 'custom', path, message: lacking });
  })
  .refine(
    ({ space, sources = [] }) =>
      space !== SERVICE_SPACE || sources.every((name) => SERVICE_SOURCES.some((known) => known === name)),
    { path: ['sources'], message: 'the space _service has only "notices" and "heartbeat"' },
  )
  .refine(({ space, push }) => space !== SERVICE_SPACE || push?.as !== 'original', {
    path: ['push', 'as'],
    message: 'notices have no original request: use item, or the format of a chat such as slack',
  });

export const subscriptionFile = z.strictObject({
  subscriptions: z
    .record(subscriptionName, subscription)
    .refine((given) => Object.keys(given).length <= MAX_SUBSCRIPTIONS, `must be at most ${MAX_SUBSCRIPTIONS}`),
});

/** The subscriptions in the text of a file, by name. Throws `FileError` with a line for each mistake. */
export function readSubscriptions(text: string): ReadonlyMap<string, SubscriptionConfig> {
  const { subscriptions } = parseFile(subscriptionFile, text);
  return new Map(
    Object.entries(subscriptions).map(([name, { delay, leaseSeconds, retryAfter, sources, ...rest }]) => [
      name,
      {
        ...rest,
        // Nobody wants a heartbeat every five minutes without asking for it.
        ...(rest.space === SERVICE_SPACE && { sources: [inSpace(SERVICE_SPACE, 'notices')] }),
        ...(rest.spaces && { space: MANY_SPACES }),
        ...(sources && { sources: sources.map((source) => inSpace(rest.spaces ? MANY_SPACES : rest.space, source)) }),
        ...(delay !== undefined && { delayMs: delay }),
        ...(rest.push?.perMinute !== undefined && { push: { ...rest.push, perSecond: rest.push.perMinute / 60 } }),
        name,
        leaseMs: leaseSeconds * UNIT_MS.s,
        retryAfterMs: retryAfter,
      },
    ]),
  );
}
