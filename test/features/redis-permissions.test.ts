// A process whose Redis user lacks a permission names it, and changes nothing in Redis until it is allowed.
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { loadArchiverConfig } from '../../src/archiver/archiver-config.ts';
import { connectToRedis, UNOBSERVED } from '../../src/archiver/connect-archiver.ts';
import { waitFor } from '../../stack/wait.ts';
import { sampleOf } from '../support/metrics-text.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/** A Redis whose user may do everything but what the rules take away. Its name does not tell a role. */
async function redisWith(...rules: string[]) {
  const server = await RedisServer.started();
  const redis = new Redis(server.url, { maxRetriesPerRequest: null }).on('error', () => {});
  onTestFinished(() => redis.disconnect());
  const allow = (...more: string[]) => redis.call('ACL', 'SETUSER', 'own', ...more);
  await allow('on', '>secret', '+@all', '&*', '~*', ...rules);
  return { redis, allow, REDIS_URL: server.url.replace('//', '//own:secret@') };
}

const post = (url: string, content: number): Promise<Response> =>
  fetch(`${url}/v1/items`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ content }),
  });

test('an instance names all that it lacks once, and starts only when Redis allows it', async () => {
  // Only the archiver needs HSCAN.
  const { redis, allow, REDIS_URL } = await redisWith('-xadd', '-pexpireat', '-hscan');
  const service = new ServiceProcess({ REDIS_URL, REDIS_KEY_PREFIX: 'a:' });
  const url = await service.url();
  const missing =
    'Missing: XADD for the keys a:items:{*}; XADD for the keys a:sub:{*; PEXPIREAT for the keys a:sub:{*}:evidence.*';
  const errors = () => service.lines.filter(({ level }) => level === 'error').map(({ msg }) => msg);
  await service.until(() => errors().length > 0, 'it logged no error');
  const readyz = await fetch(`${url}/readyz`);
  expect([readyz.status, await readyz.text()]).toEqual([503, expect.stringContaining(missing)]);
  expect(await sampleOf(url, 'setup_problems{kind="login"}')).toBe(1);
  expect([(await post(url, 1)).status, await redis.dbsize()]).toEqual([503, 0]);

  await allow('+xadd', '+pexpireat');
  await service.ready();
  expect((await post(url, 1)).status).toBe(201);
  expect(errors()).toEqual([expect.stringMatching(/ops\/redis\/users\.acl.*evidence\.\*$/)]);
});

test('an instance stops saving when a refused script reveals that a permission was withdrawn', async () => {
  const { allow, REDIS_URL } = await redisWith();
  const service = new ServiceProcess({ REDIS_URL, SAVE_DEADLINE_MS: '1500', LOCK_WAIT_MS: '0', ACK_TIMEOUT_MS: '200' });
  const url = await service.ready();
  await allow('-xadd');
  expect((await post(url, 1)).status).toBe(503);
  const readyz = async (): Promise<string> => (await fetch(`${url}/readyz`)).text();
  await service.until(async () => /XADD for the keys.*"state":"misconfigured"/.test(await readyz()), 'it stayed ready');
});

test('the archiver names what its own role lacks, and opens Redis only when that is allowed', async () => {
  // Only instances need XREAD.
  const { allow, REDIS_URL } = await redisWith('-hscan', '-smove', '-xread');
  const config = loadArchiverConfig({ REDIS_URL, ARCHIVE_URL: temporaryFolder('archive') }, () => '');
  const connection = connectToRedis(config, null, UNOBSERVED);
  onTestFinished(() => connection.close());
  const outcome = () =>
    connection.store().then(
      () => 'opened',
      (error: Error) => error.message,
    );
  const refusal = async () => /Missing: .*/.exec(await outcome())?.[0];
  expect(await waitFor(refusal, { what: 'it named no permission' })).toBe(
    'Missing: HSCAN for the keys sub:{*; SMOVE for the keys archive:{*',
  );
  await allow('+hscan', '+smove');
  await waitFor(async () => (await outcome()) === 'opened', { what: 'it did not open Redis' });
});
