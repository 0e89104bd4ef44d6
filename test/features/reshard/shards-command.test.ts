// `npm run shards` with a simulated Redis Cluster: who joins and leaves, and where the partitions go.
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { slotOf } from '../../../src/redis/masters/cluster-nodes.ts';
import { SentinelElectors } from '../../../src/redis/masters/sentinel-electors.ts';
import { ONLY_SHARD } from '../../../src/redis/masters/watched-shard.ts';
import { removeShard, until } from '../../../src/operator/reshard/cluster-members.ts';
import * as imports from '../../../src/operator/reshard/import-sentinel.ts';
import * as moves from '../../../src/operator/reshard/move-partition.ts';
import * as locks from '../../../src/operator/reshard/pinned-lock.ts';
import { loadShardsConfig, runShardsCommand, SHARDS_HELP } from '../../../src/operator/reshard/shards-command.ts';
import { answerForRedis, replyError } from '../../support/answering-redis.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { epochs, outcomeOf, replicaOf } from '../../support/scripted-masters.ts';

const [A, B, C, D] = ['192.0.2.1:1', '192.0.2.2:1', '192.0.2.3:1', '192.0.2.4:1'];
/** Masters without replicas, which only vote. */
const [V, W] = ['192.0.2.8:1', '192.0.2.9:1'];
const PARTITIONS = [0, 1, 2, 3, 4, 5];
const shardOf = (master: string): string[] => ([V, W].includes(master) ? [master] : [master, replicaOf(master)]);
const idOf = (node: string): string => `id-${node}`;
const nodeWith = (id = ''): string => id.slice('id-'.length);

