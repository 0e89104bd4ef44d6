// The decision whether a commit counts.
import type { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import {
  awaitConfirmation,
  countRule,
  type Observations,
  everyReplicaRule,
  judge,
} from '../../../../src/redis/confirm/acknowledgement.ts';
import { parseRole } from '../../../../src/redis/masters/in-sync.ts';
import type { FreshView } from '../../../../src/redis/masters/watched-shard.ts';

const MASTER = '10.0.0.1:6379';
const B = '10.0.0.2:6379';
const C = '10.0.0.3:6379';
const role = (offset: number, replicas: Record<string, number>) => ({
  offset,
  replicas: new Map(Object.entries(replicas)),
});
/** Both replicas have everything, and all views agree. */
const GOOD: Observations = {
  before: role(100, { [B]: 90, [C]: 90 }),
  after: role(120, { [B]: 100, [C]: 110 }),
  sent: { required: new Set([B, C]) },
  now: { master: MASTER, required: new Set([B, C]), masterPeers: new Set([MASTER]) },
  peer: MASTER,
};

describe('a commit', () => {
  test('counts when every required replica acknowledged what the script wrote', () => {
    expect(judge(GOOD)).toBeNull();
  });

  test.each<[string, Partial<Observations>, string]>([
    ['the node was no master before', { before: null }, 'not_master'],
    ['the node was no master after', { after: null }, 'not_master'],
    ['the Sentinels name another master', { peer: B }, 'other_master'],
    ['a required replica is behind by one byte', { after: role(120, { [B]: 99, [C]: 110 }) }, 'short_wait'],
    ['a required replica is not connected', { after: role(120, { [C]: 110 }) }, 'short_wait'],
    ['another replica makes up the number', { after: role(120, { [C]: 110, '10.0.0.9:6379': 120 }) }, 'short_wait'],
    [
      'a replica was required only when the commit was sent',
      { now: { ...GOOD.now, required: new Set([C]) }, after: role(120, { [C]: 110 }) },
      'short_wait',
    ],
    [
      'a replica became required meanwhile',
      { sent: { required: new Set([C]) }, after: role(120, { [C]: 110 }) },
      'short_wait',
    ],
    [
      'no replica is required and none has it',
      { sent: { required: new Set() }, now: { ...GOOD.now, required: new Set() }, after: role(120, {}) },
      'short_wait',
    ],
    [
      'no replica is required and the only one is behind',
      { sent: { required: new Set() }, now: { ...GOOD.now, required: new Set() }, after: role(120, { [B]: 99 }) },
      'short_wait',
    ],
  ])('does not count when %s', (_name, change, reason) => {
    expect(judge({ ...GOOD, ...change })).toBe(reason);
  });

  test('counts without a replica that could not be promoted', () => {
    const without = { required: new Set([C]) };
    expect(
      judge({ ...GOOD, sent: without, now: { ...GOOD.now, ...without }, after: role(120, { [C]: 100 }) }),
    ).toBeNull();
  });
});

const onlyAt = (replica: string) => ({ ...GOOD, after: role(120, { [replica]: 100 }) });

describe('with the fence, a commit', () => {
  const level = { sequence: 's', number: 2, members: [MASTER, C] };

  test('counts when the members have it, whichever replicas Sentinel could promote', () => {
    const fence = { expected: level, found: level };
    expect([judge({ ...onlyAt(C), fence }), judge({ ...onlyAt(B), fence })]).toEqual([null, 'short_wait']);
  });

  test.each<[string, NonNullable<Observations['fence']>]>([
    ['was closed meanwhile', { expected: level, found: 'closed' }],
    ['has changed meanwhile', { expected: level, found: { ...level, number: 3 } }],
    ['is of another sequence', { expected: level, found: { ...level, sequence: 't' } }],
    ['is the first after an update', { expected: 'off', found: level }],
    ['was lifted meanwhile', { expected: level, found: 'off' }],
  ])('does not count if the level %s', (_name, fence) => {
    expect(judge({ ...GOOD, fence })).toBe('no_level');
  });
});

describe('the rule of every replica', () => {
  const view: FreshView = { master: MASTER, required: new Set([B, C]), masterPeers: new Set([MASTER]) };
  const connection = { stream: { remoteAddress: '::ffff:10.0.0.1', remotePort: 6379 } } as unknown as Redis;
  const replies = [
    ['master', 100, []],
    2,
    [
      'master',
      120,
      [
        ['10.0.0.2', '6379', '100'],
        ['10.0.0.3', '6379', '100'],
      ],
    ],
  ];

  test('waits for all of them, and checks each by name', () => {
    const attempt = everyReplicaRule(() => view, 700)(connection);
    if (typeof attempt === 'string') throw new Error(attempt);
    expect(attempt.commands).toEqual([['ROLE'], ['WAIT', '2', '700'], ['ROLE'], ['PING']]);
    expect(attempt.judge(replies)).toBeNull();
  });

  test('sends nothing without a fresh view', () => {
    expect(everyReplicaRule(() => null, 700)(connection)).toBe('no_view');
  });

  test('confirms nothing when the view is no longer fresh', () => {
    let current: FreshView | null = view;
    const attempt = everyReplicaRule(() => current, 700)(connection);
    current = null;
    expect(typeof attempt === 'string' ? attempt : attempt.judge(replies)).toBe('no_view');
  });

  test('waits again for a late replica for 3.5 s', () => {
    let nowMs = 60_000;
    const attempt = everyReplicaRule(
      () => view,
      700,
      false,
      () => nowMs,
    )(connection);
    if (typeof attempt === 'string') throw new Error(attempt);
    nowMs += 3_499;
    expect(attempt.again?.()).toHaveProperty('commands');
    nowMs += 1;
    expect(attempt.again?.()).toBeNull();
  });

  test('waits for at least one replica', () => {
    const alone = everyReplicaRule(() => ({ ...view, required: new Set() }), 700)(connection);
    expect(typeof alone === 'string' ? alone : alone.commands[1]).toEqual(['WAIT', '1', '700']);
  });
});

describe('the rule of a number', () => {
  test('counts replicas', () => {
    const attempt = countRule(2, 700)({} as Redis);
    if (typeof attempt === 'string') throw new Error(attempt);
    expect(attempt.commands).toEqual([['WAIT', '2', '700'], ['PING']]);
    expect([1, 2, 3].map((count) => attempt.judge([count]))).toEqual(['short_wait', null, null]);
  });
});

test.each([
  ['a replica', ['slave', '10.0.0.1', 6379, 'connected', 5]],
  ['a Sentinel', ['sentinel', ['items']]],
  ['nothing', null],
])('ROLE of %s is not that of a master', (_name, reply) => {
  expect(parseRole(reply)).toBeNull();
});

describe('on disk', () => {
  const connection = { stream: { remoteAddress: '::ffff:10.0.0.1', remotePort: 6379 } } as unknown as Redis;
  const view: FreshView = { master: MASTER, required: new Set([B]), masterPeers: new Set([MASTER]) };
  const replicas = [
    ['10.0.0.2', '6379', '100'],
    ['10.0.0.3', '6379', '100'],
  ];
  const replies = (here: number, there: number) => [
    ['master', 100, []],
    2,
    ['master', 120, replicas],
    [here, there],
    'PONG',
  ];

  test('a commit counts when the master and all connected replicas have written it', () => {
    const attempt = everyReplicaRule(() => view, 700, true)(connection);
    if (typeof attempt === 'string') throw new Error(attempt);
    const found = [replies(0, 2), replies(1, 1), replies(1, 2)].map((reply) => attempt.judge(reply));
    expect(found).toEqual(['not_on_disk', 'not_on_disk', null]);
  });

  test('a commit for a number of replicas counts when the master and so many have written it', () => {
    const attempt = countRule(2, 700, true)(connection);
    if (typeof attempt === 'string') throw new Error(attempt);
    const onDisks = (here: number, there: number) => attempt.judge([2, [here, there], 'PONG']);
    expect([onDisks(0, 2), onDisks(1, 1), onDisks(1, 2)]).toEqual(['not_on_disk', 'not_on_disk', null]);
  });

  test('a commit on a single node counts when its disk has it', () => {
    const attempt = countRule(0, 700, true)(connection);
    if (typeof attempt === 'string') throw new Error(attempt);
    expect(attempt.commands).toEqual([['WAITAOF', '1', '0', '700'], ['PING']]);
    expect([attempt.judge([[0, 0]]), attempt.judge([[1, 0]])]).toEqual(['not_on_disk', null]);
  });
});

const roleAt = (offset: number) => ['master', 200, [['10.0.0.2', '6379', `${offset}`]]];

/** It requires the replica B, and its clock stands still. */
function attemptWithoutDeadline() {
  const connection = { stream: { remoteAddress: '::ffff:10.0.0.1', remotePort: 6379 } } as unknown as Redis;
  const view: FreshView = { master: MASTER, required: new Set([B]), masterPeers: new Set([MASTER]) };
  const attempt = everyReplicaRule(
    () => view,
    1_000,
    false,
    () => 0,
  )(connection);
  if (typeof attempt === 'string') throw new Error(attempt);
  return attempt;
}

test('a save waits for the same writes while a replica is late, instead of writing anew', async () => {
  const attempt = attemptWithoutDeadline();
  const later = [roleAt(99), roleAt(100)];
  const sent: string[] = [];
  const doubt = await awaitConfirmation(attempt, [['master', 100, []], 0, roleAt(50), 'PONG'], async (commands) => {
    sent.push(commands.map(([name]) => name).join(' '));
    return [0, later.shift(), 'PONG'];
  });
  expect([doubt, ...sent]).toEqual([null, 'WAIT ROLE PING', 'WAIT ROLE PING']);
});

test.each([
  ['enough replicas', [1, 1], ['WAIT 2 10', 'WAIT 2 10']],
  ['more than enough', [2, 2], ['WAIT 3 10', 'WAIT 3 10']],
  ['too few', [0, 0], ['WAIT 1 1000', 'WAIT 1 1000']],
  ['first enough, and then too few', [1, 0], ['WAIT 2 10', 'WAIT 1 1000']],
])('if a replica is behind and WAIT has counted %s, the next WAIT blocks', async (_name, [first, second], expected) => {
  const attempt = attemptWithoutDeadline();
  const later = [
    [second, roleAt(99), 'PONG'],
    [1, roleAt(100), 'PONG'],
  ];
  const waits: string[] = [];
  const doubt = await awaitConfirmation(attempt, [['master', 100, []], first, roleAt(50), 'PONG'], async ([wait]) => {
    waits.push(wait!.join(' '));
    return later.shift()!;
  });
  expect([doubt, ...waits]).toEqual([null, ...expected]);
});
