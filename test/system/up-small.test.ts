// `npm run up -- --small` is killed under load, and then grows by the steps of docs/scaling.md.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SOURCES } from '../../stack/events.ts';
import { OPS } from '../../stack/redis-node.ts';
import { expectKept, leaveTraces, savedMore } from '../support/growing.ts';
import { startEndpoint } from '../support/push.ts';
import { postJson, steadySender } from '../support/steady-senders.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { startUp } from '../support/up.ts';

const pidIn = (output: string, name: string): number => Number(new RegExp(`^  ${name} +(\\d+)`, 'm').exec(output)?.[1]);

async function expectRefusal(cwd: string, flags: readonly string[], reason: string): Promise<void> {
  const { said, stop } = await startUp(cwd, flags);
  await said(reason);
  await stop();
}

test('it keeps everything when it is killed, starts only as what it is, and grows with all its data', async () => {
  const cwd = temporaryFolder('small');
  using endpoint = await startEndpoint();
  mkdirSync(join(cwd, 'keys'));
  const write = (name: string, value: object): void => writeFileSync(join(cwd, 'keys', name), JSON.stringify(value));
  write('sources.json', { sources: { ...SOURCES, once: { verify: 'none', hold: true, timeout: '100s' } } });
  const push = { url: endpoint.url, as: 'original', allow: ['127.0.0.1'] };
  write('subscriptions.json', {
    subscriptions: { pushed: { sources: ['once'], push }, pulled: { from: 'beginning' } },
  });
  await expectRefusal(cwd, ['--grow'], 'has no data that could grow');

  // Its stop would wait long for the Redis that is paused below.
  const small = await startUp(cwd, ['--small'], { SHUTDOWN_GRACE_MS: '1000' });
  const { url } = small;
  const output = await small.said('Ctrl-C');
  expect(output.match(/^  [\w-]+(?= +\d+)/gm)).toEqual(['  redis-1', '  service', '  nginx']);
  await expect.poll(async () => (await fetch(`${url}/v1/status`)).json()).toMatchObject({ openProblems: [] });
  const traces = await leaveTraces(url);
  await postJson(`${url}/v1/sources/once`, '"pushed by the small deployment"');
  await expect.poll(() => endpoint.received).toHaveLength(1);

  const sender = steadySender(url);
  await savedMore(sender);
  for (const name of ['redis-1', 'service', 'nginx']) process.kill(pidIn(output, name), 'SIGKILL');
  const redis = Number(/redis-1 is started again, pid (\d+)/.exec(await small.said('redis-1 is started again'))?.[1]);
  await savedMore(sender);
  await sender.stop();
  const env = {
    ...process.env,
    REDIS_DIR: 'items-data/redis/redis-1',
    SECRETS: 'items-data/redis/secrets/replication',
  };
  const backUp = () => spawnSync('sh', [join(OPS, 'backup.sh'), 'items.tar'], { cwd, env, encoding: 'utf8' });
  expect(backUp()).toMatchObject({ status: 0 });
  const backup = readFileSync(join(cwd, 'items.tar'));
  expect(backup.includes('appendonly.aof.manifest')).toBe(true);
  expect(['items.tar', 'items-data'].map((path) => statSync(join(cwd, path)).mode & 0o077)).toEqual([0, 0]);

  // The stop finds a webhook that is still held.
  process.kill(redis, 'SIGSTOP');
  expect((await postJson(`${url}/v1/sources/once`, '"held"')).body).toEqual({ isHeld: true });
  await small.stop();
  expect(readdirSync(join(cwd, 'items-data/holding/held'))).not.toEqual([]);
  expect(backUp()).toMatchObject({ status: 1 });
  expect(readFileSync(join(cwd, 'items.tar')).equals(backup)).toBe(true);

  await expectRefusal(cwd, [], 'has the data of the small deployment');
  const grown = await startUp(cwd, ['--grow']);
  const parts = await grown.said('Ctrl-C');
  await expect.poll(backUp).toMatchObject({ status: 0 });
  // What follows comes from a copy.
  process.kill(pidIn(parts, 'redis-1'), 'SIGSTOP');
  await grown.said('is a master now');
  await expectKept(url, traces, sender);
  await expect.poll(() => endpoint.received.map(({ body }) => body.toString())).toContain('"held"');
  await grown.stop();
  await expectRefusal(cwd, ['--small'], 'has the data of several Redis nodes');
  await expectRefusal(cwd, ['--shards', '3'], 'use --shards 1');
});
