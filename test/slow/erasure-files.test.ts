// Once a Redis node reports a rewrite, none of its files contains what was erased before, also after faults. After
// `./items erase --now`, neither does any other file of the service.
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { placementOf } from '../../src/redis/data/keys.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import type { SentinelDeployment } from '../../stack/sentinel-deployment.ts';
import { ROOT } from '../../stack/root.ts';
import { loginAs } from '../../stack/secrets.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { accessTo, command, openTestStore, saved } from '../support/open-store.ts';
import { atNode, runScript } from '../support/ops-script.ts';
import { ownRedisCluster, ownSentinelDeployment } from '../support/own-redis.ts';
import {
  eagerNodes,
  erase,
  filesWith,
  KEYSPACE,
  META,
  reportOf,
  requestRewrites,
  saveBetween,
  untilLogged,
} from '../support/rewrites.ts';
import { postJson } from '../support/steady-senders.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { startUp } from '../support/up.ts';

const MARKER = 'erika.beispiel@example.com';

const ask = (node: RedisNode, ...words: [string, ...string[]]) => askRedis(node, words, LONGEST_MS);

/** By default, a failover would take longer than the test. */
async function startDeployment(options: Parameters<typeof ownSentinelDeployment>[0] = {}) {
  const deployment = await ownSentinelDeployment({ ...eagerNodes(), downAfterMs: 600_000, ...options });
  const store = await openTestStore({ access: accessTo(deployment.sentinels), keyspace: KEYSPACE });
  const position = await saveBetween(store, MARKER);
  for (const node of deployment.nodes) expect(filesWith(node.dir, MARKER), node.name).not.toEqual([]);
  const [master, second, third] = deployment.nodes as [RedisNode, RedisNode, RedisNode];
  return { set: deployment, master, second, third, eraseMarker: () => erase(store, position) };
}

/** Looks at the files of each node as soon as it has reported. */
async function expectCleaned(master: RedisNode, nodes: readonly RedisNode[], atMs: number): Promise<void> {
  await Promise.all(
    nodes.map(async (node) => {
      await expect.poll(() => reportOf(master, node.address), { message: node.name }).toBeGreaterThanOrEqual(atMs);
      expect(filesWith(node.dir, MARKER), node.name).toEqual([]);
    }),
  );
}

async function expectOthersKept({ nodes }: SentinelDeployment): Promise<void> {
  for (const node of nodes)
    await expect.poll(() => ask(node, 'XLEN', 'test-items:{0}'), { message: node.name }).toBe(2);
}

test('a node that is killed during its rewrite, and then down, reports only when it has finished one', async () => {
  const { set: deployment, master, second, third, eraseMarker } = await startDeployment();
  await eraseMarker();
  await ask(third, 'CONFIG', 'SET', 'rdb-key-save-delay', '60000000');
  const atMs = await requestRewrites(second);
  await expect.poll(() => readdirSync(third.dir).join()).toContain('temp-rewriteaof');
  await third.kill();

  // They may have to wait until its turn is over.
  await expectCleaned(master, [master, second], atMs);
  expect(await reportOf(master, third.address)).toBe(0);
  expect(filesWith(third.dir, MARKER)).not.toEqual([]);

  await third.start();
  await expectCleaned(master, [third], atMs);
  await expectOthersKept(deployment);
});

test('a replica that has not got the erasure does not report', async () => {
  const { master, third, eraseMarker } = await startDeployment({ refuses: true });
  // It runs and answers, and cannot log in at its master.
  await ask(third, 'CONFIG', 'SET', 'masterauth', 'wrong');
  await ask(third, 'CLIENT', 'KILL', 'TYPE', 'master');
  await eraseMarker();
  // A request at the master would not reach it.
  await ask(third, 'CONFIG', 'SET', 'replica-read-only', 'no');
  await ask(third, 'HSET', META, 'rewrite-request', '1');
  await untilLogged(third, 'this node tries again: this node is not in sync with its master');
  expect(await reportOf(master, third.address)).toBe(0);
});

