// Tests that need a real socket: invalid requests, keep-alive, large bodies, disconnects.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { MAX_BODY_BYTES } from '../../../../src/http/limits/limits.ts';
import { problemInBody } from '../../../support/problem-of.ts';
import { createTestApp, sharedTestApp } from '../../../support/test-app.ts';
import { settle } from '../../../support/virtual-clock.ts';

const service = await sharedTestApp();
await service.app.listen({ host: '127.0.0.1', port: 0 });
const { port } = service.app.server.address() as AddressInfo;
afterEach(() => void vi.useRealTimers());

const holdTimers = () => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
/** Polls often, because each response takes a millisecond. */
const soon = (check: () => unknown) => vi.waitFor(check, { interval: 2, timeout: 120_000 });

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

function parse(text: string) {
  const [head = '', ...rest] = text.split('\r\n\r\n');
  const [statusLine = '', ...lines] = head.split('\r\n');
  const headers = lines.map((line) => line.split(': ', 2)).map(([name = '', value]) => [name.toLowerCase(), value]);
  return {
    statusCode: Number(statusLine.split(' ')[1]),
    headers: Object.fromEntries(headers) as Record<string, string>,
    body: rest.join('\r\n\r\n'),
  };
}

const HEAD = 'POST /v1/items HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n';
const CLOSE = 'Connection: close\r\n';
const post = (body: string | Buffer, extra = ''): Buffer =>
  Buffer.concat([Buffer.from(`${HEAD}Content-Length: ${body.length}\r\n${extra}\r\n`), Buffer.from(body)]);
const chunked = (path: string, type: string) =>
  `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Type: ${type}\r\nTransfer-Encoding: chunked\r\n\r\n`;

describe('a request that cannot be parsed gets a problem, and its connection is closed', () => {
  const TLS = Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01, 0xfc, 0x03, 0x03]);
  test.each([
    ['garbage', 'garbage\r\n\r\n', 400, 'bad-request'],
    ['TLS', TLS, 400, 'bad-request'],
    ['an unknown method', 'FROBNICATE / HTTP/1.1\r\nHost: x\r\n\r\n', 400, 'bad-request'],
    ['a header without a colon', 'GET / HTTP/1.1\r\nHost: x\r\nnonsense\r\n\r\n', 400, 'bad-request'],
    ['a header of 40 KB', `GET / HTTP/1.1\r\nHost: x\r\nX-A: ${'a'.repeat(40_000)}\r\n\r\n`, 431, 'headers-too-large'],
    ['headers of 4 MB', `GET / HTTP/1.1\r\n${`X: ${'a'.repeat(1_000)}\r\n`.repeat(4_000)}`, 431, 'headers-too-large'],
  ])('%s', async (_name, request, status, code) => {
    const answer = await exchange(request);
    expect(answer.headers).toMatchObject({
      'content-type': 'application/problem+json',
      'content-length': String(Buffer.byteLength(answer.body)),
      connection: 'close',
    });
    const { requestId } = problemInBody(answer, '/', status, code);
    const lines = service.lines().filter((line) => line.msg === 'unreadable request');
    expect(lines).toMatchObject([{ level: 'info', requestId, status }]);
  });

  test('even when the client keeps its side open', async () => {
    holdTimers();
    const { ended } = await open('garbage\r\n\r\n');
    await ended;
    // The time for the client to read its response.
    vi.advanceTimersByTime(10_000);
    vi.useRealTimers();
    await expectAllClosed();
  });
});

describe('a body that cannot be parsed', () => {
  test('gets a problem', async () => {
    const answer = await exchange(chunked('/v1/items', 'application/json'), 'zz\r\n');
    expect(answer.headers['connection']).toBe('close');
    problemInBody(answer, '/', 400, 'bad-request');
  });

  test.each([
    ['a stream that is being answered', '/v1/items/batch', 'HTTP/1.1 200 OK'],
    ['an answer that did not wait for it', '/nowhere', 'HTTP/1.1 404 Not Found'],
  ])('ends %s, and nothing is written after it', async (_name, path, status) => {
    const { socket, received, ended } = await open(chunked(path, 'application/x-ndjson'));
    await soon(() => expect(received()).toContain('\r\n\r\n'));
    socket.write('zz\r\n');
    await ended;
    expect(received().match(/HTTP\/1\.1 .*(?=\r)/g)).toEqual([status]);
  });
});

