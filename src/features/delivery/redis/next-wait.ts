// Decides from the reply of a round what its pulls wait for, and for how long. No I/O.
import { isBefore, positionOf } from '../../../model/log-id.ts';
import { isLongPoll, needsOrder, type Subscription, type TakeOptions } from '../deliveries.ts';
import type { Decision } from '../selection.ts';
import type { CandidateBatch } from './candidates.ts';
import type { LogState, TakeLimit } from './delivery-calls.ts';
import type { Entry } from './log-cache.ts';
import type { Awaited, Passed } from './work-watch.ts';

/** Nothing announces the end of a blockage, a pause or a retry at another instance, a changed delay, or a new partition. */
export const RECHECK_MS = 3_000;

/** Without `awaited`, only time helps. */
export type Wait = { readonly awaited: Awaited | null; readonly forMs: number };

export type Reply = {
  readonly pulls: readonly string[];
  readonly logs: readonly LogState[];
  readonly limit: TakeLimit;
  readonly waitMs: number;
  readonly holdsRetries: boolean;
  readonly nowMs: number;
};

/** One call of the script, with the positions before it. */
type Take = {
  readonly before: readonly LogState[];
  readonly offer: CandidateBatch | null;
  readonly reply: Reply;
  readonly hasEntry: boolean;
  /** Set if only this partition was offered. */
  readonly only: number | undefined;
};

type Selection = { readonly subscription: Subscription; readonly decideOnce: (entry: Entry) => Decision };

type Watching = {
  /** The limit of leased items at this master. */
  readonly leased: number | undefined;
  /** How many partitions the master has. */
  readonly countPartitions: () => number;
  readonly passed: Passed;
};

/** Whether the watch has brought an entry and goes on reading, so that no round must look for more. */
export const isWatched = (subscription: Subscription, pulls: readonly TakeOptions[], hasEntry: boolean): boolean =>
  hasEntry && pulls.every(isLongPoll) && !needsOrder(subscription);

const isEarlier = (id: string, other: string): boolean => isBefore(positionOf(id, 0), positionOf(other, 0));

/** Null if another round can find more at once. */
export function waitAfter(
  selection: Selection,
  pulls: readonly TakeOptions[],
  { leased = 0, countPartitions, passed }: Watching,
  { before, offer, reply, hasEntry, only }: Take,
): Wait | null {
  const { name, orderKey } = selection.subscription;
  const { logs, limit, waitMs, holdsRetries } = reply;
  if (only !== undefined && logs.some((log, i) => log.isBlocked || hasBegunAgain(log, before[i]))) return null;
  const forMs = Math.min(waitMs, RECHECK_MS);
  // The ready items of a burst would end a wait for open ones at once.
  if (limit === 'pause' || limit === 'rate' || limit === 'burst') return { awaited: null, forMs };
  if (limit === 'concurrency') {
    return { awaited: { name, logs, newAfter: [], open: { leasedBelow: leased } }, forMs: Infinity };
  }
  const open = holdsRetries || pulls.every(({ maxRetries }) => maxRetries === 0) ? 'ready' : 'due';
  if (limit === 'delay') return { awaited: { name, logs, newAfter: [], open }, forMs };
  const free = logs.filter(({ isBlocked }) => !isBlocked);
  const hasAll =
    offer !== null && (offer.isComplete || (isWatched(selection.subscription, pulls, hasEntry) && offer.hasAllKnown));
  if (hasAll && free.every((log) => (only !== undefined && log.partition !== only) || isAtEndOf(offer, log))) {
    const wants = wakingEntries(selection, pulls.at(-1)?.current);
    const isWhole = free.length === countPartitions();
    const awaited: Awaited = { name, logs, newAfter: free, wants, passed, open };
    return { awaited, forMs: isWhole && !holdsRetries ? Infinity : RECHECK_MS };
  }
  // With an order key, no item may overtake one that a limit holds back.
  const hasMoved = logs.some(({ id }, i) => id !== before[i]?.id);
  const isHeldUp = limit === 'order-queue' || (orderKey !== undefined && free.length < logs.length && !hasMoved);
  return isHeldUp ? { awaited: { name, logs, newAfter: [], open }, forMs: RECHECK_MS } : null;
}

/** After a change of the subscription, any entry ends the wait, so that the new filter decides. So does a slow decision. */
const wakingEntries =
  ({ subscription, decideOnce }: Selection, current: TakeOptions['current']) =>
  (entry: Entry): boolean => {
    try {
      return (current !== undefined && current() !== subscription) || decideOnce(entry) !== null;
    } catch {
      // The round reports the error to the pulls of this subscription. The watch serves all.
      return true;
    }
  };

/** After a `seek`, or if the subscription was created anew, its positions in the other logs are no longer known. */
const hasBegunAgain = ({ replay, id }: LogState, before: LogState | undefined): boolean =>
  replay !== before?.replay || isEarlier(id, before.id);

function isAtEndOf({ logs }: CandidateBatch, { partition, id }: LogState): boolean {
  const offered = logs.find((log) => log.partition === partition);
  return offered !== undefined && !isEarlier(id, offered.last);
}
