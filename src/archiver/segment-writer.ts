// Writes segments. Their items are read from Redis, so journal files are never merged, only deleted.
import pLimit from 'p-limit';
import type { Segment } from '../features/archive/format/names.ts';
import { writeVerified } from '../lib/object-store/file-store.ts';
import { isAfter, msOf } from '../model/log-id.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { memberOf } from '../features/archive/redis/catalog.ts';
import { buildNext, type BuiltSegment, type OnProgress, Overtaken } from './build-segment.ts';
import type { Context } from './context.ts';
import type { Estimates } from './estimates.ts';
import { PartitionLeases } from './partition-lease.ts';
import type { SegmentThreads } from './segment-threads.ts';
import { ThreadDemand } from './thread-demand.ts';
import { upload } from './uploads.ts';

/**
 * Of a full segment. A partition that gets so much between two journal files gets a segment at once, and the journal leaves its
 * items out. Its growth counts and not its size, so that a quiet service keeps its large segments.
 */
const BUSY_SHARE = 1 / 4;
/** Slow cores are busy with less, see `#busyBytes`. This bounds the number of their files. */
const MIN_BUSY_SHARE = 1 / 32;
/** Of its interval. The rest is for the trims, which need the same thread. */
const JOURNAL_TIME_SHARE = 1 / 2;
/** An urgent write asks for another thread each time it has waited so long for its turn. */
const GROW_AFTER_MS = 1_000;

type WriteOptions = {
  /** Asked when its turn has come. */
  readonly isWanted?: () => Promise<boolean> | boolean;
  /** Whether to write although another archiver has leased the partition. */
  readonly isForced?: boolean;
};

export type SegmentWriterContext = Context & {
  /** Resolves when a journal file describes the partition. No rebuild could use a segment before that. */
  readonly describe: (partition: number) => Promise<void>;
};

export class SegmentWriter {
  /** Why the last write has failed, or null. */
  failure: Error | null = null;
  readonly #context: SegmentWriterContext;
  readonly #estimates: Estimates;
  readonly #threads: SegmentThreads | undefined;
  readonly #demand: ThreadDemand;
  readonly #leases: PartitionLeases;
  /** One for each thread. Beside threads, the main thread builds nothing, or it would delay their files and the trims. */
  readonly #queue = pLimit(1);
  /** The write of each partition that runs, or waits for its turn. None rejects. */
  readonly #begun = new Map<number, Promise<void>>();
  /** For each master that lacks memory, from which size its partitions are due, and until when. */
  readonly #early = new Map<string, { readonly minBytes: number; readonly untilMs: number }>();
  /** How many items each partition had saved when the journal last took all of them. */
  readonly #journaled = new Map<number, number>();

