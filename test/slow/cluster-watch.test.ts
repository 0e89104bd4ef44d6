// The view of a real Redis Cluster and its keeper through faults, and whether acknowledged writes survive them.
import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type MasterWatch, watchMasters } from '../../src/redis/masters/master-watch.ts';
import { connect, leave } from '../../src/redis/connection/connect.ts';
import type { StoreAccess } from '../../src/redis/connection/connection-options.ts';
import { everyReplicaRule } from '../../src/redis/confirm/acknowledgement.ts';
import { ConfirmedScript } from '../../src/redis/confirm/confirmed-script.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { sampleOf } from '../support/metrics-text.ts';
import { accessTo, recordingObservers } from '../support/open-store.ts';
import { ownRedisCluster, pauseAll, resumeAll } from '../support/own-redis.ts';

const PARTITIONS = 12;

const own = await ownRedisCluster({ downAfterMs: 10_000 });
let watch: MasterWatch;
let seen: string[];
let master: RedisNode;
let replicas: [RedisNode, RedisNode];

beforeEach(async () => {
  await own.settled();
  master = await own.masterNode(0);
  replicas = own.members[0]!.filter((node) => node !== master) as [RedisNode, RedisNode];
  seen = [];
  // One replica leads to all other nodes.
  const [{ host, port }] = replicas;
  const access: StoreAccess = { ...accessTo('any:1'), target: { kind: 'cluster', nodes: [{ host, port }] } };
  watch = watchMasters(access, recordingObservers([]), {
    partitions: PARTITIONS,
    inSyncLagMs: 2_500,
    onShardRemoved: ({ name }) => seen.push(`-${name}`),
    onMasterChange: ({ name }, current) => seen.push(`${name} → ${current}`),
  });
  await becomes(master, ...replicas);
});
afterEach(() => watch.close());

const addresses = (nodes: readonly RedisNode[]) => nodes.map(({ address }) => address).toSorted();

/** Waits until the view of the shard with all partitions has this master, and these replicas must have each save. */
async function becomes(expected: RedisNode, ...required: readonly RedisNode[]): Promise<void> {
  const isSo = (): boolean => {
    const view = watch.shardOf(0)?.fresh();
    return view?.master === expected.address && [...view.required].toSorted().join() === addresses(required).join();
  };
  await waitFor(isSo, { what: `${expected.name} was not master with these replicas` });
}

/** The replica that has replaced the master, and the other one. */
async function successor(): Promise<[RedisNode, RedisNode]> {
  const next = await waitFor(() => replicas.find(({ address }) => address === watch.shardOf(0)?.master), {
    what: 'no replica became master',
  });
  return [next, replicas.find((node) => node !== next)!];
}

/** Saves numbered keys one after the other, through all faults. */
async function saveSteadily() {
  const shard = watch.shardOf(0)!;
  const client = connect('commit', shard.access, 500, recordingObservers([]));
  const ackRule = everyReplicaRule(() => shard.fresh(), 500);
  const acknowledged: string[] = [];
  const stopped = new AbortController();
  const script = new ConfirmedScript("redis.call('SET', KEYS[1], 'saved')", recordingObservers([]));

  async function save(key: string): Promise<void> {
    const { kind } = await script.run({ redis: client, ackRule }, { keys: [key], args: [] });
    if (kind === 'confirmed') acknowledged.push(key);
  }

  const work = (async () => {
    const run = randomUUID();
    for (let i = 0; !stopped.signal.aborted; i++) {
      await save(`test-key:{0}:${run}-${i}`);
      await setImmediate();
    }
  })();
  const more = async (): Promise<void> => {
    const before = acknowledged.length;
    await waitFor(() => acknowledged.length > before + 50, { what: 'no saves were acknowledged' });
  };
  await more();
  return {
    /** Waits for further saves, stops, and returns those that the present master does not have. */
    async lost(): Promise<string[]> {
      await more();
      stopped.abort();
      await work;
      await leave([client], 1_000);
      const present = own.nodes.find(({ address }) => address === shard.master)!;
      const found = (await askRedis(present, ['MGET', ...acknowledged], LONGEST_MS)) as (string | null)[];
      return acknowledged.filter((_key, i) => found[i] === null);
    },
  };
}

test('a killed master is replaced, and no acknowledged write is lost', async () => {
  const { name } = watch.shardOf(0)!;
  const saves = await saveSteadily();
  await master.kill();
  const [next, other] = await successor();
  await becomes(next, other);
  expect(await saves.lost()).toEqual([]);
  expect(seen).toEqual([`${name} → ${next.address}`]);
  await master.start();
  await becomes(next, other, master);
});

test('a master that was paused until it was replaced confirms no write', async () => {
  const saves = await saveSteadily();
  await pauseAll(master);
  const [next, other] = await successor();
  await resumeAll(master);
  await becomes(next, other, master);
  expect(await saves.lost()).toEqual([]);
});

test('a replica that hung does not stay master, even if it was the only one left', async () => {
  const [hung, other] = replicas;
  const saves = await saveSteadily();
  await pauseAll(hung);
  // From here on, writes are acknowledged without it.
  await becomes(master, other);
  const [keeper] = own.keepers;
  await Promise.all([master.kill(), pauseAll(other)]);
  await resumeAll(hung);
  await askRedis(hung, ['CONFIG', 'SET', 'cluster-replica-no-failover', 'no']);
  const isPromoted = async () => /myself,master/.test(String(await askRedis(hung, ['CLUSTER', 'NODES'])));
  await waitFor(isPromoted, { what: 'the replica was not promoted' });
  await resumeAll(other);
  await becomes(other, hung);
  expect(await saves.lost()).toEqual([]);
  const { name } = watch.shardOf(0)!;
  await expect.poll(() => sampleOf(keeper!.url, `keeper_nodes{shard="${name}",state="master"}`)).toBe(1);
  await master.start();
});
