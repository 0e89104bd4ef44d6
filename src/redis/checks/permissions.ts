// Asks Redis whether it would run the commands of a role. Redis does not undo a script that fails halfway, so no script may
// run until all its commands are allowed.
import { readFileSync } from 'node:fs';
import type { StoreAccess } from '../connection/connection-options.ts';
import { isRefusal } from '../connection/faults.ts';
import { askOnce } from '../connection/node-info.ts';
import { certain, type SetupProblem } from './setup-problem.ts';

const DENIED_COMMANDS = readFileSync(new URL('denied-commands.lua', import.meta.url), 'utf8');

/** The users of ops/redis/users.acl that run scripts. */
export type RedisRole = 'service' | 'archiver';

/** As users.acl writes them. `keys` lacks the prefix, and is empty for a command without keys. */
export type Permission = { readonly command: string; readonly keys: string };

const permissionsIn = (byKeys: Record<string, string>): Permission[] =>
  Object.entries(byKeys).flatMap(([keys, commands]) => commands.split(' ').map((command) => ({ command, keys })));

/** A test compares them with ops/redis/users.acl. Commands that a provider may refuse, such as INFO and WAIT, have other checks. */
export const PERMISSIONS: Readonly<Record<RedisRole, readonly Permission[]>> = {
  service: permissionsIn({
    '': 'time script|load',
    'items:{*}': 'eval evalsha xadd xdel xlen xrange xread xrevrange xtrim',
    'index:{*': 'eval evalsha hdel hget hkeys hset hvals',
    'counts:{*}': 'eval evalsha hget hincrby hmget hset',
    'lock:{*': 'eval evalsha del exists get mget set',
    'key:{*': 'eval evalsha get set',
    'feed-mark:{*}': 'eval evalsha set',
    'new-keys:{*}': 'eval evalsha rpushx',
    'archive:{*': 'sadd zrangebylex',
    'meta:{*}': 'eval evalsha hgetall hsetnx',
    'sub:{*':
      'del get set sadd srem smembers hget hdel hincrby hkeys hmget hset xadd xdel xrange xrevrange zadd zcard zcount zrange ' +
      'zrangebylex zrangebyscore zrem zremrangebylex zrevrangebyscore zscan zscore',
    'sub:{*}:evidence.*': 'pexpireat',
  }),
  archiver: permissionsIn({
    '': 'time script|load',
    'items:{*}': 'exists xadd xdel xinfo|stream xlen xrange xtrim',
    'index:{*': 'eval evalsha hdel hget hgetall hsetnx',
    'counts:{*}': 'hdel hget hincrby hmget hset hsetnx',
    'lock:{*': 'exists mget',
    'key:{*}:erased.*': 'set',
    'meta:{*}': 'exists hget hgetall hset',
    'sub:{*': 'del hgetall hlen hmget hscan hset sadd smembers type zadd zcard zrange zscan',
    'archive:{*': 'sadd scard smove srandmember srem zadd zrange zrangebylex zrem zscore',
  }),
};

/** A call up to its last key, with a key that fits the pattern. */
function callOf({ command, keys }: Permission, prefix: string): string[] {
  const words = command.split('|');
  if (keys === '') return words;
  const key = prefix + keys.replace(/\{\*$/, '{0}:0').replaceAll('*', '0');
  if (command.startsWith('eval')) return [command, '', '1', key];
  if (command === 'xread') return [command, 'STREAMS', key, '0'];
  return command === 'smove' ? [command, key, key] : [...words, key];
}

/** The permissions that the user lacks at one node, or the reason why the node has not told. */
export async function askMissingPermissions(
  access: StoreAccess,
  role: RedisRole,
  prefix: string,
): Promise<readonly Permission[] | Error> {
  const needed = PERMISSIONS[role];
  const calls = JSON.stringify(needed.map((permission) => callOf(permission, prefix)));
  const reply = await askOnce(access, (client) => client.eval(DENIED_COMMANDS, 0, calls));
  if (!(reply instanceof Error)) return Array.isArray(reply) ? needed.filter((_, i) => reply.includes(i)) : [];
  if (!isRefusal(reply) || /^(NOAUTH|WRONGPASS)|DB index/.test(reply.message)) return reply;
  // With any other refusal, the server cannot tell. The trial of a save then quotes it.
  return /^NOPERM|unknown command/.test(reply.message) ? [{ command: 'eval', keys: '' }] : [];
}

/** Names each missing permission once. `missing` is by node. A replica counts, because it can become master at any time. */
export function permissionProblem(
  missing: ReadonlyMap<string, readonly Permission[]>,
  isMaster: (node: string) => boolean,
  prefix: string,
): SetupProblem | null {
  const nodes = [...missing].flatMap(([node, some]) => (some.length > 0 ? [node] : [])).toSorted();
  if (nodes.length === 0) return null;
  const list = [...Map.groupBy([...missing.values()].flat(), ({ keys }) => keys)].map(([keys, some]) => {
    const commands = [...new Set(some.map(({ command }) => command.replace('|', ' ').toUpperCase()))].join(', ');
    return keys === '' ? commands : `${commands} for the keys ${prefix}${keys}`;
  });
  // The list comes last, because the status page shortens a long text.
  const fix =
    'Allow them, or restart the Redis nodes with the current ops/redis/users.acl and the same REDIS_KEY_PREFIX';
  const text = `the Redis user lacks permissions at ${nodes.join(', ')}. ${fix}. Missing: ${list.join('; ')}`;
  return certain('login', nodes.some(isMaster) ? 'forbids' : 'prevents', text);
}
