// The part of a sweep that writes segments again without what was removed, and finds the segments that may be deleted.
import { openSegment } from '../features/archive/format/file-reader.ts';
import { FileWriter, storeSegment } from '../features/archive/format/file-writer.ts';
import { type Forgotten, forgottenAfter, NOTHING_FORGOTTEN } from '../features/archive/format/forgotten.ts';
import type { Line } from '../features/archive/format/line.ts';
import type { Segment } from '../features/archive/format/names.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import { earliest, idBefore, isAfter, isIn, latest, overlaps } from '../model/log-id.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { memberOf } from '../features/archive/redis/catalog.ts';
import type { Context } from './context.ts';
import type { Damage } from './damage.ts';
import type { Forgetter } from './forgetter.ts';
import type { LateFiles } from './late-files.ts';
import { writeAllSegments, type SegmentDeps } from './write-all-segments.ts';
import type { Inventory } from './sweep-inventory.ts';
import { compareWithCatalog, type Comparison } from './unused-segments.ts';
import { upload } from './uploads.ts';

/** A new segment can make a late file the next version of its segment, and a rewrite then ends that. */
const MAX_OUTRUNS = 3;

type CleanerDeps = SegmentDeps & {
  readonly damage: Damage;
  readonly forgetter: Forgetter;
  readonly lateFiles: LateFiles;
};

/** What a sweep has done in a partition. It counts once the former files are deleted. */
export type Cleaned = Comparison & {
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

export class SegmentCleaner {
  readonly #context: Context;
  readonly #deps: CleanerDeps;

  constructor(context: Context, deps: CleanerDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /** Rewrites the segments of a partition that have erased or forgotten items, or expired contents. */
  async clean(state: PartitionState, inventory: Inventory): Promise<Cleaned> {
    const erased = inventory.erased.get(state.partition) ?? [];
    // The mark is that of the inventory, because no journal file may have a newer one yet.
    const { forgotten = NOTHING_FORGOTTEN, currentMs: readMs = 0 } = inventory.states[state.partition] ?? {};
    const forgets = isAfter(forgotten.last, state.unfiled);
    if (forgets) await this.#deps.forgetter.stub(state, forgotten);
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
    // The fence refuses uploads that were prepared before the erasures. It must come before the listings that decide what is
    // deleted. It comes after the rewrites, so that it only stops uploads that would be deleted anyway.
    if (inventory.hasErased) await this.#context.store.step(state, 'fence', { ms: readMs });
    const swept = sealedIds.filter((id) => !lost.some((segment) => isIn(id, segment)));
    const comparison = await this.#compare(work, inventory, work.erased.difference(new Set(swept)));
    const isSealed = sealedIds.length === erased.length && !isAfter(earliest(state.expired, state.tail), state.sealed);
    return {
      ...comparison,
      state: inventory.hasErased ? { ...state, fenceMs: Math.max(state.fenceMs, readMs) } : state,
      erased: swept,
      cleared: latest(
        state.cleared,
        lost.reduce((id, { after }) => earliest(id, after), expired),
      ),
      unfiled: lost.reduce((id, { after }) => earliest(id, after), forgotten.last),
      isWhole: lost.length === 0 && isSealed,
    };
  }

  /**
   * A late file that a step could still put into the catalog must not be deleted, so the catalog first moves past it.
   * `pending` are the erasures that this sweep does not complete.
   */
  async #compare(
    work: Work,
    { states }: Inventory,
    pending: ReadonlySet<string>,
  ): Promise<Comparison & Pick<Cleaned, 'keepsLateFile'>> {
    const { state, written } = work;
    for (let outruns = 0; ; outruns++) {
      const comparison = await compareWithCatalog(this.#context, this.#deps.damage, state, written);
      const late = await this.#deps.lateFiles.among(comparison.spared, state, states, pending);
      if (late.length === 0) return { ...comparison, keepsLateFile: false };
      const now = await this.#context.store.confirm(state);
      const free = late.filter((file) => !comparison.unreadable.some((one) => overlaps(one, file)));
      // No segment ends after the tail, so these have items that Redis has lost.
      const unreachable = free.filter(({ last }) => isAfter(last, now.tail));
      if (free.length === unreachable.length || outruns === MAX_OUTRUNS) {
        const needless = [...comparison.needless, ...unreachable];
        return { ...comparison, needless, keepsLateFile: unreachable.length < late.length };
      }
      if (free.some(({ last }) => isAfter(last, now.sealed))) await writeAllSegments(this.#deps);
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
    // The segment's mark cannot tell, because a catch-up can add lines before it, from Redis or from the journal.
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

  #readerOf(state: PartitionState): PartitionReader {
    return new PartitionReader(this.#context.store.keyspace, state);
  }
}
