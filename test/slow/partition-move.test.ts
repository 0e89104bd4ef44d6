// A partition moves to another master of a Redis Cluster, which hangs or has remains of an interrupted move.
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { parseInfo } from '../../src/redis/connection/node-info.ts';
import { itemsKey, metaKey, partitionLockKey, recordKeyPrefix } from '../../src/redis/data/keys.ts';
import { hasSlot, slotOf } from '../../src/redis/masters/cluster-nodes.ts';
import { movePartition } from '../../src/operator/reshard/move-partition.ts';
import { nodesSeenBy } from '../../src/operator/reshard/node-connection.ts';
import { reopenPartition } from '../../src/operator/reshard/pinned-lock.ts';
import { loadShardsConfig, moveUntilThere, runShardsCommand } from '../../src/operator/reshard/shards-command.ts';
import { askRedis, clientOptions } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { waitFor } from '../../stack/wait.ts';
import { epochOf, twoShards } from '../support/two-shards.ts';

// After a failover, Redis can leave a replica with the former master for good (redis/redis#15472). The keeper corrects that.
const moves = await twoShards({ keepers: 1, redisArgs: ['--enable-debug-command', 'yes'] });

/** Runs `npm run shards`, and returns what it prints. */
async function shards(args: readonly string[]): Promise<string> {
  const env = {
    REDIS_CLUSTER: moves.cluster.settings['REDIS_CLUSTER'],
    REDIS_USERNAME: moves.access.username,
    REDIS_PASSWORD: moves.access.password,
    REDIS_KEY_PREFIX: moves.keyspace.prefix,
  };
  const lines: string[] = [];
  await runShardsCommand(args, loadShardsConfig(env, String), (line) => lines.push(line));
  return lines.join('\n');
}

const hangs = (node: RedisNode): Promise<boolean> =>
  askRedis(node, ['PING'], 500).then(
    () => false,
    () => true,
  );

/** The node of this shard with the smallest id, as its master. */
async function smallestAsMaster(shard: number): Promise<RedisNode> {
  const nodes = moves.cluster.members[shard]!;
  const ids = await Promise.all(nodes.map(async (node) => String(await askRedis(node, ['CLUSTER', 'MYID']))));
  const smallest = nodes[ids.indexOf(ids.toSorted()[0]!)]!;
  // Again and again: the keeper can undo a failover, and for 8 s after an election, a replica begins no other.
  const isElected = async (): Promise<boolean> => {
    await moves.cluster.settled();
    if ((await moves.cluster.masterNode(shard)) === smallest) return true;
    await askRedis(smallest, ['CLUSTER', 'FAILOVER']);
    return false;
  };
  await waitFor(isElected, { everyMs: 2_000, what: 'no failover' });
  return smallest;
}

/** Pauses the master of the first shard, until it has a successor that is overtaken. */
async function replace(master: RedisNode): Promise<void> {
  master.pause();
  await overtake(await successorOf(master));
}

/** Leaves the master of the first shard without the latest epoch, as when a second replica has stood for election after it. */
async function overtake(successor: RedisNode): Promise<void> {
  const isOvertaken = async (): Promise<boolean> => {
    await askRedis(moves.cluster.voters[0]!, ['CLUSTER', 'BUMPEPOCH']);
    return (await epochOf(successor, 'current')) > (await epochOf(successor, 'my'));
  };
  await waitFor(isOvertaken, { what: `${successor.name} keeps the latest epoch` });
}

const STALL = Buffer.from('*3\r\n$5\r\nDEBUG\r\n$5\r\nSLEEP\r\n$1\r\n5\r\n');

/**
 * Moves a partition to the first shard. Its master stalls when it takes the slot, before it informs the others, as when its disk
 * is slow: Redis first writes nodes.conf. It stays paused. With `isOvertaken`, another master has got a later epoch during the
 * copy. With `dies`, the command does nothing after it has offered the slot.
 */
async function stallDuringMove(partition: number, { isOvertaken = false, dies = false }) {
  for (;;) {
    // Redis resolves a conflict of epochs in favor of the smaller id.
    const target = await smallestAsMaster(0);
    const to = await moves.shardOf(target);
    let paused = null as Promise<void> | null;
    let isReplacing = false;
    const proxied = await moves.throughProxy(to, target, async (sent) => {
      if (isOvertaken && sent.includes('IMPORTING')) await moves.giveLatestEpoch(moves.cluster.voters[0]!);
      if (!sent.includes('EXEC')) return sent;
      isReplacing = true;
      paused = waitFor(() => hangs(target), { what: 'the target did not hang' })
        .then(() => replace(target))
        .finally(() => (isReplacing = false));
      return Buffer.concat([sent, STALL]);
    });
    const fresh = () => (isReplacing ? null : proxied.fresh());
    const through = Object.create(proxied, { fresh: { value: fresh } }) as typeof proxied;
    const shardOf = (one: number) => {
      if (dies && paused !== null) throw new Error('the command has died');
      return moves.watch.shardOf(one) === to ? through : moves.watch.shardOf(one);
    };
    const watch = { shards: moves.watch.shards, unowned: [], shardOf } as never;
    const outcome = await movePartition({ ...moves, watch }, partition, through).catch(String);
    if (paused !== null) return paused.then(() => ({ target, outcome }));
    // On a busy machine, the copy can take too long.
    expect(outcome).toMatch(/too long|not on all replicas|cannot confirm/);
  }
}

