// The fence and the start scripts lose no write that all nodes had, in cases that the chaos suite does not cause.
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { beforeEach, describe, expect, test } from 'vitest';
import { parseMarks } from '../../src/redis/masters/fence-marks.ts';
import { askRedis, clientOptions } from '../../stack/ask-redis.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { type RedisCluster, startRedisCluster } from '../../stack/redis-cluster.ts';
import { OPS, type RedisNode } from '../../stack/redis-node.ts';
import { type SentinelDeployment, startSentinelDeployment } from '../../stack/sentinel-deployment.ts';
import { loginAs, secretsOf } from '../../stack/secrets.ts';
import { waitFor } from '../../stack/wait.ts';
import { opened } from '../support/ending.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const write = (node: RedisNode, value: string, key = 'kept') =>
  // Until it succeeds, because on a busy machine the masters of a cluster lose each other for a moment.
  waitFor(() => askRedis(node, ['SET', key, value]), { what: `${node.name} accepted no write` });

async function read(node: RedisNode, isInCluster: boolean): Promise<string | null> {
  const client = new Redis({ ...clientOptions(node), readOnly: isInCluster, retryStrategy: () => null });
  client.on('error', () => {});
  return client.get('kept').finally(() => client.disconnect());
}

async function expectAt(nodes: readonly RedisNode[], value: string, isInCluster = false): Promise<void> {
  const isThere = async () =>
    (await Promise.all(nodes.map((node) => read(node, isInCluster)))).every((is) => is === value);
  await waitFor(isThere, { what: `not every node had "${value}"` });
}

const killAll = (nodes: readonly RedisNode[]) => Promise.all(nodes.map((node) => node.kill()));
const startAll = (nodes: readonly RedisNode[]) => Promise.all(nodes.map((node) => node.start()));
async function says(node: RedisNode, text: string): Promise<void> {
  await expect.poll(() => node.lastLogLines(50).join('\n')).toContain(text);
}

const membersAt = async (node: RedisNode) =>
  parseMarks((await askRedis(node, ['ACL', 'USERS'])) as string[])?.open?.members;

const memoryOf = ({ dir }: RedisNode) => join(dir, 'sentinel.conf');

function options() {
  const dir = temporaryFolder('guard');
  return { launcher: new LocalLauncher(join(dir, 'logs')), dir };
}

describe('of a Sentinel deployment, when', () => {
  let deployment: SentinelDeployment;
  let master: RedisNode;
  beforeEach(async () => {
    deployment = await opened(startSentinelDeployment({ ...options(), downAfterMs: 1_000 }));
    master = await deployment.masterNode();
    // More than 200 bytes, because smaller files count as empty.
    await write(master, 'x'.repeat(1_000), 'filling');
    await write(master, 'yes');
    await expectAt(deployment.nodes, 'yes');
  });

  async function failover(): Promise<RedisNode> {
    await master.kill();
    await waitFor(async () => (await deployment.masterNode()) !== master, { what: 'no failover' });
    const promoted = await deployment.masterNode();
    await waitFor(async () => /^connected_slaves:1/m.test(String(await askRedis(promoted, ['INFO']))), {
      what: 'no replica',
    });
    await write(promoted, 'newer');
    return promoted;
  }

  test('all are killed before any Sentinel knows a replica', async () => {
    await killAll([...deployment.nodes, ...deployment.sentinelNodes]);
    // The file of a Sentinel in its first seconds, with its id but without replicas.
    for (const file of deployment.sentinelNodes.map(memoryOf)) {
      const lines = readFileSync(file, 'utf8').split('\n');
      writeFileSync(file, lines.filter((line) => !/known-replica|known-sentinel/.test(line)).join('\n'));
    }
    await startAll([...deployment.nodes, ...deployment.sentinelNodes]);
    await deployment.settled();
    await expectAt(deployment.nodes, 'yes');
  });

  test('all nodes are killed, and the master’s disk is lost', async () => {
    await killAll(deployment.nodes);
    rmSync(master.dir, { recursive: true });
    await startAll(deployment.nodes);
    await deployment.settled();
    expect(await deployment.masterNode()).not.toBe(master);
    await expectAt(deployment.nodes, 'yes');
  });

  test('the master and a replica lose their disks', async () => {
    const lost = [master, deployment.nodes.find((node) => node !== master)!];
    await killAll(lost);
    for (const { dir } of lost) rmSync(dir, { recursive: true });
    await startAll(lost);
    await deployment.settled();
    await expectAt(deployment.nodes, 'yes');
  });

  test('a replica loses its disk while the other one is down', async () => {
    const [lost, down] = deployment.nodes.filter((node) => node !== master) as [RedisNode, RedisNode];
    await killAll([lost, down]);
    rmSync(lost.dir, { recursive: true });
    await lost.start();
    // These two may have gone on without the master, so it must not confirm saves again.
    await says(lost, 'Unable to AUTH to');
    await down.start();
    await deployment.settled();
    await expectAt(deployment.nodes, 'yes');
  });

  test('the master returns at once with an older copy of its directory', async () => {
    const copy = temporaryFolder('older');
    cpSync(master.dir, copy, { recursive: true });
    await write(master, 'newer');
    await expectAt(deployment.nodes, 'newer');
    await master.kill();
    rmSync(master.dir, { recursive: true });
    cpSync(copy, master.dir, { recursive: true });
    await master.start();
    await waitFor(async () => (await deployment.masterNode()) !== master, { what: 'no failover' });
    await deployment.settled();
    await expectAt(deployment.nodes, 'newer');
  });

  test('a replica drops out while Redis is full', async () => {
    const [gone, left] = deployment.nodes.filter((node) => node !== master) as [RedisNode, RedisNode];
    await askRedis(master, ['CONFIG', 'SET', 'maxmemory', '1']);
    await gone.kill();
    await expect.poll(() => membersAt(master)).toEqual([master.address, left.address].toSorted());
  });

  test('the fence is lifted, and the nodes restart one after the other', async () => {
    const env = { ...process.env, SENTINELS: deployment.sentinels, SECRETS: secretsOf(deployment.secrets, 'operator') };
    await promisify(execFile)('sh', [join(OPS, 'lift-fence.sh')], { env });
    await failover();
    await master.start();
    await deployment.settled();
    expect(await membersAt(await deployment.masterNode())).toBeUndefined();
    for (const node of deployment.nodes.filter((one) => one !== master)) {
      await node.stop();
      await node.start();
      await deployment.settled();
    }
    await expect.poll(async () => membersAt(await deployment.masterNode())).toHaveLength(3);
    await expectAt(deployment.nodes, 'newer');
  });

  test('all are killed during a promotion that only one Sentinel knows', async () => {
    const files = deployment.sentinelNodes.slice(1).map(memoryOf);
    const memories = files.map((file) => readFileSync(file));
    await failover();
    await killAll([...deployment.nodes, ...deployment.sentinelNodes]);
    files.forEach((file, i) => writeFileSync(file, memories[i]!));
    await startAll([...deployment.nodes, ...deployment.sentinelNodes]);
    await deployment.settled();
    await expectAt(deployment.nodes, 'newer');
  });

  test('all Sentinels lost their state, and a node with old data starts first', async () => {
    const newest = await failover();
    await killAll([...deployment.nodes, ...deployment.sentinelNodes]);
    for (const { dir } of deployment.sentinelNodes) rmSync(dir, { recursive: true });
    await startAll([...deployment.sentinelNodes, master]);
    await startAll(deployment.nodes.filter((node) => node !== master));
    await says(newest, 'Unable to AUTH to');
    await expectAt([newest], 'newer');
    // The operator decides.
    const { username, password } = loginAs(deployment.secrets, 'sentinel');
    for (const sentinel of deployment.sentinelNodes) {
      await askRedis(sentinel, ['SENTINEL', 'REMOVE', deployment.masterName]);
      await askRedis(sentinel, ['SENTINEL', 'MONITOR', deployment.masterName, '127.0.0.1', `${newest.port}`, '2']);
      // Sentinel forgets its user and password together with the master.
      await askRedis(sentinel, [
        'SENTINEL',
        'SET',
        deployment.masterName,
        'auth-user',
        username,
        'auth-pass',
        password,
      ]);
    }
    await askRedis(newest, ['REPLICAOF', 'NO', 'ONE']);
    await deployment.settled();
    await expectAt(deployment.nodes, 'newer');
  });
});

