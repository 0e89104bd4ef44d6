// Gives the whole process the time of a scheduler, and seeded randomness. So a simulation needs a process of its own.
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { Random } from './random.ts';
import { type ScheduledEvent, Scheduler } from './scheduler.ts';
import { inNewTask } from './task.ts';

/** The wall clock at the start of each run. Far in the future, because Redis expires keys by its real clock. */
export const START_MS = 4_000_000_000_000;
export const realNowMs = performance.now.bind(performance);

let scheduler = new Scheduler();
let random = new Random();
let isInstalled = false;

export const wallMs = (): number => START_MS + Math.floor(scheduler.nowMs);

/** Begins a run. The timers of the last one never fire. Load all modules first: Node's loader must not wait for virtual time. */
export function beginVirtualTime(seed: number): Scheduler {
  if (!isInstalled) install();
  isInstalled = true;
  random = new Random(seed, 'names');
  return (scheduler = new Scheduler());
}

class Timer {
  readonly #run: () => void;
  readonly #ms: number;
  #event: ScheduledEvent | null = null;

  constructor(run: () => void, ms: number, repeats: boolean) {
    this.#ms = Math.max(1, ms);
    this.#run = () => {
      if (repeats) this.refresh();
      inNewTask(run);
    };
    this.refresh();
  }

  refresh(): this {
    this.clear();
    this.#event = scheduler.after(this.#ms, this.#run);
    return this;
  }

  clear(): void {
    if (this.#event !== null) this.#event.run = null;
  }

  readonly ref = (): this => this;
  readonly unref = (): this => this;
}

const timerOf =
  (repeats: boolean) =>
  (run: (...args: unknown[]) => void, ms = 0, ...args: unknown[]): Timer =>
    new Timer(() => run(...args), ms, repeats);

const randomBytes = (length: number): Buffer => Buffer.from(Array.from({ length }, () => 256 * random.next()));
const randomUUID = (): string =>
  randomBytes(16)
    .toString('hex')
    .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

function install(): void {
  const realClear = clearTimeout;
  const clear = (timer?: NodeJS.Timeout | Timer): void => (timer instanceof Timer ? timer.clear() : realClear(timer));
  class VirtualDate extends Date {
    constructor(time: number | string = wallMs()) {
      super(time);
    }
    static override now = wallMs;
  }
  Object.assign(globalThis, {
    setTimeout: timerOf(false),
    setInterval: timerOf(true),
    clearTimeout: clear,
    clearInterval: clear,
    Date: VirtualDate,
  });
  performance.now = () => scheduler.nowMs;
  Object.defineProperty(performance, 'timeOrigin', { value: START_MS });
  Object.assign(timers, {
    setImmediate: async () => {},
    setTimeout: (ms = 0) =>
      scheduler.isFrozen
        ? Promise.reject(new Error('it would wait and try again'))
        : new Promise<void>((resolve) => scheduler.after(ms, () => resolve())),
  });

  Math.random = () => random.next();
  Object.assign(crypto, { randomBytes, randomUUID });
  syncBuiltinESMExports();
}
