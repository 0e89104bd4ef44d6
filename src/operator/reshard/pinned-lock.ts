// From the moment in which the target of a move may take the slot, the lock of the source does not expire. A target can take the
// slot and hang before it tells anybody. If it returns with the later epoch, the source deletes all that it has saved meanwhile.
import { partitionLockKey } from '../../redis/data/keys.ts';
import { type ClusterNode, hasSlot, slotOf } from '../../redis/masters/cluster-nodes.ts';
import { ask, nodesAt, sendAll } from './node-connection.ts';
import { confirmAtSource, connectToMove, extendLock, type Move, type Resharding } from './transfer.ts';

/** The value of a pinned lock. The id of the target follows. */
const OFFERED_TO = 'offered to ';
/** The same with several ids. Release 1.3.1 takes this for the lock of another mover, and leaves it. */
const OFFERED_IN_TURN_TO = 'offered in turn to ';

const targetsIn = (holder: unknown): string[] =>
  /^offered (?:in turn )?to (.+)/.exec(String(holder))?.[1]?.split(' ') ?? [];

/** Pins the lock on all replicas of the source. Throws if it has expired, or the replicas do not confirm in time. */
export async function pinLock(move: Move, targetId: string, deadlineMs: number): Promise<void> {
  const { source, mover, lock } = move;
  const expired = new Error('the lock of the partition has expired');
  const [holder, isExtended] = await sendAll(source, [['GET', lock], extendLock(move)]);
  if (holder !== mover || isExtended !== 1) throw expired;
  try {
    await confirmAtSource(move, [['SET', lock, OFFERED_TO + targetId, 'XX']], deadlineMs);
    if ((await source.get(lock)) !== OFFERED_TO + targetId) throw expired;
  } catch (error) {
    await unpinLock(move);
    throw error;
  }
}

/** Names all nodes that may take the slot. If it throws, the lock stays pinned for the earlier ones. */
export async function repinLock(move: Move, targetIds: readonly string[], deadlineMs: number): Promise<void> {
  const { source, lock } = move;
  const holder = OFFERED_IN_TURN_TO + targetIds.join(' ');
  await confirmAtSource(move, [['SET', lock, holder, 'XX']], deadlineMs);
  if ((await source.get(lock)) !== holder) throw new Error('the partition is no longer locked');
}

/** Only if the target was not asked, or has refused. The lock is ours, because another mover closes our connection first. */
export async function unpinLock({ source, lock }: Move): Promise<void> {
  await source.del(lock).catch(() => {});
}

/** Removes a pinned lock that an earlier attempt has left. Throws while one of its targets may have the slot. */
export async function reopenPartition(resharding: Resharding, partition: number): Promise<void> {
  const { watch, access, keyspace } = resharding;
  const master = watch.shardOf(partition)?.master ?? null;
  if (master === null) throw new Error('a master is unknown');
  const lock = partitionLockKey(keyspace, partition);
  // First without disturbing another mover.
  if (targetsIn((await ask(master, access, [['GET', lock]]))[0]).length === 0) return;
  using source = await connectToMove(partition, master, access);
  const targetIds = targetsIn(await source.get(lock));
  if (targetIds.length === 0) return;
  const nodes = await nodesAt(source);
  for (const targetId of targetIds) await checkHasNotTaken(targetId, nodes, resharding, partition);
  await source.del(lock);
}

/** `nodes` are all nodes as the source sees them. */
async function checkHasNotTaken(
  targetId: string,
  nodes: readonly ClusterNode[],
  resharding: Resharding,
  partition: number,
): Promise<void> {
  const target = nodes.find(({ id }) => id === targetId);
  // Nobody listens to a node that the cluster has forgotten.
  if (target !== undefined) {
    const owner = await ownerSeenBy(target, resharding, partition).catch(() => undefined);
    if (owner === undefined || owner !== nodes.find(({ isMyself }) => isMyself)?.id)
      throw new Error(`it accepts no saves until ${target.address ?? target.id} says whether it has taken it`);
  }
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
