// The types of timelines, error groups, traffic and sources. Times are ISO 8601 in UTC. More values may follow in each list.
import type { AttemptFigures, OpenProblem, ResponseTimes } from './contract.ts';
import type { EventDelivery } from './events.ts';

/** What an API key is and may do. */
export type Access = {
  /** False if the service has no API keys: everybody may do everything. */
  readonly needsKey: boolean;
  /** The setting PUBLIC_URL: where senders reach the service. */
  readonly publicUrl: string | null;
  /** By the clock of the service. */
  readonly now: string;
  /** The client of the key, without its space. Null without keys. */
  readonly client: string | null;
  readonly keyId: string | null;
  /** The one that the request acts in. */
  readonly space: string | null;
  /** The spaces of all API keys, sources and subscriptions. Null unless it may act in any space. */
  readonly spaces: readonly string[] | null;
  readonly scopes: readonly string[];
  /** The only subscriptions that it may use; null for all of its space. */
  readonly subscriptions: readonly string[] | null;
  /** `read`: items, timelines, sources and errors. `manage`: send again, park, drop and replay. `watch`: `status`. */
  readonly may: Readonly<Record<'save' | 'read' | 'erase' | 'deliver' | 'manage' | 'watch', boolean>> & {
    /** Whether `client.setup` is allowed, with this key and from here. */
    readonly setup: boolean;
  };
};

/** The id of its item, and the subscriptions that get it. */
export type TestNotice = { readonly id: string; readonly subscriptions: readonly string[] };

/** The state of the whole service. Its other fields are for the console, and may change. */
export type ServiceStatus = {
  /** Of the instance that answered. */
  readonly version: string;
  /** Null if the service was built without git. */
  readonly commit: string | null;
  readonly openProblems: readonly OpenProblem[];
  /** The webhooks that wait on disk for Redis, and when the oldest came. Null without a holding location. */
  readonly holding: { readonly webhooks: number; readonly since: string | null } | null;
  /** When the last backup began, and when a drill last proved one. Null with a managed Redis. */
  readonly backup: { readonly at: string | null; readonly drillAt: string | null } | null;
  readonly [field: string]: unknown;
};

export type ItemAction = 'resend' | 'park' | 'drop';

export type TimelineDelivery = EventDelivery & {
  /** As in `ItemDelivery`. */
  readonly outdatedBy?: string;
  /** When the lease or the delay ends, or the next attempt begins. */
  readonly dueAt: string | null;
  /** Its last error, while it is parked. This is known even if its attempts no longer are. */
  readonly parkedBecause: string | null;
  /** What your key can do with it now. */
  readonly actions: readonly ItemAction[];
};

/** One difference between a repeated request and the saved item. */
export type Change = {
  readonly in: 'body' | 'query' | 'path';
  /** A JSON pointer for JSON, the name of a field for a form or query, and empty for other text. */
  readonly path: string;
  /** Only for other text: how many characters before the difference are equal. */
  readonly offset?: number;
  /** JSON for a JSON body, else text. Null if it is missing there. A long one is cut, and ends with `…`. */
  readonly saved: string | null;
  readonly repeated: string | null;
};

export type ReceivedEntry = {
  readonly kind: 'received';
  readonly at: string;
  /** Only if it was saved later: it was held, or accepted after a rejection. */
  readonly savedAt?: string;
};

/** The sender sent the item again, and nothing was saved. */
export type RepeatedEntry = {
  readonly kind: 'repeated';
  readonly at: string;
  /** Requests within about a second. */
  readonly count: number;
  readonly differs: boolean;
  /** Empty unless it differs. Null if it differs, but the differences were not kept. */
  readonly changes: readonly Change[] | null;
  /** There were more differences than `changes` has. */
  readonly hasMoreChanges: boolean;
  /** It was an older version of the object of this item. */
  readonly isOutdated?: true;
};

export type AttemptEntry = {
  readonly kind: 'attempt';
  /** When it ended. */
  readonly at: string;
  readonly subscription: string;
  readonly attempt: number;
  /** `postponed`: it failed, but does not count, because the endpoint was down or asked for a pause. */
  readonly result: 'delivered' | 'failed' | 'parked' | 'postponed';
  readonly error: string | null;
  /** These three are null if the worker did not report them, or if they are no longer kept. */
  readonly durationMs: number | null;
  readonly status: number | null;
  /** The beginning of the body that the endpoint sent. A long one is cut, and ends with `…`. */
  readonly answer: string | null;
};

