// The move of a partition between the masters of a Redis Cluster.
import type { Simulation } from '../simulation.ts';
import { FAULT_KINDS, type Plan, planOf, simplerPlans } from './plan.ts';
import { RETRY_REASONS, World } from './world.ts';

export const MOVES: Simulation<Plan> = {
  name: 'moves',
  share: 0.25,
  planOf,
  play: (plan, server, detail) => new World(plan, server, detail).play(),
  simpler: simplerPlans,
  rarePaths: [
    ...FAULT_KINDS.map((kind) => `fault ${kind}`),
    ...RETRY_REASONS,
    'two moves run at once',
    'the lock refuses a request',
    'a failover loses writes',
    'a copy has lost erased items',
    'the archiver trims during a move',
    'a target hangs with the slot',
    'a planned failover',
    'a successor takes the slot',
  ],
};
