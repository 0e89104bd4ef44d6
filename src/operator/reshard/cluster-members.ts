// Adds nodes to a Redis Cluster, and lets masters take over slots without data.
import { retryUntil } from '../../model/retry.ts';
import type { ClusterNode } from '../../redis/masters/cluster-nodes.ts';
import { addressOf, type StoreAccess } from '../../redis/connection/connection-options.ts';
import { ask, type Command, nodesSeenBy } from './node-connection.ts';

const MAX_WAIT_MS = 60_000;

/** Waits for a condition. Errors count as "not yet". */
export async function until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  const check = async (): Promise<void> => {
    const isSo = await Promise.try(condition).catch(() => false);
    if (!isSo) throw new Error(`after ${MAX_WAIT_MS / 1_000} s, ${what}`);
  };
  await retryUntil(performance.now() + MAX_WAIT_MS, check, () => true);
}

const idAt = async (address: string, access: StoreAccess): Promise<string> =>
  String((await ask(address, access, [['CLUSTER', 'MYID']]))[0]);

/**
 * Joins a shard to the cluster of `member`: the first node is its master, the others are replicas. Changes nothing about
 * nodes that have joined.
 */
export async function joinShard(nodes: readonly string[], member: string, access: StoreAccess): Promise<void> {
  const ids = await Promise.all(nodes.map((node) => idAt(node, access)));
  const known = await nodesSeenBy(member, access);
  for (const node of nodes.filter((_, i) => !known.some(({ id }) => id === ids[i]))) {
    const [reply] = await ask(node, access, [['CLUSTER', 'NODES']]);
    // The port of the cluster bus follows an @.
    const busPort = /^\S+ \S*@(\d+)\S* myself/m.exec(String(reply))?.[1] as string;
    const { host, port } = addressOf(node);
    // Sent to every member: for a minute after CLUSTER FORGET, a member ignores gossip about the node.
    const meet: Command = ['CLUSTER', 'MEET', host, port, busPort];
    await Promise.allSettled(addressesOf(known).map((address) => ask(address, access, [meet])));
  }
  for (const node of [member, ...nodes]) {
    await until(`${node} does not know all nodes`, async () => {
      const seen = await nodesSeenBy(node, access);
      return ids.every((id) => seen.some((one) => one.id === id));
    });
  }
  // After a failover, another of its nodes is the master.
  const joined = await nodesSeenBy(member, access);
  if (joined.some(({ id, slots }) => ids.includes(id) && slots.length > 0)) return;
  for (const replica of nodes.slice(1)) await ask(replica, access, [['CLUSTER', 'REPLICATE', ids[0]!]]);
}

/** Lets a master with the latest epoch take over slots that have no keys. */
export async function takeEmptySlots(master: string, slots: readonly number[], access: StoreAccess): Promise<void> {
  const id = await idAt(master, access);
  await ask(
    master,
    access,
    slots.map((slot): Command => ['CLUSTER', 'SETSLOT', slot, 'NODE', id]),
  );
}

/**
 * Removes the shard of this node from the cluster, and returns its nodes. The shard must have no slots. This node lists them
 * and is reset last: after an interruption, the other members may have forgotten some.
 */
export async function removeShard(node: string, member: string, access: StoreAccess): Promise<string[]> {
  const all = await nodesSeenBy(node, access);
  const self = all.find(({ isMyself }) => isMyself) as ClusterNode;
  const masterId = self.masterId ?? self.id;
  const leaving = all.filter(({ id, masterId: of }) => id === masterId || of === masterId);
  if (leaving.some(({ slots }) => slots.length > 0)) throw new Error(`${node} has slots`);
  const ids = leaving.map(({ id }) => id);
  const staying = addressesOf((await nodesSeenBy(member, access)).filter(({ id }) => !ids.includes(id)));
  // Every member must be up: one that misses FORGET would introduce the nodes again.
  await Promise.all(staying.map((address) => ask(address, access, [['PING']])));
  // All members must forget them within a minute, or gossip brings them back.
  const forget = ids.map((id): Command => ['CLUSTER', 'FORGET', id]);
  const forgetIn = (address: string): Promise<unknown> =>
    ask(address, access, forget).catch((error: Error) => {
      if (!error.message.includes('Unknown node')) throw error;
    });
  await Promise.all(staying.map(forgetIn));
  const others = addressesOf(leaving).filter((address) => address !== node);
  // HARD gives a node a new id. Since Redis 7.2, gossip removes a forgotten id again, even after a MEET.
  const reset: Command = ['CLUSTER', 'RESET', 'HARD'];
  // A node that is down cannot be reset, but stays forgotten.
  for (const address of others) await ask(address, access, [reset]).catch(() => {});
  await ask(node, access, [reset]);
  return [node, ...others];
}

const addressesOf = (nodes: readonly ClusterNode[]): string[] => nodes.flatMap(({ address }) => address ?? []);
