// `npm run shards -- import`: moves all partitions of a Sentinel deployment to a Redis Cluster, while the service runs on both.
// Instances read the locks in the Sentinel deployment to find out where a partition is.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { LOCKS_MAX_AGE_MS } from '../../app/topology/open-migration.ts';
import { isQueueOfObject } from '../../features/delivery/selection.ts';
import {
  firstSeenKey,
  IMPORTING,
  IN_CLUSTER,
  keysOfSubscription,
  type Keyspace,
  partitionLockKey,
  recordKey,
  recordKeyPrefix,
  sentinelLockKey,
  subscriptionsKey,
} from '../../redis/data/keys.ts';
import { allPartitions } from '../../redis/data/shards.ts';
import { slotOf } from '../../redis/masters/cluster-nodes.ts';
import type { WatchedShard } from '../../redis/masters/watched-shard.ts';
import { until } from './cluster-members.ts';
import { ask, connectToOne, keysLike, sendAll } from './node-connection.ts';
import { clearPartition, copyRecords } from './partition-copy.ts';
import {
  begin,
  confirm,
  copyAndHandOver,
  type Move,
  moveWithRetries,
  openMove,
  type Resharding,
  unlock,
} from './transfer.ts';

const MARK_IF_LOCKED = `
  if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
  redis.call('SET', KEYS[1], ARGV[2])
  return 1`;
/** Checks the value, because another move could hold the lock by now. */
const EXPIRE_IF_IMPORTING = `
  if redis.call('GET', KEYS[1]) == '${IMPORTING}' then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end`;

