// Slow clients, or too many, at nginx: other clients are still served.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { openStack } from '../support/open-stack.ts';

const dir = temporaryFolder('slow');
let sockets: Socket[] = [];
const stack = await openStack({ dir, instances: 1 });
afterEach(() => {
  for (const socket of sockets) socket.destroy();
  sockets = [];
});

/** Opens connections, sends the same data over each, and reads nothing. */
async function open(count: number, text: string): Promise<Socket[]> {
  const opened: Socket[] = [];
  for (let i = 0; i < count; i++) {
    const socket = connect({ host: '127.0.0.1', port: stack.nginx.port });
    socket.on('error', () => {});
    sockets.push(socket);
    opened.push(socket);
    await once(socket, 'connect');
    if (text !== '') socket.write(text);
  }
  return opened;
}

type Answer = { readonly status: number | undefined; readonly retryAfter: string | undefined; readonly body: unknown };

/** Saves a content over a new connection, optionally from another address. */
async function save(content: string, localAddress?: string, path = '/v1/items'): Promise<Answer> {
  const body = path === '/v1/items' ? { content } : { items: [{ content }] };
  const outgoing = request(`${stack.url}${path}`, {
    method: 'POST',
    agent: false,
    headers: { 'content-type': 'application/json' },
    ...(localAddress === undefined ? {} : { localAddress }),
  });
  outgoing.end(JSON.stringify(body));
  const incoming = (await once(outgoing, 'response'))[0] as IncomingMessage;
  return { status: incoming.statusCode, retryAfter: incoming.headers['retry-after'], body: await json(incoming) };
}

function openFiles(): number {
  const { userLimits } = process.report.getReport() as { userLimits: { open_files: { soft: number | 'unlimited' } } };
  return userLimits.open_files.soft === 'unlimited' ? Infinity : userLimits.open_files.soft;
}

const head = (path: string, length: number): string =>
  `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: ${length}\r\n\r\n`;
const closed = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    socket.resume().once('close', resolve);
    if (socket.destroyed) resolve();
  });

/** Sends a byte of each body now and then, because nginx disconnects clients that are silent for 10 s. */
function trickle(opened: readonly Socket[]): void {
  const timer = setInterval(() => {
    for (const socket of opened) if (!socket.destroyed && socket.bytesWritten > 0) socket.write(' ');
  }, 3_000);
  onTestFinished(() => clearInterval(timer));
}

test('200 clients with slow headers, bodies or reads: other saves succeed, and silent clients are disconnected', async () => {
  for (let i = 0; i < 40; i++) expect((await save(`${i} `.padEnd(64_000, 'x'))).status).toBe(201);
  // A save that waits for a slow client would succeed 10 s later, when nginx disconnects that client. On a busy
  // machine, the first slow clients leave before the last arrive, so this needs retries.
  await expect.poll(savesBesideSlowOnes, { timeout: 150_000 }).toBeGreaterThan(5);
});

async function savesBesideSlowOnes(): Promise<number> {
  const heads = await open(70, 'POST /v1/items HTTP/1.1\r\nHost: x\r\nX-Slow: ');
  const bodies = await open(70, `${head('/v1/items', 400_000)}{"content":"${'x'.repeat(100_000)}`);
  const left = Promise.all([...heads, ...bodies].map(closed));
  const readers = await open(60, 'GET /v1/items?limit=1000 HTTP/1.1\r\nHost: x\r\n\r\n');
  const slow = [...heads, ...bodies, ...readers];
  const areAllThere = () => slow.every(({ destroyed }) => !destroyed);
  let passed = 0;
  for (let i = 0; i < 100 && areAllThere(); i++) {
    expect((await save(randomUUID())).status).toBe(201);
    if (areAllThere()) passed++;
  }
  await left;
  return passed;
}

const held = (): Socket[] => sockets.filter(({ destroyed }) => !destroyed);

/**
 * Opens requests until `count` are waiting at nginx. Earlier ones can be gone: on a busy machine they time out, and one
 * that arrives after the test's save gets the 429 that was meant for the save.
 */
async function holdInAll(count: number, text: string): Promise<void> {
  for (const socket of held()) if (socket.readableLength > 0) socket.destroy();
  await open(count - held().length, text);
}

test('the 4,001st concurrent request of one address gets 429, and another address is served', async () => {
  trickle(sockets);
  const oneMore = async () => {
    await holdInAll(4_000, `${head('/v1/items', 100)}{`);
    return save(randomUUID());
  };
  await oneMore();
  await expect.poll(oneMore, eventually).toMatchObject({
    status: 429,
    retryAfter: '1',
    body: { code: 'rate-limited', type: '/problems/rate-limited', title: 'Too many requests', status: 429 },
  });
  expect((await save('from elsewhere', '127.0.0.2')).status).toBe(201);
  for (const socket of held().slice(0, 10)) socket.destroy();
  await expect.poll(async () => (await save(randomUUID())).status, eventually).toBe(201);
});

test('the 101st concurrent large body of one address gets 429, and its small ones are saved', async () => {
  trickle(sockets);
  await open(50, `${head('/v1/items', 400_000)}{`);
  const oneMore = async () => {
    await holdInAll(100, `${head('/v1/items/batch', 8_000_000)}{`);
    return (await save('x'.repeat(400_000))).status;
  };
  await expect.poll(oneMore, eventually).toBe(429);
  expect((await save('in a batch', undefined, '/v1/items/batch')).status).toBe(200);
  expect((await save('beside them')).status).toBe(201);
});

// The limit of open files, which is the same for nginx.
const IDLE = Math.min(10_000, openFiles() - 2_000);
test(`with ${IDLE} idle connections, saves succeed`, async () => {
  await open(IDLE, '');
  for (let i = 0; i < 20; i++) expect((await save(`among idle ones ${i}`)).status).toBe(201);
});

test(`with ${IDLE} clients that never finish their headers and reconnect, saves succeed`, async () => {
  const half = 'POST /v1/items HTTP/1.1\r\nHost: x\r\nX-Slow: ';
  let isOver = false;
  onTestFinished(() => {
    isOver = true;
  });
  const again = async (): Promise<void> => {
    if (isOver) return;
    const [socket] = await open(1, half).catch(() => []);
    socket?.once('close', () => void again());
  };
  for (const socket of await open(IDLE, half)) {
    socket.once('close', () => void again());
    if (socket.destroyed) void again();
  }
  for (let i = 0; i < 40; i++) expect((await save(`among half ones ${i}`)).status).toBe(201);
  // The log line of nginx when it drops idle connections, also those of other clients.
  expect(readFileSync(join(dir, 'logs', 'nginx.log'), 'utf8')).not.toContain('worker_connections are not enough');
});

const eventually = { timeout: 30_000, interval: 100 };
