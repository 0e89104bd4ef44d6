// Removes erased and forgotten items and expired contents from the files, and deletes the files that nobody can need any more.
import { unlessLost } from '../files/errors.ts';
import { openSegment } from '../archive/file-reader.ts';
import type { StoredFile } from '../files/file-store.ts';
import { FileWriter, storeSegment } from '../archive/file-writer.ts';
import { type Forgotten, forgottenAfter, NOTHING_FORGOTTEN } from '../archive/forgotten.ts';
import { earliest, gapsIn, idBefore, isAfter, isEmpty, isIn, latest, NO_ID, overlaps } from '../items/log-id.ts';
import { readJournalParts } from '../archive/journal-file.ts';
import type { Line } from '../archive/line.ts';
import { JOURNAL, listOurs, type Segment } from '../archive/names.ts';
import { UNFINISHED } from '../files/folder-store.ts';
import { SETUP } from '../archive/setup-file.ts';
import { memberOf } from '../redis/read-through/catalog.ts';
import { epochOf } from '../redis/data/epochs.ts';
import { Interrupted } from '../redis/archiver-store/archiver-store.ts';
import { PartitionReader } from '../redis/archiver-store/partition-reader.ts';
import type { PartitionState } from '../redis/archiver-store/partition-state.ts';
import { Overtaken } from './build-segment.ts';
import type { Context } from './context.ts';
import type { Damage } from './damage.ts';
import { deleteExpiredDigests } from './erased-digests.ts';
import { Forgetter, isForgetting } from './forgetter.ts';
import { type Catalogued, Gatherer } from './gatherer.ts';
import type { Journal } from './journal.ts';
import { requireLabel } from './labelled-store.ts';
import { isEarlier, type JournalRange, LateFiles } from './late-files.ts';
import { migratePartition } from './migrate.ts';
import type { ArchiveReconciler } from './reconciler.ts';
import type { Sealer } from './seal.ts';
import { listAgainIfLost } from './unlisted-erasures.ts';
import { compareWithCatalog, type Comparison } from './unused-segments.ts';
import { upload } from './uploads.ts';

/** Of one partition in one pass. */
const MAX_ERASURES = 10_000;
/** A seal can make a late file the next version of its segment, and a rewrite then ends that. */
const MAX_OUTRUNS = 3;

type SweeperDeps = {
  readonly reconciler: ArchiveReconciler;
  readonly journal: Journal;
  readonly sealer: Sealer;
  readonly damage: Damage;
};

/** What a pass has found at its start. Files and erasures that come later are left to the next one. */
type Inventory = {
  readonly unfinished: readonly StoredFile[];
  readonly setupFiles: readonly StoredFile[];
  readonly states: readonly PartitionState[];
  /** The ids of erased items that may be in a file, by partition. */
  readonly erased: ReadonlyMap<number, readonly string[]>;
  /** Whether it has items or errors of receivers to remove. */
  readonly hasErased: boolean;
  /** Whether the journal files can have erased or forgotten items. */
  readonly mustEmptyJournal: boolean;
  readonly journalFiles: readonly StoredFile[];
};

/** What a sweep has done in a partition. It counts once the former files are deleted. */
type Cleaned = Comparison & {
  /** Whether a file stays that has what an earlier sweep has removed. */
  readonly keepsLateFile: boolean;
  readonly state: PartitionState;
  readonly erased: readonly string[];
  readonly cleared: string;
  readonly unfiled: string;
  /** False if a file can still have an erased item or an expired content. */
  readonly isWhole: boolean;
};

/** What the rewrites of a partition share. `readMs` is when the erasures were read, and `written` gets the names of new files. */
type Work = {
  readonly state: PartitionState;
  readonly erased: ReadonlySet<string>;
  readonly forgotten: Forgotten;
  readonly readMs: number;
  readonly written: Set<string>;
};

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

function isSuperseded(range: JournalRange, state: PartitionState | undefined, inventory: Inventory): boolean {
  const first = inventory.states[range.partition];
  if (state === undefined || first === undefined) return false;
  // A late file can end with items that Redis has lost. In an idle partition, no segment ever covers them.
  const last = inventory.mustEmptyJournal && isEarlier(range, first) ? earliest(range.last, first.tail) : range.last;
  return !isAfter(last, state.sealed);
}

export class Sweeper {
  readonly #context: Context;
  readonly #deps: SweeperDeps;
  readonly #gatherer: Gatherer;
  readonly #forgetter: Forgetter;
  readonly #lateFiles: LateFiles;
  /** By the name of the journal file. */
  #journalRanges = new Map<string, readonly JournalRange[]>();

  constructor(context: Context, deps: SweeperDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#gatherer = new Gatherer(context.files);
    this.#forgetter = new Forgetter(context, deps.damage);
    this.#lateFiles = new LateFiles(context);
  }

