// Long work runs in slices, so that other requests get their turn. Every folder may use this.
import { setImmediate } from 'node:timers';

/** All long work shares one slice in each iteration of the event loop, so twenty large requests delay others no more than one. */
const SLICE_MS = 10;

/** Null until somebody begins the slice of this iteration. */
let sliceEndMs: number | null = null;
const waiting: (() => void)[] = [];

function isSliceOver(): boolean {
  if (sliceEndMs !== null) return performance.now() >= sliceEndMs;
  sliceEndMs = performance.now() + SLICE_MS;
  setImmediate(() => (sliceEndMs = null));
  return false;
}

function wakeNext(): void {
  if (isSliceOver()) setImmediate(wakeNext);
  else waiting.shift()?.();
}

/** Await it before each piece of long work. It returns undefined while the slice lasts. Those who wait go on in their order. */
export function yieldIfDue(): Promise<void> | undefined {
  if (!isSliceOver()) return undefined;
  setImmediate(wakeNext);
  return new Promise((resolve) => waiting.push(resolve));
}

/** Work that can pause at each `yield`. A step should take a few milliseconds at most. */
export type Steps<Result> = Generator<void, Result, void>;

/** Work that never pauses is done at once, and costs no look at the clock. */
export async function inSlices<Result>(steps: Steps<Result>): Promise<Result> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    const pause = yieldIfDue();
    if (pause !== undefined) await pause;
  }
}

/** For callers that cannot wait. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

let lastAlone: Promise<unknown> = Promise.resolve();

/** The same as `inSlices` for work that takes much memory until it ends. It begins when earlier work of this kind has ended. */
export function aloneInSlices<Result>(steps: Steps<Result>): Promise<Result> {
  const result = lastAlone.then(yieldIfDue).then(() => inSlices(steps));
  lastAlone = result.then(
    () => null,
    () => null,
  );
  return result;
}
