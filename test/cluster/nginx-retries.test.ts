// What nginx does when instances break off, accept nothing or are not ready. It retries in rounds: in production, its list
// of instances follows DNS, and each change ends all waiting attempts. Here one instance stands for a changed list.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request as httpRequest, type IncomingMessage, type RequestListener } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { connect, createServer as createTcpServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { beforeEach, describe, expect, test } from 'vitest';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { Nginx } from '../../stack/nginx.ts';
import { Ports } from '../../stack/ports.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd, opened } from '../support/ending.ts';
import { post } from '../support/http-load.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const HOST = '127.0.0.1';
const ROUNDS = 4;
const LINES = { 'content-type': 'application/x-ndjson' };

type Upstream = { readonly host: string; readonly port: number; readonly streamPort: number };
let ports: Ports;
let nginx: Nginx;
let instance: Upstream;
/** The failures that nginx has reported, as status and request line. */
let reports: string[];

async function upstream(name: string): Promise<Upstream> {
  return { host: HOST, port: await ports.get(name), streamPort: await ports.get(`${name}-streams`) };
}

beforeEach(async () => {
  ports = await opened(Ports.reserve());
  instance = await upstream('instance');
  reports = [];
});

async function startNginx(...others: readonly Upstream[]): Promise<void> {
  const dir = temporaryFolder('nginx');
  const instances = [...others, instance];
  nginx = await opened(Nginx.create({ launcher: new LocalLauncher(dir), dir, ports, instances }));
  await nginx.start();
  await nginx.ready();
}

/** Responds as the instance. */
async function listen(respond: RequestListener): Promise<void> {
  const server = createServer((request, response) => {
    const status = /^\/problem\/failed-request\?status=(\d+)&seconds=[\d.]+$/.exec(request.url ?? '')?.[1];
    if (status === undefined) return respond(request, response);
    reports.push(`${status} ${String(request.headers['x-refused-request'])}`);
    response.writeHead(403).end();
  });
  atEnd(() => server.close().closeAllConnections());
  await once(server.listen(instance.port, HOST), 'listening');
}

/** `offer` is its status when nginx asks who takes a stream. Returns the number of connections that it has got. */
async function listenForStreams(
  respond: NonNullable<Parameters<typeof createHttp2Server>[1]>,
  { offer = 204, port = instance.streamPort } = {},
): Promise<() => number> {
  let connections = 0;
  const server = createHttp2Server((request, response) => {
    if (request.url !== '/stream-address') return respond(request, response);
    response.writeHead(offer, offer === 204 ? { 'x-stream-address': `${HOST}:${port}` } : {}).end();
  }).on('connection', () => connections++);
  atEnd(() => void server.close());
  await once(server.listen(port, HOST), 'listening');
  return () => connections;
}

const LONG = '{"content":"a"}\n'.repeat(5_000);

async function sendStream(body: string): Promise<[status: number, text: string]> {
  const answer = await fetch(`${nginx.url}/v1/items/batch`, { method: 'POST', headers: LINES, body });
  return [answer.status, await answer.text()];
}

const echoAtEnd: Parameters<typeof listenForStreams>[0] = (request, response) =>
  void text(request).then((body) => response.end(body));

/** Closes the connection of this many requests before it responds. Records the attempt id and URL of each. */
async function instanceThatDies(times: number): Promise<string[]> {
  const attempts: string[] = [];
  await listen((request, response) => {
    attempts.push(`${request.headers['x-attempt-id']?.toString()} ${request.url}`);
    if (attempts.length <= times) request.socket.destroy();
    else response.writeHead(201, { 'content-type': 'application/json' }).end('{}');
  });
  return attempts;
}

/** Listens, accepts nothing, and has a full backlog. */
async function silentListener(): Promise<void> {
  const program = `require('node:net').createServer().listen({ port: ${instance.port}, host: '${HOST}', backlog: 1 }, () => console.log())`;
  const child: ChildProcess = spawn(process.execPath, ['--eval', program], { stdio: ['ignore', 'pipe', 'inherit'] });
  atEnd(() => child.kill('SIGKILL'));
  await once(child.stdout!, 'data');
  child.kill('SIGSTOP');
  const sockets: Socket[] = Array.from({ length: 8 }, () => connect(instance.port, HOST).on('error', () => {}));
  atEnd(() => sockets.forEach((socket) => socket.destroy()));
  // A listener takes one more than its backlog.
  const isFull = () => sockets.filter(({ readyState }) => readyState === 'open').length >= 2;
  await waitFor(isFull, { what: 'not full' });
}

