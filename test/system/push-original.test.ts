// Handlers that are written with the packages of their senders get old events, by push and by `items listen`.
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Webhook } from 'standardwebhooks';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { urlOf } from '../../src/http/app.ts';
import type { Item } from '../../src/model/item.ts';
import { readSubscriptions } from '../../src/features/delivery/subscription-file.ts';
import { COMPILE_CACHE } from '../support/compile-cache.ts';
import { spawnForTest } from '../support/ending.ts';
import { MemoryDeliveries } from '../support/memory-deliveries.ts';
import { type Received, endpointOf, SECRET as OURS, startEndpoint, startWorker } from '../support/push.ts';
import { accepts as handlerAccepts, eventOf, WITH_HANDLERS } from '../support/sender-handlers.ts';
import { requestTo, SECRET, SECRETS } from '../support/senders.ts';
import { sourcesIn } from '../support/sources.ts';
import { sharedTestApp } from '../support/test-app.ts';

const header = ({ headers }: Received, name: string): string => String(headers[name]);
// Only SendGrid has its private key.
const SENDERS = WITH_HANDLERS.filter((sender) => sender !== 'sendgrid');
const secretOf = (sender: string): string => SECRETS[sender] ?? SECRET;

function accepts(sender: string, request: Received, secret: string): Promise<boolean> {
  const url = `http://${header(request, 'host')}${request.url}`;
  const headers = request.headers as Record<string, string>;
  // Paddle allows five seconds, which a busy machine can need between the request and this check.
  vi.setSystemTime(Number(header(request, 'webhook-timestamp')) * 1_000);
  const accepted = handlerAccepts(sender, { method: request.method, url, headers, body: String(request.body) }, secret);
  return accepted.finally(() => vi.useRealTimers());
}

const entries = Object.fromEntries(SENDERS.map((name) => [name, { verify: { scheme: name, secretFile: name } }]));
const sourcesText = JSON.stringify({ sources: { ...entries, open: { verify: 'none' } } });
const sources = sourcesIn(sourcesText, Object.fromEntries(SENDERS.map((name) => [`/etc/${name}`, secretOf(name)])));
const files = { 'sources.json': sourcesText, ...Object.fromEntries(SENDERS.map((name) => [name, secretOf(name)])) };

// One for each test: an ended pull of the last one could still take items.
const names = Array.from({ length: 30 }, (_, n) => `dev-${n}`);
const file = { subscriptions: Object.fromEntries(names.map((one) => [one, { from: 'beginning' }])) };
const configs = readSubscriptions(JSON.stringify(file));
const deliveries = new MemoryDeliveries();
const subscriptions = { subscriptionConfigs: () => configs, deliveries, pushMark: null };
const service = await sharedTestApp({ sources, subscriptions });
await service.app.listen({ host: '127.0.0.1', port: 0 });
let name = '';
beforeEach(() => {
  deliveries.reset();
  name = names.pop() ?? '';
});
const state = () => deliveries.state(name);
const done = async () => (await state())?.done;
const reason = async () => (await state())?.lastFailure?.reason;
const push = (url: string) =>
  startWorker(urlOf(service.app), name, endpointOf({ url, as: 'original', timeoutSeconds: 300 }, files));

async function handOverNewest(): Promise<Item> {
  const [item] = (await service.items.store.list('desc', 1)).items;
  deliveries.add(item!);
  return item!;
}

/** Saves a webhook that came three days ago. */
async function receive(sender: string): Promise<{ readonly body: string; readonly item: Item }> {
  vi.setSystemTime(Date.now() - 3 * 86_400_000);
  const sent = eventOf(sender);
  const { statusCode } = await service.app.inject(requestTo(sender, sent));
  vi.useRealTimers();
  expect(statusCode).toBeLessThan(300);
  return { body: sent.body, item: await handOverNewest() };
}

/** Linear has its time in the body. */
const withoutTime = (body: string): string => body.replace(/("webhookTimestamp": )\d+/, '$1');