  constructor(
    context: SegmentWriterContext,
    estimates: Estimates,
    threads?: SegmentThreads,
    demand = new ThreadDemand(context.limits.journalMs),
  ) {
    this.#context = context;
    this.#estimates = estimates;
    this.#leases = new PartitionLeases(context);
    this.#threads = threads;
    this.#demand = demand;
    if (threads) threads.onChange = () => void (this.#queue.concurrency = Math.max(1, threads.count));
  }

  get threadCount(): number {
    return this.#threads?.count ?? 0;
  }

  get canUseThreads(): boolean {
    return this.#threads?.isEnabled === true;
  }

  get isIdle(): boolean {
    return this.#begun.size === 0;
  }

  /** Whether a write waits for its turn. */
  get hasWaiting(): boolean {
    return this.#begun.size > this.#queue.concurrency;
  }

  /** Whether this archiver or another one is writing a segment of the partition. */
  isTaken(state: PartitionState): boolean {
    return this.#begun.has(state.partition) || this.#leases.isLeased(state);
  }

  unsealedBytes({ saved, sealedItems, oldestUnsealed }: PartitionState): number {
    return oldestUnsealed === null ? 0 : Math.max(1, saved - sealedItems) * this.#estimates.itemBytes;
  }

  /** The journal has all items of these states. */
  journaled(states: readonly PartitionState[]): void {
    for (const { partition, saved } of states) this.#journaled.set(partition, saved);
  }

  /** This master lacks memory, so its partitions are due from this size on. A journal file with their items would free nothing. */
  hurry(shard: string, minBytes: number): void {
    this.#early.set(shard, { minBytes, untilMs: performance.now() + this.#context.limits.journalMs });
  }

  isDue(state: PartitionState): boolean {
    const { segmentBytes, segmentAfterMs } = this.#context.limits;
    // Only the index knows items that have expired before they reached a segment.
    if (isAfter(state.left, state.sealed)) return true;
    if (state.oldestUnsealed === null) return false;
    if (this.#isUrgent(state)) return true;
    return this.unsealedBytes(state) >= segmentBytes || Date.now() - msOf(state.oldestUnsealed) >= segmentAfterMs;
  }

  /** Writes the next segment of a partition. Returns null if it is not wanted, or if another segment has or takes these items. */
  async write(
    state: PartitionState,
    { isWanted = () => true, isForced = false }: WriteOptions = {},
  ): Promise<Segment | null> {
    const { partition } = state;
    while (this.#begun.has(partition)) await this.#begun.get(partition);
    const endDemand = this.canUseThreads && this.#isUrgent(state) ? this.#demand.begin() : null;
    const grow = (): unknown =>
      endDemand !== null && this.#demand.wantsThread(this.#threads?.hasOwnCores === true) && this.#threads?.grow();
    const waiting = setInterval(grow, GROW_AFTER_MS).unref();
    const writing = this.#queue(async () => {
      clearInterval(waiting);
      return (await isWanted()) ? this.#writeNow(state, isForced) : null;
    });
    const end = (): void => {
      this.#begun.delete(partition);
      endDemand?.();
    };
    this.#begun.set(partition, writing.then(end, end));
    return writing;
  }

  /** Writes all items of this state into segments. By default it ignores leases, so that no erasure and no command waits for one. */
  async writeAll(first: PartitionState, options: WriteOptions = { isForced: true }): Promise<void> {
    for (let state = first; isAfter(state.tail, state.sealed);) {
      const segment = await this.write(state, options);
      if (segment === null) throw new Overtaken('another archiver is sealing');
      state = { ...state, sealed: segment.last, sealedItems: state.sealedItems + segment.items };
    }
  }

  /** Resolves when no write runs. */
  async settled(): Promise<void> {
    while (!this.isIdle) await Promise.all(this.#begun.values());
  }

  /** The partitions of a quiet service also get full at the same time, but they are not worth a thread. */
  #isUrgent(state: PartitionState): boolean {
    const { segmentBytes } = this.#context.limits;
    const early = this.#early.get(state.shard);
    const minBytes = early !== undefined && performance.now() < early.untilMs ? early.minBytes : Infinity;
    if (this.unsealedBytes(state) >= Math.min(minBytes, (1 + BUSY_SHARE) * segmentBytes)) return true;
    const newItems = state.saved - Math.max(state.sealedItems, this.#journaled.get(state.partition) ?? state.saved);
    return newItems * this.#estimates.itemBytes >= this.#busyBytes();
  }

  /** The journal has one thread. It must not take more than it writes in time, while other threads could write it into a segment. */
  #busyBytes(): number {
    const { limits, store } = this.#context;
    const usualBytes = BUSY_SHARE * limits.segmentBytes;
    if (!this.canUseThreads) return usualBytes;
    const bytesInTime = this.#estimates.bytesPerMs * limits.journalMs * JOURNAL_TIME_SHARE;
    return Math.min(
      usualBytes,
      Math.max(MIN_BUSY_SHARE * limits.segmentBytes, bytesInTime / store.keyspace.partitions),
    );
  }

  async #writeNow(state: PartitionState, isForced: boolean): Promise<Segment | null> {
    const { observer, describe } = this.#context;
    const lease = await this.#leases.take(state, { isForced, freesMemory: this.failure === null });
    if (lease === null) return null;
    let readItems = 0;
    let segment: Segment | null = null;
    try {
      await describe(state.partition);
      const startedMs = performance.now();
      const built = await this.#build(state, (items) => {
        readItems = items;
        lease.renew();
      });
      const buildMs = performance.now() - startedMs;
      this.#estimates.measured({ items: built.segment.items, lineBytes: built.lineBytes, buildMs });
      segment = await this.#commit(state, built);
      this.#demand.waitsForFiles = performance.now() - startedMs > 2 * buildMs;
      this.failure = null;
    } catch (error) {
      if (!(error instanceof Overtaken)) throw (this.failure = error as Error);
    } finally {
      if (segment === null) {
        observer.sealedInVain(readItems);
        await lease.release();
      }
    }
    return segment;
  }

  /** What a thread cannot build is built here. So no fault of a thread fails a write, and any other error keeps its class. */
  async #build(state: PartitionState, onProgress: OnProgress): Promise<BuiltSegment> {
    const { store, limits, observer } = this.#context;
    const maxBytes = limits.segmentBytes;
    const { connection: _, ...marks } = state;
    // Reading the whole index for expired items shows no progress, so a thread would seem to hang.
    const readsIndex = isAfter(state.left, state.sealed);
    const outcome = readsIndex ? null : await this.#threads?.build({ state: marks, maxBytes }, onProgress);
    if (outcome?.kind === 'built') return outcome.built;
    const built = await buildNext(store, state, { maxBytes, onProgress });
    if (outcome)
      observer.noticed('warn', `the main thread has taken over a segment from a sealing thread: ${outcome.reason}`);
    return built;
  }

  /** Null if another archiver was faster; a sweep removes the file. */
  async #commit(state: PartitionState, { segment, bytes }: BuiltSegment): Promise<Segment | null> {
    const { files, store, observer, probe } = this.#context;
    const { name, after, last, items } = segment;
    const content = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    await upload(this.#context, [state], () => writeVerified(files, name, content));
    await probe?.('segment-written');
    const sealedItems = last === state.tail ? state.saved : state.sealedItems + items;
    if (!(await store.step(state, 'seal', { after, last, member: memberOf(segment), sealedItems }))) return null;
    // An archiver that starts under load may never journal this partition, and must see its growth all the same.
    if (!this.#journaled.has(state.partition)) this.#journaled.set(state.partition, sealedItems);
    await probe?.('sealed');
    observer.sealed(segment);
    return segment;
  }
}
