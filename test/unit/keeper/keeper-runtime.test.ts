// The whole keeper with the shards of a cluster: readiness, metrics, and the spreading of masters.
import { once } from 'node:events';
import { get, type IncomingMessage, Server } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import { loadKeeperConfig, startKeeper } from '../../../src/keeper/keeper-runtime.ts';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import * as connections from '../../../src/redis/connection/connect.ts';
import { answerForRedis, infoText } from '../../support/answering-redis.ts';
import { atEnd } from '../../support/ending.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { readSeries } from '../../support/metrics-text.ts';

const [A, B, C] = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];
/** Each master and its replica. Two masters are on one host, and the last one only votes. */
const SHARDS = [[`${A}:1`, `${B}:1`], [`${A}:2`, `${B}:2`], [`${C}:3`]];

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

function clusterNodes(self: string, shards: readonly string[][]): string {
  const line = (node: string, rest: string): string => `${node} ${node}@1 ${node === self ? 'myself,' : ''}${rest}`;
  return shards
    .flatMap(([master = '', ...replicas], slot) => [
      line(master, `master - 0 0 ${slot} connected ${slot}`),
      ...replicas.map((node) => line(node, `slave ${master} 0 0 ${slot} connected`)),
    ])
    .join('\n');
}

/** No replica is in sync, so the keeper leaves them as they are: promotable, unless they are in `barred`. */
async function start(env: Record<string, string> = {}, shards = SHARDS) {
  useFakeTime();
  const cluster = {
    shards,
    barred: [`${B}:2`],
    isDown: false,
    changes: new Set<string>(),
    replies: new Map<string, unknown>(),
  };
  const { openNodes } = answerForRedis((command, node) => {
    const [master] = cluster.shards.find((nodes) => nodes.includes(node)) ?? [];
    if (cluster.isDown || master === undefined) return new Error('Command timed out');
    if (cluster.replies.has(`${node} ${command}`)) return cluster.replies.get(`${node} ${command}`);
    if (command === 'CLUSTER NODES') return clusterNodes(node, cluster.shards);
    if (command === 'ROLE') return node === master ? ['master', 1, []] : ['slave', ...master.split(':')];
    if (command.endsWith('no-failover')) return ['', node === master || cluster.barred.includes(node) ? 'yes' : 'no'];
    if (command.startsWith('CONFIG GET')) return ['', '0'];
    if (command === 'ACL USERS') return ['default'];
    if (command.startsWith('INFO')) {
      const [host = '', port = ''] = master.split(':');
      const role = node === master ? 'master' : 'slave';
      return infoText(Object.entries({ loading: '0', role, master_host: host, master_port: port }));
    }
    cluster.changes.add(`${node} ${command}`);
    return 'OK';
  });
  const config = loadKeeperConfig({ REDIS_CLUSTER: `${A}:1`, PORT: '0', DURABILITY: 'memory', ...env }, () => '');
  const log: unknown[] = [];
  const logger = createLogger('info', { write: (line: string) => void log.push(JSON.parse(line)) });
  const keeper = await startKeeper(config, '1.0.0', logger);
  atEnd(() => keeper.close());
  await pass(1_000);
  async function read(path: string): Promise<string> {
    const [response] = (await once(get(keeper.url + path, { agent: false }), 'response')) as [IncomingMessage];
    return text(response);
  }
  return {
    cluster,
    keeper,
    log,
    read,
    openNodes,
    series: async () => Object.fromEntries(readSeries(await read('/metrics'))),
  };
}

test('is ready once each master with replicas can be replaced, and until it has seen no master for long', async () => {
  const { cluster, read } = await start();
  expect(await read('/readyz')).toContain('"starting"');
  cluster.barred = [];
  await pass(1_000);
  expect(await read('/readyz')).toContain('"ready"');
  cluster.isDown = true;
  await pass(16_000);
  expect(await read('/readyz')).toContain('"store-unreachable"');
});

test('is not ready while no master has a replica', async () => {
  const { read } = await start(
    {},
    SHARDS.map((nodes) => nodes.slice(0, 1)),
  );
  expect(await read('/readyz')).toContain('"starting"');
});

const lineOf = (level: string, node: string, msg: string, more = {}): unknown =>
  expect.objectContaining({ level, node, msg: expect.stringContaining(msg), ...more });

