// Counts past items that a subscription would get, to try a changed filter before `seek`.
import type { ItemStore, ListCursor } from '../../items/ports.ts';
import { wants } from '../../subscriptions/selection.ts';
import type { Consumer } from '../../subscriptions/subscription-file.ts';

const PAGE_ITEMS = 1_000;
/** A long log is counted in several requests. */
const MAX_COUNT_MS = 5_000;
const MAX_SEQ = Number.MAX_SAFE_INTEGER;

type Counted = {
  readonly matching: number;
  /** Where the next request continues; null if all items are counted. */
  readonly untilMs: number | null;
};

/** Counts items that were saved at `sinceMs` or later. `isWanted` is false once the client is gone. */
export async function countMatches(
  consumer: Consumer,
  sinceMs: number,
  store: Pick<ItemStore, 'list'>,
  partitions: number,
  isWanted: () => boolean,
): Promise<Counted> {
  const startedMs = performance.now();
  const before = { ms: sinceMs - 1, seq: MAX_SEQ };
  let from: ListCursor | null = { order: 'asc', positions: Array.from({ length: partitions }, () => before) };
  if (sinceMs === 0) from = { order: 'asc', positions: Array.from({ length: partitions }, () => null) };
  let matching = 0;
  // Of the last millisecond, which the next request would count again.
  let last = { ms: sinceMs, matching: 0 };
  while (from !== null && isWanted()) {
    const isLate = performance.now() - startedMs > MAX_COUNT_MS;
    if (isLate && last.ms > sinceMs) return { matching, untilMs: last.ms };
    const page = await store.list(from, PAGE_ITEMS, { space: consumer.space ?? '', isWanted });
    for (const item of page.items) {
      const ms = Date.parse(item.createdAt);
      if (ms !== last.ms) {
        matching += last.matching;
        last = { ms, matching: 0 };
      }
      if (wants(consumer, item)) last.matching++;
    }
    from = page.next;
  }
  return { matching: matching + last.matching, untilMs: null };
}
