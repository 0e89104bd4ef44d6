// The service as a process: failed starts, shutdown, and a start without Redis.
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';
import { randomUUID } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { askRedis } from '../../stack/ask-redis.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';

const redis = await RedisServer.started();

/** Settings for a service that shares no data with any other. */
const settings = (more: Record<string, string> = {}) => ({
  REDIS_URL: redis.url,
  REDIS_KEY_PREFIX: `${randomUUID()}:`,
  ...more,
});

type Answer = { readonly status: number; readonly connection: string | undefined; readonly body: string };

/** Unlike fetch it shows the Connection header; it uses a connection of its own and would keep it. */
async function send(url: string, method: string, body?: string): Promise<Answer> {
  const agent = new Agent({ keepAlive: true });
  const outgoing = request(url, { method, agent, headers: { 'content-type': 'application/json' } });
  outgoing.end(body);
  const [incoming] = (await once(outgoing, 'response')) as [IncomingMessage];
  const { statusCode: status = 0, headers } = incoming;
  const answer = { status, connection: headers.connection, body: await text(incoming) };
  agent.destroy();
  return answer;
}

const post = (url: string, content: string) => send(`${url}/v1/items`, 'POST', JSON.stringify({ content }));

/** Posts a content while Redis is paused, and returns once the service works on it. */
async function saveInFlight(service: ServiceProcess, url: string): Promise<{ answer: Promise<Answer> }> {
  redis.pause();
  const answer = post(url, 'in flight');
  // The test notices the failure when it awaits the response.
  answer.catch(() => {});
  await service.until(
    async () => /^item_saves_pending 1$/m.test(await (await fetch(`${url}/metrics`)).text()),
    'the save did not begin',
  );
  return { answer };
}

/** Sends SIGTERM and returns once the service has noticed it. */
async function beginShutdown(service: ServiceProcess): Promise<void> {
  service.kill('SIGTERM');
  await service.until(() => service.lines.some(({ msg }) => msg === 'draining'), 'it did not begin to drain');
}

describe('a failed start ends with code 1 and one line', () => {
  test.each<[string, Record<string, string>, RegExp]>([
    ['a value out of range', { REDIS_URL: 'redis://127.0.0.1:1', PARTITIONS: '0' }, /PARTITIONS must be at least 1/],
    ['an invalid proxy', { REDIS_URL: 'redis://127.0.0.1:1', TRUST_PROXY: 'nginx' }, /TRUST_PROXY: nginx/],
  ])('%s', async (_name, env, line) => {
    await using service = new ServiceProcess(env);
    expect(await service.ended()).toEqual({ code: 1, signal: null });
    expect(service.stderr).toMatch(/^item-integration: [^\n]+\n$/);
    expect(service.stderr).toMatch(line);
    expect(service.stdout).toBe('');
  });

  test('a port that is taken', async () => {
    const holder = createServer().listen(0, '127.0.0.1');
    await once(holder, 'listening');
    const { port } = holder.address() as AddressInfo;
    await using service = new ServiceProcess(settings({ PORT: String(port) }));
    expect(await service.ended()).toEqual({ code: 1, signal: null });
    expect(service.stderr).toMatch(new RegExp(`^item-integration: [^\n]*EADDRINUSE[^\n]*:${port}\n$`));
    holder.close();
  });

  test('data of a newer version', async () => {
    const env = settings();
    const meta = `${env.REDIS_KEY_PREFIX}meta:{0}`;
    await askRedis({ host: '127.0.0.1', port: redis.port }, ['HSET', meta, 'version', '99']);
    await using service = new ServiceProcess(env);
    expect(await service.ended()).toEqual({ code: 1, signal: null });
    expect(service.stderr).toMatch(/^item-integration: [^\n]*format 99[^\n]*: start the newer version[^\n]*\n$/);
  });

  test.each([
    ['REDIS_CLUSTER is unset while items move to a Redis Cluster', 'lock:{set}', 'set REDIS_CLUSTER'],
    [
      'REDIS_SENTINELS is unset before all items are imported',
      'lock:{7}:partition',
      'set REDIS_SENTINELS until the import has ended',
    ],
  ])('%s', async (_what, lock, cure) => {
    const env = settings();
    const name = env.REDIS_KEY_PREFIX + lock;
    await askRedis({ host: '127.0.0.1', port: redis.port }, ['SET', name, 'importing']);
    await using service = new ServiceProcess(env);
    expect(await service.ended()).toEqual({ code: 1, signal: null });
    expect(service.stderr).toMatch(/^item-integration: [^\n]+\n$/);
    expect(service.stderr).toContain(cure);
  });
});

