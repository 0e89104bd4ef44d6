// The setup check over time: when it forbids saves, asks again, reports a problem, and forgets it.
import { describe, expect, test, vi } from 'vitest';
import type { StoreTarget } from '../../../../src/redis/connection/connection-options.ts';
import type { UrlView } from '../../../../src/redis/masters/url-watch.ts';
import type { Poll } from '../../../../src/redis/masters/watched-shard.ts';
import { SetupCheck } from '../../../../src/redis/checks/setup-check.ts';
import { answerForRedis, infoText, replyError } from '../../../support/answering-redis.ts';
import { atEnd } from '../../../support/ending.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { brief, info } from '../../../support/setup-info.ts';

const VIEW: UrlView = {
  nodeId: 'one',
  replicationId: 'first',
  showsReplication: true,
  listed: 1,
  confirming: 1,
  awaited: 1,
  usual: 1,
  waitRefusal: null,
};
const EVICTING = { maxmemory_policy: 'allkeys-lru' };
const AWAY = new Error('connect ECONNREFUSED');
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

/** `errors` are by command. `lacking` are the nodes that deny the first permission. */
type Server = {
  fields: Record<string, string>;
  errors: Record<string, Error>;
  view: UrlView | null;
  polls: Poll[];
  lacking: string[];
};
type Settings = { target?: StoreTarget; isOnDisk?: boolean; acks?: number; tlsCa?: string };

async function start(given: Partial<Server> = {}, settings: Settings = {}) {
  useFakeTime();
  // Times count from their event, not from the start of the process.
  vi.advanceTimersByTime(600_000);
  const server: Server = { fields: {}, errors: {}, view: VIEW, polls: [], lacking: [], ...given };
  const asked: string[] = [];
  answerForRedis((command, node) => {
    const [name = ''] = command.split(' ');
    asked.push(name);
    if (command.includes('acl_check_cmd')) return server.errors[name] ?? (server.lacking.includes(node) ? [0] : []);
    return server.errors[name] ?? (name === 'INFO' ? infoText(info(server.fields).fields) : 'OK');
  });
  const { target = { kind: 'standalone', url: 'redis://redis.invalid' }, isOnDisk = false } = settings;
  const keyspace = { prefix: '', partitions: 2, buckets: 1 };
  const check = new SetupCheck(
    {
      access: { target, tlsCa: settings.tlsCa },
      keyspace,
      replicaGraceMs: 30_000,
      acks: settings.acks ?? 'all',
      isOnDisk,
    },
    { polls: () => server.polls, unowned: () => [], urlView: () => server.view },
  );
  atEnd(() => check.close());
  await pass(1);
  return { server, check, asked };
}

describe('saves', () => {
  test('wait for the layout of the data, and go on if a later attempt to write it fails', async () => {
    const { check } = await start();
    const allowed = [replyError('OOM'), null, replyError('OOM')].map((error) => {
      check.hasLayout(error);
      return check.allowsSaves;
    });
    expect(allowed).toEqual([false, true, true]);
    await pass(1_000);
    expect(brief(check.obstacles!)).toEqual(['write prevents']);
    check.hasLayout(null);
    await pass(1_000);
    expect(check.obstacles).toEqual([]);
  });

  test('wait until a node has answered, but are not forbidden by that', async () => {
    const { server, check } = await start({ errors: { INFO: AWAY } });
    check.hasLayout(null);
    expect([check.allowsSaves, check.savesForbiddenBy]).toEqual([false, null]);
    server.errors = {};
    await pass(1_500);
    expect(check.allowsSaves).toBe(true);
  });

  test('are forbidden by a serious problem only until the check has passed once', async () => {
    const { server, check } = await start({ fields: { role: 'slave' } });
    expect(check.savesForbiddenBy?.kind).toBe('replica');
    server.fields = {};
    await pass(1_500);
    server.fields = { role: 'slave' };
    await pass(31_000);
    expect([brief(check.obstacles!), check.savesForbiddenBy]).toEqual([['replica prevents'], null]);
  });

  test('go on with a later problem also if the check has passed with a warning, which is no obstacle', async () => {
    const { server, check } = await start({ fields: { aof_enabled: '0' } });
    expect([brief(check.problems), check.obstacles]).toEqual([['durability warns'], []]);
    server.fields = { role: 'slave' };
    await pass(31_000);
    expect([brief(check.obstacles!), check.savesForbiddenBy]).toEqual([['replica prevents'], null]);
  });

  test('end when Redis begins to evict items, and do not begin again while it is silent', async () => {
    const { server, check } = await start();
    check.hasLayout(null);
    server.fields = EVICTING;
    await pass(31_000);
    expect(check.allowsSaves).toBe(false);
    server.errors = { INFO: AWAY };
    await pass(5_000);
    expect(check.savesForbiddenBy?.kind).toBe('eviction');
  });
});