test('after a failover, a full copy brings the erased bytes from the memory of the master, and they leave again', async () => {
  const { set: deployment, master, second, eraseMarker } = await startDeployment({ downAfterMs: 2_000 });
  await eraseMarker();
  const atMs = await requestRewrites(master);
  await expectCleaned(master, deployment.nodes, atMs);
  await deployment.settled();

  await master.kill();
  await expect.poll(() => deployment.master()).not.toBe(master.address);
  const successor = await deployment.masterNode();
  expect(
    (await ask(successor, 'EVAL', "return redis.call('DUMP', KEYS[1])", '1', 'test-items:{0}')) as string,
  ).toContain(MARKER);
  const copies = async () => Number(/^sync_full:(\d+)/m.exec(String(await ask(successor, 'INFO', 'stats')))?.[1]);
  const before = await copies();
  await master.start();
  await expect.poll(copies).toBeGreaterThan(before);
  await deployment.settled();
  await expect.poll(() => existsSync(join(master.dir, 'dump.rdb'))).toBe(false);
  await expectCleaned(successor, deployment.nodes, atMs);

  // A new disk has no report, whatever Redis remembers of the old one.
  const replica = successor === second ? master : second;
  await replica.kill();
  rmSync(replica.dir, { recursive: true });
  const replacedMs = Date.now();
  await replica.start();
  await expectCleaned(successor, [replica], replacedMs);
  await expectOthersKept(deployment);
});

test('a backup during a rewrite is whole', async () => {
  const { set: deployment, master, second, eraseMarker } = await startDeployment();
  await eraseMarker();
  await ask(second, 'CONFIG', 'SET', 'rdb-key-save-delay', '1000000');
  const atMs = await requestRewrites(master);
  await expect.poll(() => readdirSync(second.dir).join()).toContain('temp-rewriteaof');
  const dir = temporaryFolder('restored');
  const tar = join(dir, 'backup.tar');
  expect(await runScript('backup.sh', [tar], { env: { ...atNode(deployment, second), NOTE: 'no' } })).toMatchObject({
    code: 0,
  });
  await expectCleaned(master, deployment.nodes, atMs);

  const env = { REDIS_DIR: join(dir, 'redis-1') };
  expect(await runScript('restore.sh', [], { env, from: tar })).toMatchObject({ code: 0 });
  await expectOthersKept(await ownSentinelDeployment({ ...eagerNodes(dir), replicas: 0, sentinels: 1, keepers: 0 }));
});

test('a node cleans its files while the master refuses its report, and reports afterwards', async () => {
  const { master, second, eraseMarker } = await startDeployment({ refuses: true });
  await eraseMarker();
  const setRights = (...rules: string[]) => ask(master, 'ACL', 'SETUSER', 'replication', ...rules);
  await setRights('clearselectors', '(~test-meta:{0} +hset)');
  const atMs = Date.now();
  await ask(master, 'HSET', META, 'rewrite-request', '1');
  await untilLogged(second, 'rewrite: the files have nothing');
  expect([filesWith(second.dir, MARKER), await reportOf(master, second.address)]).toEqual([[], 0]);

  await ask(master, 'ACL', 'LOAD');
  await expectCleaned(master, [master, second], atMs);
});

