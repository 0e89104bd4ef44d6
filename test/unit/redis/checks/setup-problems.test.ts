// Problems of a Sentinel deployment or Redis Cluster. Each message names the setting and the fix.
import { describe, expect, test } from 'vitest';
import type { Poll } from '../../../../src/redis/masters/watched-shard.ts';
import type { SentinelReply } from '../../../../src/redis/masters/sentinel-discovery.ts';
import { type ClusterFacts, clusterProblems, masterProblems } from '../../../../src/redis/checks/master-problems.ts';
import type { NodeInfo } from '../../../../src/redis/connection/node-info.ts';
import { brief, info } from '../../../support/setup-info.ts';
const [A, B, C] = ['10.0.0.1:6379', '10.0.0.2:6379', '10.0.0.3:6379'] as const;
const REPLICA = { isDown: false, priority: 100, infoAgeMs: 900 };

type Given = {
  known?: string[];
  replicas?: string[];
  seen?: Partial<typeof REPLICA>;
  asked?: Record<string, Error | 'listed' | 'found'>;
  storeError?: Error;
  isInTilt?: boolean;
  sentinels?: number;
};

function pollOf({
  known = [A, B, C],
  replicas = [B, C],
  seen = {},
  asked = {},
  sentinels = 3,
  ...given
}: Given = {}): Poll {
  const nodes = new Map(known.map((node) => [node, { ...REPLICA, ...seen }]));
  const reply: SentinelReply = {
    id: 's1',
    others: new Map(),
    quorum: 2,
    state: '',
    master: A,
    nodes,
    isFailingOver: false,
    isInTilt: given.isInTilt ?? false,
  };
  const all = Object.entries<Error | string>({ s1: 'listed', s2: 'listed', s3: 'listed', ...asked });
  return {
    askedAtMs: 0,
    confirmed: { master: A, role: { offset: 1, replicas: new Map(replicas.map((node) => [node, 1])) } },
    masterPeers: new Set(),
    required: new Set(known.filter((node) => node !== A)),
    known: new Set(known),
    answers: all.filter(([, how]) => !(how instanceof Error)).map(() => reply),
    electors: sentinels,
    asked: all.map(([address, how]) => ({
      address,
      isListed: how !== 'found',
      reply: how instanceof Error ? how : reply,
      storeError: address === 's2' ? (given.storeError ?? null) : null,
    })),
    inSync: { sinceMs: (node) => (replicas.includes(node) ? 0 : null) },
  };
}

