// Requests as bytes on a real socket.
import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { afterEach, expect, onTestFinished, vi } from 'vitest';
import { sharedTestApp } from './test-app.ts';

export const holdTimers = () => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
/** Polls often, because each response takes a millisecond. */
export const soon = (check: () => unknown) => vi.waitFor(check, { interval: 2, timeout: 120_000 });

export function parse(text: string) {
  const [head = '', ...rest] = text.split('\r\n\r\n');
  const [statusLine = '', ...lines] = head.split('\r\n');
  const headers = lines.map((line) => line.split(': ', 2)).map(([name = '', value]) => [name.toLowerCase(), value]);
  return {
    statusCode: Number(statusLine.split(' ')[1]),
    headers: Object.fromEntries(headers) as Record<string, string>,
    body: rest.join('\r\n\r\n'),
  };
}

export const HEAD = 'POST /v1/items HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n';
export const CLOSE = 'Connection: close\r\n';
export const post = (body: string | Buffer, extra = ''): Buffer =>
  Buffer.concat([Buffer.from(`${HEAD}Content-Length: ${body.length}\r\n${extra}\r\n`), Buffer.from(body)]);
export const chunked = (path: string, type: string, prefer = '') =>
  `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Type: ${type}\r\nPrefer: ${prefer}\r\nTransfer-Encoding: chunked\r\n\r\n`;

/** An application that listens, for the tests of one file. */
export async function sharedSocketApp(...options: Parameters<typeof sharedTestApp>) {
  const service = await sharedTestApp(...options);
  await service.app.listen({ host: '127.0.0.1', port: 0 });
  const { port } = service.app.server.address() as AddressInfo;
  afterEach(() => void vi.useRealTimers());

  /** A connection that keeps what it receives, survives being reset, and ends with the test. */
  async function open(...parts: (string | Buffer)[]) {
    let received = '';
    const socket: Socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true });
    onTestFinished(() => void socket.destroy());
    socket.on('data', (data) => (received += data.toString()));
    socket.on('error', () => {});
    await once(socket, 'connect');
    for (const part of parts) socket.write(part);
    return { socket, received: () => received, ended: once(socket, 'end') };
  }

  /** The data of the service until it closes the connection. */
  async function exchange(...request: (string | Buffer)[]) {
    const { received, ended } = await open(...request);
    await ended;
    return parse(received());
  }

  const expectAllClosed = () =>
    soon(async () => {
      const count = await new Promise((resolve) =>
        service.app.server.getConnections((_error, sockets) => resolve(sockets)),
      );
      expect(count).toBe(0);
    });

  return { service, open, exchange, expectAllClosed };
}
