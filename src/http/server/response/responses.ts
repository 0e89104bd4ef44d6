// Headers of successful responses: types, ETags and 304.
import { hash } from 'node:crypto';
import { Readable } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Item } from '../../../model/item.ts';

export const HTML = 'text/html; charset=utf-8';
export const JSON_TYPE = 'application/json; charset=utf-8';
/** Clients must revalidate, because items can be erased. */
export const NO_CACHE = 'no-cache';

export const pathOf = ({ id }: Pick<Item, 'id'>): string => `/v1/items/${id}`;

/** Items never change, so the id is a strong validator (RFC 9110, section 8.8.1). */
export const etagOf = ({ id }: Pick<Item, 'id'>): string => `"${id}"`;

/** A strong ETag: 132 bits of the SHA-256 of the body. */
export const strongEtag = (body: string | Buffer): string => `"${hash('sha256', body, 'base64url').slice(0, 22)}"`;

/** Sends the body with its ETag, or 304 if If-None-Match contains it. A function makes the body only if it is needed. */
export function sendUnlessKnown(
  request: FastifyRequest,
  reply: FastifyReply,
  etag: string,
  body: string | Buffer | (() => Buffer | Readable),
): FastifyReply {
  if (!isKnown(request.headers['if-none-match'], etag)) {
    try {
      const sent = typeof body === 'function' ? body() : body;
      return reply.header('etag', etag).send(sent);
    } catch (error) {
      // A client that followed it would skip the page.
      void reply.removeHeader('link');
      throw error;
    }
  }
  // A 304 has no body to describe.
  void reply.header('etag', etag).removeHeader('content-type');
  // Fastify would add `Content-Length: 0` to HEAD, which is wrong here.
  return reply.code(304).send(request.method === 'HEAD' ? Readable.from([]) : undefined);
}

/** Weak comparison with each entry of the list (RFC 9110, section 13.1.2). Our ETags contain no comma. */
function isKnown(ifNoneMatch: string | undefined, etag: string): boolean {
  if (ifNoneMatch === undefined) return false;
  return ifNoneMatch.split(',').some((part) => part.trim() === '*' || part.trim().replace(/^W\//, '') === etag);
}

/** Tells every nginx on the way not to buffer the response. */
export const UNBUFFERED = { 'x-accel-buffering': 'no' };

/** Headers of server-sent events (WHATWG HTML, section 9.2). */
export const EVENT_HEADERS = {
  'content-type': 'text/event-stream',
  // `no-transform`: proxies that compress (Caddy, Traefik, Cloudflare) would hold events back.
  'cache-control': 'no-store, no-transform',
  ...UNBUFFERED,
};

/** Sends events until they end. Disconnects a client that reads nothing for `stallMs`. */
export function sendEvents(reply: FastifyReply, events: AsyncIterable<string | Buffer>, stallMs: number): FastifyReply {
  // The socket restarts this timeout with each byte that the client reads.
  reply.raw.setTimeout(stallMs, () => reply.raw.destroy());
  return reply.send(Readable.from(events));
}

export type FixedResponse = (request: FastifyRequest, reply: FastifyReply) => FastifyReply;

/** A handler for a body that never changes while the process runs. `headers` can override Cache-Control. */
export function fixedResponse(
  type: string,
  body: string | Buffer,
  headers: Readonly<Record<string, string>> = {},
  etag?: string,
): FixedResponse {
  const all = { 'content-type': type, 'cache-control': NO_CACHE, 'x-content-type-options': 'nosniff', ...headers };
  return (request, reply) => sendUnlessKnown(request, reply.headers(all), (etag ??= strongEtag(body)), body);
}
