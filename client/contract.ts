// The types of requests and responses. The OpenAPI document has the rules.

/**
 * Anything that `JSON.stringify` turns into a JSON value. A string is identified by its exact bytes, other values by
 * their canonical form (RFC 8785).
 */
export type Content = string | number | boolean | object | null;

export type Item = {
  /** Opaque. */
  readonly id: string;
  /** As it was posted. */
  readonly content: unknown;
  /** The API key client or webhook source that saved it. */
  readonly source: string;
  /** Only from a subscription with `spaces`: the space of the item, or null for the default space. */
  readonly space?: string | null;
  /** The client whose API key posted it to that webhook source. */
  readonly postedBy?: string;
  /** The deduplication key, if it was saved with one. */
  readonly dedupKey?: string;
  /** Headers of the webhook delivery, if its source stores any. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Some bytes of the webhook were not text. The content has one character for each; `original` returns the bytes. */
  readonly hasRawBytes?: true;
  /** It was imported as history, so no subscription gets it. */
  readonly noDelivery?: true;
  /** The key of the object that this item is a version of. */
  readonly versionOf?: string;
  /** The sender's own version or time. */
  readonly version?: string | number;
  /** Counts the versions of the object, from 1. */
  readonly versionNumber?: number;
  /** The id of the version before. */
  readonly previousId?: string;
  /** Of a version from a complete export: when the first deployment saved it. */
  readonly firstSavedAt?: string;
  /** ISO 8601 in UTC. */
  readonly createdAt: string;
  /** The true time of the save. Only if `createdAt` is later, because the clock of Redis was once ahead. */
  readonly savedAt?: string;
  readonly contentExpired?: undefined;
};

/**
 * The fields of an item that clients send. The service adds the others.
 * @internal
 */
export const POSTED_FIELDS = ['content', 'dedupKey', 'versionOf', 'version'] as const satisfies readonly (keyof Item)[];

/** The request that an item came with. */
export type Original = {
  readonly method: string;
  /** What followed the name of the source in the address, like `/orders/paid`. */
  readonly path?: string;
  /** Without the question mark. */
  readonly query: string;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** Exactly as it came, also if it was compressed. */
  readonly body: Uint8Array;
  /** The credentials that were not stored, like `header:authorization` and `query:token`. */
  readonly withheld: readonly string[];
  /** The request was not kept, so this one is made from the content: for items of clients, imported ones, and old webhooks. */
  readonly isReconstructed: boolean;
  /** It came with a valid signature, password or token of its source. */
  readonly isVerified: boolean;
};

/** What is left of an item whose content has expired. */
export type ExpiredItem = Pick<Item, 'id' | 'createdAt'> & {
  readonly contentExpired: true;
  readonly content?: undefined;
  readonly source?: undefined;
  readonly postedBy?: undefined;
  readonly dedupKey?: undefined;
  readonly headers?: undefined;
  readonly hasRawBytes?: undefined;
  readonly noDelivery?: undefined;
  readonly versionOf?: undefined;
  readonly version?: undefined;
  readonly versionNumber?: undefined;
  readonly previousId?: undefined;
  readonly firstSavedAt?: undefined;
  readonly savedAt?: undefined;
};

/**
 * - `saved`: this request created the item.
 * - `replayed`: an earlier attempt of this request created it.
 * - `duplicate`: it already existed; the item is the existing one.
 */
export type SaveKind = 'saved' | 'replayed' | 'duplicate';

/** `contentDiffers`: a duplicate or replay with a deduplication key has another content than the existing item. */
type Differing = {
  readonly contentDiffers?: boolean;
  /** A duplicate that was not saved, because its object has a newer version. The item is that one. */
  readonly outdated?: true;
};

/** `warnings`: the item is saved, but violates the JSON Schema of its client, which only reports. */
type Warned = { readonly warnings?: readonly ProblemDetail[] };

/** Only the item of a duplicate can have expired. */
export type SaveOutcome = Differing & Warned & { readonly kind: SaveKind; readonly item: Item | ExpiredItem };

/** The result of one saved item of a batch or stream. `item` is missing if only ids were requested (`minimal`). */
export type KeptResult = Differing &
  Warned & {
    readonly kind: SaveKind;
    readonly id: string;
    readonly item?: Item | ExpiredItem;
    /** The item with this deduplication key has expired, so nobody knows whether it had the same content. */
    readonly uncompared?: true;
    /** Of a saved or replayed version: 1 if its object is new. */
    readonly versionNumber?: number;
  };

/** The result of one rejected item of a batch or stream. `code` is stable, `detail` is for people. */
export type FailedResult = {
  readonly kind: 'failed';
  readonly status: number;
  readonly code: string;
  readonly detail: string;
  readonly errors: readonly ProblemDetail[];
};

export type BatchResult = KeptResult | FailedResult;

