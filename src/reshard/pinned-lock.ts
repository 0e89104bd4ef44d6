// From the moment in which the target of a move may take the slot, the lock of the source does not expire. A target can take the
// slot and hang before it tells anybody. If it returns with the later epoch, the source deletes all that it has saved meanwhile.
import { partitionLockKey } from '../redis/data/keys.ts';
import { type ClusterNode, hasSlot, slotOf } from '../redis/masters/cluster-nodes.ts';
import { ask, nodesAt, sendAll } from './node-connection.ts';
import { confirm, connectToMove, extendLock, type Move, type Resharding } from './transfer.ts';

/** The value of a pinned lock. The id of the target follows. */
const OFFERED_TO = 'offered to ';

const targetIn = (holder: unknown): string | null =>
  String(holder).startsWith(OFFERED_TO) ? String(holder).slice(OFFERED_TO.length) : null;

/** Pins the lock on all replicas of the source. Throws if it has expired, or the replicas do not confirm in time. */
export async function pinLock(move: Move, targetId: string, deadlineMs: number): Promise<void> {
  const { from, source, mover, lock } = move;
  const expired = new Error('the lock of the partition has expired');
  const [holder, isExtended] = await sendAll(source, [['GET', lock], extendLock(move)]);
  if (holder !== mover || isExtended !== 1) throw expired;
  try {
    await confirm(source, from, [['SET', lock, OFFERED_TO + targetId, 'XX']], deadlineMs);
    if (targetIn(await source.get(lock)) !== targetId) throw expired;
  } catch (error) {
    await unpinLock(move);
    throw error;
  }
}

/** Only if the target was not asked, or has refused. The lock is ours, because another mover closes our connection first. */
export async function unpinLock({ source, lock }: Move): Promise<void> {
  await source.del(lock).catch(() => {});
}

/** Removes a pinned lock that an earlier attempt has left. Throws while its target may have the slot. */
export async function reopenPartition(resharding: Resharding, partition: number): Promise<void> {
  const { watch, access, keyspace } = resharding;
  const master = watch.shardOf(partition)?.master ?? null;
  if (master === null) throw new Error('a master is unknown');
  const lock = partitionLockKey(keyspace, partition);
  // First without disturbing another mover.
  if (targetIn((await ask(master, access, [['GET', lock]]))[0]) === null) return;
  using source = await connectToMove(partition, master, access);
  const targetId = targetIn(await source.get(lock));
  if (targetId === null) return;
  const nodes = await nodesAt(source);
  const target = nodes.find(({ id }) => id === targetId);
  // Nobody listens to a node that the cluster has forgotten.
  if (target !== undefined) {
    const owner = await ownerSeenBy(target, resharding, partition).catch(() => undefined);
    if (owner === undefined || owner !== nodes.find(({ isMyself }) => isMyself)?.id)
      throw new Error(`it accepts no saves until ${target.address ?? target.id} says whether it has taken it`);
  }
  await source.del(lock);
}

/** The id of the owner. Afterwards, no earlier mover can make this node take the slot, because its connection is closed. */
async function ownerSeenBy(node: ClusterNode, { access }: Resharding, partition: number): Promise<string | undefined> {
  if (node.address === null) return undefined;
  using target = await connectToMove(partition, node.address, access);
  // While it imports the slot, it ignores failovers of the owner. A replica rejects this.
  await target.call('CLUSTER', 'SETSLOT', slotOf(partition), 'STABLE').catch(() => {});
  const nodes = await nodesAt(target);
  if (!nodes.some(({ id, isMyself }) => isMyself && id === node.id)) return undefined;
  return nodes.find((one) => hasSlot(one, slotOf(partition)))?.id;
}
