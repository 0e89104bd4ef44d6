// What the consumers of a run saw: each delivery, and each confirmed acknowledgement.
import type { Attempt } from './attempt.ts';
import type { ShownItem } from './shown-items.ts';

/** Times are those of `nowMs`. */
export type Seen = {
  /** Each delivery: when the pull was sent, and when its response came. */
  readonly deliveries: { readonly askedAtMs: number; readonly atMs: number }[];
  /** What the deliveries had, each different form once. */
  readonly shown: ShownItem[];
  /** When `done` was sent first. */
  toldAtMs: number;
  /** When `done` was confirmed first. */
  doneAtMs: number;
};

export type DeliveryJournal = {
  /** For each subscription what it saw of each item, by id. */
  readonly seen: ReadonlyMap<string, Map<string, Seen>>;
  /** What the endpoint got of the events of orders. `doneAtMs`: when the subscription had nothing left to push. */
  readonly pushed: ReadonlyMap<string, Seen>;
  /** The push has no order key, although other subscriptions have. */
  readonly isPushUnordered?: boolean;
  /** The push has no filter, so it must get every item. */
  readonly isAllPushed?: boolean;
  /** For each order the ids of its events, which were saved one after the other. */
  readonly orders: string[][];
};

/** Has all items, and keeps no order. */
export const PLAIN = 'plain';
/** Has an order key. */
export const ORDERED = 'ordered';

/** Is read only at the end of a run, when its items have left Redis. It has the order key, too. */
export const LATE = 'late';

/** Is pushed, and has only the events of orders. */
export const PUSHED = 'pushed';

/** A Redis Cluster cannot keep the order. */
export function subscriptionsOf(shards: number, trims = false): readonly string[] {
  return [PLAIN, ...(shards === 1 ? [ORDERED] : []), ...(trims ? [LATE] : [])];
}

export const newDeliveryJournal = (
  subscriptions: readonly string[],
  pushed: ReadonlyMap<string, Seen> = new Map(),
): DeliveryJournal => ({
  pushed,
  seen: new Map(subscriptions.map((name) => [name, new Map()])),
  orders: [],
});

/** How long after the first response to their save items came to `PLAIN`, in ms: the median and the longest time. */
export function delaysOf({ seen }: DeliveryJournal, attempts: Iterable<Attempt>): { median: number; longest: number } {
  const savedAtMs = new Map<string, number>();
  for (const { outcome, answeredAtMs } of attempts) {
    if (outcome.kind !== 'saved' || answeredAtMs === null) continue;
    savedAtMs.set(outcome.id, Math.min(answeredAtMs, savedAtMs.get(outcome.id) ?? Infinity));
  }
  const delays = [...savedAtMs].flatMap(([id, atMs]) => {
    const first = seen.get(PLAIN)?.get(id)?.deliveries[0];
    return first === undefined ? [] : [Math.max(0, first.atMs - atMs)];
  });
  delays.sort((a, b) => a - b);
  return { median: delays[Math.floor(delays.length / 2)] ?? 0, longest: delays.at(-1) ?? 0 };
}

/** What a subscription saw of an item; nothing yet if it is new. */
export function seenOf(items: Map<string, Seen>, id: string): Seen {
  const seen = items.get(id) ?? { deliveries: [], shown: [], toldAtMs: Infinity, doneAtMs: Infinity };
  items.set(id, seen);
  return seen;
}
