// What arrives through nginx when some items of a batch need a retry.
import { connect } from 'node:net';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { buildStreamApp } from '../../src/http/app.ts';
import { ServiceFailure } from '../../src/model/errors.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { Nginx } from '../../stack/nginx.ts';
import { Ports } from '../../stack/ports.ts';
import { opened } from '../support/ending.ts';
import { LineClient } from '../support/line-client.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { createTestApp } from '../support/test-app.ts';

const SOON = { interval: 5, timeout: 120_000 };
const BAD = '{"content":"bad"}\n';

const ports = await opened(Ports.reserve());
const instance = { host: '127.0.0.1', port: await ports.get('api'), streamPort: await ports.get('streams') };
const batches = await opened(createTestApp());
const streams = await opened(createTestApp({}, buildStreamApp));
await batches.app.listen({ host: instance.host, port: instance.port });
await streams.app.listen({ host: instance.host, port: instance.streamPort });
const dir = temporaryFolder('nginx');
const nginx = await opened(Nginx.create({ launcher: new LocalLauncher(dir), dir, ports, instances: [instance] }));
await nginx.start();
await nginx.ready();

beforeEach(() => {
  for (const { items } of [batches, streams]) {
    items.reset();
    const decide = items.onSave;
    items.onSave = (request) =>
      request.item.content.text === 'bad' ? Promise.reject(new ServiceFailure('storage-full', 'x')) : decide(request);
  }
});
afterEach(() => vi.useRealTimers());

test('a batch gets 507 with its results', async () => {
  const body = '{"items":[{"content":"a"},{"content":"bad"}]}';
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${nginx.url}/v1/items/batch`, { method: 'POST', headers, body });
  expect([response.status, response.headers.get('retry-after')]).toEqual([507, '1']);
  expect(await response.json()).toMatchObject({ results: [{ status: 201 }, { status: 507 }] });
});

test('a long stream gets 507 with its results, also if its client reads only after it has sent everything', async () => {
  const lines = Array.from({ length: 20_000 }, (_, n) => `{"content":"${`${n}`.padEnd(1_000)}"}\n`);
  const body = BAD + lines.join('');
  const socket = connect(Number(new URL(nginx.url).port), instance.host).pause();
  const head = `POST /v1/items/batch HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: application/x-ndjson`;
  await new Promise((resolve) => socket.write(`${head}\r\nContent-Length: ${body.length}\r\n\r\n${body}`, resolve));
  const response = (await socket.toArray()).join('');
  expect(response).toMatch(/^HTTP\/1\.1 507 .*retry-after: 1\r\n.*"results":\[\{"status":507/is);
  expect(response.slice(-9)).toBe(']}\r\n0\r\n\r\n');
  expect(streams.items.saves.length).toBeLessThan(lines.length);
});

test('a slow upload without a length gets its status after the last line', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  using client = new LineClient(nginx.url, { prefer: '' });
  client.sendContent('a');
  await vi.waitFor(() => expect(streams.items.saves).toHaveLength(1), SOON);
  vi.advanceTimersByTime(600_000);
  client.outgoing.end(BAD);
  expect((await client.head()).statusCode).toBe(507);
});
