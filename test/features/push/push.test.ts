// A push worker between a service and an endpoint: what the endpoint gets, and what its answers mean for an item.
import type { ServerResponse } from 'node:http';
import { Webhook } from 'standardwebhooks';
import { afterAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PUSH_CALLER } from '../../../src/features/auth/keyring.ts';
import { urlOf } from '../../../src/http/app.ts';
import { itemJson } from '../../../src/model/item.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { type Received, endpointOf, SECRET, secretOf, startEndpoint, startWorker } from '../../support/push.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const push = { url: 'https://a.example', secretFile: 'a.secret' };
const entry = { push, from: 'beginning', retryAfter: ['1s'], parkAfter: 5 };
// One for each test: an ended pull of the last one could still take items.
const names = Array.from({ length: 50 }, (_, n) => `erp-${n}`);
let name = '';
const file = { subscriptions: Object.fromEntries(names.map((one) => [one, entry])) };
const configs = readSubscriptions(JSON.stringify(file));
const deliveries = new MemoryDeliveries();
const service = await sharedTestApp({
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: 'own' },
  keys: { areRequired: () => false, callerOf: () => PUSH_CALLER, isStillValid: () => true },
});
await service.app.listen({ host: '127.0.0.1', port: 0 });

// Passes pauses quickly, and leases after some seconds.
let leasedTicks = 0;
async function tick(): Promise<void> {
  leasedTicks = ((await state())?.leased ?? 0) > 0 ? leasedTicks + 1 : 0;
  if (leasedTicks > 0 && leasedTicks < 60) return;
  deliveries.nowMs += 1_000;
  deliveries.add();
}
const clock = setInterval(() => void tick(), 50);
afterAll(() => clearInterval(clock));
beforeEach(() => {
  deliveries.reset();
  name = names.pop() ?? '';
});

const state = () => deliveries.state(name);
const done = async () => (await state())?.done;
const problem = async () => (await state())?.endpoint?.problem ?? '';
const start = (given: object, files = {}) =>
  startWorker(urlOf(service.app), name, {
    ...endpointOf({ timeoutSeconds: 300, ...given }, files),
    retryAfterMs: [1_000],
  });
const idOf = ({ headers }: Received): string => String(headers['webhook-id']);

