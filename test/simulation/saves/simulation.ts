// The way of a post or a held webhook, with a Redis that is full, slow or down: each item once, in its sender's order, and none starves.
import type { Simulation } from '../simulation.ts';
import { OUTAGES, planOf, type SavesPlan, simpler, versionsPlanOf } from './plan.ts';
import { World } from './world.ts';

export const SAVES: Simulation<SavesPlan> = {
  name: 'saves',
  planOf,
  simpler,
  async play(plan, server, detail) {
    await server.reset();
    return new World(plan, server, detail).play();
  },
  rarePaths: [
    ...OUTAGES,
    ...['busy', 'full', 'freeing_memory', 'unknown'].map((kind) => `result ${kind}`),
    ...['duplicate', 'replayed', 'overloaded', 'storage-full', 'not-replicated'].map((kind) => `answer ${kind}`),
    ...['lost', 'unanswered', 'late', 'slow', 'killed'].map((kind) => `fault ${kind}`),
    'call lock OOM',
    'call save OOM',
    'lock lost',
    'request joined',
    ...['saved', 'held', 'failed', 'passed on'].map((kind) => `webhook ${kind}`),
    'a held event is tried again',
    'the order of held events is checked',
  ],
};

export const SAVED_VERSIONS: Simulation<SavesPlan> = {
  ...SAVES,
  name: 'saved-versions',
  share: 0.25,
  planOf: versionsPlanOf,
  rarePaths: [
    ...['saved', 'replayed', 'duplicate', 'outdated', 'failed'].map((kind) => `version ${kind}`),
    ...['contested', 'unknown', 'busy'].map((kind) => `result ${kind}`),
    'failover',
  ],
};
