// What Sentinel deployments, Redis Clusters, providers and the small deployment do differently. Only a cluster has several shards.
import { askRedis, fields } from '../../stack/ask-redis.ts';
import { ManagedRedis } from '../../stack/managed-redis.ts';
import { RedisCluster } from '../../stack/redis-cluster.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import type { SentinelDeployment } from '../../stack/sentinel-deployment.ts';
import { SingleRedis } from '../../stack/single-redis.ts';
import type { Stack } from '../../stack/stack.ts';

export type Servers = SentinelDeployment | RedisCluster | ManagedRedis | SingleRedis;
export type ChaosStack = Stack | Stack<RedisCluster> | Stack<ManagedRedis> | Stack<SingleRedis>;

const QUERY_TIMEOUT_MS = 1_000;

/** The nodes of each shard. */
export function shardsOf(redis: Servers): readonly (readonly RedisNode[])[] {
  return redis instanceof RedisCluster ? redis.members : [redis.nodes];
}

/** The master that a majority names. Throws if there is none for `timeoutMs`. */
export function masterOf(redis: Servers, shard: number, timeoutMs: number): Promise<RedisNode> {
  if (redis instanceof SingleRedis) return Promise.resolve(redis.node);
  if (redis instanceof ManagedRedis) return Promise.resolve(redis.master);
  return redis instanceof RedisCluster ? redis.masterNode(shard, timeoutMs) : redis.masterNode(timeoutMs);
}

/** Those who elect a new master of this shard: the Sentinels, or the masters of the other shards. */
export async function electorsOf(redis: Servers, shard: number): Promise<readonly RedisNode[]> {
  if (redis instanceof ManagedRedis || redis instanceof SingleRedis) return [];
  if (!(redis instanceof RedisCluster)) return redis.sentinelNodes;
  const others = [...redis.members.keys()].filter((other) => other !== shard);
  return [...redis.voters, ...(await Promise.all(others.map((other) => redis.masterNode(other))))];
}

/** Starts a planned failover. In a Sentinel deployment, a Sentinel chooses the replica. */
export async function promote(redis: Servers, replica: RedisNode): Promise<void> {
  if (redis instanceof SingleRedis) throw new Error('There is no replica.');
  if (redis instanceof ManagedRedis) return redis.promote(replica);
  const [node, command]: [RedisNode, [string, ...string[]]] =
    redis instanceof RedisCluster
      ? [replica, ['CLUSTER', 'FAILOVER']]
      : [redis.sentinelNodes[0] as RedisNode, ['SENTINEL', 'FAILOVER', redis.masterName]];
  await askRedis(node, command, QUERY_TIMEOUT_MS);
}

/** The configuration epochs of all masters. Each failover makes a new one. */
export async function epochsOf(redis: Servers): Promise<number[]> {
  if (redis instanceof SingleRedis) return [0];
  if (redis instanceof ManagedRedis) return [redis.failovers];
  const replies = await Promise.allSettled(
    redis instanceof RedisCluster
      ? redis.nodes.map(async (node) => epochsIn(String(await askRedis(node, ['CLUSTER', 'NODES'], QUERY_TIMEOUT_MS))))
      : redis.sentinelNodes.map(async (sentinel) => {
          const master = fields(await askRedis(sentinel, ['SENTINEL', 'MASTER', redis.masterName], QUERY_TIMEOUT_MS));
          return [Number(master['config-epoch'])];
        }),
  );
  return replies.flatMap((reply) => (reply.status === 'fulfilled' ? reply.value : []));
}

/** Of all nodes with slots. The fields of CLUSTER NODES: id, address, flags, master, ping, pong, epoch, link, slots… */
function epochsIn(view: string): number[] {
  const nodes = view.split('\n').map((line) => line.split(' '));
  return nodes.filter((node) => /^\d/.test(node[8] ?? '')).map((node) => Number(node[6]));
}
