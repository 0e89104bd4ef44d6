// Faults of the storage that report no error: a write stores wrong bytes, or reaches the empty folder of an unmounted volume.
import { Random } from '../random.ts';
import type { Action, PlanEvent } from './plan.ts';

/** Only a segment gets a wrong byte, and no list of erased ids is torn: a rebuild would refuse these files by design. */
const TORN = [
  { folder: 'items', isCut: false },
  { folder: 'items', isCut: false },
  { folder: 'items', isCut: true },
  { folder: 'journal', isCut: true },
] as const;

export function tornWritesOf(seed: number, durationMs: number): PlanEvent[] {
  const random = new Random(seed, 'torn writes');
  return Array.from({ length: random.one([0, 0, 0, 1, 3]) }, () => ({
    atMs: random.between(300, durationMs),
    do: 'tear a write',
    ...random.one(TORN),
    crashes: random.chance(0.5),
  }));
}

/** The volume goes away while a write is on its way, so that only a look after the write can notice it. */
export function unmountsOf(seed: number, durationMs: number): PlanEvent[] {
  const random = new Random(seed, 'unmounts');
  return Array.from({ length: random.one([0, 1, 2]) }, () => {
    const unmount: Action = { do: 'unmount', ms: random.between(1_500, 4_000) };
    const on = random.one(['write:items', 'write:items', 'write:journal', 'write:erased']);
    const meanwhile = [{ afterMs: 1, ...unmount }];
    return { atMs: random.between(2_000, durationMs), on, of: 'A', do: 'slow', ms: 50, meanwhile };
  });
}
