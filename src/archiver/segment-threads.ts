// Worker threads that build segments under load. They write no file and commit no segment, so they can end at any time.
import { availableParallelism, totalmem } from 'node:os';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { ArchiverConfig } from './archiver-config.ts';
import type { BuiltSegment, OnProgress } from './build-segment.ts';

const PROGRAM = new URL(`segment-thread-main${extname(import.meta.url)}`, import.meta.url);
/** More than one Redis master can keep busy. */
const MAX_THREADS = 8;
/** A thread stands still while its file is written and read back, which takes long with a bucket. */
const THREADS_PER_CORE = 2;
/** With room for items of a megabyte. */
const MEMORY_BYTES = { main: 384 * 2 ** 20, thread: 200 * 2 ** 20 };
/** The rest of its memory is for Redis and the instances. */
const SHARE_OF_MACHINE = 1 / 4;
/** Silence is counted in ticks, so that a pause of the whole process ends no thread. */
const TICK_MS = 1_000;
/** A thread ends when it has sent nothing for so long. A busy one reports each read from Redis. */
const MAX_SILENCE_MS = { starting: 60_000, busy: 15_000, idle: 30_000 };
/** After a thread has failed, no other starts for so long. */
const RETRY_MS = 30_000;

/** A state counts only on the connection that confirmed it, so the thread confirms its round again. */
export type Order = { readonly state: Omit<PartitionState, 'connection'>; readonly maxBytes: number };
export type Report =
  | { readonly kind: 'ready' }
  | { readonly kind: 'progress'; readonly items: number }
  | { readonly kind: 'built'; readonly built: BuiltSegment }
  | { readonly kind: 'failed'; readonly reason: string };
type Outcome = Extract<Report, { kind: 'built' | 'failed' }>;

type Thread = {
  readonly worker: Worker;
  phase: keyof typeof MAX_SILENCE_MS;
  silentMs: number;
  readonly ticks: NodeJS.Timeout;
  job?: { readonly onProgress: OnProgress; readonly resolve: (outcome: Outcome) => void };
};

/** `limitBytes` is that of the container. Without one, Node reports 0, nothing, or more than the machine has. */
type Machine = { readonly cores: number; readonly totalBytes: number; readonly limitBytes: number };

const thisMachine = (): Machine => ({
  cores: availableParallelism(),
  totalBytes: totalmem(),
  limitBytes: process.constrainedMemory(),
});

export function maxThreadsOf(
  { isSmall, SEAL_THREADS }: Pick<ArchiverConfig, 'isSmall' | 'SEAL_THREADS'>,
  { cores, totalBytes, limitBytes } = thisMachine(),
): number {
  if (isSmall) return 0;
  const bytes = Math.min(limitBytes || Infinity, totalBytes * SHARE_OF_MACHINE);
  const fitting = Math.min(
    MAX_THREADS,
    THREADS_PER_CORE * cores,
    Math.floor((bytes - MEMORY_BYTES.main) / MEMORY_BYTES.thread),
  );
  // A single thread, or a single core, would hardly be faster than the main thread.
  return SEAL_THREADS ?? (fitting < 2 || cores < 2 ? 0 : fitting);
}

export const startSegmentThread = (config: ArchiverConfig): Worker =>
  new Worker(PROGRAM, { name: 'seal', workerData: config });

type SegmentThreadsDeps = {
  readonly maxThreads: number;
  /** Whether the operator has provided cores for them. A busy machine can still have some reserved for a container. */
  readonly hasOwnCores?: boolean;
  readonly start: () => Worker;
  readonly noticed: (level: 'info' | 'warn', text: string) => void;
};

export class SegmentThreads {
  /** Called when `count` may have changed. */
  onChange = (): void => {};
  readonly #deps: SegmentThreadsDeps;
  readonly #threads = new Set<Thread>();
  /** Monotonic. */
  #nextStartMs = 0;

  constructor(deps: SegmentThreadsDeps) {
    this.#deps = deps;
  }

  get isEnabled(): boolean {
    return this.#deps.maxThreads > 0;
  }

  get hasOwnCores(): boolean {
    return this.#deps.hasOwnCores === true;
  }

  /** Of those that can build. */
  get count(): number {
    return [...this.#threads].filter(({ phase }) => phase !== 'starting').length;
  }

  /** Starts one more if it may, but not several at the same moment. */
  grow(): void {
    if (this.#threads.size >= this.#deps.maxThreads || performance.now() < this.#nextStartMs) return;
    this.#nextStartMs = performance.now() + TICK_MS / 2;
    try {
      this.#watch(this.#deps.start());
    } catch (error) {
      this.#noteFailure((error as Error).message);
    }
  }

  /** Null if no thread is idle. Always takes the oldest, so that those which are not needed can end. */
  async build(order: Order, onProgress: OnProgress): Promise<Outcome | null> {
    const thread = [...this.#threads].find(({ phase }) => phase === 'idle');
    if (thread === undefined) return null;
    thread.worker.postMessage(order, []);
    thread.phase = 'busy';
    thread.silentMs = 0;
    return new Promise((resolve) => (thread.job = { onProgress, resolve }));
  }

  close(): void {
    this.#nextStartMs = Infinity;
    for (const thread of this.#threads) this.#end(thread, 'the archiver stops');
  }

  #watch(worker: Worker): void {
    const ticks = setInterval(() => this.#tick(thread), TICK_MS);
    const thread: Thread = { worker, phase: 'starting', silentMs: 0, ticks };
    this.#threads.add(thread);
    worker.on('message', (report: Report) => this.#heard(thread, report));
    worker.on('error', (error: Error) => this.#fail(thread, error.message));
    worker.on('exit', (code) => this.#fail(thread, `it has ended with code ${code}`));
  }

  #heard(thread: Thread, report: Report): void {
    if (!this.#threads.has(thread)) return;
    thread.silentMs = 0;
    if (report.kind === 'progress') return thread.job?.onProgress(report.items);
    thread.phase = 'idle';
    if (report.kind !== 'ready') return thread.job?.resolve(report);
    this.#deps.noticed('info', `started sealing thread ${this.count} of at most ${this.#deps.maxThreads}`);
    this.onChange();
  }

  #tick(thread: Thread): void {
    thread.silentMs += TICK_MS;
    if (thread.silentMs < MAX_SILENCE_MS[thread.phase]) return;
    if (thread.phase === 'idle') this.#end(thread, 'it was idle');
    else this.#fail(thread, `it has not responded for ${thread.silentMs / 1_000} s`);
  }

  #fail(thread: Thread, reason: string): void {
    if (!this.#threads.has(thread)) return;
    this.#noteFailure(reason);
    this.#end(thread, reason);
  }

  #noteFailure(reason: string): void {
    this.#nextStartMs = performance.now() + RETRY_MS;
    this.#deps.noticed('warn', `a sealing thread has failed, and the archiver goes on without it: ${reason}`);
  }

  #end(thread: Thread, reason: string): void {
    this.#threads.delete(thread);
    clearInterval(thread.ticks);
    void thread.worker.terminate();
    thread.job?.resolve({ kind: 'failed', reason });
    this.onChange();
  }
}
