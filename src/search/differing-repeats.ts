// The events that their sender has sent again with another content, which was not saved.
import type { Item } from '../items/item.ts';
import { type ItemPosition, parseItemId } from '../items/log-id.ts';
import type { ItemStore } from '../items/ports.ts';
import { compareInPartition, type Scan } from './event-log.ts';
import { IDS_PER_READ, sliceAt } from './event-states.ts';

/** See `EvidenceStore`. */
export type DifferingRepeats = {
  haveDifferingRepeat(positions: readonly ItemPosition[]): Promise<boolean[]>;
  withDifferingRepeat(partition: number): Promise<ItemPosition[]>;
};

export const NO_REPEATS: DifferingRepeats = {
  haveDifferingRepeat: async () => [],
  withDifferingRepeat: async () => [],
};

/** For each item. Evidence is best effort, so a list does not fail without it. */
export const marksOf = (repeats: DifferingRepeats, items: readonly Item[]): Promise<boolean[]> =>
  repeats.haveDifferingRepeat(items.map(({ id }) => parseItemId(id) as ItemPosition)).catch(() => []);

/** Reads only these items, however many others there are. */
export const scanDiffering = (store: Pick<ItemStore, 'find'>, repeats: DifferingRepeats): Scan =>
  async function* ({ partition, after, before }, { keeps }) {
    const positions = (await repeats.withDifferingRepeat(partition))
      .filter((position) => compareInPartition(position, after) > 0 && compareInPartition(position, before) < 0)
      .toSorted((a, b) => compareInPartition(b, a));
    for (let from = 0; from < positions.length; from += IDS_PER_READ)
      yield await sliceAt(store, positions.slice(from, from + IDS_PER_READ), keeps);
  };
