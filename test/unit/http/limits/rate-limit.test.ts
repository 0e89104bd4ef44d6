// Rate limits: clients, responses and headers.
import { afterEach, expect, test, vi } from 'vitest';
import { networkOf, RateLimit } from '../../../../src/http/admission/limits/rate-limit.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { sources } from '../../../support/source-app.ts';
import { createTestApp, keysFor, PROXY_ADDRESS, type TestApp } from '../../../support/test-app.ts';

const SOON = { interval: 2, timeout: 120_000 };

let nowMs = 0;
let service: TestApp;
afterEach(() => service.app.close());
async function limit(perSecond: number | null, burst: number, maxConcurrent: number | null = null) {
  const rateLimit = new RateLimit({ perSecond, burst, maxConcurrent, nowMs: () => nowMs });
  service = await createTestApp({ rateLimit });
  return rateLimit;
}
const from = (remoteAddress: string, headers: Record<string, string> = {}) =>
  service.app.inject({ url: '/v1/items', remoteAddress, headers });

test('one request over the burst gets 429 with Retry-After, and succeeds after that time', async () => {
  await limit(1, 3);
  for (const left of [2, 1, 0]) {
    const { statusCode, headers } = await service.get('/v1/items');
    expect([statusCode, headers['ratelimit']]).toEqual([200, `"default";r=${left};t=1`]);
  }
  const refused = await service.get('/v1/items');
  problemOf(refused, 429, 'rate-limited');
  expect(refused.headers).toMatchObject({
    'retry-after': '1',
    'ratelimit-policy': '"default";q=3;w=3',
    ratelimit: '"default";r=0;t=1',
  });
  for (let i = 0; i < 3; i++) expect((await service.get('/livez')).statusCode).toBe(200);
  nowMs += 1_000;
  expect((await service.get('/v1/items')).statusCode).toBe(200);
});

test('Retry-After is rounded up, so that it is long enough', async () => {
  await limit(0.8, 1);
  await service.get('/v1/items');
  expect((await service.get('/v1/items')).headers['retry-after']).toBe('2');
});

test('RateLimit has the time for one more request, and after a 429 what is left of it', async () => {
  await limit(0.25, 1);
  expect((await service.get('/v1/items')).headers['ratelimit']).toBe('"default";r=0;t=4');
  nowMs += 1_000;
  expect((await service.get('/v1/items')).headers['ratelimit']).toBe('"default";r=0;t=3');
});

test('without a limit there is no RateLimit header', async () => {
  service = await createTestApp();
  expect(Object.keys((await service.get('/v1/items')).headers).filter((name) => /rate/.test(name))).toEqual([]);
});

test('without a key, a client is the address that a trusted proxy reports, and only a trusted proxy', async () => {
  await limit(1, 1);
  const seen = [];
  for (const [address, forwarded] of [
    [PROXY_ADDRESS, '198.51.100.1'],
    [PROXY_ADDRESS, '198.51.100.2'],
    [PROXY_ADDRESS, '198.51.100.1'],
    // Azure adds the port of the connection.
    [PROXY_ADDRESS, '198.51.100.2:50001'],
    [PROXY_ADDRESS, '[2001:db8::7]:50001'],
    [PROXY_ADDRESS, '[2001:db8::7]:50002'],
    ['203.0.113.9', '198.51.100.3'],
    ['203.0.113.9', '198.51.100.4'],
  ] as const) {
    seen.push((await from(address, { 'x-forwarded-for': forwarded })).statusCode);
  }
  expect(seen).toEqual([200, 200, 429, 429, 200, 429, 200, 429]);
});

test('the addresses of one IPv6 network are one client', () => {
  const networks = {
    '192.0.2.1': '192.0.2.1',
    '::ffff:192.0.2.1': '192.0.2.1',
    '2001:db8:1:2:3:4:5:6': '2001:db8:1:2',
    '2001:DB8:1:2::9': '2001:db8:1:2',
    '2001:db8::9': '2001:db8:0:0',
    '::': '0:0:0:0',
    'fe80::1:2:3:4': 'fe80:0:0:0',
    'fe80::1%br-1': 'fe80:0:0:0',
  };
  expect(Object.keys(networks).map(networkOf)).toEqual(Object.values(networks));
});

test('the items of a batch count, and later requests wait for them', async () => {
  const pause = vi.spyOn(await limit(1, 5), 'pause');
  const items = Array.from({ length: 9 }, (_, i) => ({ content: `batch ${i}` }));
  const batch = await service.post(JSON.stringify({ items }), {}, '/v1/items/batch');
  expect(batch.json()).toMatchObject({ saved: 9 });
  expect(pause).not.toHaveBeenCalled();
  expect((await service.get('/v1/items')).headers['retry-after']).toBe('6');
  nowMs += 6_000;
  expect((await service.get('/v1/items')).statusCode).toBe(200);
});

test('the events of a webhook count, the first one as its request', async () => {
  const rateLimit = new RateLimit({ perSecond: 1, burst: 10, maxConcurrent: null, nowMs: () => nowMs });
  service = await createTestApp({ rateLimit, sources });
  const events = JSON.stringify([1, 2, 3, 4].map((n) => ({ event_id: `e${n}` })));
  expect((await service.post(events, {}, '/v1/sources/batches')).statusCode).toBe(201);
  expect((await service.get('/v1/items')).headers['ratelimit']).toBe('"default";r=5;t=1');
});

