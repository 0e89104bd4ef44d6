// A partition moves to another master of a Redis Cluster, while its keys are used or another command moves it, too.
import { Redis } from 'ioredis';
import { describe, expect, test, vi } from 'vitest';
import { identityOfEvent } from '../../src/model/content.ts';
import { countsKey, indexKey, itemsKey, partitionLockKey, placementOf } from '../../src/redis/data/keys.ts';
import { RedisDeliveries } from '../../src/features/delivery/redis/deliveries.ts';
import { hasSlot, slotOf } from '../../src/redis/masters/cluster-nodes.ts';
import { NOT_LATEST } from '../../src/operator/reshard/epochs.ts';
import { handOver, idOf, setSlot } from '../../src/operator/reshard/hand-over.ts';
import { movePartition } from '../../src/operator/reshard/move-partition.ts';
import { connectToOne, keysLike, nodesSeenBy, sendAll } from '../../src/operator/reshard/node-connection.ts';
import { clearPartition, MOVING, PartitionCopy } from '../../src/operator/reshard/partition-copy.ts';
import { pinLock, reopenPartition } from '../../src/operator/reshard/pinned-lock.ts';
import { begin, copyAndHandOver, MAX_LOCKED_MS, openMove, unlock } from '../../src/operator/reshard/transfer.ts';
import { askRedis, clientOptions } from '../../stack/ask-redis.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { identityOfContent, newItem } from '../support/new-item.ts';
import { ownSentinelDeployment } from '../support/own-redis.ts';
import { twoShards } from '../support/two-shards.ts';
import { accessTo, command, onlyShard, openTestStore, redisAtMaster, saveAged, saved } from '../support/open-store.ts';

const ITEMS = 20;

const moves = await twoShards({ downAfterMs: 20_000 });

/** Saves items in partition 0. */
async function fill(): Promise<void> {
  const redis = new Redis(clientOptions(await moves.cluster.masterNode(0)));
  const texts = Array.from({ length: 10 * ITEMS }, (_, i) => `${i}`);
  const some = texts
    .filter((text) => placementOf(moves.keyspace, identityOfContent(text)).partition === 0)
    .slice(0, ITEMS);
  for (const text of some) await saveAged(redis, moves.keyspace, text, 1_000);
  redis.disconnect();
}

test('a mover that was paused deletes nothing after another one has moved the partition', async () => {
  await fill();
  const target = await moves.cluster.masterNode(1);
  const to = await moves.shardOf(target);
  const pausing = Promise.withResolvers<void>();
  const resuming = Promise.withResolvers<void>();
  const through = await moves.throughProxy(to, target, async (sent) => {
    if (sent.includes('DEL')) {
      pausing.resolve();
      await resuming.promise;
    }
    return sent;
  });
  let paused: Promise<unknown> | undefined;
  const isPaused = async () => {
    paused = movePartition(moves, 0, through).catch((error: Error) => error);
    return (await Promise.race([pausing.promise, paused])) === undefined;
  };
  await waitFor(isPaused, { what: 'no mover was paused' });
  const isMoved = async () => {
    const moved = await movePartition(moves, 0, to).catch(() => null);
    return moved !== null;
  };
  await waitFor(isMoved, { what: 'the partition was not moved' });
  resuming.resolve();
  expect(await paused).toBeInstanceOf(Error);
  expect(await askRedis(target, ['XLEN', itemsKey(moves.keyspace, 0)], LONGEST_MS)).toBe(ITEMS);
});

