// The way from a push worker to the instances. The client's own uses fetch and parses every content, which would cost
// more than all the rest of a push.
import { Agent as HttpAgent, request as httpRequest, type RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { problemFrom, unreachable } from '../../client/errors.ts';
import type { Channel } from '../../client/leases.ts';
import { DEFAULT_RETRY } from '../../client/retry.ts';
import { AGENT_OPTIONS } from './connection.ts';
import { readPulled } from './pulled-items.ts';

type Response = { readonly status: number; readonly retryAfter: string | undefined; readonly body: Buffer };
type Call = Parameters<Channel['send']>[2];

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
        return bodyOf(await this.#post(urls[action], text, call));
      },
    };
  }

  close(): void {
    this.#options.agent.destroy();
  }

  #post(url: URL, text: string, { signal, timeoutMs = DEFAULT_RETRY.attemptTimeoutMs }: Call): Promise<Response> {
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => reject(unreachable(error));
      const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, this.#options, (response) => {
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
