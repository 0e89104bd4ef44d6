// With an unsafe Redis setup, the instance reports the problem and is not ready.
import { describe, expect, inject, test } from 'vitest';
import { askRedis } from '../../stack/ask-redis.ts';
import { post } from '../support/http-load.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { waitFor } from '../../stack/wait.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';

/** Sends a command to a node that may still be starting. */
const tell = ({ port }: RedisServer, ...command: [string, ...string[]]) =>
  waitFor(() => askRedis({ host: '127.0.0.1', port }, command), { timeoutMs: 20_000, what: 'Redis did not start' });

/** The body of /readyz, once it matches. */
async function readiness(service: ServiceProcess, wanted: RegExp): Promise<string> {
  const url = await service.url();
  return service.until(async () => {
    const text = await (await fetch(`${url}/readyz`)).text();
    return wanted.test(text) && text;
  }, `/readyz did not say ${wanted}`);
}

test('a Redis that evicts keys is rejected until it is corrected', async () => {
  await using redis = await RedisServer.started();
  await tell(redis, 'CONFIG', 'SET', 'maxmemory', '100mb', 'maxmemory-policy', 'allkeys-lru');
  await using service = new ServiceProcess({ REDIS_URL: redis.url });
  expect(await readiness(service, /maxmemory-policy/)).toMatch(/"state":"misconfigured"/);
  const url = await service.url();
  expect((await post(url, 'too early')).status).toBe(503);
  expect(service.lines).toContainEqual(expect.objectContaining({ level: 'error', kind: 'eviction' }));
  await tell(redis, 'CONFIG', 'SET', 'maxmemory-policy', 'noeviction');
  await service.ready();
  expect((await post(url, 'now')).status).toBe(201);
});

const service = (): Record<string, string> => loginSettings(inject('secrets'), 'service');

describe('an instance with a wrong connection setting names the fix', () => {
  test.each<[string, (redis: RedisServer) => Record<string, string>, RegExp]>([
    [
      'REDIS_MASTER_NAME: another set',
      () => ({ ...service(), REDIS_SENTINELS: inject('sentinels'), REDIS_MASTER_NAME: 'mymaster' }),
      /correct REDIS_MASTER_NAME.*it watches items/,
    ],
    [
      'REDIS_PASSWORD: a wrong one',
      ({ url }) => ({ REDIS_URL: url, REDIS_PASSWORD: 'wrong' }),
      /correct REDIS_USERNAME/,
    ],
    [
      'SENTINEL_PASSWORD: a wrong one',
      ({ port }) => ({ REDIS_SENTINELS: `127.0.0.1:${port}`, SENTINEL_USERNAME: 'any', SENTINEL_PASSWORD: 'wrong' }),
      /correct SENTINEL_USERNAME/,
    ],
    [
      'REDIS_CLUSTER: a node without cluster mode',
      ({ port }) => ({ REDIS_CLUSTER: `127.0.0.1:${port}` }),
      /is not a cluster node: name it in REDIS_URL/,
    ],
    ['ACKS: more than there are replicas', ({ url }) => ({ REDIS_URL: url, ACKS: '1' }), /lower ACKS or add replicas/],
    ['REDIS_URL: a database that is not there', ({ url }) => ({ REDIS_URL: `${url}/20` }), /no such database/],
  ])('%s', async (name, settings, text) => {
    await using redis = await RedisServer.started();
    if (name.startsWith('REDIS_PASSWORD')) await tell(redis, 'CONFIG', 'SET', 'requirepass', 'right');
    await using instance = new ServiceProcess(settings(redis));
    expect(await readiness(instance, text)).toMatch(/"state":"(starting|misconfigured)"/);
  });

  // Not one of the shared deployment, which would report the commands that it has to reject.
  test('REDIS_URL: a Sentinel', async () => {
    await using sentinel = await RedisServer.reserve();
    await sentinel.startSentinel();
    await using instance = new ServiceProcess({ REDIS_URL: sentinel.url });
    expect(await readiness(instance, /name it in REDIS_SENTINELS/)).toMatch(/"state":"(starting|misconfigured)"/);
  });

  test('REDIS_URL: a replica', async () => {
    await using master = await RedisServer.started();
    await using replica = await RedisServer.started();
    await tell(replica, 'REPLICAOF', '127.0.0.1', String(master.port));
    await using instance = new ServiceProcess({ REDIS_URL: replica.url });
    expect(await readiness(instance, /REDIS_URL names a replica/)).toMatch(`127.0.0.1:${master.port}`);
  });
});
