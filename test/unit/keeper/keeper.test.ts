// The loop of the keeper: independent nodes, and no action with an outdated view.
import { describe, expect, test } from 'vitest';
import { Keeper, type KeeperObserver, type Nodes } from '../../../src/keeper/keeper.ts';
import type { Poll } from '../../../src/redis/masters/watched-shard.ts';
import type { NodeState } from '../../../src/keeper/set-nodes.ts';

const IN_SYNC = { follows: 'a', priority: 0, isRewriting: false };

/** A keeper with two nodes, of which b is ready to be marked. `seen` collects its actions. */
function keeperOver(read: (node: string) => Promise<NodeState | null>, setPriority?: Nodes['setPriority']) {
  const seen: string[] = [];
  const clock = { nowMs: 5_000 };
  const nodes: Nodes = {
    keepOnly: () => {},
    read,
    setPriority: setPriority ?? (async (node, priority) => void seen.push(`${node}=${priority}`)),
    follow: async (node, master) => void seen.push(`${node} follows ${master}`),
    promote: async (node) => void seen.push(`${node} takes over`),
    forgetLoss: async (node) => void seen.push(`${node} forgets its loss`),
    close: async () => {},
  };
  const observer: KeeperObserver = {
    done: (node, action) => seen.push(`done ${node} ${action.kind}`),
    failed: (node, _action, error) => seen.push(`failed ${node}: ${error.message}`),
  };
  return { keeper: new Keeper(nodes, observer, () => clock.nowMs), nodes, seen, clock };
}

type Look = { master?: string | null; required?: string[]; known?: string[]; inSync?: string[] };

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
    voters: 3,
    asked: [],
    inSync: { sinceMs: (node) => (inSync.includes(node) ? 0 : null) },
  };
}

describe('the keeper', () => {
  test('handles nodes independently, with one command at a time for each', async () => {
    const asked: string[] = [];
    const silent = Promise.withResolvers<null>();
    const { keeper, seen } = keeperOver((node) => {
      asked.push(node);
      return node === 'a' ? silent.promise : Promise.resolve(IN_SYNC);
    });
    const first = keeper.update(poll(5_000));
    await keeper.update(poll(5_000));
    expect(seen).toContain('done b set_priority');
    expect(asked.filter((node) => node === 'a')).toHaveLength(1);
    silent.resolve(null);
    await first;
    expect(keeper.states.get('a')).toBe('unreachable');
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
    const answer = Promise.withResolvers<NodeState>();
    const { keeper, seen } = keeperOver((node) => (node === 'b' ? answer.promise : Promise.resolve(null)));
    const first = keeper.update(poll(5_000));
    await keeper.update(poll(5_100, { master: 'c', known: ['c'] }));
    answer.resolve(IN_SYNC);
    await first;
    expect(seen.filter((line) => line.startsWith('b='))).toEqual([]);
  });

  describe('unmarks a node that missed writes', () => {
    const missing: Look = { known: ['a', 'b', 'c'], inSync: ['b'] };

    test('even if it does not respond: it reads the command when it resumes', async () => {
      const { keeper, seen } = keeperOver(async () => null);
      await keeper.update(poll(5_000, missing));
      expect(seen).toContain('c=0');
    });

    test('without a master', async () => {
      let isReachable = false;
      const { keeper, seen } = keeperOver(
        async () => null,
        async (node, priority) => {
          if (!isReachable) throw new Error('closed');
          seen.push(`${node}=${priority}`);
        },
      );
      await keeper.update(poll(5_000, missing));
      expect(seen.filter((line) => line.startsWith('failed'))).toEqual([]);
      isReachable = true;
      await keeper.update(poll(5_300, { ...missing, master: null }));
      expect(seen).toContain('c=0');
    });

    test('once, until it is marked again', async () => {
      const { keeper, seen } = keeperOver(async (node) => (node === 'c' ? IN_SYNC : null));
      const lowered = () => seen.filter((line) => line === 'c=0').length;
      await keeper.update(poll(5_000, missing));
      await keeper.update(poll(5_000, missing));
      expect(lowered()).toBe(1);
      await keeper.update(poll(5_000, { ...missing, inSync: ['b', 'c'] }));
      expect(seen).toContain('c=100');
      await keeper.update(poll(5_000, missing));
      expect(lowered()).toBe(2);
    });

    test('and makes a silent former master follow the new one', async () => {
      const { keeper, seen } = keeperOver(async (node) => (node === 'a' ? null : IN_SYNC));
      const known = ['a', 'b', 'c'];
      await keeper.update(poll(5_000, { known }));
      const after: Look = { known, master: 'b', inSync: ['c'], required: ['c'] };
      await keeper.update(poll(5_000, after));
      expect(seen).toContain('a follows b');
    });

    test('but reads a former master that responds before it redirects it', async () => {
      const { keeper, seen } = keeperOver(async () => IN_SYNC);
      const known = ['a', 'b', 'c'];
      await keeper.update(poll(5_000, { known }));
      await keeper.update(poll(5_000, { known, master: 'b', inSync: ['c'], required: ['c'] }));
      expect(seen).toContain('a=0');
      expect(seen).not.toContain('a follows b');
    });

    test('but does not redirect a replica that only hangs', async () => {
      const { keeper, seen } = keeperOver(async () => null);
      await keeper.update(poll(5_000, missing));
      await keeper.update(poll(5_000, missing));
      expect(seen.filter((line) => line.includes('follows'))).toEqual([]);
    });
  });
});

