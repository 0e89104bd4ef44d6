// An untrusted certificate ends a connection but never the process, whatever else fails at that moment.
import { once } from 'node:events';
import { type AddressInfo, connect as connectTcp, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { connect, leave } from '../../src/redis/connection/connect.ts';
import type { StoreAccess } from '../../src/redis/connection/connection-options.ts';
import { caOf, makeCertificates } from '../../stack/certificates.ts';
import { waitFor } from '../../stack/wait.ts';
import { recordingObservers } from '../support/open-store.ts';
import { RedisServer } from '../support/redis-server.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/** "decode_error", for a Redis with OpenSSL 1.1, which sends no alert. */
const ALERT = Buffer.from([21, 3, 3, 0, 2, 2, 50]);

const dir = temporaryFolder('tls-refusal');
let proxy: Server;
let port: number;
/** Bytes from Redis that wait, and the number of connections that got an alert after our disconnect. */
let held = 0;
let alerts = 0;
const unhandled: Error[] = [];
const collect = (error: Error): unknown => unhandled.push(error);

for (const name of ['theirs', 'other']) makeCertificates(join(dir, name));
const redis = await RedisServer.reserve();
redis.start(join(dir, 'theirs'));
process.on('uncaughtExceptionMonitor', collect);
afterAll(async () => {
  process.off('uncaughtExceptionMonitor', collect);
});

// Forwards data of Redis only after Redis has closed the connection. So its certificate and its alert about the aborted
// handshake arrive together, as for a busy client.
beforeEach(async () => {
  [held, alerts, unhandled.length] = [0, 0, 0];
  proxy = createServer({ allowHalfOpen: true }, (near) => {
    const far = connectTcp({ port: redis.port, host: '127.0.0.1', allowHalfOpen: true });
    const said: Buffer[] = [];
    let isLeaving = false;
    let isAnswered = false;
    near.on('end', () => (isLeaving = true)).pipe(far);
    far.on('data', (chunk: Buffer) => {
      held += chunk.length;
      said.push(chunk);
      isAnswered ||= isLeaving;
    });
    far.on('end', () => {
      if (isLeaving) alerts++;
      if (isLeaving && !isAnswered) said.push(ALERT);
      near.end(Buffer.concat(said));
    });
    for (const socket of [near, far]) socket.on('error', () => {}).on('close', () => (near.destroy(), far.destroy()));
  });
  proxy.listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  ({ port } = proxy.address() as AddressInfo);
});
afterEach(async () => {
  const closed = once(proxy, 'close');
  proxy.close();
  await closed;
});

const soon = (what: string) => ({ everyMs: 5, what });
const access = (target: StoreAccess['target']): StoreAccess => ({ target, tlsCa: caOf(join(dir, 'other')) });

test('disconnecting from a node during the handshake', async () => {
  const target = { kind: 'standalone', url: `rediss://127.0.0.1:${port}` } as const;
  // A late connection has already ended by its own timeout.
  await waitFor(async () => {
    held = 0;
    const client = connect('command', access(target), 500, recordingObservers([]));
    await waitFor(() => held > 0, soon('Redis did not answer'));
    await leave([client], 0);
    await waitFor(() => client.status === 'end', soon('the client did not leave'));
    return alerts > 0;
  }, soon('Redis sent no alert'));
  expect(unhandled).toEqual([]);
});