describe('one instance', () => {
  beforeEach(() => startNginx());

  test.each(['/v1/items', '/v1/items/batch?a=b'])(
    'a request to %s that kills three instances in a row gets a response from the fourth',
    async (path) => {
      const attempts = await instanceThatDies(ROUNDS - 1);
      const headers = { 'content-type': 'application/json' };
      expect((await fetch(nginx.url + path, { method: 'POST', headers, body: '{}' })).status).toBe(201);
      expect(attempts).toHaveLength(ROUNDS);
      expect(new Set(attempts).size).toBe(1);
      expect(attempts[0]?.split(' ')[1]).toBe(path);
    },
  );

  test('an instance that is not ready may take a webhook in two rounds, because one can end early', async () => {
    const mayTake: boolean[] = [];
    await listen((request, response) => {
      mayTake.push('x-last-attempt' in request.headers);
      if (mayTake.filter(Boolean).length < 2) request.socket.destroy();
      else response.end();
    });
    expect((await fetch(`${nginx.url}/v1/sources/shop`, { method: 'POST', body: '{}' })).status).toBe(200);
    expect(mayTake).toEqual([false, false, true, true]);
  });

  test('an instance learns of a webhook that is too large, but never gets it as an empty one', async () => {
    const lengths: unknown[] = [];
    await listen((request, response) => {
      if (lengths.push(request.headers['content-length']) === 3) request.socket.destroy();
      else response.writeHead(413).end();
    });
    const body = new Blob([new Uint8Array(9_000_000)]);
    for (const sent of [body, body.stream(), body]) {
      const answer = await fetch(`${nginx.url}/v1/sources/shop/paid`, { method: 'POST', body: sent, duplex: 'half' });
      expect(answer.status).toBe(413);
    }
    expect(lengths).toEqual(['9000000', '8388609', '9000000']);
  });

  test('Firehose gets no 413 if that instance dies, because it would drop its batch', async () => {
    await listen((request) => request.socket.destroy());
    const request = { method: 'POST', headers: { 'x-amz-firehose-request-id': 'r1' }, body: new Uint8Array(9_000_000) };
    expect((await fetch(`${nginx.url}/v1/sources/firehose`, request)).status).toBe(502);
    await expect.poll(() => reports).toEqual(['502 POST /v1/sources/firehose HTTP/1.1']);
  });

  test('after the fourth attempt nginx gives up', async () => {
    const attempts = await instanceThatDies(Number.POSITIVE_INFINITY);
    const answer = await post(nginx.url, 'a');
    expect([answer.status, answer.headers.get('retry-after')]).toEqual([502, '1']);
    expect(await answer.json()).toMatchObject({ code: 'bad-gateway' });
    expect(attempts).toHaveLength(ROUNDS);
    await expect.poll(() => reports).toEqual(['502 POST /v1/items HTTP/1.1']);
  });

  test.each(['/v1/items/batch', '/v1/sources/shop/'])('a 502 at %s is a problem, and is reported', async (path) => {
    await instanceThatDies(Number.POSITIVE_INFINITY);
    const answer = await fetch(nginx.url + path, { method: 'POST', body: '{}' });
    expect([answer.status, await answer.json()]).toMatchObject([502, { code: 'bad-gateway' }]);
    await expect.poll(() => reports).toEqual([`502 POST ${path} HTTP/1.1`]);
  });

  test.each(['failed-request?status=502&seconds=0', 'failed?status=502&seconds=0'])(
    'no client can report a failure with /problem/%s',
    async (path) => {
      const attempts = await instanceThatDies(0);
      expect([(await fetch(`${nginx.url}/problem/${path}`)).status, attempts, reports]).toEqual([404, [], []]);
    },
  );

  test('nginx also gives up if no address accepts a connection', async () => {
    await silentListener();
    let logged: { readonly upstream: string; readonly durationSeconds: number };
    do {
      const answer = await post(nginx.url, 'a');
      expect([answer.status, answer.headers.get('retry-after')]).toEqual([504, '1']);
      expect(await answer.json()).toMatchObject({ code: 'gateway-timeout' });
      const requestId = String(answer.headers.get('x-request-id'));
      const line = await waitFor(() => nginx.lastLogLines().find((one) => one.includes(requestId)), {
        what: 'no line in the access log',
      });
      logged = JSON.parse(line) as typeof logged;
      // After 10 s, there are no further rounds.
    } while (logged.durationSeconds >= 10);
    expect(logged.upstream).toBe(Array.from({ length: ROUNDS }, () => `${HOST}:${instance.port}`).join(' : '));
  });

  test('a stream gets no further round, because nginx does not store its lines', async () => {
    const attempts = await instanceThatDies(0);
    let begun = 0;
    await listenForStreams((request) => {
      begun++;
      request.stream.session?.destroy();
    });
    const options = { method: 'POST', headers: LINES, body: '{"content":"a"}\n' };
    expect((await fetch(`${nginx.url}/v1/items/batch`, options)).status).toBe(502);
    expect([begun, attempts]).toEqual([1, []]);
    await expect.poll(() => reports).toEqual(['502 POST /v1/items/batch HTTP/1.1']);
  });

  test('each stream has a connection of its own, because a kept one would lead to an instance that is stopping', async () => {
    const connections = await listenForStreams(echoAtEnd);
    for (let i = 0; i < 10; i++) await sendStream('a\n');
    expect(connections()).toBe(10);
  });

  test.each([401, 404, 503])('gets a long stream although it has responded to the question with %i', async (offer) => {
    await listenForStreams(echoAtEnd, { offer });
    expect(await sendStream(LONG)).toEqual([200, LONG]);
  });

  test('headers with an underscore reach the service, because webhook senders choose their names', async () => {
    await listen((request, response) => response.end(request.headers['api_key']));
    const answer = await fetch(`${nginx.url}/v1/sources/demo`, { method: 'POST', headers: { api_key: 'secret' } });
    expect(await answer.text()).toBe('secret');
  });

  test('every name that HTTP allows reaches the service as it was written', async () => {
    await listen((request, response) => response.end(JSON.stringify(request.rawHeaders)));
    const names = ['X-GitHub-Event', 'PAYPAL-AUTH-ALGO', 'Shop.Id', "x!#$%&'*+^`|~"];
    const headers = names.map((name): [string, string] => [name, '1']);
    const answer = await fetch(`${nginx.url}/v1/sources/demo`, { method: 'POST', headers });
    expect(await answer.json()).toEqual(expect.arrayContaining(names));
  });
});

