// One request to an endpoint: connections, the address guard, certificates and proxies. Every name leads to loopback.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { getEventListeners, once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect, createServer as createTcpServer, type LookupFunction, type Socket } from 'node:net';
import { pipeline, Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ProblemError, UnreachableError } from '../../../client/errors.ts';
import { Connection } from '../../../src/push/connection.ts';
import { proxyFor, proxyIn } from '../../../src/push/proxy.ts';
import { loadPushConfig } from '../../../src/push/push-config.ts';
import { agentFor, type Network } from '../../../src/push/endpoint-agent.ts';
import { ServiceChannels } from '../../../src/push/service-channel.ts';
import { certifyIn } from '../../support/certificates.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { listenOn, endpointOf, startEndpoint } from '../../support/push.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const dir = temporaryFolder('push');
const files: Record<string, string> = {};
function certify(name: string, ca?: string, keyKind?: string) {
  const { cert, key } = certifyIn(dir, name, ca, keyKind);
  Object.assign(files, { [`${name}.crt`]: cert, [`${name}.key`]: key });
  return { cert, key };
}
const ca = certify('ca').cert;
const server = certify('server', 'ca');
certify('client', 'ca');
certify('stranger');

const lookup: LookupFunction = (name, _options, callback) => {
  if (name === 'unknown.test') callback(Object.assign(new Error(name), { code: 'ENOTFOUND' }), []);
  else callback(null, [{ address: '127.0.0.1', family: 4 }]);
};

/** Returns a function that sends a request, and returns its status or why it has none. */
function senderTo(push: object, proxy: Network['proxy'] = null) {
  const endpoint = endpointOf({ timeoutSeconds: 300, ...push }, files);
  const connection = new Connection(agentFor(endpoint, { lookup, proxy }), endpoint.timeoutSeconds);
  onTestFinished(() => connection.close());
  return async (headers = {}): Promise<number | string> => {
    const answer = await connection.send({ method: 'POST', url: endpoint.url, headers, body: Buffer.from('{}') });
    return answer.status ?? `${answer.wasReached ? 'reached' : 'unreached'}: ${answer.reason}`;
  };
}

// The low bytes of U+010D and U+010A are a line break.
test.each(['Zoë 日本.pdf', 'čĊx-added: 1'])(
  'Content-Disposition with %s keeps its bytes, and adds no header',
  async (name) => {
    using to = await startEndpoint();
    const value = Buffer.from(`attachment; filename="${name}"`).toString('latin1');
    for (const before of [{}, { 'content-length': '2' }])
      expect(await senderTo({ url: to.url })({ ...before, 'content-disposition': value })).toBeLessThan(300);
    const got = to.received.map(({ headers, body }) => [
      headers['content-disposition'],
      headers['x-added'],
      String(body),
    ]);
    expect(got).toEqual([0, 1].map(() => [value, undefined, '{}']));
  },
);

describe('a response', () => {
  test('counts when its head arrives, and the rest holds up no other request', async () => {
    using to = await startEndpoint((response) => response.writeHead(200).write('accepted'));
    const send = senderTo({ url: to.url, concurrency: 1 });
    expect([await send(), await send()]).toEqual([200, 200]);
  });

  test('counts although its body breaks off', async () => {
    using to = await startEndpoint((response) =>
      response.socket?.end('HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nno chunk\r\n'),
    );
    expect(await senderTo({ url: to.url })()).toBe(200);
  });

  test('with a huge body is not read to its end', async () => {
    const sent = Promise.withResolvers<string>();
    const megabyte = Buffer.alloc(1_048_576);
    const body = Array.from({ length: 100 }, () => megabyte);
    using to = await startEndpoint((response) =>
      pipeline(Readable.from(body), response, (error) => sent.resolve(error ? 'cut' : 'whole')),
    );
    expect([await senderTo({ url: to.url })(), await sent.promise]).toEqual([200, 'cut']);
  });

  test('that never ends keeps its connection only until too many are open', async () => {
    using to = await startEndpoint((response) => response.writeHead(200).write('accepted'));
    let closed = 0;
    to.server.on('connection', (socket) => socket.on('close', () => closed++));
    const send = senderTo({ url: to.url });
    expect(new Set(await Promise.all(Array.from({ length: 250 }, () => send())))).toEqual(new Set([200]));
    await expect.poll(() => closed).toBeGreaterThan(0);
  });

  test('that never comes fails after the time limit', async () => {
    using to = await startEndpoint(() => {});
    expect(await senderTo({ url: to.url, timeoutSeconds: 1 })()).toMatch(/: no (answer|connection) within 1 s$/);
  });

  test('that is not HTTP is named', async () => {
    using to = await startEndpoint((response) => response.socket?.end('220 mail server\r\n'));
    expect(await senderTo({ url: to.url })()).toMatch(/^reached: the response is not valid HTTP/);
  });
});

