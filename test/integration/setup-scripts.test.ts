// The scripts that find out whether Redis would allow saves and subscriptions, without doing any.
import { Redis } from 'ioredis';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { SUBSCRIPTION_COMMANDS, subscriptionRightsProblem } from '../../src/redis/checks/subscription-rights.ts';
import { trySave } from '../../src/redis/checks/try-save.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { onlyShard } from '../support/open-store.ts';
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
  redis.call('ACL', 'SETUSER', 'service', 'on', '>secret', '+@all', 'allkeys', ...rules);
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

test('each command of subscriptions that is refused is named, and no other', async () => {
  const shards = onlyShard(connectTo(url), keyspace);
  expect(await subscriptionRightsProblem(shards)).toBeNull();
  for (const command of SUBSCRIPTION_COMMANDS) {
    await allow(`-${command}`);
    expect((await subscriptionRightsProblem(shards))?.text).toContain(`may not send ${command.toUpperCase()} for`);
  }
});

test('refused commands of subscriptions are also named by a Redis that first checks the number of arguments', async () => {
  const infos = (await redis.call('COMMAND', 'INFO', ...SUBSCRIPTION_COMMANDS)) as [name: string, arity: number][];
  // Makes every version behave like the newer ones. A negative arity is a minimum.
  const strictRedis = `
    local arities = { ${infos.map(([name, arity]) => `${name} = ${arity}`).join(', ')} }
    local redis = { acl_check_cmd = function(...)
      local arity, count = arities[(...)], select('#', ...)
      if count < math.abs(arity) or (arity > 0 and count > arity) then error('Wrong number of args') end
      return redis.acl_check_cmd(...)
    end }`;
  const client = connectTo(url);
  vi.spyOn(client, 'eval').mockImplementation((...[script, ...args]: unknown[]) =>
    client.call('EVAL', `${strictRedis}\n${String(script)}`, ...args.map(String)),
  );
  const shards = onlyShard(client, keyspace);
  expect(await subscriptionRightsProblem(shards)).toBeNull();
  await allow(...SUBSCRIPTION_COMMANDS.map((command) => `-${command}`));
  expect((await subscriptionRightsProblem(shards))?.text).toContain('may not send any command for');
});

test('a Redis that cannot tell whether it allows a command of subscriptions is no problem', async () => {
  const other = await RedisServer.reserve();
  other.start(undefined, { 'rename-command zscan': '' });
  expect(await subscriptionRightsProblem(onlyShard(connectTo(other.url), keyspace))).toBeNull();
});
