// The log for lists and searches of the test application.
import type { Item } from '../../src/model/item.ts';
import { type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import { BEGINNING, compareInPartition, type EventLog, justAfter } from '../../src/features/search/event-log.ts';
import { paced, type Work } from '../../src/features/search/work.ts';

const positionOf = ({ id }: Item): ItemPosition => parseItemId(id) as ItemPosition;

export function* keepsAll(): Work<boolean> {
  yield;
  return true;
}

/** `all` returns the items, oldest first. */
export function memoryEventLog(partitions: number, all: () => Promise<readonly Item[]>): EventLog {
  const itemsIn = async (partition: number) => (await all()).filter((item) => positionOf(item).partition === partition);
  return {
    ends: () =>
      Promise.all(
        Array.from({ length: partitions }, async (_, partition) => {
          const newest = (await itemsIn(partition)).at(-1);
          return newest === undefined ? BEGINNING : justAfter(positionOf(newest));
        }),
      ),
    expiredUntilMs: async () => null,
    async *scan({ partition, after, before }, { keeps, pace }) {
      for (const item of (await itemsIn(partition)).toReversed()) {
        const at = positionOf(item);
        if (compareInPartition(at, after) <= 0 || compareInPartition(at, before) >= 0) continue;
        yield { items: (await paced(keeps(item), pace)) ? [item] : [], before: at, covered: 1, archiveBytes: 0 };
      }
    },
  };
}
