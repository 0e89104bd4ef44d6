// One item in a subscription: what became of it, and what operators can do with it.
import type { ItemPosition } from '../../model/log-id.ts';

/** Requests for an existing item within about a second. */
export type ItemRepeat = {
  readonly atMs: number;
  readonly count: number;
  /** How many of them had its deduplication key and another content. */
  readonly differing: number;
};

/**
 * How an item was finished. `done`: a worker confirmed it. `filtered`: the subscription did not want it. `dropped`: an operator
 * dropped it. `skipped`: the subscription began or continued after it. `expired`: its content expired first. `outdated`: no
 * worker got it, because a higher version of its object was confirmed.
 */
export const OUTCOMES = ['done', 'filtered', 'dropped', 'skipped', 'expired', 'outdated'] as const;
export type Outcome = (typeof OUTCOMES)[number];

/**
 * Why an item was not sent again. `leased`: a worker has it. `unread`: it comes anyway. `queued`: it waits for an earlier item
 * of its order key. `not-wanted`: it was never delivered, and the filter leaves it out. `not-found`: it has no content here.
 * `already-resent`: see `unlessResentSinceMs`.
 */
export const RESEND_OUTCOMES = [
  'resent',
  'leased',
  'unread',
  'queued',
  'not-wanted',
  'not-found',
  'already-resent',
] as const;
export type ResendOutcome = (typeof RESEND_OUTCOMES)[number];

export type ResendOptions = {
  /** Names the request for a day. Its repetition gets the same result for each resent item, and changes nothing. */
  readonly token?: string | undefined;
  readonly onRepeated?: (position: ItemPosition) => void;
  /** Leaves an item alone that was finished and resent then or later. The store remembers that for an hour. */
  readonly unlessResentSinceMs?: number | undefined;
  /** Whether a finished item returns to the queue of its order key. */
  readonly keepOrder?: boolean | undefined;
  /** Otherwise it keeps its order only among the items that are resent under this name. */
  readonly batch?: string | undefined;
};

/** One item in one subscription. */
export type ItemDelivery = {
  readonly subscription: string;
  readonly state: 'unread' | 'leased' | 'waiting' | 'parked' | 'finished';
  /** Null unless it is finished, and if that is no longer known. */
  readonly outcome: Outcome | null;
  /** When the lease ends, or the next attempt begins. */
  readonly dueMs: number | null;
  /** Attempts that failed, and the one that succeeded after them, oldest first. Old ones are forgotten. */
  readonly attempts: readonly { readonly atMs: number; readonly attemptNumber: number; readonly outcome: string }[];
  /** The id of the item with a higher version, if it was outdated when its turn came last. Old ones are forgotten. */
  readonly outdatedBy?: string;
};

/** The same without its attempts, which are expensive to find. */
export type ItemState = Omit<ItemDelivery, 'attempts'> & {
  /** An attempt has failed or was put off, and more will follow. */
  readonly isFailing: boolean;
  /** It waits for an earlier item with its order key. */
  readonly isQueued: boolean;
};

/** An item that is failing or parked. `failure` is its last one; null if that is forgotten, or was not counted. */
export type Trouble = {
  readonly position: ItemPosition;
  readonly state: 'failing' | 'parked';
  readonly failure: { readonly atMs: number; readonly reason: string } | null;
};

/** `attempts` have ended and count. They begin again when a parked item is retried. */
export type CountedTrouble = Trouble & { readonly attempts: number };

/** Why an attempt has failed, or an item is parked. A worker can have quoted anything in it. */
export type StoredReason = { readonly subscription: string; readonly position: ItemPosition; readonly reason: string };

/** An item that a subscription wants, with the digest of its order key; see `decide`. */
export type Replayed = { readonly position: ItemPosition; readonly key: string; readonly previous?: string };

/** The reason of an item that `park` has set aside, as in manage.lua. */
export const PARKED_BY_OPERATOR = 'parked by an operator';

/** `parked` and `dropped`: it is so now. The others say why an item was left as it is, see `RESEND_OUTCOMES`. */
export const SET_ASIDE_OUTCOMES = [
  'parked',
  'dropped',
  'leased',
  'unread',
  'queued',
  'finished',
  'too-many-parked',
  'not-found',
] as const;
export type SetAsideOutcome = (typeof SET_ASIDE_OUTCOMES)[number];
