// Node accepts one connection from each listening socket in an iteration of its event loop (libuv/libuv#3696), which can be only
// twenty a second under load. So an instance listens with many sockets on one port (SO_REUSEPORT).
import { once } from 'node:events';
import { type AddressInfo, createServer, type ListenOptions, Server } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FastifyInstance } from 'fastify';
import { MAX_CONNECTIONS } from '../../server/limits.ts';

const SOCKETS = 32;

async function open(options: ListenOptions): Promise<Server> {
  // As an HTTP server has them.
  const server = createServer({ allowHalfOpen: true, noDelay: true }).listen(options);
  await once(server, 'listening');
  return server;
}

const close = (server: Server): Promise<unknown> => new Promise((resolve) => void server.close(resolve));

/** Like `app.listen`. With one socket on other systems than Linux, before Node 22.12, and on a port that the system chooses. */
export async function listenWidely(
  app: FastifyInstance,
  given: { readonly host: string; readonly port: number; readonly backlog: number },
): Promise<void> {
  if (process.platform !== 'linux' || given.port === 0) return void (await app.listen(given));
  const others: Server[] = [];
  let closed: Promise<unknown> | undefined;
  app.addHook('preClose', async () => void (closed = Promise.all(others.map(close))));
  // Fastify waits only for the connections of its own socket.
  app.addHook('onClose', async () => void (await closed));
  await app.ready();
  // Throws if the port is in use. Otherwise another instance would share it unnoticed.
  await close((await open(given)).on('connection', (socket) => socket.destroy()));
  const options = { ...given, reusePort: true };
  await app.listen(options);

  let connections = 0;
  app.server.on('connection', (socket) => {
    socket.once('close', () => connections--);
    if (++connections > MAX_CONNECTIONS) socket.destroy();
  });
  const { address: host } = app.server.address() as AddressInfo;
  while (others.length < SOCKETS - 1) {
    const server = await open({ ...options, host }).catch(() => null);
    if (server === null) return;
    for (const event of ['connection', 'error']) server.on(event, (value) => app.server.emit(event, value));
    others.push(server);
  }
}

/** A steady flow of connections must not keep the port open. */
const MAX_LAST_CONNECTIONS = 100;
/** A turn of the event loop that did no work, and in which the process kept its CPU. */
const SHORT_TURN_MS = 0.2;
const MAX_WAIT_FOR_SHORT_TURN_MS = 500;

/**
 * Closes the port, and leaves its connections alone. The system resets those that arrived since Node last looked at the port,
 * which it does once in a turn of the event loop. So this waits for a short turn without a new connection.
 */
export async function stopListening(server: Server): Promise<void> {
  const endMs = performance.now() + MAX_WAIT_FOR_SHORT_TURN_MS;
  let accepted = 0;
  const onConnection = (): void => void accepted++;
  server.on('connection', onConnection);
  // The first turn can end without a look at the port.
  await nextTurn();
  for (;;) {
    const [before, startMs] = [accepted, performance.now()];
    await nextTurn();
    const isShort = performance.now() - startMs < SHORT_TURN_MS;
    if (accepted === before ? isShort || startMs > endMs : accepted >= MAX_LAST_CONNECTIONS) break;
  }
  // An HTTP/2 server's own `close` would refuse requests that are on their way.
  if (server.listening) Server.prototype.close.call(server);
  server.off('connection', onConnection);
}
