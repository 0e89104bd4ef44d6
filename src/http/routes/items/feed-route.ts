// GET /v1/items/feed: delivers every saved item once, as server-sent events.
import { finished, Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { ServiceFailure } from '../../../model/errors.ts';
import { isSavedBy, type Item, onOneLine } from '../../../model/item.ts';
import type { FeedEvent, FeedReader, FeedStart, ListCursor } from '../../../model/ports.ts';
import { inSpace, spaceOf } from '../../../model/space.ts';
import { yieldIfDue } from '../../../lib/slices.ts';
import { spaceIn } from '../../admission/access/authentication.ts';
import { onlyClientOf, READ_OWN, viewOf } from '../../admission/access/own-items.ts';
import { clientOf } from '../../admission/limits/rate-limit.ts';
import { acrossTakeovers, type Cursors, cursorsFor, invalidCursor, NO_CURSOR } from '../../server/request/cursors.ts';
import { feedQuery } from '../../server/request/queries.ts';
import { parseQuery } from '../../server/request/validation.ts';
import {
  escapedAtOnce,
  escapedWith,
  jsonPieces,
  lengthOf,
  type Piece,
  streamOf,
} from '../../server/response/long-response.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { EVENT_HEADERS, sendEvents } from '../../server/response/responses.ts';
import { recordRequest } from '../../server/request-log.ts';
import { FeedSlots } from '../../admission/limits/feed-slots.ts';
import type { ItemRouteDeps } from './deps.ts';

/** Small events are sent together. One write for each took three times as long with 100 consumers. */
const CHUNK_LENGTH = 65_536;
/** A larger event counts as an unread response. */
const MAX_SMALL_EVENT_LENGTH = 262_144;

export function feedRoute(app: FastifyInstance, deps: ItemRouteDeps): void {
  const { feed, partitions, cursorSecret, logger, metrics, maxFeedConsumers, times } = deps;
  const consumers = new FeedSlots(maxFeedConsumers);

  app.get('/v1/items/feed', { config: { scope: READ_OWN, isEndless: true } }, async (request, reply) => {
    const space = spaceIn(request);
    const cursors = acrossTakeovers(await cursorsFor(viewOf(request), partitions, cursorSecret), deps.takeovers);
    const query = parseQuery(feedQuery, request.query);
    const from = startOf(request, query, cursors);
    void reply.headers(EVENT_HEADERS);
    // An empty stream: Fastify would never end a HEAD response with an endless one, and would add a length to a string.
    if (request.method === 'HEAD') return reply.send(Readable.from([]));
    const skipping = typeof from === 'string' ? null : await feed.skipExpired(from);
    if (skipping !== null) {
      throw new ProblemError('cursor-expired', 'items after this cursor have expired', {
        fields: { cursor: cursors.encode(skipping) },
      });
    }
    const leave = consumers.take(clientOf(request), () => reply.raw.destroy());
    if (leave === null) {
      throw new ProblemError('overloaded', `this instance has its maximum of ${maxFeedConsumers} feed consumers`);
    }
    metrics.itemFeedConsumers.set(consumers.taken);
    finished(reply.raw, (cut) => {
      leave();
      metrics.itemFeedConsumers.set(consumers.taken);
      // Feeds usually end with a disconnect, which Fastify does not report.
      if (cut != null) recordRequest(request, reply, logger, metrics);
    });
    const reader = await feed.open(from);
    // Also calls back if the consumer has already disconnected.
    finished(reply.raw, () => reader.close());
    const client = onlyClientOf(request);
    const isWanted = ({ item }: FeedEvent): boolean =>
      (query.source === undefined ? spaceOf(item.source) === space : item.source === inSpace(space, query.source)) &&
      (client === undefined || isSavedBy(item, client));
    return sendEvents(reply, eventText(reader, isWanted, cursors, reply, deps), times.stallMs);
  });
}

/** The id of the last event overrides `after`. Polyfills of EventSource send it in the query. */
function startOf(request: FastifyRequest, query: z.output<typeof feedQuery>, { decode }: Cursors): FeedStart {
  const { after, lastEventId } = query;
  const header = request.headers['last-event-id'];
  const cursorIn = (parameter: string, text: string): ListCursor => {
    const cursor = decode(text);
    if (cursor?.order === 'asc') return cursor;
    throw invalidCursor(parameter, cursor === null ? NO_CURSOR : 'is a cursor of a listing with order=desc');
  };
  if (header) return cursorIn('Last-Event-ID', String(header));
  if (lastEventId) return cursorIn('lastEventId', lastEventId);
  if (after === undefined) return 'beginning';
  return after === 'latest' ? after : cursorIn('after', after);
}

/** Creates text on demand, so that a slow consumer uses little memory. */
async function* eventText(
  reader: FeedReader,
  isWanted: (event: FeedEvent) => boolean,
  { encode }: Cursors,
  reply: FastifyReply,
  { times: { heartbeatMs, retryMs, drainRetryMs }, metrics, keys, readiness }: ItemRouteDeps,
): AsyncGenerator<string | Buffer> {
  const { request } = reply;
  const log = { events: 0 };
  request.feedLog = log;
  let writtenMs = performance.now();
  let position = reader.start;
  /** Whether the filter left out items after the last id that was sent. */
  let hasSkipped = false;
  const isLimited = viewOf(request) !== '';
  /** The wanted events as text. Null if the feed ends. */
  async function next(): Promise<{ readonly hasRead: boolean; readonly events: Piece[][] } | null> {
    // Items that the filter leaves out do not delay the next heartbeat.
    const read = await reader.next(Math.max(0, writtenMs + heartbeatMs - performance.now()));
    if (read === null) return null;
    const [events, last] = [read.filter(isWanted), read.at(-1)];
    if (last !== undefined) {
      position = last.cursor;
      hasSkipped = last !== events.at(-1);
    }
    return { hasRead: last !== undefined, events: events.map(({ cursor, item }) => eventPieces(encode(cursor), item)) };
  }
  try {
    // An id without data is not an event, but tells a consumer where to resume before the first item.
    yield `retry: ${retryMs}\nid: ${encode(reader.start)}\n\n`;
    for (let read = await next(); read !== null; read = await next()) {
      // End the feed within a heartbeat if the API key was revoked, or another site has taken over.
      if (keys?.isStillValid(request.caller) === false || readiness.passiveBecause) return;
      const { hasRead, events } = read;
      if (events.length === 0) {
        if (hasRead && performance.now() - writtenMs < heartbeatMs) continue;
        // For a space or a single client, every heartbeat has an id. Otherwise an id would reveal that others saved items.
        const id = hasSkipped || isLimited ? `id: ${encode(position)}\n` : '';
        // Jobs stop at the first `nothing new`. Reconnecting consumers resume at the id.
        yield `: ${reader.isAtEnd(writtenMs) ? 'nothing new' : 'still reading'}\n${id}\n`;
        hasSkipped = false;
      }
      writtenMs = performance.now();
      log.events += events.length;
      metrics.itemFeedEvents.inc({}, events.length);
      while (events.length > 0) {
        const chunk = takeChunk(events, reply);
        if (typeof chunk === 'string') yield chunk;
        else yield* chunk;
        await yieldIfDue();
      }
    }
    yield `retry: ${drainRetryMs}\n\n`;
  } catch (error) {
    // The consumer reconnects, and continues after its last event.
    if (error instanceof ServiceFailure && error.code === 'overloaded')
      return yield ': no memory for a large item now\n\n';
    if (reply.raw.destroyed) return;
    request.failure = withoutMessage(error as Error);
    throw error;
  }
}

/** A line feed would end the data of the event. */
const eventPieces = (id: string, item: Item): Piece[] => [
  `id: ${id}\nevent: item\ndata: `,
  ...escapedWith(onOneLine, jsonPieces(item)),
  '\n\n',
];

/** Removes one large event or several small ones from the list, so that a slow consumer does not keep their items in memory. */
function takeChunk(events: Piece[][], reply: FastifyReply): string | AsyncIterable<Buffer> {
  const isLargeNext = (): boolean => lengthOf(events[0] ?? []) > MAX_SMALL_EVENT_LENGTH;
  if (isLargeNext()) return streamOf(reply, events.shift() ?? []);
  let text = '';
  while (events.length > 0 && text.length < CHUNK_LENGTH && !isLargeNext())
    text += (events.shift() ?? []).map(escapedAtOnce).join('');
  return text;
}

/** The message may quote an item, and the log would also have that of a `cause`. The stack says where it failed. */
function withoutMessage({ name, message, stack = '' }: Error): Error {
  const failure = new Error(`the feed failed: ${name}`);
  const at = stack.indexOf(`${message}\n    at `);
  if (at !== -1) failure.stack = `${String(failure)}${stack.slice(at + message.length)}`;
  return failure;
}
