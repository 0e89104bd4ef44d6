// The last attempt of items in a subscription, for the rows and the filters of lists.
import type { ItemPosition } from '../../model/log-id.ts';
import type { Trouble } from '../delivery/item-delivery.ts';
import { failuresOf } from './error-groups.ts';
import { statusIn } from './error-pattern.ts';
import type { AttemptNote, HistoryStore } from './store.ts';

export const lastAttemptsIn = (store: Pick<HistoryStore, 'lastFailures' | 'notesIn'>) => ({
  /** As in the groups of errors. */
  async ofTroubled(subscription: string, troubles: readonly Trouble[]) {
    const failures = await failuresOf(store, subscription, troubles);
    return failures.map((one) =>
      one.atMs === null ? null : { status: statusIn(one), error: one.error, atMs: one.atMs },
    );
  },

  async ofFinished(subscription: string, positions: readonly ItemPosition[]) {
    const last = new Map<ItemPosition, AttemptNote | undefined>();
    for (const [partition, some] of Map.groupBy(positions, (position) => position.partition)) {
      const notes = await store.notesIn(partition, some);
      for (const [i, position] of some.entries()) {
        const attempts = (notes[i] ?? []).filter((note) => note.kind === 'attempt');
        const own = attempts.filter((note) => note.subscription === subscription);
        last.set(position, own.toSorted((a, b) => a.atMs - b.atMs).at(-1));
      }
    }
    return positions.map((position) => {
      const note = last.get(position);
      return note === undefined ? null : { status: note.status, error: note.error, atMs: note.atMs };
    });
  },
});
