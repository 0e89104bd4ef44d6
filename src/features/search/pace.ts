// Lists and searches share the event loop with saves, so they work in short slices and rest in between.
import { setImmediate, setTimeout } from 'node:timers/promises';

/** Await it before each piece of work. It returns undefined while the slice lasts. */
export type YieldToEventLoop = () => Promise<void> | undefined;

const SLICE_MS = 2;
const REST_MS = 1;
/** So that a search still ends while saves never do. */
const MAX_RESTS = 20;

/** All who use it share one slice. While `isSaving`, the rest goes on: a save needs several turns of the event loop. */
export function createPace(isSaving: () => boolean): YieldToEventLoop {
  /** Null until somebody begins the next slice. */
  let sliceEndMs: number | null = 0;
  let rest: Promise<void> | null = null;
  const takeRest = async (): Promise<void> => {
    for (let rests = 0; rests === 0 || (rests < MAX_RESTS && isSaving()); rests++) await setTimeout(REST_MS);
    sliceEndMs = null;
    rest = null;
  };
  const isSliceOver = (): boolean => performance.now() >= (sliceEndMs ??= performance.now() + SLICE_MS);
  const pause = async (): Promise<void> => {
    do {
      await (rest ??= takeRest());
      // One after the other, so that each sees how much of the slice is left.
      await setImmediate();
    } while (isSliceOver());
  };
  return () => (isSliceOver() ? pause() : undefined);
}
