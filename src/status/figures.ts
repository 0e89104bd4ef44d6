// Calculates the figures of the status page. No I/O.
import { type Failover, OUTCOMES, type PerOutcome, type SourceCounts, type StorageReport } from './report.ts';

const rounded = (value: number): number => Math.round(value * 100) / 100;

/** Items per second between two totals. */
export const ratesBetween = (before: PerOutcome, after: PerOutcome, seconds: number): PerOutcome =>
  Object.fromEntries(OUTCOMES.map((name) => [name, rounded((after[name] - before[name]) / seconds)])) as PerOutcome;

/** The history of several instances together. They may have started at different times. */
export function sumOfHistories(pasts: readonly (readonly (readonly number[])[])[]): number[][] {
  const length = Math.max(0, ...pasts.map((past) => past.length));
  return Array.from({ length }, (_, i) => {
    const second = pasts.map((past) => past[i - length + past.length] ?? []);
    return [...OUTCOMES, 'waiting'].map((_name, n) => rounded(second.reduce((sum, each) => sum + (each[n] ?? 0), 0)));
  });
}

/** The webhooks of each source at all instances, ordered by name. */
export function sumBySource(counts: readonly SourceCounts[]): SourceCounts[] {
  const all = [...Map.groupBy(counts, ({ name }) => name).values()].map((same) =>
    same.reduce((a, b) => ({
      name: a.name,
      saved: a.saved + b.saved,
      duplicate: a.duplicate + b.duplicate,
      invalid: a.invalid + b.invalid,
      failed: a.failed + b.failed,
      ...(b.expectEveryMs !== undefined && {
        lastAt: Math.max(a.lastAt ?? 0, b.lastAt ?? 0),
        expectEveryMs: b.expectEveryMs,
      }),
    })),
  );
  return all.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

export const latest = (failovers: readonly (Failover | null)[]): Failover | null =>
  failovers.reduce((last, one) => (one !== null && (last === null || one.at > last.at) ? one : last), null);

/** With fewer items, memory per item says little. */
const MIN_ITEMS = 1_000;
/** What stays in memory of an item whose content has expired. */
const EXPIRED_ITEM_BYTES = 50;
/** A share of the memory. */
const TRIMMING_WORKS_BELOW = 0.6;

/** Seconds until Redis is full if items are saved at this rate. Null if there is no limit, no rate or too little data. */
export function secondsUntilFull(storage: StorageReport, savedPerSecond: number): number | null {
  const { items, archived = 0, expired, usedBytes, dataBytes, limitBytes, retentionMs } = storage;
  if (limitBytes === null || savedPerSecond === 0 || items < MIN_ITEMS) return null;
  // While the archiver keeps the memory near its half, only the index grows.
  if ((archived > 0 || storage.hasArchive === true) && usedBytes < limitBytes * TRIMMING_WORKS_BELOW) {
    return Math.max(0, limitBytes - (items + expired) * EXPIRED_ITEM_BYTES) / (savedPerSecond * EXPIRED_ITEM_BYTES);
  }
  if (archived > 0)
    return secondsUntilFull(
      { ...storage, items: items - archived, expired: expired + archived, archived: 0 },
      savedPerSecond,
    );
  const freeBytes = limitBytes - usedBytes;
  const itemBytes = (dataBytes - expired * EXPIRED_ITEM_BYTES) / items;
  if (retentionMs === null) return freeBytes / (savedPerSecond * itemBytes);
  const retention = retentionMs / 1_000;
  // After one retention period, the number of contents stops growing. Only expired items add memory from then on.
  const grownBytes = savedPerSecond * retention * itemBytes - items * (itemBytes - EXPIRED_ITEM_BYTES);
  if (grownBytes > freeBytes) return (retention * freeBytes) / grownBytes;
  return retention + (freeBytes - grownBytes) / (savedPerSecond * EXPIRED_ITEM_BYTES);
}
