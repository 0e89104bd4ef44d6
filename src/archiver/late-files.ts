// Recognises files that have arrived or come back after the sweep of an erasure, and that nothing else would delete in time.
import { openSegment } from '../features/archive/format/file-reader.ts';
import type { JournalPart } from '../features/archive/format/journal-file.ts';
import type { Line } from '../features/archive/format/line.ts';
import { ERASED, type Segment } from '../features/archive/format/names.ts';
import { ColdFile, isLost, isMissing } from '../lib/object-store/errors.ts';
import { isAfter, NO_ID } from '../model/log-id.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { epochOf } from '../redis/data/epochs.ts';
import type { Context } from './context.ts';
import { hasCutNote } from '../features/site/cut-notes.ts';

export type JournalRange = Required<Pick<JournalPart, 'partition' | 'round' | 'currentMs' | 'after' | 'last'>>;

/** Whether the file was prepared before this state. Its items after the tail of the state are those that Redis has lost. */
export const isEarlier = ({ round, currentMs }: JournalRange, state: PartitionState): boolean =>
  epochOf(round) < epochOf(state.round) || currentMs < state.currentMs;

export class LateFiles {
  readonly #context: Context;
  /** The segments without a removed item, each with what had been removed when it was read. A bucket charges for reads. */
  readonly #clean = new Map<number, ReadonlyMap<string, string>>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Whether one of these parts of journal files can have an erased item, or an error that quotes it. */
  async areInJournal(ranges: readonly JournalRange[], states: readonly PartitionState[]): Promise<boolean> {
    const some = (test: (range: JournalRange, state: PartitionState) => boolean): boolean =>
      ranges.some((range) => test(range, states[range.partition] as PartitionState));
    // That sweep has deleted all journal files that it found.
    if (some(({ currentMs }, { fenceMs }) => currentMs < fenceMs)) return true;
    // Redis has lost its knowledge of that sweep together with the items.
    const isOfLostTime = (range: JournalRange, state: PartitionState): boolean =>
      epochOf(range.round) < epochOf(state.round) || (isEarlier(range, state) && isAfter(range.last, state.tail));
    return some(isOfLostTime) && this.#hasEverRemoved(states);
  }

  /** Those of these segments outside the catalog that have an expired content, or an item that neither exists nor is `pending`. */
  async among(
    segments: readonly Segment[],
    state: PartitionState,
    all: readonly PartitionState[],
    pending: ReadonlySet<string>,
  ): Promise<Segment[]> {
    if (segments.length === 0 || !(await this.#hasEverRemoved(all))) return [];
    const removed = `${state.deleted} ${state.catchUps} ${pending.size} ${state.expired}`;
    const late: Segment[] = [];
    const clean = new Map<string, string>();
    for (const segment of segments) {
      const isKnown = this.#clean.get(state.partition)?.get(segment.name) === removed;
      if (!isKnown && (await this.#hasRemoved(segment, state, pending).catch(unlessGone))) late.push(segment);
      else clean.set(segment.name, removed);
    }
    this.#clean.set(state.partition, clean);
    return late;
  }

  async #hasRemoved(segment: Segment, state: PartitionState, pending: ReadonlySet<string>): Promise<boolean> {
    const { files, store } = this.#context;
    const reader = await openSegment(files, segment, 'parts');
    const keys = (await reader.keys()).filter(({ id }) => !pending.has(id));
    if (keys.some(({ id }) => !isAfter(id, state.forgotten.last))) return true;
    if ((await new PartitionReader(store.keyspace, state).existing(keys)).length < keys.length) return true;
    const { value: oldest } = (await reader.allLines().next()) as IteratorResult<Line, undefined>;
    return oldest !== undefined && !isAfter(oldest.id, state.expired);
  }

  /** Otherwise a file with items that Redis has lost stays, because a rebuild can still bring them back. */
  async #hasEverRemoved(states: readonly PartitionState[]): Promise<boolean> {
    if (states.some(({ deleted, redacted, expired }) => deleted + redacted > 0 || expired !== NO_ID)) return true;
    // The old site of a takeover can have erased what its late files have.
    if (states.some(({ meta }) => hasCutNote(meta))) return true;
    // Redis can have lost an item together with the count of its erasure.
    for await (const _ of this.#context.files.list(ERASED)) return true;
    return false;
  }
}

/** A file that cannot be read can have anything. */
function unlessGone(error: unknown): boolean {
  if (isLost(error) || error instanceof ColdFile) return !isMissing(error);
  throw error;
}