/** `shards` are the partitions of each master. The nth master also has the slot n, which has no partition. */
function clusterOf(shards: Record<string, number[]>) {
  useFakeTime();
  const masters = Object.keys(shards);
  const members = masters.flatMap(shardOf);
  const cluster = {
    owners: new Map(
      masters.flatMap((master, n) => [n, ...shards[master]!.map(slotOf)].map((slot) => [slot, master] as const)),
    ),
    masterOf: new Map(
      masters.flatMap((master) => shardOf(master).flatMap((node, n) => (n > 0 ? [[node, master]] : []))),
    ),
    known: new Map(members.map((node) => [node, new Set(members)])),
    down: new Set<string>(),
    /** Masters for which no keeper has opened a level. */
    closed: new Set<string>(),
    /** Commands of the cluster that fail, such as `FORGET`. */
    refused: new Set<string>(),
    metas: new Map([['own:meta:{0}', [`${PARTITIONS.length}`, '8']]]),
    /** The master of a Sentinel deployment, which then has the hashes instead of the master of partition 0. */
    set: null as string | null,
    /** All commands but questions. */
    changes: [] as string[],
  };
  const { owners, masterOf, known, down, metas, changes } = cluster;
  const knownBy = (node: string): Set<string> => known.get(node) ?? new Set([node]);
  const slotsOf = (node: string): number[] => [...owners.keys()].filter((slot) => owners.get(slot) === node);

  function lineOf(node: string, self: string): string {
    const master = masterOf.get(node);
    const flags = [node === self && 'myself', master === undefined ? 'master' : 'slave', down.has(node) && 'fail'];
    const start = `${idOf(node)} ${node}@1${node.at(-1)} ${flags.filter(Boolean).join()}`;
    return [start, master === undefined ? '-' : idOf(master), '0 0 1 connected', ...slotsOf(node)].join(' ');
  }

  function change([name, ...args]: string[], self: string): unknown {
    if (name === 'MEET') {
      // Gossip takes time.
      setTimeout(() => {
        const all = [...knownBy(self), `${args[0]}:${args[1]}`];
        for (const node of all) known.set(node, new Set(all));
      }, 400);
    }
    if (name === 'SETSLOT') owners.set(Number(args[0]), nodeWith(args[2]));
    if (name === 'RESET') known.delete(self);
    if (name === 'REPLICATE' && knownBy(self).has(nodeWith(args[0]))) masterOf.set(self, nodeWith(args[0]));
    else if (name === 'REPLICATE' || (name === 'FORGET' && !knownBy(self).delete(nodeWith(args[0])))) {
      return replyError('ERR Unknown node');
    }
    return 'OK';
  }

  const { openNodes } = answerForRedis((command, self) => {
    const [name, ...args] = command.split(' ');
    if (down.has(self)) return new Error('Command timed out');
    if (name === 'ROLE') return masterOf.has(self) ? ['slave'] : ['master', 1, []];
    if (name === 'PING') return 'PONG';
    if (name === 'ACL') return cluster.closed.has(self) ? ['fencer', 'fence'] : [];
    if (name !== 'CLUSTER' && self !== (cluster.set ?? owners.get(slotOf(0)))) return replyError('MOVED');
    if (name === 'HMGET') return metas.get(args[0]!) ?? [null, null];
    if (name === 'SCAN') return ['0', [...metas.keys()].filter((key) => key.endsWith(args[2]!.slice(1)))];
    if (cluster.refused.has(args[0]!)) return replyError(`NOPERM ${args[0]}`);
    if (args[0] === 'INFO') return epochs(1, 1);
    if (args[0] === 'MYID') return idOf(self);
    if (args[0] === 'NODES') return [...knownBy(self)].map((node) => lineOf(node, self)).join('\n');
    changes.push(`${self} ${args.join(' ')}`);
    return change(args, self);
  });

  onTestFinished(() => void vi.restoreAllMocks());
  const move: typeof moves.movePartition = async ({ watch }, partition, to) => {
    owners.set(slotOf(partition), to.master as string);
    while (watch.shardOf(partition) !== to) await sleep(100);
    return 'moved';
  };
  const movePartition = vi.spyOn(moves, 'movePartition').mockImplementation(move);
  const removeCopies = vi.spyOn(moves, 'removeCopies').mockResolvedValue();
  const reopenPartition = vi.spyOn(locks, 'reopenPartition').mockResolvedValue();

  const sizesOf = (...nodes: string[]): number[] =>
    nodes.map((node) => PARTITIONS.filter((partition) => owners.get(slotOf(partition)) === node).length);
  return {
    ...cluster,
    cluster,
    move,
    movePartition,
    removeCopies,
    reopenPartition,
    sizesOf,
    slotsOf,
    knownBy,
    openNodes,
  };
}

/** Returns what the command prints, or its error. */
function run(args: string[], env: Record<string, string> = {}): Promise<string[] | string> {
  const config = loadShardsConfig({ REDIS_CLUSTER: `${A},${B}`, REDIS_KEY_PREFIX: 'own:', ...env }, () => '');
  const said: string[] = [];
  return outcomeOf(runShardsCommand(args, config, (line) => said.push(line)).then(() => said));
}

const TWO = { [A]: [0, 2, 4], [B]: [1, 3, 5], [V]: [] };
const THREE = { [A]: [1, 4], [B]: [0, 3], [C]: [2, 5], [V]: [] };

test('without a command, the shards are listed, nothing changes, and no connection stays', async () => {
  const { changes, openNodes } = clusterOf(THREE);
  expect(await run([])).toEqual([
    `${A}: 1 replicas, 2 partitions (1 4)`,
    `${B}: 1 replicas, 2 partitions (0 3)`,
    `${C}: 1 replicas, 2 partitions (2 5)`,
    `${V}: 0 replicas, 0 partitions`,
  ]);
  await vi.advanceTimersByTimeAsync(1);
  expect([changes, openNodes()]).toEqual([[], []]);
});

test.each([[['add']], [['remove', 'redis']], [['add', C, D]], [['list', A]], [['import', A]], [['move']]])(
  'the arguments %j get the help',
  async (args) => {
    clusterOf(TWO);
    expect(await run(args)).toBe(`Error: ${SHARDS_HELP}`);
  },
);

