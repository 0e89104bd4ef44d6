// Sends requests to one receiver over connections that stay open, and reads only the head of each response.
// `items listen` uses it too, so it imports no package.
import { type Agent, type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { TLSSocket } from 'node:tls';
import { reasonOf } from './failure-reasons.ts';

export type OutgoingRequest = {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
};

export type Answer =
  | { readonly status: number; readonly retryAfter: string | undefined }
  /** `wasReached` is false if the receiver cannot have seen the request. */
  | { readonly status: null; readonly reason: string; readonly wasReached: boolean };

/**
 * Idle connections are closed before servers and load balancers forget them, most of them after 5 s or more. Node gives
 * each address of a name only 250 ms by default, which is too short for another continent.
 */
export const AGENT_OPTIONS = { keepAlive: true, timeout: 4_000, autoSelectFamilyAttemptTimeout: 2_000 } as const;

/** Bodies of responses are read and dropped, so that the connection can be used again. Beyond these limits it is closed. */
const MAX_BODY_BYTES = 65_536;
const MAX_OPEN_REQUESTS = 200;

const CLOSED = new Set(['ECONNRESET', 'EPIPE']);

export class Connection {
  readonly #agent: Agent;
  readonly #timeoutSeconds: number;
  readonly #open = new Set<ClientRequest>();
  #hasAnswered = false;
  #isClosed = false;

  /** The time limit is for name lookup, connection and response together. */
  constructor(agent: Agent, timeoutSeconds: number) {
    this.#agent = agent;
    this.#timeoutSeconds = timeoutSeconds;
  }

  /** Resolves when the head of the response has arrived. Never rejects. */
  async send(outgoing: OutgoingRequest): Promise<Answer> {
    const endMs = performance.now() + this.#timeoutSeconds * 1_000;
    const first = await this.#attempt(outgoing, endMs);
    if (!first.wasStale || this.#isClosed) return first.answer;
    // The receiver had closed this connection, and probably the other idle ones, too.
    for (const sockets of Object.values(this.#agent.freeSockets)) for (const socket of sockets ?? []) socket.destroy();
    return (await this.#attempt(outgoing, endMs)).answer;
  }

  /** Also ends the requests that still run. */
  close(): void {
    this.#isClosed = true;
    for (const request of this.#open) request.destroy();
    this.#agent.destroy();
  }

  #attempt(outgoing: OutgoingRequest, endMs: number): Promise<{ readonly answer: Answer; readonly wasStale: boolean }> {
    return new Promise((resolve) => {
      const fail = (reason: string, wasReached: boolean, wasStale = false): void =>
        resolve({ answer: { status: null, reason, wasReached }, wasStale });
      const request = this.#start(outgoing);
      // The item may be at fault, so this does not count as a receiver that is away.
      if (request === null) return fail('the request has a header that HTTP does not allow', true);
      let isConnected = false;
      whenConnected(request, () => (isConnected = true));
      const timer = setTimeout(() => {
        fail(`no ${isConnected ? 'answer' : 'connection'} within ${this.#timeoutSeconds} s`, isConnected);
        request.destroy();
      }, endMs - performance.now());
      request.on('response', (response) => {
        const answer = { status: response.statusCode ?? 0, retryAfter: response.headers['retry-after'] };
        this.#hasAnswered = true;
        resolve({ answer, wasStale: false });
        this.#drop(response);
      });
      request.on('error', (error: NodeJS.ErrnoException) => {
        const mayRejectUs = outgoing.url.protocol === 'https:' && !this.#hasAnswered;
        const { reason, wasReached } = reasonOf(error, { isConnected, mayRejectUs });
        fail(reason, wasReached, request.reusedSocket && CLOSED.has(error.code ?? ''));
      });
      request.on('close', () => {
        clearTimeout(timer);
        this.#open.delete(request);
        fail('the connection ended without a response', isConnected);
      });
      this.#open.add(request);
      request.end(outgoing.body);
    });
  }

  #start({ method, url, headers, body }: OutgoingRequest): ClientRequest | null {
    const send = url.protocol === 'https:' ? httpsRequest : httpRequest;
    const hasLength = body.length > 0 || method !== 'GET';
    const all = { ...headers, ...(hasLength && { 'content-length': body.length }) };
    try {
      return send(url, { method, headers: all, agent: this.#agent });
    } catch {
      return null;
    }
  }

  /** Some receivers do their work after the head, and stop it if the connection is closed. */
  #drop(response: IncomingMessage): void {
    let bytes = 0;
    response.on('error', () => {});
    response.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes > MAX_BODY_BYTES) response.destroy();
    });
    if (this.#open.size > MAX_OPEN_REQUESTS) response.destroy();
  }
}

function whenConnected(request: ClientRequest, listener: () => void): void {
  request.once('socket', (socket) => {
    if (request.reusedSocket) listener();
    else socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', listener);
  });
}
