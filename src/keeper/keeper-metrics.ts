// The metrics that only the keeper has.
import { type CommonLabels, createCommonMetrics, inShard } from '../lib/observability/common-metrics.ts';
import { type Keeper, NODE_STATES } from './keeper.ts';

export type KeeperMetrics = ReturnType<typeof createKeeperMetrics>;

/** `keepers` has one for each shard; undefined is a Sentinel deployment, which gets no label `shard`. */
export function createKeeperMetrics(
  labels: CommonLabels,
  keepers: ReadonlyMap<string | undefined, Pick<Keeper, 'states'>>,
) {
  const common = createCommonMetrics(labels);
  const { set } = common;
  set.gauge(
    'keeper_nodes',
    'Redis nodes by state. Without a promotable one, nothing can replace the master.',
    { state: NODE_STATES, shard: [] },
    (gauge) => {
      gauge.reset();
      for (const [shard, { states }] of keepers) {
        for (const state of NODE_STATES) {
          gauge.set({ ...inShard(shard), state }, [...states.values()].filter((one) => one === state).length);
        }
      }
    },
  );
  return {
    ...common,
    polls: set.counter(
      'keeper_polls_total',
      'Polls in which the Sentinels agreed on a master that confirmed its role.',
    ),
    priorityChanges: set.counter(
      'keeper_priority_changes_total',
      'Nodes marked as promotable (to="100") or not (to="0").',
      { to: ['0', '100'] },
    ),
    levels: set.counter(
      'keeper_levels_total',
      'Levels of the fence that were opened: for a new master, or other replicas.',
    ),
    replacements: set.counter(
      'keeper_replacements_total',
      'Failovers that were requested, because a master may lack items.',
    ),
    demotions: set.counter('keeper_demotions_total', 'Nodes that were redirected to the current master.'),
    failures: set.counter('keeper_action_failures_total', 'Changes that a node rejected or did not confirm.'),
  };
}