/** The results in the order of the contents. After a retry the totals are those of the last request. */
export type BatchOutcome = {
  readonly results: readonly BatchResult[];
  readonly saved: number;
  readonly replayed: number;
  readonly duplicates: number;
  /** How many of the duplicates and replays have `contentDiffers` or `uncompared`. Missing if there are none. */
  readonly differing?: number;
  readonly uncompared?: number;
  /** How many results have `warnings`. Missing if there are none. */
  readonly warned?: number;
  /** How many of the duplicates are `outdated`. They do not count as `differing`. */
  readonly outdated?: number;
  readonly failed: number;
};

/** One error in a request: a JSON pointer into the body, or the name of a query parameter. */
export type ProblemDetail = { readonly detail: string; readonly pointer?: string; readonly parameter?: string };

export type Page = {
  readonly items: readonly Item[];
  readonly nextCursor: string | null;
  /** Present where items are missing because their contents have expired: when the newest of them was saved. */
  readonly expiredUntil?: string;
};

/** How the service identifies a content, and the item with it, if one exists. */
export type Lookup = Differing & {
  readonly item: Item | ExpiredItem | null;
  /** More kinds may follow. */
  readonly kind: string;
  readonly canonical: string;
  /** Of the canonical form. */
  readonly sha256: string;
};

export type Stats = {
  readonly saved: number;
  readonly duplicates: number;
  readonly replayed: number;
  readonly deleted: number;
  readonly stored: number;
  /** Items whose content has expired. */
  readonly expired: number;
};

/** An item of the feed. `cursor` continues after it. */
export type FeedEntry = { readonly cursor: string; readonly item: Item };

/** How far a subscription is. Times are ISO 8601 in UTC. */
export type SubscriptionState = {
  readonly name: string;
  /** `active`, `blocked`, `paused` (by a person, or because it was removed) or `stopped`. More may follow. */
  readonly state: string;
  /** Why it is not active. Null while a person has paused it. */
  readonly problem: string | null;
  /** When the oldest item was saved that is neither done nor parked. */
  readonly oldestUnfinishedAt: string | null;
  /** Items that nobody has taken yet. See `estimates`. */
  readonly unread: number | null;
  readonly leased: number;
  readonly waiting: number;
  readonly parked: number;
  /** Items whose contents expired or were lost before they were done. */
  readonly missed: number | null;
  readonly done: number;
  readonly lastFailure: { readonly id: string; readonly at: string; readonly error: string } | null;
  /** Items that its filter has left out. */
  readonly filtered: number | null;
  /** Items in which its `orderKey` found nothing. */
  readonly withoutOrderKey: number;
  /** Which of `unread` and `done` can include items that it does not want. */
  readonly estimates: readonly string[];
  /** The limit that holds items back now, such as `concurrency`, `rate`, `delay` or `pause`. */
  readonly limit: string | null;
  /** When its pause ends: that of a person with `pausedAt`, and else that of a worker, as after a 429. */
  readonly pausedUntil: string | null;
  /** Since when a person has paused it. */
  readonly pausedAt: string | null;
  /** The client of that person's API key; null without keys. */
  readonly pausedBy: string | null;
  /** Filters, keys and sources that seem never to match. */
  readonly warnings: readonly string[];
  readonly problems: readonly OpenProblem[];
  /** `push` or `pull`. Null if it is not in the subscriptions file. */
  readonly kind: string | null;
  /** The only sources that it takes; null for all. */
  readonly sources: readonly string[] | null;
  /** Null if it is not in the subscriptions file. */
  readonly setup: SubscriptionSetup | null;
  /** Null unless it has `outdated`. */
  readonly outdated: OutdatedCounts | null;
  /** For how long the oldest unfinished item has been due. A delay does not count. */
  readonly behindSeconds: number | null;
  /** Null if the counts could not be read. */
  readonly lastHour: AttemptFigures | null;
  /** Only `state()` has these two. */
  readonly lastDay?: AttemptFigures | null;
  readonly lastWeek?: AttemptFigures | null;
};

/** Rounded by up to 8 %. A timeout counts with its duration, and a failed connection does not. Null without any. */
export type ResponseTimes = { readonly medianMs: number | null; readonly p95Ms: number | null };

export type AttemptFigures = ResponseTimes & {
  readonly delivered: number;
  readonly failed: number;
  /** From 0 to 1. Null without attempts. */
  readonly failureRate: number | null;
  /** By cause, the most frequent first. */
  readonly failures: readonly FailedAttempts[];
};

/** `lastId` is the item of the last attempt. */
export type FailureSpan = {
  readonly count: number;
  /** Attempts that do not count, because the endpoint was down or asked for a pause. */
  readonly postponed?: number;
  readonly firstAt: string;
  readonly lastAt: string;
  readonly lastId: string;
};

