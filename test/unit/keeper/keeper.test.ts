// The loop of the keeper: independent nodes, and no action with an outdated view.
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { Keeper, type KeeperObserver, type Nodes } from '../../../src/keeper/keeper.ts';
import type { Poll } from '../../../src/redis/masters/watched-shard.ts';
import type { NodeReading } from '../../../src/keeper/shard-nodes.ts';
import type { Marks } from '../../../src/redis/masters/fence-marks.ts';

const IN_SYNC: NodeReading = {
  follows: 'a',
  priority: 0,
  isLinked: true,
  isCopying: false,
  unlinkedSeconds: 0,
  replicationId: 'one',
  offset: 1,
  isRewriting: false,
  marks: null,
};

/** A keeper with two nodes, of which b is ready to be marked. `seen` collects its actions. */
function keeperOver(read: (node: string) => Promise<NodeReading | null>, setPriority?: Nodes['setPriority']) {
  const seen: string[] = [];
  const clock = { nowMs: 5_000 };
  const nodes: Nodes = {
    keepOnly: () => {},
    read,
    setPriority: setPriority ?? (async (node, priority) => void seen.push(`${node}=${priority}`)),
    follow: async (node, master) => void seen.push(`${node} follows ${master}`),
    promote: async (node) => void seen.push(`${node} takes over`),
    forgetLoss: async (node) => seen.push(`${node} forgets its loss`) > 0,
    replaceMaster: async (node) => seen.push(`failover for ${node}`) > 0,
    openSession: (node) => (seen.push(`session at ${node}`), Promise.reject(new Error('Connection is closed.'))),
    close: async () => {},
  };
  const observer: KeeperObserver = {
    done: (node, action) => seen.push(`done ${node} ${action.kind}`),
    failed: (node, _action, error) => seen.push(`failed ${node}: ${error.message}`),
  };
  return { keeper: new Keeper(nodes, observer, () => clock.nowMs), nodes, seen, clock };
}

type Look = {
  master?: string | null;
  required?: string[];
  known?: string[];
  inSync?: string[];
  isFailingOver?: boolean;
};

function poll(askedAtMs: number, look: Look = {}): Poll {
  const { master = 'a', required = ['b'], known = ['a', 'b'], inSync = ['b'] } = look;
  const role = { offset: 1, replicas: new Map([['b', 1]]) };
  return {
    askedAtMs,
    confirmed: master === null ? null : { master, role },
    masterPeers: new Set(),
    required: new Set(required),
    known: new Set(known),
    answers: [],
    electors: 3,
    asked: look.isFailingOver ? [{ address: 's', isListed: true, reply: new Error('not read'), storeError: null }] : [],
    inSync: { sinceMs: (node) => (inSync.includes(node) ? 0 : null) },
  };
}

describe('the keeper', () => {
  test('does not wait for a node that was silent, and asks it one question at a time', async () => {
    const answers = [Promise.resolve(null), Promise.withResolvers<null>().promise];
    const { keeper, seen } = keeperOver(async (node) => (node === 'a' ? answers.shift()! : IN_SYNC));
    for (let n = 0; n < 3; n++) await keeper.update(poll(5_000));
    expect(seen.filter((line) => line === 'b=100')).toHaveLength(3);
    expect([keeper.states.get('a'), answers]).toEqual(['unreachable', []]);
  });

  test('does nothing with an outdated view', async () => {
    const { keeper, seen, clock } = keeperOver(async (node) => {
      clock.nowMs = 5_701;
      return node === 'a' ? null : IN_SYNC;
    });
    await keeper.update(poll(5_000));
    expect(seen).toEqual([]);
  });

  test('does nothing for a master that was replaced meanwhile', async () => {
    const answer = Promise.withResolvers<NodeReading>();
    const { keeper, seen } = keeperOver((node) => (node === 'b' ? answer.promise : Promise.resolve(null)));
    const first = keeper.update(poll(5_000));
    await keeper.update(poll(5_100, { master: 'c', known: ['c'] }));
    answer.resolve(IN_SYNC);
    await first;
    expect(seen.filter((line) => line.startsWith('b='))).toEqual([]);
  });

  test('reads no node at a short poll', async () => {
    let reads = 0;
    const { keeper } = keeperOver(async () => (reads++, IN_SYNC));
    await keeper.update({ ...poll(5_000), isShort: true });
    expect(reads).toBe(0);
  });
});

