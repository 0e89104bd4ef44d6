// For plans in which the archiver reads a subscription in several steps: its items move between these steps.
import { Random } from '../random.ts';
import type { Action, Fault, Plan, PlanEvent } from './plan.ts';

const MOVES: readonly Action[] = [
  { do: 'retry parked' },
  { do: 'retry parked' },
  { do: 'consume', count: 10, disposition: 'park' },
  { do: 'consume', count: 1, disposition: 'done' },
  { do: 'consume', count: 3, disposition: 'retry' },
];

export function withMovingItems(plan: Plan): Plan {
  const random = new Random(plan.seed, 'moving items');
  if (!plan.hasSubscription || random.chance(0.4)) return plan;
  const events = Array.from({ length: 4 }, (): PlanEvent[] => {
    const [atMs, ms] = [random.between(500, plan.durationMs - 3_000), random.between(20, 200)];
    const moves = Array.from({ length: random.one([1, 2]) }, () => ({
      afterMs: random.between(1, ms),
      ...random.one(MOVES),
    }));
    const pause: Fault = {
      on: random.one(['redis:zscan', 'redis:zrange', 'redis:zrange', 'redis:hscan', 'step:subscriptions']),
      do: 'pause',
      ms,
      skip: random.one([0, 0, 1, 3]),
      meanwhile: [...moves, { afterMs: ms + 600, do: 'try a rebuild' }],
    };
    return [
      { atMs, do: 'consume', count: random.one([1, 3]), disposition: 'park' },
      { atMs, ...pause },
    ];
  });
  return {
    ...plan,
    limits: { ...plan.limits, entriesPerStep: random.one([1, 2, 3]) },
    events: [...plan.events, ...events.flat()].toSorted((a, b) => a.atMs - b.atMs),
  };
}
