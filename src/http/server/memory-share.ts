// Limits the memory that slow clients use: bodies that arrive slowly and responses that are read slowly.
import type { FastifyInstance } from 'fastify';
import { ServiceFailure } from '../../model/errors.ts';
import type { Check } from './checks.ts';
import { MAX_BODY_BYTES, RESPONSE_TIMEOUT_MS } from './limits.ts';

/** The total size of single items that are being received. Bodies up to SMALL_BODY_BYTES do not count. */
export const MAX_BODIES_BYTES = 134_217_728;
export const SMALL_BODY_BYTES = 8_192;
/** Responses that clients have not read yet: sixteen of the largest. */
export const MAX_RESPONSES_BYTES = 134_217_728;

declare module 'fastify' {
  interface FastifyInstance {
    /** Responses that clients have not read yet. */
    responseShare: MemoryShare;
  }
  interface FastifyContextConfig {
    /** The limit for the bodies of this route; null for none. */
    bodyShareOf?: (request: FastifyRequest, common: MemoryShare) => MemoryShare | null;
  }
}

/** A response, or the stream of its body. */
type Answer = { readonly destroyed: boolean; once(event: 'close', listener: () => void): unknown };

export class MemoryShare {
  readonly #maxBytes: number;
  readonly #whole: MemoryShare | undefined;
  #bytes = 0;

  /** Its bytes also count in `whole`. */
  constructor(maxBytes: number, whole?: MemoryShare) {
    this.#whole = whole;
    this.#maxBytes = maxBytes;
  }

  /** Throws `overloaded` if there is no room for these bytes. */
  rejectWhenFull(bytes = 1): void {
    if (this.#bytes + bytes > this.#maxBytes)
      throw new ServiceFailure('overloaded', 'slow clients hold too much memory');
  }

  /** Counts these bytes until the response ends. Throws like `rejectWhenFull`. */
  hold(bytes: number, answer: Answer): void {
    // After a disconnect, `close` may have been emitted already, and the bytes would count for ever.
    if (answer.destroyed) return;
    this.rejectWhenFull(bytes);
    this.#whole?.hold(bytes, answer);
    this.#bytes += bytes;
    answer.once('close', () => (this.#bytes -= bytes));
  }
}

/**
 * Limits the total size of bodies that are being read, except on routes with their own limit. Small bodies do not
 * count. Call it after the checks that reject requests.
 */
export function limitBodies(): Check {
  const common = new MemoryShare(MAX_BODIES_BYTES);
  return (request, reply) => {
    const { headers } = request;
    const announced = headers['transfer-encoding'] === undefined ? Number(headers['content-length'] ?? 0) : Infinity;
    if (!(announced > SMALL_BODY_BYTES) && headers['content-encoding'] === undefined) return;
    const { bodyShareOf = () => common } = request.routeOptions.config;
    const bodies = bodyShareOf(request, common);
    if (bodies === null) return;
    const hold = (bytes: number): void => bodies.hold(bytes, reply.raw);
    if (announced > SMALL_BODY_BYTES) hold(Math.min(announced, MAX_BODY_BYTES));
    if (headers['content-encoding'] !== undefined) request.holdMemory = hold;
  };
}

/** Fits into the buffers of the connection, so it uses no memory here. */
const SMALL_ANSWER_LENGTH = 65_536;

/** Limits the total size of unread responses. A page has up to 8 MiB. */
export function installResponseShare(app: FastifyInstance): void {
  const answers = new MemoryShare(MAX_RESPONSES_BYTES);
  app.decorate('responseShare', answers);
  app.addHook('onSend', (request, reply, payload, done) => {
    const isLarge = (typeof payload === 'string' || Buffer.isBuffer(payload)) && payload.length > SMALL_ANSWER_LENGTH;
    // If the client has disconnected, nothing would clear the timer.
    if (!isLarge || reply.raw.destroyed) return done(null, payload);
    try {
      answers.hold(payload.length, reply.raw);
    } catch (error) {
      // They describe the response that is not sent. With its ETag, a client could get 304 and keep the problem.
      void reply.removeHeader('etag').removeHeader('link').removeHeader('location');
      // `overloaded` would tell the client that nothing was saved.
      const hasSaved = request.saveLog !== null && reply.statusCode < 300;
      const failure = new ServiceFailure('store-unavailable', 'slow clients hold too much memory to send the result');
      return done(hasSaved ? failure : (error as Error));
    }
    const timer = setTimeout(() => reply.raw.destroy(), RESPONSE_TIMEOUT_MS).unref();
    reply.raw.once('close', () => clearTimeout(timer));
    done(null, payload);
  });
}
