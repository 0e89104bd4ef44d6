// A plan is plain data: one or two takeovers, and what happens before, during and after each.
import type { Limits } from '../../../src/archiver/context.ts';
import type { Fault } from '../archive/plan.ts';

/** In each round, the `new` site takes over from the `old` one. */
export type Side = 'old' | 'new';
/** The holding location, the archive of the other site, and the archive and Redis of the site itself. */
export type Location = 'hold' | 'other' | 'own' | 'redis';

export type Action =
  /** A request goes to the other side if this one is not active. Items with an odd number are webhooks. */
  | { readonly do: 'send' | 'erase'; readonly at: Side; readonly item: number }
  | { readonly do: 'consume'; readonly at: Side; readonly count: number }
  /** `who` is the start of the names of processes, such as `a-` or `a-instance`. */
  | { readonly do: 'cut off'; readonly who: string; readonly from: Location; readonly ms: number }
  | { readonly do: 'turn off'; readonly at: Side; readonly ms: number }
  | { readonly do: 'destroy the old site'; readonly keepsArchive: boolean }
  | { readonly do: 'take over, too' | 'recover' }
  | { readonly do: 'failover'; readonly ms: number };

/** `atMs` counts from the start of its round, or from the end of that round's takeover. */
export type PlanEvent = (Action | Fault<Action>) & {
  readonly round: number;
  readonly since: 'start' | 'takeover';
  readonly atMs: number;
};

export type Round = {
  /** The old site of the round before goes on with its own data. Otherwise it is emptied, and starts as the standby. */
  readonly keepsData: boolean;
  /** Until the operator runs `take-over`, and from its end until the faults end. */
  readonly beforeMs: number;
  readonly afterMs: number;
};

export type Plan = {
  readonly seed: number;
  readonly partitions: number;
  readonly hasBuckets: boolean;
  /** The usual time of a call. */
  readonly redisMs: number;
  readonly filesMs: number;
  readonly limits: Partial<Limits>;
  readonly rounds: readonly Round[];
  readonly events: readonly PlanEvent[];
};

export function simplerPlans(plan: Plan): Plan[] {
  const withoutOne = plan.events.flatMap((event, i) =>
    'on' in event
      ? (event.meanwhile ?? []).map((_, n, all) => plan.events.with(i, { ...event, meanwhile: all.toSpliced(n, 1) }))
      : [],
  );
  const changes: Partial<Plan>[] = [
    { rounds: plan.rounds.slice(0, 1) },
    { partitions: 1 },
    { hasBuckets: false },
    ...withoutOne.map((events) => ({ events })),
  ];
  return changes.map((change) => ({ ...plan, ...change }));
}
