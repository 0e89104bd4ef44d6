// The interfaces that the domain needs. `src/redis` implements them.
import { setTimeout } from 'node:timers/promises';
import type { Identity, NewItem } from './content.ts';
import type { FailureCode } from './errors.ts';
import type { ExpiredItem, Item } from './item.ts';
import type { ItemPosition, LogId, StreamPosition } from './log-id.ts';
import type { TokenKind } from './request-token.ts';
import type { SaveRequest, Upload } from './save.ts';

/**
 * A request that a command saves an item for. It is rejected if its idempotency key was used for another item. A new item
 * gets the source and token of the first requester that is not rejected.
 */
export type Requester = {
  /** See `requestToken`. */
  readonly token: string;
  /** Whether the token comes from an idempotency key. The store rejects its reuse for another item. */
  readonly isIdempotencyKey: boolean;
  readonly source: string;
};

/** A request to the store to save one item, with at least one requester. */
export type SaveCommand = {
  readonly identity: Identity;
  readonly item: NewItem;
  readonly requesters: readonly Requester[];
  readonly other?: OtherDigest;
  /** For an item with `versionOf`, which has one requester. */
  readonly version?: VersionRequest;
};

/** What the store needs so that a retry undoes no newer version, see features/items/README.md. */
export type VersionRequest = {
  /** A single post counts as one of its own. */
  readonly upload: Upload;
  readonly tokenKind: TokenKind;
  /** An earlier commit of this request was not confirmed. */
  readonly mayBeSaved: boolean;
  /** If it is saved late: when it arrived, since 1970. */
  readonly arrivedMs: number | undefined;
  /** The versions up to this one are known to be no reason against the save. */
  readonly examined: LogId | undefined;
};

/** A repeated or late version whose object has got a new one after `since`. Nothing was saved. */
export type Contested = {
  readonly kind: 'contested';
  readonly position: ItemPosition;
  readonly since: LogId;
  /** An earlier request had the same token. */
  readonly isRetry: boolean;
  /** Compared with the newest version. `lower`: another one, which is known to be older. */
  readonly content: 'same' | 'other' | 'lower';
  /** The result that counts, once the newer versions are read. Never rejects. */
  readonly later?: Promise<SaveResult | Error>;
};

/** Only in data with old digests: the other one that the content can have, see features/old-digests/README.md. */
type OtherDigest = {
  readonly kind: 'shared' | 'spare';
  readonly hex: string;
  /** The log id of an event that has the digest of this posted item, and does not make it a duplicate. */
  readonly besideEvent?: string;
};

/** The store's decision about one item. All but `unknown` are on all required replicas. */
export type SaveResult =
  | {
      /** `duplicate`: the item exists. Requesters with its `token` get `replayed`. */
      readonly kind: 'saved' | 'duplicate';
      readonly position: ItemPosition;
      /** The stored item. It can differ from the request, which has the same identity only. Null if its content has expired. */
      readonly item: NewItem | null;
      /** Of the request that saved it. */
      readonly source: string;
      readonly token: string;
      /** Requesters whose idempotency key was used for another item. */
      readonly reused: readonly string[];
      /** Requesters with a new idempotency key that a full store cannot remember. They get an error. */
      readonly unrecorded: readonly string[];
      /** A version that differs from `item`, but is older. */
      readonly isOutdated?: true;
      /** The result that counts, if the store needs more time for this item. The others of its commit do not wait. Never rejects. */
      readonly later?: Promise<SaveResult | Error>;
    }
  /** All requesters used their idempotency key for another item. Nothing was saved. */
  | { readonly kind: 'key_reused' }
  /** The item has a `receivedMs`, and was erased at this position after that time. Nothing was saved. */
  | { readonly kind: 'erased'; readonly position: ItemPosition }
  /** Another instance is saving the item. Nothing was saved. */
  | { readonly kind: 'busy' }
  /** The next commit can decide it: the reply had no room for its original, or it was contested until now. */
  | { readonly kind: 'postponed'; readonly examined?: LogId }
  | Contested
  /** The index refers to a missing log entry, because the data was changed by hand. */
  | { readonly kind: 'damaged'; readonly position: ItemPosition }
  /** A new item, and the store is full. Nothing was saved. */
  | { readonly kind: 'full' }
  /** The same, but the store is freeing memory. Retry it when there is some. */
  | { readonly kind: 'freeing_memory'; readonly nextFreeMemory: NextFreeMemory }
  /** Not confirmed: the item may or may not be saved. Retry it with the same tokens. */
  | { readonly kind: 'unknown'; readonly failure: FailureCode; readonly detail: string };

/** The free memory of a shard. Null if nobody frees memory there. */
export type FreeMemory = { readonly freeBytes: number } | null;

/** Resolves after a short pause. Never rejects. */
export type NextFreeMemory = () => Promise<FreeMemory>;

/**
 * Resolves when the commit before has ended, with the results of the commands that would overtake a save that it has left
 * waiting for memory, by `identity.hex`. Never rejects.
 */
