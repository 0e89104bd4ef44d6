// What the erasure of a source's old events needs from the store.
import type { IdRange, ItemPosition, LogId } from '../../../model/log-id.ts';
import type { Subscription } from '../../delivery/deliveries.ts';
import type { Source } from '../../sources/source-file.ts';
import type { Problem } from '../../status/report.ts';

/** There is one schedule, in partition 0, and a progress in each partition. */
export type StateName = 'schedule' | 'progress';

export type State = {
  /** JSON, or empty. */
  readonly text: string;
  /** By the clock of the partition's master. */
  readonly nowMs: number;
  /** The archive's files have no item that was erased before this time. Null without an archive. */
  readonly sweptMs: number | null;
};

/** `source` has its space, like `acme/health`. */
export type SavedEvent = { readonly id: LogId; readonly source: string };

/** `last` is the id of an item, so that no later save can come before it; or the start of the range. */
export type Page = { readonly events: readonly SavedEvent[]; readonly last: LogId; readonly isEnd: boolean };

/** All methods throw `ServiceFailure`. */
export interface RetentionStore {
  partitions(): number;
  read(name: StateName, partition: number): Promise<State>;
  /** False if the text is no longer `before`; true when all required replicas have the new one. */
  replace(name: StateName, partition: number, before: string, text: string): Promise<boolean>;
  /** The first items of a range, of all sources, without those whose content has expired. */
  page(partition: number, range: IdRange): Promise<Page>;
  /**
   * Erases an event, and counts it as missed where it was not delivered. `takers` are the subscriptions that take its source.
   * False if it was gone already.
   */
  erase(position: ItemPosition, source: string, takers: readonly Subscription[]): Promise<boolean>;
  /** Completes an erasure that may have been interrupted. Does nothing if the item still exists. */
  complete(position: ItemPosition): Promise<void>;
}

/** How long the events of sources are kept. */
export type SourceRetention = {
  /** Of all items. Null: forever. */
  readonly contentRetentionMs: number | null;
  /** Null without `forgetAfter`, and while that is suspended or not scheduled yet. */
  readonly nextErasureMs: (source: Source) => number | null;
  readonly problemsOf: (source: Source) => readonly Problem[];
};
