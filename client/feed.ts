// Follows the feed, with reconnects.
import type { FeedEntry, Item } from './contract.ts';
import { UnreachableError } from './errors.ts';
import type { Connection } from './exchange.ts';
import { DEFAULT_RETRY, isRetryable, pause, pauseMs } from './retry.ts';
import { SseParser } from './sse-parser.ts';
import { streamed } from './streamed.ts';

/** The service sends a heartbeat every 15 s. After three missing ones, the connection is dead. */
export const SILENCE_MS = 45_000;
const MAX_PAUSE_MS = 30_000;

export type FeedOptions = {
  /** A cursor of the feed or of an ascending list, or `latest` for items saved from now on. By default all items. */
  readonly after?: string;
  readonly signal?: AbortSignal;
  /** A connection without data for this time is replaced (45,000). */
  readonly silenceMs?: number;
  /** Called before each reconnect. */
  readonly onInterruption?: (error: Error, pauseMs: number) => void;
};

/**
 * Yields every item after `after`, without end. Replaces a connection that ends, breaks or falls silent, and continues
 * after the last yielded item. Throws a permanent `ProblemError`, such as an invalid cursor, and the signal's reason.
 */
export async function* followFeed(
  connection: Connection,
  { after, signal, silenceMs = SILENCE_MS, onInterruption }: FeedOptions,
): AsyncGenerator<FeedEntry, never, undefined> {
  let position = '';
  let retryMs = DEFAULT_RETRY.baseMs;
  for (let failures = 0; ;) {
    const parser = new SseParser();
    let error: Error;
    try {
      for await (const text of openFeed(connection, position, after, signal, silenceMs)) {
        failures = 0;
        for (const { type, data, lastEventId } of parser.push(text)) {
          if (type !== 'item') continue;
          yield { cursor: lastEventId, item: connection.parse(data) as Item };
          position = lastEventId;
        }
        position = parser.lastEventId || position;
        retryMs = parser.retryMs ?? retryMs;
      }
      error = new UnreachableError('the connection ended');
    } catch (reason) {
      signal?.throwIfAborted();
      if (!isRetryable(reason)) throw reason;
      error = reason as Error;
    }
    failures++;
    // Wait at least as long as the service asked: an instance that shuts down asks clients to return only after its end.
    const waitMs = retryMs + pauseMs(failures, error, { ...DEFAULT_RETRY, baseMs: retryMs, capMs: MAX_PAUSE_MS });
    onInterruption?.(error, waitMs);
    await pause(waitMs, signal);
  }
}

/** The text of one connection until it ends. */
async function* openFeed(
  connection: Connection,
  position: string,
  after: string | undefined,
  signal: AbortSignal | undefined,
  silenceMs: number,
): AsyncGenerator<string, void, undefined> {
  const query = after === undefined ? '' : `?after=${encodeURIComponent(after)}`;
  const resume = position === '' ? {} : { 'last-event-id': position };
  // During an update, an instance that is not updated yet needs this preference to send the content of the largest items.
  const headers = { accept: 'text/event-stream', prefer: 'return=representation', ...resume };
  const request = { headers, cache: 'no-store' } as const;
  const decoder = new TextDecoder();
  for await (const chunk of streamed(connection, `/v1/items/feed${query}`, request, silenceMs, signal)) {
    yield decoder.decode(chunk, { stream: true });
  }
}
