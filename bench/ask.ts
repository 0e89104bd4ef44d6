// Sends one request, and reads the whole response. Unlike fetch, it costs little and has no time limit.
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';

export type Headers = Readonly<Record<string, string>>;
/** Returns the body. Throws unless the status is 2xx, or the 409 of a duplicate. */
export type Ask = (method: string, path: string, body?: string, headers?: Headers) => Promise<string>;

export const NDJSON = { 'content-type': 'application/x-ndjson' };

export const askAt =
  (url: string, always: Headers = {}): Ask =>
  async (method, path, body, more = {}) => {
    const headers = { ...(body !== undefined && { 'content-type': 'application/json' }), ...always, ...more };
    const [response] = (await once(request(url + path, { method, headers }).end(body), 'response')) as [
      IncomingMessage,
    ];
    const [status = 0, answer] = [response.statusCode, await text(response)];
    if (status < 300 || (status === 409 && answer.includes('"duplicate-item"'))) return answer;
    throw new Error(`${method} ${url}${path} returned ${status}: ${answer.slice(0, 300)}`);
  };
