// Runs the four jobs of the archiver, which README.md explains. A round writes segments and then writes the journal; the others run beside it.
import { MAX_GIVE_WAY_MS } from '../features/history/busy.ts';
import { explain } from '../lib/object-store/errors.ts';
import { inTime } from '../lib/object-store/in-time.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import { Overtaken } from './build-segment.ts';
import { Completeness } from './completeness.ts';
import type { Context } from './context.ts';
import { Damage } from './damage.ts';
import { Estimates } from './estimates.ts';
import { Journal } from './journal.ts';
import { besideLabel } from './labelled-store.ts';
import { type Condition, problemsIn } from './problem-report.ts';
import { ArchiveReconciler, type ReconcilerOptions } from './reconciler.ts';
import { SegmentWriter } from './segment-writer.ts';
import type { SegmentThreads } from './segment-threads.ts';
import { hasErasures, Sweeper } from './sweep.ts';
import { Trimmer } from './trim.ts';

/** The values of the metrics label `job`. `seal` writes segments. */
export const JOBS = ['journal', 'seal', 'trim', 'sweep'] as const;
export type Job = (typeof JOBS)[number];

/** A burst fills half of a small Redis in two seconds. */
const MEMORY_INTERVAL_MS = { tight: 200, relaxed: 1_000 };
const RETRY_MS = 1_000;
/** Each attempt lists files, and a bucket charges for that. */
const SWEEP_RETRY_MS = 30_000;
/** In `sweepMs`. A sweep for an erasure writes small segments, and each of them makes searches and rebuilds slower. */
const MAX_EARLY_SWEEPS = 5;
/** Instances repeat that they are busy every second, by their own clocks. */
const BUSY_FOR_MS = 3_000;

type Attempt = <T>(job: Job, run: () => Promise<T>) => Promise<T | null>;

/** The partitions whose items go into segments in this round. */
type Partitions = ReadonlySet<number>;
const NO_PARTITIONS: Partitions = new Set();

export class Archiver {
  readonly reconciler: ArchiveReconciler;
  readonly journal: Journal;
  readonly segmentWriter: SegmentWriter;
  readonly trimmer: Trimmer;
  readonly sweeper: Sweeper;
  readonly damage: Damage;
  /** When the archive last had all items of all partitions, since 1970; at first, when this process began. */
  completeAtMs = Date.now();
  /** When the last sweep began that ended well. */
  sweptAtMs = Date.now();
  /** The last states of the journal. */
  states: readonly PartitionState[] = [];
  readonly #context: Context;
  readonly #completeness = new Completeness();
  /** Why each job has failed the last time, and since when it fails. */
  readonly #failures = new Map<Job, Condition['failures'][number]>();
  #hasReported = false;
  #isFinished = false;
  #isClosed = false;
  #isGatheringDue = false;
  #givesWay = false;
  readonly #loops: PollLoop[] = [];
  readonly #running = new Set<Promise<unknown>>();
  /** Monotonic. */
  #sweepDueMs: number;
  /** When erasures have brought a sweep forward. */
  #earlySweepsMs: number[] = [];
  /** When the last sweep ended; infinite while one runs. Erasures that were seen before may be done. */
  #sweepEndedMs = Number.NEGATIVE_INFINITY;

  constructor(given: Context, options: ReconcilerOptions, threads?: SegmentThreads) {
    const context = { ...given, files: besideLabel(given.files) };
    const estimates = new Estimates();
    this.#context = context;
    this.reconciler = new ArchiveReconciler(context, options, given.files);
    this.journal = new Journal(context, this.reconciler, estimates);
    this.segmentWriter = new SegmentWriter(
      { ...context, describe: (one) => this.journal.describe(one) },
      estimates,
      threads,
    );
    this.damage = new Damage(context);
    this.trimmer = new Trimmer(context, this);
    this.sweeper = new Sweeper(context, this);
    // Soon, because an archiver that is often restarted would never sweep.
    this.#sweepDueMs = performance.now() + Math.min(context.limits.sweepMs, 3 * context.limits.erasureDelayMs);
  }

