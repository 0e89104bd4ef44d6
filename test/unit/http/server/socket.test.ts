// Tests that need a real socket: invalid requests, large bodies, disconnects.
import { execFileSync } from 'node:child_process';
import { describe, expect, test, vi } from 'vitest';
import { MAX_BODY_BYTES, MAX_HEADERS } from '../../../../src/http/server/limits.ts';
import { problemInBody } from '../../../support/problem-of.ts';
import { chunked, CLOSE, holdTimers, parse, post, sharedSocketApp, soon } from '../../../support/raw-socket.ts';
import { createTestApp } from '../../../support/test-app.ts';
import { settle } from '../../../support/virtual-clock.ts';

const { service, open, exchange, expectAllClosed } = await sharedSocketApp();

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
    const { socket, received, ended } = await open(chunked(path, 'application/x-ndjson', 'respond=while-sending'));
    await soon(() => expect(received()).toContain('\r\n\r\n'));
    socket.write('zz\r\n');
    await ended;
    expect(received().match(/HTTP\/1\.1 .*(?=\r)/g)).toEqual([status]);
  });

  test('gets no second response if its connection had other requests before, either', async () => {
    const { socket, received, ended } = await open('GET /livez HTTP/1.1\r\nHost: x\r\n\r\n');
    await soon(() => expect(received()).toContain('alive'));
    socket.write(chunked('/nowhere', 'application/json'));
    await soon(() => expect(received()).toContain('not-found'));
    socket.write('zz\r\n');
    await ended;
    expect(received().match(/(?<=HTTP\/1\.1 )\d+/g)).toEqual(['200', '404']);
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

test.each([
  [MAX_HEADERS, 200],
  [MAX_HEADERS + 1, 431],
  [2 * MAX_HEADERS, 431],
])('a request with %i headers gets %i, so none is dropped in silence', async (count, status) => {
  const answer = await exchange(`GET /livez HTTP/1.1\r\nHost: x\r\n${CLOSE}${'X: a\r\n'.repeat(count - 2)}\r\n`);
  expect([answer.statusCode, answer.body.includes(`at most ${MAX_HEADERS} headers`)]).toEqual([status, status === 431]);
});

test('headers can be as long as nginx forwards them', async () => {
  const headers = [1, 2, 3, 4].map((n) => `X-${n}: ${'a'.repeat(8_000)}\r\n`).join('');
  expect((await exchange(post('{"content":"a"}', headers + CLOSE))).statusCode).toBe(201);
});
