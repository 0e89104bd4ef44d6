// Clients that send or read slowly meet limits of time and memory.
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { describe, expect, test, vi } from 'vitest';
import {
  HEADERS_TIMEOUT_MS,
  KEEP_ALIVE_TIMEOUT_MS,
  LINGER_MS,
  MAX_BODY_BYTES,
  MAX_CONNECTIONS,
} from '../../../../src/http/server/limits.ts';
import { problemInBody } from '../../../support/problem-of.ts';
import { chunked, CLOSE, HEAD, holdTimers, parse, post, sharedSocketApp, soon } from '../../../support/raw-socket.ts';
import { settle } from '../../../support/virtual-clock.ts';

const { service, open, exchange, expectAllClosed } = await sharedSocketApp();

describe('408 for a body that is late', () => {
  const head = `${HEAD}Content-Length: 15\r\n\r\n`;

  test('and the connection is closed', async () => {
    holdTimers();
    const { received, ended } = await open(`${head}{"con`);
    // The timeout of the body begins after the headers.
    await soon(() => {
      vi.advanceTimersByTime(15_000);
      expect(received()).toContain(' 408 ');
    });
    await ended;
    const answer = parse(received());
    expect(answer.headers['connection']).toBe('close');
    problemInBody(answer, '/', 408, 'request-timeout');
    expect(service.items.saves).toEqual([]);
  });

  test('also if it comes in chunks', async () => {
    holdTimers();
    const { received } = await open(`${HEAD}Transfer-Encoding: chunked\r\n\r\n5\r\n{"con\r\n`);
    await soon(() => {
      vi.advanceTimersByTime(15_000);
      expect(received()).toContain(' 408 ');
    });
  });

  test('also if the response did not wait for the body', async () => {
    holdTimers();
    const { received } = await open(`${head.replace('/v1/items', '/nowhere')}{"con`);
    await soon(() => expect(received()).toContain('404'));
    vi.advanceTimersByTime(15_000);
    vi.useRealTimers();
    await expectAllClosed();
    expect(received()).not.toContain(' 408 ');
  });

  test('but not before 15 seconds have passed', async () => {
    holdTimers();
    const requested = once(service.app.server, 'request');
    const { socket, received } = await open(`${head}{"content"`);
    await requested;
    await settle();
    vi.advanceTimersByTime(14_999);
    vi.useRealTimers();
    socket.write(':"a"}');
    await soon(() => expect(received()).toContain('HTTP/1.1 '));
    expect(received()).toContain(' 201 ');
  });

  test('but not for a client that has left, which leaves no timer behind', async () => {
    holdTimers();
    const requested = once(service.app.server, 'request');
    const { socket } = await open(`${head}{"con`);
    const [request] = (await requested) as [IncomingMessage];
    await settle();
    expect(vi.getTimerCount()).toBe(1);
    socket.destroy();
    // Without `soon`, which moves the clock.
    while (!request.closed) await settle();
    await settle();
    vi.advanceTimersByTime(LINGER_MS);
    expect(vi.getTimerCount()).toBe(0);
  });

  test('but not for a stream of items', async () => {
    holdTimers();
    const stream = HEAD.replace('/v1/items', '/v1/items/batch').replace('application/json', 'application/x-ndjson');
    const { socket, received } = await open(`${stream}Content-Length: 32\r\n\r\n{"content":"a"}\n`);
    await soon(() => expect(service.items.saves).toHaveLength(1));
    await settle();
    vi.advanceTimersByTime(15_000);
    vi.useRealTimers();
    socket.write('{"content":"b"}\n');
    await soon(() => expect(service.items.saves).toHaveLength(2));
    expect(received()).not.toContain(' 408 ');
  });

  test('but not for a slow read, whose body has arrived and is never used', async () => {
    const { promise: reading, resolve } = Promise.withResolvers<void>();
    service.items.onRead = () => reading;
    holdTimers();
    const requested = once(service.app.server, 'request');
    const { socket, received } = await open(`${head.replace('POST', 'GET').replace(/(?<=Length: )\d+/, '2')}{`);
    const [request] = (await requested) as [IncomingMessage];
    await settle();
    socket.write('}');
    while (!request.complete) await settle();
    vi.advanceTimersByTime(15_000);
    resolve();
    vi.useRealTimers();
    await soon(() => expect(received()).toContain('HTTP/1.1 '));
    expect(received()).toContain(' 200 ');
  });

  test('but not for an item whose save takes longer', async () => {
    const resolve = service.items.hold();
    holdTimers();
    const requested = once(service.app.server, 'request');
    const { socket, received } = await open(`${head}{"content"`);
    // The timer runs only for a body that did not come with its headers.
    await requested;
    await settle();
    socket.write(':"a"}');
    await soon(() => expect(service.items.saves).toHaveLength(1));
    vi.advanceTimersByTime(60_000);
    resolve();
    vi.useRealTimers();
    await soon(() => expect(received()).toContain(' 201 '));
  });
});

