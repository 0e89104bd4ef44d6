// The switches that find.ts puts into the copy of the product call this. A guard is known by its index.

/** A loop without its guard may never wait, so no time limit could end it. */
const MAX_FIRINGS = 20_000;

const run = { removed: -1, firings: 0, fired: new Set<number>() };

/** Begins a run without this guard, or with all. Returns the set that gets the guards that fire in it. */
export function beginRun(removed = -1): ReadonlySet<number> {
  return Object.assign(run, { removed, firings: 0, fired: new Set<number>() }).fired;
}

export const removedGuard = (): number => run.removed;

export const isEndless = (): boolean => run.firings > MAX_FIRINGS;

export function guard(index: number, value: unknown, fires: boolean): unknown {
  if (Boolean(value) !== fires) return value;
  run.fired.add(index);
  if (index !== run.removed) return value;
  run.firings++;
  if (isEndless()) throw new Error('a loop does not end');
  return !fires;
}

/** The script adds `['fired', …]` to its replies. */
export function withoutFirings(replies: readonly (readonly unknown[])[]): unknown[] {
  const [kind, ...fired] = replies.at(-1) ?? [];
  if (kind !== 'fired') return [...replies];
  for (const index of fired) run.fired.add(Number(index));
  return replies.slice(0, -1);
}
