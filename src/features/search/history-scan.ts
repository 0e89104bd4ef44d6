// Finds the events whose delivery history has a text. It reads only those events, however many others there are.
import { formatItemId, type ItemPosition } from '../../model/log-id.ts';
import type { ItemStore } from '../../model/ports.ts';
import { compareInPartition, type Scan } from './event-log.ts';
import { IDS_PER_READ, sliceAt } from './event-states.ts';

/** The items of a partition that have a history, in any order, and a way to read it. Both throw `ServiceFailure`. */
export type History = (partition: number) => Promise<{
  readonly positions: readonly ItemPosition[];
  readonly textsOf: (positions: readonly ItemPosition[]) => Promise<string[]>;
}>;

const TEXTS_PER_READ = 100;
/** Each page lists the positions again, so even one that ends after its first slice must get far. */
const TEXTS_PER_SLICE = 2_000;

export const scanHistory = (
  store: Pick<ItemStore, 'find'>,
  history: History,
  hasText: (id: string, text: string) => Promise<boolean>,
): Scan =>
  async function* ({ partition, after, before }, options) {
    const { positions: all, textsOf } = await history(partition);
    const positions = all
      .filter((position) => compareInPartition(position, after) > 0 && compareInPartition(position, before) < 0)
      .toSorted((a, b) => compareInPartition(b, a));
    let texts: string[] = [];
    let found: ItemPosition[] = [];
    let covered = 0;
    for (const [i, position] of positions.entries()) {
      if (i % TEXTS_PER_READ === 0) texts = await textsOf(positions.slice(i, i + TEXTS_PER_READ));
      const text = texts[i % TEXTS_PER_READ];
      if (text && (await hasText(formatItemId(position), text))) found.push(position);
      covered++;
      if (found.length < IDS_PER_READ && covered < TEXTS_PER_SLICE && i < positions.length - 1) continue;
      const items = found.length === 0 ? [] : (await sliceAt(store, found, options)).items;
      yield { items, before: position, covered, archiveBytes: 0 };
      [found, covered] = [[], 0];
    }
  };