test('a new master is checked and tried at once, and the same one is tried only once', async () => {
  const { server, check, asked } = await start();
  await pass(31_000);
  expect(asked.filter((name) => name === 'EVALSHA')).toHaveLength(1);
  Object.assign(server, { fields: EVICTING, errors: { EVAL: replyError('NOPERM') }, view: { ...VIEW, nodeId: 'two' } });
  await pass(1_000);
  expect(brief(check.obstacles!)).toEqual(['login forbids', 'eviction forbids']);
});

test.each([
  ['every 30 s without a problem', {}, 2],
  ['every second while it has one', EVICTING, 60],
])('a node is asked %s', async (_name, fields, times) => {
  const { asked } = await start({ fields });
  asked.length = 0;
  await pass(60_000);
  expect(asked.filter((name) => name === 'INFO')).toHaveLength(times);
});

test('an obstacle is checked again within 250 ms, because the start waits for it', async () => {
  const { server, check } = await start({ view: null });
  server.view = VIEW;
  await pass(250);
  expect(check.obstacles).toEqual([]);
});

test('a node that has never answered is reported with its latest error', async () => {
  const { server, check } = await start({ errors: { INFO: AWAY } });
  server.errors = { INFO: replyError('WRONGPASS invalid username-password pair') };
  await pass(1_500);
  expect(brief(check.obstacles!)).toEqual(['login prevents']);
});

test('the check does not pass before the replicas behind REDIS_URL are known', async () => {
  const { server, check } = await start({ view: null });
  expect(check.obstacles).toBeNull();
  server.view = VIEW;
  await pass(1_000);
  expect(check.obstacles).toEqual([]);
});

test.each([
  ['WAITAOF', replyError('ERR unknown command'), true, ['refused prevents']],
  ['WAITAOF', replyError('ERR unknown command'), false, []],
  ['SCRIPT', replyError('NOAUTH Authentication required.'), false, []],
  ['SCRIPT', replyError('WRONGPASS invalid username-password pair'), false, []],
  ['SCRIPT', replyError('ERR DB index is out of range'), false, []],
  ['EVALSHA', replyError('NOPERM No permissions to access a key'), false, ['refused prevents']],
  ['SCRIPT', replyError('ERR unknown command'), false, ['refused prevents']],
  ['EVAL', replyError('ERR scripts must name a key'), false, ['refused prevents']],
  ['EVALSHA', AWAY, false, []],
])('a trial whose %s fails with %s, on disk %s, finds %j', async (command, error, isOnDisk, expected) => {
  const { check } = await start({ errors: { [command]: error } }, { isOnDisk });
  expect(brief(check.obstacles!)).toEqual(expected);
});

test('the check does not pass before the master has told its permissions', async () => {
  const { server, check } = await start({ errors: { EVAL: replyError('LOADING Redis is loading the dataset') } });
  expect(brief(check.obstacles!)).toEqual(['unreachable prevents']);
  server.errors = {};
  await pass(1_500);
  expect(check.obstacles).toEqual([]);
});

test('permissions are checked again as soon as Redis refuses a script', async () => {
  const { server, check } = await start();
  server.errors = { EVAL: replyError('NOPERM') };
  check.noteRefusal(replyError('NOPERM'));
  await pass(1_000);
  expect(check.savesForbiddenBy?.text).toMatch(/Missing: EVAL$/);
});

test.each([
  ['7.0.15', false],
  ['7.2.0', true],
  ['8.0.0', true],
])('our own nodes keep DURABILITY=disk with Redis %s; they are asked with WAITAOF: %s', async (version, isAsked) => {
  const target = { kind: 'cluster', nodes: [{ host: 'redis.invalid', port: 1 }] } as const;
  const fields = { redis_mode: 'cluster', redis_version: version };
  const { check } = await start({ fields }, { target, isOnDisk: true });
  expect(check.problems.map(({ kind }) => kind)).not.toContain('version');
  expect(check.hasWaitAof).toBe(isAsked);
});

test('the Redis behind a URL must be new enough for DURABILITY=disk', async () => {
  const { check } = await start({ fields: { redis_version: '7.0.15' } }, { isOnDisk: true });
  expect(check.savesForbiddenBy?.kind).toBe('version');
});

test('a trial that was refused is repeated, and its problem ends when it passes', async () => {
  const { server, check } = await start({ errors: { EVALSHA: replyError('NOPERM') } });
  server.errors = {};
  await pass(1_500);
  expect([check.obstacles, check.problems]).toEqual([[], []]);
});