test('one node of REDIS_CLUSTER that responds is enough', async () => {
  const { down } = clusterOf(TWO);
  down.add(V);
  expect(await run([], { REDIS_CLUSTER: `${V},${B}` })).toHaveLength(3);
  expect(await run([], { REDIS_CLUSTER: V })).toBe(`Error: ${V} does not respond: Command timed out`);
});

test('a prefix without data is refused', async () => {
  clusterOf(TWO);
  expect(await run([], { REDIS_KEY_PREFIX: 'onw:' })).toContain('onw:meta:{0} is missing');
});

test.each([
  ['add', D],
  ['remove', C],
])('%s changes nothing beside the data of another service, which would be lost', async (command, node) => {
  const { metas, changes, movePartition } = clusterOf(THREE);
  metas.set('other:meta:{0}', ['12', '8']);
  expect(await run([command, node])).toContain('another service has data here (REDIS_KEY_PREFIX=other:)');
  expect([changes, movePartition.mock.calls]).toEqual([[], []]);
  expect(await run(['list'])).toHaveLength(4);
});

test.each([
  ['add', shardOf(D).join(), 'REPLICATE', THREE],
  ['add', shardOf(D).join(), 'SETSLOT', THREE],
  ['remove', C, 'SETSLOT', THREE],
  ['remove', C, 'SETSLOT', { [A]: [1, 4], [B]: [0, 3], [C]: [2, 5] }],
  ['remove', C, 'FORGET', THREE],
  ['remove', C, 'RESET', THREE],
])('%s %s fails with the reason if %s is refused (%#)', async (command, nodes, step, shards) => {
  const { refused } = clusterOf(shards);
  refused.add(step);
  expect(await run([command, nodes])).toBe(`ReplyError: NOPERM ${step}`);
});

test.each([
  [59_000, undefined],
  [61_000, 'Error: after 60 s, nobody knows it'],
])('a wait for the cluster has its own minute, also late in a command and after errors: %i ms', async (ms, outcome) => {
  useFakeTime();
  vi.advanceTimersByTime(3_600_000);
  const knownAtMs = performance.now() + ms;
  const isKnown = async () => performance.now() >= knownAtMs || Promise.reject(new Error('Command timed out'));
  expect(await outcomeOf(until('nobody knows it', isKnown))).toBe(outcome);
});

