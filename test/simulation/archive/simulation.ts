// The archive: real archivers, commands and scripts, through faults, losses and the recoveries of the manual.
import type { Simulation } from '../simulation.ts';
import { withMovingItems } from './moving-items.ts';
import { FAULTS, type Plan, simplerPlans } from './plan.ts';
import { sceneOf } from './scenes.ts';
import { planOf } from './seeded-plan.ts';
import { World } from './world.ts';

export const ARCHIVE: Simulation<Plan> = {
  name: 'archive',
  planOf: (seed) => sceneOf(seed) ?? withMovingItems(planOf(seed)),
  play: (plan, server, detail) => new World(plan, server, detail).play(),
  simpler: simplerPlans,
  rarePaths: [
    ...FAULTS.map((kind) => `fault ${kind}`),
    ...'catalog erase subscription subscriptions subscriptionKey versions setup unindex lose note stub unfiled trim'
      .split(' ')
      .map((step) => `step:${step}`),
    ...['erasure', 'expiry', 'damage'].map((why) => `a segment is written again for ${why}`),
    ...['built', 'failed'].map((kind) => `a thread reports ${kind}`),
    ...['newest', 'outdated', 'unknown'].map((kind) => `an item is ${kind}`),
    'an ambush',
    'a seal loses a race',
    'a write is torn',
    'a failover takes an erasure back',
    'a volume is unmounted',
    'step:finishResize',
    'a resize refuses a save',
    'an archiver catches up',
    'Redis refuses a step',
    'repair gives up an item',
    'a late upload keeps a receipt pending',
  ],
};

export const ARCHIVED_VERSIONS: Simulation<Plan> = {
  ...ARCHIVE,
  name: 'archived-versions',
  share: 0.25,
  planOf: (seed) => ({ ...ARCHIVE.planOf(seed), hasObjects: true }),
  rarePaths: [
    'step:erasedHeads',
    'step:areErasedHeads',
    'a version follows an erased one',
    'an erased newest version is checked',
  ],
};
