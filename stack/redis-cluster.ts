// A Redis Cluster with keepers, on free ports of 127.0.0.1.
import { join as joinPath } from 'node:path';
import { masterAddresses, waitUntilClusterSettled } from './cluster-view.ts';
import { describeExit } from './launcher.ts';
import type { Part } from './part.ts';
import { Ports } from './ports.ts';
import { OPS, RedisNode } from './redis-node.ts';
import {
  createKeepers,
  onLoopback,
  portsFor,
  type RedisOptions,
  RedisServers,
  type ServerParts,
  startAll,
  stopAll,
} from './redis-servers.ts';
import { makeSecrets, secretsOf } from './secrets.ts';
import { LONGEST_MS, waitFor } from './wait.ts';

export type ClusterSize = {
  readonly shards: number;
  /**
   * Masters without data. By default, there are three masters in all, because a master is replaced only if a majority of
   * the masters agrees.
   */
  readonly voters?: number;
  /** As for the instances; their default if absent. */
  readonly partitions?: number;
};
export type RedisClusterOptions = RedisOptions & ClusterSize;

/** Starts the cluster and waits until it has settled, see `RedisCluster.settled`. Stops it if that fails. */
export async function startRedisCluster(options: RedisClusterOptions): Promise<RedisCluster> {
  const { launcher, dir, shards, replicas = 2, keepers = 1, downAfterMs, redisArgs: args = [] } = options;
  const { voters: voterCount = Math.max(0, 3 - shards) } = options;
  const { signal, secrets = joinPath(dir, 'secrets'), tls, hostOf = onLoopback } = options;
  makeSecrets(secrets);
  await using cleanup = new AsyncDisposableStack();
  const ports = options.ports ?? cleanup.use(await Ports.reserve());
  const ownPorts: [name: string, port: number][][] = [];
  for (let shard = 1; shard <= shards; shard++) ownPorts.push(await portsFor(`redis-${shard}`, replicas + 1, ports));
  const voterPorts = await portsFor('voter', voterCount, ports);
  // One node of each shard and the voters; they name the others.
  const some = [...ownPorts.flatMap((list) => list.slice(0, 1)), ...voterPorts];
  const addresses = some.map(([name, port]) => `${hostOf(name)}:${port}`).join(',');
  const env = {
    REDIS_CLUSTER: addresses,
    REPLICA_NO_FAILOVER: (options.hasFence ?? keepers > 0) ? 'yes' : 'no',
    REDIS_KEY_PREFIX: options.keyPrefix ?? '',
    ...(downAfterMs === undefined ? {} : { DOWN_AFTER_MS: `${downAfterMs}` }),
  };
  const createNodes = (list: readonly [name: string, port: number][]): Promise<RedisNode[]> =>
    Promise.all(
      list.map(async ([name, port]) => {
        const busPort = await ports.get(`${name}-bus`);
        return RedisNode.member({ launcher, dir, secrets, tls, name, port, busPort, host: hostOf(name), env, args });
      }),
    );
  const members = await Promise.all(ownPorts.map(createNodes));
  const voters = await createNodes(voterPorts);
  const nodes = [...members.flat(), ...voters];
  const parts = { nodes, members, voters, secrets };
  const keeperParts = await createKeepers(options, ports, secrets, { REDIS_CLUSTER: addresses });
  cleanup.defer(() => stopAll(nodes));
  cleanup.defer(() => stopAll(keeperParts));
  await startAll(nodes, options);
  await Promise.all(nodes.map((node) => node.ready(LONGEST_MS, signal)));
  const join = () => joinCluster(options, parts);
  await join();
  await startAll(keeperParts, options);
  if (options.settle !== false) await waitUntilClusterSettled(nodes, shards + voters.length, LONGEST_MS, signal);
  return new RedisCluster({ ...parts, keepers: keeperParts, join }, cleanup.move());
}

type Members = {
  /** The nodes of each shard. */
  readonly members: readonly (readonly RedisNode[])[];
  /** The masters without data. */
  readonly voters: readonly RedisNode[];
};

const addressesOf = (nodes: readonly RedisNode[]): string => nodes.map(({ address }) => address).join(',');

/** Makes one cluster of new nodes. Changes nothing in an existing one. */
async function joinCluster(
  { launcher, dir, tls, signal, partitions }: RedisClusterOptions,
  { members, voters, secrets }: Members & Pick<ServerParts, 'secrets'>,
): Promise<void> {
  const login = secretsOf(secrets, 'operator');
  const running = await launcher.start({
    name: 'join-cluster',
    argv: ['sh', joinPath(OPS, 'join-cluster.sh'), ...members.map(addressesOf)],
    env: {
      VOTERS: addressesOf(voters),
      SECRETS: login,
      ...(partitions === undefined ? {} : { PARTITIONS: `${partitions}` }),
      ...(tls === undefined ? {} : { TLS: tls }),
    },
    dir,
    reads: [login, ...(tls === undefined ? [] : [tls])],
  });
  const stop = (): void => running.kill('SIGTERM');
  signal?.addEventListener('abort', stop);
  const exit = await running.exited;
  signal?.removeEventListener('abort', stop);
  signal?.throwIfAborted();
  if (exit.code !== 0) throw new Error(`join-cluster.sh failed (${describeExit(exit)}), see ${running.logPath}.`);
}

export class RedisCluster extends RedisServers {
  /** The nodes of each shard. */
  readonly members: readonly (readonly RedisNode[])[];
  /** Makes replicas of nodes that lost their disk. */
  readonly join: () => Promise<void>;
  readonly voters: readonly RedisNode[];

  constructor(parts: ServerParts & Members & Pick<RedisCluster, 'join'>, cleanup: AsyncDisposableStack) {
    super(parts, cleanup);
    this.members = parts.members;
    this.join = parts.join;
    this.voters = parts.voters;
  }

  get settings(): Readonly<Record<string, string>> {
    return { REDIS_CLUSTER: addressesOf(this.nodes) };
  }

  get parts(): readonly Part[] {
    return [...this.nodes, ...this.keepers];
  }

  /** The master of a shard, counted from 0, to kill or pause it. */
  async masterNode(shard: number, timeoutMs = LONGEST_MS): Promise<RedisNode> {
    const named = async (): Promise<RedisNode | undefined> => {
      const addresses = await masterAddresses(this.nodes, this.members.length + this.voters.length);
      return this.members[shard]?.find(({ address }) => addresses.includes(address));
    };
    return waitFor(named, { timeoutMs, what: `No majority of the masters named one of shard ${shard}` });
  }

  async masters(timeoutMs?: number): Promise<RedisNode[]> {
    return Promise.all(this.members.map((_, shard) => this.masterNode(shard, timeoutMs)));
  }

  async settled(timeoutMs = LONGEST_MS, signal?: AbortSignal): Promise<void> {
    await waitUntilClusterSettled(this.nodes, this.members.length + this.voters.length, timeoutMs, signal);
  }
}