describe('a deployment', () => {
  const options = { masterName: 'items', acks: 'all', hasTls: false } as const;
  const find = (given: Given, infos: Record<string, NodeInfo | Error> = {}) =>
    masterProblems(pollOf(given), new Map(Object.entries(infos)), options);

  test('that is complete has no problem', () => {
    expect(find({}, { [A]: info(), [B]: info(), [C]: info() })).toEqual([]);
  });

  const gone = new Error('connect ECONNREFUSED');
  test.each<[string, Given, string, RegExp]>([
    ['with one Sentinel listed', { asked: { s2: 'found', s3: 'found' } }, 'sentinels warns', /1 of 3.*add s2 and s3/],
    [
      'whose Sentinel has a full disk',
      { storeError: new Error('ERR Failed to save config file') },
      'persistence warns',
      /Sentinel s2 cannot store who is master.*check its disk/,
    ],
    [
      'whose Sentinel lacks a permission',
      { storeError: new Error('NOPERM User has no permissions') },
      'persistence warns',
      /Sentinel s2 does not allow SENTINEL FLUSHCONFIG/,
    ],
    ['whose Sentinels are all paused', { isInTilt: true }, 'sentinels warns', /TILT mode.*addresses instead of names/],
    ['with one Sentinel gone', { asked: { s2: gone } }, 'unreachable warns', /Sentinel s2 of REDIS_SENTINELS/],
    [
      'with a Redis port among the Sentinels',
      { asked: { s2: new Error("ERR unknown command 'SENTINEL'") } },
      'sentinels warns',
      /s2, which is a Redis node.*26379/,
    ],
    [
      'whose replicas have names that the Sentinels do not use',
      { replicas: ['redis-2:6379', 'redis-3:6379'] },
      'names prevents',
      /redis-2:6379, and the Sentinels know it as 10\.0\.0\.2:6379.*announce-hostnames yes/,
    ],
    [
      'whose replicas with other names differ in their ports',
      { known: [A, B, '10.0.0.3:6380'], replicas: ['redis-3:6380', 'redis-2:6379'] },
      'names prevents',
      /redis-3:6380, and the Sentinels know it as 10\.0\.0\.3:6380/,
    ],
    [
      'whose replicas the Sentinels cannot resolve',
      { known: [A], replicas: ['redis-2:6379'] },
      'replicas prevents',
      /resolve-hostnames yes/,
    ],
    ['without replicas', { known: [A], replicas: [] }, 'replicas prevents', /start a replica, or use REDIS_URL/],
    [
      'without a promotable replica',
      { seen: { priority: 0 } },
      'promotion warns',
      /master 10\.0\.0\.1:6379.*replica-priority 0.*keeper/,
    ],
    [
      'without a keeper, or with slow ones',
      { seen: { infoAgeMs: 8_000 } },
      'keeper warns',
      /no keeper is running, or .*too slow.*CPU/,
    ],
  ])('%s', (_name, given, expected, text) => {
    const problems = find(given);
    expect(brief(problems)).toEqual([expected]);
    expect(problems[0]!.text).toMatch(text);
  });

  test('without a majority of Sentinels prevents the start, with a reason for each', () => {
    const noMaster = new Error('ERR No such master with that name');
    const problems = find({ asked: { s1: noMaster, s2: noMaster } });
    expect(brief(problems)).toEqual(['master_name prevents', 'master_name prevents']);
    expect(problems[0]!.text).toMatch(/s1 watches no set named items: correct REDIS_MASTER_NAME/);
  });

  test('with half of its Sentinels gone prevents the start', () => {
    expect(brief(find({ asked: { s3: gone, s4: gone }, sentinels: 4 }))).toEqual(Array(2).fill('unreachable prevents'));
  });

  test.each([
    [2, []],
    [3, ['acks prevents']],
  ])('with two replicas and ACKS=%i has the problems %j', (acks, expected) => {
    expect(brief(masterProblems(pollOf(), new Map(), { ...options, acks }))).toEqual(expected);
  });

  test('whose first replica is not discovered yet is not asked to lower ACKS', () => {
    expect(masterProblems(pollOf({ known: [A], replicas: [B] }), new Map(), { ...options, acks: 1 })).toEqual([]);
  });

  test('whose Sentinels are all gone is not said to be paused', () => {
    expect(brief(find({ asked: { s1: gone, s2: gone, s3: gone } }))).toEqual(Array(3).fill('unreachable prevents'));
  });

  test('whose node rejects the password is not told to change its address', () => {
    expect(find({}, { [B]: new Error('WRONGPASS') })[0]!.text).toMatch(/REDIS_PASSWORD \(WRONGPASS\)$/);
  });

  test.each<[string, Given]>([
    ['whose first replica the Sentinels have yet to discover', { known: [A], replicas: [B] }],
    ['whose Sentinels have old reports of replicas that are away', { replicas: [], seen: { infoAgeMs: 8_000 } }],
    ['whose nodes have just woken from a long freeze', { seen: { infoAgeMs: 30_000 } }],
    ['whose barred replicas are away', { replicas: [], seen: { priority: 0 } }],
  ])('%s has no problem', (_name, given) => {
    expect(find(given)).toEqual([]);
  });

  test('with one barred replica and one that can be promoted has no problem', () => {
    const poll = pollOf();
    const answers = poll.answers.map((one) => ({
      ...one,
      nodes: new Map(one.nodes).set(C, { ...REPLICA, priority: 0 }),
    }));
    expect(masterProblems({ ...poll, answers }, new Map(), options)).toEqual([]);
  });

  test('with one Sentinel that is paused has no problem', () => {
    const poll = pollOf();
    const answers = poll.answers.with(0, { ...poll.answers[0]!, isInTilt: true });
    expect(masterProblems({ ...poll, answers }, new Map(), options)).toEqual([]);
  });

  test.each([A, B])('without a confirmed master names the node %s that cannot be reached', (node) => {
    const poll = { ...pollOf(), confirmed: null };
    expect(brief(masterProblems(poll, new Map([[node, gone]]), options))).toEqual(['unreachable prevents']);
  });

  test('whose master cannot be reached on a new connection prevents the start', () => {
    expect(brief(find({}, { [A]: new Error('WRONGPASS') }))).toEqual(['login prevents']);
  });

  test('without a replica in sync', () => {
    const poll = pollOf({ seen: { isDown: true } });
    expect(brief(masterProblems(poll, new Map([[B, gone]]), options))).toEqual(Array(2).fill('replicas warns'));
  });

  test('that consists of two sets with one name', () => {
    const [first, ...others] = pollOf().answers;
    const poll = { ...pollOf(), confirmed: null, answers: [{ ...first!, master: B }, ...others] };
    expect(masterProblems(poll, new Map(), options)[0]!.text).toMatch(/different masters.*those of one deployment/);
  });

  test('without a confirmed master prevents the start', () => {
    const poll = { ...pollOf(), confirmed: null };
    const problems = masterProblems(poll, new Map(), options);
    expect(brief(problems)).toEqual(['sentinels prevents']);
    expect(problems[0]!.text).toMatch(/^no majority of the Sentinels names a master/);
  });

  test('with a running node that cannot be reached under its name; a node that is down is no setup problem', () => {
    const [problem, ...others] = find({}, { [A]: info(), [B]: gone });
    expect([problem?.kind, others]).toEqual(['unreachable', []]);
    expect(problem!.text).toMatch(/10\.0\.0\.2:6379 cannot be reached.*replica-announce-ip/);
    expect(find({ replicas: [C] }, { [B]: gone })).toEqual([]);
  });
});

