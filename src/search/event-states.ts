// What became of events in subscriptions, and the events that are in a state.
import type { Item } from '../items/item.ts';
import { idOf, type ItemPosition, type StreamPosition } from '../items/log-id.ts';
import type { ItemStore } from '../items/ports.ts';
import type { Deliveries, ItemState, Subscription } from '../subscriptions/deliveries.ts';
import { wants } from '../subscriptions/selection.ts';
import { compareInPartition, type Scan, type Slice } from './event-log.ts';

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
  readonly deliveries: Pick<Deliveries, 'statesOf' | 'newestIn'>;
};

export const IDS_PER_READ = 8;

/** Whether the subscription has never applied its filter to the item: it has not reached it, or began after it. */
export const isUndecided = ({ state, outcome }: ItemState): boolean => state === 'unread' || outcome === 'skipped';

/** For each item. An undecided one has the outcome `filtered` if the subscription does not want it. */
export async function statesOf(visible: VisibleSubscriptions | null, items: readonly Item[]): Promise<ItemState[][]> {
  if (visible === null || visible.names.length === 0 || items.length === 0) return items.map(() => []);
  const states = await visible.deliveries.statesOf(visible.names, items);
  return items.map((item, i) =>
    (states[i] ?? []).map((one) => {
      const subscription = visible.inFile.get(one.subscription);
      const isUnwanted = isUndecided(one) && subscription !== undefined && !wants(subscription, item);
      return isUnwanted ? { ...one, outcome: 'filtered' } : one;
    }),
  );
}

/** Without a state: whether the subscription wants the event. */
export function isInState(
  { state, outcome, isFailing, outdatedBy }: ItemState,
  wanted: EventState | undefined,
): boolean {
  if (wanted === undefined) return outcome !== 'filtered';
  // Also one that was delivered with a mark.
  if (wanted === 'outdated' && outdatedBy !== undefined) return true;
  return wanted === 'failing' ? isFailing : wanted === (outcome ?? state);
}

/** Leaves out the items that are in this state in none of the subscriptions. */
export const scanInState = (scan: Scan, visible: VisibleSubscriptions, wanted: EventState | undefined): Scan =>
  async function* (range, options) {
    for await (const slice of scan(range, options)) {
      const states = await statesOf(visible, slice.items);
      yield { ...slice, items: slice.items.filter((_, i) => states[i]?.some((one) => isInState(one, wanted))) };
    }
  };

/** Reads only the items that the subscriptions have noted as failing or parked, however many others there are. */
export const scanTroubled = (
  store: Pick<ItemStore, 'find'>,
  { names, deliveries }: VisibleSubscriptions,
  state: 'failing' | 'parked',
): Scan =>
  async function* ({ partition, after, before: start }, { keeps }) {
    for (let before: StreamPosition | undefined = start; before !== undefined;) {
      const from: StreamPosition = before;
      const lists = await Promise.all(
        names.map((name) => deliveries.newestIn(name, state, partition, from, IDS_PER_READ)),
      );
      const distinct = new Map(lists.flat().map(({ position }) => [idOf(position), position]));
      const positions = [...distinct.values()]
        .filter((position) => compareInPartition(position, after) > 0)
        .toSorted((a, b) => compareInPartition(b, a))
        .slice(0, IDS_PER_READ);
      if (positions.length > 0) yield await sliceAt(store, positions, keeps);
      before = positions.at(IDS_PER_READ - 1);
    }
  };

/** `positions` has at least one, the newest first. */
export async function sliceAt(
  store: Pick<ItemStore, 'find'>,
  positions: readonly ItemPosition[],
  keeps: (item: Item) => Promise<boolean>,
): Promise<Slice> {
  const items: Item[] = [];
  for (const found of await Promise.all(positions.map((position) => store.find(position)))) {
    if (found !== null && !('contentExpired' in found) && (await keeps(found))) items.push(found);
  }
  return { items, before: positions.at(-1)!, covered: positions.length, archiveBytes: 0 };
}
