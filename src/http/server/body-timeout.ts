// Limits the time to receive a body. Unlike the limit of Node, it allows exceptions for long streams.
import type { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Check } from './checks.ts';
import { REQUEST_TIMEOUT_MS } from './limits.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** Whether the request has its own limit. */
    mayTakeLong: boolean;
    /** The running timer of a body that did not arrive with its headers. */
    bodyTimer: NodeJS.Timeout | null;
  }
}

/** A late body gets 408, and the connection is closed. Call it before checks that reject a request without reading its body. */
export function limitBodyTime(app: FastifyInstance): Check {
  app.decorateRequest('mayTakeLong', false);
  app.decorateRequest('bodyTimer', null);
  /** Requests of this turn of the event loop. Most of their bodies arrive in it, too, and need no timer. */
  let begun: FastifyReply[] = [];
  const startTimers = (): void => {
    const replies = begun;
    begun = [];
    for (const reply of replies) {
      const { raw, mayTakeLong } = reply.request;
      if (!raw.complete && !raw.destroyed && !mayTakeLong) limit(reply);
    }
  };
  const limit = ({ request, raw: response }: FastifyReply): void => {
    const { raw } = request;
    const timer = setTimeout(() => {
      if (raw.complete) return;
      // If the response was sent, only close: the client would take a second response for that of its next request.
      if (response.headersSent) raw.socket.destroy();
      else app.server.emit('clientError', lateBody(), raw.socket);
    }, REQUEST_TIMEOUT_MS);
    request.bodyTimer = timer.unref();
    raw.once('close', () => clearTimeout(timer));
  };
  return ({ raw }, reply) => {
    // Requests that tests inject have no socket.
    if (hasBody(raw) && raw.socket instanceof Socket && begun.push(reply) === 1) setImmediate(startTimers);
  };
}

/** Removes the limit from a request that has its own. */
export function allowLongBody(request: FastifyRequest): void {
  request.mayTakeLong = true;
  clearTimeout(request.bodyTimer ?? undefined);
}

function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}

function lateBody(): Error {
  return Object.assign(new Error('the body did not arrive in time'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' });
}
