// The way from a push worker to the instances. The client's own uses fetch and parses every content, which would cost
// more than all the rest of a push.
import { Agent as HttpAgent, request as httpRequest, type RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { problemFrom, unreachable } from '../../client/errors.ts';
import type { Channel } from '../../client/leases.ts';
import { DEFAULT_RETRY } from '../../client/retry.ts';
import type { Outage } from '../notices/notice.ts';
import type { StoredEntry } from '../setup/stored-entry.ts';
import { AGENT_OPTIONS } from './connection.ts';
import { readPulled } from './pulled-items.ts';

type Response = { readonly status: number; readonly retryAfter: string | undefined; readonly body: Buffer };
type Call = Parameters<Channel['send']>[2];

/** `records` is null if they are still those of the known version. */
type Sealed = { readonly version: string; readonly records: readonly StoredEntry[] | null };

const OUTAGE_TIMEOUT_MS = 8_000;
/** Longer than an instance waits for a change. */
const SEALED_TIMEOUT_MS = 25_000;

export class ServiceChannels {
  readonly #baseUrl: string;
  readonly #options: RequestOptions & { readonly agent: HttpAgent };

  constructor(baseUrl: string, key: string | undefined) {
    this.#baseUrl = baseUrl.replace(/\/+$/, '');
    this.#options = {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...(key !== undefined && { authorization: `Bearer ${key}` }) },
      agent: new (baseUrl.startsWith('https:') ? HttpsAgent : HttpAgent)(AGENT_OPTIONS),
    };
  }

  /** `members` are added to each pull. Its items are `PulledItem`s. */
  of(name: string, members: object): Channel {
    const urlOf = (action: string): URL => new URL(`${this.#baseUrl}/v1/subscriptions/${name}/${action}`);
    const urls = { pull: urlOf('pull'), settle: urlOf('settle') };
    return {
      name,
      retry: DEFAULT_RETRY,
      send: async (action, request, call) => {
        const text = JSON.stringify(action === 'pull' ? { ...request, ...members } : request);
        return bodyOf(await this.#send(urls[action], text, call));
      },
    };
  }

  /** Null if no instance answers. One of version 0.4.0 does not know the route, and reports nothing. */
  async outage(): Promise<Outage | null> {
    const url = new URL(`${this.#baseUrl}/v1/notices/outage`);
    try {
      // On a new connection, because each instance knows only its own rejections.
      const options = { ...this.#options, method: 'GET', agent: false };
      const { status, body } = await this.#send(url, '', { timeoutMs: OUTAGE_TIMEOUT_MS }, options);
      if (status >= 500) return null;
      return status === 200 ? (JSON.parse(String(body)) as Outage) : { problems: [], consoleOrigin: null };
    } catch {
      return null;
    }
  }

  /**
   * Waits for other stored entries than the known version. Not with fetch: after an abort, it opens a connection that sends
   * nothing, and the instance of the small set-up would wait for that when it stops.
   */
  async sealed(known: string, signal: AbortSignal): Promise<Sealed> {
    const url = new URL(`${this.#baseUrl}/v1/setup/sealed?known=${known}`);
    const options = { ...this.#options, method: 'GET' };
    const { status, body } = await this.#send(url, '', { signal, timeoutMs: SEALED_TIMEOUT_MS }, options);
    // Instances of version 0.4.0 respond with 404.
    if (status !== 200) throw new Error(`status ${status}`);
    return JSON.parse(String(body)) as Sealed;
  }

  close(): void {
    this.#options.agent.destroy();
  }

  #send(url: URL, text: string, call: Call, options: RequestOptions = this.#options): Promise<Response> {
    const { signal, timeoutMs = DEFAULT_RETRY.attemptTimeoutMs } = call;
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => reject(unreachable(error));
      const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, options, (response) => {
        const { statusCode: status = 0, headers } = response;
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('end', () => resolve({ status, retryAfter: headers['retry-after'], body: Buffer.concat(chunks) }));
        response.on('error', fail);
      });
      const abort = (): void => void request.destroy(new Error('the request was ended'));
      const timer = setTimeout(
        () => request.destroy(new Error(`the time limit of ${timeoutMs} ms is over`)),
        timeoutMs,
      );
      signal?.addEventListener('abort', abort);
      request.on('error', fail);
      request.on('close', () => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', abort);
      });
      request.end(text);
    });
  }
}

function bodyOf({ status, retryAfter, body }: Response): unknown {
  if (status !== 200) {
    throw problemFrom(status, new Headers(retryAfter === undefined ? {} : { 'retry-after': retryAfter }), String(body));
  }
  try {
    return readPulled(body);
  } catch (error) {
    throw unreachable(error);
  }
}
