// Requests to a source that never reach its route. They are among its rejections, too.
import { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import type { Source } from '../../../features/sources/source.ts';
import type { Described } from '../../../features/rejected/describe-request.ts';
import { ProblemError } from '../../server/response/problems.ts';
import type { UnreadableHandler } from '../../server/response/protocol-errors.ts';
import { recordRejection } from '../../admission/rejections/rejections.ts';
import { findSource } from '../../admission/access/source-access.ts';
import { END_OF_HEAD, retryMended } from './mended-head.ts';
import type { WebhookRouteDeps } from './deps.ts';

const TO_SOURCE = /^([A-Z]{1,20}) (?:https?:\/\/[^/\s]*)?\/+v1\/+sources\/+([^/?#\s]+)/;
const MAX_START_BYTES = 500;

function rejectEarly(error: Error, source: Source, request: Described, deps: WebhookRouteDeps): void {
  recordRejection(error, source, request, deps);
  deps.metrics.sourceWebhooks.inc({ source: source.name, outcome: 'invalid' });
}

export function recordWrongMethods(app: FastifyInstance, deps: WebhookRouteDeps): void {
  app.addHook('onError', async (request, _reply, error) => {
    const source = error instanceof ProblemError && error.code === 'method-not-allowed' && findSource(request, deps);
    if (source) rejectEarly(error, source, request, deps);
  });
}

/** Node passes only the last packet of a request that it cannot parse. Without its start, the source is unknown. */
export const unreadableWebhooks =
  (app: FastifyInstance, deps: WebhookRouteDeps): UnreadableHandler =>
  ({ rawPacket, bytesParsed = 0, reason }, socket, { code, requestId }) => {
    const [, method = '', name = ''] = TO_SOURCE.exec(rawPacket?.toString('latin1', 0, MAX_START_BYTES) ?? '') ?? [];
    const source = deps.sources.get(name);
    if (rawPacket === undefined || source === undefined) return false;
    const isInHead = !END_OF_HEAD.test(rawPacket.toString('latin1', 0, bytesParsed));
    if (isInHead && code === 'bad-request' && socket instanceof Socket) {
      retryMended(app.server, socket, rawPacket);
      return true;
    }
    const problem = new ProblemError(code, `the request cannot be read: ${reason ?? 'it is not valid HTTP'}`);
    rejectEarly(problem, source, { id: requestId, method, ip: socket.remoteAddress ?? '', headers: {} }, deps);
    return false;
  };