describe('a shard that is added', () => {
  const ADD = ['add', shardOf(C).join()];

  test('meets every member, and gets its share of the partitions, which a master without replicas does not', async () => {
    const { changes, masterOf, sizesOf, movePartition } = clusterOf(TWO);
    expect(await run(ADD)).toContain(`${C} has joined with 1 replicas.`);
    const meetings = [A, B, V]
      .flatMap(shardOf)
      .flatMap((node) => ['1 11', '2 12'].map((ports) => `${node} MEET 192.0.2.3 ${ports}`));
    expect(changes.filter((line) => line.includes('MEET')).toSorted()).toEqual(meetings.toSorted());
    expect([masterOf.get(C), masterOf.get(replicaOf(C))]).toEqual([undefined, C]);
    expect([sizesOf(A, B, C, V), movePartition.mock.calls.length]).toEqual([[2, 2, 2, 0], 2]);
  });

  test('first claims one slot, which has no data and is not the last one of another master', async () => {
    const { changes, owners } = clusterOf(TWO);
    owners.set(16_383, V).delete(2);
    await run(ADD);
    expect(changes.filter((line) => line.startsWith(C))).toEqual([
      `${C} BUMPEPOCH`,
      `${C} SETSLOT 16382 NODE ${idOf(C)}`,
    ]);
  });

  test('gets nothing more when the others have one partition more at most', async () => {
    const { sizesOf, move, movePartition } = clusterOf(THREE);
    movePartition.mockImplementationOnce(move).mockRejectedValue(new Error('again'));
    expect(await run(['add', shardOf(D).join()])).toContain('partition 5: moved');
    expect([sizesOf(A, B, C, D), movePartition.mock.calls.length]).toEqual([[2, 2, 1, 1], 1]);
  });

  test('joins although a member is down', async () => {
    const { down, sizesOf } = clusterOf(TWO);
    down.add(replicaOf(B));
    await run(ADD);
    expect(sizesOf(A, B, C)).toEqual([2, 2, 2]);
  });

  test('only gets the rest of its share when the command is repeated, also after its own failover', async () => {
    const { changes, sizesOf } = clusterOf({ [A]: [0, 2, 4], [B]: [1, 3], [C]: [5], [V]: [] });
    await run(['add', shardOf(C).toReversed().join()]);
    expect([changes, sizesOf(A, B, C)]).toEqual([[], [2, 2, 2]]);
  });

  test('gets no partition without a keeper, and a repeated command changes nothing', async () => {
    const { closed, changes, movePartition } = clusterOf(TWO);
    closed.add(C);
    expect(await run(ADD)).toContain('check that a keeper runs');
    changes.length = 0;
    expect(await run(ADD)).toContain('check that a keeper runs');
    expect([changes, movePartition.mock.calls]).toEqual([[], []]);
  });

  test('does not get a partition again that has arrived although its move failed', async () => {
    const { move, movePartition } = clusterOf(TWO);
    movePartition.mockImplementationOnce((...args) => move(...args).then(() => Promise.reject(new Error('no reply'))));
    expect(await run(ADD)).toContain(`partition 5: is at ${C}`);
    expect(movePartition.mock.calls.map(([, partition]) => partition)).toEqual([5, 4]);
  });

  test('first unlocks all partitions that an interrupted command has left locked', async () => {
    const { reopenPartition } = clusterOf(TWO);
    reopenPartition.mockRejectedValueOnce(new Error('its target is silent'));
    expect(await run(ADD)).toContain('partition 0: not moved yet: its target is silent');
    expect(reopenPartition.mock.calls.map(([, partition]) => partition)).toEqual([0, ...PARTITIONS]);
  });

  test('leaves no partial copies at the masters that are up, whichever of them fails', async () => {
    const { down, removeCopies } = clusterOf({ ...TWO, [W]: [] });
    down.add(W);
    removeCopies.mockRejectedValueOnce(new Error('Command timed out'));
    expect(await run(ADD)).toContain(`${C}: 1 replicas, 2 partitions (4 5)`);
    expect(removeCopies.mock.calls.map(([, master]) => master)).toEqual([A, B, V, C]);
  });
});

const resetsIn = (changes: readonly string[]): string[] => changes.filter((line) => line.includes('RESET'));