test('in a Redis Cluster, the nodes of every shard report to the master of the first partition', async () => {
  const keyspace = { ...KEYSPACE, partitions: 2 };
  const cluster = await ownRedisCluster({
    ...eagerNodes(),
    shards: 2,
    replicas: 1,
    partitions: 2,
    downAfterMs: 60_000,
  });
  const nodes = cluster.nodes.map(({ host, port }) => ({ host, port }));
  const store = await openTestStore({ access: { ...accessTo('any:1'), target: { kind: 'cluster', nodes } }, keyspace });
  const inSecond = (start: string) =>
    Array.from({ length: 100 }, (_, i) => command(`${start} ${i}`)).find(
      ({ identity }) => placementOf(keyspace, identity).partition === 1,
    )!;
  const [position] = await saved(store, inSecond(MARKER), inSecond('stays'));
  await erase(store, position!);
  const owners = await Promise.all(
    (await cluster.masters()).map((node) =>
      reportOf(node, 'any').then(
        () => [node],
        () => [],
      ),
    ),
  );
  const withMarker = cluster.nodes.filter(({ dir }) => filesWith(dir, MARKER).length > 0);
  expect(withMarker).toHaveLength(2);
  expect(withMarker).not.toContain(owners.flat()[0]);

  const atMs = await requestRewrites(withMarker[1]!);
  await expectCleaned(owners.flat()[0]!, cluster.nodes, atMs);
  for (const { dir } of withMarker) expect(filesWith(dir, 'stays')).not.toEqual([]);
});

test.each([
  { name: 'the small deployment', flags: ['--small'], nodes: ['redis-1'] },
  { name: 'a Sentinel deployment', flags: ['--instances', '1'], nodes: ['redis-1', 'redis-2', 'redis-3'] },
])('after "./items erase --now" in $name, no file has the text', { timeout: 900_000 }, async ({ flags, nodes }) => {
  const cwd = temporaryFolder('erase-now');
  const data = join(cwd, 'data');
  mkdirSync(join(cwd, 'keys'));
  writeFileSync(join(cwd, 'keys/sources.json'), JSON.stringify({ sources: { shop: { verify: 'none', hold: true } } }));
  const up = await startUp(cwd, ['--keep', 'data', ...flags]);
  await up.said('Ctrl-C');
  const items = (...args: string[]) =>
    new Promise<string>((resolve) => {
      execFile(join(ROOT, 'items'), [...args, '--data', 'data'], { cwd }, (error, stdout, stderr) =>
        resolve(`${stdout}${stderr}exit code ${error?.code ?? 0}`),
      );
    });
  const post = (event: object) => postJson(`${up.url}/v1/sources/shop`, JSON.stringify(event));
  const withMarker = () => filesWith(data, MARKER).join('\n');

  // A long content is compressed, and a held one passes through the holding location.
  for (let n = 0; n < 40; n++) await post({ n, mail: n === 20 ? MARKER : 'stays' });
  await post({ mail: MARKER, note: 'long '.repeat(1_000) });
  const { ports } = JSON.parse(readFileSync(join(data, 'ports.json'), 'utf8')) as { ports: Record<string, number> };
  const master = { host: '127.0.0.1', port: ports['redis-1']!, ...loginAs(join(data, 'redis/secrets'), 'operator') };
  await askRedis(master, ['CONFIG', 'SET', 'maxmemory', '1'], LONGEST_MS);
  expect((await post({ mail: MARKER, note: 'held' })).body).toEqual({ isHeld: true });
  expect(withMarker()).toMatch(/^holding\/held\//m);
  await askRedis(master, ['CONFIG', 'SET', 'maxmemory', '128mb'], LONGEST_MS);
  const search = async () => (await items('search', '--anywhere', '--ids', MARKER)).match(/^\d\S+$/gm) ?? [];
  await expect.poll(search).toHaveLength(3);
  for (const folder of ['archive/', ...nodes.map((node) => `redis/${node}/`)])
    await expect.poll(withMarker).toContain(folder);

  for (const id of await search()) expect(await items('delete', id, '--yes')).toContain('exit code 0');
  expect(await items('erase', '--now')).toMatch(/^Complete: what was erased before .*\nexit code 0$/m);
  expect(withMarker()).toBe('');
  for (const folder of ['archive', ...nodes.map((node) => `redis/${node}`)])
    expect(filesWith(join(data, folder), 'stays'), folder).not.toEqual([]);
});
