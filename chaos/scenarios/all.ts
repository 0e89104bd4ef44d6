// Every scenario in the order of the runs.
import { isInNamespace } from '../system/namespace.ts';
import { ARCHIVE_AND_REDIS } from './archive-and-redis.ts';
import { ARCHIVERS } from './archivers.ts';
import { BURST } from './bursts.ts';
import { CUTS } from './cuts.ts';
import { SAVING_HELD } from './saving-held.ts';
import { HOLDING, HOLDING_IN_BUCKET } from './holding.ts';
import { INSTANCES } from './instances.ts';
import { MANAGED } from './managed.ts';
import { MASTERS } from './masters.ts';
import { archiveNemesis, nemesis } from './nemesis.ts';
import { PLANNED_STOPS } from './planned-stops.ts';
import { POWER } from './power.ts';
import { PROMOTIONS } from './promotions.ts';
import { PUSHES } from './pushes.ts';
import { REPLICAS } from './replicas.ts';
import { ROLLING } from './rolling.ts';
import { SCALING } from './scaling.ts';
import type { Scenario } from './scenario.ts';
import { SENTINELS } from './sentinels.ts';
import { SHARDS } from './shards.ts';
import { SMALL } from './small.ts';
import { STORES } from './stores.ts';
import { VERSIONS } from './versions.ts';

const withVersions = (scenario: Scenario): Scenario => ({ ...scenario, postsVersions: true });

export const SCENARIOS: readonly Scenario[] = [
  ...INSTANCES.map(withVersions),
  ...ROLLING,
  PLANNED_STOPS,
  ...CUTS,
  ...MASTERS.map(withVersions),
  ...PROMOTIONS.map(withVersions),
  ...POWER,
  ...REPLICAS,
  ...SENTINELS,
  ...SHARDS,
  ...STORES,
  ...PUSHES,
  nemesis(isInNamespace()),
  ...VERSIONS,
  ...ARCHIVERS,
  ...ARCHIVE_AND_REDIS,
  archiveNemesis(isInNamespace()),
  ...SCALING,
  ...HOLDING,
  ...SAVING_HELD,
  BURST,
  ...HOLDING_IN_BUCKET,
  ...MANAGED,
  ...SMALL,
];
