// A partition moves to another master of a Redis Cluster, which hangs or has remains of an interrupted move.
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { itemsKey, metaKey, partitionLockKey } from '../../src/redis/data/keys.ts';
import { slotOf } from '../../src/redis/masters/cluster-nodes.ts';
import { movePartition } from '../../src/reshard/move-partition.ts';
import { reopenPartition } from '../../src/reshard/pinned-lock.ts';
import { loadShardsConfig, moveUntilThere, runShardsCommand } from '../../src/reshard/shards-command.ts';
import { askRedis, clientOptions } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { waitFor } from '../../stack/wait.ts';
import { twoShards } from '../support/two-shards.ts';

const moves = await twoShards({ redisArgs: ['--enable-debug-command', 'yes'] });

const hangs = (node: RedisNode): Promise<boolean> =>
  askRedis(node, ['PING'], 500).then(
    () => false,
    () => true,
  );

/** The latest epoch that the node knows. */
async function epoch(node: RedisNode): Promise<string | undefined> {
  return /cluster_current_epoch:(\d+)/.exec(String(await askRedis(node, ['CLUSTER', 'INFO'])))?.[1];
}

const ownEpoch = async (node: RedisNode): Promise<number> =>
  Number(/cluster_my_epoch:(\d+)/.exec(String(await askRedis(node, ['CLUSTER', 'INFO'])))?.[1]);

/**
 * After a failover, Redis can leave a replica with the former master for good (redis/redis#15472), and no move is confirmed
 * then. The keeper corrects that, but this cluster has none.
 */
async function follow(node: RedisNode, master: RedisNode): Promise<void> {
  const id = String(await askRedis(master, ['CLUSTER', 'MYID']));
  const follows = async (): Promise<boolean> => {
    const [, , port] = (await askRedis(node, ['ROLE'])) as unknown[];
    if (port !== master.port) await askRedis(node, ['CLUSTER', 'REPLICATE', id]);
    return port === master.port;
  };
  await waitFor(follows, { what: `${node.name} does not follow ${master.name}` });
}

/** The node of this shard with the smallest id, as its master. */
async function smallestAsMaster(shard: number): Promise<RedisNode> {
  const nodes = moves.cluster.members[shard]!;
  const ids = await Promise.all(nodes.map(async (node) => String(await askRedis(node, ['CLUSTER', 'MYID']))));
  const smallest = nodes[ids.indexOf(ids.toSorted()[0]!)]!;
  if ((await moves.cluster.masterNode(shard)) !== smallest) {
    await askRedis(smallest, ['CLUSTER', 'FAILOVER']);
    await waitFor(async () => (await moves.cluster.masterNode(shard)) === smallest, { what: 'no failover' });
    for (const node of nodes) if (node !== smallest) await follow(node, smallest);
  }
  return smallest;
}

/**
 * Lets a master stall after it took a partition and before it informs the others, as when its disk is slow: Redis first
 * writes nodes.conf.
 */
async function stallDuringMove(): Promise<RedisNode> {
  for (;;) {
    // Redis resolves a conflict in favor of the smaller id.
    const target = await smallestAsMaster(0);
    await moves.cluster.settled();
    // Otherwise, the target could take the partition with its present epoch.
    const [voter] = moves.cluster.voters;
    await askRedis(voter!, ['CLUSTER', 'BUMPEPOCH']);
    const latest = await epoch(voter!);
    await waitFor(async () => (await epoch(target)) === latest, { what: 'the target does not know the epoch' });

    const to = await moves.shardOf(target);
    let paused = Promise.resolve();
    const through = await moves.throughProxy(to, target, (sent) => {
      if (!sent.includes('EXEC')) return sent;
      paused = waitFor(() => hangs(target), { what: 'the target did not hang' }).then(() => target.pause());
      return Buffer.concat([sent, Buffer.from('*3\r\n$5\r\nDEBUG\r\n$5\r\nSLEEP\r\n$1\r\n5\r\n')]);
    });
    const { message } = await movePartition(moves, 1, through).then(
      () => new Error('the partition was moved'),
      (error: Error) => error,
    );
    if (message.includes('fell silent')) return target;
    // On a busy machine, the copy can take too long.
    expect(message).toMatch(/too long|not on all replicas/);
    await paused;
    target.resume();
  }
}

