// Receives pushed items, and misbehaves.
import { createHmac, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from '../journal/attempt.ts';
import { type Seen, seenOf } from '../journal/delivery-journal.ts';

/** How it responds. Only `honest` responses mean that an item is done. */
export const MANNERS = {
  honest: 'confirms each item',
  hanging: 'never responds',
  late: 'confirms after the time limit',
  redirecting: 'redirects to another address',
  resetting: 'closes the connection',
  cutting: 'begins to confirm, and closes the connection',
} as const;
export type Manner = keyof typeof MANNERS;

export const TIMEOUT_SECONDS = 1;
const PATH = '/hooks';

export class Endpoint implements AsyncDisposable {
  manner: Manner = 'honest';
  /** How long an honest response takes. */
  responseMs = 0;
  /** One of so many requests gets 500. With 0, none does. */
  rejectsEvery = 0;
  readonly secret = randomBytes(32);
  /** What it got, by id. `toldAtMs` is the time of the first honest response. */
  readonly items = new Map<string, Seen>();
  readonly #server: Server;
  #requests = 0;
  #misbehaved = 0;

  private constructor() {
    this.#server = createServer((request, response) => void this.#receive(request, response));
  }

  static async start(address = '127.0.0.1'): Promise<Endpoint> {
    const endpoint = new Endpoint();
    endpoint.#server.listen(0, address);
    await once(endpoint.#server, 'listening');
    return endpoint;
  }

  get url(): string {
    const { address, port } = this.#server.address() as AddressInfo;
    return `http://${address}:${port}${PATH}`;
  }

  /** Requests that got no honest response. */
  get misbehaved(): number {
    return this.#misbehaved;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #receive(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { manner } = this;
    const askedAtMs = nowMs();
    let body = '';
    try {
      for await (const chunk of request.setEncoding('utf8')) body += chunk;
    } catch {
      return;
    }
    const id = String(request.headers['webhook-id']);
    // Whoever follows the redirect gets a response that does not count.
    if (request.url !== PATH) return void response.end();
    if (!this.#isSigned(request, id, body)) return void response.writeHead(401).end();
    const seen = seenOf(this.items, id);
    seen.deliveries.push({ askedAtMs, atMs: nowMs() });
    if (this.rejectsEvery > 0 && ++this.#requests % this.rejectsEvery === 0) {
      this.#misbehaved++;
      return void response.writeHead(500).end();
    }
    if (manner === 'honest') {
      if (this.responseMs > 0) await sleep(this.responseMs);
      seen.toldAtMs = Math.min(seen.toldAtMs, nowMs());
      return void response.end();
    }
    this.#misbehaved++;
    if (manner === 'late') await sleep(TIMEOUT_SECONDS * 1_500);
    if (manner === 'late') response.end();
    if (manner === 'redirecting') response.writeHead(307, { location: '/elsewhere' }).end();
    if (manner === 'resetting') request.socket.resetAndDestroy();
    // A whole head would be a confirmation.
    if (manner === 'cutting') request.socket.write('HTTP/1.1 200 OK\r\ncontent-', () => request.socket.destroy());
  }

  #isSigned({ headers }: IncomingMessage, id: string, body: string): boolean {
    const signed = createHmac('sha256', this.secret).update(`${id}.${String(headers['webhook-timestamp'])}.${body}`);
    return (
      headers['webhook-signature'] === `v1,${signed.digest('base64')}` && (JSON.parse(body) as { id: string }).id === id
    );
  }
}
