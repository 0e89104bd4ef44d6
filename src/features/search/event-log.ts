// What lists and searches need from the store. `src/features/archive/redis/event-log.ts` implements it.
import type { Item } from '../../model/item.ts';
import type { StreamPosition } from '../../model/log-id.ts';
import type { YieldToEventLoop } from './pace.ts';
import type { TermLists } from './query.ts';
import type { Work } from './work.ts';

/** The items of one partition between two positions, without these. */
export type ScanRange = { readonly partition: number; readonly after: StreamPosition; readonly before: StreamPosition };

export type ScanOptions = {
  /** Items without them may be left out unread. */
  readonly terms: TermLists;
  /** Instead of `terms`, for a filter of an earlier version: only those of the source or space. */
  readonly originTerms?: TermLists | undefined;
  /** It can also be asked about erased items. */
  readonly keeps: (item: Item) => Work<boolean>;
  readonly pace: YieldToEventLoop;
};

/** Items that were saved in this time could not be looked at. `sinceMs` is 0 for the first ones. */
export type Unreadable = { readonly sinceMs: number; readonly untilMs: number; readonly detail: string };

/** The result of a little work. */
export type Slice = {
  /** Those that were kept and exist, newest first. */
  readonly items: readonly Item[];
  /** The rest of the range is before this position. */
  readonly before: StreamPosition;
  /** About how many items were looked at, or ruled out. */
  readonly covered: number;
  readonly archiveBytes: number;
  readonly unreadable?: Unreadable;
};

export type Scan = (range: ScanRange, options: ScanOptions) => AsyncGenerator<Slice, void>;

/** All methods throw `ServiceFailure` if Redis does not respond. */
export interface EventLog {
  /** For each partition, a position after which it has no item now, and before which it will get none. */
  ends(): Promise<StreamPosition[]>;
  /** Goes through a range, newest first. */
  readonly scan: Scan;
  /** When the newest item was saved whose content has expired; null if none has. */
  expiredUntilMs(): Promise<number | null>;
}

export const BEGINNING: StreamPosition = { ms: 0, seq: 0 };

/** The least position after this one. */
export const justAfter = ({ ms, seq }: StreamPosition): StreamPosition => ({ ms, seq: seq + 1 });

export const compareInPartition = (a: StreamPosition, b: StreamPosition): number => a.ms - b.ms || a.seq - b.seq;