/** Sets the key, and waits until a replica has it. */
async function keep(master: RedisNode, key: string): Promise<void> {
  const redis = new Redis(clientOptions(master));
  const save = async () => (await redis.pipeline().set(key, 'kept').wait(1, 500).exec())?.[1]?.[1] === 1;
  await waitFor(save, { what: 'no replica has the write' });
  redis.disconnect();
}

const successorOf = (former: RedisNode): Promise<RedisNode> =>
  waitFor(
    async () => {
      const master = await moves.cluster.masterNode(0);
      return master === former ? null : master;
    },
    { what: 'the target was not replaced' },
  );

/** Who has partition 0, as far as this node knows. */
const ownerFor = async (node: RedisNode) =>
  (await nodesSeenBy(node.address, moves.access)).find((one) => hasSlot(one, slotOf(0)))?.id;

/** Lets a former master continue, and waits until it and its successor agree on the owner. */
async function resume(former: RedisNode, successor: RedisNode): Promise<void> {
  former.resume();
  await waitFor(async () => (await ownerFor(former)) === (await ownerFor(successor)), { what: 'two owners remain' });
}

/** A key in a partition that the first shard has all the time. */
const OWN_KEY = `${recordKeyPrefix(moves.keyspace, 0)}kept`;
const keyIn = (partition: number): string => metaKey(moves.keyspace, partition);

/** Moves the partition back to the second shard, where it has a key. */
async function moveBack(partition: number): Promise<void> {
  await moves.cluster.settled();
  await moveUntilThere(moves, partition, await moves.shardOf(await moves.cluster.masterNode(1)));
  await askRedis(await moves.cluster.masterNode(1), ['HSET', keyIn(partition), 'moves', 'along']);
}

/** Changes at each promotion. */
const historyOf = async (node: RedisNode) => parseInfo(String(await askRedis(node, ['INFO']))).get('master_replid');

test('a target without the latest epoch gets it by a failover, and keeps the partition', async () => {
  const [former, source] = [await moves.cluster.masterNode(0), await moves.cluster.masterNode(1)];
  // Not by the node, because the keeper can have the former master elected again.
  const before = await historyOf(former);
  await moves.giveLatestEpoch(source);
  await moveUntilThere(moves, 3, await moves.shardOf(former));
  const target = await moves.cluster.masterNode(0);
  expect(await historyOf(target)).not.toBe(before);
  expect(await epochOf(target, 'my')).toBeGreaterThan(await epochOf(source, 'my'));
});

test('a target that hangs at the hand-over does not get its own partitions back, although the command dies', async () => {
  const { target } = await stallDuringMove(1, { isOvertaken: true, dies: true });
  const successor = await successorOf(target);
  await keep(successor, OWN_KEY);
  // The target may have the partition, so the source must not save.
  const source = await moves.cluster.masterNode(1);
  const lockMs = () => askRedis(source, ['PTTL', partitionLockKey(moves.keyspace, 1)]);
  await expect(reopenPartition(moves, 1)).rejects.toThrow(`no saves until ${target.address} says`);
  expect(await lockMs()).toBe(-1);
  await resume(target, successor);
  expect(await askRedis(successor, ['GET', OWN_KEY])).toBe('kept');
  await expect.poll(() => reopenPartition(moves, 1).catch(String)).toBeUndefined();
  expect(await lockMs()).toBe(-2);
});

test('the successor of a target that hangs with the slot gets the latest epoch and the partition, and keeps it', async () => {
  await moveBack(1);
  const { target, outcome } = await stallDuringMove(1, {});
  const successor = await successorOf(target);
  expect(outcome).toContain(`moved to ${successor.address}`);
  const saved = `${recordKeyPrefix(moves.keyspace, 1)}kept`;
  await keep(successor, saved);
  await resume(target, successor);
  expect(await askRedis(successor, ['GET', saved])).toBe('kept');
  expect(await askRedis(successor, ['HGET', keyIn(1), 'moves'])).toBe('along');
  await askRedis(successor, ['DEL', saved]);
});

test('a target that returns with nothing but the new partition gives it to the next command', async () => {
  await moveBack(1);
  const { target } = await stallDuringMove(1, { dies: true });
  const successor = await successorOf(target);
  await keep(successor, OWN_KEY);
  await resume(target, successor);
  await waitFor(() => moves.watch.shardOf(1)?.master === target.address, { what: 'the target lacks the partition' });
  await askRedis(successor, ['HSET', keyIn(0), 'partitions', '4', 'buckets', `${moves.keyspace.buckets}`]);
  await shards(['add', moves.cluster.members[1]!.map(({ address }) => address).join()]);
  const owners = [0, 1].map((partition) =>
    moves.cluster.nodes.find(({ address }) => address === moves.watch.shardOf(partition)?.master)!,
  );
  expect(owners).not.toContain(target);
  expect(await askRedis(owners[0]!, ['GET', OWN_KEY])).toBe('kept');
  expect(await askRedis(owners[1]!, ['HGET', keyIn(1), 'moves'])).toBe('along');
});

test('a shard with remains of an interrupted move can be removed, but not while another service has data there', async () => {
  const { keyspace, watch } = moves;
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
  const remove = () => shards(['remove', leaving.address]);
  const ofOthers = { ...keyspace, prefix: 'test-of-others:' };
  await askRedis(first, ['HSET', metaKey(ofOthers, 0), 'partitions', '1']);
  await expect(remove()).rejects.toThrow('REDIS_KEY_PREFIX=test-of-others:');
  await askRedis(first, ['DEL', metaKey(ofOthers, 0)]);
  expect(await remove()).toContain('left the cluster and can be stopped');
});