test.each([
  [100, true],
  [0, false],
])('a late failover is helped only with a promotable replica: priority %i', async (priority, isHelped) => {
  const { keeper, seen, clock } = keeperOver(async (node) => (node === 'a' ? null : { ...IN_SYNC, priority }));
  // So old that it marks nothing.
  clock.nowMs = 100_000;
  await keeper.update(poll(5_000));
  const nodes = new Map([['a', { isDown: true, priority: null, infoAgeMs: 0 }]]);
  for (const atMs of [6_000, 21_000]) {
    const answer = { master: 'a', nodes, isFailingOver: false, isInTilt: false, masterSilentMs: atMs - 5_000 };
    await keeper.update({ ...poll(atMs, { master: null }), answers: [answer, answer] });
  }
  expect([keeper.canFailOver, seen]).toEqual([isHelped, isHelped ? ['b forgets its loss', 'done b help'] : []]);
});

test('a replica that rejects the help in a late failover is reported', async () => {
  const { keeper, nodes, seen, clock } = keeperOver(async (node) =>
    node === 'a' ? null : { ...IN_SYNC, priority: 100 },
  );
  nodes.forgetLoss = () => Promise.reject(new Error('NOPERM'));
  clock.nowMs = 100_000;
  await keeper.update(poll(5_000));
  const down = new Map([['a', { isDown: true, priority: null, infoAgeMs: 0 }]]);
  for (const atMs of [6_000, 21_000]) {
    const answer = { master: 'a', nodes: down, isFailingOver: false, isInTilt: false, masterSilentMs: atMs - 5_000 };
    await keeper.update({ ...poll(atMs, { master: null }), answers: [answer, answer] });
  }
  expect(seen).toEqual(['failed b: NOPERM']);
});

test('a short poll reads no node, and still counts as a sign of the master for a late failover', async () => {
  let reads = 0;
  const { keeper, seen, clock } = keeperOver(
    async (node) => (reads++, node === 'a' ? null : { ...IN_SYNC, priority: 100 }),
  );
  clock.nowMs = 100_000;
  await keeper.update(poll(5_000));
  await keeper.update({ ...poll(9_500), isShort: true });
  expect(reads).toBe(2);
  const nodes = new Map([['a', { isDown: true, priority: null, infoAgeMs: 0 }]]);
  for (const atMs of [12_000, 27_000]) {
    const answer = { master: 'a', nodes, isFailingOver: false, isInTilt: false, masterSilentMs: atMs - 9_500 };
    await keeper.update({ ...poll(atMs, { master: null }), answers: [answer, answer] });
  }
  expect(seen).toEqual(['b forgets its loss', 'done b help']);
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
  const { keeper, seen } = keeperOver(async () => ({ follows: null, priority: 100, isRewriting: false }));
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
