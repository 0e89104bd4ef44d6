// A replacement for the service in tests of the client, in memory and with faults on demand.
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { ItemsClient } from '../../client/items-client.ts';
import { atEnd } from './ending.ts';

/** The faults of one request. */
export type Fault = {
  /** Answers with this status and nothing else. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Closes the connection before the result of this line (from 0), after saving `savesMore` further ones. */
  readonly cutAt?: number;
  readonly savesMore?: number;
  /** Fails the line at this place (from 0) with `lineStatus`. */
  readonly failAt?: number;
  readonly lineStatus?: number;
  /** Ends the response with the page of a proxy, in place of the result of this line. */
  readonly endAt?: number;
  /** Sends nothing and keeps the connection open. */
  readonly hangs?: boolean;
};

type Stored = {
  readonly item: { id: string; content: unknown; source: string; dedupKey?: string; createdAt: string };
  readonly token: string;
};
type Result = Record<string, unknown> & { readonly status: number };

/** An item with this content counts as expired. */
const EXPIRED = 'expired';

export class ScriptedService implements AsyncDisposable {
  readonly stored = new Map<string, Stored>();
  /** The received requests: method, path with query, and selected headers. */
  readonly requests: { readonly line: string; readonly headers: IncomingMessage['headers'] }[] = [];
  /** One for each of the next requests; later ones have no faults. */
  readonly faults: Fault[] = [];
  /** Answers GET /v1/items/feed. */
  feed: (request: IncomingMessage, response: ServerResponse) => void = (_request, response) => response.end();
  /** The number of lines in all requests. */
  linesRead = 0;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  static async start(): Promise<ScriptedService> {
    const service = new ScriptedService();
    service.#server.listen(0, '127.0.0.1');
    await once(service.#server, 'listening');
    return service;
  }

  private constructor() {
    this.#server = createServer((request, response) => {
      const { socket } = request;
      this.#answer(request, response).catch(() => socket.destroy());
    });
    this.#server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** The number of connections. */
  get open(): number {
    return this.#sockets.size;
  }

