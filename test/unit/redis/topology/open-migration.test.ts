// While partitions move from a Sentinel deployment to a Redis Cluster, each is used in one place, or in none.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { UNOBSERVED } from '../../../../src/redis/connection/connect.ts';
import { IN_CLUSTER, StoredKeyspace } from '../../../../src/redis/data/keys.ts';
import * as masters from '../../../../src/app/topology/open-masters.ts';
import { LOCKS_MAX_AGE_MS, openMigration } from '../../../../src/app/topology/open-migration.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

type Locks = (string | null)[];

const TARGET = {
  kind: 'migrating',
  from: { kind: 'sentinel', sentinels: [], masterName: 'items' },
  to: { kind: 'cluster', nodes: [] },
} as const;

beforeEach(useFakeTime);

/** One side, with a master that has both partitions, and a problem that has its name. */
function sideOf(name: string, mget?: () => Promise<Locks>) {
  const shard = { name, commands: { mget } };
  const problem = { kind: name };
  return {
    shards: { all: [shard], shardOf: () => shard, partitionsOf: () => [0, 1] },
    checks: {
      problems: [problem],
      obstacles: [problem] as object[] | null,
      savesForbiddenBy: problem as object | null,
      hasLayout: vi.fn<() => void>(),
    },
    statusChannel: {
      publish: vi.fn<() => void>(),
      listen: (onText: (text: string) => void) => (onText(`from the ${name}`), () => onText(`left the ${name}`)),
    },
    shardReports: () => [{ name }],
    close: vi.fn<() => Promise<void>>(),
  };
}

/** `readLocks` answers for the locks of the partitions in the Sentinel deployment. */
async function migrating(readLocks: () => Promise<Locks>) {
  const [set, cluster] = [sideOf('set', readLocks), sideOf('cluster')];
  using _ = vi
    .spyOn(masters, 'openMasters')
    .mockImplementation(({ access }) => (access.target.kind === 'cluster' ? cluster : set) as never);
  const keyspace = Object.assign(new StoredKeyspace(''), { layout: { partitions: 2, buckets: 1 } });
  const topology = openMigration(
    { access: { target: TARGET }, keyspace, acks: 'all', ackTimeoutMs: 1_000 },
    { ...UNOBSERVED, masterChanged() {} },
  );
  onTestFinished(() => topology.close(0));
  await vi.advanceTimersByTimeAsync(0);
  const placeOf = (partition: number): string => {
    try {
      return topology.shards.shardOf(partition).name;
    } catch (error) {
      return (error as Error).message.split(' ', 1).join();
    }
  };
  return { topology, set, cluster, places: () => [0, 1].map(placeOf) };
}

test.each<[Locks, string[], Record<string, number[]>]>([
  [[null, null], ['set', 'set'], { set: [0, 1] }],
  [['the mover', null], ['CLUSTERDOWN', 'set'], { set: [0, 1] }],
  [[IN_CLUSTER, null], ['cluster', 'set'], { set: [1], cluster: [0] }],
  [[IN_CLUSTER, 'the mover'], ['cluster', 'CLUSTERDOWN'], { set: [1], cluster: [0] }],
  [[IN_CLUSTER, IN_CLUSTER], ['cluster', 'cluster'], { cluster: [0, 1] }],
])('with the locks %j, the partitions are in %j', async (locks, expected, partitions) => {
  const { topology, places } = await migrating(async () => locks);
  const { shards, checks } = topology;
  expect(places()).toEqual(expected);
  expect(Object.fromEntries(shards.all.map((shard) => [shard.name, shards.partitionsOf(shard)]))).toEqual(partitions);
  // The problems of a side without partitions are shown, and stop nothing.
  expect(checks.problems.map(({ kind }) => kind)).toEqual(['set', 'cluster']);
  expect(checks.obstacles?.map(({ kind }) => kind)).toEqual(Object.keys(partitions));
  expect(checks.savesForbiddenBy?.kind).toBe(Object.keys(partitions)[0]);
});

test('a Sentinel deployment that stops responding is used only while its locks can be trusted, and the cluster all the time', async () => {
  const replies = [[IN_CLUSTER, null]];
  const { places } = await migrating(async () => replies.pop() ?? Promise.reject(new Error('Command timed out')));
  await vi.advanceTimersByTimeAsync(LOCKS_MAX_AGE_MS);
  expect(places()).toEqual(['cluster', 'set']);
  await vi.advanceTimersByTimeAsync(1);
  expect(places()).toEqual(['cluster', 'CLUSTERDOWN']);
});

test('the age of the locks counts from the question, because a partition can move before a late reply', async () => {
  const replies = [Promise.withResolvers<Locks>(), Promise.withResolvers<Locks>()];
  let asked = 0;
  const { places } = await migrating(() => replies[asked++]!.promise);
  await vi.advanceTimersByTimeAsync(LOCKS_MAX_AGE_MS + 1);
  expect(places()).toEqual(['CLUSTERDOWN', 'CLUSTERDOWN']);
  replies[0]!.resolve([null, null]);
  await vi.advanceTimersByTimeAsync(0);
  expect(places()).toEqual(['CLUSTERDOWN', 'CLUSTERDOWN']);
});

test('in the middle, the cluster alone can keep an instance from being ready and from saving', async () => {
  const { topology, set, cluster } = await migrating(async () => [IN_CLUSTER, null]);
  Object.assign(set.checks, { obstacles: [], savesForbiddenBy: null });
  cluster.checks.obstacles = null;
  expect([topology.checks.obstacles, topology.checks.savesForbiddenBy]).toEqual([null, { kind: 'cluster' }]);
});

test('both sides learn of the layout, get the figures of the status page, and are closed', async () => {
  const { topology, set, cluster } = await migrating(async () => [null, null]);
  topology.checks.hasLayout(null);
  topology.statusChannel.publish('figures');
  await topology.close(700);
  for (const { checks, statusChannel, close } of [set, cluster]) {
    expect([checks.hasLayout, statusChannel.publish, close].map(({ mock }) => mock.calls)).toEqual([
      [[null]],
      [['figures']],
      [[700]],
    ]);
  }
  expect([topology.shards.isCluster, vi.getTimerCount()]).toEqual([true, 0]);
});

test('the status page shows the masters and the instances of both sides', async () => {
  const { topology } = await migrating(async () => [null, null]);
  const texts: string[] = [];
  topology.statusChannel.listen((text) => texts.push(text))();
  expect(texts).toEqual(['from the set', 'from the cluster', 'left the set', 'left the cluster']);
  expect(topology.shardReports()).toEqual([{ name: 'set' }, { name: 'cluster' }]);
});

test('closing ends only when both sides are closed', async () => {
  const { topology, cluster } = await migrating(async () => [null, null]);
  cluster.close.mockReturnValueOnce(new Promise((resolve) => setTimeout(resolve, 700)));
  const closed = vi.fn<() => void>();
  void topology.close(700).then(closed);
  await vi.advanceTimersByTimeAsync(699);
  expect(closed).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(closed).toHaveBeenCalled();
});
