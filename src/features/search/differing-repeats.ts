// The events that their sender has sent again with another content, which was not saved.
import type { Item } from '../../model/item.ts';
import { type ItemPosition, parseItemId } from '../../model/log-id.ts';
import type { ItemStore } from '../../model/ports.ts';
import type { Scan } from './event-log.ts';
import { scanAt } from './event-states.ts';

/** See `HistoryStore`. */
export type DifferingRepeats = {
  haveDifferingRepeat(positions: readonly ItemPosition[]): Promise<boolean[]>;
  withDifferingRepeat(partition: number): Promise<ItemPosition[]>;
};

export const NO_REPEATS: DifferingRepeats = {
  haveDifferingRepeat: async () => [],
  withDifferingRepeat: async () => [],
};

/** For each item. The history is best effort, so a list does not fail without it. */
export const marksOf = (repeats: DifferingRepeats, items: readonly Item[]): Promise<boolean[]> =>
  repeats.haveDifferingRepeat(items.map(({ id }) => parseItemId(id) as ItemPosition)).catch(() => []);

export const scanDiffering = (store: Pick<ItemStore, 'find'>, repeats: DifferingRepeats): Scan =>
  scanAt(store, (partition) => repeats.withDifferingRepeat(partition));
