// Sends real webhooks one at a time, and is the handler that gets them.
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { event } from '../stack/events.ts';
import { LONGEST_MS } from '../stack/wait.ts';
import { withTimeout } from '../src/lib/timeout.ts';
import { SECRET, signatureOf } from './webhook-sender.ts';

export type SingleEvents = Awaited<ReturnType<typeof openSingleEvents>>;

export async function openSingleEvents() {
  const bodies = Array.from({ length: 200 }, (_, n) => event(n).body);
  const awaited = new Map<string, (atMs: number) => void>();
  let sent = 0;
  const server = createServer((pushed, response) => {
    let text = '';
    pushed.on('data', (chunk: Buffer) => (text += chunk.toString('latin1')));
    pushed.on('end', () => {
      awaited.get(/mark-\d+/.exec(text)?.[0] ?? '')?.(performance.now());
      response.writeHead(204).end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const handlerUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;

  /** Writes the files for so many sources with one push each. */
  function configure(dir: string, count: number) {
    mkdirSync(dir, { recursive: true });
    const sources = Array.from({ length: count }, (_, n) => `code${n}`);
    const written = (name: string, text: string): string => {
      writeFileSync(join(dir, name), text);
      return name;
    };
    const fileOf = (kind: string, entryOf: (name: string) => object): string =>
      join(
        dir,
        written(
          `${kind}.json`,
          JSON.stringify({ [kind]: Object.fromEntries(sources.map((name) => [name, entryOf(name)])) }),
        ),
      );
    const verify = { scheme: 'github', secretFile: written('sender.secret', SECRET) };
    const env = {
      SOURCES_FILE: fileOf('sources', () => ({ verify })),
      SUBSCRIPTIONS_FILE: fileOf('subscriptions', (name) => {
        const secretFile = written(`${name}.secret`, randomBytes(32).toString('base64'));
        return { from: 'beginning', sources: [name], push: { url: handlerUrl, secretFile, allow: ['127.0.0.1'] } };
      }),
      HOLD_URL: join(dir, 'holding'),
    };
    return { sources, env };
  }

  /** On a new connection, as most senders do. Resolves with the ms until the handler had the event. */
  async function deliver(url: string, source: string): Promise<number> {
    const mark = `mark-${++sent}`;
    const body = `{"mark":"${mark}","event":${bodies[sent % bodies.length]}}`;
    const headers = {
      'content-type': 'application/json',
      'x-github-event': 'push',
      'x-github-delivery': randomUUID(),
      'x-hub-signature-256': signatureOf(body),
    };
    const arrival = new Promise<number>((resolve) => awaited.set(mark, resolve));
    const startedMs = performance.now();
    const sending = request(`${url}/v1/sources/${source}`, { method: 'POST', headers, agent: false }).end(body);
    const [response] = (await once(sending, 'response')) as [IncomingMessage];
    const { statusCode = 0 } = response.resume();
    if (statusCode >= 300) throw new Error(`${url} returned ${statusCode}`);
    const arrivedMs = await withTimeout(arrival, LONGEST_MS, () => new Error(`${url} did not deliver an event`));
    awaited.delete(mark);
    return arrivedMs - startedMs;
  }

  return { handlerUrl, configure, deliver, [Symbol.dispose]: () => server.close().closeAllConnections() };
}
