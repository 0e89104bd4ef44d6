// The scripts that find out whether Redis would allow the commands of the service, without running any.
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import {
  askMissingPermissions,
  type Permission,
  PERMISSIONS,
  type RedisRole,
} from '../../src/redis/checks/permissions.ts';
import { trySave } from '../../src/redis/checks/try-save.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { RedisServer } from '../support/redis-server.ts';

const keyspace = { prefix: 'own:', partitions: 2, buckets: 1 };
const server = await RedisServer.started();
const url = server.url.replace('//', '//service:secret@');

function connectTo(address: string): Redis {
  const client = new Redis(address, { maxRetriesPerRequest: null }).on('error', () => {});
  atEnd(() => client.disconnect());
  return client;
}

const redis = connectTo(server.url);
/** Allows the user of the service everything, and then applies the rules. */
const allow = (...rules: string[]) =>
  redis.call('ACL', 'SETUSER', 'service', 'on', '>secret', '+@all', 'allkeys', 'clearselectors', ...rules);
beforeEach(async () => void (await allow()));

/** What Redis has refused, or null. A busy machine can interrupt a trial. */
async function refusal(isOnDisk = false): Promise<string | null> {
  const attempt = async () => {
    const error = await trySave({ target: { kind: 'standalone', url } }, keyspace, isOnDisk);
    return (error === null || error.name === 'ReplyError') && { error };
  };
  return (await waitFor(attempt, { what: 'Redis did not respond' })).error?.message ?? null;
}

describe('the trial of a save', () => {
  test('passes in a full Redis, which can still answer duplicates', async () => {
    await redis.config('SET', 'maxmemory', '1');
    atEnd(() => redis.config('SET', 'maxmemory', '0'));
    expect(await refusal()).toBeNull();
  });

  test('passes without a change of the data', async () => {
    const changes = async () => /rdb_changes_since_last_save:\d+/.exec(await redis.info('persistence'))?.[0];
    const before = await changes();
    expect([await refusal(), await changes(), await redis.dbsize()]).toEqual([null, before, 0]);
  });

  test.each(['TIME', 'HGET', 'XRANGE', 'GET', 'MGET', 'EXISTS', 'DEL', 'XADD', 'HSET', 'HINCRBY', 'SET', 'EVAL'])(
    'names %s if it is refused',
    async (command) => {
      await allow(`-${command}`);
      expect(await refusal()).toMatch(new RegExp(`[(']${command}[)']`, 'i'));
    },
  );

  test('needs each kind of key, with the prefix of the service', async () => {
    const patterns = ['items', 'index', 'counts', 'lock'].map((name) => `~own:${name}*`);
    const passed = [];
    for (const missing of [null, ...patterns]) {
      await allow('resetkeys', ...patterns.filter((pattern) => pattern !== missing));
      if ((await refusal()) === null) passed.push(missing);
    }
    expect(passed).toEqual([null]);
  });

  test('fails with DURABILITY=disk if Redis cannot wait for its disk', async () => {
    expect(await refusal(true)).toMatch(/waitaof/i);
  });
});

const nameOf = ({ command, keys }: Permission): string => `${command} ${keys}`.trim();

/** A busy machine can interrupt the question. */
async function lacking(role: RedisRole, at = url): Promise<string[]> {
  const attempt = async () => {
    const reply = await askMissingPermissions({ target: { kind: 'standalone', url: at } }, role, keyspace.prefix);
    return !(reply instanceof Error) && reply.map(nameOf);
  };
  return waitFor(attempt, { what: 'Redis did not respond' });
}

/** Each command of a user in users.acl, with each pattern of keys for which it is allowed. */
function grantedTo(role: RedisRole): string[] {
  const acl = readFileSync(new URL('../../ops/redis/users.acl', import.meta.url), 'utf8');
  const [, rules = ''] = new RegExp(`^user ${role}\\n((?: .*\\n)+)`, 'm').exec(acl) ?? [];
  const selectors = [rules.replaceAll(/\(.*\)/g, ''), ...(rules.match(/(?<=\().*(?=\))/g) ?? [])];
  return selectors.flatMap((selector, i) => {
    const patterns = selector.match(/(?<=~%PREFIX%)\S+/g) ?? [];
    return (selector.match(/(?<=\+)\S+/g) ?? []).flatMap((command) =>
      i > 0 || command.startsWith('eval') ? patterns.map((keys) => nameOf({ command, keys })) : [command],
    );
  });
}

/** These have checks of their own, or the service works without them. */
const UNCHECKED = /^(ping|role|info|wait|waitaof|acl\|users|cluster\|nodes|client\|set\w+|publish|subscribe)$/;
/** Only old data needs these: the keys without a partition, and the migration of its format. */
const FOR_OLD_DATA = { service: / (meta|feed-mark)$|^hset meta:/, archiver: /^$/ };

/** Without keys, EVAL is left for the check itself. */
const allowOnly = (some: readonly Permission[]) =>
  allow(
    'resetkeys',
    '-@all',
    '+eval',
    ...some.map(({ command, keys }) => (keys === '' ? `+${command}` : `(~own:${keys} +${command})`)),
  );

describe.each(['service', 'archiver'] as const)('the permissions of the %s', (role) => {
  const needed = PERMISSIONS[role];

  test('are those of users.acl', () => {
    const granted = grantedTo(role).filter((name) => !UNCHECKED.test(name) && !FOR_OLD_DATA[role].test(name));
    expect(needed.map(nameOf).toSorted()).toEqual(granted.toSorted());
  });

  test('are enough, and each one that is removed is named, and no other', async () => {
    await allowOnly(needed);
    expect(await lacking(role)).toEqual([]);
    for (const removed of needed) {
      await allowOnly(needed.filter((one) => one !== removed));
      expect(await lacking(role)).toEqual([nameOf(removed)]);
    }
  });

  test('are also named by a Redis that first checks the number of arguments', async () => {
    const commands = [...new Set(needed.map(({ command }) => command))];
    const infos = (await redis.call('COMMAND', 'INFO', ...commands)) as [name: string, arity: number][];
    // Makes every version behave like the newer ones. A negative arity is a minimum.
    const strictRedis = `
      local arities = { ${infos.map(([name, arity]) => `${name.split('|')[0]} = ${arity}`).join(', ')} }
      local redis = { acl_check_cmd = function(...)
        local arity, count = arities[(...)], select('#', ...)
        if count < math.abs(arity) or (arity > 0 and count > arity) then error('Wrong number of args') end
        return redis.acl_check_cmd(...)
      end }`;
    using _ = vi.spyOn(Redis.prototype, 'eval').mockImplementation(function (
      this: Redis,
      ...[script, ...args]: unknown[]
    ) {
      return this.call('EVAL', String(script).replace('\n', `\n${strictRedis}\n`), ...args.map(String));
    });
    expect(await lacking(role)).toEqual([]);
    await allow('resetkeys', '-@all', '+eval');
    expect(await lacking(role)).toEqual(needed.map(nameOf));
  });
});

test('a user who may run no script lacks EVAL', async () => {
  await allow('-eval');
  expect(await lacking('service')).toEqual(['eval']);
});

test('a full Redis tells its permissions', async () => {
  await redis.config('SET', 'maxmemory', '1');
  atEnd(() => redis.config('SET', 'maxmemory', '0'));
  await allow('-zscan');
  expect(await lacking('service')).toEqual(['zscan sub:{*']);
});

test('a command that a provider has removed is named, too', async () => {
  const other = await RedisServer.reserve();
  other.start(undefined, { 'rename-command zscan': '' });
  expect(await lacking('service', other.url)).toEqual(['zscan sub:{*']);
});
