// Metrics that instances and keepers share: process, requests and Redis connections.
import { collectDefaultMetrics } from 'prom-client';
import { addEventLoopDelay } from './event-loop-delay.ts';
import { standardOutput } from './log-output.ts';
import type { Logger } from './logger.ts';
import { MetricSet } from './metric-set.ts';
import { makeSparse } from './sparse-histogram.ts';

export type CommonMetrics = ReturnType<typeof createCommonMetrics>;

export type CommonLabels = {
  readonly connections: readonly string[];
  readonly buildInfo: { readonly version: string; readonly node: string };
};

/** The label of a shard; none without a Redis Cluster. */
export const inShard = (shard: string | undefined): { shard?: string } => (shard === undefined ? {} : { shard });

export function createCommonMetrics({ connections, buildInfo }: CommonLabels) {
  const set = new MetricSet();
  // Its monitor of the event loop cannot be turned off.
  collectDefaultMetrics({ register: set.registry, eventLoopMonitoringPrecision: 3_600_000 });
  addEventLoopDelay(set);
  // These gauges have names of counters, which promtool rejects. Gauges without "_total" have the same values.
  for (const kind of ['handles', 'requests', 'resources']) {
    set.registry.removeSingleMetric(`nodejs_active_${kind}_total`);
  }
  const version = set.gauge('build_info', 'Always 1. The labels show the version.', { version: [], node: [] });
  version.set(buildInfo, 1);
  set.counterOf(
    'log_lines_lost_total',
    'Log lines that could not be written, for example on a full disk.',
    () => standardOutput.lostLines,
  );
  return {
    set,
    registry: set.registry,
    httpRequestDuration: makeSparse(
      set.histogram(
        'http_request_duration_seconds',
        'Time from the first byte of a request to the last byte of its response.',
        { method: [], route: [], status_code: [] },
      ),
      set.registry,
    ),
    redisConnectionUp: set.gauge(
      'redis_connection_up',
      'Ready Redis connections, by name. Several are normal for "sentinel" (one per Sentinel) and in a Redis Cluster.',
      { connection: connections },
    ),
    redisReconnects: set.counter('redis_reconnects_total', 'Reconnection attempts.', { connection: connections }),
    redisMasterChanges: set.counter('redis_master_changes_total', 'Times that another node became master.', {
      shard: 'optional',
    }),
  };
}

/** Logs and counts changes of the Redis connections. */
export function observeConnections(metrics: CommonMetrics, logger: Logger) {
  return {
    up(connection: string, shard?: string) {
      metrics.redisConnectionUp.inc({ connection });
      logger.info({ connection, shard }, 'connected to Redis');
    },
    down(connection: string, shard?: string) {
      metrics.redisConnectionUp.dec({ connection });
      logger.warn({ connection, shard }, 'connection to Redis closed');
    },
    reconnecting: (connection: string) => metrics.redisReconnects.inc({ connection }),
    failed: (connection: string, error: Error, shard?: string) =>
      logger.warn({ connection, shard, reason: error.message }, 'no connection to Redis'),
    masterChanged(master: string, shard?: string) {
      metrics.redisMasterChanges.inc(inShard(shard));
      logger.warn({ master, shard }, 'another node is master');
    },
  };
}
