// Tests that connections follow the masters and partitions of a Redis Cluster. Opens no socket.
import { Redis } from 'ioredis';
import { expect, onTestFinished, test, vi } from 'vitest';
import { UNOBSERVED } from '../../../../src/redis/connection/connect.ts';
import { StoredKeyspace } from '../../../../src/redis/data/keys.ts';
import { slotOf } from '../../../../src/redis/masters/cluster-nodes.ts';
import { ClusterElectors } from '../../../../src/redis/masters/cluster-electors.ts';
import { openMasters } from '../../../../src/app/topology/open-masters.ts';
import { answerForRedis, infoText } from '../../../support/answering-redis.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { info } from '../../../support/setup-info.ts';

const [A, B, VOTER] = ['192.0.2.1:1', '192.0.2.2:1', '192.0.2.3:1'];
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const replicaOf = (master: string): string => `${master}0`;

/** `masters` are by the name of their shard, and `owners` has the shard of each partition. */
async function open(owners: (string | null)[] = ['b', 'a', 'b']) {
  useFakeTime();
  onTestFinished(() => void vi.restoreAllMocks());
  const cluster = { masters: new Map(Object.entries({ b: B, a: A, voter: VOTER })), owners };
  const { open: clients } = answerForRedis(() => infoText(info({ redis_mode: 'cluster' }).fields));
  const replicasOf = (master: string | null): string[] => (master === VOTER ? [] : [replicaOf(master ?? '')]);
  function answersAbout(master: string) {
    const nodes = new Map(replicasOf(master).map((node) => [node, { isDown: false, priority: 100, infoAgeMs: 0 }]));
    return new Map(['a', 'b', 'voter'].map((name) => [name, { master, nodes, isFailingOver: false, isInTilt: false }]));
  }
  const ask = vi.spyOn(ClusterElectors.prototype, 'ask').mockImplementation(async () => ({
    shards: new Map([...cluster.masters].map(([name, master]) => [name, answersAbout(master)])),
    ownerOf: (slot) => cluster.owners.find((_, partition) => slotOf(partition) === slot) ?? null,
    roleOf: (master) => ({
      peer: master ?? '',
      role: { offset: 1, replicas: new Map(replicasOf(master).map((node) => [node, 1])) },
    }),
  }));
  // A client connects to the master of that moment.
  const connect = vi.spyOn(Redis.prototype, 'connect');
  connect.mockImplementation(async function (this: Redis) {
    const { address } = this.options as { address: string | (() => string) };
    const [remoteAddress, remotePort] = (typeof address === 'string' ? address : address()).split(':');
    clients.add(Object.assign(this, { status: 'ready', stream: { remoteAddress, remotePort } }));
  });
  const keyspace = Object.assign(new StoredKeyspace('own:'), { layout: { partitions: 3, buckets: 1 } });
  const changes: unknown[] = [];
  const topology = openMasters(
    { access: { target: { kind: 'cluster', nodes: [] } }, keyspace, acks: 'all', ackTimeoutMs: 700 },
    { ...UNOBSERVED, masterChanged: (...change) => changes.push(change) },
  );
  onTestFinished(() => topology.close(0));
  await pass(1);
  return { cluster, topology, shards: topology.shards, changes, clients, ask, connect };
}

test('only masters with partitions are used, shown, and need replicas', async () => {
  const { topology, shards } = await open();
  expect(shards.all.map((shard) => [shard.name, shard.commits.shard, shards.partitionsOf(shard)])).toEqual([
    ['b', 'b', [0, 2]],
    ['a', 'a', [1]],
  ]);
  expect([shards.isCluster, topology.shardReports().map(({ master }) => master)]).toEqual([true, [A, B]]);
  await pass(30_000);
  expect(topology.checks.problems).toEqual([]);
});

test('a partition without an owner is a problem of the setup, and its commands can be repeated', async () => {
  const { topology, shards } = await open(['b', null, 'b']);
  expect(() => shards.shardOf(1)).toThrow(/^CLUSTERDOWN /);
  await pass(12_000);
  expect(topology.checks.problems.map(({ text }) => text)).toContainEqual(expect.stringContaining('1 partitions (1)'));
});

test('the setup names the missing slots also if no partition has an owner', async () => {
  const { topology } = await open([null, null, null]);
  await pass(12_000);
  expect(topology.checks.problems.map(({ text }) => text)).toContainEqual(expect.stringContaining('3 partitions'));
});

test('a failover is reported with its shard, and only the connections of that shard begin again', async () => {
  const { cluster, shards, changes, clients } = await open();
  const connections = shards.all.map(({ commits, deliveries }) => [commits.redis, deliveries.redis]);
  cluster.masters.set('a', replicaOf(A));
  await pass(300);
  expect(changes).toEqual([[replicaOf(A), 'a']]);
  expect(connections.flat().map((client) => clients.has(client))).toEqual([true, true, false, false]);
});

test('the connections to a shard that has left are closed', async () => {
  const { cluster, shards, clients } = await open();
  const connections = shards.all.map(({ commands }) => commands);
  cluster.owners = ['b', 'b', 'b'];
  cluster.masters.delete('a');
  await pass(300);
  expect(connections.map((client) => clients.has(client))).toEqual([true, false]);
});

test('the figures of the status page use the channel of the prefix, until the listener stops', async () => {
  const { topology, clients } = await open();
  const publish = vi.spyOn(Redis.prototype, 'publish').mockRejectedValue(new Error('Command timed out'));
  const subscribe = vi.spyOn(Redis.prototype, 'subscribe').mockRejectedValue(new Error('Command timed out'));
  const received: string[] = [];
  const stop = topology.statusChannel.listen((text) => received.push(text));
  const listener = [...clients].at(-1)!;
  // Again after an outage.
  for (let n = 0; n < 2; n++) listener.emit('ready');
  listener.emit('message', 'own:status', 'theirs');
  topology.statusChannel.publish('ours');
  expect([received, publish.mock.calls]).toEqual([['theirs'], [['own:status', 'ours']]]);
  expect(subscribe.mock.calls).toEqual([['own:status'], ['own:status']]);
  stop();
  await pass(1);
  expect(clients.has(listener)).toBe(false);
});

test('nothing is polled or checked after the end', async () => {
  const { topology, ask, connect } = await open();
  await topology.close(0);
  vi.clearAllMocks();
  await pass(60_000);
  expect([ask.mock.calls, connect.mock.calls]).toEqual([[], []]);
});
