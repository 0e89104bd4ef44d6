// Whether another segment thread would help. Each one loads and compiles the code again, and competes with the instances.
import { cpus } from 'node:os';

/** So the backlog lasts if the archiver has urgent writes for more than two thirds of the time. */
const DRAIN_RATE = 2;
const MIN_IDLE_CORES = 0.5;
const MIN_SAMPLE_MS = 500;
const MAX_SAMPLE_MS = 5_000;

/** The time that all cores together have been idle. NaN where the system does not say. */
const idleMsOfMachine = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0) || NaN;

export class ThreadDemand {
  /** Whether the last segment took longer to store than to build. Threads then help without a core. */
  waitsForFiles = false;
  readonly #lastingMs: number;
  readonly #idleMs: () => number;
  #urgentWrites = 0;
  /** Fills while there are urgent writes, and drains while there are none. */
  #backlog = { ms: 0, atMs: 0 };
  #sample = { idleMs: 0, atMs: -Infinity, hasFreeCore: false };

  constructor(lastingMs: number, idleMs = idleMsOfMachine) {
    this.#lastingMs = lastingMs;
    this.#idleMs = idleMs;
  }

  /** An urgent write has been asked for. Returns the function to call at its end. */
  begin(): () => void {
    this.#count(1);
    return () => this.#count(-1);
  }

  /** Ask about once a second while a write waits. */
  wantsThread(hasOwnCores: boolean): boolean {
    this.#count(0);
    const hasFreeCore = hasOwnCores || this.#hasFreeCore();
    return this.#backlog.ms >= this.#lastingMs && (hasFreeCore || this.waitsForFiles);
  }

  #count(change: number): void {
    const atMs = performance.now();
    const ms = this.#backlog.ms + (atMs - this.#backlog.atMs) * (this.#urgentWrites > 0 ? 1 : -DRAIN_RATE);
    this.#backlog = { ms: Math.max(0, Math.min(ms, 2 * this.#lastingMs)), atMs };
    this.#urgentWrites += change;
  }

  #hasFreeCore(): boolean {
    const atMs = performance.now();
    const passedMs = atMs - this.#sample.atMs;
    if (passedMs >= MIN_SAMPLE_MS) {
      const idleMs = this.#idleMs();
      const isFree = passedMs <= MAX_SAMPLE_MS && idleMs - this.#sample.idleMs >= MIN_IDLE_CORES * passedMs;
      this.#sample = { idleMs, atMs, hasFreeCore: isFree || Number.isNaN(idleMs) };
    }
    return this.#sample.hasFreeCore;
  }
}
