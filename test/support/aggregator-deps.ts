// The arguments of a status aggregator for an idle instance with one Redis node.
import type { AggregatorDeps } from '../../src/features/status/aggregator.ts';

export const aggregatorDeps = (name: string, version = '1.2.3'): AggregatorDeps => ({
  measure: async () => ({
    id: name,
    name,
    version,
    startedAt: 1_000,
    state: 'ready',
    totals: { saved: 0, duplicate: 0, replayed: 0, invalid: 0, failed: 0 },
    waiting: 0,
    sources: [],
    findings: [],
  }),
  load: () => ({ busy: [], backlogs: [] }),
  isSmall: false,
  processRegistry: { roles: () => [], problems: () => [] },
  outageCause: { isDown: () => true, cpuShortage: () => null, sentinels: [] },
  problemsOfSources: async () => [],
  subscriptions: () => [],
  holding: () => null,
  backup: () => null,
  shards: () => [],
  storage: async () => ({ items: 7, usedBytes: 2, dataBytes: 1, limitBytes: 3, expired: 0, retentionMs: null }),
  channel: { publish() {}, listen: () => () => {} },
  intervalMs: 1,
});
