// Queries all Sentinels of a deployment.
import { askRedis, fields, type RedisAddress } from './ask-redis.ts';
import { MASTER_NAME, type RedisNode } from './redis-node.ts';
import { waitFor } from './wait.ts';

/** The timeout of a query. Sentinels can be paused or cut off. */
const PATIENCE_MS = 1_000;

/** The `host:port` of the master that a majority of the Sentinels names, or null. */
export async function masterAddress(sentinels: readonly RedisAddress[]): Promise<string | null> {
  const votes = new Map<string, number>();
  const agreed = Promise.withResolvers<string>();
  const asked = sentinels.map(async (sentinel) => {
    const reply = await askRedis(sentinel, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', MASTER_NAME], PATIENCE_MS);
    if (reply === null) return;
    const address = (reply as string[]).join(':');
    const count = (votes.get(address) ?? 0) + 1;
    votes.set(address, count);
    if (count * 2 > sentinels.length) agreed.resolve(address);
  });
  // Do not wait for a silent one if the others agree.
  return Promise.race([agreed.promise, Promise.allSettled(asked).then(() => null)]);
}

/**
 * Waits until all Sentinels see one healthy master, all other nodes as healthy replicas of it that could be promoted, and
 * each other, and all data is on every disk.
 */
export async function waitUntilSettled(
  nodes: readonly RedisNode[],
  sentinels: readonly RedisNode[],
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<void> {
  const condition = async (): Promise<boolean> =>
    (await doSentinelsAgree(sentinels, nodes.length - 1)) && (await isReadyEverywhere(nodes));
  const what = `The Redis set (${nodes.length} nodes, ${sentinels.length} Sentinels) did not settle`;
  await setSentinelPace(sentinels, 'fast');
  try {
    await waitFor(condition, { timeoutMs, what, signal });
  } finally {
    await setSentinelPace(sentinels, 'default');
  }
}

/**
 * Whether all nodes have their data on disk and can be promoted. After a full copy, a replica must first rewrite its
 * append-only file. The priority is read from the node, because that of a Sentinel can be outdated.
 */
async function isReadyEverywhere(nodes: readonly RedisNode[]): Promise<boolean> {
  const replies = await Promise.all(nodes.map((node) => askRedis(node, ['INFO'])));
  return replies.every(
    (reply) =>
      /aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0\r/.test(String(reply)) &&
      !/slave_priority:0\r/.test(String(reply)),
  );
}

/** Whether all Sentinels see the same healthy master, this many promotable replicas, and each other. */
async function doSentinelsAgree(sentinels: readonly RedisAddress[], replicas: number): Promise<boolean> {
  const masters = await Promise.all(
    sentinels.map((sentinel) => healthyMaster(sentinel, replicas, sentinels.length - 1)),
  );
  return masters.every((master) => master !== null && master === masters[0]);
}

async function healthyMaster(sentinel: RedisAddress, replicas: number, otherSentinels: number): Promise<string | null> {
  const [masterReply, replicaReply, sentinelReply] = await Promise.all([
    askRedis(sentinel, ['SENTINEL', 'MASTER', MASTER_NAME]),
    askRedis(sentinel, ['SENTINEL', 'REPLICAS', MASTER_NAME]),
    askRedis(sentinel, ['SENTINEL', 'SENTINELS', MASTER_NAME]),
  ]);
  const master = fields(masterReply);
  const following = (replicaReply as unknown[])
    .map(fields)
    .filter(
      (replica) =>
        replica['flags'] === 'slave' &&
        replica['master-link-status'] === 'ok' &&
        replica['master-host'] === master['ip'] &&
        replica['slave-priority'] !== '0' &&
        replica['master-port'] === master['port'],
    );
  // Other flags are allowed: "master_down" from an old master stays for 5 s.
  const watching = (sentinelReply as unknown[])
    .map(fields)
    .filter((other) => !/s_down|disconnected/.test(other['flags'] ?? ''));
  const healthy =
    master['flags'] === 'master' &&
    master['role-reported'] === 'master' &&
    following.length >= replicas &&
    watching.length === otherSentinels;
  return healthy ? `${master['ip']}:${master['port']}` : null;
}

/**
 * Makes the Sentinels query nodes and each other more often, so that a deployment starts faster. They forget this when they
 * restart.
 */
async function setSentinelPace(sentinels: readonly RedisAddress[], pace: 'default' | 'fast'): Promise<void> {
  const [info, publish] = pace === 'fast' ? ['200', '200'] : ['10000', '2000'];
  const command: [string, ...string[]] = ['SENTINEL', 'DEBUG', 'INFO-PERIOD', info, 'PUBLISH-PERIOD', publish];
  // Skip Sentinels that are down.
  await Promise.allSettled(sentinels.map((sentinel) => askRedis(sentinel, command, PATIENCE_MS)));
}
