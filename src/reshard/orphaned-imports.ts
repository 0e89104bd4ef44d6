// Ends the imports of slots whose owner has failed. An importing master misses that failover, and two moves at once can leave
// two such masters. No majority then names the new owner, so neither instances nor the next move would find the partition.
import { retryUntil } from '../items/retry.ts';
import { MAX_PARTITIONS } from '../redis/data/keys.ts';
import { allPartitions } from '../redis/data/shards.ts';
import { type ClusterNode, hasSlot, parseClusterNodes, slotOf } from '../redis/masters/cluster-nodes.ts';
import { waitAtMost } from '../timeout.ts';
import { AGREEMENT_MS, setSlot } from './hand-over.ts';
import { ask, type NodeAccess, nodesSeenBy, sendAll } from './node-connection.ts';
import { connectToMove } from './transfer.ts';

/** A master that does not respond is left to the next command. */
const LOOK_MS = 1_000;

/** Returns when these masters know the new owners, or have not learned them in time. */
export async function stopOrphanedImports(member: string, access: NodeAccess): Promise<void> {
  const masters = (await nodesSeenBy(member, access)).filter(({ masterId, isDown }) => masterId === null && !isDown);
  const found = new Map<string, number[]>();
  const looks = masters
    .flatMap(({ address }) => address ?? [])
    .map(async (address) => {
      const reply = String((await ask(address, access, [['CLUSTER', 'NODES']]))[0]);
      const imported = allPartitions({ partitions: MAX_PARTITIONS }).filter((one) =>
        reply.includes(`[${slotOf(one)}-<-`),
      );
      const orphaned = imported.filter((partition) => !hasOwner(parseClusterNodes(reply), partition));
      if (orphaned.length > 0) found.set(address, orphaned);
    });
  await waitAtMost(Promise.allSettled(looks), LOOK_MS);
  await Promise.allSettled(Array.from(found, ([address, partitions]) => learnOwners(address, access, partitions)));
}

const hasOwner = (nodes: readonly ClusterNode[], partition: number): boolean =>
  nodes.some((node) => hasSlot(node, slotOf(partition)) && !node.isDown);

async function learnOwners(master: string, access: NodeAccess, partitions: readonly number[]): Promise<void> {
  for (const partition of partitions) {
    // A move that still runs must start again: a master that does not import the slot takes it without a new epoch.
    using node = await connectToMove(partition, master, access);
    await sendAll(node, [setSlot(partition, 'STABLE')]);
  }
  const check = async (): Promise<void> => {
    const nodes = await nodesSeenBy(master, access);
    if (!partitions.every((one) => hasOwner(nodes, one))) throw new Error('the master does not know the owners yet');
  };
  await retryUntil(performance.now() + AGREEMENT_MS, check, () => true);
}
