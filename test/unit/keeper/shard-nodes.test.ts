// What the keeper reads from a node, and the commands that it sends.
import { expect, test } from 'vitest';
import { ShardNodes } from '../../../src/keeper/shard-nodes.ts';
import { answerForRedis, infoText, replyError } from '../../support/answering-redis.ts';
import { atEnd } from '../../support/ending.ts';

const [MASTER, REPLICA] = ['192.0.2.1:7001', '192.0.2.2:7002'];
const MIB = 2 ** 20;
const TARGETS = {
  set: { kind: 'sentinel', sentinels: [], masterName: 'items' },
  cluster: { kind: 'cluster', nodes: [] },
} as const;

const memory = (limitMiB: number, backlogMiB: number) => ({
  'CONFIG GET maxmemory': ['maxmemory', String(limitMiB * MIB)],
  'CONFIG GET repl-backlog-size': ['repl-backlog-size', String(backlogMiB * MIB)],
});
const FIELDS = { loading: '0', role: 'slave', master_host: '192.0.2.1', master_port: '7001' };
const info = (fields: Record<string, string>) => ({
  'INFO replication persistence': infoText(Object.entries({ ...FIELDS, ...fields })),
});
const REPLIES: Record<string, unknown> = {
  ...info({}),
  'ACL USERS': ['default'],
  'CONFIG GET replica-priority': ['replica-priority', '7'],
  'CONFIG GET cluster-replica-no-failover': ['cluster-replica-no-failover', 'no'],
  'CLUSTER NODES': `two ${REPLICA}@1 myself,master - 0 0 1 connected\none ${MASTER}@1 master - 0 0 2 connected 0-9\n`,
  ...memory(4_096, 64),
};

/** `changes` collects all commands but queries. */
function nodesOf(kind: keyof typeof TARGETS, replies: Record<string, unknown> = {}, isOnDisk = false) {
  const changes: string[] = [];
  const { openNodes } = answerForRedis((command) => {
    if (!(command in REPLIES)) changes.push(command);
    return replies[command] ?? REPLIES[command] ?? (command === 'EXEC' ? ['OK', 'OK'] : 'OK');
  });
  const nodes = new ShardNodes({ target: TARGETS[kind] }, isOnDisk);
  atEnd(() => nodes.close());
  return { nodes, changes, openNodes };
}

const BARRED = { 'CONFIG GET cluster-replica-no-failover': ['cluster-replica-no-failover', 'yes'] };

test.each<[string, keyof typeof TARGETS, Record<string, unknown>, object]>([
  ['a replica', 'set', {}, {}],
  ['a master', 'set', info({ role: 'master' }), { follows: null }],
  ['a replica that writes its file', 'set', info({ aof_rewrite_in_progress: '1' }), { isRewriting: true }],
  ['a replica that will write it', 'set', info({ aof_rewrite_scheduled: '1' }), { isRewriting: true }],
  ['a replica of somebody else', 'set', { 'ACL USERS': replyError('NOPERM no permissions') }, { marks: null }],
  ['a replica in a cluster', 'cluster', {}, { priority: 100 }],
  ['a barred replica in a cluster', 'cluster', BARRED, { priority: 0 }],
])('the state of %s', async (_name, kind, replies, state) => {
  const { nodes, changes } = nodesOf(kind, replies);
  expect(await nodes.read(REPLICA)).toMatchObject({ follows: MASTER, priority: 7, isRewriting: false, ...state });
  expect(changes).toEqual([]);
});

test('a node that loads its data has no state', async () => {
  expect(await nodesOf('set', info({ loading: '1' })).nodes.read(REPLICA)).toBeNull();
});

test('with DURABILITY=disk, each read makes the node write at once, because a restart resets that', async () => {
  const { nodes, changes } = nodesOf('set', {}, true);
  for (let n = 0; n < 2; n++) await nodes.read(REPLICA);
  expect(changes).toEqual(Array(2).fill('CONFIG SET appendfsync always'));
});

