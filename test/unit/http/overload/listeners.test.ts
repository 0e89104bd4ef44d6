// An instance listens with many sockets, which behave like one.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import fastify from 'fastify';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { listenWidely, stopListening } from '../../../../src/http/admission/overload/listeners.ts';
import { Ports } from '../../../../stack/ports.ts';

async function listen(respond = async () => 'ok') {
  const ports = await Ports.reserve();
  const address = { host: '127.0.0.1', port: await ports.get('app'), backlog: 511 };
  const app = fastify().get('/', async (_, reply) => reply.header('connection', 'close').send(await respond()));
  onTestFinished(async () => {
    await app.close();
    await ports[Symbol.asyncDispose]();
  });
  await listenWidely(app, address);
  return { app, address, url: `http://127.0.0.1:${address.port}/` };
}

test.runIf(process.platform === 'linux')('one iteration of the event loop accepts many connections', async () => {
  const { app, address } = await listen();
  const perIteration = [0];
  app.server.on('connection', () => perIteration[0]!++);
  const sockets = Array.from({ length: 100 }, () => connect(address.port, address.host));
  while (perIteration.reduce((a, b) => a + b) < 100) await setImmediate(perIteration.unshift(0));
  for (const socket of sockets) socket.destroy();
  expect(Math.max(...perIteration)).toBeGreaterThan(5);
});

test('a second instance cannot share the port', async () => {
  const { address } = await listen();
  await using second = fastify();
  await expect(listenWidely(second, address)).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

test('closing takes no new connection, and waits for a running request', async () => {
  const [begun, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
  const { app, url } = await listen(() => {
    begun.resolve();
    return answer.promise;
  });
  const running = fetch(url);
  await begun.promise;
  let isClosed = false;
  const closing = app.close().then(() => (isClosed = true));
  await expect.poll(() => app.server.listening).toBe(false);
  await expect(fetch(url)).rejects.toThrow('fetch failed');
  expect(isClosed).toBe(false);
  answer.resolve('done');
  expect([await (await running).text(), await closing]).toEqual(['done', true]);
});

/** `work` runs in each turn of the event loop, after Node has looked at the port. Each turn takes 20 ms. */
async function stopWhileBusy(work: (turn: number, port: number) => void) {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const server = createServer((socket) => socket.end('served')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const busy = async (): Promise<void> => {
    for (let turn = 0; server.listening; turn++) {
      await setImmediate();
      vi.advanceTimersByTime(20);
      work(turn, port);
      await new Promise((resolve) => process.nextTick(resolve));
    }
  };
  await Promise.all([busy(), stopListening(server)]);
}

describe('a port that closes while the process is busy', () => {
  test.each([0, 1, 2, 3, 10])('serves a connection that arrives late in turn %i', async (late) => {
    let response: Promise<string> | undefined;
    await stopWhileBusy((turn, port) => {
      if (turn === late) response = text(connect(port, '127.0.0.1')).catch(String);
    });
    expect(await response).toBe('served');
  });

  test('does close, also if every turn brings a connection', async () => {
    const responses: Promise<string>[] = [];
    await stopWhileBusy((_, port) => void responses.push(text(connect(port, '127.0.0.1')).catch(String)));
    expect((await Promise.all(responses)).filter((one) => one === 'served')).toHaveLength(100);
  });
});
