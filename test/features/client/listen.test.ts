// `items listen`: its options, and what becomes of items that the handler does not take.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { Webhook } from 'standardwebhooks';
import { beforeEach, expect, test, vi } from 'vitest';
import { urlOf } from '../../../src/http/app.ts';
import { Connection } from '../../../src/push/connection.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { atEnd } from '../../support/ending.ts';
import { startInProcess } from '../../support/items-in-process.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { SECRET, startEndpoint } from '../../support/push.ts';
import { sourceWith } from '../../support/sources.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { sharedTestApp } from '../../support/test-app.ts';

// One for each test: an ended pull of the last one could still take items.
const names = Array.from({ length: 30 }, (_, n) => `dev-${n}`);
const file = { subscriptions: Object.fromEntries(names.map((one) => [one, { from: 'beginning' }])) };
const configs = readSubscriptions(JSON.stringify(file));
const deliveries = new MemoryDeliveries();
const service = await sharedTestApp({
  sources: new Map([['one', sourceWith({ verify: { scheme: 'stripe', secretFile: 'secret' } })]]),
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
});
await service.app.listen({ host: '127.0.0.1', port: 0 });
let name = '';
beforeEach(() => {
  deliveries.reset();
  name = names.pop() ?? '';
});
const state = () => deliveries.state(name);

function listen(to: string, ...options: string[]) {
  const keys = Object.assign(new PassThrough(), { isTTY: true, setRawMode: vi.fn<(isRaw: boolean) => void>() });
  const stop = new AbortController();
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(keys as unknown as typeof process.stdin);
  const args = ['listen', name, '--forward-to', to, ...options];
  const { written, ended } = startInProcess(urlOf(service.app), args, stop.signal);
  atEnd(async () => {
    keys.write('q');
    stop.abort();
    await ended;
    vi.restoreAllMocks();
  });
  return { written, ended, keys, stop };
}

test('the secret can be in a file, and the address needs no scheme', async () => {
  const path = join(temporaryFolder('listen'), 'secret');
  writeFileSync(path, `${SECRET}\n`);
  deliveries.save('1');
  using to = await startEndpoint();
  listen(to.url.replace('http://', ''), '--secret-file', path);
  await expect.poll(state).toMatchObject({ done: 1 });
  const { body, headers } = to.received[0]!;
  expect(
    new Webhook(SECRET).sign(
      String(headers['webhook-id']),
      new Date(Number(headers['webhook-timestamp']) * 1_000),
      body,
    ),
  ).toBe(headers['webhook-signature']);
});

test.each([
  ['--secret a --secret-file FILE', SECRET, 'not both'],
  ['--secret= --secret-file FILE', SECRET, 'not both'],
  ['--secret a --secret-file=', SECRET, 'not both'],
  ['--secret-file FILE', ' \n', 'exactly one secret'],
  ['--secret-file FILE', 'old\nnew\n', 'exactly one secret'],
  ['--secret-file FILE.missing', SECRET, 'cannot be read: ENOENT'],
])('"%s" is a mistake with %j in the file', async (line, text, message) => {
  const path = join(temporaryFolder('listen'), 'secret');
  writeFileSync(path, text);
  using to = await startEndpoint();
  const { written, ended } = listen(to.url, ...line.split(' ').map((word) => word.replace('FILE', path)));
  await expect.poll(() => written.stderr).not.toBe('');
  expect(written.stderr).toContain(message);
  expect(await ended).toBe(2);
});

test('a terminal gives single keys while it listens, and is restored at the end', async () => {
  using to = await startEndpoint();
  const { keys, written, ended } = listen(to.url);
  await expect.poll(() => written.stderr).toContain(`Forwarding ${name} to ${to.url}.`);
  expect(keys.setRawMode.mock.calls).toEqual([[true]]);
  keys.write('Q');
  expect([await ended, keys.setRawMode.mock.calls, keys.isPaused()]).toEqual([0, [[true], [false]], true]);
});

test('an https address is called with TLS', async () => {
  deliveries.save('1');
  using to = await startEndpoint();
  const greeted = once(to.server, 'clientError');
  listen(to.url.replace('http:', 'https:'));
  const [{ rawPacket }] = (await greeted) as [{ rawPacket: Buffer }];
  const TLS_HANDSHAKE = 22;
  expect(rawPacket[0]).toBe(TLS_HANDSHAKE);
});

test('an unknown subscription ends it before it says that it listens', async () => {
  name = 'unknown';
  using to = await startEndpoint();
  const { ended, written } = listen(to.url);
  expect([await ended, written.stderr.includes('Forwarding')]).toEqual([5, false]);
});

test('an item waits for a handler that is not running, which is said once', async () => {
  const away = { status: null, reason: 'ECONNREFUSED', wasReached: false } as const;
  vi.spyOn(Connection.prototype, 'send').mockResolvedValueOnce(away).mockResolvedValueOnce(away);
  deliveries.save('1');
  using to = await startEndpoint();
  const { written } = listen(to.url);
  await expect.poll(state).toMatchObject({ unread: 0, leased: 0 });
  expect(await state()).toMatchObject({ done: 1, lastFailure: null });
  expect(written.stdout.match(/ECONNREFUSED; waiting for it/g)).toHaveLength(1);
});

test('a handler can say when an item comes again', async () => {
  const { id } = deliveries.save('1');
  using to = await startEndpoint((response) => response.writeHead(503, { 'retry-after': '3600' }).end());
  listen(to.url);
  await expect.poll(state).toMatchObject({ waiting: 1 });
  const { deliveries: all } = (await service.get(`/v1/items/${id}/deliveries`)).json<{ deliveries: object[] }>();
  expect(all).toContainEqual(expect.objectContaining({ subscription: name, dueAt: '2027-01-01T01:00:00.000Z' }));
});

test('a handler has only the time of --timeout', async () => {
  deliveries.save('1');
  using to = await startEndpoint(() => {});
  listen(to.url, '--timeout', '0.25');
  await expect.poll(async () => (await state())?.lastFailure?.reason).toContain('0.25 s');
});

test.each<[string, (running: ReturnType<typeof listen>) => unknown]>([
  ['a signal', ({ stop }) => stop.abort()],
  ['Ctrl-C as a key', ({ keys }) => keys.write('\u0003')],
])('%s ends it, and the item at the handler goes back without a failure', async (_name, end) => {
  deliveries.save('1');
  using to = await startEndpoint(() => {});
  const running = listen(to.url);
  await expect.poll(() => to.received.length).toBe(1);
  end(running);
  await expect.poll(state).toMatchObject({ leased: 0 });
  expect([await running.ended, await state()]).toMatchObject([0, { done: 0, lastFailure: null }]);
});

test('an item that fails again for r is not done', async () => {
  deliveries.save('1');
  using to = await startEndpoint((response) => response.writeHead(500).end());
  const fetched = vi.spyOn(globalThis, 'fetch');
  const { keys, written } = listen(to.url);
  await expect.poll(state).toMatchObject({ waiting: 1 });
  fetched.mockClear();
  keys.write('r');
  await expect.poll(() => written.stdout.match(/ 500 /g)).toHaveLength(2);
  expect(fetched.mock.calls.filter(([, init]) => (init!.body as string).includes('"done":["'))).toEqual([]);
});

test('it says once that the requests of a source have no valid signature', async () => {
  for (const text of ['1', '2']) deliveries.save(text, 'one');
  using to = await startEndpoint();
  const { written } = listen(to.url);
  await expect.poll(state).toMatchObject({ done: 2 });
  expect(written.stderr.match(/give its secret with --secret/g)).toHaveLength(1);
});