describe('an endpoint', () => {
  test('gets the item as it was sent, with its headers and a signature for each secret', async () => {
    const item = deliveries.save('{ "total": 1.0, "2": "ü", "1": "a" }');
    using to = await startEndpoint();
    const files = {
      'a.secret': `${SECRET}\n${secretOf(2)}\n`,
      url: `${to.url}?sig=x`,
      login: 'Basic YTpi\n',
      key: 'k',
    };
    await using _ = start({ urlFile: 'url', authorizationFile: 'login', headerFiles: { 'X-Api-Key': 'key' } }, files);
    await expect.poll(done).toBe(1);
    const { headers, body, url } = to.received[0] as Received;
    expect([String(body), url]).toEqual([itemJson(item), '/hooks?sig=x']);
    expect(headers).toMatchObject({ authorization: 'Basic YTpi', 'x-api-key': 'k', 'webhook-id': item.id });
    for (const secret of [SECRET, secretOf(2)]) {
      expect(new Webhook(secret).verify(body, headers as Record<string, string>)).toMatchObject({ source: 'shop' });
    }
  });

  test('that fails, redirects or breaks off gets the item again', async () => {
    const { id } = deliveries.save('1');
    using to = await startEndpoint((response, _, count) => {
      // Otherwise the broken connection would be an old one, which costs no attempt.
      response.setHeader('connection', 'close');
      if (count === 1) response.writeHead(500).end();
      else if (count === 2) response.writeHead(302, { location: '/elsewhere' }).end();
      else if (count === 3) response.destroy();
      else response.end();
    });
    await using worker = start({ url: to.url });
    await expect.poll(done).toBe(1);
    expect(to.received.map((one) => `${one.url} ${idOf(one)}`)).toEqual(Array(4).fill(`/hooks ${id}`));
    expect(await worker.attempts()).toEqual({ failed: 3, delivered: 1 });
  });

  test('can confirm with a status in "accept"', async () => {
    deliveries.save('1');
    using to = await startEndpoint((response) => response.writeHead(302, { location: '/result' }).end());
    await using _ = start({ url: to.url, accept: [302] });
    await expect.poll(done).toBe(1);
    expect(to.received).toHaveLength(1);
  });

  test('can ask for a later attempt, and its answer is not kept', async () => {
    deliveries.save('1');
    const timesMs: number[] = [];
    using to = await startEndpoint((response) => {
      timesMs.push(deliveries.nowMs);
      response.writeHead(503, { 'retry-after': '20' }).end('the item is secret');
    });
    await using _ = start({ url: to.url });
    await expect.poll(() => timesMs.length).toBeGreaterThan(1);
    expect((timesMs[1] ?? 0) - (timesMs[0] ?? 0)).toBeGreaterThanOrEqual(20_000);
    expect((await state())?.lastFailure?.reason).toBe('status 503');
  });

  test('that wants no more items gets none', async () => {
    for (const text of ['1', '2']) deliveries.save(text);
    using to = await startEndpoint((response) => response.writeHead(410).end());
    // The worker has the second item already, so it either sends it or gives it back.
    const take = deliveries.take.bind(deliveries);
    const both = vi.spyOn(deliveries, 'take').mockImplementation((one, options) => take(one, { ...options, max: 2 }));
    onTestFinished(() => both.mockRestore());
    await using _ = start({ url: to.url, concurrency: 1 });
    await expect.poll(problem).toMatch(/wants no more items \(410\)/);
    await expect.poll(async () => (await state())?.leased).toBe(0);
    expect(to.received).toHaveLength(1);
  });

  test('is up again after a request that began before it was down', async () => {
    for (let n = 0; n <= 20; n++) deliveries.save(`${n}`);
    const slow = Promise.withResolvers<ServerResponse>();
    let status = 500;
    using to = await startEndpoint((response, _, count) =>
      count === 1 ? slow.resolve(response) : response.writeHead(status).end(),
    );
    await using _ = start({ url: to.url });
    await expect.poll(problem).toMatch(/^The endpoint is down \(status 500\)/);
    status = 200;
    (await slow.promise).end();
    await expect.poll(problem).toBe('');
  });

  test('with a forbidden address gets nothing', async () => {
    deliveries.save('1');
    using to = await startEndpoint();
    await using _ = start({ url: to.url, allow: [] });
    await expect.poll(async () => (await state())?.lastFailure?.reason).toMatch(/^the IP address of the endpoint/);
    expect(to.received).toEqual([]);
  });
});

const saveAll = (count: number, kind: string): string[] =>
  Array.from({ length: count }, (_, n) => deliveries.save(JSON.stringify({ kind, n })).id);
const isBad = ({ body }: Received): boolean => body.includes('"bad"');

describe('items that fail', () => {
  test.each([422, 404, 500, 503])('with %i delay no other, and are parked in the end', async (status) => {
    saveAll(60, 'bad');
    saveAll(5, 'good');
    using to = await startEndpoint((response, request) => response.writeHead(isBad(request) ? status : 204).end());
    await using _ = start({ url: to.url });
    await expect.poll(done).toBe(5);
    // Failures that were on their way can make it count as down once more, until another item succeeds.
    const parked = async (): Promise<number | undefined> => {
      if ((await problem()) !== '') saveAll(1, 'good');
      return (await state())?.parked;
    };
    await expect.poll(parked).toBe(60);
    expect(await problem()).toBe('');
  });

  test('and then hang leave half of the requests to new items', async () => {
    saveAll(12, 'bad');
    const seen = new Set<string>();
    let hanging = 0;
    using to = await startEndpoint((response, request) => {
      if (seen.has(idOf(request))) hanging++;
      else response.writeHead(isBad(request) ? 500 : 204).end();
      seen.add(idOf(request));
    });
    await using _ = start({ url: to.url, concurrency: 4 });
    await expect.poll(() => hanging).toBe(2);
    saveAll(5, 'good');
    await expect.poll(done).toBe(5);
    expect(hanging).toBe(2);
  });
});