describe('beside an instance that resets its streams, as the system does when their port closes,', () => {
  /** The attempt ids that reached the other instance, which responds with the body. */
  let attempts: unknown[];
  let resets: number;

  beforeEach(async () => {
    [attempts, resets] = [[], 0];
    const closing = await upstream('closing');
    const server = createTcpServer((socket) =>
      socket.once('data', () => {
        resets++;
        socket.resetAndDestroy();
      }),
    );
    atEnd(() => void server.close());
    await once(server.listen(closing.streamPort, HOST), 'listening');
    await listenForStreams((request, response) => {
      attempts.push(request.headers['x-attempt-id']);
      void text(request).then((body) => response.end(body));
    });
    await startNginx(closing);
  });

  /** Sends a stream, whose body follows its headers, until it meets that instance. Returns the response. */
  async function sendUntilReset(body: string): Promise<[status: number | undefined, text: string]> {
    const headers = { ...LINES, 'content-length': body.length, expect: '100-continue' };
    for (;;) {
      attempts = [];
      const sending = httpRequest(`${nginx.url}/v1/items/batch`, { method: 'POST', headers, agent: false });
      sending.once('continue', () => sending.end(body));
      const [response] = (await once(sending, 'response')) as [IncomingMessage];
      const echo = await text(response);
      if (resets > 0) return [response.statusCode, echo];
    }
  }

  test.each([16, 20_000, 59_984, 60_000, 400_000])('a stream of %i bytes goes to the other instance', async (bytes) => {
    const body = '{"content":"a"}\n'.repeat(bytes / 16);
    expect(await sendUntilReset(body)).toEqual([200, body]);
    expect(attempts).toEqual([expect.stringMatching(/^[0-9a-f]{32}$/)]);
  });
});

test('an instance that is stopping gets no long stream, although its port is still open', async () => {
  const stopping = await upstream('stopping');
  await listenForStreams(({ stream }) => stream.session?.destroy(), { offer: 503, port: stopping.streamPort });
  await listenForStreams(echoAtEnd);
  await startNginx(stopping);
  for (let i = 0; i < 10; i++) expect(await sendStream(LONG)).toEqual([200, LONG]);
});

test('beside an instance that is not ready, the ready one gets all requests and streams, and without it they get 503', async () => {
  const unready = await upstream('unready');
  const service = new ServiceProcess({
    PORT: `${unready.port}`,
    STREAM_PORT: `${unready.streamPort}`,
    REDIS_URL: `redis://${HOST}:${await ports.get('no-redis')}`,
    TRUST_PROXY: 'loopback',
    // Longer than nginx waits.
    SAVE_DEADLINE_MS: '300000',
  });
  await startNginx(unready);
  const url = await service.url();
  const hasReason = async () => (await (await fetch(`${url}/readyz`)).text()).includes('REDIS_URL');
  await service.until(hasReason, 'it does not know what is wrong');
  const answer = await post(nginx.url, 'a');
  expect([answer.status, answer.headers.get('retry-after')]).toEqual([503, '1']);
  expect(await answer.json()).toMatchObject({ code: 'store-unavailable', detail: expect.stringContaining('ready') });

  await listen((request, response) => request.resume().on('end', () => response.writeHead(201).end()));
  await listenForStreams((request, response) => request.pipe(response));
  for (let i = 0; i < 20; i++) {
    expect((await post(nginx.url, `item ${i}`)).status).toBe(201);
    const echo = await fetch(`${nginx.url}/v1/items/batch`, { method: 'POST', headers: LINES, body: 'a\n' });
    expect([echo.status, await echo.text()]).toEqual([200, 'a\n']);
  }
});