test('two Idempotency-Keys are rejected, and two X-Request-Ids are replaced', async () => {
  for (const key of ['k', '"k"']) {
    const answer = await exchange(post('{"content":"a"}', `Idempotency-Key: ${key}\r\n`.repeat(2) + CLOSE));
    problemInBody(answer, '/v1/items', 400, 'bad-request');
  }
  expect(service.items.saves).toEqual([]);
  const { headers } = await exchange(
    `GET /livez HTTP/1.1\r\nHost: x\r\nX-Request-Id: a\r\nX-Request-Id: b\r\n${CLOSE}\r\n`,
  );
  expect(headers['x-request-id']).toMatch(/^[0-9a-f-]{36}$/);
});

describe('413 for a body that is too large', () => {
  const body = Buffer.alloc(MAX_BODY_BYTES + 1, 0x20);

  test.each([
    ['by its length, before it is sent', [post(body).subarray(0, 200)]],
    ['in chunks', [chunked('/v1/items', 'application/json'), `${body.length.toString(16)}\r\n`, body, '\r\n0\r\n\r\n']],
  ])('%s', async (_name, parts) => {
    const { received } = await open(...parts);
    await soon(() => expect(received()).toContain('\r\n\r\n{'));
    problemInBody(parse(received()), '/v1/items', 413, 'payload-too-large');
  });

  test('also for a client that first sends everything: its connection is not reset before it reads', async () => {
    const answer = await exchange(post(body), `GET /livez HTTP/1.1\r\nHost: x\r\n${CLOSE}\r\n`);
    expect(answer.statusCode).toBe(413);
    expect(answer.body).toMatch(/"payload-too-large".*HTTP\/1\.1 200 /s);
  });
});

test('a client that disconnects before its response has one log line', async () => {
  const resolve = service.items.hold();
  const { socket } = await open(post('{"content":"a"}'));
  await soon(() => expect(service.items.saves).toHaveLength(1));
  socket.destroy();
  resolve();
  await soon(() => expect(service.lines().filter(({ msg }) => msg === 'request')).toHaveLength(1));
});

test('complete requests are saved, although their proxy has closed the connections while the instance was busy', async () => {
  await using proxied = await createTestApp({ isTrustedProxy: (address) => address === '127.0.0.1' });
  const { port: to } = new URL(await proxied.app.listen({ host: '127.0.0.1', port: 0 }));
  const requests = [
    ['/v1/items', 'json', '{"content":"a"}'],
    ['/v1/items/batch', 'json', '{"items":[{"content":"b"}]}'],
    ['/v1/items/batch', 'x-ndjson', '{"content":"c"}\n'],
  ].map(
    ([url, type, body = '']) =>
      `POST ${url} HTTP/1.1\r\nHost: x\r\nX-Attempt-Id: 1\r\nContent-Type: application/${type}\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
  const client = `for (const text of ${JSON.stringify(requests)}) {
    const socket = require('node:net').connect(${to}, '127.0.0.1').end(text, () => socket.destroy());
  }`;
  // Blocks this process, so that it reads each request together with the end of its connection.
  execFileSync(process.execPath, ['--eval', client]);
  await soon(() =>
    expect(proxied.items.saves.map(({ tokenKind }) => tokenKind)).toEqual(requests.map(() => 'attempt')),
  );
});

test('large responses for clients that have disconnected hold no memory', async () => {
  const resolve = service.items.hold();
  const { socket } = await open(post(JSON.stringify({ content: '\0'.repeat(20_000) })));
  await soon(() => expect(service.items.saves).toHaveLength(1));
  socket.destroy();
  await expectAllClosed();
  resolve();
  await settle();
  expect(() => service.app.responseShare.rejectWhenFull(128 * 2 ** 20)).not.toThrow();
});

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
