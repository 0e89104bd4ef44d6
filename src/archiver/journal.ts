// Writes one file with the new items of all partitions, and with what else a rebuild needs. An idle service writes none.
import pLimit from 'p-limit';
import { storeErased } from '../features/archive/format/erased-file.ts';
import { FileWriter } from '../features/archive/format/file-writer.ts';
import { forgottenAfter } from '../features/archive/format/forgotten.ts';
import { earliest, isAfter, isEmpty, latest, msOf, NO_ID } from '../model/log-id.ts';
import { type JournalPart, storeJournal } from '../features/archive/format/journal-file.ts';
import { epochOf } from '../redis/data/epochs.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { VersionJournal } from './confirmed-versions.ts';
import type { Context } from './context.ts';
import { listDigests } from './erased-digests.ts';
import type { Estimates } from './estimates.ts';
import type { ArchiveReconciler } from './reconciler.ts';
import { SetupFiles } from './stored-setup.ts';
import { type AddedSubscriptions, steadyText, SubscriptionJournal } from './subscription-journal.ts';
import { listAgainIfLost } from './unlisted-erasures.ts';
import { upload } from './uploads.ts';

/** Only a rebuild reads these files, and it reads all of them. */
const BLOCK_BYTES = 1024 * 1024;
/** Before compression. The rest goes into the next file. */
const MAX_FILE_BYTES = 32 * 1024 * 1024;

export type Journaling = {
  /** As they were before the file was written. */
  readonly states: readonly PartitionState[];
  /** Whether the archive has all items, versions and subscriptions of these states, but for the items that were left out. */
  readonly isComplete: boolean;
};

type WriteOptions = {
  readonly isForced?: boolean;
  /** Whether a segment or a removal will rely on the file. Otherwise an archive without items gets none. */
  readonly isReliedOn?: boolean;
  readonly condemned?: readonly string[];
  readonly leftOut?: ReadonlySet<number>;
  readonly mustEnd?: (() => Promise<boolean>) | undefined;
};

/** Without what changes even while the service is idle. */
function textOf(part: JournalPart | undefined): string {
  const subscriptions = Object.entries(part?.subscriptions ?? {}).map(([name, keys]) => [
    name,
    { ...keys, state: steadyText(keys) },
  ]);
  // A new epoch needs a file, or the next catch-up would begin the same epoch again.
  return JSON.stringify({ ...part, round: epochOf(part?.round ?? 0), currentMs: 0, after: '', subscriptions });
}

/** Since when items were saved that are in no file, if the files end at these ids. */
function lackOf(
  states: readonly PartitionState[],
  lastOf: (state: PartitionState, i: number) => string,
): number | null {
  const oldest = states.flatMap((state, i) => {
    const last = lastOf(state, i);
    return isAfter(state.tail, last) ? [latest(last, state.oldestUnsealed ?? last)] : [];
  });
  return oldest.length === 0 ? null : msOf(earliest(...oldest));
}

const archivedUpTo = ({ journaled, sealed, left }: PartitionState): string => latest(journaled, sealed, left);

export class Journal {
  /** Items that were saved since this time may be in no file. Null if the last write has left none. */
  lacksSinceMs: number | null = null;
  readonly setup: SetupFiles;
  readonly #context: Context;
  readonly #reconciler: ArchiveReconciler;
  readonly #estimates: Estimates;
  readonly #versions: VersionJournal;
  readonly #subscriptions: SubscriptionJournal;
  readonly #queue = pLimit(1);

  constructor(context: Context, reconciler: ArchiveReconciler, estimates: Estimates) {
    this.setup = new SetupFiles(context);
    this.#versions = new VersionJournal(context);
    this.#subscriptions = new SubscriptionJournal(context);
    this.#context = context;
    this.#reconciler = reconciler;
    this.#estimates = estimates;
  }

  /**
   * The items of the partitions in `leftOut` go into segments instead, and the file has only their counts and subscriptions.
   * A large file takes no further items once `mustEnd` says so.
   */
  write(leftOut: ReadonlySet<number> = new Set(), mustEnd?: () => Promise<boolean>): Promise<Journaling> {
    return this.#queue(async () => this.#write(await this.#reconciler.states(this.#purpose), { leftOut, mustEnd }));
  }

