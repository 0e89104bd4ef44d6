// The calls of the delivery script, and their replies. The script has a function of the same name for each.
import type { Freshness } from '../deliveries.ts';
import type { SetAsideOutcome } from '../item-delivery.ts';
import type { Wanted } from '../selection.ts';
import type { Attempt } from './attempt.ts';

/** `gone` is for items that no worker gets, see settle.lua. */
export type ScriptSettlement = Attempt & {
  readonly disposition: 'done' | 'retry' | 'park' | 'extend' | 'release' | 'gone';
  readonly ms?: number | undefined;
  readonly reason?: string | undefined;
  readonly isUntried?: boolean | undefined;
};

/** Moves the position of a partition from one id to another: over unwanted items, or to one wanted item with its order key. */
export type OfferStep = { readonly partition: number; readonly from: string; readonly id: string } & (
  | { readonly unwanted: number }
  | Wanted
);

/** What an offer covers of one log. */
export type OfferedLog = {
  readonly partition: number;
  readonly from: string;
  readonly last: string;
  /** The count of erased items before its entries were read. Absent without entries. */
  readonly deleted?: number | undefined;
  /** If `last` was the end of the log: so many items were saved before it was read. */
  readonly saved?: number | undefined;
};

export type TakeArgs = {
  readonly name: string;
  readonly space: string;
  readonly isOrdered: boolean;
  /** A digest of `filterText`, which is sent only until all partitions have it. */
  readonly filter: string;
  readonly filterText?: string | undefined;
  readonly pulls: readonly { readonly max: number; readonly maxRetries: number; readonly leaseMs: number }[];
  readonly leased?: number | undefined;
  readonly leasedRetries?: number | undefined;
  readonly perSecond?: number | undefined;
  /** In place of `perSecond`: the instance has a turn for one item, see `turn`. */
  readonly hasTurn?: true | undefined;
  readonly delayMs?: number | undefined;
  /** It delivers only the last of a burst. */
  readonly gathers?: true | undefined;
  /** The last item was fresh. */
  readonly isRetryTurn: boolean;
  /** Partitions that were blocked, to look at them again. */
  readonly blocked: readonly number[];
  readonly offer?: Offer | undefined;
};

type Offer = {
  readonly logs: readonly OfferedLog[];
  readonly steps: readonly OfferStep[];
  /** It reaches the end of its logs. */
  readonly isComplete: boolean;
  /** It has only the log of a new entry, and the reply may leave out others. */
  readonly isNarrow?: true | undefined;
};

/** A queued item with its version. */
export type Follower = { readonly partition: number; readonly id: string; readonly version: string };

/** What ended a take although items may be left; empty for nothing. `burst`: ready items wait for a delayed one. */
export type TakeLimit = '' | 'pause' | 'rate' | 'concurrency' | 'order-queue' | 'delay' | 'burst';

/**
 * `flags` has f if the script needs `filterText`, r if the next turn is that of a retry, n if `logs` leaves some out, and h if
 * `leasedRetries` holds back a due retry. See take.lua for the others.
 */
export type TakeReply =
  | readonly [status: 'taken', pulls: string[], logs: string, limit: TakeLimit, waitMs: number, flags: string]
  | readonly [status: 'missing' | 'elsewhere' | 'busy'];

/** `from` is `now`, or the stream id after which to continue. For an id, `passed` has the items up to it in each partition. */
type Start = { name: string; from: string; passed: readonly number[] };
type OfPart = { name: string; partition: number };
type OfItem = OfPart & { id: string };
/** `wasErased` is false if the item was gone before. */
export type Forgotten = { readonly id: string; readonly wasErased: boolean };
export type ItemState = 'unread' | 'queued' | 'leased' | 'waiting' | 'parked' | 'finished';
export type ScriptState = [
  state: ItemState,
  dueMs: number,
  outcomeOrFilter: string,
  isFailing: 0 | 1,
  outdatedBy?: string,
];
export type History = [
  state: ItemState,
  dueMs: number,
  outcomeOrFilter: string,
  attempts: [atMs: number, attempt: number, outcome: string][],
  outdatedBy?: string,
];