describe('with the fence, the keeper', () => {
  const ALL = ['a', 'b', 'c'];
  const holding = (number: number, more: Partial<NodeReading> = {}, marks: Partial<Marks> = {}): NodeReading => {
    const level = { sequence: 's', number };
    const held = { isFenced: true, requires: level, holds: { ...level, voters: ALL }, offers: null, open: null };
    return { ...IN_SYNC, ...more, marks: { ...held, copy: 'memory', ...marks } };
  };
  const leading = (number: number, members: string[]): NodeReading => {
    const level = { sequence: 's', number };
    return holding(number, { follows: null }, { offers: level, open: { ...level, members } });
  };

  /** What it does in polls at these times. */
  async function actions(
    readings: Record<string, NodeReading>,
    look: Look,
    timesMs = [5_000, 5_300],
  ): Promise<string[]> {
    const { keeper, seen, clock } = keeperOver(async (node) => readings[node] ?? null);
    const nodes = new Map(ALL.map((node) => [node, { isDown: false, priority: 100, infoAgeMs: 1 }]));
    const answers = [{ master: 'a', nodes, isFailingOver: look.isFailingOver ?? false, isInTilt: false }];
    for (clock.nowMs of timesMs) await keeper.update({ ...poll(clock.nowMs, { known: ALL, ...look }), answers });
    return [...new Set(seen)].filter((line) => !line.startsWith('done'));
  }

  test('allows the promotion of the members alone', async () => {
    const readings = { a: leading(2, ['a', 'b']), b: holding(2), c: holding(1, { priority: 100, isLinked: false }) };
    expect(await actions(readings, {})).toEqual(['b=100', 'c=0']);
  });

  test('opens no level without a member that has just been promoted, but without one that is gone', async () => {
    const others = { a: leading(2, ALL), b: holding(2) };
    const readings = (c: Partial<NodeReading>) => ({ ...others, c: holding(2, c) });
    expect(await actions(readings({ isLinked: false, follows: null }), {})).not.toContain('session at a');
    expect(await actions(readings({ isLinked: false }), { isFailingOver: true })).not.toContain('session at a');
    expect(await actions(readings({ isLinked: false }), {})).toContain('session at a');
  });

  test('allows the promotion of a restarted replica if the master is gone', async () => {
    const readings = { b: holding(2, {}, { copy: 'disk' }), c: holding(1, {}, { copy: 'disk' }) };
    expect(await actions(readings, { master: null })).toEqual(['b=100']);
  });

  test.each([
    ['holds a lower level', holding(1, { follows: null })],
    ['has restarted', holding(2, { follows: null }, { copy: 'disk' })],
    ['is empty', holding(2, { follows: null }, { holds: null, requires: null, copy: 'stale' })],
  ])('asks for a failover if the master %s, but not at the first poll', async (_name, a) => {
    const readings = { a, b: holding(2, { priority: 100 }), c: holding(2, { priority: 100 }) };
    expect([await actions(readings, {}, [5_000]), await actions(readings, {})]).toEqual([[], ['failover for b']]);
  });

  test('does not prefer a node with a level to those that have saved without the fence since', async () => {
    const lifted = (more: Partial<NodeReading>) =>
      holding(0, more, { isFenced: false, requires: null, holds: null, copy: 'disk' });
    const readings = { a: lifted({ follows: null }), b: lifted({ priority: 100 }), c: holding(2, { isLinked: false }) };
    expect(await actions(readings, {})).toEqual([]);
    expect(await actions({ b: readings.b, c: readings.c }, { master: null })).toEqual([]);
  });

  test('ends only after the change of a level that it has begun', async () => {
    const { keeper, nodes, seen } = keeperOver(async (node) => holding(2, node === 'a' ? { follows: null } : {}));
    const session = Promise.withResolvers<never>();
    nodes.openSession = () => session.promise;
    nodes.close = async () => void seen.push('closed');
    void keeper.update(poll(5_000, { known: ALL }));
    await setImmediate();
    const closed = keeper.close();
    await setImmediate();
    expect(seen).toEqual([]);
    session.reject(new Error('Connection is closed.'));
    await closed;
    expect(seen).toEqual(['closed']);
  });

  test('does not take a master for outdated because it could not read it', async () => {
    expect(await actions({ b: holding(2, { priority: 100 }), c: holding(2, { priority: 100 }) }, {})).toEqual([]);
  });

  test('helps a replica that Sentinel would reject because it has long lost its master', async () => {
    const readings = { b: holding(2, { priority: 100, unlinkedSeconds: 16 }), c: holding(1) };
    expect(await actions(readings, { master: null })).toEqual(['b forgets its loss']);
  });

  test('waits for a silent voter before it trusts a restarted master, but not for ever', async () => {
    const readings = { a: holding(2, { follows: null }, { copy: 'disk' }), b: holding(1) };
    expect(await actions(readings, {}, [5_000, 34_000])).toEqual([]);
    expect(await actions(readings, {}, [5_000, 35_000])).toEqual(['session at a', 'session at b']);
  });
});

test('knows the state of each node, and forgets nodes that have left', async () => {
  const { keeper } = keeperOver(async () => IN_SYNC);
  await keeper.update(poll(5_000));
  expect([Object.fromEntries(keeper.states), keeper.isAlone]).toEqual([{ a: 'master', b: 'promotable' }, false]);
  await keeper.update(poll(5_000, { known: ['a'] }));
  expect([[...keeper.states.keys()], keeper.isAlone, keeper.canFailOver]).toEqual([['a'], true, false]);
});

test('a replica that rejects its mark is reported, and cannot replace the master', async () => {
  const { keeper, seen } = keeperOver(
    async () => IN_SYNC,
    () => Promise.reject(new Error('NOPERM')),
  );
  await keeper.update(poll(5_000));
  expect([seen, keeper.canFailOver]).toEqual([['failed b: NOPERM'], false]);
});

test('a master that loses its mark does not count as its own replacement', async () => {
  const { keeper, seen } = keeperOver(async () => ({ ...IN_SYNC, follows: null, priority: 100 }));
  await keeper.update(poll(5_000, { known: ['a'] }));
  expect([seen, keeper.canFailOver]).toEqual([['a=0', 'done a set_priority'], false]);
});

test('the connections to nodes that have left are closed', async () => {
  const { keeper, nodes } = keeperOver(async () => IN_SYNC);
  const kept: string[] = [];
  nodes.keepOnly = (some) => void kept.push(...some);
  await keeper.update(poll(5_000, { known: ['a'] }));
  expect(kept).toEqual(['a']);
});

test('a replica that cannot take over is no error, because another keeper may have been faster', async () => {
  const { keeper, nodes, seen } = keeperOver(async () => IN_SYNC);
  await keeper.promote('b');
  nodes.promote = () => Promise.reject(new Error('ERR You should send CLUSTER FAILOVER to a replica'));
  await keeper.promote('b');
  expect(seen).toEqual(['b takes over', 'done b promote']);
});