/** Accepts connections, and says nothing. */
async function startSilent() {
  const silent = createTcpServer((socket) => socket.on('error', () => {}).resume());
  onTestFinished(() => void silent.close());
  const address = `127.0.0.1:${await listenOn(silent)}`;
  return { address, connected: once(silent, 'connection') as Promise<[Socket]> };
}

describe('the time limit', () => {
  test('blames no item if the handshake never ends', async () => {
    const { address, connected } = await startSilent();
    useFakeTime();
    const answer = senderTo({ url: `https://${address}`, timeoutSeconds: 10 })();
    await connected;
    vi.advanceTimersByTime(10_000);
    expect(await answer).toBe('unreached: no connection within 10 s');
  });

  test.each([
    ['a new connection', 0],
    ['one that was used before', 1],
  ])('can be due to the item on %s, and closes it', async (_name, answered) => {
    const hanging = Promise.withResolvers<Socket>();
    using to = await startEndpoint((response, _, count) =>
      count > answered ? hanging.resolve(response.socket as Socket) : response.end(),
    );
    useFakeTime();
    const send = senderTo({ url: to.url, timeoutSeconds: 10 });
    for (let n = 0; n < answered; n++) await send();
    const answer = send();
    const socket = await hanging.promise;
    const closed = new Promise((resolve) => socket.once('close', resolve));
    vi.advanceTimersByTime(10_000);
    expect(await answer).toBe('reached: no answer within 10 s');
    await closed;
  });

  test('does not begin again when a request is repeated on a new connection', async () => {
    const repeated = Promise.withResolvers<void>();
    using to = await startEndpoint((response, _, count) => {
      if (count === 1) return response.end();
      if (count === 3) return repeated.resolve();
      vi.advanceTimersByTime(50);
      return response.socket?.resetAndDestroy();
    });
    to.server.keepAliveTimeout = 0;
    useFakeTime();
    const send = senderTo({ url: to.url, timeoutSeconds: 10 });
    await send();
    const answer = send();
    await Promise.race([repeated.promise, answer]);
    vi.advanceTimersByTime(9_950);
    expect(await answer).toMatch(/within 10 s$/);
  });

  test('names a proxy that does not answer', async () => {
    using to = await startEndpoint(undefined, server);
    const { address, connected } = await startSilent();
    useFakeTime();
    const answer = senderTo({ url: to.url, timeoutSeconds: 10 }, proxyIn(address))();
    await connected;
    vi.advanceTimersByTime(9_500);
    expect(await answer).toBe('unreached: the proxy does not answer');
  });

  test('leaves a slow proxy most of the time', async () => {
    using to = await startEndpoint(undefined, server);
    const { address, connected } = await startSilent();
    useFakeTime();
    const answer = senderTo({ url: to.url, timeoutSeconds: 10 }, proxyIn(address))();
    const [socket] = await connected;
    vi.advanceTimersByTime(8_500);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    expect(await answer).toMatch(/\(status 403\)$/);
  });
});

test.each([
  ['is whole although it comes in pieces', ['no ', 'such ', 'order'], 'no such order'],
  [
    'is kept far beyond what is shown, and no further',
    ['a'.repeat(3_000), 'b'.repeat(3_000)],
    'a'.repeat(3_000) + 'b'.repeat(1_096),
  ],
])('the body of a response %s', async (_name, pieces, kept) => {
  using to = await startEndpoint((response) => {
    response.writeHead(500);
    for (const piece of pieces) response.write(piece);
    response.end();
  });
  useFakeTime();
  const endpoint = endpointOf({ url: to.url }, files);
  const connection = new Connection(agentFor(endpoint, { lookup, proxy: null }), 300);
  onTestFinished(() => connection.close());
  const answer = await connection.send({ method: 'POST', url: endpoint.url, headers: {}, body: Buffer.from('{}') });
  expect(answer.status !== null && String(answer.body)).toBe(kept);
});

