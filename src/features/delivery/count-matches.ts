// Finds past items that a subscription would get, to try a changed filter before `seek`, and to replay a span of time.
import { type ItemPosition, parseItemId } from '../../model/log-id.ts';
import type { ItemStore, ListCursor } from '../../model/ports.ts';
import { yieldIfDue } from '../../lib/slices.ts';
import type { Replayed } from './item-delivery.ts';
import { decideSoon } from './selection.ts';
import type { SubscriptionConfig } from './subscription-file.ts';
import { listOptionsFor } from './taken-spaces.ts';

const PAGE_ITEMS = 1_000;
/** A long log is counted in several requests. */
const MAX_COUNT_MS = 5_000;
const MAX_SEQ = Number.MAX_SAFE_INTEGER;

type Counted = {
  readonly matching: number;
  /** Where the next request continues; null if all items are counted. */
  readonly untilMs: number | null;
};

type Options = {
  /** Only items that were saved before. */
  readonly endMs?: number | undefined;
  /** Ends soon after so many. */
  readonly most?: number;
  /** Gets the counted items, oldest first. */
  readonly onMatch?: (item: Replayed) => void;
};

/** Counts items that were saved at `sinceMs` or later. `isWanted` is false once the client is gone. */
export async function countMatches(
  subscription: SubscriptionConfig,
  sinceMs: number,
  store: Pick<ItemStore, 'list'>,
  partitions: number,
  isWanted: () => boolean,
  { endMs = Infinity, most = Infinity, onMatch }: Options = {},
): Promise<Counted> {
  const startedMs = performance.now();
  const before = sinceMs <= 0 ? null : { ms: sinceMs - 1, seq: MAX_SEQ };
  let from: ListCursor | null = { order: 'asc', positions: Array.from({ length: partitions }, () => before) };
  let matching = 0;
  // Of the last millisecond, which the next request would count again.
  let last = { ms: sinceMs, items: [] as Replayed[] };
  const countLast = (): void => {
    matching += last.items.length;
    for (const item of last.items) onMatch?.(item);
  };
  const isLate = (): boolean => performance.now() - startedMs > MAX_COUNT_MS;
  while (from !== null && last.ms < endMs && isWanted()) {
    if ((isLate() || matching >= most) && last.ms > sinceMs) return { matching, untilMs: last.ms };
    const page = await store.list(from, PAGE_ITEMS, { ...listOptionsFor(subscription), isWanted });
    for (const item of page.items) {
      const position = parseItemId(item.id) as ItemPosition;
      if (position.ms !== last.ms) {
        countLast();
        last = { ms: position.ms, items: [] };
        if (last.ms < endMs && isLate()) return { matching, untilMs: last.ms };
      }
      await yieldIfDue();
      const wanted = position.ms < endMs ? await decideSoon(subscription, item) : null;
      if (wanted !== null) last.items.push({ position, ...wanted });
    }
    from = page.next;
  }
  countLast();
  return { matching, untilMs: null };
}
