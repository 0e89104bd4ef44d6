// Where a client connects, as whom, and what it does with commands whose connection breaks. No socket is opened.
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import tls from 'node:tls';
import type { Redis } from 'ioredis';
import { expect, onTestFinished, test, vi } from 'vitest';
import { newClient, nodeIn, type StoreAccess } from '../../../../src/redis/connection/connection-options.ts';

const atUrl = (url: string, more = {}): StoreAccess => ({ target: { kind: 'standalone', url }, ...more });
const clientOf = (access: StoreAccess): Redis =>
  newClient('commit', access, 700, { lazyConnect: true }).on('error', () => {});

/** What the client asks of `node:net` or `node:tls`. */
async function socketOf(access: StoreAccess): Promise<object[]> {
  const asked: object[] = [];
  const note = (isTls: boolean) => (options: unknown) => {
    asked.push({ isTls, ...(options as object) });
    throw new Error('there is no network');
  };
  const spies = [
    vi.spyOn(net, 'createConnection').mockImplementation(note(false)),
    vi.spyOn(tls, 'connect').mockImplementation(note(true)),
  ];
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  await expect(clientOf(access).connect()).rejects.toThrow('there is no network');
  return asked;
}

const LOCAL = { host: '127.0.0.1', port: 7_000 };

test.each<[string, StoreAccess, object]>([
  ['a URL without a port', atUrl('redis://127.0.0.1'), { isTls: false, ...LOCAL, port: 6_379 }],
  ['a URL with an IPv6 address', atUrl('redis://[::1]:7000'), { isTls: false, ...LOCAL, host: '::1' }],
  ['a URL with TLS', atUrl('rediss://127.0.0.1:7000'), { isTls: true, ...LOCAL }],
  [
    'a URL with TLS and a name, by which providers route',
    atUrl('rediss://localhost:7000'),
    { isTls: true, ...LOCAL, host: 'localhost', servername: 'localhost' },
  ],
  ['a URL with a CA', atUrl('rediss://127.0.0.1:7000', { tlsCa: 'ours' }), { isTls: true, ...LOCAL, ca: 'ours' }],
  ['a node with an IPv6 address', nodeIn({}, '::1:7000'), { isTls: false, ...LOCAL, host: '::1' }],
  ['a node with a CA', nodeIn({ tlsCa: 'ours' }, '127.0.0.1:7000'), { isTls: true, ...LOCAL, ca: 'ours' }],
])('the socket for %s', async (_name, access, expected) => {
  expect(await socketOf(access)).toEqual([expected]);
});

test.each([
  ['redis://app%40shop:p%2Fss@127.0.0.1/3', { username: 'app@shop', password: 'p/ss', db: 3 }],
  ['redis://127.0.0.1', { username: 'set', password: 'apart', db: 0 }],
])('the user and the database of %s', (url, expected) => {
  expect(clientOf(atUrl(url, { username: 'set', password: 'apart' })).options).toMatchObject(expected);
});

test('a command is sent at once or never, and never twice', () => {
  expect(clientOf(nodeIn({}, '127.0.0.1:7000')).options).toMatchObject({
    enableOfflineQueue: false,
    autoResendUnfulfilledCommands: false,
    maxRetriesPerRequest: 0,
    enableAutoPipelining: false,
  });
});

test.each([
  [0, 100],
  [1, 250],
])('after a long outage, clients still reconnect soon, and not all at once: %i gives %i ms', (random, delayMs) => {
  const { retryStrategy } = clientOf(nodeIn({}, '127.0.0.1:7000')).options;
  using _ = vi.spyOn(Math, 'random').mockReturnValue(random);
  expect(retryStrategy?.(1_000)).toBe(delayMs);
});

test('a client leaves a replica without repeating its command there, and stays after other errors', () => {
  const { reconnectOnError } = clientOf(nodeIn({}, '127.0.0.1:7000')).options;
  const errors = ["READONLY You can't write against a read only replica.", 'OOM command not allowed'];
  expect(errors.map((message) => reconnectOnError?.(new Error(message)))).toEqual([1, false]);
});

test('a silent server loses its connection after the time that a healthy one needs, before its command ends', () => {
  const { socketTimeout = 0, commandTimeout = 0 } = clientOf(nodeIn({}, '127.0.0.1:7000')).options;
  expect([socketTimeout, commandTimeout]).toEqual([700 + 1_000, 700 + 1_500]);
});

test.each([
  ['of the master', () => '127.0.0.1:7000', [true, false]],
  ['of one node', '127.0.0.1:7000', [true, true]],
])('whether a client %s uses a master and a replica', (_name, address, expected) => {
  const client = clientOf(nodeIn({}, address));
  const { connector } = client as unknown as { connector: { check(info: object): boolean } };
  expect(client.options.enableReadyCheck).toBe(true);
  expect(['master', 'slave'].map((role) => connector.check({ role }))).toEqual(expected);
});