/** Waits until the former owner knows, or its next epoch would take the slot back. */
async function moveSlot(slot: number, from: RedisNode, to: RedisNode): Promise<void> {
  const id = String(await askRedis(to, ['CLUSTER', 'MYID']));
  await askRedis(to, ['CLUSTER', 'BUMPEPOCH']);
  await askRedis(to, ['CLUSTER', 'SETSLOT', `${slot}`, 'NODE', id]);
  const owner = async () => {
    const ranges = (await askRedis(from, ['CLUSTER', 'SLOTS'])) as [number, number, string[]][];
    return ranges.find(([first, last]) => first <= slot && slot <= last)?.[2][2];
  };
  await expect.poll(owner).toBe(id);
}

describe('of a Redis Cluster, when a master returns', () => {
  let cluster: RedisCluster;
  let master: RedisNode;
  beforeEach(async () => {
    cluster = await opened(startRedisCluster({ ...options(), shards: 1 }));
    master = await cluster.masterNode(0);
    await write(master, 'x'.repeat(1_000), 'filling');
    await write(master, 'yes');
    await expectAt(cluster.members[0]!, 'yes', true);
  });

  async function expectReturn(successor?: RedisNode): Promise<void> {
    await master.start();
    await master.ready();
    await cluster.settled();
    const now = await cluster.masterNode(0);
    expect(now).not.toBe(master);
    expect(now).toBe(successor ?? now);
    await expectAt(cluster.members[0]!, successor === undefined ? 'yes' : 'later', true);
  }

  test('without its log', async () => {
    await master.kill();
    rmSync(join(master.dir, 'appendonlydir'), { recursive: true });
    await expectReturn();
  });

  test('after its successor got another slot, with a claim that nobody received', async () => {
    await master.kill();
    await waitFor(async () => (await cluster.masterNode(0)) !== master, { what: 'no failover' });
    const successor = await cluster.masterNode(0);
    // The second slot is that of the first master without data, see join-cluster.sh.
    await moveSlot(1, successor, cluster.voters[0]!);
    await moveSlot(16_382, cluster.voters[0]!, successor);
    await write(successor, 'later');
    // As if it had received a slot, too, and had died before it could inform the others.
    const epoch = /myself.* (\d+) connected/.exec(String(await askRedis(successor, ['CLUSTER', 'NODES'])))![1];
    const file = join(master.dir, 'nodes.conf');
    const claims = readFileSync(file, 'utf8').replace(/(myself.*) \d+ connected/, `$1 ${epoch} connected 16383`);
    writeFileSync(file, claims);
    await expectReturn(successor);
  });
});
