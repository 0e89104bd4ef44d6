// Tries every command of Redis and Sentinel for every role. Only the listed ones are allowed.
import { Redis } from 'ioredis';
import { expect, inject, test } from 'vitest';
import { askRedis, clientOptions, type RedisAddress } from '../../stack/ask-redis.ts';
import { loginAs, type Role } from '../../stack/secrets.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { ownSentinelDeployment } from '../support/own-redis.ts';

/** One name for each kind of permission, and unknown names. */
const KINDS = {
  items: 'test-items:{0}',
  index: 'test-index:{0}:1',
  counts: 'test-counts:{0}',
  lock: 'test-lock:{0}:a',
  record: 'test-key:{0}:a',
  note: 'test-key:{0}:erased.a',
  mark: 'test-feed-mark:{0}',
  meta: 'test-meta:{0}',
  new: 'test-new-keys:{0}',
  sub: 'test-sub:{0}:a',
  archive: 'test-archive:{0}:catalog',
  formerMeta: 'test-meta',
  status: 'test-status',
  other: 'other',
  hello: '__sentinel__:hello',
} as const;
const OF_SCRIPTS = 'items,index,counts,lock,record,note,mark,meta,new,formerMeta';

/** redis-cli sends different subcommands in each version. */
const COMMAND =
  'command|count command|docs command|getkeys command|getkeysandflags command|help command|info command|list';

/** `command`, or `command(kinds)` if it is not allowed for all names. */
const AT_NODES: Partial<Record<Role | 'fencer' | 'follower', string>> = {
  service:
    `acl|users client|setinfo client|setname cluster|nodes del(lock,sub) eval(${OF_SCRIPTS}) evalsha(${OF_SCRIPTS}) exists(lock) ` +
    'get(lock,record,note,sub) hdel(index,sub) hget(index,counts,sub) hgetall(meta,formerMeta) hincrby(counts,sub) hkeys(index,sub) ' +
    'hmget(counts,sub) hset(index,counts,meta,sub) hsetnx(meta,formerMeta) hvals(index) info mget(lock) ping publish(status) role rpushx(new) ' +
    'sadd(sub,archive) script|load set(lock,record,note,mark,sub) smembers(sub) srem(sub) subscribe(status) time wait waitaof xadd(items,sub) ' +
    'xdel(items,sub) xlen(items) xrange(items,sub) xread(items) xrevrange(items,sub) xtrim(items) zadd(sub) zcard(sub) ' +
    'zcount(sub) zrange(sub) zrangebylex(sub,archive) zrangebyscore(sub) zrem(sub) zremrangebylex(sub) zrevrangebyscore(sub) ' +
    'zscan(sub) zscore(sub)',
  archiver:
    'acl|users client|setinfo client|setname cluster|nodes del(sub) eval(index) evalsha(index) exists(items,lock,meta) hdel(index,counts) ' +
    'hget(index,counts,meta) hgetall(index,meta,sub) hincrby(counts) hmget(counts,sub) hset(counts,meta,sub) hsetnx(index,counts) info ' +
    'mget(lock) ping role sadd(sub,archive) scard(archive) script|load set(note) smembers(sub) smove(archive) srandmember(archive) ' +
    'srem(archive) time type(sub) wait waitaof xadd(items) xdel(items) xinfo|stream(items) xlen(items) xrange(items) xtrim(items) ' +
    'hlen(sub) hscan(sub) zadd(sub,archive) zcard(sub) zrange(sub,archive) zrangebylex(archive) zrem(archive) zscan(sub) zscore(archive)',
  keeper:
    'acl|users client|setinfo client|setname cluster|failover cluster|nodes cluster|replicate config|get config|set exec info multi ping replicaof role',
  fencer:
    'acl|deluser acl|save acl|setuser acl|users client|kill client|setname cluster|nodes cluster|replicate config|get config|set info replicaof',
  follower: 'ping psync replconf',
  replication:
    `acl|users bgrewriteaof cluster|nodes ${COMMAND} config|set dbsize eval(meta) hmget(counts,meta) hset(meta) ` +
    'info ping psync readonly replconf time',
  sentinel:
    'client|kill client|pause client|setinfo client|setname client|unpause config|rewrite exec failover info multi ping publish(hello) role script|kill slaveof subscribe(hello)',
  exporter: 'client|setinfo client|setname info latency|histogram latency|latest ping slowlog|get slowlog|len',
};
const NAMED = 'sentinel|master sentinel|replicas';
const AT_SENTINELS: Partial<Record<Role, string>> = {
  service: `client|setinfo client|setname info ping sentinel|flushconfig sentinel|get-master-addr-by-name ${NAMED} sentinel|myid sentinel|sentinels`,
  archiver: `client|setinfo client|setname info ping sentinel|flushconfig sentinel|get-master-addr-by-name ${NAMED} sentinel|myid sentinel|sentinels`,
  keeper: `client|setinfo client|setname info ping sentinel|debug sentinel|failover sentinel|flushconfig sentinel|get-master-addr-by-name ${NAMED} sentinel|myid sentinel|sentinels`,
  replication: `${COMMAND} sentinel|get-master-addr-by-name sentinel|master sentinel|myid sentinel|replicas`,
  sentinel: 'client|setinfo client|setname ping publish(hello) sentinel|ckquorum sentinel|is-master-down-by-addr',
  exporter: `client|setinfo client|setname info ping sentinel|ckquorum ${NAMED.replace(' ', ' sentinel|masters ')} sentinel|sentinels sentinel|slaves`,
};
/** Without a login, only login and quit are allowed. */
const FOR_EVERYBODY = ['auth', 'hello', 'quit', 'reset'];

