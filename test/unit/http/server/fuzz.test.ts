// Random bytes over a real socket: no 5xx, and the service keeps running.
import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { fuzzRuns } from '../../../support/fuzz.ts';
import { hostileBytes } from '../../../support/hostile-bytes.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();
await service.app.listen({ host: '127.0.0.1', port: 0 });
const { port } = service.app.server.address() as AddressInfo;

/** The response to these requests on one connection, until it closes. */
async function answersTo(requests: string): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true });
  let received = '';
  socket.on('data', (data) => (received += data.toString('latin1')));
  socket.on('error', () => {});
  const closed = once(socket, 'close');
  socket.end(Buffer.from(requests, 'latin1'));
  await closed;
  return received;
}

test('any input gets a success, a client error or no response', async () => {
  await fc.assert(
    fc.asyncProperty(hostileBytes, async (requests) => {
      const received = await answersTo(requests);
      const statuses = [...received.matchAll(/^HTTP\/1\.1 (\d{3})/gm)].map(([, status]) => Number(status));
      expect(statuses.filter((status) => status >= 500)).toEqual([]);
      expect(received === '' || received.startsWith('HTTP/1.1 ')).toBe(true);
    }),
    fuzzRuns(300),
  );
  expect(service.lines().filter(({ level }) => level === 'error' || level === 'fatal')).toEqual([]);
  expect((await service.get('/livez')).statusCode).toBe(200);
  await expect
    .poll(() => new Promise((resolve) => service.app.server.getConnections((_e, count) => resolve(count))))
    .toBe(0);
});
