// Whether a subscription delivers items, and what is wrong if not.
import { gathersBursts, longestDelayMs } from './delay.ts';
import type { Blockage, SubscriptionState } from './deliveries.ts';
import { nearExpiryMs } from './expiry.ts';
import type { SubscriptionConfig } from './subscription-file.ts';

type SubscriptionStatus = {
  /** `paused`: by a person, or it was removed. `blocked`: too many items are unfinished. `stopped`: nothing is pushed. */
  readonly state: 'active' | 'paused' | 'blocked' | 'stopped';
  /** One sentence, or null while it is active or a person has paused it. Programs tell the two pauses apart by `pausedAt`. */
  readonly problem: string | null;
};

/** What the push workers report after a 410. */
export const GONE =
  'The endpoint wants no more items (410), so only one is tried every hour. To continue now, resend an item, or pause and resume the subscription.';

export const NO_PUSH_WORKERS = 'No push workers run.';

/** The push workers report much more often. */
const SILENT_AFTER_MS = 60_000;

/** `subscription` is undefined if it is not in the file, `known` null if the store does not know it. */
export function statusOf(
  subscription: Pick<SubscriptionConfig, 'push'> | undefined,
  known: SubscriptionState | null,
): SubscriptionStatus {
  if (subscription === undefined) return { state: 'paused', problem: 'It is not in the subscriptions file.' };
  if (known?.halt) return { state: 'paused', problem: null };
  if (known?.blockedBy) return { state: 'blocked', problem: problemOf(known.blockedBy) };
  if (subscription.push === undefined) return { state: 'active', problem: null };
  const { ageMs = Infinity, problem = '' } = known?.endpoint ?? {};
  if (ageMs > SILENT_AFTER_MS) return { state: 'stopped', problem: NO_PUSH_WORKERS };
  return problem === '' ? { state: 'active', problem: null } : { state: 'stopped', problem };
}

function problemOf(blockage: Blockage): string {
  switch (blockage.limit) {
    case 'waiting-items':
      return 'Too many items wait for a retry, so new ones are held back until fewer do.';
    case 'parked-items':
      return 'Too many items are parked, so new ones are held back. Retry or drop them.';
    case 'order-queue':
      return `Too many items wait for their order key, such as that of item ${blockage.heldBy}, so no new ones are delivered.`;
  }
}

export const LIMITS = [
  'waiting-items',
  'parked-items',
  'order-queue',
  'pause',
  'concurrency',
  'rate',
  'delay',
] as const;

/** The limit that holds items back now, or null. */
export function limitOf(
  subscription: Pick<SubscriptionConfig, 'push' | 'delayMs' | 'outdated'> | undefined,
  known: SubscriptionState,
): (typeof LIMITS)[number] | null {
  if (known.halt) return null;
  if (known.blockedBy !== null) return known.blockedBy.limit;
  if (known.pausedUntilMs !== null) return 'pause';
  if (subscription === undefined || known.unread + known.waiting === 0) return null;
  const { push, delayMs } = subscription;
  if (push !== undefined && known.leased >= push.concurrency) return 'concurrency';
  if (known.isAtRate && push?.perSecond !== undefined) return 'rate';
  const held = known.unread + (gathersBursts(subscription) ? known.waiting : 0);
  return delayMs !== undefined && held > 0 && behindSecondsOf(known, subscription) === 0 ? 'delay' : null;
}

const secondsSince = (ms: number): number => Math.max(0, Math.round((Date.now() - ms) / 1_000));

/** For how long the oldest unfinished item has been due. A delay is no lag. */
export const behindSecondsOf = (
  { oldestUnfinishedMs }: SubscriptionState,
  subscription: Pick<SubscriptionConfig, 'delayMs' | 'outdated'> = {},
): number => (oldestUnfinishedMs === null ? 0 : secondsSince(oldestUnfinishedMs + longestDelayMs(subscription)));

/** Null unless it is a push that delivers as fast as it can. */
export function pushProgressOf(state: SubscriptionState, subscription: SubscriptionConfig | undefined) {
  if (subscription?.push === undefined || statusOf(subscription, state).state !== 'active') return null;
  if ((limitOf(subscription, state) ?? 'concurrency') !== 'concurrency') return null;
  const { name, unread, leased, done } = state;
  const { concurrency } = subscription.push;
  return { name, concurrency, unread, leased, done, behindSeconds: behindSecondsOf(state, subscription) };
}

/** With bursts, some items wait all the time. A failure from before they were due says nothing about them. */
function hasFailed(
  { lastFailure, oldestUnfinishedMs }: SubscriptionState,
  subscription: SubscriptionConfig | undefined,
): boolean {
  if (lastFailure === null) return false;
  if (subscription === undefined || !gathersBursts(subscription)) return true;
  return lastFailure.atMs >= (oldestUnfinishedMs ?? Infinity) + (subscription.delayMs ?? 0);
}

/** Timeouts under a shorter limit say nothing about the present one. */
function timeoutsOf(
  { timeouts: { own, ofProxy }, timedOutSeconds = Infinity }: SubscriptionState,
  limitSeconds: number,
) {
  const wasRaised = timedOutSeconds < limitSeconds;
  const timeouts = { own: wasRaised ? 0 : own, ofProxy };
  return { ...(timeouts.own + ofProxy > 0 && { timeouts }), ...(wasRaised && { raisedTimeoutSeconds: limitSeconds }) };
}

/** The entry that `npm run up` writes. It takes every item, and has no worker. */
const isExample = ({ name, from, space, sources, where, push }: SubscriptionConfig): boolean =>
  name === 'demo' && from === 'beginning' && where.length === 0 && (space ?? sources ?? push) === undefined;

function expiryOf(state: SubscriptionState, subscription: SubscriptionConfig | undefined, retentionMs: number | null) {
  const expiryMs = subscription === undefined ? null : nearExpiryMs(state, subscription, retentionMs);
  // Whole hours, because the oldest unread item can be of another space.
  return expiryMs === null ? {} : { expiresAt: new Date(expiryMs - (expiryMs % 3_600_000)).toISOString() };
}

/** The figures from which the status page and the list of problems are made. */
export const countsOf = (
  state: SubscriptionState,
  subscription: SubscriptionConfig | undefined,
  retentionMs: number | null = null,
) => ({
  name: state.name,
  behindSeconds: state.halt === null ? behindSecondsOf(state, subscription) : 0,
  problem: statusOf(subscription, state).problem,
  ...(state.halt !== null && { isPaused: true as const, pausedSeconds: secondsSince(state.halt.atMs) }),
  ...(state.halt?.untilMs !== undefined && { pausedUntil: new Date(state.halt.untilMs).toISOString() }),
  ...(hasFailed(state, subscription) && { hasFailed: true }),
  ...(subscription?.push !== undefined && timeoutsOf(state, subscription.push.timeoutSeconds)),
  ...(state.behindOrderKey !== undefined && { behindOrderKey: state.behindOrderKey }),
  ...(limitOf(subscription, state) === 'rate' && { isRateLimited: true as const }),
  ...(subscription !== undefined && isExample(subscription) && { isExample: true as const }),
  unread: state.unread,
  leased: state.leased,
  waiting: state.waiting,
  parked: state.parked,
  missed: state.missed,
  ...(state.missed > 0 && { missedDismissed: state.missedDismissed ?? 0, missedWanted: state.missedWanted ?? 0 }),
  ...expiryOf(state, subscription, retentionMs),
});
