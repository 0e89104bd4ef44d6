// What became of events in subscriptions, and the events that are in a state.
import type { Item } from '../../model/item.ts';
import { idOf, type ItemPosition, type StreamPosition } from '../../model/log-id.ts';
import type { ItemStore } from '../../model/ports.ts';
import type { Deliveries, Subscription } from '../delivery/deliveries.ts';
import type { ItemState, Trouble } from '../delivery/item-delivery.ts';
import { decideSoon } from '../delivery/selection.ts';
import { compareInPartition, type Scan, type ScanOptions, type Slice } from './event-log.ts';
import { hasStatus, type LastAttempts, lastAttemptsOf } from './last-attempts.ts';
import { paced } from './work.ts';

export const EVENT_STATES = [
  'failing',
  'parked',
  'unread',
  'leased',
  'waiting',
  'done',
  'filtered',
  'dropped',
  'skipped',
  'outdated',
] as const;
export type EventState = (typeof EVENT_STATES)[number];

/** The subscriptions that a client may see. Those that are no longer in the file have only a name. */
export type VisibleSubscriptions = {
  readonly names: readonly string[];
  readonly inFile: ReadonlyMap<string, Subscription>;
  readonly deliveries: Pick<Deliveries, 'statesOf' | 'newestIn' | 'troublesOf'>;
  readonly lastAttempts: LastAttempts;
};

export const IDS_PER_READ = 8;
/** A status is known without the content, and few items may have it. */
const STATUSES_PER_READ = 100;

/** Whether the subscription has never applied its filter to the item: it has not reached it, or began after it. */
export const isUndecided = ({ state, outcome }: ItemState): boolean => state === 'unread' || outcome === 'skipped';

/** For each item. An undecided one has the outcome `filtered` if the subscription does not want it. */
export async function statesOf(visible: VisibleSubscriptions | null, items: readonly Item[]): Promise<ItemState[][]> {
  if (visible === null || visible.names.length === 0 || items.length === 0) return items.map(() => []);
  const states = await visible.deliveries.statesOf(visible.names, items);
  const all: ItemState[][] = [];
  for (const [i, item] of items.entries()) {
    const own: ItemState[] = [];
    for (const one of states[i] ?? []) {
      const subscription = isUndecided(one) ? visible.inFile.get(one.subscription) : undefined;
      const isUnwanted = subscription !== undefined && (await decideSoon(subscription, item)) === null;
      own.push(isUnwanted ? { ...one, outcome: 'filtered' } : one);
    }
    all.push(own);
  }
  return all;
}

/** Without a state: whether the subscription wants the event. `troubled` is failing or parked. */
export function isInState(
  { state, outcome, isFailing, outdatedBy }: ItemState,
  wanted: EventState | 'troubled' | undefined,
): boolean {
  if (wanted === 'troubled') return isFailing || state === 'parked';
  if (wanted === undefined) return outcome !== 'filtered';
  // Also one that was delivered with a mark.
  if (wanted === 'outdated' && outdatedBy !== undefined) return true;
  return wanted === 'failing' ? isFailing : wanted === (outcome ?? state);
}

/** Leaves out the items that have this state and this status in none of the subscriptions. */
export const scanInState = (
  scan: Scan,
  visible: VisibleSubscriptions,
  wanted?: EventState | 'troubled',
  status?: string,
): Scan =>
  async function* (range, options) {
    for await (const slice of scan(range, options)) {
      const all = await statesOf(visible, slice.items);
      const states = all.map((some) => some.filter((one) => isInState(one, wanted)));
      const last = status === undefined ? null : await lastAttemptsOf(visible, slice.items, states);
      const meets = (one: ItemState): boolean => status === undefined || hasStatus(last?.get(one), status);
      yield { ...slice, items: slice.items.filter((_, i) => states[i]?.some(meets)) };
    }
  };

/** Reads only the items that the subscriptions have noted as failing or parked, however many others there are. */
export const scanTroubled = (
  store: Pick<ItemStore, 'find'>,
  { names, deliveries, lastAttempts }: VisibleSubscriptions,
  states: readonly Trouble['state'][],
  status?: string,
): Scan =>
  async function* ({ partition, after, before: start }, options) {
    const most = status === undefined ? IDS_PER_READ : STATUSES_PER_READ;
    const read = async (name: string, state: Trouble['state'], before: StreamPosition) => {
      const troubles = await deliveries.newestIn(name, state, partition, before, most);
      const last = status === undefined ? [] : await lastAttempts.ofTroubled(name, troubles);
      return troubles.map(({ position }, i) => ({ position, meets: !status || hasStatus(last[i], status) }));
    };
    for (let before: StreamPosition | undefined = start; before !== undefined;) {
      const from: StreamPosition = before;
      const found = (await Promise.all(names.flatMap((name) => states.map((one) => read(name, one, from))))).flat();
      const meeting = new Set(found.filter(({ meets }) => meets).map(({ position }) => idOf(position)));
      const positions = [...new Map(found.map(({ position }) => [idOf(position), position])).values()]
        .filter((position) => compareInPartition(position, after) > 0)
        .toSorted((a, b) => compareInPartition(b, a))
        .slice(0, most);
      const wanted = positions.filter((position) => meeting.has(idOf(position)));
      for (let at = 0; at < wanted.length; at += IDS_PER_READ)
        yield await sliceAt(store, wanted.slice(at, at + IDS_PER_READ), options);
      before = positions.at(most - 1);
      // So that the page can end in time although no item has the status.
      if (before !== undefined && before !== wanted.at(-1)) yield { items: [], before, covered: 0, archiveBytes: 0 };
    }
  };

/** `positions` has at least one, the newest first. */
export async function sliceAt(
  store: Pick<ItemStore, 'find'>,
  positions: readonly ItemPosition[],
  { keeps, pace }: ScanOptions,
): Promise<Slice> {
  const items: Item[] = [];
  for (const found of await Promise.all(positions.map((position) => store.find(position)))) {
    if (found !== null && !('contentExpired' in found) && (await paced(keeps(found), pace))) items.push(found);
  }
  return { items, before: positions.at(-1)!, covered: positions.length, archiveBytes: 0 };
}

/** Reads only the items at these positions, however many others there are. */
export const scanAt = (
  store: Pick<ItemStore, 'find'>,
  positionsIn: (partition: number) => Promise<readonly ItemPosition[]>,
): Scan =>
  async function* ({ partition, after, before }, options) {
    const positions = (await positionsIn(partition))
      .filter((position) => compareInPartition(position, after) > 0 && compareInPartition(position, before) < 0)
      .toSorted((a, b) => compareInPartition(b, a));
    for (let from = 0; from < positions.length; from += IDS_PER_READ)
      yield await sliceAt(store, positions.slice(from, from + IDS_PER_READ), options);
  };
