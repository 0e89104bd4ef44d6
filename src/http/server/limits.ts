// Limits of requests that several files use, or that depend on limits in nginx.conf.
import { MAX_BODY_BYTES } from '../../model/body/limits.ts';

export { MAX_BODY_BYTES };

/** A line of a complete export has the content and the body of a webhook. The same is in client/limits.ts. */
export const MAX_EXPORTED_LINE_BYTES = 4 * MAX_BODY_BYTES;
export const MAX_BATCH_ITEMS = 1_000;
/**
 * Stored results for clients that send a whole stream before they read. Enough for a request of our own client (4 MiB,
 * 2,000 lines).
 */
export const MAX_HELD_RESULTS_BYTES = 6_291_456;
/** nginx forwards at most four header buffers of 8 KiB. */
export const MAX_HEADER_BYTES = 32_768;
/** The default of Node and of nginx. */
export const MAX_HEADERS = 1_000;
/** Our deepest page has three. */
export const MAX_PAGE_SLASHES = 16;
/** Connections of an instance. An idle one takes 9 KB, and nginx keeps up to 4,608. */
export const MAX_CONNECTIONS = 10_000;
/** Clients with a rate limit in memory, at about 100 bytes each. */
export const MAX_TRACKED_CLIENTS = 100_000;
export const HEADERS_TIMEOUT_MS = 10_000;
/** The time to receive a whole request, except for streams. */
export const REQUEST_TIMEOUT_MS = 15_000;
/** The time to read a response: enough for 8 MiB at 70 KB/s. */
export const RESPONSE_TIMEOUT_MS = 120_000;
/** Times of the feed and the status page, whose responses have no end. */
export const ENDLESS_TIMES = {
  /** Without an item for this long, a comment keeps the connection open. Shorter than nginx waits (40 s). */
  heartbeatMs: 15_000,
  /** Disconnect clients that read nothing for this long. */
  stallMs: 60_000,
  /** How long clients wait before they reconnect. */
  retryMs: 1_000,
  /** The same after a shutdown. An instance still accepts connections for 2 s, and they should reach another one. */
  drainRetryMs: 3_000,
};
/** Disconnect clients of streams that neither send nor read for this long. Shorter than the timeouts of nginx. */
export const STREAM_IDLE_MS = 30_000;
/** How long the client of a stream can leave results unread while it sends. */
export const STREAM_UNREAD_MS = 15_000;
/** How long a client that is still sending can read an early response. Closing at once would reset the connection. */
export const LINGER_MS = 1_000;
/** Longer than nginx keeps idle connections (60 s), so that we never close one that nginx is about to use. */
export const KEEP_ALIVE_TIMEOUT_MS = 75_000;

/** Each client in a list costs up to three reads, and a key file can have 10,000. */
export const MAX_LISTED_CLIENTS = 200;