test('a master keeps a partition, although another command has ended its import just before the hand-over', async () => {
  const [target, source] = [await moves.cluster.masterNode(0), await moves.cluster.masterNode(1)];
  await askRedis(source, ['CLUSTER', 'BUMPEPOCH']);
  const to = await moves.shardOf(target);
  const through = await moves.throughProxy(to, target, async (sent) => {
    if (sent.includes('EXEC')) await askRedis(target, ['CLUSTER', 'SETSLOT', `${slotOf(3)}`, 'STABLE']);
    return sent;
  });
  const shardOf = (partition: number) =>
    moves.watch.shardOf(partition) === to ? through : moves.watch.shardOf(partition);
  const watch = { shards: moves.watch.shards, unowned: [], shardOf } as never;
  await moveUntilThere({ ...moves, watch }, 3, through);
  expect(await ownEpoch(target)).toBeGreaterThan(await ownEpoch(source));
});

test('a master that hangs while it takes over a partition, and is replaced, does not get its own partitions back', async () => {
  const target = await stallDuringMove();
  const successor = await waitFor(
    async () => {
      const master = await moves.cluster.masterNode(0);
      return master === target ? null : master;
    },
    { what: 'the target was not replaced' },
  );
  // The first shard has this slot.
  const redis = new Redis(clientOptions(successor));
  const save = async () => (await redis.pipeline().set('kept:{4}', 'yes').wait(1, 500).exec())?.[1]?.[1] === 1;
  await waitFor(save, { what: 'no replica has the write' });
  redis.disconnect();
  // The target may have the partition, so the source must not save.
  const source = await moves.cluster.masterNode(1);
  const lockMs = () => askRedis(source, ['PTTL', partitionLockKey(moves.keyspace, 1)]);
  await expect(reopenPartition(moves, 1)).rejects.toThrow(`no saves until ${target.address} says`);
  expect(await lockMs()).toBe(-1);
  target.resume();
  const hasSlots = async () =>
    /myself,master .* connected \d/.test(String(await askRedis(target, ['CLUSTER', 'NODES'])));
  await waitFor(async () => !(await hasSlots()), { what: 'the former master keeps its slots' });
  expect(await askRedis(successor, ['GET', 'kept:{4}'])).toBe('yes');
  await waitFor(
    () =>
      reopenPartition(moves, 1).then(
        () => true,
        () => false,
      ),
    { what: 'the partition stays locked' },
  );
  expect(await lockMs()).toBe(-2);
});

test('a shard with remains of an interrupted move can be removed, but not while another service has data there', async () => {
  const { keyspace, access, watch } = moves;
  const leaving = await moves.cluster.masterNode(1);
  const owner = await moves.cluster.masterNode(0);
  const first = moves.cluster.nodes.find(({ address }) => address === watch.shardOf(0)?.master)!;
  await askRedis(first, [
    'HSET',
    metaKey(keyspace, 0),
    'partitions',
    `${keyspace.partitions}`,
    'buckets',
    `${keyspace.buckets}`,
  ]);
  const redis = new Redis(clientOptions(leaving));
  await redis.call('CLUSTER', 'SETSLOT', slotOf(2), 'IMPORTING', String(await askRedis(owner, ['CLUSTER', 'MYID'])));
  await redis.pipeline().call('ASKING').set(itemsKey(keyspace, 2), 'a part').exec();
  redis.disconnect();
  const { username, password } = access;
  const env = {
    REDIS_CLUSTER: moves.cluster.settings['REDIS_CLUSTER'],
    REDIS_USERNAME: username,
    REDIS_PASSWORD: password,
    REDIS_KEY_PREFIX: keyspace.prefix,
  };
  const lines: string[] = [];
  const remove = () =>
    runShardsCommand(['remove', leaving.address], loadShardsConfig(env, String), (line) => lines.push(line));
  const ofOthers = { ...keyspace, prefix: 'test-of-others:' };
  await askRedis(first, ['HSET', metaKey(ofOthers, 0), 'partitions', '1']);
  await expect(remove()).rejects.toThrow('REDIS_KEY_PREFIX=test-of-others:');
  await askRedis(first, ['DEL', metaKey(ofOthers, 0)]);
  await remove();
  expect(lines.join('\n')).toContain('left the cluster and can be stopped');
});
