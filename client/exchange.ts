// Sends a request, with retries.
import { problemFrom, unreachable, UnreachableError } from './errors.ts';
import { type RetryOptions, withRetry } from './retry.ts';

/** The connection to the service. */
export type Connection = {
  /** Without a slash at the end. */
  readonly baseUrl: string;
  readonly fetch: typeof globalThis.fetch;
  readonly headers: Readonly<Record<string, string>>;
  readonly parse: (text: string) => unknown;
  /** Null turns retries off. */
  readonly retry: RetryOptions | null;
};

export type Exchange = {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** With its query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Statuses that are expected outcomes. All others become a `ProblemError`. */
  readonly expected: readonly number[];
  /** The body of the response is returned as bytes. */
  readonly isBinary?: boolean;
};

export type Answer = { readonly status: number; readonly headers: Headers; readonly body: unknown };

/**
 * Sends a request, with retries, and reads the response. Throws a `ProblemError`, an `UnreachableError`, or the
 * signal's reason.
 */
export async function exchange(connection: Connection, asked: Exchange, signal?: AbortSignal): Promise<Answer> {
  const { method, path, body, expected } = asked;
  return await withRetry(connection.retry, signal, async (timeoutMs) => {
    const { status, headers, bytes } = await attempt(connection, signal, timeoutMs, path, {
      method,
      headers: { ...connection.headers, ...asked.headers },
      ...(body === undefined ? {} : { body }),
    });
    if (asked.isBinary === true && expected.includes(status)) return { status, headers, body: bytes };
    const text = new TextDecoder().decode(bytes);
    if (!expected.includes(status)) throw problemFrom(status, headers, text);
    return { status, headers, body: status === 204 ? null : parsed(connection, text) };
  });
}

/** The body of a GET that must succeed. */
export async function read<T>(connection: Connection, path: string, signal?: AbortSignal): Promise<T> {
  return (await exchange(connection, { method: 'GET', path, expected: [200] }, signal)).body as T;
}

async function attempt(
  { fetch, baseUrl }: Connection,
  signal: AbortSignal | undefined,
  timeoutMs: number,
  path: string,
  init: RequestInit,
): Promise<{ status: number; headers: Headers; bytes: Uint8Array }> {
  signal?.throwIfAborted();
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(new UnreachableError(`no response within ${timeoutMs} ms`)), timeoutMs);
  const stop = (): void => timeout.abort(signal?.reason);
  signal?.addEventListener('abort', stop, { once: true });
  try {
    const response = await fetch(`${baseUrl}${path}`, { ...init, signal: timeout.signal });
    return { status: response.status, headers: response.headers, bytes: new Uint8Array(await response.arrayBuffer()) };
  } catch (error) {
    signal?.throwIfAborted();
    throw unreachable(error);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', stop);
  }
}

function parsed({ parse }: Connection, text: string): unknown {
  try {
    return parse(text);
  } catch {
    // An incomplete response, or one from a proxy.
    throw new UnreachableError('invalid response: it is not JSON');
  }
}

/** A new idempotency key. `crypto.randomUUID` does not exist on pages that were loaded over plain http. */
export function randomKey(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(16).padStart(8, '0')).join('');
}