export type Overtaking = Promise<ReadonlyMap<string, SaveResult>>;

export type ItemPage = {
  readonly items: readonly Item[];
  /** The cursor of the next page; null on the last one. */
  readonly next: ListCursor | null;
  /** Set where items are missing because their contents have expired: when the newest of them was saved, since 1970. */
  readonly expiredUntilMs?: number | undefined;
};
export type ListOrder = 'asc' | 'desc';

export type ListOptions = {
  /** Only items in this space; by default those without one. */
  readonly space?: string;
  /** Also the items of all other spaces, except the service's own. */
  readonly withOtherSpaces?: boolean;
  /** Only the items of this source. A page may then have fewer than `limit`, or none, and still a next one. */
  readonly source?: string | undefined;
  /** Only the items that this client has saved. Pages may be short, as with `source`. */
  readonly client?: string | undefined;
  /** The caller ends an ascending list at the first item of this time (since 1970), so that end is confirmed, too. */
  readonly untilMs?: number;
  /** Called before reading. If it returns false, the page is empty. */
  readonly isWanted?: () => boolean;
};

/** The position of a listing: the last stream id read from each partition, or null. */
export type ListCursor = { readonly order: ListOrder; readonly positions: readonly (StreamPosition | null)[] };

export interface SaveStore {
  /**
   * The name of the shard that has this item. Items of one shard are committed together, and no shard waits for another.
   * An item can move to another shard. The result of a save that was sent to the former one is `unknown`.
   */
  shardOf(identity: Identity): string;
  /**
   * Decides the commands and returns their results in the same order. Identities must be unique. Faults of the store are
   * results, not errors. With `overtaking`, it prepares the commit, but saves nothing before that has resolved.
   */
  commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly SaveResult[]>;
}

/** A null and the end of a list are confirmed like a save. Without that, the methods throw `ServiceFailure`. */
export interface ItemStore {
  /** The same reads without that confirmation, for a caller whose save follows. */
  readonly unconfirmed?: ItemStore;
  /** Whether items can have digests that they would not get today. True until the store knows its data. */
  hasOldDigests(): boolean;
  /** The item with this id, or null. With `space`, also null for those of others. Throws `ServiceFailure` if the store does not respond. */
  find(position: ItemPosition, space?: string): Promise<Item | ExpiredItem | null>;
  /** The item with this identity, or null. Throws `ServiceFailure` if the store does not respond. */
  lookup(identity: Identity): Promise<Item | ExpiredItem | null>;
  /** Up to `limit` items after the cursor, ordered by id. Throws `ServiceFailure` if the store does not respond. */
  list(cursor: ListCursor | ListOrder, limit: number, options?: ListOptions): Promise<ItemPage>;
  /** Not atomic over partitions. Throws `ServiceFailure` if the store does not respond. */
  counts(): Promise<ItemCounts>;
}

export type Version = { readonly item: Item | ExpiredItem; readonly versionNumber: number };
export type VersionPage<Cursor> = { readonly versions: readonly Version[]; readonly next: Cursor | null };

/**
 * Reads the versions of the objects of a source. Each read is confirmed like a save, and throws `ServiceFailure` without that. A
 * page can be short or empty, and still have a next one.
 */
export interface ObjectStore {
  /**
   * Null if the object has no version, or its newest was erased. `mark` stands for its content, and for the highest version that
   * its sender has named, see object-digest.ts.
   */
  newest(source: string, versionOf: string): Promise<(Version & { readonly mark: string }) | null>;
  /** Newest first, from the number `from` on. It ends with the first version whose content has expired. */
  history(source: string, versionOf: string, from: number | null, limit: number): Promise<VersionPage<number>>;
  /** The newest version of each object, in no useful order. */
  list(source: string, after: ObjectCursor | null, limit: number): Promise<VersionPage<ObjectCursor>>;
}

/** `object` is the beginning of the digest of the last object that was read in this partition; empty before the first. */
export type ObjectCursor = { readonly partition: number; readonly object: string };

/** `latest` starts with the next saved item. */
export type FeedStart = ListCursor | 'beginning' | 'latest';

/** An item, and the cursor to resume after it. */
export type FeedEvent = { readonly item: Item; readonly cursor: ListCursor };

/** Delivers every acknowledged item after the start once, in order within a partition. Skips erased items. */
export interface FeedReader {
  /** The start position, to resume before the first item. */
  readonly start: ListCursor;
  /** Whether all items that were acknowledged before `sinceMs` (monotonic) are delivered. */
  isAtEnd(sinceMs: number): boolean;
  /**
   * The next items; empty if there are none within `waitMs`; null if the feed has ended. Allows one call at a time. If
   * the store fails, waits instead of throwing.
   */
  next(waitMs: number): Promise<readonly FeedEvent[] | null>;
  /** Ends the reader. A waiting call returns null. Ends by itself if items expire before it reads them. */
  close(): void;
}