test.each([
  [0, 64, []],
  [8, 64, [1]],
  [512, 64, [32]],
  [512, 32, []],
  [512, 16, []],
  [1_024, 128, []],
])('with a limit of %i MiB, a backlog of %i MiB is set to %j', async (limitMiB, backlogMiB, sizes) => {
  const { nodes, changes } = nodesOf('set', memory(limitMiB, backlogMiB));
  await nodes.read(REPLICA);
  expect(changes).toEqual(sizes.map((size) => `CONFIG SET repl-backlog-size ${size * MIB}`));
});

test('in a cluster, a replica is barred and allowed by its own setting', async () => {
  const { nodes, changes } = nodesOf('cluster');
  for (const priority of [0, 100]) await nodes.setPriority(REPLICA, priority);
  expect(changes).toEqual(['yes', 'no'].map((value) => `CONFIG SET cluster-replica-no-failover ${value}`));
});

test.each<['follow' | 'promote' | 'forgetLoss', keyof typeof TARGETS, string[]]>([
  ['follow', 'set', ['REPLICAOF 192.0.2.1 0', 'REPLICAOF 192.0.2.1 7001']],
  ['follow', 'cluster', ['CLUSTER REPLICATE one']],
  // FORCE and TAKEOVER would not wait for the data.
  ['promote', 'cluster', ['CLUSTER FAILOVER']],
  // In one step, so that it accepts no write in between.
  ['forgetLoss', 'set', ['MULTI', 'REPLICAOF NO ONE', 'REPLICAOF 192.0.2.1 7001', 'EXEC']],
])('%s in a %s sends %j', async (change, kind, commands) => {
  const { nodes, changes } = nodesOf(kind);
  await nodes[change](REPLICA, MASTER);
  expect(changes).toEqual(commands);
});

test('in a Sentinel deployment, a replica gets the priority itself', async () => {
  const { nodes, changes } = nodesOf('set');
  for (const priority of [0, 100]) await nodes.setPriority(REPLICA, priority);
  expect(changes).toEqual(['CONFIG SET replica-priority 0', 'CONFIG SET replica-priority 100']);
});

test.each<[string, keyof typeof TARGETS, (nodes: ShardNodes) => Promise<unknown>]>([
  ['CONFIG SET replica-priority 100', 'set', (nodes) => nodes.setPriority(REPLICA, 100)],
  ['REPLICAOF 192.0.2.1 7001', 'set', (nodes) => nodes.follow(REPLICA, MASTER)],
  ['EXEC', 'set', (nodes) => nodes.forgetLoss(REPLICA, MASTER)],
  ['CLUSTER REPLICATE one', 'cluster', (nodes) => nodes.follow(REPLICA, MASTER)],
  ['CLUSTER FAILOVER', 'cluster', (nodes) => nodes.promote(REPLICA)],
])('a change fails if the node rejects %s', async (command, kind, change) => {
  const { nodes } = nodesOf(kind, { [command]: replyError('NOPERM no permissions') });
  await expect(change(nodes)).rejects.toThrow('NOPERM');
});

test('a node has one connection, until the end', async () => {
  const { nodes, openNodes } = nodesOf('set');
  for (let n = 0; n < 3; n++) await nodes.read(REPLICA);
  expect(openNodes()).toEqual([REPLICA]);
  await nodes.close();
  expect(openNodes()).toEqual([]);
});

test('the connection to a node that has left is closed', async () => {
  const { nodes, openNodes } = nodesOf('set');
  nodes.keepOnly(new Set([MASTER, REPLICA]));
  nodes.keepOnly(new Set([MASTER]));
  await expect.poll(openNodes).toEqual([MASTER]);
});

test('the keeper uses TLS if it has a CA', () => {
  const { open } = answerForRedis(() => 'OK');
  const nodes = new ShardNodes({ target: TARGETS.set, tlsCa: 'ours' });
  atEnd(() => nodes.close());
  nodes.keepOnly(new Set([MASTER]));
  expect([...open].map(({ options }) => options.tls)).toEqual([{ ca: 'ours' }]);
});