/** Throws if instances would still save in the Sentinel deployment only, or if the cluster has other items. */
export async function importFromSentinel(origin: WatchedShard, resharding: Resharding): Promise<void> {
  const { watch, access, keyspace, say } = resharding;
  const shardOf = (partition: number): WatchedShard => watch.shardOf(partition) as WatchedShard;
  const locks = allPartitions(keyspace).map((partition) => partitionLockKey(keyspace, partition));
  const [holders] = await ask(origin.master as string, access, [['MGET', ...locks]]);
  await checkInstances(origin, resharding);
  const left = allPartitions(keyspace).filter((partition) => (holders as unknown[])[partition] !== IN_CLUSTER);
  for (const partition of left) await reserve(partition, shardOf(partition), resharding);
  await prepareOrigin(origin, resharding);
  // One at a time for each master of the cluster.
  const moveAll = async (partitions: readonly number[]): Promise<void> => {
    for (const partition of partitions) {
      await moveWithRetries(resharding, partition, () => importPartition(resharding, partition, origin));
    }
  };
  const results = await Promise.allSettled([...Map.groupBy(allPartitions(keyspace), shardOf).values()].map(moveAll));
  const failed = results.find((result) => result.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
  say('The cluster has all items. Unset REDIS_SENTINELS, restart the instances, and stop the Sentinel set.');
}

/** Blocks saves by instances without REDIS_CLUSTER, and arranges the data as a cluster needs it. */
async function prepareOrigin(origin: WatchedShard, resharding: Resharding): Promise<void> {
  const { access, keyspace } = resharding;
  using locking = await connectToOne(origin.master as string, access);
  await confirm(locking, origin, [['SET', sentinelLockKey(keyspace), '1']]);
  // Such an instance could have started meanwhile.
  await checkInstances(origin, resharding);
  // The check can take longer than a failover.
  using master = await connectToOne(origin.master as string, access);
  await spreadRecords(master, keyspace);
}

/**
 * Waits until all instances are connected to both the Sentinel deployment and the cluster. Their connections then have a different name. Other
 * instances would save in the Sentinel deployment only, or in another cluster.
 */
async function checkInstances(origin: WatchedShard, { watch, access, keyspace }: Resharding): Promise<void> {
  const countAt = async (master: string, name: string): Promise<number> => {
    const [clients] = await ask(master, access, [['CLIENT', 'LIST']]);
    return String(clients).split(` name=${name} `).length - 1;
  };
  const what =
    'not all instances are connected to the Sentinel deployment and the cluster: set REDIS_CLUSTER and REDIS_SENTINELS for each';
  await until(what, async () => {
    const master = origin.master as string;
    const inOrigin = await countAt(master, 'items-migrating-commit');
    const masters = new Set(allPartitions(keyspace).map((partition) => watch.shardOf(partition)?.master as string));
    const inCluster = await Promise.all([...masters].map((each) => countAt(each, 'items-migrating-commit')));
    return (await countAt(master, 'items-commit')) === 0 && inCluster.every((count) => count === inOrigin);
  });
}

/** Locks a partition of the cluster until it has been imported. Throws if it has items that do not come from the Sentinel deployment. */
async function reserve(partition: number, to: WatchedShard, { keyspace, access }: Resharding): Promise<void> {
  const lock = partitionLockKey(keyspace, partition);
  using target = await connectToOne(to.master as string, access);
  const [keys, holder] = await sendAll(target, [
    ['CLUSTER', 'COUNTKEYSINSLOT', slotOf(partition)],
    ['GET', lock],
  ]);
  if (keys !== 0 && holder !== IMPORTING) {
    throw new Error(
      `the cluster already has data in partition ${partition}, perhaps saved by an instance without REDIS_SENTINELS: delete this data and repeat the command`,
    );
  }
  await confirm(target, to, [['SET', lock, IMPORTING]]);
}

/**
 * Moves the records of idempotency keys to their partitions, where a cluster has them. Data that began in format 2 has all of
 * them in one slot, see `Layout`. Can be repeated.
 */
export async function spreadRecords(master: Redis, keyspace: Keyspace): Promise<void> {
  const former = recordKeyPrefix(keyspace, 'k');
  for await (const names of keysLike(master, `${former}*`)) {
    const moves = names.map((name) => ['RENAMENX', name, recordKey(keyspace, name.slice(former.length))] as const);
    await sendAll(master, moves).catch((error: Error) => {
      // All commands were sent, and a record can expire before its own arrives.
      if (!error.message.includes('no such key')) throw error;
    });
  }
}

/**
 * Imports the partition, or throws. The Sentinel deployment has the valid data until it marks the partition as moved. Can be repeated after
 * any interruption. Returns the line to print.
 */
async function importPartition(resharding: Resharding, partition: number, origin: WatchedShard): Promise<string> {
  const to = resharding.watch.shardOf(partition) as WatchedShard;
  using move = await openMove(resharding, partition, origin, to);
  const { keyspace, source, target, mover, lock } = move;
  const isReserved = (await target.get(lock)) === IMPORTING;
  if ((await source.get(lock)) === IN_CLUSTER) {
    await checkCopy(move);
    if (isReserved) await openInCluster(move, performance.now());
    return `is at ${to.master}`;
  }
  // Another importer has finished, and this one sees a former master of the Sentinel deployment.
  if (!isReserved) throw new Error('the cluster has the partition already');
  await checkOrder(move);
  try {
    await begin(move);
    await clearPartition(target, keyspace, partition, lock);
    await copyFirstSeen(move);
    return await copyAndHandOver(move, async (lockedAtMs) => {
      // In one step, because the lock could expire now.
      const isMarked = await source.eval(MARK_IF_LOCKED, 1, lock, mover, IN_CLUSTER);
      if (isMarked === 0) throw new Error('the lock of the partition has expired');
      await openInCluster(move, lockedAtMs);
      return performance.now();
    });
  } catch (error) {
    await unlock(move).catch(() => {});
    throw error;
  }
}

/**
 * With Sentinel, a request with versions has one record, in partition 0. It does not say where its objects are, so each partition
 * gets it. The copy then replaces those of which the partition has its own.
 */
async function copyFirstSeen({ keyspace, partition, source, target }: Move): Promise<void> {
  const start = firstSeenKey(keyspace, 0, '');
  const newName = (name: string): string => firstSeenKey(keyspace, partition, name.slice(start.length));
  for await (const names of keysLike(source, `${start}*`)) await copyRecords(source, target, names, newName);
}

/** Throws if items wait for others with the same order key, which may be in another partition. */
async function checkOrder({ keyspace, source }: Move): Promise<void> {
  for (const name of await source.smembers(subscriptionsKey(keyspace, 0))) {
    const { orderQueues } = keysOfSubscription(keyspace, 0, name);
    const [first] = await source.zrange(orderQueues, '0', '0');
    if (first !== undefined && !isQueueOfObject(first)) {
      throw new Error(
        `a Redis Cluster cannot keep the order of items: remove orderKey from the subscription "${name}", and repeat the command`,
      );
    }
  }
}

/** Throws if the partition has moved to another cluster. */
async function checkCopy({ source, target, counts }: Move): Promise<void> {
  const [before, now] = await Promise.all([source.hget(counts, 'saved'), target.hget(counts, 'saved')]);
  if (Number(now) < Number(before)) throw new Error('its items are in another cluster: set REDIS_CLUSTER to that one');
}

/** Lets the cluster accept saves, once the Sentinel deployment has marked the partition as moved. */
async function openInCluster({ from, to, source, target, lock }: Move, lockedAtMs: number): Promise<void> {
  // On all replicas, or a failover could give the partition back to the Sentinel deployment.
  await confirm(source, from, [['SET', lock, IN_CLUSTER]]);
  // Instances may use the Sentinel deployment for LOCKS_MAX_AGE_MS after it was locked. So the lock in the cluster expires after that
  // time, which also works if this process dies.
  const restMs = Math.max(1, Math.ceil(lockedAtMs + LOCKS_MAX_AGE_MS - performance.now()));
  await confirm(target, to, [['EVAL', EXPIRE_IF_IMPORTING, 1, lock, restMs]]);
  await sleep(restMs);
}
