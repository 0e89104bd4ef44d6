// A client that posts items over persistent connections.
import http, { type Agent, type ClientRequest, type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { Outcome } from '../journal/attempt.ts';
import { bodyOf } from '../journal/content-form.ts';
import { isWebhook, sourceOf, type Webhook, webhookOf } from '../journal/webhooks.ts';

/** A content in the form of the journal, or a webhook that is complete. */
type Sent = string | (Webhook & { readonly source: string });

/** In the journal, the code for a version that was not saved, because its object has a newer one. */
export const OUTDATED = 'outdated';

export class ItemClient {
  readonly #agent: Agent;
  readonly #url: URL;
  #posts = 0;

  /** `url` is `http://host:port`; `ca` is the PEM of the authority for `https:`. */
  constructor(url: string, maxConnections: number, ca?: string) {
    this.#url = new URL(url);
    const options = { keepAlive: true, maxSockets: maxConnections, scheduling: 'lifo' } as const;
    this.#agent = ca === undefined ? new http.Agent(options) : new https.Agent({ ...options, ca });
  }

  /**
   * Posts a content. `done` is called exactly once. Destroying the returned request with an error makes its outcome
   * unknown.
   */
  post(content: Sent, idempotencyKey: string | null, done: (outcome: Outcome) => void): ClientRequest {
    this.#posts++;
    const { path, body, headers: own } = requestFor(content, this.#posts % 2 === 0);
    const { protocol, hostname, port } = this.#url;
    const { request } = protocol === 'https:' ? https : http;
    const headers = {
      'content-type': 'application/json',
      'content-length': body.length,
      ...own,
      ...(idempotencyKey === null ? {} : { 'idempotency-key': idempotencyKey }),
    };
    let isDone = false;
    const end = (outcome: Outcome): void => {
      if (isDone) return;
      isDone = true;
      done(outcome);
    };
    const fail = (error: NodeJS.ErrnoException): void => end({ kind: 'unknown', why: error.code ?? error.message });
    const sent = request({ agent: this.#agent, host: hostname, port, path, method: 'POST', headers }, (answer) => {
      const chunks: Buffer[] = [];
      answer.on('data', (chunk: Buffer) => chunks.push(chunk));
      answer.once('end', () => end(read(answer, Buffer.concat(chunks).toString())));
      answer.once('error', fail);
    });
    sent.once('error', fail);
    // For responses that end without these events.
    sent.once('close', () => end({ kind: 'unknown', why: 'closed' }));
    sent.end(body);
    return sent;
  }

  /** The same as a promise. After this time, the outcome is unknown. */
  postWithin(timeoutMs: number, content: Sent, idempotencyKey: string | null): Promise<Outcome> {
    return new Promise((resolve) => {
      const request = this.post(content, idempotencyKey, (outcome) => {
        clearTimeout(timer);
        resolve(outcome);
      });
      const timer = setTimeout(() => request.destroy(new Error('timeout')), timeoutMs);
    });
  }

  /** Closes the connections. */
  close(): void {
    this.#agent.destroy();
  }
}

function requestFor(sent: Sent, otherwise: boolean): Webhook & { readonly path: string } {
  if (typeof sent !== 'string') return { ...sent, path: `/v1/sources/${sent.source}` };
  if (isWebhook(sent)) return { ...webhookOf(sent), path: `/v1/sources/${sourceOf(sent)}` };
  return { body: Buffer.from(bodyOf(sent, otherwise)), headers: {}, path: '/v1/items' };
}

type Body = {
  readonly isHeld?: unknown;
  readonly id?: unknown;
  readonly isDuplicate?: unknown;
  readonly code?: unknown;
  readonly outdated?: unknown;
  readonly item?: { readonly id?: unknown };
};

function read({ statusCode: status = 0, headers }: IncomingMessage, text: string): Outcome {
  // The proxy does not know the outcome either.
  if (status === 502 || status === 504) return { kind: 'unknown', why: `${status}` };
  let body: Body;
  try {
    body = JSON.parse(text) as Body;
  } catch {
    return { kind: 'unknown', why: `${status} with a body that is not JSON` };
  }
  if (status === 200 && body.isHeld === true) return { kind: 'held' };
  // A source whose webhooks are all new answers 200.
  if (status === 201 || (status === 200 && body.isDuplicate === false)) {
    if (typeof body.id !== 'string') return { kind: 'unknown', why: '201 without an id' };
    return { kind: 'saved', id: body.id, replayed: headers['idempotent-replayed'] === 'true' };
  }
  // A webhook never gets a 409.
  if (status === 200 && body.isDuplicate === true && typeof body.id === 'string')
    return { kind: 'duplicate', id: body.id };
  if (status === 409 && body.outdated === true) return { kind: 'refused', status, code: OUTDATED };
  if (status === 409 && body.code === 'duplicate-item') {
    if (typeof body.item?.id !== 'string') return { kind: 'unknown', why: '409 without the original' };
    return { kind: 'duplicate', id: body.item.id };
  }
  return { kind: 'refused', status, code: typeof body.code === 'string' ? body.code : 'without a code' };
}
