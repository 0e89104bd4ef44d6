// Removes erased and forgotten items and expired contents from the files, and deletes the files that nobody can need any more.
import { listOurs } from '../features/archive/format/names.ts';
import { SETUP } from '../features/archive/format/setup-file.ts';
import type { StoredFile } from '../lib/object-store/file-store.ts';
import { UNFINISHED } from '../lib/object-store/folder-store.ts';
import { isAfter, NO_ID } from '../model/log-id.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { epochOf } from '../redis/data/epochs.ts';
import type { Context } from './context.ts';
import type { Damage } from './damage.ts';
import { deleteExpiredDigests } from './erased-digests.ts';
import { tidyErasedHeads } from './erased-heads.ts';
import { Forgetter, isForgetting } from './forgetter.ts';
import { type Catalogued, Gatherer } from './gatherer.ts';
import type { Journal } from './journal.ts';
import { type JournalRange, LateFiles } from './late-files.ts';
import { migratePartition } from './migrate.ts';
import { writeAllSegments, type SegmentDeps } from './write-all-segments.ts';
import type { Inventory } from './sweep-inventory.ts';
import { JournalRanges } from './sweep-journal.ts';
import { type Cleaned, SegmentCleaner } from './sweep-segments.ts';
import { listAgainIfLost } from './unlisted-erasures.ts';
import { upload } from './uploads.ts';

/** Of one partition in one pass. */
const MAX_ERASURES = 10_000;

type SweeperDeps = SegmentDeps & { readonly journal: Journal; readonly damage: Damage };

const hasErasedReasons = ({ redacted, redactedSwept }: PartitionState): boolean => redacted > redactedSwept;

const overUploadsIn = ({ lateUploads }: PartitionState): readonly string[] =>
  lateUploads.areOver ? lateUploads.tickets : [];

/** Whether somebody waits for a sweep. */
export const hasErasures = (state: PartitionState): boolean =>
  state.erasures > 0 ||
  state.deleted > state.noted ||
  (hasErasedReasons(state) && state.unparked !== state.redacted) ||
  overUploadsIn(state).length > 0;

/** Whether a pass that began with this state has got all its erasures. Each of the two lists has a limit. */
const hasTakenAll = ({ unlistedErasures, deleted, noted }: PartitionState, taken: readonly string[]): boolean =>
  Math.max(unlistedErasures.length, taken.length) < MAX_ERASURES && deleted <= noted;

const hasCaughtUpSince = ({ states }: Inventory, now: PartitionState): boolean =>
  states.some(({ partition, round }) => partition === now.partition && epochOf(round) !== epochOf(now.round));

export class Sweeper {
  readonly #context: Context;
  readonly #deps: SweeperDeps;
  readonly #gatherer: Gatherer;
  readonly #forgetter: Forgetter;
  readonly #lateFiles: LateFiles;
  readonly #journalRanges: JournalRanges;
  readonly #cleaner: SegmentCleaner;

  constructor(context: Context, deps: SweeperDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#gatherer = new Gatherer(context.files);
    this.#forgetter = new Forgetter(context, deps.damage);
    this.#lateFiles = new LateFiles(context);
    this.#journalRanges = new JournalRanges(context.files);
    this.#cleaner = new SegmentCleaner(context, { ...deps, forgetter: this.#forgetter, lateFiles: this.#lateFiles });
  }