test.each([
  [299, 50],
  [300, 500],
])('after the status %i, the rest of a body holds up the result for %i ms', async (status, waitMs) => {
  using to = await startEndpoint((response) => response.writeHead(status).flushHeaders());
  useFakeTime();
  const { promise: head, resolve: onHead } = Promise.withResolvers<unknown>();
  subscribe('http.client.response.finish', onHead);
  onTestFinished(() => void unsubscribe('http.client.response.finish', onHead));
  const answer = senderTo({ url: to.url })();
  await head;
  const resultAfter = (ms: number) => {
    vi.advanceTimersByTime(ms);
    return Promise.race([answer, setImmediate('none')]);
  };
  expect([await resultAfter(waitMs - 1), await resultAfter(1)]).toEqual(['none', status]);
});

test('a result does not wait for more of a body than is kept', async () => {
  using to = await startEndpoint((response) => response.writeHead(500).write('x'.repeat(4_096)));
  useFakeTime();
  expect(await senderTo({ url: to.url })()).toBe(500);
});

test('the body of a response is still read after many requests that have ended', async () => {
  using to = await startEndpoint((response) => response.writeHead(500).end('no such order'));
  useFakeTime();
  const endpoint = endpointOf({ url: to.url }, files);
  const connection = new Connection(agentFor(endpoint, { lookup, proxy: null }), 300);
  onTestFinished(() => connection.close());
  const send = () => connection.send({ method: 'POST', url: endpoint.url, headers: {}, body: Buffer.from('{}') });
  for (let n = 0; n < 250; n++) await send();
  expect(await send()).toMatchObject({ body: Buffer.from('no such order') });
});

describe('a connection', () => {
  test('that the endpoint had closed costs no attempt, however many there are', async () => {
    const used = new Set<Socket | null>();
    let resets = 0;
    using to = await startEndpoint((response) => {
      if (used.has(response.socket)) {
        resets++;
        response.socket?.resetAndDestroy();
      } else {
        used.add(response.socket);
        response.writeHead(204).end();
      }
    });
    useFakeTime();
    const send = senderTo({ url: to.url });
    expect(await Promise.all([send(), send(), send()])).toEqual([204, 204, 204]);
    const statuses = [await send(), await send(), await send(), await send()];
    expect(statuses).toEqual([204, 204, 204, 204]);
    expect(resets).toBeGreaterThan(0);
  });

  test.each([
    [0, 200, 'reached: the connection to the endpoint broke (ECONNRESET)'],
    [300, 200, 200],
  ])(
    'that took %i ms to open, and breaks %i ms after its second request, gives %s',
    async (openMs, breakMs, result) => {
      using to = await startEndpoint((response, _, count) => {
        if (count !== 2) return response.end();
        vi.advanceTimersByTime(breakMs);
        return response.destroy();
      });
      useFakeTime();
      const send = senderTo({ url: to.url });
      const first = send();
      vi.advanceTimersByTime(openMs);
      await first;
      expect(await send()).toBe(result);
    },
  );

  test('that is new and breaks is a failure, and is not repeated', async () => {
    using to = await startEndpoint((response) => response.destroy());
    expect(await senderTo({ url: to.url })()).toBe('reached: the connection to the endpoint broke (ECONNRESET)');
    expect(to.received).toHaveLength(1);
  });

  test('that is idle is closed by us, to an endpoint and to the service, although they would keep it', async () => {
    using to = await startEndpoint((response) => response.end('{"results":[]}'));
    to.server.keepAliveTimeout = 0;
    let closed = 0;
    to.server.on('connection', (socket) => socket.on('close', () => closed++));
    const channels = new ServiceChannels(`http://127.0.0.1:${to.port}`, undefined);
    onTestFinished(() => channels.close());
    await senderTo({ url: to.url })();
    await channels.of('shop', {}).send('settle', {}, { timeoutMs: 300_000 });
    expect(to.received.map(({ headers }) => headers.connection)).toEqual(['keep-alive', 'keep-alive']);
    await expect.poll(() => closed).toBe(2);
  });

  test('carries the body of a GET with its length', async () => {
    using to = await startEndpoint();
    const endpoint = endpointOf({ url: to.url }, files);
    const connection = new Connection(agentFor(endpoint, { lookup, proxy: null }), 300);
    onTestFinished(() => connection.close());
    for (const body of ['a=1', ''])
      await connection.send({ method: 'GET', url: endpoint.url, headers: {}, body: Buffer.from(body) });
    expect(to.received.map(({ headers, body }) => [headers['content-length'], String(body)])).toEqual([
      ['3', 'a=1'],
      [undefined, ''],
    ]);
  });

  test('that we close is not opened again for its request', async () => {
    using to = await startEndpoint((response, _, count) =>
      count === 2 ? connection.close() : response.writeHead(200, { 'content-type': 'text/html' }).end(),
    );
    const endpoint = endpointOf({ url: to.url }, files);
    const connection: Connection = new Connection(agentFor(endpoint, { lookup, proxy: null }), 300);
    onTestFinished(() => connection.close());
    const send = () => connection.send({ method: 'POST', url: endpoint.url, headers: {}, body: Buffer.from('{}') });
    expect(await send()).toMatchObject({ status: 200, type: 'text/html' });
    expect(await send()).toMatchObject({ status: null, wasReached: true });
    expect(to.received).toHaveLength(2);
  });

  test('is not made for a header that HTTP does not allow', async () => {
    using to = await startEndpoint();
    expect(await senderTo({ url: to.url })({ 'x-topic': 'a\nb' })).toMatch(/^reached: the request has a header/);
  });
});

