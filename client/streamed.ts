// Reads a response while it arrives.
import type { Connection } from './connection.ts';
import { foreignResponse, problemFrom, unreachable, UnreachableError } from './errors.ts';
import { type Request, send } from './send.ts';

const STREAM_TYPES = /^(?:application\/x-ndjson|text\/event-stream)/i;

/**
 * Sends a request and yields its response. Throws a `ProblemError` for an error status, an `UnreachableError` if the
 * connection breaks or is silent for `silenceMs`, and the signal's reason. Time in which nobody reads does not count.
 */
export async function* streamed(
  connection: Connection,
  path: string,
  request: Request,
  silenceMs: number,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array, void, undefined> {
  signal?.throwIfAborted();
  const ending = new AbortController();
  const abort = (): void => ending.abort(signal?.reason);
  signal?.addEventListener('abort', abort, { once: true });
  const limit = async <V>(waited: Promise<V>): Promise<V> => {
    const silent = (): void => ending.abort(new UnreachableError(`no response for ${silenceMs} ms`));
    const timer = setTimeout(silent, silenceMs);
    try {
      return await waited;
    } catch (error) {
      signal?.throwIfAborted();
      throw unreachable(error);
    } finally {
      clearTimeout(timer);
    }
  };
  try {
    const response = await limit(send(connection, path, { ...request, signal: ending.signal }));
    const { status, headers } = response;
    if (status >= 300) throw problemFrom(status, headers, await limit(response.text()));
    if (status !== 200 || !STREAM_TYPES.test(headers.get('content-type') ?? '')) throw foreignResponse(response);
    if (response.body === null) return;
    const reader = response.body.getReader();
    for (;;) {
      const { done, value } = await limit(reader.read());
      if (done === true) return;
      yield value;
    }
  } finally {
    ending.abort();
    signal?.removeEventListener('abort', abort);
  }
}
