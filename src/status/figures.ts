// Calculates the figures of the status page. No I/O.
import {
  type Failover,
  OUTCOMES,
  type PerOutcome,
  type Snapshot,
  type SourceCounts,
  type StorageReport,
} from './report.ts';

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

/** Infinite without FORGET_AFTER. */
const steadyIndexBytes = ({ forgetAfterMs = Infinity }: StorageReport, savedPerSecond: number): number =>
  (savedPerSecond * EXPIRED_ITEM_BYTES * forgetAfterMs) / 1_000;

/** What a snapshot says about the future of the memory. */
export function forecastOf(
  storage: StorageReport | null,
  savedPerSecond: number,
): Pick<Snapshot, 'fullInSeconds' | 'steadyIndexBytes'> {
  const fullInSeconds = storage && secondsUntilFull(storage, savedPerSecond);
  if (storage?.forgetAfterMs === undefined || fullInSeconds !== Infinity) return { fullInSeconds };
  return { fullInSeconds: null, steadyIndexBytes: Math.round(steadyIndexBytes(storage, savedPerSecond)) };
}

/**
 * Seconds until Redis is full if items are saved at this rate. Infinite if FORGET_AFTER ends the growth before. Null if there is
 * no limit, no rate or too little data.
 */
export function secondsUntilFull(storage: StorageReport, savedPerSecond: number): number | null {
  const { items, archived = 0, forgotten = 0, usedBytes, dataBytes, limitBytes, retentionMs } = storage;
  const expired = storage.expired - forgotten;
  const indexBytes = steadyIndexBytes(storage, savedPerSecond);
  if (limitBytes === null || savedPerSecond === 0 || items < MIN_ITEMS) return null;
  // While the archiver keeps the memory near its half, only the index grows.
  if ((archived > 0 || storage.hasArchive === true) && usedBytes < limitBytes * TRIMMING_WORKS_BELOW) {
    if (indexBytes < limitBytes) return Infinity;
    return Math.max(0, limitBytes - (items + expired) * EXPIRED_ITEM_BYTES) / (savedPerSecond * EXPIRED_ITEM_BYTES);
  }
  if (archived > 0)
    return secondsUntilFull(
      { ...storage, items: items - archived, expired: storage.expired + archived, archived: 0 },
      savedPerSecond,
    );
  const freeBytes = limitBytes - usedBytes;
  const itemBytes = (dataBytes - expired * EXPIRED_ITEM_BYTES) / items;
  if (retentionMs === null) return freeBytes / (savedPerSecond * itemBytes);
  const retention = retentionMs / 1_000;
  const contentBytes = savedPerSecond * retention * (itemBytes - EXPIRED_ITEM_BYTES);
  if (contentBytes + indexBytes - dataBytes < freeBytes) return Infinity;
  // After one retention period, the number of contents stops growing. Only expired items add memory from then on.
  const grownBytes = savedPerSecond * retention * itemBytes - items * (itemBytes - EXPIRED_ITEM_BYTES);
  if (grownBytes > freeBytes) return (retention * freeBytes) / grownBytes;
  return retention + (freeBytes - grownBytes) / (savedPerSecond * EXPIRED_ITEM_BYTES);
}