const withoutMaster = (polls: readonly Poll[]) => polls.map((poll) => ({ ...poll, confirmed: null }));

describe('a Redis Cluster', () => {
  const OTHER = pollOf({ known: [A, C], replicas: [C] });
  /** Three shards, of which the first is as given. */
  const find = (given: Given, facts: Partial<ClusterFacts> = {}) =>
    clusterProblems({
      polls: [pollOf(given), OTHER, OTHER],
      unowned: [],
      infos: new Map(),
      hasTls: false,
      ...facts,
    });
  const gone = new Error('connect ECONNREFUSED');

  test('that is complete has no problem', () => {
    expect(find({})).toEqual([]);
  });

  test.each<[string, Given, Partial<ClusterFacts>, string, RegExp]>([
    [
      'whose replicas have other names in ROLE',
      { replicas: ['redis-2:6379', C] },
      {},
      'names warns',
      /redis-2:6379, and the other masters know it as 10\.0\.0\.2:6379.*replica-announce-ip/,
    ],
    [
      'with a master without replicas',
      { known: [A], replicas: [] },
      {},
      'replicas warns',
      /no replica of 10\.0\.0\.1:6379/,
    ],
    ['whose replicas are all barred', { seen: { priority: 0 } }, {}, 'promotion warns', /start a keeper/],
    [
      'whose nodes hear nothing on the bus',
      { seen: { isDown: true } },
      {},
      'replicas warns',
      /open the port of the cluster bus/,
    ],
    [
      'with a node at an unreachable address',
      {},
      { infos: new Map([[B, gone]]) },
      'unreachable warns',
      /cluster-announce-ip/,
    ],
    ['with slots that nobody has', {}, { unowned: [3, 7] }, 'cluster warns', /2 partitions \(3, 7\).*ADDSLOTS/],
  ])('%s warns, because other shards can save', (_name, given, facts, expected, text) => {
    const [problem] = find(given, facts);
    expect(brief([problem!])).toEqual([expected]);
    expect(problem!.text).toMatch(text);
  });

  test('whose masters name no owner of a slot is not told that the slot is missing, because they may only be slow', () => {
    expect(find({}, { unowned: [3] })[0]!.text).toMatch(/all masters respond.*Only if CLUSTER NODES.*ADDSLOTS/);
  });

  test('without a keeper: a replica that is behind could be promoted', () => {
    const polls = [{ ...pollOf(), inSync: { sinceMs: () => null } }];
    expect(clusterProblems({ polls, unowned: [], infos: new Map(), hasTls: false })[0]!.text).toMatch(
      /^no keeper is running/,
    );
  });

  test('whose keeper has barred the replicas that are behind has no problem', () => {
    expect(find({}, { polls: [{ ...pollOf({ seen: { priority: 0 } }), inSync: { sinceMs: () => null } }] })).toEqual(
      [],
    );
  });

  test('in which half of the masters answer prevents the start', () => {
    expect(brief(find({ asked: { s3: gone }, sentinels: 4 }))).toEqual(['cluster prevents']);
  });

  test('without a majority names the nodes that cannot be reached', () => {
    const problems = find({}, { polls: [pollOf({ asked: { s2: gone, s3: gone } })], infos: new Map([[B, gone]]) });
    expect(brief(problems)).toEqual(['cluster prevents', 'unreachable prevents']);
  });

  test('with too few masters to replace one', () => {
    const [problem] = clusterProblems({
      polls: [pollOf({ sentinels: 2 })],
      unowned: [],
      infos: new Map(),
      hasTls: false,
    });
    expect(problem!.text).toMatch(/^only 2 masters have slots.*until there are 3$/);
  });

  test('names a shard without a master, and prevents the start only if all have none', () => {
    const polls = [pollOf(), pollOf(), pollOf()];
    const [one] = find({}, { polls: [...withoutMaster(polls.slice(1)), pollOf()] });
    expect(brief([one!])).toEqual(['replicas warns']);
    expect(one!.text).toMatch(`the shard of ${A}, ${B}, ${C} has no master`);
    expect(brief(find({}, { polls: withoutMaster(polls) }))).toEqual(Array(3).fill('replicas prevents'));
  });

  test('can start if the only shard with a master has a warning', () => {
    const polls = [pollOf({ seen: { priority: 0 } }), ...withoutMaster([pollOf()])];
    expect(brief(find({}, { polls }))).toEqual(['promotion warns', 'replicas warns']);
  });

  test('without a majority of the masters prevents the start', () => {
    const problems = find({ asked: { s2: gone, s3: gone } });
    expect(brief(problems)).toEqual(['cluster prevents']);
    expect(problems[0]!.text).toMatch(/^only 1 of 3 masters answer/);
  });

  test.each<[string, NodeInfo | Error, string[], RegExp]>([
    ['that cannot be reached', gone, ['unreachable prevents'], /a:1 of REDIS_CLUSTER cannot be reached: connect \w+$/],
    ['with another password', new Error('WRONGPASS'), ['login prevents'], /correct REDIS_USERNAME and REDIS_PASSWORD/],
    ['without slots', info({ redis_mode: 'cluster' }), ['cluster prevents'], /join-cluster\.sh/],
    [
      'that follows a master out of reach',
      info({ redis_mode: 'cluster', role: 'slave', master_host: 'm', master_port: '1' }),
      ['cluster prevents'],
      /their master m:1 cannot be reached/,
    ],
  ])('of which REDIS_CLUSTER names a node %s', (_name, reply, expected, text) => {
    const problems = find({}, { polls: [], infos: new Map([['a:1', reply]]) });
    expect(brief(problems)).toEqual(expected);
    expect(problems[0]!.text).toMatch(text);
  });
});