/** Somebody sent the item again, parked it or dropped it. */
export type ActionEntry = {
  readonly kind: 'action';
  readonly at: string;
  readonly subscription: string;
  readonly action: ItemAction;
  /** The client of the API key; null without keys. */
  readonly by: string | null;
};

export type TimelineEntry = ReceivedEntry | RepeatedEntry | AttemptEntry | ActionEntry;

export type Timeline = {
  readonly id: string;
  readonly deliveries: readonly TimelineDelivery[];
  /** Oldest first. */
  readonly entries: readonly TimelineEntry[];
  /** A sentence if entries or their details may be missing, else null. `deliveries` is true either way. */
  readonly gap: string | null;
};

/** What became of a request to park or drop an item. */
export type ActionResult = {
  readonly id: string;
  /**
   * `parked` or `dropped` if it is so now. Else why not: `leased` (a worker has it), `unread` (nobody has taken it yet),
   * `queued` (it waits for its order key), `finished`, `too-many-parked` or `not-found`.
   */
  readonly outcome: string;
};

/** Failing and parked items whose last errors are equal but for ids, numbers and times. */
export type ErrorGroup = {
  readonly id: string;
  /** These three are those of the latest failure. */
  readonly error: string;
  readonly status: number | null;
  readonly answer: string | null;
  readonly failing: number;
  readonly parked: number;
  readonly lastAt: string | null;
  /** Up to 100, newest first. */
  readonly items: readonly { readonly id: string; readonly state: 'failing' | 'parked' }[];
};

export type ErrorGroups = {
  /** The largest first. */
  readonly groups: readonly ErrorGroup[];
  /** False if there are too many items or groups to show all. Others appear when these are dealt with. */
  readonly isComplete: boolean;
};

/** An hour in steps of a minute, a day in steps of 15 minutes, a week in steps of two hours. */
export type TrafficRange = 'hour' | 'day' | 'week';

export type Traffic<Count extends string, More = unknown> = {
  readonly stepSeconds: number;
  /** Oldest first, without gaps. `at` is the start of a step; the last one is not over yet. */
  readonly points: readonly ({ readonly at: string } & Readonly<Record<Count, number>> & More)[];
};
/** Attempts. */
export type SubscriptionTraffic = Traffic<'delivered' | 'failed', ResponseTimes>;
/** The webhooks of a source, or the items of a client. Only a client has `failed`. */
export type SourceTraffic = Traffic<'saved' | 'duplicate' | 'rejected', Partial<FailedPosts>>;
type FailedPosts = {
  /** The rejected items of a client whose response asks for a retry. The others are invalid. */
  readonly failed: number;
};

/** The sums of all sources, clients and subscriptions that your API key can use, and the totals of each. */
export type ServiceTraffic = Traffic<
  'saved' | 'duplicate' | 'rejected' | 'delivered' | 'failed',
  {
    /** The times are those of the single posts and JSON batches of your space. */
    readonly posts: FailedPosts & ResponseTimes;
  }
> & {
  readonly sources: readonly ({ readonly name: string } & Readonly<
    Record<'saved' | 'duplicate' | 'rejected', number>
  >)[];
  readonly clients: readonly (ServiceTraffic['sources'][number] & FailedPosts)[];
  readonly subscriptions: readonly ({ readonly name: string } & AttemptFigures)[];
};