const own = await ownSentinelDeployment({ replicas: 0, sentinels: 1, refuses: true });

type Entry = readonly [name: string, arity: number, ...rest: unknown[], subcommands: readonly Entry[]];
type Known = { readonly words: readonly string[]; readonly arity: number };

async function commandsOf(client: Redis): Promise<Known[]> {
  const entries = (await client.call('COMMAND')) as Entry[];
  return entries.flatMap((entry) => {
    const subcommands = entry[9] as readonly Entry[] | undefined;
    const all = subcommands === undefined || subcommands.length === 0 ? [entry] : subcommands;
    return all.map(([name, arity]) => ({ words: name.split('|'), arity: Math.abs(arity) }));
  });
}

/** The minimal arguments, with the same name everywhere. */
function argumentsOf({ words, arity }: Known, name: string): string[] {
  if (/^(eval|fcall)/.test(words[0] ?? '')) return ['any', '1', name];
  if (words[0] === 'xread') return ['STREAMS', name, '0'];
  return Array.from({ length: Math.max(0, arity - words.length) }, () => name);
}

async function granted(client: Redis, role: string, commands: readonly Known[]): Promise<string[]> {
  const kinds = Object.entries(KINDS);
  const tries = client.pipeline();
  for (const command of commands) {
    for (const [, name] of kinds) tries.call('ACL', 'DRYRUN', role, ...command.words, ...argumentsOf(command, name));
  }
  const replies = (await tries.exec()) ?? [];
  const found: string[] = [];
  commands.forEach(({ words }, at) => {
    const of = kinds.filter((_, i) => replies[at * kinds.length + i]?.[1] === 'OK').map(([kind]) => kind);
    if (of.length === kinds.length) found.push(words.join('|'));
    else if (of.length > 0) found.push(`${words.join('|')}(${of.join(',')})`);
  });
  return found.filter((name) => !FOR_EVERYBODY.includes(name)).toSorted();
}

test.each(Object.entries(AT_NODES))('at a node, %s', async (role, expected) => {
  await expectGranted(await own.masterNode(), role, expected);
});

test.each(Object.entries(AT_SENTINELS))('at a Sentinel, %s', async (role, expected) => {
  await expectGranted(own.sentinelNodes[0]!, role, expected);
});

async function expectGranted(node: RedisAddress, role: string, expected: string): Promise<void> {
  const client = new Redis({ ...clientOptions(node), enableReadyCheck: false });
  try {
    const commands = await commandsOf(client);
    expect(commands.length).toBeGreaterThan(60);
    const known = new Set(commands.map(({ words }) => words.join('|')));
    // Redis 7.0 does not know all of them.
    const wanted = expected.split(' ').filter((name) => known.has(name.replace(/\(.*/, '')));
    expect(await granted(client, role, commands)).toEqual(wanted.toSorted());
  } finally {
    client.disconnect();
  }
}

test('nodes and Sentinels reject clients without a password', async () => {
  for (const { host, port } of [...own.nodes, ...own.sentinelNodes]) {
    const client = new Redis({ host, port, protocol: 2, enableReadyCheck: false, disableClientInfo: true });
    try {
      await expect(client.info()).rejects.toThrow(/^NOAUTH/);
      for (const user of ['default', 'service', 'operator']) {
        await expect(client.call('AUTH', user, 'any'), user).rejects.toThrow(/^WRONGPASS/);
      }
    } finally {
      client.disconnect();
    }
  }
});

test('scripts have only the permissions of their user', async () => {
  const { host, port } = await own.masterNode();
  const client = new Redis(clientOptions({ host, port, ...loginAs(inject('secrets'), 'service') }));
  const run = (script: string) => client.eval(script, 1, 'test-index:{0}:1');
  try {
    expect(await run('return redis.call("HSET", KEYS[1], "a", "b")')).toBe(1);
    for (const command of [
      '"SET", "other", "x"',
      '"FLUSHALL"',
      '"DEL", KEYS[1]',
      '"CONFIG", "GET", "*"',
      '"KEYS", "*"',
    ]) {
      await expect(run(`return redis.call(${command})`), command).rejects.toThrow(
        /permission|NOPERM|not allowed|user executing the script can't/,
      );
    }
  } finally {
    client.disconnect();
  }
  // Checks the query for rejected commands, which other tests and the chaos suite use.
  await expect
    .poll(() => own.refused())
    .toEqual(expect.arrayContaining([expect.stringMatching(/^redis-\d: service, command flushall, 1 times/)]));
});

test('data of scripts survives a restart, although the default user that loads the file is off', async () => {
  const node = await own.masterNode();
  await askRedis(node, ['EVAL', 'redis.call("SET", "a", "1") redis.call("SET", "b", "2")', '0'], LONGEST_MS);
  await node.kill();
  await node.start();
  await node.ready();
  expect(await askRedis(node, ['MGET', 'a', 'b'], LONGEST_MS)).toEqual(['1', '2']);
  expect(node.lastLogLines(100).filter((line) => line.includes('CRITICAL'))).toEqual([]);
});
