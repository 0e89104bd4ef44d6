// What a sweep knows about the journal files: which items each has, and whether segments have replaced it.
import { readAboutJournal } from '../features/archive/format/journal-file.ts';
import { JOURNAL, listOurs, type Segment } from '../features/archive/format/names.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import type { FileStore, StoredFile } from '../lib/object-store/file-store.ts';
import { earliest, gapsIn, isAfter, isEmpty, overlaps } from '../model/log-id.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { epochOf } from '../redis/data/epochs.ts';
import { isForgetting } from './forgetter.ts';
import { isEarlier, type JournalRange } from './late-files.ts';
import type { Inventory } from './sweep-inventory.ts';

function isSuperseded(range: JournalRange, state: PartitionState | undefined, inventory: Inventory): boolean {
  const first = inventory.states[range.partition];
  if (state === undefined || first === undefined) return false;
  // A late file can end with items that Redis has lost. In an idle partition, no segment ever covers them.
  const last = inventory.mustEmptyJournal && isEarlier(range, first) ? earliest(range.last, first.tail) : range.last;
  return !isAfter(last, state.sealed);
}

export class JournalRanges {
  readonly #files: FileStore;
  /** By the name of the journal file. */
  #ranges = new Map<string, readonly JournalRange[]>();
  /** The same for what checkpoints have condemned. */
  readonly #condemned = new Map<string, readonly string[]>();

  constructor(files: FileStore) {
    this.#files = files;
  }

  /** Lists the journal files, and reads the ranges of those that are new. */
  async read(): Promise<StoredFile[]> {
    const files = this.#files;
    const listed = await listOurs(files, JOURNAL);
    const known = new Map<string, readonly JournalRange[]>();
    for (const file of listed) {
      const about = this.#ranges.has(file.name) ? null : await unlessLost(readAboutJournal(files, file));
      if (about?.condemned) this.#condemned.set(file.name, about.condemned);
      const parts = this.#ranges.get(file.name) ?? about?.parts;
      const ranges = parts?.map(({ partition, round, currentMs = 0, after, last }) => ({
        partition,
        round,
        currentMs,
        after,
        last,
      }));
      // Most parts of a large journal have no items, and one of those is enough to date the file.
      if (ranges !== undefined)
        known.set(
          file.name,
          ranges.filter((range, i) => i === 0 || !isEmpty(range)),
        );
    }
    this.#ranges = known;
    for (const name of new Set(this.#condemned.keys()).difference(known)) this.#condemned.delete(name);
    return listed;
  }

  get condemned(): Set<string> {
    return new Set([...this.#condemned.values()].flat());
  }

  get allRanges(): JournalRange[] {
    return [...this.#ranges.values()].flat();
  }

  fromBeforeCatchUp({ partition, round }: PartitionState): JournalRange[] {
    return this.allRanges.filter(
      (one) => one.partition === partition && !isEmpty(one) && epochOf(one.round) < epochOf(round),
    );
  }

  /** Whether all files are readable, and have all items that are in no segment. */
  isWhole(files: readonly StoredFile[], states: readonly PartitionState[]): boolean {
    const ranges = Map.groupBy(
      this.allRanges.filter((range) => !isEmpty(range)),
      ({ partition }) => partition,
    );
    const hasGap = ({ partition, sealed, journaled }: PartitionState): boolean =>
      gapsIn({ after: sealed, last: journaled }, ranges.get(partition) ?? []).length > 0;
    return files.length === this.#ranges.size && !states.some(hasGap);
  }

  hasForgotten(state: PartitionState): boolean {
    const hasSome = (range: JournalRange): boolean =>
      range.partition === state.partition && !isEmpty(range) && isAfter(state.forgotten.last, range.after);
    return isForgetting(state) && this.allRanges.some(hasSome);
  }

  /** Whether readable segments have all items of the file. An unreadable file counts, because it has caused all items to go into segments. */
  isSealed(
    { name }: StoredFile,
    states: readonly PartitionState[],
    unreadable: readonly Segment[],
    inventory: Inventory,
  ): boolean {
    return (this.#ranges.get(name) ?? [])
      .filter((range) => !isEmpty(range))
      .every(
        (range) =>
          isSuperseded(range, states[range.partition], inventory) &&
          !unreadable.some((segment) => segment.partition === range.partition && overlaps(segment, range)),
      );
  }
}