export interface ItemFeed {
  /** Starts a reader. Throws `ServiceFailure` if the feed is closed, or if `latest` cannot be determined. */
  open(from: FeedStart): Promise<FeedReader>;
  /** If items after the cursor have expired, the cursor that skips them; else null. */
  skipExpired(cursor: ListCursor): Promise<ListCursor | null>;
  /** Ends all readers and accepts no new ones. */
  close(): void;
}

/** `absent`: the item does not exist, or another request erased it. */
export type EraseOutcome = 'erased' | 'absent';

export interface ItemErasure {
  /**
   * Erases the item and confirms it like a save. Throws `ServiceFailure` if that is not confirmed by the deadline: then
   * the item may or may not be erased, and the call can be repeated. Items of other spaces are absent, as without `space` those of all spaces.
   * With null, the space does not matter.
   */
  erase(position: ItemPosition, space?: string | null): Promise<EraseOutcome>;
  /** The same for different items, with one deadline. Returns for each its outcome, or the error that `erase` would throw. */
  eraseAll(positions: readonly ItemPosition[], space: string | null): Promise<(EraseOutcome | Error)[]>;
}

/** Totals since the beginning; `stored` is the current number. */
export type ItemCounts = {
  readonly saved: number;
  /** Requests for existing items. */
  readonly duplicates: number;
  /** Retries that got their own item again. */
  readonly replayed: number;
  readonly deleted: number;
  readonly stored: number;
  /** Items whose content has expired. Their duplicates are still recognised. */
  readonly expired: number;
};

export type CountedAnswer = keyof Pick<ItemCounts, 'duplicates' | 'replayed'>;

/** An existing item that was sent again. */
export type Repeat = { readonly id: string; readonly contentDiffers: boolean };

export interface AnswerCounter {
  /** Counts a response for an existing item. It is written later, in the background. */
  add(identity: Identity, answer: CountedAnswer, repeat?: Repeat): void;
}

/** Why a store loses items or cannot save any, until an operator corrects its setup. */
export type StoreProblem = {
  /** Used as a metrics label. */
  readonly kind: string;
  /**
   * `forbids`: acknowledged items could be lost, so nothing is saved. `prevents`: no save can be confirmed. An instance
   * that starts saves nothing and does not become ready; one that was ready treats this as a temporary fault. `warns`:
   * saves are safe for now.
   */
  readonly effect: 'forbids' | 'prevents' | 'warns';
  /** The problem, the setting and the fix. */
  readonly text: string;
};

/** What an instance needs of its store. */
export interface OpenStore {
  readonly saves: SaveStore;
  /**
   * Returns whether this idempotency key can be used for this item, and then reserves it. Throws `ServiceFailure` if the
   * deadline passes first. Null if commits check the keys.
   */
  readonly reserveKey: ((request: Pick<SaveRequest, 'token' | 'identity' | 'deadlineMs'>) => Promise<boolean>) | null;
  readonly items: ItemStore;
  readonly objects: ObjectStore;
  readonly erasure: ItemErasure;
  readonly feed: ItemFeed;
  readonly answerCounter: AnswerCounter;
  /** The number of logs, which is that of positions in a cursor. Throws `ServiceFailure` until it is known. */
  partitions(): number;
  readonly checks: {
    /** To log and show. Possibly temporary ones are included only if they last. */
    readonly problems: readonly StoreProblem[];
    /** Those that prevent readiness; null before the first check. */
    readonly obstacles: readonly StoreProblem[] | null;
    /** The one that makes the instance reject saves at once. */
    readonly savesForbiddenBy: StoreProblem | null;
  };
  /** Which optional files the service has used, by their setting. Both throw if the store does not respond. */
  readonly usedFiles: { wasUsed(file: string): Promise<boolean>; remember(file: string): Promise<void> };
  /** Whether the store responds in time. */
  ping(): Promise<boolean>;
  /**
   * Finds out how to use the stored data. Returns null, or a sentence that says why this instance cannot use it. Later calls
   * notice if the data was replaced. Throws while the setup has obstacles, or if the store does not respond.
   */
  checkDataVersion(): Promise<string | null>;
  /** Closes all connections after their replies, but after `graceMs` at the latest. */
  close(graceMs: number): Promise<void>;
}

/** A monotonic clock in milliseconds. Tests replace it. */
export type Clock = {
  nowMs(): number;
  delay(ms: number): Promise<void>;
  /** Calls back after all input that has already arrived. */
  afterArrivals(work: () => void): void;
};

export const systemClock: Clock = {
  nowMs: () => performance.now(),
  delay: (ms) => setTimeout(ms),
  afterArrivals: (work) => void setImmediate(work),
};

/** The takeovers that have led to the items of this site. */
export type TakeoverHistory = {
  /** Stands for the last one: 8 hexadecimal digits, or empty before the first. */
  readonly mark: string;
  /** For each partition, the last id that both histories have. Throws `ServiceFailure` while that is unknown. */
  sharedWith(mark: string): (partition: number) => LogId;
};