  /** What keeps the archive from working, one sentence each. */
  get problems(): readonly string[] {
    const lost = [...this.damage.lost.keys()].slice(0, 3).map((name) => `${name} is damaged or missing`);
    const cold = [...this.damage.cold.keys()].slice(0, 3).map((name) => `${name} is in a cold storage class`);
    const reasons = [...this.#failures.values()].map(({ reason }) => reason);
    const all = [...reasons, this.reconciler.problem, this.trimmer.obstacle, ...lost, ...cold];
    return [...new Set(all.filter((text) => text !== null))];
  }

  /** Runs until closed. `onResult` gets the outcome of each run; `error` is null if it ended well. */
  start(onResult: (job: Job, error: Error | null) => void): void {
    /** Null if it has failed. */
    const attempt: Attempt = async (job, run) => {
      try {
        const result = await run();
        this.#failures.delete(job);
        onResult(job, null);
        return result;
      } catch (error) {
        const sinceMs = this.#failures.get(job)?.sinceMs ?? Date.now();
        this.#failures.set(job, { job, reason: explain(error as Error), sinceMs });
        onResult(job, error as Error);
        return null;
      }
    };
    const repeat = (retryMs: number, run: () => Promise<number | null>): void => {
      const poll = async (): Promise<number> => {
        const running = run();
        this.#running.add(running);
        const pauseMs = await running;
        this.#running.delete(running);
        return pauseMs ?? Math.min(this.#context.limits.journalMs * 3, retryMs);
      };
      this.#loops.push(new PollLoop(poll, RETRY_MS));
    };
    const trim = async (): Promise<number> =>
      (await this.trimmer.relieve()) ? 0 : MEMORY_INTERVAL_MS[this.trimmer.isTight ? 'tight' : 'relaxed'];
    repeat(RETRY_MS, () => this.#round(attempt));
    repeat(RETRY_MS, () => attempt('trim', trim));
    repeat(SWEEP_RETRY_MS, () => attempt('sweep', () => this.#sweepIfDue()));
    // If it fails, the jobs fail too, and log why.
    this.#loops.push(new PollLoop(() => this.report(Date.now()).catch(() => {}), this.#context.limits.journalMs));
  }

  /** Tells the instances its problems. Without any it is silent, so that it hides none of another archiver. */
  async report(nowMs: number): Promise<void> {
    const { files, store } = this.#context;
    const condition = {
      disk: await inTime(() => files.diskSpace()).catch(() => null),
      completeAtMs: this.completeAtMs,
      failures: [...this.#failures.values()],
      givesWay: this.#givesWay,
      isSmall: this.#context.isSmall,
      mismatch: this.reconciler.problem,
      trimObstacle: this.trimmer.obstacle,
      lost: [...this.damage.lost.keys()],
      cold: [...this.damage.cold.keys()],
    };
    const texts = problemsIn(condition, nowMs);
    if (texts.length > 0 || this.#hasReported) await store.report(texts);
    this.#hasReported = texts.length > 0;
  }

  /** Begins no further job, and resolves when the running ones have ended. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const loop of this.#loops) loop.close();
    await Promise.allSettled(this.#running);
    await this.segmentWriter.settled();
  }

  /** For a stop: begins no further job, and writes journal files until the archive has all items, or `signal` aborts. */
  async finishJournal(signal: AbortSignal): Promise<void> {
    this.#isClosed = true;
    for (const loop of this.#loops) loop.close();
    const startedAtMs = Date.now();
    let isWriting = true;
    // The journal neither waits for the threads nor relies on them. Each of its files skips what their segments have by then.
    if (this.segmentWriter.threadCount > 0)
      this.#writeBacklog(() => isWriting && this.segmentWriter.threadCount > 0).catch(() => {});
    try {
      // Any other pause means that partitions are away, and the stop cannot wait for them.
      while (!signal.aborted && (await this.#journalOnce()) === 0);
    } finally {
      isWriting = false;
    }
    this.#isFinished = this.completeAtMs >= startedAtMs;
  }

  /** From the last partition on, because the journal begins with the first. */
  async #writeBacklog(isWanted: () => boolean): Promise<void> {
    const due = (await this.reconciler.states()).filter((state) => this.segmentWriter.isDue(state));
    await Promise.all(due.toReversed().map((state) => this.segmentWriter.writeAll(state, { isWanted })));
  }

  /** Since when items may be missing in the archive. Null only after `finishJournal` has succeeded. */
  get lacksSinceMs(): number | null {
    return this.#isFinished ? null : Math.min(this.completeAtMs, this.journal.lacksSinceMs ?? Infinity);
  }

  /** Writes segments first, so that under load an item is read and written once. If that fails, the journal takes all items. */
  async #round(attempt: Attempt): Promise<number | null> {
    if (await this.#mustGiveWay()) return attempt('journal', async () => RETRY_MS);
    const startedAtMs = Date.now();
    const hadFailed = this.#failures.has('seal');
    const inSegments = await attempt('seal', () => this.#writeDueSegments(startedAtMs));
    if (this.#isClosed || this.#givesWay) return null;
    const pauseMs = await attempt('journal', () => this.#journalOnce(inSegments ?? NO_PARTITIONS, startedAtMs));
    // Only one quick retry, because each round writes a journal file.
    return pauseMs !== null && inSegments === null && !hadFailed ? Math.min(pauseMs, RETRY_MS) : pauseMs;
  }

  /** Webhooks come first, as long as Redis has memory for them and the archive is not too far behind. */
  async #mustGiveWay(): Promise<boolean> {
    const mayWait =
      this.states.length > 0 &&
      this.#failures.size === 0 &&
      this.trimmer.hasHeadroom &&
      Date.now() - this.completeAtMs < MAX_GIVE_WAY_MS;
    const busyAtMs = mayWait ? await this.#context.store.busyAtMs() : null;
    return (this.#givesWay = busyAtMs !== null && Math.abs(Date.now() - busyAtMs) < BUSY_FOR_MS);
  }

  async #journalOnce(inSegments = NO_PARTITIONS, startedAtMs = Date.now()): Promise<number> {
    const { store, limits } = this.#context;
    const startedMs = performance.now();
    // Threads get no work until the next round.
    const isOverdue = (): boolean =>
      this.segmentWriter.canUseThreads && performance.now() - startedMs > limits.journalMs;
    const mustEnd = async (): Promise<boolean> => !this.#isClosed && (isOverdue() || this.#mustGiveWay());
    const { states, isComplete } = await this.journal.write(inSegments, mustEnd);
    this.states = states;
    if (states.some(hasErasures) && startedMs >= this.#sweepEndedMs) this.#sweepEarly();
    if (!isComplete) return 0;
    this.segmentWriter.journaled(states.filter(({ partition }) => !inSegments.has(partition)));
    const segmentsAtMs = this.#completeness.reachedBy(states.filter(({ partition }) => inSegments.has(partition)));
    const reachedMs = inSegments.size === 0 ? startedAtMs : segmentsAtMs;
    const hasAll = states.length === store.keyspace.partitions;
    if (hasAll && reachedMs !== null) this.completeAtMs = reachedMs;
    // From start to start, so it only slows an archiver that finds the backlog leased by others.
    if (reachedMs !== startedAtMs) return Math.min(limits.journalMs, RETRY_MS);
    return hasAll ? limits.journalMs : Math.min(limits.journalMs, 2 * RETRY_MS);
  }

  #sweepEarly(): void {
    const { sweepMs, erasureDelayMs } = this.#context.limits;
    const nowMs = performance.now();
    this.#earlySweepsMs = this.#earlySweepsMs.filter((ms) => nowMs - ms <= sweepMs);
    if (this.#sweepDueMs <= nowMs + erasureDelayMs || this.#earlySweepsMs.length >= MAX_EARLY_SWEEPS) return;
    this.#earlySweepsMs.push(nowMs);
    this.#sweepDueMs = nowMs + erasureDelayMs;
  }

  /** One segment for each partition that is due. A backlog delays the journal by one interval at most, so the largest go first. */
  async #writeDueSegments(startedAtMs: number): Promise<Partitions> {
    const endMs = performance.now() + this.#context.limits.journalMs;
    const states = await this.reconciler.states();
    this.#completeness.began(startedAtMs, states);
    await this.damage.checkLost(states);
    const due = states
      .filter((state) => this.segmentWriter.isDue(state))
      .toSorted((a, b) => this.segmentWriter.unsealedBytes(b) - this.segmentWriter.unsealedBytes(a));
    let hasFailed = false;
    const hasTime = async (): Promise<boolean> =>
      !hasFailed && performance.now() < endMs && !(await this.#mustGiveWay());
    const writes = due.map((state, i) =>
      this.segmentWriter.write(state, { isWanted: async () => (i === 0 || (await hasTime())) && !this.#isClosed }),
    );
    await Promise.all(writes.map((write) => write.catch(() => (hasFailed = true))));
    // Throws the first failure, now that this round writes no segment any more.
    await Promise.all(writes);
    return new Set(due.map(({ partition }) => partition));
  }

  async #sweepIfDue(): Promise<number> {
    const { limits } = this.#context;
    const dueMs = this.#sweepDueMs;
    if (performance.now() >= dueMs) {
      const startedAtMs = Date.now();
      this.#sweepEndedMs = Number.POSITIVE_INFINITY;
      this.#sweepDueMs = performance.now() + limits.sweepMs;
      await this.sweeper
        .sweep()
        .catch((error: unknown) => {
          this.#sweepDueMs = dueMs;
          throw error;
        })
        .finally(() => (this.#sweepEndedMs = performance.now()));
      this.sweptAtMs = startedAtMs;
      this.#isGatheringDue = true;
    } else if (this.#isGatheringDue && !(await this.#mustGiveWay())) await this.#gather();
    return Math.min(RETRY_MS, limits.journalMs);
  }

  /** Between two sweeps, so that it delays no erasure. If it fails, searches are only slower until the next time. */
  async #gather(): Promise<void> {
    this.#isGatheringDue = false;
    await this.sweeper
      .gather(
        () => !(this.#isGatheringDue ||= this.#givesWay) && !this.#isClosed && performance.now() < this.#sweepDueMs,
      )
      .catch((error: Error) => {
        if (error instanceof Overtaken) this.#isGatheringDue = true;
        else this.#context.observer.noticed('warn', `no filters were gathered: ${explain(error)}`);
      });
  }
}
