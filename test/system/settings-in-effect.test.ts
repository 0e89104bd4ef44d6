// Settings reach the parts that they are for. Unit tests give these parts their values directly.
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { rootCertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { createKey, EMPTY_KEY_FILE } from '../../src/features/auth/key-file.ts';
import { PUSH_HEADER, pushMarkOf } from '../../src/features/auth/keyring.ts';
import { event } from '../../stack/events.ts';
import { EventStream } from '../support/event-stream.ts';
import { post, statusOfPost } from '../support/http-load.ts';
import { sampleOf, scrape } from '../support/metrics-text.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const redis = await RedisServer.started();

async function start(settings: Readonly<Record<string, string>>) {
  const service = new ServiceProcess({ REDIS_URL: redis.url, REDIS_KEY_PREFIX: `${randomUUID()}:`, ...settings });
  const url = await service.ready();
  return { service, url, opsUrl: service.lines.find(({ msg }) => msg === 'listening')?.['opsUrl'] as string };
}

/** Unlike fetch, it can send any Host. */
const statusOf = (url: string, headers: Readonly<Record<string, string>> = {}): Promise<number | undefined> =>
  new Promise((resolve, reject) => {
    const answered = (response: IncomingMessage): void => resolve(response.destroy().statusCode);
    get(url, { headers, agent: false }, answered).on('error', reject);
  });

test('limits of contents, consumers and hosts, and origins', async () => {
  const { url, service } = await start({
    MAX_CONTENT_BYTES: '2000',
    MAX_CONTENT_LEVELS: '2',
    MAX_FEED_CONSUMERS: '1',
    ALLOWED_HOSTS: 'Items.example',
    CORS_ORIGINS: '*',
  });
  expect([await statusOfPost(url, 'x'.repeat(2_000)), await statusOfPost(url, 'x'.repeat(2_001))]).toEqual([201, 422]);
  expect([await statusOfPost(url, [[1]]), await statusOfPost(url, [[[1]]])]).toEqual([201, 422]);
  await using feed = await EventStream.open(`${url}/v1/items/feed`);
  expect([feed.response.statusCode, await statusOf(`${url}/v1/items/feed`)]).toEqual([200, 503]);
  const withHost = (host: string) => statusOf(`${url}/v1/stats`, { host });
  expect([await withHost('items.example'), await withHost('other.example')]).toEqual([200, 400]);
  const { headers } = await fetch(`${url}/v1/stats`, { headers: { origin: 'https://app.example' } });
  expect(headers.get('access-control-allow-origin')).toBe('*');
  expect(service.stdout).toContain('every website can read, save and erase items');
  expect([await statusOf(`${url}/metrics`), await statusOf(`${url}/status`)]).toEqual([200, 200]);
});

test.each([
  [{ RATE_LIMIT_PER_SECOND: '5' }, 'q=10;w=2'],
  [{ RATE_LIMIT_PER_SECOND: '5', RATE_LIMIT_BURST: '20' }, 'q=20;w=4'],
])('the rate limit %o', async (settings, policy) => {
  const { url } = await start(settings);
  expect((await post(url, 'any')).headers.get('ratelimit-policy')).toBe(`"default";${policy}`);
});

test.each([
  ['loopback', 200],
  ['10.0.0.1', 429],
])('concurrent requests are limited for each address, with TRUST_PROXY=%s', async (TRUST_PROXY, statusOfOther) => {
  const { url } = await start({ MAX_REQUESTS_PER_CLIENT: '1', TRUST_PROXY, AUTH: 'off' });
  const [one, other] = [{ 'x-forwarded-for': '192.0.2.1' }, { 'x-forwarded-for': '192.0.2.2' }];
  await using running = await EventStream.open(`${url}/v1/items/feed`, one);
  expect(running.response.statusCode).toBe(200);
  expect([await statusOf(`${url}/v1/stats`, one), await statusOf(`${url}/v1/stats`, other)]).toEqual([
    429,
    statusOfOther,
  ]);
});

const statusesAt = (base: string) =>
  Promise.all(['/status', '/metrics', '/v1/stats'].map((path) => statusOf(base + path)));

test('with API keys and a port for operators, clients get neither the status page nor metrics', async () => {
  const API_KEYS_FILE = join(temporaryFolder('keys'), 'keys.json');
  const { file } = createKey(EMPTY_KEY_FILE, { client: 'shop', scopes: ['items:read'], expiresAt: null }, new Date());
  writeFileSync(API_KEYS_FILE, JSON.stringify(file));
  const { url, opsUrl } = await start({ API_KEYS_FILE, METRICS_PORT: '0' });
  expect([await statusesAt(url), await statusesAt(opsUrl)]).toEqual([
    [404, 404, 401],
    [200, 200, 404],
  ]);
});

test('the metrics know of certificates and of REDIS_URL, and a pattern among the origins is reported', async () => {
  const TLS = temporaryFolder('certificates');
  writeFileSync(join(TLS, 'nginx.crt'), rootCertificates[0]!);
  const { url, service } = await start({ TLS, CORS_ORIGINS: 'https://app.example,https://*.example' });
  const series = await scrape(url);
  expect(series.get('certificate_expiry_timestamp_seconds{certificate="nginx.crt"}')).toBeGreaterThan(0);
  expect(series.get('redis_url_in_use')).toBe(1);
  expect([...series.keys()].filter((name) => name.includes('redis_shard_has_master'))).toEqual([]);
  expect(service.stdout).toContain('CORS_ORIGINS has a pattern');
});

test('a source rejects pushes of the service itself, and one that gets the name of a client is reported', async () => {
  const folder = temporaryFolder('files');
  const [API_KEYS_FILE, SOURCES_FILE] = [join(folder, 'keys.json'), join(folder, 'sources.json')];
  const { file } = createKey(EMPTY_KEY_FILE, { client: 'shop', scopes: ['items:read'], expiresAt: null }, new Date());
  writeFileSync(API_KEYS_FILE, JSON.stringify(file));
  const write = (name: string) =>
    writeFileSync(SOURCES_FILE, JSON.stringify({ sources: { [name]: { verify: 'none' } } }));
  write('payments');
  const PUSH_KEY = 'p'.repeat(32);
  const { url, service } = await start({ API_KEYS_FILE, SOURCES_FILE, PUSH_KEY });
  const send = async (headers: Record<string, string>) =>
    (await fetch(`${url}/v1/sources/payments`, { method: 'POST', headers, body: event(0, 'payments').body })).ok;
  expect([await send({ [PUSH_HEADER]: pushMarkOf(PUSH_KEY)! }), await send({})]).toEqual([false, true]);

  const report = 'an API client has the name of a webhook source';
  expect(service.stdout).not.toContain(report);
  write('shop');
  await expect.poll(() => service.stdout).toContain(report);
});

test('a save beyond MAX_PENDING_SAVES is rejected at once', async () => {
  const { url } = await start({ MAX_PENDING_SAVES: '1' });
  redis.pause();
  try {
    const first = statusOfPost(url, 'first');
    await expect.poll(() => sampleOf(url, 'item_saves_pending')).toBe(1);
    expect(await (await post(url, 'second')).json()).toMatchObject({ status: 503, code: 'overloaded' });
    redis.resume();
    expect(await first).toBe(201);
  } finally {
    redis.resume();
  }
});

test('a shutdown ends readiness, feeds and status pages first, and then no step is late', async () => {
  const { url, service } = await start({ SHUTDOWN_GRACE_MS: '120000' });
  await using feed = await EventStream.open(`${url}/v1/items/feed`);
  await using status = await EventStream.open(`${url}/status/events`);
  // A request that has begun holds the shutdown. The instance has read it when it answers a later one.
  const asking = connect(Number(new URL(url).port), '127.0.0.1');
  const head = 'GET /readyz HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n';
  await new Promise((resolve) => asking.write(head, resolve));
  expect(await statusOf(`${url}/livez`)).toBe(200);
  service.kill('SIGTERM');
  for (const stream of [feed, status]) {
    let last = await stream.next();
    for (let block = last; block !== null; block = await stream.next()) last = block;
    // Its client comes back when this instance is gone.
    expect(last).toEqual({ retry: '3000' });
  }
  asking.write('\r\n');
  expect(await text(asking)).toMatch(/^HTTP\/1.1 503 .*"draining"/s);
  expect(await service.ended()).toEqual({ code: 0, signal: null });
  expect(service.lines.filter(({ level }) => level === 'error')).toEqual([]);
});