describe('an endpoint that is down', () => {
  test('gets each new item once and few retries, has none parked, and gets all when it is back', async () => {
    const ids = saveAll(100, 'good');
    let status = 503;
    using to = await startEndpoint((response) => response.writeHead(status).end());
    await using _ = start({ url: to.url });
    await expect.poll(() => new Set(to.received.map(idOf)).size).toBe(ids.length);
    await expect.poll(problem).toMatch(/^The endpoint is down \(status 503\)/);
    // The clock of the store passes the pauses of all five attempts in less than a second.
    const [before, sinceMs] = [to.received.length, performance.now()];
    await expect.poll(() => to.received.length).toBeGreaterThan(before + 2);
    expect(to.received.length - before).toBeLessThan(12 + (performance.now() - sinceMs) / 1_000);
    expect((await state())?.parked).toBe(0);
    status = 204;
    await expect.poll(done).toBe(ids.length);
    await expect.poll(problem).toBe('');
  });

  test('can still ask for a later attempt', async () => {
    saveAll(30, 'good');
    using settles = vi.spyOn(deliveries, 'settle');
    using to = await startEndpoint((response) => response.writeHead(503, { 'retry-after': '3600' }).end());
    await using _ = start({ url: to.url });
    const postponed = () =>
      settles.mock.calls
        .flatMap(([subscription, all]) => (subscription.name === name ? all : []))
        .find(({ disposition }) => disposition === 'release');
    await expect.poll(postponed).toMatchObject({ afterMs: 3_600_000 });
  });

  test('and cannot be reached leaves the items unread', async () => {
    saveAll(100, 'good');
    using to = await startEndpoint();
    await using worker = start({ url: to.url, allow: [] });
    await expect.poll(problem).toMatch(/^The endpoint is down \(the IP address .*One item is tried/);
    const { failed = 0 } = await worker.attempts();
    await expect.poll(async () => (await worker.attempts())['failed']).toBeGreaterThan(failed);
    expect((await state())?.unread).toBeGreaterThan(50);
  });
});

test('429 pauses the subscription, and is no failure however often it comes', async () => {
  saveAll(1, 'good');
  const timesMs: number[] = [];
  using to = await startEndpoint((response, _, count) => {
    timesMs.push(performance.now());
    response.writeHead(count <= 5 ? 429 : 204, { 'retry-after': '0' }).end();
  });
  await using worker = start({ url: to.url });
  await expect.poll(done).toBe(1);
  expect(await worker.attempts()).toEqual({ limited: 5, delivered: 1 });
  expect(await state()).toMatchObject({ lastFailure: null, parked: 0 });
  expect((timesMs[5] ?? 0) - (timesMs[0] ?? 0)).toBeGreaterThanOrEqual(5_000);
});

test('the service does not accept items that it pushes to itself', async () => {
  const url = '/v1/sources/demo';
  expect((await service.post('{}', { 'item-integration-push': 'own' }, url)).statusCode).toBe(400);
  expect((await service.post('{}', { 'item-integration-push': 'another' }, url)).statusCode).toBe(404);
});

test('a request has the mark of the service, its lease outlasts its time limit, and a shutdown gives its item back', async () => {
  deliveries.save('1');
  using takes = vi.spyOn(deliveries, 'take');
  using settles = vi.spyOn(deliveries, 'settle');
  using to = await startEndpoint(() => {});
  const worker = start({ url: to.url });
  await expect.poll(() => to.received.length).toBe(1);
  await worker[Symbol.asyncDispose]();
  expect(to.received[0]?.headers['item-integration-push']).toBe('own');
  expect(takes.mock.calls.find(([subscription]) => subscription.name === name)?.[1].leaseMs).toBeGreaterThan(300_000);
  expect(await state()).toMatchObject({ done: 0, parked: 0 });
  const settled = settles.mock.calls.flatMap(([subscription, all]) => (subscription.name === name ? all : []));
  expect(settled.filter(({ disposition }) => disposition !== 'extend')).toMatchObject([{ disposition: 'release' }]);
});
