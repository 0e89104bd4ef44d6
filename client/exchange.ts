// Sends a request, with retries, and accepts only a response of the service to this request.
import type { Connection } from './connection.ts';
import { foreignResponse, problemFrom, unreachable, UnreachableError } from './errors.ts';
import type { Reply } from './reply.ts';
import { withRetry } from './retry.ts';
import { type Request, send } from './send.ts';

export type { Connection };

export type Fields = Readonly<Record<string, unknown>>;
type Test = (body: Fields) => boolean;

export const has =
  (...names: readonly string[]): Test =>
  (body) =>
    names.every((name) => name in body);

export type Exchange = {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** With its query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Statuses that are expected outcomes. All others become a `ProblemError`. */
  readonly expected: readonly number[];
  /** Tells the JSON of the service from that of a proxy. With null, the body is returned as bytes. */
  readonly isAnswer: Test | null;
  /** In place of the parser of the connection. */
  readonly parse?: ((bytes: Uint8Array) => unknown) | undefined;
  /** Whether a 503 has a part of the answer. It is then returned, and the caller asks for the rest. */
  readonly isPartial?: Test;
};

export type Answer = { readonly status: number; readonly headers: Reply['headers']; readonly body: unknown };

/**
 * Sends a request, with retries, and reads the response. Throws a `ProblemError`, an `UnreachableError`, or the
 * signal's reason.
 */
export async function exchange(connection: Connection, asked: Exchange, signal?: AbortSignal): Promise<Answer> {
  const { method, path, body, expected, isAnswer } = asked;
  const request = { method, headers: { ...asked.headers }, ...(body !== undefined && { body }) };
  return await withRetry(connection.retry, signal, async (timeoutMs) => {
    const { response, bytes } = await attempt(connection, signal, timeoutMs, path, request);
    const { status, headers } = response;
    if (status >= 300) {
      const problem = problemFrom(status, headers, new TextDecoder().decode(bytes));
      if (status === 503 && asked.isPartial?.(problem.body) === true) return { status, headers, body: problem.body };
      throw problem;
    }
    if (!expected.includes(status)) throw foreignResponse(response);
    // Without JSON, only this header shows that the request has reached the service.
    const answer =
      isAnswer === null
        ? headers.get('x-request-id') !== null && bytes
        : parsed(connection, bytes, isAnswer, asked.parse);
    if (answer === false) throw foreignResponse(response);
    return { status, headers, body: answer };
  });
}

/** The body of a GET that must succeed. */
export async function read<T>(connection: Connection, path: string, isAnswer: Test, signal?: AbortSignal): Promise<T> {
  return (await exchange(connection, { method: 'GET', path, expected: [200], isAnswer }, signal)).body as T;
}

async function attempt(
  connection: Connection,
  signal: AbortSignal | undefined,
  timeoutMs: number,
  path: string,
  request: Request,
): Promise<{ response: Reply; bytes: Uint8Array }> {
  signal?.throwIfAborted();
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(new UnreachableError(`no response within ${timeoutMs} ms`)), timeoutMs);
  const stop = (): void => timeout.abort(signal?.reason);
  signal?.addEventListener('abort', stop, { once: true });
  try {
    const response = await send(connection, path, { ...request, signal: timeout.signal });
    return { response, bytes: new Uint8Array(await response.arrayBuffer()) };
  } catch (error) {
    signal?.throwIfAborted();
    throw unreachable(error);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', stop);
  }
}

/** False if the body is incomplete, or not the answer. */
function parsed({ parse }: Connection, bytes: Uint8Array, isAnswer: Test, parseBytes: Exchange['parse']): unknown {
  const text = parseBytes === undefined ? new TextDecoder().decode(bytes) : '';
  try {
    const body = parseBytes === undefined ? parse(text) : parseBytes(bytes);
    // A parser can leave the text as it is.
    return isAnswer((body === text ? JSON.parse(text) : body) as Fields) && body;
  } catch {
    return false;
  }
}
