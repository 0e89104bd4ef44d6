// API keys in a running service: created and revoked without a restart; an invalid file changes nothing.
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeEach, describe, expect, test } from 'vitest';
import { statusOfPost } from '../support/http-load.ts';
import { sampleOf } from '../support/metrics-text.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const COMMAND = fileURLToPath(new URL('../../src/operator/keys/main.ts', import.meta.url));
const dir = temporaryFolder('keys');
const path = join(dir, 'api-keys.json');
const redis = await RedisServer.started();

async function key(...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [COMMAND, ...args, '--file', path]);
  return stdout;
}

async function create(client: string): Promise<string> {
  return (await key('create', '--client', client)).split('\n', 1)[0] ?? '';
}

const startService = (settings: Record<string, string> = {}) =>
  new ServiceProcess({ REDIS_URL: redis.url, REDIS_KEY_PREFIX: `${randomUUID()}:`, API_KEYS_FILE: path, ...settings });

const post = (url: string, apiKey: string | null, content: string): Promise<number> =>
  statusOfPost(url, content, apiKey === null ? {} : { authorization: `Bearer ${apiKey}` });

test('keys can change at runtime, and an invalid file changes nothing', async () => {
  const first = await create('acme');
  await using service = startService();
  const url = await service.ready();
  expect(await post(url, first, 'one')).toBe(201);
  expect(await post(url, `${first.slice(0, -2)}00`, 'one')).toBe(401);
  // It names the nodes of Redis.
  expect((await fetch(`${url}/status`, { headers: { authorization: `Bearer ${first}` } })).status).toBe(404);

  const second = await create('acme');
  await service.until(async () => (await post(url, second, 'two')) === 409, 'the new key was not taken');
  expect(await post(url, first, 'three')).toBe(201);

  const good = readFileSync(path, 'utf8');
  writeFileSync(path, good.slice(0, -20));
  await service.until(
    async () => (await sampleOf(url, 'file_invalid{file="API_KEYS_FILE"}')) > 0,
    'the bad file was not noticed',
  );
  const error = await service.until(() => service.lines.find(({ level }) => level === 'error'), 'it was not logged');
  expect(error).toMatchObject({ reason: expect.stringMatching(/:\d+: it is not valid JSON/) as string });
  expect(await post(url, first, 'four')).toBe(201);
  expect(await sampleOf(url, 'api_keys')).toBe(2);

  writeFileSync(path, good);
  await key('revoke', first.slice(6, 18));
  await service.until(async () => (await post(url, first, 'one')) === 401, 'the revoked key was not refused');
  expect(await post(url, second, 'five')).toBe(201);
  expect(await sampleOf(url, 'file_invalid{file="API_KEYS_FILE"}')).toBe(0);
  expect(service.stdout).not.toContain(first.slice(19));
});

test('an invalid file prevents the start', async () => {
  writeFileSync(path, '{"version":1,"keys":[{"secret":"hunter2"}]}');
  await using service = startService();
  expect(await service.ended()).toMatchObject({ code: 1 });
  expect(service.stderr).toContain(`item-integration: API_KEYS_FILE: ${path}:1: keys.0`);
  expect(service.stderr).not.toContain('hunter2');
});

test.each([
  ['is missing', {}],
  ['is no longer named', { API_KEYS_FILE: '', HOST: '127.0.0.1' }],
])('a service that had keys does not start if their file %s, except with AUTH=off', async (_, lost) => {
  rmSync(path, { force: true });
  await create('acme');
  const settings = { REDIS_KEY_PREFIX: `${randomUUID()}:`, HOST: '0.0.0.0', PUBLISH: '127.0.0.1' };
  {
    await using service = startService(settings);
    await service.ready();
  }
  rmSync(path);
  await using opened = startService({ ...settings, ...lost });
  expect(await opened.ended()).toMatchObject({ code: 1 });
  expect(opened.stderr).toMatch(/API_KEYS_FILE .*, but the service had API keys: restore it, or set AUTH=off/);
  await using open = startService({ ...settings, ...lost, AUTH: 'off' });
  expect(await post((await open.ready()).replace('0.0.0.0', '127.0.0.1'), null, 'one')).toBe(201);
});

test('a sources file that was in use and is missing is an error in the log', async () => {
  const sources = join(dir, 'sources.json');
  writeFileSync(sources, '{"sources":{"shop":{"verify":"none"}}}');
  const settings = {
    REDIS_URL: redis.url,
    REDIS_KEY_PREFIX: `${randomUUID()}:`,
    SOURCES_FILE: sources,
    SUBSCRIPTIONS_FILE: join(dir, 'never-used.json'),
  };
  {
    await using service = new ServiceProcess(settings);
    await service.ready();
  }
  rmSync(sources);
  await using service = new ServiceProcess(settings);
  await service.ready();
  expect(service.lines.filter(({ level }) => level === 'error')).toMatchObject([
    { file: 'SOURCES_FILE', path: sources },
  ]);
});

describe('while there is no key file', () => {
  beforeEach(() => rmSync(path, { force: true }));

  test.each([
    [' and HOST (0.0.0.0) can be reached by other machines', { HOST: '0.0.0.0' }],
    [' and PUBLISH (0.0.0.0) can be reached by other machines', { PUBLISH: '0.0.0.0' }],
    ['', {}],
  ])(
    'a service without a loopback address in PUBLISH does not start, and says what to do%s',
    async (danger, settings) => {
      await using service = startService(settings);
      expect(await service.ended()).toMatchObject({ code: 1 });
      expect(service.stderr).toContain(
        `API_KEYS_FILE: ${path} does not exist${danger}: restore it, create an API key with`,
      );
    },
  );

  test.each([
    ['PUBLISH is a loopback address', { HOST: '0.0.0.0', PUBLISH: '127.0.0.1' }],
    ['AUTH=off', { AUTH: 'off' }],
  ])('with %s requests need no key until the file exists, and always from then on', async (_, settings) => {
    await using service = startService(settings);
    const url = (await service.ready()).replace('0.0.0.0', '127.0.0.1');
    expect(await post(url, null, 'one')).toBe(201);
    const first = await create('acme');
    await service.until(async () => (await post(url, null, 'one')) === 401, 'a key was never required');
    expect(await post(url, first, 'one')).toBe(409);
    rmSync(path);
    await service.until(() => service.lines.some(({ level }) => level === 'error'), 'the loss was not noticed');
    expect(await post(url, null, 'one')).toBe(401);
  });

  test('an invalid first file rejects all requests', async () => {
    await using service = startService({ AUTH: 'off' });
    const url = await service.ready();
    writeFileSync(path, '{');
    await service.until(async () => (await post(url, null, 'one')) === 401, 'a key was never required');
    const error = await service.until(() => service.lines.find(({ level }) => level === 'error'), 'it was not logged');
    expect(error).toMatchObject({ reason: expect.stringContaining(`${path}:1: it is not valid JSON`) as string });
  });
});
