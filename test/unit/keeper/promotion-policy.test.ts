// The decisions of the keeper: priorities and demotions.
import { describe, expect, test } from 'vitest';
import { type Action, PromotionPolicy } from '../../../src/keeper/promotion-policy.ts';
import type { ElectorAnswer } from '../../../src/redis/masters/shard-view.ts';

type NodeState = ReturnType<typeof replica> | ReturnType<typeof master>;
type PollReplies = {
  master?: string;
  /** In sync since then; others are not. */
  inSync?: Record<string, number>;
  required?: string[];
  connected?: string[];
  /** Masters that the Sentinels name. */
  named?: string[];
  isFailingOver?: boolean;
};

const NODES = ['a', 'b', 'c'];
const NOW_MS = 10_000;
const says = (master: string, isFailingOver: boolean): ElectorAnswer => ({
  master,
  nodes: new Map(),
  isFailingOver,
  isInTilt: false,
});
const replica = (priority: number, follows = 'a', isRewriting = false) => ({
  follows,
  priority,
  isRewriting,
});
const master = (priority: number) => ({ follows: null, priority, isRewriting: false });
const set = (priority: number): Action[] => [{ kind: 'set_priority', priority: priority === 0 ? 0 : 100 }];

function seen(look: PollReplies) {
  const { master: named = 'a', inSync = { b: 0, c: 0 }, required = ['b', 'c'], connected = ['b', 'c'] } = look;
  return {
    askedAtMs: NOW_MS,
    confirmed: { master: named, role: { offset: 1, replicas: new Map(connected.map((node) => [node, 1])) } },
    known: new Set(NODES),
    required: new Set(required),
    answers: (look.named ?? [named]).map((node) => says(node, look.isFailingOver ?? false)),
    inSync: { sinceMs: (node: string) => inSync[node] ?? null },
  };
}

/** The action for the node after the last of these checks. */
function afterLooks(node: string, state: NodeState | null, ...looks: PollReplies[]): Action[] {
  const marks = new PromotionPolicy();
  return looks
    .map((look) => {
      const poll = seen(look);
      marks.update(poll);
      return marks.decide(node, state, poll);
    })
    .at(-1)!;
}

describe('the priority', () => {
  test.each<[string, string, NodeState | null, PollReplies, Action[]]>([
    ['of the master becomes 0', 'a', master(100), {}, set(0)],
    ['of the master stays 0', 'a', master(0), {}, []],
    ['of a replica that is in sync becomes 100', 'b', replica(0), {}, set(100)],
    ['that an operator gave a replica stays', 'b', replica(1), {}, []],
    ['of a replica that is in sync stays 100', 'b', replica(100), {}, []],
    ['stays 0 before 2.5 s in sync', 'b', replica(0), { inSync: { b: NOW_MS - 2_499, c: 0 } }, []],
    ['becomes 100 after 2.5 s in sync', 'b', replica(0), { inSync: { b: NOW_MS - 2_500, c: 0 } }, set(100)],
    ['stays 0 until the data is on disk', 'b', replica(0, 'a', true), {}, []],
    ['stays 0 while it follows another master', 'b', replica(0, 'c'), {}, []],
    ['stays 0 of a replica that is behind', 'b', replica(0), { inSync: { c: 0 } }, []],
    ['stays 100 of one that lags, is connected and required', 'b', replica(100), { inSync: { c: 0 } }, []],
    [
      'becomes 0 when it lags and saves do not wait for it',
      'b',
      replica(100),
      { inSync: { c: 0 }, required: ['c'] },
      set(0),
    ],
    ['stays 100 if it has just caught up', 'b', replica(100), { inSync: { b: NOW_MS, c: 0 }, required: ['c'] }, []],
    ['becomes 0 when it is not connected', 'b', replica(100), { inSync: { c: 0 }, connected: ['c'] }, set(0)],
    [
      'stays 100 for all if none is in sync, because nothing was acknowledged since',
      'b',
      replica(100),
      { inSync: {}, connected: [], required: [] },
      [],
    ],
    ['of a silent node cannot be set', 'b', null, { inSync: { c: 0 }, connected: ['c'] }, []],
  ])('%s', (_name, node, state, look, expected) => {
    expect(afterLooks(node, state, look)).toEqual(expected);
  });

  test('stays 0 for a replica that missed writes, even if no other one is in sync', () => {
    const missing = { inSync: { c: 0 }, connected: ['c'], required: ['c'] };
    expect(afterLooks('b', replica(100), missing, { inSync: {}, connected: ['b'] })).toEqual(set(0));
  });

  describe('of a replica that is connected and stays behind', () => {
    const behind = { inSync: { c: 0 } };
    /** The action for b after it lagged for two seconds, if c has this priority. */
    const later = (priorityOfC: number, laterMs = 2_000): Action[] => {
      const marks = new PromotionPolicy();
      const first = seen(behind);
      marks.update(first);
      marks.decide('c', replica(priorityOfC), first);
      const last = { ...first, askedAtMs: NOW_MS + laterMs };
      marks.update(last);
      return marks.decide('b', replica(100), last);
    };

    test('becomes 0 if another one can replace the master, because it delays all saves', () => {
      expect([later(100, 1_900), later(100)]).toEqual([[], set(0)]);
    });

    test('stays 100 if no other one can be promoted', () => {
      expect(later(0)).toEqual([]);
    });
  });

  test('becomes 100 again after some time in sync', () => {
    const missing = { inSync: { c: 0 }, connected: ['c'] };
    expect(afterLooks('b', replica(0), missing, { inSync: { b: NOW_MS - 1_000, c: 0 } })).toEqual([]);
    expect(afterLooks('b', replica(0), missing, {})).toEqual(set(100));
    expect(afterLooks('b', replica(100), missing, {}, { inSync: { c: 0 } })).toEqual([]);
  });
});