  /** Cuts every connection. */
  cutAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  readonly [Symbol.asyncDispose] = atEnd(async () => {
    this.#server.closeAllConnections();
    await this.#server[Symbol.asyncDispose]();
  });

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url = '', headers } = request;
    this.requests.push({ line: `${method} ${url}`, headers });
    const fault = this.faults.shift() ?? {};
    if (fault.hangs === true) return;
    if (fault.status !== undefined) {
      response.writeHead(fault.status, { 'content-type': 'application/problem+json', ...fault.headers });
      response.end(JSON.stringify({ code: `scripted-${fault.status}`, detail: 'as the script says' }));
      return;
    }
    const { pathname, searchParams } = new URL(url, 'http://service');
    const id = /^\/v1\/items\/([\d-]+)$/.exec(pathname)?.[1];
    if (pathname === '/v1/items/feed') this.feed(request, response);
    else if (/^\/v1\/items\/batch(\/import)?$/.test(pathname))
      await this.#lines(request, response, Number(searchParams.get('first') ?? 1), fault);
    else if (pathname === '/v1/items/lookup') await this.#lookup(request, response);
    else if (pathname === '/v1/items/erase') await this.#erase(request, response);
    else if (pathname.endsWith('/pull')) {
      const deliveries = [...this.stored.values()].map(({ item }) => ({ receipt: item.id, attempt: 1, item }));
      this.#send(response, 200, { deliveries, leaseSeconds: 60 });
    } else if (pathname === '/v1/stats') this.#send(response, 200, { saved: this.stored.size, duplicates: 0 });
    else if (method === 'POST' && pathname === '/v1/items') await this.#post(request, response);
    else if (method === 'GET' && ['/v1/items', '/v1/items/export'].includes(pathname))
      this.#list(response, searchParams);
    else if (id !== undefined) this.#byId(method, id, response);
    else this.#send(response, 404, { code: 'not-found' });
  }

  async #lines(request: IncomingMessage, response: ServerResponse, first: number, fault: Fault): Promise<void> {
    response.writeHead(200, { 'content-type': 'application/x-ndjson' });
    response.flushHeaders();
    const { socket } = request;
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    const key = String(request.headers['idempotency-key']);
    const isMinimal = request.headers.prefer === 'status=per-item, return=minimal, results=each';
    let n = 0;
    for await (const line of linesOf(request)) {
      this.linesRead++;
      if (fault.endAt === n) {
        response.write('<html>\n');
        break;
      }
      const isLost = fault.cutAt !== undefined && n >= fault.cutAt;
      const isFailing = fault.failAt === n;
      const result = isFailing
        ? { status: fault.lineStatus ?? 503, code: `scripted-${fault.lineStatus ?? 503}`, detail: 'as the script says' }
        : this.save(line, `${key} ${first + n}`);
      n++;
      if (isLost && n > (fault.cutAt ?? 0) + (fault.savesMore ?? 0)) {
        socket.destroy();
        return;
      }
      if (isLost) {
        // A client with a small window sends no further ones.
        setTimeout(() => socket.destroy(), 5);
        continue;
      }
      const { item, ...rest } = result as Result & { item?: { id: string } };
      const text = JSON.stringify(isMinimal && item !== undefined ? { ...rest, id: item.id } : result);
      if (!response.write(`${text}\n`)) await once(response, 'drain', { signal: gone.signal });
    }
    if (fault.cutAt !== undefined) socket.destroy();
    else response.end();
  }

  /** The result of a line, as from the service. */
  save(line: string, token: string): Result {
    let content: unknown;
    let dedupKey: string | undefined;
    try {
      ({ content, dedupKey } = JSON.parse(line) as { content: unknown; dedupKey?: string });
    } catch {
      return { status: 400, code: 'malformed-json', detail: 'the line is not valid JSON' };
    }
    if (content === undefined) return { status: 422, code: 'validation-failed', detail: 'no content', errors: [] };
    const text = JSON.stringify(content);
    const identity = dedupKey === undefined ? text : `key ${dedupKey}`;
    const known = this.stored.get(identity);
    if (known?.token === token) return { status: 201, replayed: true, item: known.item };
    if (known?.item.content === EXPIRED)
      return { status: 409, code: 'duplicate-item', uncompared: true, item: known.item };
    if (known !== undefined) {
      const contentDiffers = dedupKey === undefined ? undefined : text !== JSON.stringify(known.item.content);
      return { status: 409, code: 'duplicate-item', contentDiffers, item: known.item };
    }
    const id = `1763712000000-${this.stored.size}-0`;
    const item = {
      id,
      content,
      source: 'anonymous',
      ...(dedupKey && { dedupKey }),
      createdAt: '2025-11-21T08:00:00.000Z',
    };
    this.stored.set(identity, { item, token });
    return { status: 201, item };
  }

  async #post(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const result = this.save(await textOf(request), `${String(request.headers['idempotency-key'] ?? randomUUID())} 0`);
    const isDuplicate = result.status === 409;
    if (result['replayed'] === true) response.setHeader('idempotent-replayed', 'true');
    const { item, contentDiffers } = result;
    this.#send(response, isDuplicate ? 200 : result.status, item ? { ...item, contentDiffers } : result);
  }

  async #lookup(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { content, dedupKey } = JSON.parse(await textOf(request)) as { content: unknown; dedupKey?: string };
    const canonical = JSON.stringify(content);
    const item = this.stored.get(dedupKey === undefined ? canonical : `key ${dedupKey}`)?.item;
    const facts = { kind: 'string', canonical, sha256: digest(canonical) };
    this.#send(response, item === undefined ? 404 : 200, {
      ...facts,
      ...(item ? { item } : { code: 'item-not-found' }),
    });
  }

  #list(response: ServerResponse, query: URLSearchParams): void {
    const all = [...this.stored.values()].map(({ item }) => item);
    const start = Number(query.get('cursor') ?? 0);
    const end = start + Number(query.get('limit') ?? 50);
    this.#send(response, 200, { items: all.slice(start, end), nextCursor: end < all.length ? `${end}` : null });
  }

  async #erase(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { ids } = JSON.parse(Buffer.concat(await request.toArray()).toString()) as { ids: string[] };
    const found = [...this.stored].filter(([, { item }]) => ids.includes(item.id));
    for (const [key] of found) this.stored.delete(key);
    const erased = found.map(([, { item }]) => item.id);
    this.#send(response, 200, { erased, absent: ids.filter((id) => !erased.includes(id)) });
  }

  #byId(method: string, id: string, response: ServerResponse): void {
    const found = [...this.stored].find(([, { item }]) => item.id === id);
    if (found === undefined) return this.#send(response, 404, { code: 'item-not-found' });
    if (method !== 'DELETE') return this.#send(response, 200, found[1].item);
    this.stored.delete(found[0]);
    response.writeHead(204, { 'x-request-id': id }).end();
  }

  #send(response: ServerResponse, status: number, body: unknown): void {
    const text = JSON.stringify(body);
    response.writeHead(status, { 'content-type': 'application/json', 'x-request-id': digest(text) }).end(text);
  }
}

async function* linesOf(request: IncomingMessage): AsyncGenerator<string> {
  let rest = '';
  request.setEncoding('utf8');
  for await (const chunk of request) {
    const lines = (rest + String(chunk)).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
  if (rest !== '') yield rest;
}

async function textOf(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks).toString();
}

const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 16);

/** A client without pauses between retries, of a service that lasts as long as the test. */
export async function scriptedClient(faults: readonly Fault[] = [], retry = {}) {
  const service = await ScriptedService.start();
  service.faults.push(...faults);
  const options = { baseMs: 0, capMs: 0, deadlineMs: 100_000, ...retry };
  return { service, client: new ItemsClient({ baseUrl: `${service.url}/`, retry: options }) };
}

export async function collect<T>(results: AsyncIterable<T>): Promise<T[]> {
  const taken: T[] = [];
  for await (const result of results) taken.push(result);
  return taken;
}
