// DURABILITY=disk, from the setting to the commands that Redis gets. It needs WAITAOF, which came with Redis 7.2.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { askRedis } from '../../stack/ask-redis.ts';
import { engineProgram } from '../../stack/engine.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { ContainerLauncher, whyNoContainers } from '../support/container-launcher.ts';
import { statusOfPost } from '../support/http-load.ts';
import { ownRedisSet } from '../support/own-redis-set.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const DISK = { DURABILITY: 'disk' };
const isLocalTooOld = execFileSync(engineProgram() ?? 'redis-server', ['--version']).includes(' v=7.0.');

async function callsOfWaitAof(node: RedisNode): Promise<number> {
  const stats = String(await askRedis(node, ['INFO', 'commandstats'], LONGEST_MS));
  return Number(/^cmdstat_waitaof:calls=(\d+)/m.exec(stats)?.[1] ?? 0);
}

test('the keeper makes all nodes write at once, and only DURABILITY=disk waits for that', async ({ skip }) => {
  skip(isLocalTooOld && (await whyNoContainers()) !== null, 'it needs Docker, or a local Redis 7.2 or later');
  const launcher = new (isLocalTooOld ? ContainerLauncher : LocalLauncher)(join(temporaryFolder('durability'), 'log'));
  const set = await ownRedisSet({ launcher, keeperEnv: DISK, keyPrefix: '', downAfterMs: 60_000 });
  for (const node of set.nodes) {
    await expect.poll(() => askRedis(node, ['CONFIG', 'GET', 'appendfsync'])).toEqual(['appendfsync', 'always']);
  }
  const master = await set.masterNode();
  const settings = { ...set.settings, ...loginSettings(set.secrets, 'service') };

  expect(await statusOfPost(await new ServiceProcess(settings).ready(), 'in memory')).toBe(201);
  expect(await callsOfWaitAof(master)).toBe(0);

  const url = await new ServiceProcess({ ...settings, ...DISK }).ready();
  const before = await callsOfWaitAof(master);
  expect(await statusOfPost(url, 'on disk')).toBe(201);
  expect(await callsOfWaitAof(master)).toBeGreaterThan(before);
});

test('an instance is ready only with a Redis that can confirm its disk', async () => {
  const redis = await RedisServer.reserve();
  redis.start(undefined, { appendonly: 'yes', appendfsync: 'always' });
  const url = await new ServiceProcess({ REDIS_URL: redis.url, ...DISK }).url();
  const readiness = async (): Promise<string> => (await fetch(`${url}/readyz`)).text();
  await expect.poll(readiness).toContain(isLocalTooOld ? 'DURABILITY=disk needs 7.2 or later' : '"ready"');
});