describe('a former master', () => {
  const before: PollReplies = {};
  const now: PollReplies = { master: 'b', inSync: { c: 0 }, required: ['a', 'c'], connected: ['c'] };
  const follow: Action[] = [{ kind: 'follow', master: 'b' }];

  test('that still acts as master is demoted at the second check', () => {
    expect(afterLooks('a', master(0), before, now)).toEqual([]);
    expect(afterLooks('a', master(0), before, now, now)).toEqual(follow);
  });

  test('has its replicas redirected to the new master', () => {
    expect(afterLooks('c', replica(0, 'a'), before, now, now)).toEqual(follow);
    expect(afterLooks('c', replica(100, 'b'), before, now, now)).toEqual([]);
  });

  test.each<[string, PollReplies]>([
    ['a failover is in progress: it may be the one that is being promoted', { ...now, isFailingOver: true }],
    ['a Sentinel still names it', { ...now, named: ['b', 'b', 'a'] }],
  ])('is left alone while %s', (_name, look) => {
    expect(afterLooks('a', master(0), before, look, look, look)).toEqual([]);
  });

  test('is counted from 0 again after a check without a response', () => {
    const marks = new PromotionPolicy();
    const acts = [before, now, now, now].map((look, i) => {
      const poll = seen(look);
      marks.update(poll);
      return marks.decide('a', i === 2 ? null : master(0), poll);
    });
    expect(acts).toEqual([[], [], [], []]);
  });

  test('that is master again is left alone', () => {
    expect(afterLooks('a', master(0), before, now, before, before)).toEqual([]);
  });

  test('that was never seen as master is demoted after six checks', () => {
    expect(afterLooks('a', master(0), now, now, now, now, now)).toEqual([]);
    expect(afterLooks('a', master(0), now, now, now, now, now, now)).toEqual(follow);
  });
});

test('a replica that follows the master is never redirected, and neither is the master', () => {
  const looks = Array.from({ length: 10 }, () => ({ named: [] }));
  expect([afterLooks('b', replica(100), ...looks), afterLooks('a', replica(0, 'c'), ...looks)]).toEqual([[], []]);
});

/** The replicas that would lose a priority of 100. */
const missedIn = (marks: PromotionPolicy, look: PollReplies = {}): string[] =>
  NODES.filter((node) => node !== (look.master ?? 'a')).filter((node) =>
    marks.decide(node, replica(100), seen(look)).some(({ kind }) => kind === 'set_priority'),
  );

test.each<[string, PollReplies[], number[]]>([
  ['it caught up in between', [{ inSync: { c: 0 } }, {}, { inSync: { c: 0 } }], [100, 100, 100]],
  ['the other one was unmarked', [{ inSync: { c: 0 } }, { inSync: { c: 0 } }, { inSync: { c: 0 } }], [100, 0, 0]],
  [
    'the other one has just caught up',
    [{ inSync: {} }, { inSync: {} }, { inSync: { c: NOW_MS + 1_500 } }],
    [100, 100, 100],
  ],
])('a late replica can still be promoted if %s', (_name, looks, prioritiesOfC) => {
  const marks = new PromotionPolicy();
  for (const [second, look] of looks.entries()) {
    const poll = { ...seen(look), askedAtMs: NOW_MS + second * 1_000 };
    marks.update(poll);
    marks.decide('c', replica(prioritiesOfC[second] ?? 0), poll);
  }
  expect(missedIn(marks)).toEqual([]);
});

test('without a confirmed master, nothing is decided or forgotten', () => {
  const marks = new PromotionPolicy();
  for (const look of [{}, { master: 'b', inSync: { a: 0 }, connected: ['a'] }]) marks.update(seen(look));
  const unconfirmed = { ...seen({ named: [] }), confirmed: null };
  marks.update(unconfirmed);
  expect(marks.decide('c', replica(100), unconfirmed)).toEqual([]);
  expect(missedIn(marks, { master: 'b' })).toEqual(['c']);
});

test('a node that the Sentinels no longer list is forgotten', () => {
  const marks = new PromotionPolicy();
  marks.update(seen({ inSync: { b: 0 }, connected: ['b'] }));
  expect(missedIn(marks)).toEqual(['c']);
  marks.update({ ...seen({}), known: new Set(['a', 'b']) });
  expect(missedIn(marks)).toEqual([]);
});

test('a late replica loses its mark if one of several others can replace the master', () => {
  const marks = new PromotionPolicy();
  for (const askedAtMs of [NOW_MS, NOW_MS + 2_000]) {
    const poll = { ...seen({ inSync: { c: 0, d: 0 } }), known: new Set([...NODES, 'd']), askedAtMs };
    marks.update(poll);
    marks.decide('c', replica(100), poll);
  }
  expect(missedIn(marks)).toEqual(['b']);
});

test('a node that becomes master no longer counts as one that missed writes', () => {
  const marks = new PromotionPolicy();
  marks.update(seen({ inSync: { b: 0 }, connected: ['b'] }));
  marks.update(seen({ master: 'c', inSync: {} }));
  expect(missedIn(marks)).toEqual([]);
});
