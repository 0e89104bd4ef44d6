// Two shards of a Redis Cluster, and movers of partitions that can be stopped at any command.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { UNOBSERVED } from '../../src/redis/connection/connect.ts';
import type { StoreAccess } from '../../src/redis/connection/connection-options.ts';
import { parseInfo } from '../../src/redis/connection/node-info.ts';
import type { Keyspace } from '../../src/redis/data/keys.ts';
import { watchMasters } from '../../src/redis/masters/master-watch.ts';
import { VIEW_OF_INSTANCES } from '../../src/redis/masters/times.ts';
import type { WatchedShard } from '../../src/redis/masters/watched-shard.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import type { RedisClusterOptions } from '../../stack/redis-cluster.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { atEnd } from './ending.ts';
import { accessTo } from './open-store.ts';
import { ownRedisCluster } from './own-redis.ts';

/** The first shard has the partitions with even numbers, and the second one the others. */
const PARTITIONS = 4;

/** The epoch of the node, or the latest one that it knows. */
export const epochOf = async (node: RedisNode, which: 'my' | 'current'): Promise<number> =>
  Number(parseInfo(String(await askRedis(node, ['CLUSTER', 'INFO'], LONGEST_MS))).get(`cluster_${which}_epoch`));

/** Returns when all nodes know that epoch. */
async function giveLatestEpoch(master: RedisNode, nodes: readonly RedisNode[]): Promise<void> {
  const isLatest = async (): Promise<boolean> => {
    await askRedis(master, ['CLUSTER', 'BUMPEPOCH'], LONGEST_MS);
    const epochs = await Promise.all([epochOf(master, 'my'), ...nodes.map((node) => epochOf(node, 'current'))]);
    return new Set(epochs).size === 1;
  };
  await waitFor(isLatest, { what: `${master.name} does not get the latest epoch` });
}

export async function twoShards(options: Partial<RedisClusterOptions>) {
  const cluster = await ownRedisCluster({ shards: 2, voters: 2, keepers: 0, ...options });
  const nodes = cluster.nodes.map(({ host, port }) => ({ host, port }));
  const access: StoreAccess = { ...accessTo('any:1', 'operator'), target: { kind: 'cluster', nodes } };
  const watch = watchMasters(access, UNOBSERVED, { ...VIEW_OF_INSTANCES, partitions: PARTITIONS });
  const keyspace: Keyspace = { prefix: `test-${randomUUID()}:`, partitions: PARTITIONS, buckets: 8 };
  atEnd(() => watch.close());
  return {
    cluster,
    watch,
    access,
    keyspace,
    say() {},
    shardOf: (master: RedisNode): Promise<WatchedShard> =>
      waitFor(() => watch.shards.find((shard) => shard.fresh()?.master === master.address), {
        what: 'no master was found',
      }),
    /** Without it, a move to this master begins with a failover. */
    giveLatestEpoch: (master: RedisNode) => giveLatestEpoch(master, cluster.nodes),
    /**
     * The same shard, but a mover reaches its master through a proxy. `change` gets what the mover sends, and returns what
     * arrives at the master.
     */
    async throughProxy(
      shard: WatchedShard,
      master: RedisNode,
      change: (sent: Buffer) => Buffer | Promise<Buffer>,
    ): Promise<WatchedShard> {
      if (cluster.nodes.includes(master)) await giveLatestEpoch(master, cluster.nodes);
      const proxy = createServer((near) => {
        const far = connect(master.port, master.host);
        for (const socket of [near, far]) socket.on('error', () => {});
        far.on('close', () => near.destroy());
        far.pipe(near);
        let sending = Promise.resolve();
        near.on('data', (sent: Buffer) => {
          sending = sending.then(async () => void far.write(await change(sent)));
        });
      });
      atEnd(() => proxy.close());
      proxy.listen(0, '127.0.0.1');
      await once(proxy, 'listening');
      const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
      return {
        name: shard.name,
        get master() {
          return shard.master === master.address ? address : shard.master;
        },
        get lastPoll() {
          const poll = shard.lastPoll;
          return poll && { ...poll, known: poll.known.difference(new Set([master.address])) };
        },
        fresh() {
          const view = shard.fresh();
          return view && { ...view, masterPeers: view.masterPeers.union(new Set([address])) };
        },
      } as WatchedShard;
    },
  };
}
