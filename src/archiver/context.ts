// What the jobs of the archiver share.
import type { FileStore } from '../lib/object-store/file-store.ts';
import type { Segment } from '../features/archive/format/names.ts';
import type { ArchiverStore } from '../features/archive/redis/store/archiver-store.ts';

export type Limits = {
  /** How often new items go into the journal. A lost Redis costs the items of this time. */
  readonly journalMs: number;
  /** A segment is written when a partition has so many bytes, or when its oldest item has waited for `segmentAfterMs`. */
  readonly segmentBytes: number;
  readonly segmentAfterMs: number;
  /** For so long after its last progress, other archivers leave a partition to the one that is writing its segment. */
  readonly partitionLeaseMs: number;
  readonly sweepMs: number;
  /** How long a sweep waits after an erasure, because erasures often come together. */
  readonly erasureDelayMs: number;
  /** For so long, an upload whose end nobody has seen can still arrive, and keeps receipts pending. */
  readonly uploadMs: number;
  /** Above this share of `maxmemory`, contents leave Redis. */
  readonly memoryShare: number;
  /** Further confirmed versions go into the next journal file. */
  readonly versionsPerFile: number;
  /** The same for further changes of large subscriptions. After compression. */
  readonly subscriptionBytesPerFile: number;
  /** So many entries of a subscription's keys are read or restored in one step. */
  readonly entriesPerStep: number;
};

export const LIMITS: Limits = {
  journalMs: 10_000,
  segmentBytes: 16 * 1024 * 1024,
  // Less than the shortest CONTENT_RETENTION, so that items are in a segment before they expire.
  segmentAfterMs: 12 * 3_600_000,
  partitionLeaseMs: 10_000,
  sweepMs: 3_600_000,
  erasureDelayMs: 20_000,
  // More than twice the time limit of a request to a bucket.
  uploadMs: 300_000,
  memoryShare: 0.5,
  versionsPerFile: 1_000_000,
  subscriptionBytesPerFile: 64 * 1024 * 1024,
  entriesPerStep: 1_000,
};

/** Points between two steps where a test can pause or end the archiver. */
export const FAULT_POINTS = [
  'journal-written',
  'segment-written',
  'sealed',
  'before-trim',
  'rewritten',
  'before-removal',
] as const;
export type FaultPoint = (typeof FAULT_POINTS)[number];

export type ArchiverObserver = {
  journaled(items: number): void;
  sealed(segment: Segment): void;
  /** So many items were read for a segment that Redis did not accept, or that could not be written. */
  sealedInVain(items: number): void;
  trimmed(segment: Segment): void;
  rewritten(segment: Segment, why: 'erasure' | 'expiry' | 'damage'): void;
  /** Redis was older than the archive, and got so many items back. */
  caughtUp(items: number): void;
  noticed(level: 'info' | 'warn', text: string): void;
};

export type Context = {
  readonly files: FileStore;
  readonly store: ArchiverStore;
  readonly limits: Limits;
  readonly observer: ArchiverObserver;
  /** Whether the archive is that of a site. A standby can take over only from one with a journal file. */
  readonly isOfSite?: boolean;
  readonly isSmall?: boolean | undefined;
  /** Only tests use it. */
  readonly probe?: ((point: FaultPoint) => Promise<void> | void) | undefined;
};

export const chunksOf = <T>(list: readonly T[], size: number): T[][] =>
  Array.from({ length: Math.ceil(list.length / size) }, (_, i) => list.slice(i * size, (i + 1) * size));

export const counted = (count: number, thing: string): string => `${count} ${thing}${count === 1 ? '' : 's'}`;