describe('a shard that is removed', () => {
  const STAYING = [A, B, V].flatMap(shardOf);

  test.each([shardOf(C), shardOf(C).toReversed()])(
    'by its node %s gives all slots away, is forgotten by all, and is reset, that node last',
    async (node, other) => {
      const { changes, sizesOf, slotsOf, knownBy } = clusterOf(THREE);
      expect(await run(['remove', node])).toContain(`${node}, ${other} left the cluster and can be stopped.`);
      expect([sizesOf(A, B, V), slotsOf(C)]).toEqual([[3, 3, 0], []]);
      expect(changes.filter((line) => line.includes('SETSLOT'))).toEqual([`${A} SETSLOT 2 NODE ${idOf(A)}`]);
      expect(STAYING.map(knownBy)).toEqual(STAYING.map(() => new Set(STAYING)));
      expect(changes.slice(-2)).toEqual([`${other} RESET HARD`, `${node} RESET HARD`]);
    },
  );

  test('gives each other shard its whole share in a row, and no master with replicas raises its own epoch', async () => {
    const { changes, movePartition } = clusterOf({ [A]: [0], [B]: [1], [C]: [2, 3, 4, 5], [V]: [] });
    await run(['remove', C]);
    expect(movePartition.mock.calls.map(([, , to]) => to.master)).toEqual([A, A, B, B]);
    expect(changes.filter((line) => line.includes('BUMPEPOCH'))).toEqual([]);
  });

  test('gives the first partition away like any other', async () => {
    const { sizesOf } = clusterOf(THREE);
    expect(await run(['remove', B])).toContain(`${shardOf(B).join(', ')} left the cluster and can be stopped.`);
    expect(sizesOf(A, B, C)).toEqual([3, 0, 3]);
  });

  test('stays to vote if only two masters would be left, also if all its slots had data', async () => {
    const { changes, owners, sizesOf, slotsOf } = clusterOf({ [A]: [1, 4], [B]: [0, 3], [C]: [2, 5] });
    owners.delete(2);
    expect(await run(['remove', C])).toContainEqual(expect.stringContaining(`${C} stays without data`));
    expect([sizesOf(A, B, C), slotsOf(C).length, resetsIn(changes)]).toEqual([[3, 3, 0], 1, []]);
  });

  test('keeps its partitions if no other master has replicas', async () => {
    const { changes, sizesOf } = clusterOf({ [A]: PARTITIONS, [V]: [], [W]: [] });
    expect(await run(['remove', A])).toContain('no other master has replicas');
    expect([sizesOf(A), resetsIn(changes)]).toEqual([[6], []]);
  });

  test('is forgotten by none while a member is down, and leaves when the command is repeated', async () => {
    const { changes, down } = clusterOf(THREE);
    down.add(replicaOf(B));
    expect(await run(['remove', C])).toContain('Command timed out');
    expect(changes.filter((line) => /FORGET|RESET/.test(line))).toEqual([]);
    down.clear();
    await run(['remove', C]);
    expect(resetsIn(changes)).toHaveLength(2);
  });

  test('leaves although some members have forgotten it already, and one of its nodes is down', async () => {
    const { changes, down, owners, knownBy } = clusterOf({ ...TWO, [C]: [] });
    owners.delete(3);
    for (const node of shardOf(C)) knownBy(A).delete(node);
    down.add(replicaOf(C));
    await run(['remove', C]);
    expect([STAYING.map(knownBy), resetsIn(changes)]).toEqual([
      STAYING.map(() => new Set(STAYING)),
      [`${C} RESET HARD`],
    ]);
  });

  test('is neither forgotten nor reset while its master has a slot', async () => {
    const { changes } = clusterOf(THREE);
    const access = { target: { kind: 'cluster', nodes: [] } } as const;
    await expect(removeShard(replicaOf(C), A, access)).rejects.toThrow('has slots');
    expect(changes).toEqual([]);
  });
});

describe('the import', () => {
  test('needs the Sentinels', async () => {
    clusterOf(TWO);
    expect(await run(['import'])).toContain('REDIS_SENTINELS is unset');
  });

  test('takes the layout from the master of the deployment, because the cluster is empty', async () => {
    const { cluster } = clusterOf(TWO);
    cluster.set = D;
    const answer = { master: D, nodes: new Map(), isFailingOver: false, isInTilt: false };
    vi.spyOn(SentinelElectors.prototype, 'ask').mockResolvedValue({
      shards: new Map([[ONLY_SHARD, new Map([['one', answer]])]]),
      ownerOf: () => ONLY_SHARD,
      roleOf: () => ({ peer: D, role: { offset: 1, replicas: new Map() } }),
    });
    const importFromSentinel = vi.spyOn(imports, 'importFromSentinel').mockResolvedValue();
    const env = { REDIS_SENTINELS: '192.0.2.4:3' };
    expect(await run(['import'], env)).toHaveLength(3);
    expect(importFromSentinel.mock.calls.map(([set, { keyspace }]) => [set.master, keyspace])).toEqual([
      [D, { prefix: 'own:', partitions: 6, buckets: 8 }],
    ]);
    cluster.set = null;
    // The setting can stay for other commands.
    expect(await run([], env)).toHaveLength(3);
    expect(importFromSentinel).toHaveBeenCalledOnce();
    cluster.set = D;
    importFromSentinel.mockRejectedValue(new Error('partition 0 was not moved'));
    expect(await run(['import'], env)).toBe('Error: partition 0 was not moved');
  });
});
