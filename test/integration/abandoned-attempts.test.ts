// nginx gives up on a slow instance and closes the connection. The instance reads the request later, and saves the item.
// The retry of nginx must still get 201.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, inject, test } from 'vitest';
import { loginSettings } from '../../stack/secrets.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SOURCES_FILE = join(temporaryFolder('attempts'), 'sources.json');
writeFileSync(SOURCES_FILE, JSON.stringify({ sources: { open: { verify: 'none', timeout: '30s' } } }));

const service = new ServiceProcess({
  REDIS_SENTINELS: inject('sentinels'),
  ...loginSettings(inject('secrets'), 'service'),
  REDIS_KEY_PREFIX: `test-${randomUUID()}:`,
  TRUST_PROXY: '127.0.0.1',
  SOURCES_FILE,
});
const url = await service.ready();

const ENDS = {
  closed: (socket: Socket) => socket.destroy(),
  reset: (socket: Socket) => socket.resetAndDestroy(),
};

/** Sends a request on a new connection, and ends that before the instance has accepted it. */
async function abandon(path: string, body: string, attemptId: string, end: (socket: Socket) => void): Promise<void> {
  service.kill('SIGSTOP');
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  const head = [`POST ${path} HTTP/1.1`, 'host: localhost', 'content-type: application/json'];
  const request = [...head, `x-attempt-id: ${attemptId}`, `content-length: ${body.length}`, '', body].join('\r\n');
  await new Promise((resolve) => socket.write(request, resolve));
  end(socket);
  await once(socket, 'close');
  service.kill('SIGCONT');
}

const isListed = async (text: string): Promise<boolean> =>
  (await (await fetch(`${url}/v1/items?limit=1000`)).text()).includes(text);

test.for([
  ['/v1/sources/open', 'closed'],
  ['/v1/sources/open', 'reset'],
  ['/v1/items', 'closed'],
  ['/v1/items', 'reset'],
] as const)('%s, after the connection was %s', async ([path, end]) => {
  const [content, attemptId] = [randomUUID(), randomUUID()];
  const body = JSON.stringify({ content });
  await abandon(path, body, attemptId, ENDS[end]);
  await expect.poll(() => isListed(content)).toBe(true);

  const headers = { 'content-type': 'application/json', 'x-attempt-id': attemptId };
  expect((await fetch(`${url}${path}`, { method: 'POST', headers, body })).status).toBe(201);
});