export type FailedAttempts = FailureSpan & {
  /** `status`, `timeout`, `dns`, `tls`, `broken-connection`, `no-connection` or `other`. More may follow. */
  readonly cause: string;
  readonly status: number | null;
  /** The largest part of them that came without a gap. */
  readonly peak: FailureSpan;
  /** The item and the time of the last attempt with the most frequent error. */
  readonly example?: { readonly id: string; readonly at: string };
};

/**
 * The version of an item against the highest one of its object that you have confirmed. `tied`: another item had the same.
 * `unknown`: it has none that can be compared.
 */
export type Freshness = 'newest' | 'tied' | 'outdated' | 'unknown';

export type OutdatedCounts = {
  /** Outdated items that were not delivered. */
  readonly skipped: number;
  /** These three count items that were confirmed as `outdated`, as `tied`, and without a version that could be compared. */
  readonly marked: number;
  readonly tied: number;
  readonly unversioned: number;
  /** Objects whose version is remembered now. */
  readonly objects: number;
  /** Objects that were forgotten within 30 days, because there were too many. */
  readonly forgottenEarly: number;
};

/** The entry of a subscription in its file, with the defaults and without secrets. */
export type SubscriptionSetup = {
  readonly push: {
    /** For people: `…` replaces the query, and the path from where it could be a secret. Null with `urlFile`. */
    readonly address: string | null;
    readonly as: string;
    /** Only if the configuration names one. */
    readonly method?: string;
    /** Only if it sends a body of its own. */
    readonly hasBody?: true;
    readonly timeoutSeconds: number;
    readonly concurrency: number;
    /** Also if the entry has `perMinute`. It can be a fraction. */
    readonly perSecond: number | null;
  } | null;
  /** Only if it takes the items of many spaces. */
  readonly spaces?: 'all' | readonly string[];
  /** For people: a sentence for each condition of `where`. */
  readonly filter: readonly string[];
  readonly orderKey: string | null;
  readonly whenParked: string | null;
  readonly outdated?: {
    readonly version?: readonly string[];
    readonly steps?: Readonly<Record<string, readonly unknown[]>>;
    readonly per?: readonly string[];
    /** `mark` or `skip`. */
    readonly then: string;
  };
  /** Only with `delay`. */
  readonly delaySeconds?: number;
  readonly leaseSeconds: number;
  /** The last one repeats. */
  readonly retryAfterSeconds: readonly number[];
  readonly parkAfter: { readonly seconds: number } | { readonly attempts: number };
};

export type ParkedItem = {
  readonly id: string;
  readonly parkedAt: string;
  readonly attempts: number;
  readonly error: string;
  /** The beginning of what the endpoint answered last, if that is kept and your key has `items:read`. */
  readonly answer?: string;
  /** Null if its content was erased or has expired. */
  readonly item: Item | null;
};
export type ParkedPage = { readonly parked: readonly ParkedItem[]; readonly next: string | null };

/** What became of a request to deliver an item again. */
export type ResendResult = {
  readonly id: string;
  /**
   * - `resent`: it is due now.
   * - `leased`: a worker has it now.
   * - `unread`: nobody has taken it yet, and it comes in its turn.
   * - `queued`: it waits for an earlier item with the same order key.
   * - `not-wanted`: the filter leaves it out.
   * - `not-found`: there is no such item, or its content has expired.
   * - `already-resent`: see `unlessResentSince`.
   */
  readonly outcome: string;
};

/** How often an item was sent again, and what became of it in each subscription. */
export type ItemHistory = {
  readonly id: string;
  readonly createdAt: string;
  /** When it was sent again, oldest first. `differing`: how many of `count` requests had another content. */
  readonly repeats: readonly { readonly at: string; readonly count: number; readonly differing: number }[];
  readonly deliveries: readonly ItemDelivery[];
};

/** What became of an item in a subscription. */
export type ItemDelivery = {
  readonly subscription: string;
  /** `unread`, `leased`, `waiting`, `parked` or `finished`. */
  readonly state: string;
  /**
   * How it finished: `done`, `filtered`, `dropped`, `skipped`, `expired` or `outdated`. Only `done` means that a consumer
   * confirmed it. Null if it is not finished, or if that is no longer known.
   */
  readonly outcome: string | null;
  /** If it was skipped or marked as outdated: the id of the item with the higher version. */
  readonly outdatedBy?: string;
  /** When the lease or the delay ends, or the next attempt begins. */
  readonly dueAt: string | null;
  readonly attempts: readonly {
    readonly attempt: number;
    readonly at: string;
    readonly outcome: string;
    /** As in `ParkedItem`. */
    readonly answer?: string;
  }[];
};

/** Something that needs a person. `kind` and `name` stay the same while it lasts. */
export type OpenProblem = {
  /** Such as `items-parked` or `source-rejected`. Later versions can add kinds. */
  readonly kind: string;
  /** Of the source, subscription, node, instance or setting. */
  readonly name: string | null;
  /** What is wrong. `text` adds the cure. */
  readonly summary: string;
  readonly text: string;
  /** Its page in the console. */
  readonly path: string;
};