export type SourceState = {
  readonly name: string;
  /** Its address after the base URL, such as `/v1/sources/stripe`. */
  readonly path: string;
  /** Only if its URL needs the secret: the query parameter for it. */
  readonly tokenParameter?: string;
  /** The `scheme` of a well-known sender, such as `stripe`. Null for others. */
  readonly sender: string | null;
  /** `signature` (also a password or token), `api-key` or `nothing`. */
  readonly asksFor: string;
  /** How it checks that: `hmac`, `public-key`, `basic`, `token` or `client-state`. */
  readonly checks: readonly string[];
  /** The last accepted webhook, to within a few seconds. Null if none is known. */
  readonly lastEventAt: string | null;
  readonly expectEverySeconds: number | null;
  /** How long its events are kept: by its own `forgetAfter`, and by the service. Null is forever. */
  readonly retention: {
    readonly forgetAfterSeconds: number | null;
    readonly contentSeconds: number | null;
    /** When `forgetAfter` next erases events. */
    readonly nextErasureAt: string | null;
  };
  readonly lastHour: Readonly<Record<'saved' | 'duplicate' | 'rejected', number>>;
  /** Rejected webhooks that were confirmed after their 503. They also count as saved or duplicate. */
  readonly savedLateLastHour: number;
  /**
   * Repeats with another content, which was not saved. Null if the source compares the sender's id of the event: then a repeat is
   * certainly the same event.
   */
  readonly differingLastDay: number | null;
  /** In about the last 60 seconds, and in the busiest minute of the last hour. */
  readonly savedPerMinute: Readonly<Record<'now' | 'peak', number>>;
  readonly lastRejection: Rejection | null;
  readonly kept: KeptWebhooks;
  readonly problems: readonly OpenProblem[];
};

/** An API client that posts items. The name `_unknown` stands for the posts whose API key names no client. */
export type ClientState = Pick<
  SourceState,
  'name' | 'lastEventAt' | 'expectEverySeconds' | 'savedPerMinute' | 'lastRejection' | 'problems'
> & {
  readonly lastHour: SourceState['lastHour'] & FailedPosts;
  /** Items whose deduplication key was saved with another content. Since 2.0. */
  readonly differingLastDay?: number | null;
  /** Items that look like a placeholder for its data. Since 2.0. */
  readonly placeholdersLastDay?: number;
  /** Null without a JSON Schema. Since 2.0, like the next three. */
  readonly schemaMode?: 'reject' | 'report' | null;
  readonly rateLimit?: { readonly perSecond: number; readonly burst: number } | null;
  /** Items that were saved although they violate the schema, and what was wrong with one of the last. */
  readonly warnedLastDay?: number;
  readonly lastWarning?: string | null;
};

/** `isComplete` is false if there are more than 200 clients. */
export type ClientList = { readonly clients: readonly ClientState[]; readonly isComplete: boolean };

/** Rejected webhooks that can be accepted when the secret is corrected. */
export type KeptWebhooks = {
  readonly count: number;
  /** With the present secrets. Null while they are being verified. */
  readonly valid: number | null;
  /** When the oldest one is deleted. */
  readonly expiresAt: string | null;
  /** `reason` is `no-room`, `too-large`, `overloaded`, `no-signature`, `password` or `always-new`. */
  readonly notKept: readonly {
    readonly reason: string;
    readonly count: number;
    readonly firstAt: string;
    readonly lastAt: string;
  }[];
};

/** Numbers of kept webhooks. Each is `valid`, `invalid` or `tooLarge`; the last two kinds stay kept. */
export type Acceptance = {
  readonly valid: number;
  /** Its signature is wrong with the present secrets, too. */
  readonly invalid: number;
  /** Its signature is right, but it is too large for an item. */
  readonly tooLarge: number;
  /** This and the following ones say what became of the valid ones. They are 0 in a dry run. */
  readonly saved: number;
  readonly duplicate: number;
  /** Its item was erased after it had arrived, so it is not saved again. */
  readonly erased: number;
  /** It was the sender's check of the address, and no event. */
  readonly checks: number;
};

/** A webhook that was not accepted. Its body, its query and the values of other headers are not kept. */
export type Rejection = {
  readonly at: string;
  /** `signature-missing`, `signature-wrong`, `signature-format`, `signature-stale`, `secret-missing`, or the code of a problem, such as `payload-too-large`. */
  readonly reason: string;
  /** For people. */
  readonly detail: string;
  /** Of our response. From 500, the webhook may have been saved all the same. */
  readonly status: number;
  /** Requests with this reason within about a second, or a minute while Redis is away. The other fields are those of the first one. */
  readonly count: number;
  readonly requestId: string;
  readonly method: string;
  readonly address: string;
  readonly userAgent: string | null;
  readonly contentType: string | null;
  readonly bodyBytes: number | null;
  readonly headerNames: readonly string[];
};

/** A request that was no event. Its `reason` is `challenge`, `signature-test`, `no-event`, `query-ignored` or `options`. */
export type AddressCheck = Rejection;
