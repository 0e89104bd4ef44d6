// Keeps the memory of each master below its share: the oldest segment is read once more, and then its entries leave Redis.
import { compareIds } from '../model/log-id.ts';
import { memberOf } from '../features/archive/redis/catalog.ts';
import { isReadByInstances } from '../features/archive/redis/archive-watch.ts';
import type { Memory } from '../features/archive/redis/store/archiver-store.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { Context } from './context.ts';
import type { Damage } from './damage.ts';
import type { ArchiveReconciler } from './reconciler.ts';
import type { SegmentWriter } from './segment-writer.ts';

/** Under a burst, memory counts as tight this long before it is short. */
const LOOK_AHEAD_MS = 6_000;
/** More than a burst brings in three seconds. */
const HEADROOM_BYTES = 56 * 1024 * 1024;
/** Below the share at which the status warns. */
const MAX_SHARE_WITH_HEADROOM = 0.75;
const MIN_SEGMENT_BYTES = 32 * 1024;

type TrimmerDeps = {
  readonly reconciler: ArchiveReconciler;
  readonly segmentWriter: SegmentWriter;
  readonly damage: Damage;
};

export class Trimmer {
  /** Why memory is short and nothing can be trimmed; null otherwise. */
  obstacle: string | null = null;
  /** Whether every master has memory for a burst. It can be at its share, as it always is after the first trim. */
  hasHeadroom = false;
  /** Whether a master lacks that headroom, or is about to reach its share. */
  isTight = true;
  readonly #context: Context;
  readonly #deps: TrimmerDeps;
  /** The memory of each master about a second ago. */
  readonly #earlier = new Map<string, { readonly usedBytes: number; readonly atMs: number }>();
  #isRaised = false;
  #hasUnlimited = false;
  /** Of a segment that an earlier run has begun, until it is reported. */
  #segmentFailure: Error | null = null;

  constructor(context: Context, deps: TrimmerDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /** Does one step for each master whose memory is short. Returns whether it has done any. */
  async relieve(): Promise<boolean> {
    const segmentFailure = this.#segmentFailure;
    this.#segmentFailure = null;
    const hasWorked = await this.#relieveAll();
    if (segmentFailure !== null) throw segmentFailure;
    return hasWorked;
  }

  async #relieveAll(): Promise<boolean> {
    const masters = await this.#limitedMasters();
    const short = masters.filter((memory) => this.#isShort(memory, memory.usedBytes));
    const willBeShort = masters.filter((memory) => this.#isShort(memory, this.#forecast(memory))).length > 0;
    this.hasHeadroom = masters.every(
      ({ usedBytes, limitBytes }) =>
        usedBytes <= Math.min(limitBytes - HEADROOM_BYTES, limitBytes * MAX_SHARE_WITH_HEADROOM),
    );
    this.isTight = willBeShort || !this.hasHeadroom;
    if (short.length === 0) this.obstacle = null;
    if (short.length === 0 && (this.#isRaised || !willBeShort)) return false;

    const states = await this.#deps.reconciler.states();
    this.obstacle = await this.#prepare(states);
    const steps = short.map((memory) =>
      this.#relieve(
        memory,
        states.filter(({ shard }) => shard === memory.shard),
      ),
    );
    const results = await Promise.allSettled(steps);
    const failure = results.find((result) => result.status === 'rejected');
    if (failure !== undefined) throw failure.reason;
    return results.some((result) => result.status === 'fulfilled' && result.value);
  }

  async #limitedMasters(): Promise<Memory[]> {
    const { store, observer } = this.#context;
    const all = await store.memory();
    const limited = all.filter(({ limitBytes }) => limitBytes > 0);
    if (limited.length < all.length && !this.#hasUnlimited) {
      this.#hasUnlimited = true;
      observer.noticed(
        'warn',
        'Redis has no maxmemory, or refuses INFO: no content leaves it, and the archive is only a backup',
      );
    }
    return limited;
  }

  #isShort({ limitBytes }: Memory, usedBytes: number): boolean {
    return usedBytes > limitBytes * this.#context.limits.memoryShare;
  }

  #forecast({ shard, usedBytes }: Memory): number {
    const atMs = performance.now();
    const earlier = this.#earlier.get(shard) ?? { usedBytes, atMs };
    const elapsedMs = Math.max(1_000, atMs - earlier.atMs);
    if (elapsedMs > 1_000 || !this.#earlier.has(shard)) this.#earlier.set(shard, { usedBytes, atMs });
    return usedBytes + ((usedBytes - earlier.usedBytes) / elapsedMs) * LOOK_AHEAD_MS;
  }

  /** Allows trims once instances have read the archive. Returns why nothing may be trimmed, or null. */
  async #prepare(states: readonly PartitionState[]): Promise<string | null> {
    const { store, observer } = this.#context;
    const unraised = states.filter(({ raised }) => raised === 0);
    this.#isRaised = unraised.length === 0;
    if (this.#deps.damage.lost.size > 0) return 'a file of the archive is damaged or missing';
    if (this.#isRaised) return null;
    if (!states.some(({ raised, meta, archive }) => raised > 0 || isReadByInstances(meta, archive))) {
      return 'no instance has read the archive yet: give the instances the same ARCHIVE_URL';
    }
    for (const state of unraised) await store.step(state, 'allowTrims', {});
    observer.noticed('info', 'contents begin to leave Redis: backups must now include the archive');
    return null;
  }

  async #relieve(memory: Memory, states: readonly PartitionState[]): Promise<boolean> {
    const [oldest] = states
      .flatMap((state) => (state.untrimmed === null ? [] : [{ state, segment: state.untrimmed }]))
      .toSorted((a, b) => compareIds(a.segment.last, b.segment.last));
    if (oldest === undefined) return this.#writeSegmentEarly(memory, states);
    if (this.obstacle !== null) return false;

    const { store, observer, probe } = this.#context;
    const { state, segment } = oldest;
    // It may have been written weeks ago.
    if (!(await this.#deps.damage.check(state, segment))) return true;
    await probe?.('before-trim');
    if (!(await store.step(state, 'trim', { member: memberOf(segment), last: segment.last })))
      return this.#writeSegmentEarly(memory, states);
    observer.trimmed(segment);
    return true;
  }

  /** Segments get smaller as the memory fills. So an index that takes half of it causes no flood of tiny files. */
  #writeSegmentEarly({ shard, usedBytes, limitBytes }: Memory, states: readonly PartitionState[]): boolean {
    const { segmentWriter } = this.#deps;
    const minBytes = Math.max(MIN_SEGMENT_BYTES, (limitBytes - usedBytes) / (4 * states.length));
    if (!this.hasHeadroom) segmentWriter.hurry(shard, minBytes);
    const due = states.filter((state) => segmentWriter.unsealedBytes(state) >= minBytes);
    const [fullest] = due
      .filter((state) => !segmentWriter.isTaken(state))
      .toSorted((a, b) => segmentWriter.unsealedBytes(b) - segmentWriter.unsealedBytes(a));
    const begins = fullest !== undefined && (this.hasHeadroom ? segmentWriter.isIdle : !segmentWriter.hasWaiting);
    // Waiting for it would delay the trims of the segments that get ready meanwhile.
    if (begins) segmentWriter.write(fullest).catch((error: Error) => (this.#segmentFailure = error));
    // Otherwise the job would seem to work again with each attempt.
    if (due.length > 0 && segmentWriter.failure !== null) throw segmentWriter.failure;
    return begins;
  }
}
