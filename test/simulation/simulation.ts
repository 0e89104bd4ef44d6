// What the command needs of a simulation. Each seed belongs to one of them.
import type { RedisServer } from './redis-server.ts';
import type { Detail, Story } from './story.ts';

/** Plain data, so that it can shrink and be saved. */
export type AnyPlan = { readonly seed: number; readonly events: readonly unknown[] };

export type Simulation<Plan extends AnyPlan = AnyPlan> = {
  readonly name: string;
  /** Its share of `--seeds` beside the other simulations, if it is less than all. */
  readonly share?: number;
  planOf(seed: number): Plan;
  play(plan: Plan, server: RedisServer, detail: Detail): Promise<Story>;
  /** Plans with a smaller deployment or simpler events, for shrinking. */
  simpler(plan: Plan): readonly Plan[];
  /** Names in `Story.counts`. A long run fails if it never reaches one of them. */
  readonly rarePaths: readonly string[];
};

/** Jobs use all cores, and most of their objects die young. These flags save about 4 % of the CPU time. */
export const JOB_FLAGS = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=32',
  '--single-threaded-gc',
  '--no-allocation-site-pretenuring',
  '--heap-growing-percent=200',
];