test.each<[Settings, boolean]>([
  [{}, true],
  [{ tlsCa: 'ours' }, false],
  [{ target: { kind: 'standalone', url: 'rediss://redis.invalid' } }, false],
])('with %j, TLS is advised after a reset connection: %s', async (settings, isAdvised) => {
  const { check } = await start({ errors: { INFO: new Error('read ECONNRESET') } }, settings);
  expect(check.obstacles?.map(({ text }) => text.includes('If it expects TLS'))).toEqual([isAdvised]);
});

const pollOf = (master: string, ...replicas: string[]): Poll => ({
  askedAtMs: 0,
  confirmed: { master, role: { offset: 1, replicas: new Map(replicas.map((node) => [node, 1])) } },
  masterPeers: new Set(),
  required: new Set(replicas),
  known: new Set([master, ...replicas]),
  answers: [],
  electors: 3,
  asked: [],
  inSync: { sinceMs: () => 0 },
});

describe('a Sentinel deployment', () => {
  const target = { kind: 'sentinel', sentinels: [], masterName: 'items' } as const;
  const [A, B, C] = ['192.0.2.1:1', '192.0.2.2:1', '192.0.2.3:1'];

  test.each([
    ['after a failover', pollOf(B, A), 'eviction'],
    ['when a node joins', pollOf(A, B, C), 'eviction'],
    ['not without a change', pollOf(A, B), undefined],
  ])('is checked again at once %s', async (_name, poll, kind) => {
    const { server, check } = await start({ polls: [pollOf(A, B)] }, { target });
    Object.assign(server, { fields: EVICTING, polls: [poll] });
    await pass(1_000);
    expect(check.savesForbiddenBy?.kind).toBe(kind);
  });

  test('names a permission that several nodes lack once', async () => {
    const { check } = await start({ polls: [pollOf(A, B, C)], lacking: [B, C] }, { target });
    expect(brief(check.obstacles!)).toEqual(['login prevents']);
    expect(check.savesForbiddenBy?.text).toMatch(new RegExp(`at ${B}, ${C}\\. .*Missing: TIME$`));
  });

  test('saves beside a new replica that lacks a permission, but not when that becomes master', async () => {
    const { server, check } = await start({ polls: [pollOf(A, B)], lacking: [C] }, { target });
    server.polls = [pollOf(A, B, C)];
    await pass(1_000);
    expect([brief(check.obstacles!), check.savesForbiddenBy]).toEqual([['login prevents'], null]);
    server.polls = [pollOf(C, A, B)];
    await pass(250);
    expect(check.savesForbiddenBy?.kind).toBe('login');
  });

  test('does not pass before its first poll', async () => {
    expect((await start({}, { target })).check.obstacles).toBeNull();
  });

  test('is reported if no Sentinel knows any of its nodes', async () => {
    const asked = [{ address: C, isListed: true, reply: replyError('ERR No such master with that name') }];
    const { check } = await start({ polls: [{ ...pollOf(A), confirmed: null, known: new Set(), asked }] }, { target });
    expect(brief(check.obstacles!)).toEqual(['master_name prevents']);
  });

  test('needs as many replicas as ACKS names', async () => {
    const { check } = await start({ polls: [pollOf(A, B)] }, { target, acks: 2 });
    expect(brief(check.obstacles!)).toEqual(['acks prevents']);
  });
});

test('in a cluster, each node that the masters know is checked, whichever are in REDIS_CLUSTER', async () => {
  const target = { kind: 'cluster', nodes: [{ host: 'redis.invalid', port: 1 }] } as const;
  const fields = { redis_mode: 'cluster', ...EVICTING };
  const { check } = await start({ fields, polls: [pollOf('192.0.2.1:1')] }, { target });
  expect(check.savesForbiddenBy?.text).toContain('192.0.2.1:1');
});

describe('a problem', () => {
  test('that can be temporary is reported after ten seconds, and for a while after it was last seen', async () => {
    const { server, check } = await start({ view: { ...VIEW, confirming: 0 } });
    const after = (ms: number) => pass(ms).then(() => brief(check.problems));
    expect([await after(9_000), await after(1_000)]).toEqual([[], ['replicas warns']]);
    server.view = VIEW;
    expect([await after(10_000), await after(3_000)]).toEqual([['replicas warns'], []]);
  });

  test('with a refused command is reported for two minutes', async () => {
    const { check } = await start();
    check.noteRefusal(replyError('NOPERM'));
    await pass(119_000);
    expect(brief(check.problems)).toEqual(['refused warns']);
    await pass(2_000);
    expect(check.problems).toEqual([]);
  });
});
