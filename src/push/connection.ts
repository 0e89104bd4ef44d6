// Sends requests to one endpoint over connections that stay open, and reads only the beginning of each response.
// `items listen` uses it too, so it imports no package.
import { type Agent, type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { TLSSocket } from 'node:tls';
import type { OutgoingRequest } from '../features/push-request/outgoing-request.ts';
import { reasonOf } from './failure-reasons.ts';

export type Answer =
  /** `body` is its beginning, and `type` its Content-Type. */
  | {
      readonly status: number;
      readonly retryAfter: string | undefined;
      readonly body: Buffer;
      readonly type?: string | undefined;
      readonly location?: string | undefined;
    }
  /** `wasReached` is false if the endpoint cannot have seen the request. */
  | { readonly status: null; readonly reason: string; readonly wasReached: boolean };

/**
 * Idle connections are closed before servers and load balancers forget them, most of them after 5 s or more. Node gives
 * each address of a name only 250 ms by default, which is too short for another continent.
 */
export const AGENT_OPTIONS = { keepAlive: true, timeout: 4_000, autoSelectFamilyAttemptTimeout: 2_000 } as const;

/** Bodies of responses are read to their end, so that the connection can be used again. Beyond these limits it is closed. */
export const MAX_BODY_BYTES = 65_536;
const MAX_OPEN_REQUESTS = 200;

/** More than is shown, so that a credential near the end of that is still recognised. */
const KEPT_BODY_BYTES = 4_096;
/** The status decides, so a slow body must not hold up deliveries. */
const BODY_WAIT_MS = { success: 50, failure: 500 } as const;
const NO_BODY: Buffer = Buffer.alloc(0);

const CLOSED = new Set(['ECONNRESET', 'EPIPE']);
/**
 * A connection that was closed while idle breaks within one round trip, which takes no longer than connecting did. After
 * that time and this margin, the handler may have begun its work, so the request is not repeated.
 */
const STALE_MARGIN_MS = 100;

type Attempted = { readonly answer: Answer; readonly wasStale: boolean };

export class Connection {
  readonly #agent: Agent;
  readonly #timeoutSeconds: number;
  readonly #awaitsBody: boolean;
  readonly #keptBytes: number;
  /** Not a Set, which would keep finished requests and their bodies alive, see `TransientMap`. */
  #open: ClientRequest[] = [];
  #hasAnswered = false;
  /** How long it took to open the last connection. */
  #connectMs = 0;
  #isClosed = false;

  /** The time limit is for name lookup, connection and response together. `awaitsBody` if the body can undo a 2xx. */
  constructor(agent: Agent, timeoutSeconds: number, { awaitsBody = false, keptBytes = KEPT_BODY_BYTES } = {}) {
    this.#keptBytes = keptBytes;
    this.#awaitsBody = awaitsBody;
    this.#agent = agent;
    this.#timeoutSeconds = timeoutSeconds;
  }

  /** Resolves soon after the head of the response has arrived. Never rejects. */
  async send(outgoing: OutgoingRequest): Promise<Answer> {
    const endMs = performance.now() + this.#timeoutSeconds * 1_000;
    const first = await this.#attempt(outgoing, endMs);
    if (!first.wasStale || this.#isClosed) return first.answer;
    // The endpoint had closed this connection, and probably the other idle ones, too.
    for (const sockets of Object.values(this.#agent.freeSockets)) for (const socket of sockets ?? []) socket.destroy();
    return (await this.#attempt(outgoing, endMs)).answer;
  }

  /** Also ends the requests that still run. */
  close(): void {
    this.#isClosed = true;
    for (const request of this.#open) request.destroy();
    this.#agent.destroy();
  }

  #attempt(outgoing: OutgoingRequest, endMs: number): Promise<Attempted> {
    const { promise, resolve } = Promise.withResolvers<Attempted>();
    // No listener refers to `outgoing`, or a response that stays open would keep its body in memory.
    const isSecure = outgoing.url.protocol === 'https:';
    let hasHead = false;
    const fail = (reason: string, wasReached: boolean, wasStale = false): void => {
      if (!hasHead) resolve({ answer: { status: null, reason, wasReached }, wasStale });
    };
    const startedMs = performance.now();
    const request = this.#start(outgoing);
    // The item may be at fault, so this does not count as an endpoint that is away.
    if (request === null) {
      fail('the request has a header that HTTP does not allow', true);
      return promise;
    }
    let isConnected = false;
    whenConnected(request, () => {
      isConnected = true;
      if (!request.reusedSocket) this.#connectMs = performance.now() - startedMs;
    });
    const timer = setTimeout(() => {
      fail(`no ${isConnected ? 'answer' : 'connection'} within ${this.#timeoutSeconds} s`, isConnected);
      request.destroy();
    }, endMs - performance.now());
    request.on('response', (response) => {
      const { statusCode: status = 0, headers } = response;
      hasHead = this.#hasAnswered = true;
      this.#read(response, (body) =>
        resolve({
          answer: {
            status,
            retryAfter: headers['retry-after'],
            body,
            type: headers['content-type'],
            location: headers.location,
          },
          wasStale: false,
        }),
      );
    });
    request.on('error', (error: NodeJS.ErrnoException) => {
      const mayRejectUs = isSecure && !this.#hasAnswered;
      const { reason, wasReached } = reasonOf(error, { isConnected, mayRejectUs });
      const isAtOnce = performance.now() - startedMs <= this.#connectMs + STALE_MARGIN_MS;
      fail(reason, wasReached, request.reusedSocket && isAtOnce && CLOSED.has(error.code ?? ''));
    });
    request.on('close', () => {
      clearTimeout(timer);
      this.#open = this.#open.filter((other) => other !== request);
      fail('the connection ended without a response', isConnected);
    });
    this.#open.push(request);
    // If `end` gets the body, Node decodes Content-Disposition as UTF-8 and sends the low byte of each character, which
    // can be a line break. It also does so if Content-Length comes before that header.
    if (outgoing.body.length > 0) request.write(outgoing.body);
    request.end();
    return promise;
  }

  #start({ method, url, headers, spell, body }: OutgoingRequest): ClientRequest | null {
    const send = url.protocol === 'https:' ? httpsRequest : httpRequest;
    const hasLength = body.length > 0 || method !== 'GET';
    const given = Object.entries(headers).filter(([name]) => name !== 'content-length');
    const named = hasLength ? [...given, ['content-length', String(body.length)] as const] : given;
    const all = Object.fromEntries(named.map(([name, value]) => [spell?.(name) ?? name, value]));
    try {
      return send(url, { method, headers: all, agent: this.#agent });
    } catch {
      return null;
    }
  }

  /** Reads to the end: some endpoints do their work after the head, and stop it if the connection is closed. */
  #read(response: IncomingMessage, onBeginning: (body: Buffer) => void): void {
    let bytes = 0;
    let beginning = NO_BODY;
    const finish = (): void => {
      clearTimeout(timer);
      onBeginning(beginning);
    };
    const successWaitMs = this.#awaitsBody ? this.#timeoutSeconds * 1_000 : BODY_WAIT_MS.success;
    const timer = setTimeout(finish, (response.statusCode ?? 0) < 300 ? successWaitMs : BODY_WAIT_MS.failure);
    response.on('error', finish).on('end', finish);
    response.on('data', (chunk: Buffer) => {
      if (bytes < this.#keptBytes) {
        beginning = (bytes === 0 ? chunk : Buffer.concat([beginning, chunk])).subarray(0, this.#keptBytes);
        if (beginning.length === this.#keptBytes) finish();
      }
      bytes += chunk.length;
      if (bytes > MAX_BODY_BYTES) response.destroy();
    });
    if (this.#open.length > MAX_OPEN_REQUESTS) response.destroy();
  }
}

function whenConnected(request: ClientRequest, listener: () => void): void {
  request.once('socket', (socket) => {
    if (request.reusedSocket) listener();
    else socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', listener);
  });
}
