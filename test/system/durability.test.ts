// DURABILITY, from the setting to what Redis does. The chaos scenario power-cut-everywhere shows what that saves.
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
import { ownSentinelDeployment } from '../support/own-redis.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const DISK = { DURABILITY: 'disk' };
const isLocalTooOld = execFileSync(engineProgram() ?? 'redis-server', ['--version']).includes(' v=7.0.');

async function callsOfWaitAof(node: RedisNode): Promise<number> {
  const stats = String(await askRedis(node, ['INFO', 'commandstats'], LONGEST_MS));
  return Number(/^cmdstat_waitaof:calls=(\d+)/m.exec(stats)?.[1] ?? 0);
}

const policyOf = async (node: RedisNode) =>
  ((await askRedis(node, ['CONFIG', 'GET', 'appendfsync'], LONGEST_MS)) as string[])[1];

async function save(service: ServiceProcess, content: string): Promise<void> {
  const url = await service.ready();
  await service.until(async () => [201, 409].includes(await statusOfPost(url, content)), `${content} was not saved`);
}

const logged = (service: ServiceProcess, text: RegExp) =>
  service.until(() => service.lines.find(({ msg }) => text.test(msg)), `the log did not say ${text}`);

test('our nodes sync each write from their start, and every version of Redis keeps DURABILITY=disk', async () => {
  const deployment = await ownSentinelDeployment({
    keeperEnv: { DURABILITY: 'memory' },
    keyPrefix: '',
    downAfterMs: 60_000,
  });
  expect(await Promise.all(deployment.nodes.map(policyOf))).toEqual(['always', 'always', 'always']);
  await save(
    new ServiceProcess({ ...deployment.settings, ...loginSettings(deployment.secrets, 'service'), ...DISK }),
    'a',
  );
});

test('saves ask for the disks wherever that cannot stop an update', async ({ skip }) => {
  skip(isLocalTooOld && (await whyNoContainers()) !== null, 'it needs Docker, or a local Redis 7.2 or later');
  const launcher = new (isLocalTooOld ? ContainerLauncher : LocalLauncher)(join(temporaryFolder('durability'), 'log'));
  // Nodes and keepers as the previous release runs them.
  const earlier = { redisArgs: ['--appendfsync', 'no'], keeperEnv: { DURABILITY: 'memory' } };
  const deployment = await ownSentinelDeployment({ ...earlier, launcher, keyPrefix: '', downAfterMs: 60_000 });
  const master = await deployment.masterNode();
  const login = loginSettings(deployment.secrets, 'service');
  const byUrl = { ...login, REDIS_URL: `redis://${master.address}` };
  const sync = (policy: string) =>
    Promise.all(deployment.nodes.map((node) => askRedis(node, ['CONFIG', 'SET', 'appendfsync', policy], LONGEST_MS)));
  const asksDisks = async (service: ServiceProcess, content: string): Promise<boolean> => {
    const before = await callsOfWaitAof(master);
    for (let n = 0; n < 3; n++) await save(service, `${content} ${n}`);
    return (await callsOfWaitAof(master)) >= before + 3;
  };
  {
    await using service = new ServiceProcess({ ...deployment.settings, ...login });
    expect(await asksDisks(service, 'beside old nodes')).toBe(false);
  }
  {
    await using service = new ServiceProcess(byUrl);
    await logged(service, /does not confirm its disk/);
    await save(service, 'no disk confirms');
  }
  await sync('everysec');
  {
    await using service = new ServiceProcess(byUrl);
    await save(service, 'first');
    expect(await asksDisks(service, 'once a second')).toBe(true);
  }
  await sync('always');
  await using named = new ServiceProcess({ ...deployment.settings, ...login, ...DISK });
  expect(await asksDisks(named, 'by name')).toBe(true);
});

test('the keeper makes the nodes of an earlier release sync each write', async () => {
  const deployment = await ownSentinelDeployment({ redisArgs: ['--appendfsync', 'no'], downAfterMs: 60_000 });
  for (const node of deployment.nodes) await expect.poll(() => policyOf(node)).toBe('always');
});

test('at REDIS_URL, DURABILITY=disk needs a Redis that can confirm its disk, and the default does not', async () => {
  const redis = await RedisServer.reserve();
  redis.start(undefined, { appendonly: 'yes', appendfsync: 'always' });
  const url = await new ServiceProcess({ REDIS_URL: redis.url, ...DISK }).url();
  const readiness = async (): Promise<string> => (await fetch(`${url}/readyz`)).text();
  await expect.poll(readiness).toContain(isLocalTooOld ? 'DURABILITY=disk needs 7.2 or later' : '"ready"');
  await save(new ServiceProcess({ REDIS_URL: redis.url }), 'a');
});
