// What a script can do with the Redis password of the service, and how the deployment recovers from one that never ends.
import { Redis } from 'ioredis';
import { expect, inject, test } from 'vitest';
import { askRedis, clientOptions } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { loginAs } from '../../stack/secrets.ts';
import { ownSentinelDeployment } from '../support/own-redis.ts';

const own = await ownSentinelDeployment({ downAfterMs: 1_000, refuses: true });

/** Runs a script as the user of the service. Returns the reply or the error. */
async function run({ host, port }: RedisNode, script: string): Promise<unknown> {
  const client = new Redis({
    ...clientOptions({ host, port, ...loginAs(inject('secrets'), 'service') }),
    retryStrategy: () => null,
    maxRetriesPerRequest: 0,
  });
  client.on('error', () => {});
  try {
    return await client.call('EVAL', script, '0');
  } catch (error) {
    return (error as Error).message;
  } finally {
    client.disconnect();
  }
}

const isNone = (reply: unknown): boolean =>
  reply === null || (typeof reply === 'string' && reply.includes('nonexistent global variable'));
const replicaOf = (master: RedisNode): RedisNode => own.nodes.find((node) => node !== master)!;

test('a script has no access outside Redis, and cannot change what other scripts use', async () => {
  const node = await own.masterNode();
  const names = ['io', 'package', 'require', 'debug', 'dofile', 'loadfile', 'print', 'newproxy'];
  for (const name of names)
    expect(await run(node, `return ${name} and 1`), name).toMatch(/nonexistent global variable/);
  // Later versions have os.clock only.
  for (const name of ['execute', 'getenv', 'remove', 'exit'])
    expect(await run(node, `return os.${name} and 1`), name).toSatisfy(isNone);
  // CVE-2022-0543, CVE-2025-46818: scripts of other users would run changed shared functions.
  for (const change of [
    'string.x = 1',
    'redis.x = 1',
    'cjson.x = 1',
    'x = 1',
    'getmetatable("").__index = 1',
    'setmetatable(_G, {})',
    'rawset(_G, "x", 1)',
  ]) {
    expect(await run(node, `${change} return 1`), change).toMatch(
      /readonly table|nonexistent global|protect|nil value/,
    );
  }
  // Lua does not check bytecode.
  expect(await run(node, 'return loadstring(string.dump(function() return 1 end))')).toBeNull();
});

test('a script cannot wait, subscribe, log in or run other scripts', async () => {
  const node = await own.masterNode();
  for (const command of [
    '"SUBSCRIBE", "test-status"',
    '"AUTH", "operator", "any"',
    '"SCRIPT", "LOAD", "return 1"',
    '"EVAL", "return 1", "0"',
    '"CLIENT", "LIST"',
    '"PUBLISH", "__sentinel__:hello", "forged"',
  ]) {
    expect(await run(node, `return redis.call(${command})`), command).toMatch(
      /not allowed|can't publish|No permissions/,
    );
  }
  // Since Redis 7.2, it returns at once. Otherwise it would block the node.
  expect(await run(node, 'return redis.call("WAIT", "9", "0")')).toSatisfy(
    (reply) => typeof reply === 'number' || /not allowed/.test(String(reply)),
  );
});

test('the Sentinels kill an endless script, on a master and on a replica', async () => {
  const master = await own.masterNode();
  for (const node of [replicaOf(master), master]) {
    expect(await run(node, 'while true do end'), node.name).toMatch(/^ERR .*Script killed by user/);
    await own.settled();
  }
});

test('an endless script with writes cannot be killed: there is a failover, and its writes are lost', async () => {
  const stuck = await own.masterNode();
  await askRedis(stuck, ['SET', 'before', '1']);
  const everywhere = () => Promise.all(own.nodes.map((node) => askRedis(node, ['GET', 'before'])));
  await expect.poll(everywhere).toEqual(['1', '1', '1']);
  const running = run(stuck, 'redis.call("SET", "test-feed-mark:{0}", "forged") while true do end');
  await expect.poll(() => own.master()).not.toBe(stuck.address);
  await expect.poll(async () => (await own.masterNode()).address !== stuck.address).toBe(true);
  const next = await own.masterNode();
  expect(await askRedis(next, ['MGET', 'before', 'test-feed-mark:{0}'])).toEqual(['1', null]);
  await expect(askRedis(stuck, ['SCRIPT', 'KILL'])).rejects.toThrow(/^UNKILLABLE/);
  // Only a kill ends it. Then the node follows the new master and loses its writes.
  await stuck.kill();
  await running;
  await stuck.start();
  await own.settled();
  expect(await askRedis(stuck, ['MGET', 'before', 'test-feed-mark:{0}'])).toEqual(['1', null]);
});