test('counts and logs the nodes that it redirects, and the changes that fail', async () => {
  const { cluster, series, log } = await start();
  const failures = 'keeper_action_failures_total';
  async function countedAfter(...replies: [string, unknown][]): Promise<string[]> {
    const before = await series();
    cluster.replies = new Map(replies);
    await pass(5_000);
    const after = await series();
    return ['keeper_demotions_total', failures].filter((name) => after[name] !== before[name]);
  }
  const marked: [string, unknown] = [`${A}:1 CONFIG GET cluster-replica-no-failover`, ['', 'no']];
  const refusal: [string, unknown] = [`${A}:1 CONFIG SET cluster-replica-no-failover yes`, new Error('NOPERM')];
  expect(await countedAfter([`${B}:1 INFO replication persistence`, 'loading:0\r\nrole:master'])).toEqual([
    'keeper_demotions_total',
  ]);
  expect(await countedAfter(marked, refusal)).toEqual([failures]);
  expect(log).toContainEqual(lineOf('warn', `${B}:1`, 'redirected', { master: `${A}:1` }));
  expect(log).toContainEqual(lineOf('warn', `${A}:1`, 'rejected', { action: 'set_priority', reason: 'NOPERM' }));
});

test('lets a replica be promoted only if it lags by less than instances wait for', async () => {
  const { cluster, log } = await start();
  const isMarkedWithLag = async (lagMs: number): Promise<boolean> => {
    for (let n = 0; n < 100; n++) {
      const offset = performance.now();
      cluster.replies.set(`${A}:2 ROLE`, ['master', offset, [[B, '2', offset - lagMs]]]);
      await pass(100);
    }
    return cluster.changes.has(`${B}:2 CONFIG SET cluster-replica-no-failover no`);
  };
  expect([await isMarkedWithLag(2_000), await isMarkedWithLag(1_000)]).toEqual([false, true]);
  expect(log).toContainEqual(lineOf('info', `${B}:2`, 'a node can be promoted'));
});

test('has closed its port and its connections when its shutdown ends, and opens none again', async () => {
  using listen = vi.spyOn(Server.prototype, 'listen');
  const { keeper, openNodes } = await start();
  const server = listen.mock.contexts[0] as Server;
  expect(server.listening).toBe(true);
  await keeper.close();
  expect([server.listening, openNodes()]).toEqual([false, []]);
  await pass(1_000);
  expect(openNodes()).toEqual([]);
});

test('counts no poll without a master', async () => {
  const { cluster, series } = await start();
  cluster.isDown = true;
  const before = (await series())['keeper_polls_total'];
  await pass(1_000);
  expect(before).toBeGreaterThan(0);
  expect(await series()).toMatchObject({ keeper_polls_total: before });
});

test('counts the nodes of each shard, and forgets a shard that has left', async () => {
  const { cluster, series, openNodes } = await start();
  expect(await series()).toMatchObject({
    [`keeper_nodes{shard="${A}:1",state="promotable"}`]: 1,
    [`keeper_nodes{shard="${A}:2",state="promotable"}`]: 0,
    [`keeper_nodes{shard="${A}:2",state="not_promotable"}`]: 1,
    [`keeper_nodes{shard="${C}:3",state="master"}`]: 1,
  });
  cluster.shards = SHARDS.slice(0, 2);
  await pass(1_000);
  expect(Object.keys(await series()).filter((name) => name.includes(C))).toEqual([]);
  expect(openNodes()).not.toContain(`${C}:3`);
});

test('lets a replica take over if most masters stay on one host', async () => {
  const { cluster, log } = await start();
  expect([...cluster.changes]).toEqual([]);
  await pass(31_000);
  expect([...cluster.changes]).toEqual([`${B}:1 CLUSTER FAILOVER`]);
  expect(log).toContainEqual(lineOf('warn', `${B}:1`, 'becomes master'));
});

test.each(['', 'disk'])('makes every node write at once with DURABILITY=%s', async (DURABILITY) => {
  const { cluster } = await start({ DURABILITY });
  expect(cluster.changes).toEqual(new Set(SHARDS.flat().map((node) => `${node} CONFIG SET appendfsync always`)));
});

test('sets the pace of the Sentinels, which would otherwise promote a replica by an outdated priority', async () => {
  useFakeTime();
  using _ = vi.spyOn(connections, 'holdWrites').mockReturnValue();
  const sent = new Set<string>();
  answerForRedis((command, node) => (sent.add(`${node} ${command}`), new Error('Command timed out')));
  const config = loadKeeperConfig({ REDIS_SENTINELS: `${A}:1`, PORT: '0' }, () => '');
  const keeper = await startKeeper(config, '1.0.0', createLogger('silent'));
  atEnd(() => keeper.close());
  await pass(1_000);
  expect([...sent]).toContainEqual(expect.stringContaining(`${A}:1 SENTINEL DEBUG INFO-PERIOD`));
});