describe('a push of the original request', () => {
  test.each(SENDERS)('is accepted by a handler for %s, and has our signature too', async (sender) => {
    const { body, item } = await receive(sender);
    using to = await startEndpoint();
    await using _ = push(`${to.url}?shop=1`);
    await expect.poll(done).toBe(1);
    const request = to.received[0] as Received;
    expect([withoutTime(String(request.body)), header(request, 'item-integration-id')]).toEqual([
      withoutTime(body),
      item.id,
    ]);
    expect(Number(header(request, 'webhook-timestamp'))).toBeGreaterThan(Date.now() / 1_000 - 3_600);
    expect(await accepts(sender, request, secretOf(sender))).toBe(true);
    expect(await accepts(sender, request, btoa('another secret'))).toBe(false);
    const ours = () =>
      new Webhook(OURS).verify(request.body, request.headers as Record<string, string>, { jsonParse: false });
    expect(ours).not.toThrow();
  });

  test('has the bytes, type, method, query and headers that came, without credentials', async () => {
    const payload = Buffer.from([0x4a, 0xfc, 0x00, 0xff]);
    const headers = { 'content-type': 'text/plain; charset=iso-8859-1', 'x-topic': 'paid' };
    const all = { ...headers, cookie: 'a=b', 'webhook-timestamp': '1' };
    await service.app.inject({ method: 'PUT', url: '/v1/sources/open?a=%2F1', headers: all, payload });
    const { id } = await handOverNewest();
    using to = await startEndpoint();
    await using _ = push(to.url);
    await expect.poll(done).toBe(1);
    expect(to.received).toMatchObject([{ method: 'PUT', url: '/hooks?a=%2F1', body: payload, headers }]);
    expect(to.received[0]?.headers).toMatchObject({ 'webhook-id': id, 'webhook-timestamp': /^\d{10}$/ });
    expect(to.received[0]?.headers.cookie).toBeUndefined();
  });

  test('that the handler refuses names the credentials that it lacks', async () => {
    await service.post('{}', { 'verif-hash': 'of the sender' }, '/v1/sources/open');
    await handOverNewest();
    using to = await startEndpoint((response) => response.writeHead(401).end());
    await using _ = push(to.url);
    await expect.poll(reason).toBe('status 401; withheld as credentials: header:verif-hash');
  });

  test('is the content of an item of a client, and is never signed in the name of a source', async () => {
    deliveries.save('{"id": "evt_forged"}', 'stripe');
    using to = await startEndpoint((response) => response.writeHead(400).end());
    await using _ = push(to.url);
    await expect.poll(reason).toMatch(/^status 400; not signed for its sender: it did not come with a valid/);
    expect(String(to.received[0]?.body)).toBe('{"id": "evt_forged"}');
    expect(to.received[0]?.headers['stripe-signature']).toBeUndefined();
  });
});

test('a pull of the original request gives away no secret', async () => {
  await receive('stripe');
  const { body } = await service.post('{"original":true}', {}, `/v1/subscriptions/${name}/pull`);
  expect(body).toContain('stripe-signature');
  expect(body).not.toContain(SECRET);
});

describe('items listen', () => {
  const MAIN = fileURLToPath(new URL('../../client/cli/main.ts', import.meta.url));
  const MINE = `whsec_${btoa('the secret of a developer')}`;
  function listen(...options: string[]) {
    const args = [MAIN, 'listen', name, '--url', urlOf(service.app), ...options];
    const child = spawnForTest(process.execPath, args, { env: COMPILE_CACHE, stdio: 'pipe' });
    const lines: string[] = [];
    createInterface(child.stdout!).on('line', (line) => lines.push(line));
    return { lines, press: (key: string) => child.stdin?.write(key), exited: once(child, 'close') };
  }

  test('signs with the given secret, and prints a line for each', async () => {
    for (const sender of SENDERS) await receive(sender);
    using to = await startEndpoint();
    const { lines, press, exited } = listen('--forward-to', to.url, '--secret', MINE);
    await expect.poll(done).toBe(SENDERS.length);
    press('q');
    expect(await exited).toEqual([0, null]);
    for (const [n, sender] of SENDERS.entries()) {
      expect(await accepts(sender, to.received[n] as Received, MINE), sender).toBe(true);
      expect(lines[n]).toMatch(new RegExp(`^\\d\\d:\\d\\d:\\d\\d  200 +\\d+ ms  POST  ${sender}  [\\d-]+$`));
    }
  });

  test('waits for a handler that is not ready, and sends the last one again for r', async () => {
    const { item } = await receive('stripe');
    let status = 429;
    using to = await startEndpoint((response) => response.writeHead(status).end());
    const { lines, press } = listen('--forward-to', to.url, '--as', 'item', '--json');
    await expect.poll(() => lines.length).toBeGreaterThan(1);
    expect(await state()).toMatchObject({ leased: 1, lastFailure: null });
    status = 500;
    await expect.poll(reason).toBe('status 500');
    status = 204;
    press('r');
    await expect.poll(done).toBe(1);
    await expect.poll(() => JSON.parse(lines.at(-1) ?? '') as unknown).toMatchObject({ id: item.id, status: 204 });
    expect(JSON.parse(String(to.received.at(-1)?.body))).toMatchObject({ id: item.id, content: { id: 'evt_1' } });
  });
});
