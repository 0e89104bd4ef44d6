// Follows the feed, with reconnects.
import { createParser } from 'eventsource-parser';
import type { FeedEntry, Item } from './contract.ts';
import { UnreachableError } from './errors.ts';
import type { Connection } from './exchange.ts';
import { MAX_EVENT_LENGTH } from './limits.ts';
import { DEFAULT_RETRY, isRetryable, pause, pauseMs } from './retry.ts';
import { streamed } from './streamed.ts';

/** The service sends a heartbeat every 15 s. After three missing ones, the connection is dead. */
export const SILENCE_MS = 45_000;
const MAX_PAUSE_MS = 30_000;
/** A timer for more than 2^31 ms would fire at once. */
const MAX_RETRY_MS = 1_000_000_000;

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
    /** An id also comes without an item, when a filter has left out some. */
    let lastId = position;
    const arrived: { readonly cursor: string; readonly data: string }[] = [];
    const parser = createParser({
      maxBufferSize: MAX_EVENT_LENGTH,
      onId: (id) => (lastId = id),
      onEvent: ({ event, data }) => event === 'item' && arrived.push({ cursor: lastId, data }),
      onRetry: (ms) => (retryMs = Math.min(ms, MAX_RETRY_MS)),
      onError({ type }) {
        if (type === 'max-buffer-size-exceeded') throw new RangeError('an event is too long');
      },
    });
    let error: Error;
    try {
      for await (const text of openFeed(connection, position, after, signal, silenceMs)) {
        failures = 0;
        parser.feed(text);
        for (const { cursor, data } of arrived.splice(0)) {
          yield { cursor, item: connection.parse(data) as Item };
          position = cursor;
        }
        position = lastId || position;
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
  const decoder = new TextDecoder('utf-8', { fatal: true });
  for await (const chunk of streamed(connection, `/v1/items/feed${query}`, request, silenceMs, signal)) {
    yield decoder.decode(chunk, { stream: true });
  }
}
