// A push worker between a service and a receiver: what the receiver gets, and what its answers mean for an item.
import type { ServerResponse } from 'node:http';
import { Webhook } from 'standardwebhooks';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { urlOf } from '../../../src/http/app.ts';
import { itemJson } from '../../../src/items/item.ts';
import { readSubscriptions } from '../../../src/subscriptions/subscription-file.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { type Received, receiverOf, SECRET, secretOf, startReceiver, startWorker } from '../../support/push.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const push = { url: 'https://a.example', secretFile: 'a.secret' };
const entry = { push, from: 'beginning', retryAfter: ['1s'], parkAfter: 5 };
// One for each test: an ended pull of the last one could still take items.
const names = Array.from({ length: 50 }, (_, n) => `erp-${n}`);
let name = '';
const file = { subscriptions: Object.fromEntries(names.map((one) => [one, entry])) };
const consumers = readSubscriptions(JSON.stringify(file));
const deliveries = new MemoryDeliveries();
const service = await sharedTestApp({ subscriptions: { consumers: () => consumers, deliveries, pushMark: 'own' } });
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
const problem = async () => (await state())?.receiver?.problem;
const start = (given: object, files = {}) =>
  startWorker(urlOf(service.app), name, receiverOf({ timeoutSeconds: 300, ...given }, files));
const idOf = ({ headers }: Received): string => String(headers['webhook-id']);

describe('a receiver', () => {
  test('gets the item as it was sent, with its headers and a signature for each secret', async () => {
    const item = deliveries.save('{ "total": 1.0, "2": "ü", "1": "a" }');
    using to = await startReceiver();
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
    using to = await startReceiver((response, _, count) => {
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
    using to = await startReceiver((response) => response.writeHead(302, { location: '/result' }).end());
    await using _ = start({ url: to.url, accept: [302] });
    await expect.poll(done).toBe(1);
    expect(to.received).toHaveLength(1);
  });

  test('can ask for a later attempt, and its answer is not kept', async () => {
    deliveries.save('1');
    const timesMs: number[] = [];
    using to = await startReceiver((response) => {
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
    using to = await startReceiver((response) => response.writeHead(410).end());
    await using _ = start({ url: to.url, concurrency: 1 });
    await expect.poll(problem).toMatch(/wants no more items \(410\)/);
    expect(to.received).toHaveLength(1);
  });

  test('is up again after a request that began before it was down', async () => {
    for (let n = 0; n <= 20; n++) deliveries.save(`${n}`);
    const slow = Promise.withResolvers<ServerResponse>();
    let status = 500;
    using to = await startReceiver((response, _, count) =>
      count === 1 ? slow.resolve(response) : response.writeHead(status).end(),
    );
    await using _ = start({ url: to.url });
    await expect.poll(problem).toMatch(/^The receiver is down \(status 500\)/);
    status = 200;
    (await slow.promise).end();
    await expect.poll(problem).toBe('');
  });

  test('with a forbidden address gets nothing', async () => {
    deliveries.save('1');
    using to = await startReceiver();
    await using _ = start({ url: to.url, allow: [] });
    await expect.poll(async () => (await state())?.lastFailure?.reason).toMatch(/^the address of the receiver/);
    expect(to.received).toEqual([]);
  });
});

test('the service does not accept items that it pushes to itself', async () => {
  const url = '/v1/sources/demo';
  expect((await service.post('{}', { 'item-integration-push': 'own' }, url)).statusCode).toBe(400);
  expect((await service.post('{}', { 'item-integration-push': 'another' }, url)).statusCode).toBe(404);
});
