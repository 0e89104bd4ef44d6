// Opens a Sentinel deployment and the Redis Cluster to which its partitions move, see docs/redis.md#several-redis-masters.
import { PollLoop } from '../../lib/poll-loop.ts';
import type { StoreTarget } from '../../redis/connection/connection-options.ts';
import { IN_CLUSTER, partitionLockKey } from '../../redis/data/keys.ts';
import { allPartitions, type Shard, type Shards } from '../../redis/data/shards.ts';
import { openMasters, type Topology, type TopologyObserver, type TopologySettings } from './open-masters.ts';

const POLL_INTERVAL_MS = 50;
/** Instances trust polled locks for this time, so the cluster accepts saves only after it. */
export const LOCKS_MAX_AGE_MS = 300;

/** Returns at once, even if Redis is unreachable. */
export function openMigration(settings: TopologySettings, observer: TopologyObserver): Topology {
  const { access, keyspace, guardShard } = settings;
  const { target } = access;
  if (target.kind !== 'migrating') throw new TypeError('The target is not a set that moves to a cluster.');
  /** The lock of each partition in the Sentinel deployment: null, IN_CLUSTER, or the process that moves it now. */
  let locks: readonly (string | null)[] = [];
  const hasMoved = (partition: number): boolean => locks[partition] === IN_CLUSTER;
  const open = (one: StoreTarget, has: (partition: number) => boolean): Topology =>
    openMasters(
      {
        ...settings,
        access: { ...access, target: one, isMigrating: true },
        guardShard: guardShard && ((partitions) => guardShard(() => partitions().filter(has))),
      },
      observer,
    );
  const sentinel = open(target.from, (partition) => !hasMoved(partition));
  const cluster = open(target.to, hasMoved);
  const [former] = sentinel.shards.all as readonly [Shard];

  let polledAtMs = Number.NEGATIVE_INFINITY;
  const polls = new PollLoop(async (startedAtMs) => {
    // Reading `all` opens the connections to the cluster. The import waits until every instance and archiver has them.
    void cluster.shards.all;
    const partitions = allPartitions({ partitions: keyspace.possiblePartitions });
    const names = partitions.map((partition) => partitionLockKey(keyspace, partition));
    const reply = await former.commands.mget(names).catch(() => null);
    if (reply !== null) [locks, polledAtMs] = [reply, startedAtMs];
  }, POLL_INTERVAL_MS);
  const hasBegun = (): boolean => locks.includes(IN_CLUSTER);
  const isComplete = (): boolean => locks.every((lock) => lock === IN_CLUSTER);

  const shards: Shards = {
    keyspace,
    isCluster: true,
    get all() {
      return [...(isComplete() ? [] : [former]), ...(hasBegun() ? cluster.shards.all : [])];
    },
    shardOf(partition) {
      if (hasMoved(partition)) return cluster.shards.shardOf(partition);
      if (locks[partition] === null && performance.now() - polledAtMs <= LOCKS_MAX_AGE_MS) return former;
      throw new Error(`CLUSTERDOWN partition ${partition} is being moved, or the Sentinel set does not respond`);
    },
    partitionsOf: (shard) =>
      shard === former
        ? allPartitions(keyspace).filter((partition) => !hasMoved(partition))
        : cluster.shards.partitionsOf(shard).filter(hasMoved),
  };
  const both = [sentinel, cluster];
  /** Those with partitions. */
  const used = (): readonly Topology[] => (!hasBegun() ? [sentinel] : isComplete() ? [cluster] : both);
  return {
    shards,
    checks: {
      get problems() {
        return both.flatMap(({ checks }) => checks.problems);
      },
      get obstacles() {
        const found = used().map(({ checks }) => checks.obstacles);
        return found.includes(null) ? null : found.flatMap((obstacles) => obstacles ?? []);
      },
      get savesForbiddenBy() {
        return used().find(({ checks }) => checks.savesForbiddenBy !== null)?.checks.savesForbiddenBy ?? null;
      },
      noteDataLoss: (report) => sentinel.checks.noteDataLoss(report),
      hasLayout(error) {
        for (const { checks } of both) checks.hasLayout(error);
      },
    },
    // Other instances may know only one of them.
    statusChannel: {
      publish(text) {
        for (const { statusChannel } of both) statusChannel.publish(text);
      },
      listen(onText) {
        const stops = both.map(({ statusChannel }) => statusChannel.listen(onText));
        return () => stops.forEach((stop) => stop());
      },
    },
    shardReports: () => both.flatMap((topology) => topology.shardReports()),
    allShardReports: () => both.flatMap((topology) => topology.allShardReports()),
    async close(graceMs) {
      polls.close();
      await Promise.all(both.map((topology) => topology.close(graceMs)));
    },
  };
}
