// The push workers as a whole, while their files change.
import { channel } from 'node:diagnostics_channel';
import { renameSync, writeFileSync } from 'node:fs';
import type { ClientRequest, ServerResponse } from 'node:http';
import { connect, type ListenOptions, Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { isPushKey, PUSH_CALLER, pushMarkOf } from '../../../src/features/auth/keyring.ts';
import { addSetupKey } from '../../../src/features/auth/setup-key.ts';
import { urlOf } from '../../../src/http/app.ts';
import { parseItemId } from '../../../src/model/log-id.ts';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { loadPushConfig } from '../../../src/push/push-config.ts';
import { startPush } from '../../../src/push/push-runtime.ts';
import { PushWorker } from '../../../src/push/push-worker.ts';
import { FAILURES_WHEN_DOWN } from '../../../src/push/endpoint-health.ts';
import { EndpointReports } from '../../../src/push/endpoint-reports.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { event } from '../../../stack/events.ts';
import { atEnd } from '../../support/ending.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { scrape, sumOf } from '../../support/metrics-text.ts';
import { type Received, secretOf, startEndpoint } from '../../support/push.ts';
import { recordedReporting } from '../../support/reporting.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const PUSH_KEY = 'k'.repeat(32);
const to = (url: string, secretFile = 'a.secret', more = {}) => ({
  from: 'beginning',
  push: { url, secretFile, allow: ['127.0.0.1'], concurrency: 1, timeoutSeconds: 300, ...more },
});
// Each is for one test: an ended pull of the last one could still take items.
const names = [
  'moved',
  'mended',
  'gone',
  'added',
  'shared',
  'signed',
  'counted',
  'measured',
  'stopped',
  'disconnected',
  'proxied',
  'public',
  'unsigned',
  'changed',
  'corrected',
  'restarted',
  'revived',
  'down',
  'resigned',
  'patient',
  'removed',
];
// Leases never end here, so that of a replaced worker must not use up the slots.
const entry = to('https://receiver.test', 'a.secret', { concurrency: 100 });
const file = { subscriptions: Object.fromEntries(names.map((name) => [name, entry])) };
const configs = readSubscriptions(JSON.stringify(file));
const deliveries = new MemoryDeliveries();
const service = await sharedTestApp({
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
  keys: {
    areRequired: () => true,
    callerOf: (header) => (isPushKey(header, PUSH_KEY) ? PUSH_CALLER : null),
    isStillValid: () => true,
  },
});
await service.app.listen({ host: '127.0.0.1', port: 0 });

let dir = '';
beforeEach(() => {
  deliveries.reset();
  dir = temporaryFolder('push');
  write('a.secret', secretOf(1));
  write('b.secret', secretOf(2));
});

function write(name: string, text: string): void {
  writeFileSync(join(dir, 'next'), text);
  renameSync(join(dir, 'next'), join(dir, name));
}
const subscribe = (subscriptions: object): void => write('subscriptions.json', JSON.stringify({ subscriptions }));

async function start(subscriptions: object, settings = {}) {
  for (const name of Object.keys(subscriptions)) await deliveries.create({ name, from: 'beginning' });
  subscribe(subscriptions);
  const env = {
    PUSH_KEY,
    PORT: '0',
    ITEMS_URL: `${urlOf(service.app)}/`,
    SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json'),
    SOURCES_FILE: join(dir, 'sources.json'),
    ...settings,
  };
  const config = loadPushConfig(env, () => '');
  const { logger, lines } = recordedReporting();
  const running = await startPush(config, '1', logger);
  return { url: running.url, lines, close: atEnd(() => running.close()) };
}

const save = (): string => deliveries.save(event(deliveries.items.length, 'small').body).id;
const problemOf = (name: string) => async () => (await deliveries.state(name))?.endpoint?.problem ?? 'no report';
const idOf = ({ headers }: Received): string => String(headers['webhook-id']);

/** Saves items until this endpoint has one. */
async function reach({ received }: { received: readonly Received[] }): Promise<void> {
  const afterSaving = (): number => {
    if (received.length === 0) save();
    return received.length;
  };
  await expect.poll(afterSaving).toBeGreaterThan(0);
}

test('an endpoint that has moved gets nothing more at its old address', async () => {
  using before = await startEndpoint();
  using after = await startEndpoint();
  await start({ moved: to(before.url) });
  await reach(before);
  expect(before.received[0]?.headers['item-integration-push']).toBe(pushMarkOf(PUSH_KEY));
  subscribe({ moved: to(after.url) });
  await reach(after);
  const later = Array.from({ length: 10 }, save);
  await expect.poll(async () => (await deliveries.state('moved'))?.unread).toBe(0);
  expect(before.received.map(idOf).filter((id) => later.includes(id))).toEqual([]);
});

test('a request that runs while its endpoint moves can end, so that its item does not come again', async () => {
  const running = Promise.withResolvers<ServerResponse>();
  using before = await startEndpoint((response) => running.resolve(response));
  using after = await startEndpoint();
  const id = save();
  await start({ changed: to(before.url) }, { SHUTDOWN_GRACE_MS: '600000' });
  const response = await running.promise;
  subscribe({ changed: to(after.url) });
  await reach(after);

  response.end();
  const history = () => deliveries.historyOf(parseItemId(id)!);
  await expect.poll(history).toContainEqual(expect.objectContaining({ subscription: 'changed', outcome: 'done' }));
  expect(after.received.map(idOf)).not.toContain(id);
});

/** Answers each item with the status that is its content, until the test accepts all. */
async function failOnce(name: string, statuses: readonly number[]) {
  let isAccepting = false;
  const accepted: number[] = [];
  const endpoint = await startEndpoint((response, { body }) => {
    const { content } = JSON.parse(String(body)) as { content: number };
    if (isAccepting) accepted.push(content);
    response.writeHead(isAccepting ? 204 : content).end();
  });
  atEnd(() => endpoint[Symbol.dispose]());
  for (const status of statuses) deliveries.save(`${status}`);
  const { close } = await start({ [name]: to(endpoint.url) });
  const waiting = async () => (await deliveries.state(name))?.waiting;
  // The clock of the store stands still, so no pause ends.
  await expect.poll(waiting).toBe(statuses.length);
  isAccepting = true;
  return { url: endpoint.url, close, seen: async () => [accepted.toSorted((a, b) => a - b), await waiting()] };
}

test('a corrected entry ends the pauses that it can have caused, and no others', async () => {
  const { url, seen } = await failOnce('corrected', [301, 400, 404, 422, 500]);
  subscribe({ corrected: to(`${url}/new`) });
  await expect.poll(seen).toEqual([[301, 404], 3]);
  write('a.secret', secretOf(3));
  await expect.poll(seen).toEqual([[301, 400, 404, 500], 1]);
});

test('so does an entry that was corrected while no worker ran', async () => {
  const { url, close, seen } = await failOnce('restarted', [302, 401, 409, 422, 500]);
  // A pull that the service still has open could take an item for the stopped worker, and no lease ends here.
  await expect.poll(() => deliveries.waitingPulls).toContain('restarted');
  await close();
  await expect.poll(() => deliveries.waitingPulls).not.toContain('restarted');
  await start({ restarted: to(`${url}/new`, 'a.secret', { accept: [409] }) });
  await expect.poll(seen).toEqual([[302, 401, 409], 2]);
});

test('a mistake in a secret is reported, and the push begins when it is corrected', async () => {
  using endpoint = await startEndpoint();
  write('a.secret', 'short');
  await start({ mended: to(endpoint.url) });
  await expect.poll(problemOf('mended')).toMatch(/^a\.secret: each line must contain/);
  write('a.secret', secretOf(1));
  await reach(endpoint);
  await expect.poll(problemOf('mended')).toBe('');
});

test('an endpoint that wants no more items gets none when another subscription is added', async () => {
  using gone = await startEndpoint((response) => response.writeHead(410).end());
  using added = await startEndpoint();
  save();
  await start({ gone: to(gone.url) });
  await expect.poll(problemOf('gone')).toMatch(/\(410\)/);
  save();
  subscribe({ gone: to(gone.url), added: to(added.url, 'b.secret') });
  await expect.poll(() => added.received.length).toBeGreaterThan(1);
  expect(gone.received).toHaveLength(1);
});

test('a changed entry continues after a 410', async () => {
  let status = 410;
  using endpoint = await startEndpoint((response) => response.writeHead(status).end());
  save();
  await start({ revived: to(endpoint.url) });
  await expect.poll(problemOf('revived')).toMatch(/\(410\)/);
  await expect.poll(async () => (await deliveries.state('revived'))?.waiting).toBe(1);
  status = 204;
  subscribe({ revived: to(`${endpoint.url}/new`) });
  await expect.poll(() => deliveries.state('revived')).toMatchObject({ done: 1, endpoint: { problem: '' } });
});

test('an endpoint that is down stays so through a change of its entry and a restart, until a request succeeds', async () => {
  let status = 500;
  using endpoint = await startEndpoint((response) => response.writeHead(status).end());
  for (let n = 0; n < FAILURES_WHEN_DOWN; n++) save();
  const { close } = await start({ down: to(endpoint.url) });
  await expect.poll(problemOf('down')).toMatch(/is down \(status 500/);
  using reports = vi.spyOn(deliveries, 'reportEndpoint');
  const nextStart = async (): Promise<void> => {
    await expect.poll(() => reports.mock.calls).toContainEqual(['down', '', false]);
    expect(await problemOf('down')()).toMatch(/is down/);
    reports.mockClear();
  };
  // The ended pull of the last worker can still take an item.
  const afterSaving = (): Promise<string> => {
    save();
    return problemOf('down')();
  };
  subscribe({ down: to(`${endpoint.url}/new`) });
  await nextStart();
  status = 501;
  await expect.poll(afterSaving).toMatch(/is down \(status 501/);
  await close();
  reports.mockClear();
  await start({ down: to(endpoint.url) });
  await nextStart();
  status = 204;
  await expect.poll(afterSaving).toBe('');
});

function writeSources(...some: string[]): void {
  const all = some.map((name) => [name, { verify: { scheme: 'github', secretFile: 'b.secret' } }] as const);
  write('sources.json', JSON.stringify({ sources: Object.fromEntries(all) }));
}

test('a change of a source cuts no request, and only that of its own source ends pauses', async () => {
  const running = Promise.withResolvers<ServerResponse>();
  using endpoint = await startEndpoint((response, _, count) =>
    count === 2 ? running.resolve(response) : response.writeHead(500).end(),
  );
  writeSources();
  save();
  save();
  const resigned = { ...to(endpoint.url, 'a.secret', { as: 'original' }), sources: ['shop'] };
  const { lines } = await start({ resigned });
  const response = await running.promise;
  using resends = vi.spyOn(EndpointReports.prototype, 'resend');
  using closes = vi.spyOn(PushWorker.prototype, 'close');
  const loads = (): number => lines.filter(({ msg }) => msg === 'a changed file was loaded').length;
  writeSources('other');
  await expect.poll(loads).toBe(1);
  expect(resends).not.toHaveBeenCalled();
  writeSources('other', 'shop');
  await expect.poll(() => resends.mock.lastCall?.[1]).toContain(500);
  expect(closes).not.toHaveBeenCalled();
  response.end();
  await expect.poll(() => endpoint.received.length).toBe(3);
});

test('a secret that a sender knows is not used', async () => {
  using endpoint = await startEndpoint();
  write(
    'sources.json',
    JSON.stringify({ sources: { shop: { verify: { scheme: 'github', secretFile: 'a.secret' } } } }),
  );
  await start({ shared: to(endpoint.url) });
  await expect.poll(problemOf('shared')).toMatch(/^the source shop has the same secret/);
});

test('original requests go on while the sources file has a mistake', async () => {
  using before = await startEndpoint();
  using after = await startEndpoint();
  write('sources.json', '{"sources":{}}');
  await start({ signed: to(before.url, 'a.secret', { as: 'original' }) });
  write('sources.json', '{"sources":');
  subscribe({ signed: to(after.url, 'a.secret', { as: 'original' }) });
  await reach(after);
  expect(deliveries.items.map(({ content }) => content.text)).toContain(String(after.received[0]?.body));
});

test('no original request goes out unsigned if the sources file has had a mistake from the start', async () => {
  using endpoint = await startEndpoint();
  write('sources.json', '{"sources":');
  save();
  await start({ unsigned: to(endpoint.url, 'a.secret', { as: 'original' }) });

  await expect.poll(problemOf('unsigned')).toMatch(/^Nothing can be signed/);
  expect(endpoint.received).toEqual([]);
});

test('the workers are ready, and count and time the attempts of each subscription', async () => {
  using endpoint = await startEndpoint();
  save();
  const { url } = await start({ counted: to(endpoint.url, 'a.secret', { timeoutSeconds: 20 }) });

  const labels = ['subscription="counted"', 'outcome="delivered"'];
  await expect.poll(async () => sumOf(await scrape(url), 'push_attempts_total', ...labels)).toBeGreaterThan(0);
  const metrics = await scrape(url);
  const ofCounted = (name: string): number => sumOf(metrics, name, 'subscription="counted"');
  expect(ofCounted('push_duration_seconds_count')).toBe(ofCounted('push_attempts_total'));
  expect(ofCounted('push_timeout_seconds')).toBe(20);
  expect((await fetch(`${url}/readyz`)).status).toBe(200);
});

test('the series of a push start at 0, outlast a change, and end with it', async () => {
  using endpoint = await startEndpoint();
  const { url } = await start({ measured: to(endpoint.url) });
  const valueOf = async (name: string, ...labels: string[]) => sumOf(await scrape(url), name, ...labels);
  await expect.poll(() => valueOf('push_attempts_total', 'failed')).toBe(0);
  expect(await valueOf('push_attempts_total', 'limited')).toBe(0);
  expect(await valueOf('push_slow_responses_total')).toBe(0);
  expect(await valueOf('push_duration_seconds_bucket')).toBe(0);

  save();
  await expect.poll(() => valueOf('push_duration_seconds_count')).toBe(1);
  subscribe({ measured: to(endpoint.url, 'a.secret', { timeoutSeconds: 200 }) });
  await expect.poll(() => valueOf('push_timeout_seconds')).toBe(200);
  expect(await valueOf('push_duration_seconds_count')).toBe(1);

  subscribe({});
  await expect.poll(async () => [...(await scrape(url)).keys()].filter((name) => name.startsWith('push_'))).toEqual([]);
});

test('a shutdown waits for a request that runs, so that its item does not come again', async () => {
  const running = Promise.withResolvers<ServerResponse>();
  using endpoint = await startEndpoint((response) => running.resolve(response));
  save();
  const { url, close } = await start({ stopped: to(endpoint.url) }, { SHUTDOWN_GRACE_MS: '600000' });
  const response = await running.promise;

  const closed = close();
  expect((await fetch(`${url}/metrics`)).status).toBe(200);
  response.end();
  await closed;

  await expect.poll(async () => (await deliveries.state('stopped'))?.done).toBe(1);
});

test('a shutdown gives a request as long as its default timeout', async () => {
  using closes = vi.spyOn(PushWorker.prototype, 'close');
  const { close } = await start({ patient: to('http://127.0.0.1:9') });
  await close();
  const [{ push } = {}] = readSubscriptions(
    JSON.stringify({ subscriptions: { any: { push: { url: 'https://a.test', secretFile: 'a' } } } }),
  ).values();
  expect(closes.mock.calls).toEqual([[1_000 * (push?.timeoutSeconds ?? NaN)]]);
});

test('a shutdown also waits for the request of a worker that was just replaced', async () => {
  const running = Promise.withResolvers<ServerResponse>();
  using endpoint = await startEndpoint((response) => running.resolve(response));
  save();
  const { url, close, lines } = await start({ removed: to(endpoint.url) }, { SHUTDOWN_GRACE_MS: '600000' });
  const response = await running.promise;
  subscribe({});
  await expect.poll(() => lines.some(({ msg }) => msg === 'a changed file was loaded')).toBe(true);

  const closed = close();
  expect((await fetch(`${url}/metrics`)).status).toBe(200);
  response.end();
  await closed;

  await expect.poll(async () => (await deliveries.state('removed'))?.done).toBe(1);
});

test('a shutdown leaves no connection open over which items were taken or confirmed', async () => {
  // Our ends of them: the instance cannot tell a shutdown from the time limit of an idle connection.
  const sockets: (Socket | null)[] = [];
  const note = (message: unknown): void => {
    const { request } = message as { request: ClientRequest };
    if (request.path.includes('/disconnected/')) sockets.push(request.socket);
  };
  const responses = channel('http.client.response.finish');
  responses.subscribe(note);
  atEnd(() => responses.unsubscribe(note));
  const running = Promise.withResolvers<ServerResponse>();
  using endpoint = await startEndpoint((response) => running.resolve(response));
  save();
  const { close } = await start({ disconnected: to(endpoint.url) }, { SHUTDOWN_GRACE_MS: '600000' });
  const response = await running.promise;

  const closed = close();
  response.end();
  await closed;

  expect(new Set(sockets.map((socket) => socket?.destroyed))).toEqual(new Set([true]));
});

test('after a shutdown, a changed file is no longer loaded', async () => {
  const stopped = await start({});
  await stopped.close();
  // Other workers with the same file show that several polls have passed.
  const other = await start({});
  const loadsOf = ({ lines }: typeof other) => lines.filter(({ msg }) => msg === 'a changed file was loaded').length;
  for (const count of [1, 2]) {
    subscribe({ [`pulled-${count}`]: {} });
    await expect.poll(() => loadsOf(other)).toBeGreaterThanOrEqual(count);
  }
  expect(loadsOf(stopped)).toBe(0);
});

const reasonOf = (name: string) => async () => (await deliveries.state(name))?.lastFailure?.reason ?? '';

test('requests go through the proxy of the environment', async () => {
  using endpoint = await startEndpoint();
  using proxy = await startEndpoint();
  proxy.server.on('connect', (_request, socket) => socket.on('error', () => {}).end('HTTP/1.1 403 Forbidden\r\n\r\n'));
  save();
  await start({ proxied: to(`https://127.0.0.1:${endpoint.port}`) }, { HTTPS_PROXY: `127.0.0.1:${proxy.port}` });

  await expect.poll(reasonOf('proxied')).toMatch(/^the proxy does not connect/);
});

test('workers that other machines can reach push nothing to their own machine', async () => {
  using endpoint = await startEndpoint();
  // The test stays on loopback.
  using listen = vi.spyOn(Server.prototype, 'listen');
  listen.mockImplementationOnce(function (this: Server, options: unknown) {
    return this.listen({ ...(options as ListenOptions), host: '127.0.0.1' });
  });
  save();
  await start({ public: to(endpoint.url) }, { HOST: '0.0.0.0' });

  await expect.poll(reasonOf('public')).toMatch(/^the IP address of the endpoint is not allowed/);
  expect(endpoint.received).toEqual([]);
});

// In the small deployment the process goes on, and its instance would wait for such a connection.
test('a stop while they wait for stored entries opens no further connection to the instance', async () => {
  using instance = await startEndpoint(() => {});
  const sockets: Socket[] = [];
  instance.server.on('connection', (socket: Socket) => sockets.push(socket));
  const SETUP_KEY_FILE = join(dir, 'setup.key');
  addSetupKey(SETUP_KEY_FILE);
  const env = { PORT: '0', HOST: '127.0.0.1', ITEMS_URL: new URL(instance.url).origin, PUSH_KEY, SETUP_KEY_FILE };
  const push = await startPush(
    loadPushConfig(env, () => ''),
    '1',
    createLogger('silent'),
  );
  await expect.poll(() => instance.received).toHaveLength(1);
  await push.close();
  await expect.poll(() => sockets.every(({ closed }) => closed)).toBe(true);
  // The server accepts connections in their order.
  const last = connect(instance.port, '127.0.0.1').end('GET /last HTTP/1.0\r\n\r\n');
  await expect.poll(() => instance.received).toHaveLength(2);
  last.destroy();
  expect(sockets).toHaveLength(2);
});