test('a subscription continues where it was', async () => {
  const subscription = { name: 'moves', from: 'beginning' } as const;
  const options = { max: 100, leaseMs: 600_000, waitMs: 0 };
  // The test before has moved the partition to the second master.
  const [other, owner] = await moves.cluster.masters();
  const clients = [owner!, other!].map((node) => new Redis({ ...clientOptions(node), protocol: 2 }));
  const [before, after] = clients.map((redis) => {
    const shards = { ...onlyShard(redis, { ...moves.keyspace, partitions: 1 }), isCluster: true };
    const observer = { acknowledged() {}, unconfirmed() {} };
    return new RedisDeliveries({ shards, observer, items: { find: async () => null }, deadlineMs: 60_000 });
  });
  const taken = await before!.take(subscription, options);
  expect(taken.length).toBeGreaterThan(10);
  const [retried, parked, ...rest] = taken.map(({ attempt }) => attempt);
  await before!.settle(subscription, [
    { attempt: retried!, disposition: 'retry', afterMs: 600_000, reason: 'HTTP 500' },
    { attempt: parked!, disposition: 'park', reason: 'no such order' },
    ...rest.slice(1).map((attempt) => ({ attempt, disposition: 'done' }) as const),
  ]);
  const state = await before!.state(subscription.name);
  const to = await moves.shardOf(other!);
  await moves.giveLatestEpoch(other!);
  await waitFor(() => movePartition(moves, 0, to).catch(() => null), { what: 'the partition was not moved' });
  expect(await after!.state(subscription.name)).toEqual(state);
  expect(await after!.take(subscription, options)).toEqual([]);
  expect(await after!.settle(subscription, [{ attempt: rest[0]!, disposition: 'done' }])).toEqual(['settled']);
  for (const redis of clients) redis.disconnect();
});

test.each([
  ['stays', false],
  ['is erased', true],
])('an event that arrives during the copy keeps its digest, if an equal item of a client %s', async (_, isErased) => {
  // The shared deployment can have another version of Redis, whose dumps the cluster rejects.
  await using deployment = await ownSentinelDeployment({ downAfterMs: 60_000 });
  await using store = await openTestStore({ access: accessTo(deployment.sentinels) });
  const { keyspace } = store;
  // No other test moves this partition.
  const partition = 2;
  const texts = Array.from({ length: 100 }, (_text, i) => `${i}`);
  const text = texts.find((one) => placementOf(keyspace, identityOfContent(one)).partition === partition)!;
  const source = await redisAtMaster(deployment.sentinels);
  const target = new Redis(clientOptions(await moves.cluster.masterNode(0)));
  const copy = new PartitionCopy(keyspace, partition, source, target);
  await source.hset(countsKey(keyspace, partition), MOVING, 'test');
  const [posted] = await saved(store, command(text, { source: 'acme' }));
  await copy.copyMost();
  const identity = identityOfEvent(newItem(text), 'shop');
  await saved(store, { ...command(text, { source: 'shop' }), identity });
  if (isErased) await store.erasure.erase(posted!);
  await copy.copyRest();
  const index = indexKey(keyspace, partition, placementOf(keyspace, identity).bucket);
  const idsAt = (redis: Redis) => redis.hmget(index, identity.digest, identityOfContent(text).digest);
  expect(await idsAt(target)).toEqual(await idsAt(source));
  target.disconnect();
});

test('a copy that began before a failover of the source is not handed over', async () => {
  // No other test moves this partition.
  const partition = 1;
  const from = await waitFor(() => moves.watch.shardOf(partition), { what: 'no master has the partition' });
  const endpoint = (await moves.cluster.masters()).find((node) => node?.address !== from.master)!;
  using move = await openMove(moves, partition, from, await moves.shardOf(endpoint));
  const { source, target } = move;
  await sendAll(target, [setSlot(partition, 'IMPORTING', await idOf(source))]);
  const attempt = async (): Promise<string | null> => {
    await begin(move);
    await clearPartition(target, moves.keyspace, partition);
    // A node that becomes master again has another id than when the copy began.
    using _ = vi.spyOn(source, 'info').mockResolvedValueOnce('role:master\r\nmaster_replid:former');
    const outcome = await copyAndHandOver(move, async () => performance.now()).catch(String);
    await unlock(move);
    return /cannot confirm|not on all replicas/.test(outcome) ? null : outcome;
  };
  expect(await waitFor(attempt, { what: 'the replicas did not confirm' })).toContain('the source was replaced');
});