test('a pull at the service ends with its signal', async () => {
  const end = new AbortController();
  using to = await startEndpoint((response) => {
    end.abort();
    response.end('{"deliveries":[]}');
  });
  const channels = new ServiceChannels(`http://127.0.0.1:${to.port}`, undefined);
  onTestFinished(() => channels.close());
  const pull = channels.of('shop', {}).send('pull', {}, { signal: end.signal, timeoutMs: 300_000 });
  await expect(pull).rejects.toThrow('the request was ended');
});

test('a pull at the service is not sent after its signal has ended', async () => {
  using to = await startEndpoint((response) => response.end('{"deliveries":[]}'));
  const channels = new ServiceChannels(`http://127.0.0.1:${to.port}`, undefined);
  onTestFinished(() => channels.close());
  await expect(channels.of('shop', {}).send('pull', {}, { signal: AbortSignal.abort() })).rejects.toThrow('aborted');
  expect(to.received).toEqual([]);
});

test('only pulls at the service get the added fields, and no call leaves a timer or a listener behind', async () => {
  using to = await startEndpoint((response) => response.end('{"results":[]}'));
  const channels = new ServiceChannels(`http://127.0.0.1:${to.port}`, undefined);
  onTestFinished(() => channels.close());
  useFakeTime();
  const { signal } = new AbortController();
  for (const action of ['pull', 'settle'] as const)
    await channels.of('shop', { original: true }).send(action, {}, { signal });
  expect(to.received.map(({ url, headers, body }) => [url, headers.authorization, String(body)])).toEqual([
    ['/v1/subscriptions/shop/pull', undefined, '{"original":true}'],
    ['/v1/subscriptions/shop/settle', undefined, '{}'],
  ]);
  await setImmediate();
  expect([vi.getTimerCount(), getEventListeners(signal, 'abort')]).toEqual([0, []]);
});

