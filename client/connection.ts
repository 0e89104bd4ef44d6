// Where the service is, and how the client talks to it.
import type { Fetch } from './reply.ts';
import { DEFAULT_RETRY, type RetryOptions } from './retry.ts';
import { parseKeepingDigits } from './whole-numbers.ts';

export type ItemsClientOptions = {
  /** Such as `https://items.example.com`, with a path if the service is behind one, and `user:password@` for a proxy. */
  readonly baseUrl: string;
  readonly apiKey?: string;
  /** `x-api-key` leaves `Authorization` to a proxy. A password in `baseUrl` implies it. */
  readonly apiKeyHeader?: 'authorization' | 'x-api-key';
  /** Acts in this space, with an admin API key. `setup` is the same in all spaces. A service before 2.0 ignores it. */
  readonly space?: string | undefined;
  /** Changes some of the defaults; `false` sends every request once. */
  readonly retry?: Partial<RetryOptions> | false;
  readonly fetch?: Fetch | undefined;
  /** Reads JSON. By default, a whole number that `JSON.parse` would round becomes a string. */
  readonly parse?: (text: string) => unknown;
};

export type Connection = {
  /** Without a slash at the end. */
  readonly baseUrl: string;
  readonly space: string | undefined;
  readonly fetch: Fetch;
  /** The credentials. */
  readonly headers: Readonly<Record<string, string>>;
  readonly parse: (text: string) => unknown;
  /** Null turns retries off. */
  readonly retry: RetryOptions | null;
};

export function connectionOf(options: ItemsClientOptions): Connection {
  const { baseUrl, fetch = globalThis.fetch, parse = parseKeepingDigits, retry = {} } = options;
  return {
    baseUrl: Object.assign(new URL(baseUrl), { username: '', password: '' }).href.replace(/\/+$/, ''),
    space: options.space,
    // Browsers reject fetch if it is called as a method of another object.
    fetch: async (...args) => await fetch(...args),
    parse: (text) => parse(text),
    headers: loginOf(options),
    retry: retry === false ? null : { ...DEFAULT_RETRY, ...retry },
  };
}

function loginOf({ baseUrl, apiKey, apiKeyHeader }: ItemsClientOptions): Record<string, string> {
  const { username, password } = new URL(baseUrl);
  // Each escape becomes one character, because btoa takes bytes.
  const login = `${username}:${password}`.replaceAll(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCodePoint(parseInt(hex, 16)),
  );
  const ofProxy = login === ':' ? {} : { authorization: `Basic ${btoa(login)}` };
  if (apiKey === undefined) return ofProxy;
  return login !== ':' || apiKeyHeader === 'x-api-key'
    ? { ...ofProxy, 'x-api-key': apiKey }
    : { authorization: `Bearer ${apiKey}` };
}