  /** Afterwards no file has an item that was erased before the call, unless a segment is lost or cold. */
  async sweep(): Promise<void> {
    while (await this.#pass());
  }

  writeAllSegments(): Promise<void> {
    return writeAllSegments(this.#deps);
  }

  /** Adds segments to the gathered filters as long as `isWanted`, and returns how many. */
  async gather(isWanted: () => boolean): Promise<number> {
    return this.#gatherer.gather(this.#catalogued(await this.#deps.reconciler.allStates()), isWanted);
  }

  #catalogued(states: readonly PartitionState[]): Catalogued[] {
    return states.map((state) => {
      const { partition, expired } = state;
      // The catalog lacks only the erased items that a sweep has removed.
      const announced = (write: () => Promise<void>) => upload(this.#context, [state], write, ({ fenceMs }) => fenceMs);
      return { partition, expired, catalog: this.#readerOf(state).catalog, upload: announced };
    });
  }

  /** Returns whether another pass is needed. The order matters: each list is made before the state that decides about it. */
  async #pass(): Promise<boolean> {
    const inventory = await this.#takeInventory();
    const replacedSetups = await this.#deps.journal.setup.tidy(inventory.setupFiles, inventory.states);
    await this.#writeSegmentsIfNeeded(inventory);
    const cleaned = await this.#rewriteSegments(inventory);
    // The erasures of the inventory may have been read from a Redis that had lost them.
    if (cleaned.some(({ state }) => hasCaughtUpSince(inventory, state))) return true;
    // Until the fence, another archiver could add a file with an erased item.
    const journalFiles = inventory.hasErased ? await this.#journalRanges.read() : inventory.journalFiles;
    await this.#deleteObsoleteFiles({ ...inventory, journalFiles }, cleaned, replacedSetups);
    await this.#recordProgress(inventory, cleaned);
    return cleaned.some(({ erased }) => erased.length === MAX_ERASURES);
  }

  async #takeInventory(): Promise<Inventory> {
    const { reconciler, journal } = this.#deps;
    const unfinished = await Array.fromAsync(this.#context.files.list(UNFINISHED));
    const first = await reconciler.allStates();
    for (const state of first) await migratePartition(this.#context, this.#deps.damage, state);
    await this.#markForgotten(first);
    await listAgainIfLost(this.#context, first);
    const setupFiles = await listOurs(this.#context.files, SETUP);
    // This writes erasures and `forgotten` into the archive, which must come before their items leave its files.
    const { states } = await journal.write();
    if (states.length < first.length) throw new Interrupted('some partitions are not available');
    const erased = new Map<number, string[]>();
    for (const state of states) erased.set(state.partition, await this.#readerOf(state).erasuresToSweep(MAX_ERASURES));
    const hasErased = [...erased.values()].some(({ length }) => length > 0) || states.some(hasErasedReasons);
    const journalFiles = await this.#journalRanges.read();
    const mustEmptyJournal =
      hasErased ||
      states.some((state) => this.#journalRanges.hasForgotten(state)) ||
      (await this.#lateFiles.areInJournal(this.#journalRanges.allRanges, states));
    return { unfinished, setupFiles, states, erased, hasErased, mustEmptyJournal, journalFiles };
  }

  /** Forgotten items are counted from their segments, so these are written first. */
  async #markForgotten(states: readonly PartitionState[]): Promise<void> {
    if (!states.some(({ forgettable, sealed }) => isAfter(forgettable, sealed))) return this.#forgetter.mark(states);
    await this.writeAllSegments();
    await this.#forgetter.mark(await this.#deps.reconciler.allStates());
  }

  /** Any journal file can have an erased item, or an endpoint's error that quotes it. With all items in segments, none is needed. */
  async #writeSegmentsIfNeeded({ states, mustEmptyJournal, journalFiles }: Inventory): Promise<void> {
    if (mustEmptyJournal || !this.#journalRanges.isWhole(journalFiles, states)) await this.writeAllSegments();
  }

  async #rewriteSegments(inventory: Inventory): Promise<Cleaned[]> {
    const cleaned: Cleaned[] = [];
    for (const state of await this.#deps.reconciler.allStates()) {
      await this.#deps.damage.checkSome(state);
      // A catch-up has read only the keys of most segments, and can have taken one that was never read back.
      await this.#deps.damage.checkRanges(state, this.#journalRanges.fromBeforeCatchUp(state));
      cleaned.push(await this.#cleaner.clean(state, inventory));
    }
    return cleaned;
  }

  async #deleteObsoleteFiles(
    inventory: Inventory,
    cleaned: readonly Cleaned[],
    replacedSetups: readonly StoredFile[],
  ): Promise<void> {
    const { unfinished, mustEmptyJournal, journalFiles, states: journaled } = inventory;
    const { files, store, probe } = this.#context;
    const unreadable = cleaned.flatMap((one) => one.unreadable);
    const condemned = cleaned.flatMap(({ needless }) => needless);
    const lists = journaled.some(isForgetting) ? await this.#forgetter.needlessLists(journaled) : [];
    // This is asked twice. The states at hand say whether a checkpoint is worth a file. Only the states in the checkpoint
    // outlast a power cut, so only they may decide what is deleted.
    const needlessOf = (states: readonly PartitionState[], ofJournal: readonly StoredFile[]): StoredFile[] => [
      ...ofJournal.filter((file) => this.#journalRanges.isSealed(file, states, unreadable, inventory)),
      ...condemned,
      ...replacedSetups,
      ...lists,
    ];
    // A checkpoint would only take the place of the last journal file, so that file alone is no reason for one.
    const earlierFiles = mustEmptyJournal ? journalFiles : journalFiles.slice(0, -1);
    const atHand = cleaned.map(({ state }) => state);
    const removes = needlessOf(atHand, earlierFiles).length > 0;
    if (removes || journalFiles.length === 0) {
      // A power cut can take the last steps from Redis. It then counts as older, and gets its catalog from the files.
      const { states } = await this.#deps.journal.checkpoint(this.#namesForCheckpoint(condemned, cleaned), removes);
      // This step fails unless Redis still has the catalog that has condemned the files. Afterwards, Redis refuses each
      // catch-up that was planned before it, and a later one finds the checkpoint.
      await Promise.all(cleaned.map(({ state }) => store.step(state, 'journaled', { last: NO_ID, removes: true })));
      await probe?.('before-removal');
      for (const { name } of needlessOf(states, journalFiles)) await files.remove(name);
    }
    for (const { name } of unfinished) await files.remove(name);
    await tidyErasedHeads(this.#context, this.#deps, await deleteExpiredDigests(this.#context));
    await this.#gatherer.tidy(this.#catalogued(atHand));
  }

  /** It takes the place of earlier checkpoints, and a deletion after one of those can still be under way. */
  #namesForCheckpoint(condemned: readonly StoredFile[], cleaned: readonly Cleaned[]): string[] {
    const outside = new Set(cleaned.flatMap((one) => [...one.outside]));
    return [...new Set(condemned.map(({ name }) => name)).union(outside.intersection(this.#journalRanges.condemned))];
  }

  async #recordProgress({ states }: Inventory, cleaned: readonly Cleaned[]): Promise<void> {
    // A journal file that stays beside a lost segment has the items of all partitions.
    const hasLost = cleaned.some(({ unreadable }) => unreadable.length > 0);
    const isBeforeReceipt = ({ partition, currentMs }: JournalRange): boolean =>
      currentMs < Math.min(states[partition]?.fenceMs ?? 0, states[partition]?.sweptMs ?? 0);
    const keepsLateJournal = hasLost && this.#journalRanges.allRanges.some(isBeforeReceipt);
    for (const { state, erased: ids, cleared, unfiled, isWhole, keepsLateFile } of cleaned) {
      const first = states.find(({ partition }) => partition === state.partition);
      const isClean = isWhole && !hasLost && first !== undefined && hasTakenAll(first, ids);
      await this.#context.store.step(state, 'swept', {
        ids,
        cleared,
        uploads: first === undefined ? [] : overUploadsIn(first),
        ...(isClean && { sweptMs: first.readAtMs }),
        // While a late file stays, receipts that were complete are pending again.
        ...((keepsLateFile || keepsLateJournal) && { sweptMs: 0 }),
        ...(first && hasErasedReasons(first) && { redacted: first.redacted }),
      });
      if (isAfter(unfiled, state.unfiled)) await this.#context.store.step(state, 'unfiled', { last: unfiled });
    }
    if (cleaned.some(({ erased }) => erased.length > 0)) await this.#warnOfFormerCopies();
  }

  async #warnOfFormerCopies(): Promise<void> {
    const copies = await this.#context.files.formerCopies?.();
    if (copies) this.#context.observer.noticed('warn', copies.text);
  }

  #readerOf(state: PartitionState): PartitionReader {
    return new PartitionReader(this.#context.store.keyspace, state);
  }
}