test.each([
  ['a refusal has its status and pause', 503, '{}', ProblemError, { status: 503, retryAfterMs: 7_000 }],
  ['half a response is none', 200, '{"deliveries":[', UnreachableError, {}],
  ['silence ends after the time limit', null, '', UnreachableError, { message: expect.stringContaining('time limit') }],
])('for a pull at the service, %s', async (_name, status, text, kind, fields) => {
  using to = await startEndpoint((response) => status && response.writeHead(status, { 'retry-after': '7' }).end(text));
  const channels = new ServiceChannels(`http://127.0.0.1:${to.port}`, undefined);
  onTestFinished(() => channels.close());
  const pull = channels.of('shop', {}).send('pull', {}, { timeoutMs: status === null ? 1 : 300_000 });
  await expect(pull).rejects.toBeInstanceOf(kind);
  await expect(pull).rejects.toMatchObject(fields);
});

test('a pull at the service fails if its connection breaks in the middle of the response', async () => {
  using to = await startEndpoint((response) =>
    response.socket?.end('HTTP/1.1 200 OK\r\ncontent-length: 99\r\n\r\n{"deliveries":['),
  );
  const channels = new ServiceChannels(`http://127.0.0.1:${to.port}`, undefined);
  onTestFinished(() => channels.close());
  await expect(channels.of('shop', {}).send('pull', {}, {})).rejects.toBeInstanceOf(UnreachableError);
});

test('a pull at a service with https:// checks its certificate', async () => {
  using to = await startEndpoint(undefined, server);
  const channels = new ServiceChannels(`https://127.0.0.1:${to.port}`, undefined);
  onTestFinished(() => channels.close());
  await expect(channels.of('shop', {}).send('pull', {}, { timeoutMs: 300_000 })).rejects.toThrow(/certificate/);
});

describe('the address guard', () => {
  test.each(['127.0.0.1', 'receiver.test'])('holds for %s', async (host) => {
    using to = await startEndpoint();
    const url = `http://${host}:${to.port}`;
    expect(await senderTo({ url, allow: [] })()).toMatch(/^unreached: the IP address of the endpoint is not allowed/);
    expect(to.received).toEqual([]);
    expect(await senderTo({ url })()).toBe(200);
  });

  test('holds for an address of IPv6, which Node does not look up', async () => {
    using to = await startEndpoint();
    const url = `http://[::ffff:127.0.0.1]:${to.port}`;
    expect(await senderTo({ url, allow: [] })()).toMatch(/^unreached: the IP address of the endpoint is not allowed/);
  });

  test('says if a name is unknown', async () => {
    expect(await senderTo({ url: 'https://unknown.test' })()).toMatch(
      /^unreached: the host name .* cannot be resolved/,
    );
  });
});

