// Sends the requests of the command with node:http. The first call of Node's fetch takes more CPU time than Node's own start.
import type * as http from 'node:http';
import { createRequire } from 'node:module';
import { pipeline, type Readable } from 'node:stream';
import type * as zlib from 'node:zlib';
import type { Reply } from '../reply.ts';

/** An import of node:http would read its WebSocket, and so load all of fetch. */
const load = createRequire(import.meta.url);

/** Compression only costs time there. */
const THIS_MACHINE = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/;

/** Like `fetch` with `redirect: 'manual'`, as far as the client uses it. */
export function httpFetch(target: unknown, init: RequestInit = {}): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const { method, signal } = init;
    signal?.throwIfAborted();
    const url = new URL(target as string);
    const body = typeof init.body === 'string' ? Buffer.from(init.body) : (init.body as Uint8Array | undefined);
    const headers = {
      accept: '*/*',
      'accept-encoding': THIS_MACHINE.test(url.hostname) ? 'identity' : 'gzip',
      'user-agent': 'node',
      ...(init.cache === 'no-store' && { 'cache-control': 'no-cache' }),
      ...(body !== undefined && { 'content-length': body.length }),
      // An API key from a file can end with a line break.
      ...Object.fromEntries(Object.entries(init.headers ?? {}).map(([name, value]) => [name, String(value).trim()])),
    };
    const protocol = load(url.protocol === 'https:' ? 'node:https' : 'node:http') as typeof http;
    const request = protocol.request(url, { method, headers });
    let response: http.IncomingMessage | undefined;
    const abort = (): void => void (response ?? request).destroy(signal?.reason as Error);
    signal?.addEventListener('abort', abort, { once: true });
    request
      .on('response', (message) => resolve(replyOf((response = message))))
      .on('error', reject)
      .on('close', () => {
        signal?.removeEventListener('abort', abort);
        if (response === undefined) reject(new Error('the connection was closed'));
      })
      .end(body);
  });
}

function replyOf(message: http.IncomingMessage): Reply {
  const get = (name: string): string | null => message.headersDistinct[name]?.join(', ') ?? null;
  const body = get('content-encoding')?.toLowerCase() === 'gzip' ? unzipped(message) : message;
  // Whoever reads the body gets the error.
  body.on('error', () => {});
  const whole = async (): Promise<Buffer> => Buffer.concat((await body.toArray()) as Buffer[]);
  return {
    type: 'basic',
    status: message.statusCode ?? 0,
    headers: { get },
    arrayBuffer: async () => {
      const { buffer, byteOffset, length } = await whole();
      return (length === buffer.byteLength ? buffer : buffer.slice(byteOffset, byteOffset + length)) as ArrayBuffer;
    },
    text: async () => (await whole()).toString(),
    body: {
      cancel: async () => void message.destroy(),
      getReader() {
        const chunks = body[Symbol.asyncIterator]();
        return { read: () => chunks.next() };
      },
    },
  };
}

function unzipped(message: Readable): Readable {
  const { createGunzip, constants } = load('node:zlib') as typeof zlib;
  // As in fetch, an empty body is no error.
  return pipeline(message, createGunzip({ finishFlush: constants.Z_SYNC_FLUSH, chunkSize: 65_536 }), () => {});
}
