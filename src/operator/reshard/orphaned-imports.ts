// Ends the imports of slots whose owner has failed. An importing master misses that failover, and two moves at once can leave
// two such masters. No majority then names the new owner, so neither instances nor the next move would find the partition.
import { retryUntil } from '../../model/retry.ts';
import { type ClusterNode, hasSlot, parseClusterNodes } from '../../redis/masters/cluster-nodes.ts';
import { waitAtMost } from '../../lib/timeout.ts';
import { AGREEMENT_MS } from './hand-over.ts';
import { ask, type Command, type NodeAccess, nodesSeenBy } from './node-connection.ts';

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
      const imported = Array.from(reply.matchAll(/\[(\d+)-<-/g), ([, slot]) => Number(slot));
      const orphaned = imported.filter((slot) => !hasOwner(parseClusterNodes(reply), slot));
      if (orphaned.length > 0) found.set(address, orphaned);
    });
  await waitAtMost(Promise.allSettled(looks), LOOK_MS);
  await Promise.allSettled(Array.from(found, ([address, slots]) => learnOwners(address, access, slots)));
}

const hasOwner = (nodes: readonly ClusterNode[], slot: number): boolean =>
  nodes.some((node) => hasSlot(node, slot) && !node.isDown);

async function learnOwners(master: string, access: NodeAccess, slots: readonly number[]): Promise<void> {
  const stops = slots.map((slot): Command => ['CLUSTER', 'SETSLOT', slot, 'STABLE']);
  await ask(master, access, stops);
  const check = async (): Promise<void> => {
    const nodes = await nodesSeenBy(master, access);
    if (!slots.every((slot) => hasOwner(nodes, slot))) throw new Error('the master does not know the owners yet');
  };
  await retryUntil(performance.now() + AGREEMENT_MS, check, () => true);
}