  /** Afterwards no file has an item that was erased before the call, unless a segment is lost or cold. */
  async sweep(): Promise<void> {
    while (await this.#pass());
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
    await this.#deps.journal.setup.tidy(inventory.setupFiles, inventory.states);
    await this.#sealIfNeeded(inventory);
    const cleaned = await this.#rewriteSegments(inventory);
    // The erasures of the inventory may have been read from a Redis that had lost them.
    if (cleaned.some(({ state }) => hasCaughtUpSince(inventory, state))) return true;
    // Until the fence, another archiver could add a file with an erased item.
    const journalFiles = inventory.hasErased ? await this.#readJournal() : inventory.journalFiles;
    await this.#deleteObsoleteFiles({ ...inventory, journalFiles }, cleaned);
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
    const journalFiles = await this.#readJournal();
    const mustEmptyJournal =
      hasErased ||
      states.some((state) => this.#hasForgottenInJournal(state)) ||
      (await this.#lateFiles.areInJournal(this.#allRanges, states));
    return { unfinished, setupFiles, states, erased, hasErased, mustEmptyJournal, journalFiles };
  }

  /** Only sealed items can be counted. */
  async #markForgotten(states: readonly PartitionState[]): Promise<void> {
    if (!states.some(({ forgettable, sealed }) => isAfter(forgettable, sealed))) return this.#forgetter.mark(states);
    await this.sealAll();
    await this.#forgetter.mark(await this.#deps.reconciler.allStates());
  }

  /** Any journal file can have an erased item, or a receiver's error that quotes it. With all items sealed, none is needed. */
  async #sealIfNeeded({ states, mustEmptyJournal, journalFiles }: Inventory): Promise<void> {
    if (mustEmptyJournal || !this.#isJournalWhole(journalFiles, states)) await this.sealAll();
  }

  async #rewriteSegments(inventory: Inventory): Promise<Cleaned[]> {
    const cleaned: Cleaned[] = [];
    for (const state of await this.#deps.reconciler.allStates()) {
      await this.#deps.damage.checkSome(state);
      cleaned.push(await this.#clean(state, inventory));
    }
    return cleaned;
  }

  async #deleteObsoleteFiles(inventory: Inventory, cleaned: readonly Cleaned[]): Promise<void> {
    const { unfinished, mustEmptyJournal, journalFiles, states: journaled } = inventory;
    const { files, store, probe } = this.#context;
    const unreadable = cleaned.flatMap((one) => one.unreadable);
    const condemned = cleaned.flatMap(({ needless }) => needless);
    const lists = journaled.some(isForgetting) ? await this.#forgetter.needlessLists(journaled) : [];
    // It runs twice. The states at hand say whether a checkpoint is worth a file. Only those in the checkpoint outlast a power
    // cut, so only they may decide what is deleted.
    const needlessOf = (states: readonly PartitionState[]): StoredFile[] => [
      ...journalFiles
        .slice(0, mustEmptyJournal ? undefined : -1)
        .filter((file) => this.#isSealed(file, states, unreadable, inventory)),
      ...condemned,
      ...lists,
    ];
    if (journalFiles.length === 0 || needlessOf(cleaned.map(({ state }) => state)).length > 0) {
      // A power cut can take the last steps from Redis. It then counts as older, and gets its catalog from the files.
      const { states } = await this.#deps.journal.checkpoint(condemned.map(({ name }) => name));
      // This step changes nothing. It fails unless Redis still has the catalog that has condemned the files, so every catch-up
      // that could take one of them comes later, and finds the checkpoint.
      await Promise.all(cleaned.map(({ state }) => store.step(state, 'journaled', { last: NO_ID })));
      await probe?.('before-removal');
      for (const { name } of needlessOf(states)) await files.remove(name);
    }
    for (const { name } of unfinished) await files.remove(name);
    await deleteExpiredDigests(this.#context);
    await this.#gatherer.tidy(this.#catalogued(cleaned.map(({ state }) => state)));
    // In an empty folder, all removals succeed.
    await requireLabel(files);
  }

  async #recordProgress({ states }: Inventory, cleaned: readonly Cleaned[]): Promise<void> {
    // A journal file that stays beside a lost segment has the items of all partitions.
    const hasLost = cleaned.some(({ unreadable }) => unreadable.length > 0);
    const isBeforeReceipt = ({ partition, currentMs }: JournalRange): boolean =>
      currentMs < Math.min(states[partition]?.fenceMs ?? 0, states[partition]?.sweptMs ?? 0);
    const keepsLateJournal = hasLost && this.#allRanges.some(isBeforeReceipt);
    for (const { state, erased: ids, cleared, unfiled, isWhole, keepsLateFile } of cleaned) {
      const first = states.find(({ partition }) => partition === state.partition);
      const isClean = isWhole && !hasLost && first !== undefined && hasTakenAll(first, ids);
      await this.#context.store.step(state, 'swept', {
        ids,
        cleared,
        uploads: first === undefined ? [] : overUploadsIn(first),
        ...(isClean && { sweptMs: first.readAtMs }),
        // Receipts that were complete are pending again.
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

  /** Seals the items that exist now. Under load, other jobs seal too, and a sweep that began again each time would never end. */
  async sealAll(): Promise<void> {
    const { reconciler, sealer } = this.#deps;
    const first = await reconciler.allStates();
    const isBehind = ({ partition, tail, sealed }: PartitionState): boolean =>
      isAfter(earliest(tail, first[partition]?.tail ?? NO_ID), sealed);
    for (let states = first; states.some(isBehind); states = await reconciler.allStates()) {
      for (const state of states.filter(isBehind)) {
        await sealer.sealAll(state).catch((error: unknown) => {
          if (!(error instanceof Overtaken)) throw error;
        });
      }
    }
  }

  /** Rewrites the segments of a partition that have erased or forgotten items, or expired contents. */
  async #clean(state: PartitionState, inventory: Inventory): Promise<Cleaned> {
    const erased = inventory.erased.get(state.partition) ?? [];
    // Not those of the newer state, which no journal file may have yet.
    const { forgotten = NOTHING_FORGOTTEN, currentMs: readMs = 0 } = inventory.states[state.partition] ?? {};
    const forgets = isAfter(forgotten.last, state.unfiled);
    if (forgets) await this.#forgetter.stub(state, forgotten);
    const { catalog } = this.#readerOf(state);
    const expired = earliest(state.expired, state.sealed);
    const due = new Map<string, Segment>();
    const add = (segment: Segment): void => void due.set(segment.name, segment);
    const sealedIds = erased.filter((id) => !isAfter(id, state.sealed));
    for (const id of sealedIds)
      if (![...due.values()].some((one) => isIn(id, one))) add(await catalog.continuing(idBefore(id)));
    if (isAfter(expired, state.cleared)) {
      for await (const segment of catalog.allAfter(state.cleared)) {
        if (!isAfter(expired, segment.after)) break;
        add(segment);
      }
    }
    if (forgets) {
      for (const segment of await catalog.after(forgotten.last, 1))
        if (isAfter(forgotten.last, segment.after)) add(segment);
    }

    const lost: Segment[] = [];
    const work = { state, erased: new Set(sealedIds), forgotten, readMs, written: new Set<string>() };
    for (const segment of due.values()) {
      if ((await this.#deps.damage.unlessCold(segment, () => this.#rewrite(work, segment))) !== true)
        lost.push(segment);
    }
    // After the rewrites, so that it stops only work that is in vain, and before the listings.
    if (inventory.hasErased) await this.#context.store.step(state, 'fence', { ms: readMs });
    const comparison = await this.#compare(work, inventory);
    const isSealed = sealedIds.length === erased.length && !isAfter(earliest(state.expired, state.tail), state.sealed);
    return {
      ...comparison,
      state: inventory.hasErased ? { ...state, fenceMs: Math.max(state.fenceMs, readMs) } : state,
      erased: sealedIds.filter((id) => !lost.some((segment) => isIn(id, segment))),
      cleared: latest(
        state.cleared,
        lost.reduce((id, { after }) => earliest(id, after), expired),
      ),
      unfiled: lost.reduce((id, { after }) => earliest(id, after), forgotten.last),
      isWhole: lost.length === 0 && isSealed,
    };
  }

  /** A late file that a step could still put into the catalog must not be deleted, so the catalog first moves past it. */
  async #compare(work: Work, { states }: Inventory): Promise<Comparison & Pick<Cleaned, 'keepsLateFile'>> {
    const { state, erased, written } = work;
    for (let outruns = 0; ; outruns++) {
      const comparison = await compareWithCatalog(this.#context, this.#deps.damage, state, written);
      const late = await this.#lateFiles.among(comparison.spared, state, states, erased);
      if (late.length === 0) return { ...comparison, keepsLateFile: false };
      const now = await this.#context.store.confirm(state);
      const free = late.filter((file) => !comparison.unreadable.some((one) => overlaps(one, file)));
      // No seal ends after the tail, so these have items that Redis has lost.
      const unreachable = free.filter(({ last }) => isAfter(last, now.tail));
      if (free.length === unreachable.length || outruns === MAX_OUTRUNS) {
        const needless = [...comparison.needless, ...unreachable];
        return { ...comparison, needless, keepsLateFile: unreachable.length < late.length };
      }
      if (free.some(({ last }) => isAfter(last, now.sealed))) await this.sealAll();
      for (const file of free.filter(({ last }) => !isAfter(last, now.sealed))) {
        const segment = await this.#readerOf(state).catalog.continuing(idBefore(file.last));
        if (segment.version + 1 !== file.version) continue;
        await this.#deps.damage.unlessCold(segment, () => this.#rewrite(work, segment, true));
      }
    }
  }

  /** Returns false if the segment cannot be read. */
  async #rewrite(
    { state, erased, forgotten, readMs, written }: Work,
    segment: Segment,
    isForced = false,
  ): Promise<boolean> {
    const { files, store, observer, probe } = this.#context;
    const reader = await unlessLost(openSegment(files, segment, 'whole'));
    if (reader === null) return this.#deps.damage.found(state, segment);
    this.#deps.damage.lost.delete(segment.name);
    const { about } = reader.table;
    const keys = await reader.keys();
    const kept = keys.filter(({ id }) => !erased.has(id) && isAfter(id, forgotten.last));
    const expired = earliest(state.expired, segment.last);
    // Not by the segment's mark: a catch-up can add lines before it, from Redis or from the journal.
    const { value: oldest } = (await reader.allLines().next()) as IteratorResult<Line, undefined>;
    const hasExpired = oldest !== undefined && !isAfter(oldest.id, expired);
    if (kept.length === keys.length && !hasExpired && !isForced) return true;

    const writer = new FileWriter();
    const lines = new Map((await Array.fromAsync(reader.allLines())).map(({ id, bytes }) => [id, bytes]));
    for (const key of kept) {
      const line = isAfter(key.id, expired) ? lines.get(key.id) : undefined;
      if (line === undefined) writer.addKey(key);
      else writer.addLine(key, line);
      await writer.yieldAfterBlock();
    }
    const marks = { expired: latest(about.expired, expired), ...forgottenAfter(segment.after, forgotten) };
    const write = (): Promise<Segment> => storeSegment(files, writer, { ...about, ...marks }, segment.version + 1);
    const next = await upload(this.#context, [state], write, () => readMs);
    await probe?.('rewritten');
    const isReplaced = await store.step(state, 'replace', { old: memberOf(segment), member: memberOf(next) });
    if (!isReplaced) throw new Interrupted('another archiver is sweeping');
    written.add(next.name);
    observer.rewritten(next, isForced || keys.some(({ id }) => erased.has(id)) ? 'erasure' : 'expiry');
    return true;
  }

  async #readJournal(): Promise<StoredFile[]> {
    const { files } = this.#context;
    const listed = await listOurs(files, JOURNAL);
    const known = new Map<string, readonly JournalRange[]>();
    for (const file of listed) {
      const parts = this.#journalRanges.get(file.name) ?? (await unlessLost(readJournalParts(files, file)));
      const ranges = parts?.map(({ partition, round, currentMs = 0, after, last }) => ({
        partition,
        round,
        currentMs,
        after,
        last,
      }));
      // Of those without items, one is enough to date the file. They are most of a large journal.
      if (ranges !== undefined)
        known.set(
          file.name,
          ranges.filter((range, i) => i === 0 || !isEmpty(range)),
        );
    }
    this.#journalRanges = known;
    return listed;
  }

  get #allRanges(): JournalRange[] {
    return [...this.#journalRanges.values()].flat();
  }

  /** Whether all files are readable, and have all items that are not sealed. */
  #isJournalWhole(files: readonly StoredFile[], states: readonly PartitionState[]): boolean {
    const ranges = Map.groupBy(
      this.#allRanges.filter((range) => !isEmpty(range)),
      ({ partition }) => partition,
    );
    const hasGap = ({ partition, sealed, journaled }: PartitionState): boolean =>
      gapsIn({ after: sealed, last: journaled }, ranges.get(partition) ?? []).length > 0;
    return files.length === this.#journalRanges.size && !states.some(hasGap);
  }

  #hasForgottenInJournal(state: PartitionState): boolean {
    const hasSome = (range: JournalRange): boolean =>
      range.partition === state.partition && !isEmpty(range) && isAfter(state.forgotten.last, range.after);
    return isForgetting(state) && this.#allRanges.some(hasSome);
  }

  /** An unreadable file counts, because it has caused all items to be sealed. */
  #isSealed(
    { name }: StoredFile,
    states: readonly PartitionState[],
    unreadable: readonly Segment[],
    inventory: Inventory,
  ): boolean {
    return (this.#journalRanges.get(name) ?? [])
      .filter((range) => !isEmpty(range))
      .every(
        (range) =>
          isSuperseded(range, states[range.partition], inventory) &&
          !unreadable.some((segment) => segment.partition === range.partition && overlaps(segment, range)),
      );
  }

  #readerOf(state: PartitionState): PartitionReader {
    return new PartitionReader(this.#context.store.keyspace, state);
  }
}