  /**
   * Writes a file about all partitions, even if nothing is new. A Redis that lacks an earlier step then counts as older. It also
   * writes all confirmed versions and large subscriptions again, so that no earlier file is needed for them. `condemned` names
   * the segments that the caller is about to delete.
   */
  checkpoint(condemned: readonly string[] = [], isBeforeRemoval = false): Promise<Journaling> {
    return this.#queue(async () => {
      this.#versions.beginAnew();
      for (let beginsCheckpoint = true; ; beginsCheckpoint = false) {
        const states = await this.#reconciler.allStates({ ...this.#purpose, beginsCheckpoint });
        const written = await this.#write(states, { isForced: true, isReliedOn: isBeforeRemoval, condemned });
        if (!written.isCutShort) return written;
      }
    });
  }

  /** Writes a file without items, unless one describes the partition already. */
  async describe(partition: number): Promise<void> {
    const isDescribed = (): boolean => this.#reconciler.isDescribed(partition);
    if (isDescribed()) return;
    await this.#queue(async () => {
      if (isDescribed()) return;
      const states = await this.#reconciler.states(this.#purpose);
      await this.#write(states, { leftOut: new Set(states.map((state) => state.partition)), isReliedOn: true });
    });
    if (!isDescribed()) throw new Interrupted(`partition ${partition} is not available`);
  }

  get #purpose() {
    return { isForJournal: true, entriesPerStep: this.#context.limits.entriesPerStep };
  }

  async #write(
    states: readonly PartitionState[],
    { isForced = false, isReliedOn = false, condemned = [], leftOut, mustEnd }: WriteOptions,
  ): Promise<Journaling & { isCutShort: boolean }> {
    const { files, store, observer, probe } = this.#context;
    this.lacksSinceMs = lackOf(states, archivedUpTo);
    await this.#reconciler.checkLabel();
    await listDigests(this.#context, states);
    await this.#listErasures(states);
    await this.setup.keep(states);
    const writer = new FileWriter({ blockBytes: BLOCK_BYTES, hasFilter: false });
    const subscriptions = await this.#subscriptions.add(writer, states);
    const parts: JournalPart[] = [];
    const isLeftOut = ({ partition }: PartitionState): boolean => leftOut?.has(partition) === true;
    let hasEnded = false;
    const isFull = async (): Promise<boolean> =>
      (hasEnded ||=
        writer.lineBytes >= MAX_FILE_BYTES || (writer.lineBytes >= BLOCK_BYTES && (await mustEnd?.()) === true));
    const startedMs = performance.now();
    for (const state of states) parts.push(await this.#addPart(writer, state, subscriptions, isLeftOut(state), isFull));
    const buildMs = performance.now() - startedMs;
    const versions = await this.#versions.add(
      writer,
      states.find(({ partition }) => partition === 0),
    );
    const isCutShort = versions.isCutShort || subscriptions.isCutShort;
    const isComplete =
      !isCutShort && states.every((state, i) => isLeftOut(state) || !isAfter(state.tail, parts[i]?.last ?? NO_ID));
    const result = { states, isComplete, isCutShort };
    // An archive without items and configuration demands nothing of the next Redis.
    const hasItems = isReliedOn || this.#reconciler.journaled.size > 0 || parts.some(({ last }) => last !== NO_ID);
    const isWanted = hasItems || parts[0]?.setup !== undefined || this.#context.isOfSite === true;
    const hasSections = versions.pages.length > 0 || subscriptions.hasSections;
    if (!hasSections && !(isWanted && (isForced || parts.some((part) => this.#isNew(part))))) {
      subscriptions.stored();
      return result;
    }

    const about = {
      parts: [...parts, ...(await this.#reconciler.othersThan(parts))],
      versionPages: versions.pages,
      ...(condemned.length > 0 && { condemned }),
    };
    await upload(this.#context, states, () => storeJournal(files, writer, about));
    versions.stored();
    subscriptions.stored();
    this.#reconciler.remember(parts);
    this.lacksSinceMs = lackOf(states, (_, i) => parts[i]?.last ?? NO_ID);
    await probe?.('journal-written');
    const marks = states.flatMap((state, i) => {
      const last = parts[i]?.last ?? NO_ID;
      return last === state.journaled ? [] : [store.step(state, 'journaled', { last })];
    });
    await Promise.all(marks);
    this.#estimates.measured({ items: writer.items, lineBytes: writer.lineBytes, buildMs });
    observer.journaled(writer.items);
    return result;
  }

  /** Before the items: one that was erased and saved again must not meet its former self in a rebuild. */
  async #listErasures(states: readonly PartitionState[]): Promise<void> {
    const { files, store } = this.#context;
    const erasing = states.filter(({ unlistedErasures }) => unlistedErasures.length > 0);
    if (erasing.length === 0) return;
    const listings = erasing.map(({ partition, archive, round, currentMs, deleted }) => {
      return { partition, archive, round, currentMs, deleted };
    });
    // Now, because the new list would hide that an earlier one is gone.
    await listAgainIfLost(this.#context, erasing);
    const name = await storeErased(
      files,
      erasing.flatMap(({ partition, unlistedErasures }) => unlistedErasures.map((id) => `${id}-${partition}`)),
      { listings },
    );
    for (const state of erasing) await store.step(state, 'listed', { ids: state.unlistedErasures, name });
  }

  async #addPart(
    writer: FileWriter,
    state: PartitionState,
    subscriptions: AddedSubscriptions,
    isLeftOut: boolean,
    isFull: () => Promise<boolean>,
  ): Promise<JournalPart> {
    const { partition, round, sealed, expired, meta, setup, tail, archive, versions } = state;
    let after = archivedUpTo(state);
    let last = after;
    if (!isLeftOut && isAfter(tail, after) && !(await isFull())) {
      const reader = new PartitionReader(this.#context.store.keyspace, state);
      for await (const read of reader.items({ after, last: tail })) {
        for (const item of read.items) {
          item.unpack((whole) => writer.add(whole));
          await writer.yieldAfterBlock();
        }
        last = read.last;
        if (await isFull()) break;
      }
      // Entries may have left the log meanwhile. The file must not claim to have them.
      after = earliest(last, latest(after, await reader.left()));
    }
    // Redis counts the items up to the tail, and up to the last segment.
    const saved = isAfter(tail, last) ? (isLeftOut && last === sealed ? state.sealedItems : null) : state.saved;
    const counts = saved === null ? state.counts : { ...state.counts, saved };
    return {
      partition,
      round,
      currentMs: state.currentMs,
      after,
      last,
      sealed,
      expired,
      ...forgottenAfter(NO_ID, state.forgotten),
      counts,
      meta,
      ...subscriptions.of(partition),
      // Only a standby needs it, and it costs an idle service a file after each sweep.
      ...(this.#context.isOfSite === true && state.sweptMs > 0 && { sweptMs: state.sweptMs }),
      ...(setup?.stamp ? { setup: setup.stamp } : {}),
      ...(partition === 0 && archive !== null && { versions: { archive, kept: versions } }),
    };
  }

  #isNew(part: JournalPart): boolean {
    return !isEmpty(part) || textOf(part) !== textOf(this.#reconciler.journaled.get(part.partition));
  }
}
