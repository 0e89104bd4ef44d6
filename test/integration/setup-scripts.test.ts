// The scripts that find out whether Redis would allow saves and subscriptions, without doing any.
import { Redis } from 'ioredis';
import { beforeEach, describe, expect, test } from 'vitest';
import { SUBSCRIPTION_COMMANDS, subscriptionRightsProblem } from '../../src/redis/setup/subscription-rights.ts';
import { trySave } from '../../src/redis/setup/try-save.ts';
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

test('a Redis that cannot tell whether it allows a command of subscriptions is no problem', async () => {
  const other = await RedisServer.reserve();
  other.start(undefined, { 'rename-command zscan': '' });
  expect(await subscriptionRightsProblem(onlyShard(connectTo(other.url), keyspace))).toBeNull();
});
