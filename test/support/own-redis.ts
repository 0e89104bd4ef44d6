// A Redis deployment or cluster for the tests that cause faults. It ends with them.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inject } from 'vitest';
import { parseMarks } from '../../src/redis/masters/fence-marks.ts';
import { askRedis, fields } from '../../stack/ask-redis.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { type RedisCluster, type RedisClusterOptions, startRedisCluster } from '../../stack/redis-cluster.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { type RedisServers, stopAll } from '../../stack/redis-servers.ts';
import {
  type SentinelDeployment,
  type SentinelDeploymentOptions,
  startSentinelDeployment,
} from '../../stack/sentinel-deployment.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { atEnd } from './ending.ts';
import { TEST_PREFIXES } from './open-store.ts';
import { temporaryFolder } from './temporary-folder.ts';

/** `refuses` says whether the test expects rejected commands. Otherwise they are failures. */
export const ownSentinelDeployment = ({
  refuses = false,
  ...options
}: Partial<SentinelDeploymentOptions> & { readonly refuses?: boolean } = {}): Promise<SentinelDeployment> =>
  owned(startSentinelDeployment({ ...common(), ...options }), refuses);

/** A set whose saves wait for both replicas, however long one is silent: no node counts as down, and its keeper has stopped. */
export async function ownDeploymentWithoutKeeper(): Promise<SentinelDeployment> {
  const deployment = await ownSentinelDeployment({ downAfterMs: 60_000 });
  const master = await deployment.masterNode();
  for (;;) {
    await stopAll(deployment.keepers);
    const marks = parseMarks((await askRedis(master, ['ACL', 'USERS'], LONGEST_MS)) as string[]);
    if (marks?.open?.members.length === deployment.nodes.length) return deployment;
    // On a busy machine, a replica can drop out just then.
    for (const keeper of deployment.keepers) await keeper.start();
    await deployment.settled();
  }
}

export const ownRedisCluster = (options: Partial<RedisClusterOptions> = {}): Promise<RedisCluster> =>
  owned(startRedisCluster({ ...common(), shards: 1, ...options }), false);

function common() {
  const dir = temporaryFolder('redis');
  return { launcher: new LocalLauncher(join(dir, 'log')), dir, secrets: inject('secrets'), keyPrefix: TEST_PREFIXES };
}

async function owned<Servers extends RedisServers>(starting: Promise<Servers>, refuses: boolean): Promise<Servers> {
  const servers = await starting;
  atEnd(async () => {
    const refused = refuses ? [] : await servers.refused();
    await servers.stop();
    if (refused.length > 0) throw new Error(`refused by ${refused.join('; ')}`);
  });
  return servers;
}

/**
 * Has `former` replaced by a planned failover, and waits until `isDone`. It asks again while `former` stays master, because on
 * a busy machine Sentinel refuses or aborts a failover if its last look at the replicas is a second old.
 */
export async function failOver(
  deployment: SentinelDeployment,
  former: RedisNode,
  isDone = async () => (await deployment.master()) !== former.address,
): Promise<void> {
  const ask = (what: string) => askRedis(deployment.sentinelNodes[0]!, ['SENTINEL', what, deployment.masterName]);
  const advance = async () => {
    if (await isDone()) return true;
    const { port, flags } = fields(await ask('MASTER'));
    if (port === `${former.port}` && flags === 'master') await ask('FAILOVER');
    return false;
  };
  await waitFor(advance, { what: `the failover from ${former.name} was not done` });
}

/** Freezes nodes and waits until they really are silent. */
export async function pauseAll(...nodes: readonly RedisNode[]): Promise<void> {
  for (const node of nodes) node.pause();
  await Promise.all(
    nodes.map((node) => waitFor(() => isFrozen(node), { everyMs: 10, what: `${node.name} did not fall silent` })),
  );
}

/** Resumes nodes and waits until they respond. */
export async function resumeAll(...nodes: readonly RedisNode[]): Promise<void> {
  for (const node of nodes) node.resume();
  await Promise.all(
    nodes.map((node) => waitFor(() => answers(node), { everyMs: 10, what: `${node.name} did not answer` })),
  );
}

/** A late reply alone would not prove it on a busy machine. */
async function isFrozen(node: RedisNode): Promise<boolean> {
  const stat = process.platform === 'linux' ? readFileSync(`/proc/${node.pid}/stat`, 'utf8') : '';
  const [, state] = /^\d+ \(redis[^)]*\) (\S)/.exec(stat) ?? [];
  return state === undefined ? !(await answers(node)) : state === 'T';
}

const answers = (node: RedisNode): Promise<boolean> =>
  askRedis(node, ['PING'], 500).then(
    () => true,
    () => false,
  );
