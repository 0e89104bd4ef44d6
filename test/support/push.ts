// Endpoints on loopback, the files that describe them, and push workers for tests.
import { lookup } from 'node:dns';
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, type ServerOptions } from 'node:https';
import type { AddressInfo, Server as NetServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { FileError } from '../../src/lib/json-file/json-file.ts';
import { createLogger } from '../../src/lib/observability/logger.ts';
import { readEndpoints, type Endpoint } from '../../src/features/push-request/read-endpoints.ts';
import { readSigners } from '../../src/features/push-request/signers.ts';
import { LargeItems } from '../../src/push/large-items.ts';
import { createPushMetrics } from '../../src/push/push-metrics.ts';
import { PushWorker } from '../../src/push/push-worker.ts';
import { EndpointReports } from '../../src/push/endpoint-reports.ts';
import { ServiceChannels } from '../../src/push/service-channel.ts';

export const secretOf = (byte: number): string => `whsec_${Buffer.alloc(32, byte).toString('base64')}`;
export const SECRET = secretOf(1);
export const PUSH_KEY = 'k'.repeat(32);

type Files = Readonly<Record<string, string>>;

/** Reads `files` as if they were in /etc. */
export const readerOf =
  (files: Files) =>
  (path: string): string => {
    const text = files[path.replace('/etc/', '')];
    if (text === undefined) throw new FileError('it cannot be read: ENOENT');
    return text;
  };

export function endpointsIn(subscriptions: object, files: Files = {}): ReturnType<typeof readEndpoints> {
  const all = { 'subscriptions.json': JSON.stringify({ subscriptions }), 'a.secret': SECRET, ...files };
  const paths = { subscriptions: '/etc/subscriptions.json', sources: '/etc/sources.json', allowsLoopback: true };
  const signers = readSigners(paths.sources, readerOf(all), null);
  return readEndpoints({ ...paths, signers }, readerOf(all));
}

/** The endpoint for this `push`, on loopback. Throws its mistake. */
export function endpointOf(push: object, files: Files = {}): Endpoint {
  const found = endpointsIn({ a: { push: { secretFile: 'a.secret', allow: ['127.0.0.1'], ...push } } }, files).get('a');
  if (found === undefined || 'mistake' in found) throw new Error(found?.mistake);
  return found;
}

export type Received = {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
};

/** Listens on a free port of loopback, and returns it. */
export async function listenOn(server: NetServer): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** A server that keeps its requests. `answer` responds to each. */
export async function startEndpoint(
  answer: (response: ServerResponse, request: Received, count: number) => unknown = (response) => response.end(),
  tls?: ServerOptions,
) {
  const received: Received[] = [];
  const server: Server = tls === undefined ? createServer() : createTlsServer(tls);
  server.on('request', (request, response) => {
    const { method = '', url = '', headers } = request;
    const keep = (body: Buffer): unknown => {
      const one = { method, url, headers, body };
      return answer(response, one, received.push(one));
    };
    buffer(request).then(keep, () => {});
  });
  const port = await listenOn(server);
  const close = (): void => {
    server.close();
    server.closeAllConnections();
  };
  const url = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}/hooks`;
  return { server, port, url, received, [Symbol.dispose]: close };
}

/** The push worker of a subscription. */
export function startWorker(baseUrl: string, name: string, endpoint: Endpoint, shared?: LargeItems) {
  const metrics = createPushMetrics({ connections: [], buildInfo: { version: '1', node: '24' } });
  const channels = new ServiceChannels(baseUrl, PUSH_KEY);
  const reports = new EndpointReports(baseUrl, PUSH_KEY);
  const logger = createLogger('silent');
  const network = { lookup, proxy: null };
  const largeItems = shared ?? new LargeItems(channels);
  const worker = new PushWorker(name, endpoint, {
    channels,
    largeItems,
    network,
    mark: 'own',
    metrics,
    logger,
    reports,
  });
  const stop = async (): Promise<void> => {
    await worker.close(0);
    reports.close();
    channels.close();
  };
  const attempts = async (): Promise<Record<string, number>> =>
    Object.fromEntries((await metrics.attempts.get()).values.map(({ labels, value }) => [labels.outcome, value]));
  return { attempts, [Symbol.asyncDispose]: stop };
}