/**
 * Slow clients with requests of 8 MiB, or for pages of as much: sixteen fit. Returns when the service has counted all, and
 * lets them leave.
 */
async function holdAll(text: string | Buffer, isCounted: (response: ServerResponse) => boolean) {
  const responses: ServerResponse[] = [];
  const closed: Promise<unknown>[] = [];
  const note = (_request: unknown, response: ServerResponse): void => {
    responses.push(response);
    closed.push(once(response, 'close'));
  };
  service.app.server.on('request', note);
  const slow = await Promise.all(Array.from({ length: 18 }, () => open()));
  const leave = async (): Promise<void> => {
    for (const { socket } of slow) socket.destroy();
    await Promise.all(closed);
  };
  for (const { socket } of slow) socket.pause().write(text);
  await soon(() => expect(responses.filter(isCounted)).toHaveLength(slow.length));
  service.app.server.off('request', note);
  return leave;
}

const save = async (length: number) =>
  (await exchange(post(JSON.stringify({ content: 'x'.repeat(length) }), CLOSE))).statusCode;

describe('the memory that slow clients hold is limited', () => {
  test('unfinished bodies: further large ones get 503, small ones are saved, and the memory is returned', async () => {
    // No body times out meanwhile.
    holdTimers();
    const leave = await holdAll(post(Buffer.alloc(MAX_BODY_BYTES)).subarray(0, 200), () => true);
    expect([await save(20_000), await save(10)]).toEqual([503, 201]);
    await leave();
    expect(await save(20_000)).toBe(201);
  });

  test('unread pages: further ones get 503, items are saved, and the memory is returned', async () => {
    for (let i = 0; i < 128; i++) await service.save(`${i} `.padEnd(65_000, 'x'));
    const page = `GET /v1/items?limit=1000 HTTP/1.1\r\nHost: x\r\n`;
    const statusOfPage = async () => (await exchange(`${page}${CLOSE}\r\n`)).statusCode;
    const leave = await holdAll(`${page}\r\n`, ({ headersSent }) => headersSent);
    expect([await statusOfPage(), await save(10)]).toEqual([503, 201]);
    await leave();
    expect(await statusOfPage()).toBe(200);
  });
});

test('a client that leaves a large response unread is disconnected after two minutes', async () => {
  for (let i = 0; i < 128; i++) await service.save(`${i} `.padEnd(65_000, 'x'));
  holdTimers();
  const requested = once(service.app.server, 'request');
  const { socket } = await open();
  socket.pause().write('GET /v1/items?limit=1000 HTTP/1.1\r\nHost: x\r\n\r\n');
  const [, response] = (await requested) as [IncomingMessage, ServerResponse];
  // Without `soon`, which moves the clock.
  while (!response.headersSent) await settle();
  vi.advanceTimersByTime(119_999);
  expect(response.destroyed).toBe(false);
  vi.advanceTimersByTime(1);
  expect(response.destroyed).toBe(true);
});

test('a silent stream loses its connection, also if its client keeps its side open', async () => {
  holdTimers();
  const { received, ended } = await open(chunked('/v1/items/batch', 'application/x-ndjson', 'respond=while-sending'));
  await soon(() => expect(received()).toContain(' 200 '));
  vi.advanceTimersByTime(30_000);
  await ended;
  vi.advanceTimersByTime(1_000);
  vi.useRealTimers();
  await expectAllClosed();
});

test('the server has the limits for connections and headers that nginx relies on', () => {
  expect(service.app.server).toMatchObject({
    maxConnections: MAX_CONNECTIONS,
    headersTimeout: HEADERS_TIMEOUT_MS,
    connectionsCheckingInterval: 2_000,
    keepAliveTimeout: KEEP_ALIVE_TIMEOUT_MS,
  });
});
