// In a Redis Cluster, the claim to a slot with the latest epoch wins, and the loser deletes its keys. A master that raised its
// own epoch could hang before it tells anybody, and a replica could be elected with the same epoch. On its return, it could win
// all slots back. So a master that can be replaced gets a new epoch only from an election.
import type { Redis } from 'ioredis';
import { retryUntil } from '../../model/retry.ts';
import { parseInfo } from '../../redis/connection/node-info.ts';
import { parseRole } from '../../redis/masters/in-sync.ts';
import type { WatchedShard } from '../../redis/masters/watched-shard.ts';
import { ask, connectToOne, type NodeAccess, nodesAt, sendAll } from './node-connection.ts';
import { hasReplicas } from './transfer.ts';

/** Redis gives up a planned failover after 5 s. The rest is for the masters to report it, and for a keeper to open a level. */
export const ELECTION_MS = 8_000;

export const NOT_LATEST = 'another master has a later epoch than the new one';

/** As far as this master knows. */
export async function hasLatestEpoch(master: Redis): Promise<boolean> {
  const info = parseInfo(String(await master.call('CLUSTER', 'INFO')));
  return info.get('cluster_my_epoch') === info.get('cluster_current_epoch');
}

/**
 * Gives the shard a master with the latest epoch, if necessary by a planned failover. Returns the address of that master. With
 * `mayRaise`, one without replicas raises its own. Never the target of a move: its replica may be a former master that is away.
 */
export async function ensureLatestEpoch(
  shard: WatchedShard,
  access: NodeAccess,
  { mayRaise = false } = {},
): Promise<string> {
  // After an election, `shard.master` is a replica until a level opens, and a replica reports the epoch of its master.
  const master = shard.fresh()?.master;
  if (master === undefined) throw new Error('a master is unknown');
  using node = await connectToOne(master, access);
  if (await hasLatestEpoch(node)) return master;
  if (mayRaise && !hasReplicas(shard)) {
    await sendAll(node, [['CLUSTER', 'BUMPEPOCH']]);
    return master;
  }
  const candidate = await bestReplicaOf(node);
  if (candidate === undefined) throw new Error(`${master} has no replica that is in sync`);
  await ask(candidate, access, [['CLUSTER', 'FAILOVER']]);
  const checkElected = async (): Promise<void> => {
    if (shard.fresh()?.master !== candidate) throw new Error(`${candidate} was not elected in place of ${master}`);
  };
  await retryUntil(performance.now() + ELECTION_MS, checkElected, () => true);
  return candidate;
}

/** The master pauses its writes until this replica has all of them. */
async function bestReplicaOf(master: Redis): Promise<string | undefined> {
  const offsets = parseRole(await master.call('ROLE'))?.replicas ?? [];
  const electable = (await nodesAt(master)).filter(({ isDown, isBarred }) => !isDown && !isBarred);
  const candidates = [...offsets].filter(([replica]) => electable.some(({ address }) => address === replica));
  return candidates.toSorted(([, a], [, b]) => b - a)[0]?.[0];
}
