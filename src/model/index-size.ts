// How much memory the index takes. Redis keeps a hash compact up to 512 entries, and all buckets fill at the same pace.

/** The part of a report about Redis that its index depends on. */
type IndexFacts = {
  readonly items: number;
  readonly expired: number;
  readonly forgotten?: number;
  readonly limitBytes: number | null;
  readonly forgetAfterMs?: number;
  readonly layout?: { readonly partitions: number; readonly buckets: number };
};

export const DEFAULT_BUCKETS = 4_096;
export const MAX_BUCKETS = 65_536;

/** What an item takes in a compact hash. */
const INDEX_ENTRY_BYTES = 50;
/** The same in a larger hash. */
const LARGE_ENTRY_BYTES = 110;
/** As in docs/scaling.md. */
const PLANNED_ITEM_BYTES = 60;
const MAX_COMPACT_ENTRIES = 512;
/** The standard deviation of the entries of a hash near that limit. */
const SPREAD = Math.sqrt(MAX_COMPACT_ENTRIES);
/** With this average, hardly any hash is above the limit. */
const SAFE_ENTRIES = Math.floor(MAX_COMPACT_ENTRIES - 4 * SPREAD);

/** How many items so many hashes (partitions times buckets) keep compact. */
export const compactItems = (hashes: number): number => hashes * SAFE_ENTRIES;

/** Doubles `buckets` until they keep these items compact, or an index can have no more. */
export function bucketsFor(items: number, partitions: number, buckets: number): number {
  const isLast = items <= compactItems(partitions * buckets) || 2 * buckets > MAX_BUCKETS;
  return isLast ? buckets : bucketsFor(items, partitions, 2 * buckets);
}

/** The same for an index that fills this memory. */
export const bucketsForMemory = (limitBytes: number, partitions: number, buckets = DEFAULT_BUCKETS): number =>
  bucketsFor(limitBytes / PLANNED_ITEM_BYTES, partitions, buckets);

export const indexedItemsIn = ({ items, expired, forgotten = 0 }: IndexFacts): number => items + expired - forgotten;

/** The bytes of the index of this Redis with so many items. */
export function indexBytes(items: number, { layout, forgetAfterMs }: IndexFacts): number {
  const hashes = layout === undefined ? Infinity : layout.partitions * layout.buckets;
  if (items <= compactItems(hashes)) return items * INDEX_ENTRY_BYTES;
  // A hash that was too large once stays large. FORGET_AFTER keeps replacing its entries, so its peak counts.
  const entries = items / hashes + (forgetAfterMs === undefined ? 0 : 2.5 * SPREAD);
  // The logistic curve is within 1 % of the normal distribution.
  const largeShare = 1 / (1 + Math.exp((-1.702 * (entries - MAX_COMPACT_ENTRIES)) / SPREAD));
  return items * (INDEX_ENTRY_BYTES + largeShare * (LARGE_ENTRY_BYTES - INDEX_ENTRY_BYTES));
}

/**
 * The buckets that the index should get, once half of its compact size is used. It does not depend on the rate, so no burst
 * raises it. Null also if Redis would be full first, or if FORGET_AFTER has stopped the growth in time.
 */
export function bucketsNeeded(storage: IndexFacts): number | null {
  const { layout, limitBytes, forgotten = 0 } = storage;
  if (layout === undefined) return null;
  const { partitions, buckets } = layout;
  const items = indexedItemsIn(storage);
  if (items <= compactItems(partitions * buckets) * (forgotten > 0 ? 1 : 0.5)) return null;
  const needed =
    limitBytes === null
      ? bucketsFor(4 * items, partitions, buckets)
      : bucketsForMemory(limitBytes, partitions, buckets);
  return needed > buckets ? needed : null;
}
