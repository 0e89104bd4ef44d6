// Reads the nodes when all saves are finished and replicated.
import { isDeepStrictEqual } from 'node:util';
import { askRedis } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { type ChaosStack, masterOf, shardsOf } from '../system/servers.ts';

const READS = 5;

/**
 * Waits until no save is running and the replicas have everything, then reads. Reads again if there were writes meanwhile:
 * instances write some counts after their saves, and seconds later after a fault. Also after an error, because a busy
 * machine can answer late, or fail over once more.
 */
export async function readQuietly<T>(stack: ChaosStack, read: () => Promise<T>): Promise<T> {
  await Promise.all(stack.instances.map((instance) => instance.ready(LONGEST_MS)));
  const isIdle = async (): Promise<boolean> =>
    (await Promise.all(stack.instances.map(({ url }) => pendingSaves(url)))).every((pending) => pending === 0);
  await waitFor(isIdle, { what: 'the instances did not finish their saves' });
  for (let reads = 1; ; reads++) {
    try {
      return await readOnce(stack, read);
    } catch (error) {
      if (reads === READS) throw error;
    }
  }
}

async function readOnce<T>({ redis }: ChaosStack, read: () => Promise<T>): Promise<T> {
  const shards = shardsOf(redis);
  const masters = await Promise.all(shards.map((_, shard) => masterOf(redis, shard, LONGEST_MS)));
  const before = await Promise.all(masters.map(changesOf));
  await Promise.all(masters.map((master, shard) => untilReplicated(master, (shards[shard] ?? []).length - 1)));
  const result = await read();
  if (isDeepStrictEqual(await Promise.all(masters.map(changesOf)), before)) return result;
  throw new Error('There were writes during the read, long after the last save.');
}

async function untilReplicated(master: RedisNode, replicas: number): Promise<void> {
  const { offset } = await replication(master);
  const haveAll = async (): Promise<boolean> => {
    const { acknowledged } = await replication(master);
    return acknowledged.length === replicas && acknowledged.every((replica) => replica >= offset);
  };
  await waitFor(haveAll, { what: `the replicas of ${master.name} did not catch up` });
}

async function pendingSaves(url: string): Promise<number> {
  const answer = await fetch(`${url}/metrics`, { signal: AbortSignal.timeout(2_000) });
  return Number(/^item_saves_pending (\d+)/m.exec(await answer.text())?.[1]);
}

/**
 * The number of changes to the data. The offset also grows without any. SET does not count: an idle instance uses it to
 * confirm its reads of the subscriptions, and no item, index or count is a string.
 */
async function changesOf(master: RedisNode): Promise<number> {
  const info = String(await askRedis(master, ['INFO', 'persistence', 'commandstats']));
  const changes = Number(/^rdb_changes_since_last_save:(\d+)/m.exec(info)?.[1]);
  return changes - Number(/^cmdstat_set:calls=(\d+)/m.exec(info)?.[1] ?? 0);
}

async function replication(master: RedisNode): Promise<{ offset: number; acknowledged: number[] }> {
  const role = (await askRedis(master, ['ROLE'])) as [string, number, [string, string, string][]];
  return { offset: role[1], acknowledged: role[2].map(([, , offset]) => Number(offset)) };
}
