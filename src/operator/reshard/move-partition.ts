// Moves a partition to another master of a Redis Cluster under load. Not with MIGRATE: it blocks both masters, and the
// source deletes what the replicas of the target may not have.
import type { Redis } from 'ioredis';
import { retryUntil } from '../../model/retry.ts';
import { hasSlot, slotOf } from '../../redis/masters/cluster-nodes.ts';
import type { WatchedShard } from '../../redis/masters/watched-shard.ts';
import type { Keyspace } from '../../redis/data/keys.ts';
import { allPartitions } from '../../redis/data/shards.ts';
import { waitAtMost } from '../../lib/timeout.ts';
import { ensureLatestEpoch, hasLatestEpoch, NOT_LATEST } from './epochs.ts';
import { AGREEMENT_MS, handOver, idOf, setSlot } from './hand-over.ts';
import { ask, type Command, nodesAt, nodesSeenBy, sendAll } from './node-connection.ts';
import { clearPartition, PartitionCopy } from './partition-copy.ts';
import { reopenPartition } from './pinned-lock.ts';
import { begin, connectToMove, copyAndHandOver, type Move, openMove, type Resharding, unlock } from './transfer.ts';

const OTHERS_MS = 1_000;

/**
 * Moves the partition, or throws and leaves it where it is. Can be repeated after any interruption, with a new copy.
 * The source has the valid data until the target has the slot. Returns the line to print.
 */
export async function movePartition(resharding: Resharding, partition: number, to: WatchedShard): Promise<string> {
  await reopenPartition(resharding, partition);
  await ensureLatestEpoch(to, resharding.access);
  using move = await openMove(resharding, partition, resharding.watch.shardOf(partition), to);
  const { keyspace, source, target } = move;
  const [sourceId, targetId] = [await idOf(source), await idOf(target)];
  try {
    await begin(move);
    await stopOtherImports(move);
    await learnOwner(move, sourceId);
    if (!(await hasLatestEpoch(target))) throw new Error(NOT_LATEST);
    // Fails if the target has the slot. So nothing is deleted there.
    await sendAll(target, [setSlot(partition, 'IMPORTING', sourceId)]);
    await clearPartition(target, keyspace, partition);
    const copy = new PartitionCopy(keyspace, partition, source, target);
    const moved = await copyAndHandOver(move, (lockedAtMs) => handOver(move, targetId, lockedAtMs), copy);
    await removeCopy(source, keyspace, partition, targetId, copy.headKeys).catch(() => {});
    return moved;
  } catch (error) {
    // Does nothing if the target has the slot, or if another process moves it.
    const takeBack = async () => (await unlock(move)) && removeCopy(target, keyspace, partition, sourceId);
    await takeBack().catch(() => {});
    throw error;
  }
}

/**
 * An interrupted move leaves its target importing, and so blind to failovers of the owner. With several such masters, no
 * majority would name the new owner. One that does not respond is left to the next move.
 */
async function stopOtherImports({ watch, access, partition, from, to }: Move): Promise<void> {
  const others = watch.shards.flatMap((shard) => (shard === from || shard === to ? [] : (shard.master ?? [])));
  const stops = others.map((master) => ask(master, access, [setSlot(partition, 'STABLE')]));
  await waitAtMost(Promise.allSettled(stops), OTHERS_MS);
}

/**
 * Waits until the target knows that the source has the slot. While a node imports a slot, it ignores failovers of the owner,
 * and an interrupted move leaves it in this state. The target must also know the source's epoch. Otherwise it
 * could take a lower one for the latest, the source would win the slot back, and the target's saves would be lost.
 */
async function learnOwner({ source, target, partition }: Move, ownerId: string): Promise<void> {
  await sendAll(target, [setSlot(partition, 'STABLE')]);
  const epoch = (await nodesAt(source)).find(({ isMyself }) => isMyself)?.epoch ?? 0;
  const check = async (): Promise<void> => {
    const owner = (await nodesAt(target)).find((node) => hasSlot(node, slotOf(partition)));
    if (owner?.id === ownerId && owner.epoch >= epoch) return;
    throw new Error('the new master does not know yet who has the partition');
  };
  await retryUntil(performance.now() + AGREEMENT_MS, check, () => target.status === 'ready');
}

/** Removes the partition from a master that does not have the slot. Throws if it has. */
async function removeCopy(
  master: Redis,
  keyspace: Keyspace,
  partition: number,
  ownerId: string,
  headKeys?: Iterable<string>,
): Promise<void> {
  await sendAll(master, [setSlot(partition, 'IMPORTING', ownerId)]);
  await clearPartition(master, keyspace, partition, undefined, headKeys);
  await sendAll(master, [setSlot(partition, 'STABLE')]);
}

/**
 * Removes the partial copies that interrupted moves have left at this master. With them, it could neither leave the cluster
 * nor become a replica.
 */
export async function removeCopies({ watch, access, keyspace }: Resharding, address: string): Promise<void> {
  const nodes = await nodesSeenBy(address, access);
  const others = allPartitions(keyspace).flatMap((partition) => {
    const owner = nodes.find((node) => node.address === watch.shardOf(partition)?.master);
    return owner === undefined || owner.isMyself ? [] : [{ partition, ownerId: owner.id }];
  });
  const count = others.map(({ partition }): Command => ['CLUSTER', 'COUNTKEYSINSLOT', slotOf(partition)]);
  const counts = await ask(address, access, count);
  for (const { partition, ownerId } of others.filter((_, i) => counts[i] !== 0)) {
    using master = await connectToMove(partition, address, access);
    await removeCopy(master, keyspace, partition, ownerId);
  }
  // While a master imports a slot, it ignores who has it.
  const stopImports = others.map(({ partition }) => setSlot(partition, 'STABLE'));
  await ask(address, access, stopImports);
}