describe('certificates', () => {
  const own = { caFile: 'ca.crt', certFile: 'client.crt', keyFile: 'client.key' };

  test('of a private CA need caFile, and the right name', async () => {
    using to = await startEndpoint(undefined, server);
    expect(await senderTo({ url: to.url })()).toMatch(/^unreached: .* not signed by a trusted CA.*caFile/);
    expect(await senderTo({ url: to.url, caFile: 'stranger.crt' })()).toMatch(/not signed by a trusted CA/);
    expect(await senderTo({ url: `https://other.test:${to.port}`, caFile: 'ca.crt' })()).toMatch(/for another name/);
    expect(await senderTo({ url: to.url, caFile: 'ca.crt' })()).toBe(200);
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)('of the client are sent, or named as missing: %s', async (maxVersion) => {
    const tls = { ...server, ca, requestCert: true, rejectUnauthorized: true, maxVersion };
    using to = await startEndpoint(undefined, tls);
    expect(await senderTo({ url: to.url, caFile: 'ca.crt' })()).toMatch(/client certificate/);
    const stranger = { ...own, certFile: 'stranger.crt', keyFile: 'stranger.key' };
    expect(await senderTo({ url: to.url, ...stranger })()).toMatch(/client certificate/);
    expect(await senderTo({ url: to.url, ...own })()).toBe(200);
  });

  test('can be several in caFile, and that of the client needs none', async () => {
    using to = await startEndpoint(undefined, server);
    files['both.crt'] = `${files['stranger.crt']}${ca}`;
    expect(await senderTo({ url: to.url, caFile: 'both.crt' })()).toBe(200);
    expect(endpointOf({ url: to.url, ...own, caFile: undefined }, files).certificates.key).toBe(files['client.key']);
  });

  test('are not blamed if the port has no TLS', async () => {
    using to = await startEndpoint();
    expect(await senderTo({ url: `https://127.0.0.1:${to.port}` })()).toMatch(/^unreached: .* does not speak TLS/);
  });

  test('must fit their key', () => {
    const url = 'https://receiver.test';
    expect(() => endpointOf({ url, ...own, keyFile: 'stranger.key' }, files)).toThrow(/^stranger.key: .* not the key/);
    expect(() => endpointOf({ url, ...own, keyFile: 'ca.crt' }, files)).toThrow(/^ca.crt: .* a private key/);
  });

  test('of the client are a mistake if their key is too small for TLS', () => {
    certify('weak', 'ca', 'rsa:512');
    const push = { url: 'https://receiver.test', certFile: 'weak.crt', keyFile: 'weak.key' };
    expect(() => endpointOf(push, files)).toThrow(/^weak.crt: it cannot be used \(\w*KEY_TOO_SMALL\)/);
  });

  test.each(['caFile', 'certFile'])('in %s are a mistake if one of them is damaged', (field) => {
    const torn = `${files['client.crt']}-----BEGIN CERTIFICATE-----\ndG9ybg==\n-----END CERTIFICATE-----\n`;
    const push = { url: 'https://receiver.test', ...own, [field]: 'torn' };
    expect(() => endpointOf(push, { ...files, torn })).toThrow(/^torn: it must contain certificates/);
  });
});

/** Connects only to this port of loopback, whatever it is asked for. */
async function startProxy(port: number, status = 200) {
  const asked: string[] = [];
  const proxy = createServer().on('connect', ({ url, headers }: IncomingMessage, socket: Socket) => {
    asked.push(`${url} ${headers['proxy-authorization'] ?? ''}`.trim());
    socket.on('error', () => {}).write(`HTTP/1.1 ${status} Tunnel\r\n\r\n`);
    if (status !== 200) return void socket.end();
    const onward = connect(port, '127.0.0.1').on('error', () => {});
    socket.pipe(onward).pipe(socket);
  });
  const address = `127.0.0.1:${await listenOn(proxy)}`;
  return { address, asked, [Symbol.dispose]: () => void proxy.close() };
}

describe('a proxy', () => {
  test('gets the name and our login, and the endpoint our certificate', async () => {
    const names: unknown[] = [];
    const tls = { ...server, ca, requestCert: true, rejectUnauthorized: true };
    using to = await startEndpoint((response) => {
      names.push((response.socket as TLSSocket).servername);
      response.end();
    }, tls);
    using proxy = await startProxy(to.port);
    const own = { caFile: 'ca.crt', certFile: 'client.crt', keyFile: 'client.key' };
    const send = senderTo({ url: `https://receiver.test:${to.port}`, ...own }, proxyIn(`me:p%40ss@${proxy.address}`));
    expect(await send()).toBe(200);
    expect(proxy.asked).toEqual([`receiver.test:${to.port} Basic ${btoa('me:p@ss')}`]);
    expect(names).toEqual(['receiver.test']);
  });

  test('gets a login only if it has one, also without a password', async () => {
    using to = await startEndpoint(undefined, server);
    using proxy = await startProxy(to.port);
    for (const login of ['', 'token@'])
      expect(await senderTo({ url: to.url, caFile: 'ca.crt' }, proxyIn(login + proxy.address))()).toBe(200);
    expect(proxy.asked.map((line) => /Basic .*/.exec(line)?.[0])).toEqual([undefined, `Basic ${btoa('token:')}`]);
  });

  test('is left out for an endpoint that NO_PROXY names with its port, and not with another one', async () => {
    using to = await startEndpoint(undefined, server);
    using proxy = await startProxy(to.port);
    const push = { url: `https://receiver.test:${to.port}`, caFile: 'ca.crt' };
    const sendExcept = (port: number) => senderTo(push, proxyIn(proxy.address, `receiver.test:${port}`))();
    expect([await sendExcept(to.port), proxy.asked.length]).toEqual([200, 0]);
    expect([await sendExcept(443), proxy.asked.length]).toEqual([200, 1]);
  });

  test('does not replace the checks of address and certificate, except for a name that only it knows', async () => {
    using to = await startEndpoint(undefined, server);
    using proxy = await startProxy(to.port);
    const send = (host: string, more: object) =>
      senderTo({ url: `https://${host}:${to.port}`, caFile: 'ca.crt', ...more }, proxyIn(proxy.address))();
    for (const host of ['127.0.0.1', 'receiver.test']) expect(await send(host, { allow: [] })).toMatch(/not allowed/);
    expect(proxy.asked).toEqual([]);
    expect(await send('other.test', {})).toMatch(/^unreached: .* for another name/);
    expect(await send('127.0.0.1', {})).toBe(200);
    expect(await send('unknown.test', { allow: [] })).toBe(200);
  });

  test('that refuses does not keep its connection', async () => {
    using to = await startEndpoint(undefined, server);
    const { address, connected } = await startSilent();
    const answer = senderTo({ url: to.url }, proxyIn(address))();
    const [socket] = await connected;
    const closed = new Promise((resolve) => socket.once('close', resolve));
    socket.write('HTTP/1.1 300 Elsewhere\r\n\r\n');
    expect(await answer).toMatch(/\(status 300\)$/);
    await closed;
  });

  test('is named in its failures', async () => {
    using to = await startEndpoint(undefined, server);
    const send = (address: string, timeoutSeconds = 300) =>
      senderTo({ url: to.url, caFile: 'ca.crt', timeoutSeconds }, proxyIn(address))();
    using wantsLogin = await startProxy(to.port, 407);
    using refuses = await startProxy(to.port, 403);
    const closes = createTcpServer((socket) => socket.destroy());
    const isUntrusted = createTlsServer(server);
    onTestFinished(() => void [closes, isUntrusted].map((one) => one.close()));
    expect(await send(wantsLogin.address)).toMatch(/^unreached: the proxy wants another user or password/);
    expect(await send(refuses.address)).toBe('unreached: the proxy does not connect to the endpoint (status 403)');
    expect(await send(`127.0.0.1:${await listenOn(closes)}`)).toMatch(/^unreached: no connection to the proxy/);
    expect(await send(`https://127.0.0.1:${await listenOn(isUntrusted)}`)).toMatch(/the proxy \(UNABLE_TO_VERIFY/);
    expect(await send(`socks5://${refuses.address}`)).toMatch(/^unreached: HTTPS_PROXY must be like/);
    expect(to.received).toEqual([]);
  });

  test.each([
    ['https://erp.corp.example', 'corp.example', false],
    ['https://corp.example', '.corp.example:443', false],
    ['https://erp.corp.example', '10.2.0.0/16', true],
    ['https://erp.corp.example', 'a.example, .CORP.example', false],
    ['https://erp.corp.example:8443', '*.corp.example:8443', false],
    ['https://erp.corp.example', 'corp.example:8443', true],
    ['https://notcorp.example', 'corp.example', true],
    ['https://10.2.3.4', '10.2.0.0/16', false],
    ['https://10.3.3.4', '10.2.0.0/16,fd00::/8,3.4', true],
    ['https://[fd00::1]', 'fd00::1', false],
    ['https://a.example', '*', false],
    ['http://10.2.3.4', '', false],
  ])('for %s with NO_PROXY=%s: %s', (url, exceptions, isUsed) => {
    expect(proxyFor(new URL(url), proxyIn('proxy.example:3128', exceptions)) !== null).toBe(isUsed);
  });

  test('is set in upper or lower case, beside the variables of other programs', () => {
    const env = { ITEMS_URL: 'http://api:3000', HTTP_PROXY: 'other:1', no_proxy: 'corp.example' };
    for (const name of ['HTTPS_PROXY', 'https_proxy']) {
      const { proxy } = loadPushConfig({ ...env, [name]: 'http://proxy.example:3128' }, () => '');
      expect([proxy?.url?.host, proxy?.except]).toEqual(['proxy.example:3128', ['corp.example']]);
    }
    const upper = { ...env, HTTPS_PROXY: 'proxy.example', NO_PROXY: 'erp.example' };
    expect(loadPushConfig(upper, () => '').proxy?.except).toEqual(['erp.example']);
    expect(loadPushConfig({ ...env, HTTPS_PROXY: '' }, () => '').proxy).toBeNull();
  });
});
