// Composition root of the keeper: opens its parts, connects them, and closes them in reverse order.
import { buildHealthApp } from '../http/routes/health/health-app.ts';
import { urlOf } from '../http/server/base-app.ts';
import { observeConnections } from '../lib/observability/common-metrics.ts';
import type { Logger } from '../lib/observability/logger.ts';
import { Readiness } from '../lib/observability/readiness.ts';
import { accessOf, ConfigError, type Environment, readSettings } from '../app/config.ts';
import type { Running } from '../app/entry.ts';
import { settingsSchema } from '../app/settings.ts';
import { watchMasters } from '../redis/masters/master-watch.ts';
import { VIEW_OF_KEEPERS } from '../redis/masters/times.ts';
import type { Poll } from '../redis/masters/watched-shard.ts';
import { createKeeperMetrics, type KeeperMetrics } from './keeper-metrics.ts';
import { Keeper, type KeeperObserver } from './keeper.ts';
import { ShardNodes } from './shard-nodes.ts';
import { Spread } from './spread.ts';

/** Some of the service's settings. */
export const keeperSchema = settingsSchema.pick({
  HOST: true,
  PORT: true,
  LOG_LEVEL: true,
  REDIS_SENTINELS: true,
  REDIS_CLUSTER: true,
  REDIS_MASTER_NAME: true,
  DURABILITY: true,
  REDIS_USERNAME: true,
  REDIS_PASSWORD: true,
  SENTINEL_USERNAME: true,
  SENTINEL_PASSWORD: true,
  REDIS_TLS_CA: true,
  SHUTDOWN_GRACE_MS: true,
});

type KeeperConfig = Readonly<ReturnType<typeof keeperSchema.parse>>;

/** Reads the settings of the keeper. Throws `ConfigError` like `loadConfig`. */
export function loadKeeperConfig(env: Environment, readFile: (path: string) => string): KeeperConfig {
  const config = readSettings(keeperSchema, env, readFile);
  if ((config.REDIS_SENTINELS === undefined) === (config.REDIS_CLUSTER === undefined)) {
    throw new ConfigError('set either REDIS_SENTINELS or REDIS_CLUSTER');
  }
  return config;
}

/** Without a fresh view for this long, the keeper reports that it is not ready. */
const IDLE_TOLERANCE_MS = 15_000;

/**
 * Starts the keeper and resolves when its port listens. /readyz is ready once the keeper sees the deployment, or all shards of a
 * cluster, and each master with replicas has a promotable one.
 */
export async function startKeeper(config: KeeperConfig, version: string, logger: Logger): Promise<Running> {
  await using undo = new AsyncDisposableStack();
  /** By the name of their shard; undefined for a Sentinel deployment. */
  const keepers = new Map<string | undefined, Keeper>();
  const spread = new Spread();
  const buildInfo = { version, node: process.version };
  const metrics = createKeeperMetrics({ connections: ['watch', 'sentinel'], buildInfo }, keepers);
  const readiness = new Readiness(IDLE_TOLERANCE_MS);
  const access = accessOf(config);
  const observer = observeKeeper(metrics, logger);
  const connections = observeConnections(metrics, logger);
  undo.defer(async () => void (await Promise.all([...keepers.values()].map((keeper) => keeper.close()))));

  async function handle(poll: Poll, shard?: string): Promise<void> {
    const keeper = keepers.get(shard) ?? new Keeper(new ShardNodes(access, config.DURABILITY !== 'memory'), observer);
    keepers.set(shard, keeper);
    if (poll.confirmed !== null) metrics.polls.inc();
    readiness.storeResponded(poll.confirmed !== null);
    await keeper.update(poll);
    const all = [...keepers.values()];
    const next = spread.update(keepers, performance.now());
    if (next !== null) await all.find(({ states }) => states.has(next))?.promote(next);
    // The start of the deployment waits for this: until now, a failed master could not be replaced.
    if (all.some(({ canFailOver }) => canFailOver) && all.every(({ canFailOver, isAlone }) => canFailOver || isAlone)) {
      readiness.started();
    }
  }

  const watch = watchMasters(access, connections, {
    ...VIEW_OF_KEEPERS,
    partitions: 0,
    setsPace: true,
    onMasterChange: ({ label }, master) => connections.masterChanged(master, label),
    onPoll: ({ label }, poll) => void handle(poll, label),
    onShardRemoved({ label }) {
      void keepers.get(label)?.close();
      keepers.delete(label);
    },
  });
  undo.defer(() => watch.close());
  const app = await buildHealthApp({ logger, metrics, readiness, isTrustedProxy: () => false });
  undo.defer(() => app.close());
  await app.listen({ host: config.HOST, port: config.PORT });
  const parts = undo.move();
  return { url: urlOf(app), close: () => parts.disposeAsync() };
}

function observeKeeper(metrics: KeeperMetrics, logger: Logger): KeeperObserver {
  return {
    done(node, action) {
      if (action.kind === 'promote') {
        logger.warn({ node }, 'a replica becomes master, because most masters were on one host');
      } else if (action.kind === 'help') {
        logger.warn({ node }, 'a replica has all items, but the Sentinels did not promote it: they can now');
      } else if (action.kind === 'open') {
        metrics.levels.inc();
        logger.info(
          { node, number: action.level.number, members: action.level.members.join() },
          'a master has a new level',
        );
      } else if (action.kind === 'replace') {
        metrics.replacements.inc();
        logger.warn({ node, best: action.best.join() }, 'a master may lack items, so a failover was requested');
      } else if (action.kind === 'follow') {
        metrics.demotions.inc();
        logger.warn({ node, master: action.master }, 'a node was redirected to the new master');
      } else {
        metrics.priorityChanges.inc({ to: String(action.priority) });
        logger.info({ node }, action.priority === 0 ? 'a node can no longer be promoted' : 'a node can be promoted');
      }
    },
    failed(node, action, error) {
      metrics.failures.inc();
      logger.warn({ node, action: action.kind, reason: error.message }, 'a node rejected a command');
    },
  };
}