test('a move that fails frees the partition again', async () => {
  const partition = 1;
  const from = await waitFor(() => moves.watch.shardOf(partition), { what: 'no master has the partition' });
  const masters = await moves.cluster.masters();
  const [owner, endpoint] = [true, false].map((is) => masters.find((node) => (node?.address === from.master) === is)!);
  await moves.giveLatestEpoch(endpoint!);
  using _ = vi.spyOn(PartitionCopy.prototype, 'copyRest').mockRejectedValue(new Error('the copy broke off'));
  // On a busy machine, the move can fail earlier, or be unable to take its steps back.
  const attempt = async () => [
    await movePartition(moves, partition, await moves.shardOf(endpoint!)).catch(String),
    await askRedis(owner!, ['EXISTS', partitionLockKey(moves.keyspace, partition)], LONGEST_MS),
  ];
  await expect.poll(attempt).toEqual(['Error: the copy broke off', 0]);
});

/** The target takes a slot only while a key exists that the mover has set there. */
async function untilLimitExpires(address: string): Promise<void> {
  using target = await connectToOne(address, moves.access);
  const hasExpired = async () => (await Array.fromAsync(keysLike(target, '*hand-over'))).flat().length === 0;
  await waitFor(hasExpired, { what: 'the limit did not expire' });
}

describe('the slot stays with the source, which may have saved more items,', () => {
  // No other test moves this partition.
  const partition = 3;

  /** Why a hand-over fails. `holder` has the lock instead of the mover, and `beforeExec` delays the last command. */
  async function failureOf({
    holder = '',
    lockedForMs = 0,
    beforeExec = async (_target: string): Promise<void> => {},
    isOvertaken = false,
  }) {
    const from = await waitFor(() => moves.watch.shardOf(partition), { what: 'no master has the partition' });
    const endpoint = (await moves.cluster.masters()).find((node) => node?.address !== from.master)!;
    const through = await moves.throughProxy(await moves.shardOf(endpoint), endpoint, async (sent) => {
      if (sent.includes('EXEC')) await beforeExec(endpoint.address);
      return sent;
    });
    if (isOvertaken) await moves.giveLatestEpoch(moves.cluster.voters[0]!);
    using move = await openMove(moves, partition, from, through);
    const { source, target, lock, mover } = move;
    const [sourceId, targetId] = [await idOf(source), await idOf(target)];
    await sendAll(target, [setSlot(partition, 'IMPORTING', sourceId)]);
    await source.set(lock, holder || mover);
    const failure = await handOver(move, targetId, performance.now() - lockedForMs).catch(String);
    // Its reply comes after that to a delayed EXEC.
    await target.ping();
    const nodes = await nodesSeenBy(endpoint.address, moves.access);
    expect(nodes.find((node) => hasSlot(node, slotOf(partition)))?.id).toBe(sourceId);
    return failure;
  }

  test('if the last part of the copy took too long', async () => {
    expect(await failureOf({ lockedForMs: MAX_LOCKED_MS + 1 })).toContain('the copy took too long');
  });

  test('if another mover has the lock by now', async () => {
    expect(await failureOf({ holder: 'another mover' })).toContain('the lock of the partition has expired');
  });

  test('if the target would have to raise its own epoch, which its successor could get, too', async () => {
    // On a busy machine, the replicas can confirm the lock too late.
    await expect.poll(() => failureOf({ isOvertaken: true })).toContain(NOT_LATEST);
  });

  test('if the command that takes it arrives late', async () => {
    // On a busy machine, the replicas can confirm the lock too late.
    await expect.poll(() => failureOf({ beforeExec: untilLimitExpires })).toMatch(/took too long|fell silent/);
  });

  test('if the mover stops just before it. Only the next one unlocks the partition, and the first cannot go on', async () => {
    const from = await waitFor(() => moves.watch.shardOf(partition), { what: 'no master has the partition' });
    const masters = await moves.cluster.masters();
    const [owner, endpoint] = [true, false].map((is) =>
      masters.find((node) => (node?.address === from.master) === is)!,
    );
    using move = await openMove(moves, partition, from, await moves.shardOf(endpoint!));
    await move.source.set(move.lock, move.mover, 'PX', LONGEST_MS);
    await pinLock(move, await idOf(move.target), performance.now() + LONGEST_MS);
    const lockMs = () => askRedis(owner!, ['PTTL', move.lock], LONGEST_MS);
    expect(await lockMs()).toBe(-1);
    await reopenPartition(moves, partition);
    expect(await lockMs()).toBe(-2);
    await expect(move.target.ping()).rejects.toBeInstanceOf(Error);
  });
});