test.each([
  [{}, 0],
  [{ ACKS: '17' }, 1],
])('--check with the settings %o ends with code %i', async (more, code) => {
  await using service = new ServiceProcess(settings(more), undefined, ['src/main.ts', '--check']);
  expect((await service.ended()).code).toBe(code);
});

test('the start warns of a Node that is out of support', async () => {
  const pretend = 'data:text/javascript,Object.defineProperty(process.versions,"node",{value:"25.0.0"})';
  await using service = new ServiceProcess(settings(), undefined, ['--import', pretend, 'src/main.ts', '--check']);
  expect((await service.ended()).code).toBe(0);
  expect(service.stdout).toContain('Node 25.0.0 is out of support');
});

test('without Redis it starts, reports that it is not ready, and accepts requests once Redis responds', async () => {
  await using late = await RedisServer.reserve();
  await using service = new ServiceProcess({ REDIS_URL: late.url });
  const url = await service.url();
  expect(await (await fetch(`${url}/livez`)).json()).toEqual({ status: 'alive' });
  const before = await fetch(`${url}/readyz`);
  expect(before.status).toBe(503);
  expect(await before.json()).toMatchObject({ code: 'not-ready', state: 'starting', storeReachable: false });
  late.start();
  await service.ready();
  expect((await post(url, 'first')).status).toBe(201);
});

describe('SIGTERM', () => {
  test('an idle process ends with code 0 and nothing on stderr', async () => {
    await using service = new ServiceProcess(settings());
    const url = await service.ready();
    expect((await post(url, 'a')).status).toBe(201);
    service.kill('SIGTERM');
    expect(await service.ended()).toEqual({ code: 0, signal: null });
    expect(service.stderr).toBe('');
    expect(service.lines.at(-1)).toMatchObject({ level: 'info', msg: 'stopped' });
    await expect(fetch(`${url}/livez`)).rejects.toThrow('fetch failed');
  });

  test('a running save gets its response, which closes its connection', async () => {
    await using service = new ServiceProcess(settings());
    const url = await service.ready();
    expect((await send(`${url}/livez`, 'GET')).connection).not.toBe('close');
    try {
      const { answer } = await saveInFlight(service, url);
      await beginShutdown(service);
      redis.resume();
      expect(await answer).toMatchObject({ status: 201, connection: 'close' });
    } finally {
      redis.resume();
    }
    expect(await service.ended()).toEqual({ code: 0, signal: null });
    expect(service.lines.filter(({ level }) => level === 'error' || level === 'fatal')).toEqual([]);
  });

  test('the process ends after the grace time, even if a save is still waiting', async () => {
    await using service = new ServiceProcess(settings({ SHUTDOWN_GRACE_MS: '1000' }));
    const url = await service.ready();
    try {
      const { answer } = await saveInFlight(service, url);
      service.kill('SIGTERM');
      expect(await service.ended()).toEqual({ code: 0, signal: null });
      expect(service.lines.filter(({ level }) => level === 'error')).not.toEqual([]);
      await expect(answer).rejects.toThrow(/./);
    } finally {
      redis.resume();
    }
  });

  test.each(['SIGTERM', 'SIGINT'] as const)('a second signal, %s, ends it at once with code 1', async (second) => {
    await using service = new ServiceProcess(settings());
    const url = await service.ready();
    try {
      await saveInFlight(service, url);
      await beginShutdown(service);
      service.kill(second);
      expect(await service.ended()).toEqual({ code: 1, signal: null });
    } finally {
      redis.resume();
    }
    const fatal = service.lines.filter(({ level }) => level === 'fatal');
    expect(fatal).toEqual([expect.objectContaining({ signal: second }) as unknown]);
    expect(service.lines.some(({ msg }) => msg === 'stopped')).toBe(false);
  });
});

/** JavaScript that runs at this signal, outside the service's code. */
const atSignal = (code: string) => `process.once('SIGUSR2', () => setTimeout(() => { ${code} }))`;

describe('an unhandled error is logged once, as fatal and with its stack, and ends the process with code 1', () => {
  test.each([
    ['thrown in a timer', "throw new Error('boom')"],
    ['rejected and not awaited', "void Promise.reject(new Error('boom'))"],
  ])('%s', async (_name, code) => {
    await using service = new ServiceProcess(settings(), atSignal(code));
    // Not earlier, because a loading process cannot log the error.
    await service.ready();
    service.kill('SIGUSR2');
    expect(await service.ended()).toEqual({ code: 1, signal: null });
    const errors = service.lines.filter(({ level }) => level === 'error' || level === 'fatal');
    expect(errors).toHaveLength(1);
    expect(errors[0]).toMatchObject({
      level: 'fatal',
      err: { message: 'boom', stack: expect.stringMatching(/\n +at /) as string },
    });
    expect(service.stderr).toBe('');
  });
});
