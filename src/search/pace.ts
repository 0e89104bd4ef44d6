// Lists and searches share the event loop with saves, so they work in short slices and rest in between.
import { setTimeout } from 'node:timers/promises';

/** Await it before each piece of work. */
export type Pace = () => Promise<void>;

const SLICE_MS = 2;
const REST_MS = 1;

/** All who use it share one slice. */
export function createPace(): Pace {
  let sliceEndMs = 0;
  let rest: Promise<void> | null = null;
  const takeRest = async (): Promise<void> => {
    await setTimeout(REST_MS);
    sliceEndMs = performance.now() + SLICE_MS;
    rest = null;
  };
  return async () => {
    if (performance.now() >= sliceEndMs) await (rest ??= takeRest());
  };
}