test('a stream is slowed down, not rejected, and at a shutdown its started lines get results at once', async () => {
  const rateLimit = await limit(1, 3);
  const lines = Array.from({ length: 5 }, (_, i) => `{"content":"line ${i}"}\n`).join('');
  const answer = service.post(`{}\n${lines}`, { 'content-type': 'application/x-ndjson' }, '/v1/items/batch');
  // The request itself is one of the three, and the invalid line another one.
  await vi.waitFor(() => expect(service.items.saves).toHaveLength(1), SOON);
  rateLimit.release();
  expect((await answer).body.match(/"status":201/g)).toHaveLength(5);
});

test('each line of a stream waits as long as its client is over the limit', async () => {
  const pause = vi.spyOn(await limit(2, 2), 'pause').mockResolvedValue();
  await service.post('{"content":1}\n'.repeat(3), { 'content-type': 'application/x-ndjson' }, '/v1/items/batch');
  expect(pause.mock.calls).toEqual([[500], [1_000]]);
});

test('a line whose pause ends early does not overtake the lines before it', async () => {
  const first = Promise.withResolvers<void>();
  vi.spyOn(await limit(2, 1), 'pause')
    .mockReturnValueOnce(first.promise)
    .mockImplementation(async () => void setImmediate(first.resolve));
  await service.post(
    '{"content":"a"}\n{"content":"b"}\n',
    { 'content-type': 'application/x-ndjson' },
    '/v1/items/batch',
  );
  expect(service.items.saves.map(({ item }) => item.content.text)).toEqual(['a', 'b']);
});

test('a pause lasts its time, unless a shutdown ends it', async () => {
  const rateLimit = await limit(1, 1);
  useFakeTime();
  const ended: number[] = [];
  for (const ms of [500, 501, 60_000]) void rateLimit.pause(ms).then(() => ended.push(ms));
  await vi.advanceTimersByTimeAsync(500);
  expect(ended).toEqual([500]);
  rateLimit.release();
  await vi.advanceTimersByTimeAsync(0);
  expect(ended).toEqual([500, 501, 60_000]);
});

test('one concurrent request too many gets 429, until another one ends', async () => {
  await limit(null, 1, 2);
  const hold = Promise.withResolvers<void>();
  service.items.onRead = () => hold.promise;
  const running = [from('192.0.2.1'), from('192.0.2.1')];
  await vi.waitFor(async () => problemOf(await from('192.0.2.1'), 429, 'rate-limited'), SOON);
  const other = from('192.0.2.2');
  hold.resolve();
  expect((await Promise.all([...running, other])).map(({ statusCode }) => statusCode)).toEqual([200, 200, 200]);
  expect((await from('192.0.2.1')).statusCode).toBe(200);
});

test('a client that hangs up gets its slot back', async () => {
  await limit(null, 1, 1);
  const url = `${await service.app.listen({ host: '127.0.0.1', port: 0 })}/v1/items`;
  const [arrived, hold] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  service.items.onRead = () => {
    service.items.onRead = async () => {};
    arrived.resolve();
    return hold.promise;
  };
  const gone = new AbortController();
  const abandoned = fetch(url, { signal: gone.signal }).catch(() => {});
  await arrived.promise;
  gone.abort();
  await abandoned;
  await expect.poll(async () => (await from('127.0.0.1')).statusCode).toBe(200);
  hold.resolve();
});

test('too many wrong keys get 429, for their address only; valid keys still work', async () => {
  service = await createTestApp({ keys: keysFor({ right: ['items:read'] }), nowMs: () => nowMs });
  const wrong = (address: string) => from(address, { authorization: 'wrong' });
  for (let i = 0; i < 50; i++) expect((await wrong('192.0.2.1')).statusCode).toBe(401);
  problemOf(await wrong('192.0.2.1'), 429, 'rate-limited');
  expect((await wrong('192.0.2.2')).statusCode).toBe(401);
  expect((await from('192.0.2.1', { authorization: 'right' })).statusCode).toBe(200);
  nowMs += 1_000;
  for (let i = 0; i < 5; i++) expect((await wrong('192.0.2.1')).statusCode).toBe(401);
  expect((await wrong('192.0.2.1')).headers['retry-after']).toBe('1');
});

test('with keys, a client has one limit for all its addresses', async () => {
  const rateLimit = new RateLimit({ perSecond: 1, burst: 1, maxConcurrent: null, nowMs: () => nowMs });
  service = await createTestApp({ rateLimit, keys: keysFor({ right: ['items:read'] }) });

  expect((await from('192.0.2.1', { authorization: 'right' })).statusCode).toBe(200);
  problemOf(await from('192.0.2.2', { authorization: 'right' }), 429, 'rate-limited');
});

test('an IPv6 network gets no further requests, and no further wrong keys, from further addresses', async () => {
  const rateLimit = new RateLimit({ perSecond: 1, burst: 1, maxConcurrent: null, nowMs: () => nowMs });
  service = await createTestApp({ rateLimit, keys: keysFor({}), nowMs: () => nowMs });

  for (let n = 1; n <= 50; n++) await from(`2001:db8::${n}`, { authorization: 'wrong' });
  problemOf(await from('2001:db8::51', { authorization: 'wrong' }), 429, 'rate-limited');

  const page = async (remoteAddress: string) =>
    (await service.app.inject({ url: '/problems', remoteAddress })).statusCode;
  expect([await page('2001:db8::1'), await page('2001:db8::2')]).toEqual([200, 429]);
});

test('a shutdown ends the waiting of lines that are over the limit', async () => {
  const rateLimit = await limit(1, 1);
  const release = vi.spyOn(rateLimit, 'release');

  await service.app.close();

  expect(release).toHaveBeenCalled();
});