export type DeliveryCalls = {
  /** These five return the partitions where it is done. */
  create: { args: Start & { space: string }; reply: number[] };
  seek: { args: Start & { token: string }; reply: number[] };
  remove: { args: { name: string }; reply: number[] };
  halt: { args: { name: string; by: string; token: string; forMs?: number; untilMs?: number }; reply: number[] };
  resume: { args: { name: string }; reply: number[] };
  take: { args: TakeArgs; reply: TakeReply };
  /** 0 for a turn, or the ms until the next one. With `isUnused`, it gives one back. */
  turn: { args: { name: string; perSecond: number; isUnused?: true }; reply: number };
  /** For each one 1: settled, 0: taken over, 2: too many are parked, 3: settled before, -1: its partition is on another master. */
  settle: { args: { name: string; holdsKey: boolean; settlements: readonly ScriptSettlement[] }; reply: number[] };
  /** `orderKey` is the digest that the item has by now. The reply is empty for an item that no worker gets. */
  compare: {
    args: {
      name: string;
      meta: string;
      skips: boolean;
      perSecond: number | undefined;
      attempts: readonly (Attempt & { orderKey: string })[];
    };
    reply: [freshness?: Freshness, outdatedBy?: string][];
  };
  /** See overtake.lua. */
  overtake: {
    args: { name: string; attempt: Attempt; followers: readonly Follower[] };
    reply: [result: 'kept' | 'ended' | 'overtaken', line?: string];
  };
  forgetVersions: { args: { name: string }; reply: 1 };
  sweep: { args: { name: string }; reply: 0 | 1 };
  pause: { args: { name: string; ms: number }; reply: 1 };
  endpoint: { args: { name: string; problem: string; isNews: boolean | undefined }; reply: 1 };
  unpark: {
    args: OfPart & { isRetry: boolean } & ({ ids: readonly string[] } | { after: string });
    reply: [ids: string[], last?: string];
  };
  resend: {
    args: OfItem & { mayReopen: boolean; key?: string; token: string | undefined; unlessSinceMs?: number | undefined };
    reply: 'resent' | 'repeated' | 'already-resent' | Exclude<ItemState, 'waiting' | 'parked'>;
  };
  /** `key` is the digest of the order key, or empty. */
  replay: {
    args: { name: string; filterText: string; items: readonly ({ partition: number; id: string } & Wanted)[] };
    reply: 1;
  };
  park: { args: OfItem & { holdsKey: boolean }; reply: SetAsideOutcome };
  drop: { args: OfItem & { isWanted: boolean }; reply: SetAsideOutcome };
  resendWaiting: { args: OfPart & { most: number }; reply: [count: number, left: number] };
  forget: { args: OfPart & { items: readonly Forgotten[] }; reply: 1 };
  redact: { args: OfItem & { text: string }; reply: 1 };
  expire: { args: OfPart & { cursor: string }; reply: [finished: number, cursor?: string] };
  dismissMissed: { args: OfPart; reply: 1 };
  secret: { args: { meta: string; secret: string }; reply: string };
  /** Gives back what batches handed out, from this one on. */
  undo: { args: { since: number }; reply: 1 };

  names: { args: { partition: number }; reply: string[] };
  space: { args: OfPart; reply: [space?: string] };
  /** The JSON of a `PartState`, or of null, for those that are here and within the budget. */
  state: { args: { name: string; partitions: readonly number[] }; reply: [partition: number, json: string][] };
  parked: {
    args: OfPart & { after: string; limit: number };
    reply: [id: string, atMs: number, attempts: number, reason: string][];
  };
  /** "PARTITION ID" of the items that may overtake this one, in the order of their queue. */
  followers: { args: { name: string; attempt: Attempt }; reply: string[] };
  history: { args: OfItem; reply: History | [] };
  states: { args: OfPart & { ids: readonly string[] }; reply: ScriptState[] };
  /** Empty for an item that is neither failing nor parked. */
  troubles: {
    args: OfPart & { ids: readonly string[] };
    reply: ([state: 'failing' | 'parked', attempts: number, atMs?: number, reason?: string] | [])[];
  };
  newestParked: {
    args: OfPart & { before: string | undefined; limit: number };
    reply: [id: string, atMs: number, reason: string][];
  };
  /** Some of the open items, as with ZSCAN. */
  open: { args: OfPart & { cursor: string }; reply: [cursor: string, ids: string[]] };
  /** The noted attempts that failed, oldest first, and then the leases that have ended. */
  failures: { args: OfPart; reply: [id: string, atMs: number, reason: string][] };
  repeats: {
    args: { partition: number; id: string; after: string };
    reply: [found: [atMs: number, count: number, differing: number][], last?: string];
  };
};

export type CallKind = keyof DeliveryCalls;

/** What a script tells the pulls of a subscription: a lease has ended, or an item has become due. */
export const NEWS = { none: 0, freed: 1, due: 2 } as const;
export type News = (typeof NEWS)[keyof typeof NEWS];

export type Taken = Attempt & {
  readonly attemptNumber: number;
  readonly failingSinceMs: number | null;
  readonly isRetry: boolean;
  readonly mayBeParked: boolean;
};

const wordsIn = (text: string): string[][] => (text === '' ? [] : text.split('\n').map((line) => line.split(' ')));

/** The items of one pull. */
export const takenIn = (text: string): Taken[] =>
  wordsIn(text).map(([partition, id = '', serial, replay, key = '', attemptNumber, since, flags = '']) => ({
    partition: Number(partition),
    id,
    key,
    serial: Number(serial),
    replay: Number(replay),
    attemptNumber: Number(attemptNumber),
    failingSinceMs: Number(since) || null,
    isRetry: flags.includes('r'),
    mayBeParked: flags.includes('p'),
  }));

/** A partition after a take. `id` is the position of the subscription. */
export type LogState = {
  readonly partition: number;
  readonly id: string;
  readonly saved: number;
  readonly deleted: number;
  /** The id of the newest item whose content has expired. */
  readonly expired: string;
  readonly replay: number;
  readonly isBlocked: boolean;
};

export const logsIn = (text: string): LogState[] =>
  wordsIn(text).map(([partition, saved, deleted, expired = '', id = '', replay, blocked]) => ({
    partition: Number(partition),
    id,
    saved: Number(saved),
    deleted: Number(deleted),
    expired,
    replay: Number(replay),
    isBlocked: blocked === '1',
  }));
