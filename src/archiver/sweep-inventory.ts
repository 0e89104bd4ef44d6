// What the steps of a sweep know about its start.
import type { StoredFile } from '../lib/object-store/file-store.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';

/** What a pass has found at its start. Files and erasures that come later are left to the next one. */
export type Inventory = {
  readonly unfinished: readonly StoredFile[];
  readonly setupFiles: readonly StoredFile[];
  readonly states: readonly PartitionState[];
  /** The ids of erased items that may be in a file, by partition. */
  readonly erased: ReadonlyMap<number, readonly string[]>;
  /** Whether it has items or errors of endpoints to remove. */
  readonly hasErased: boolean;
  /** Whether the journal files can have erased or forgotten items. */
  readonly mustEmptyJournal: boolean;
  readonly journalFiles: readonly StoredFile[];
};
