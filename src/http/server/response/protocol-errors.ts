// Problem responses for requests that Node would reject without one.
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { Logger } from '../../../lib/observability/logger.ts';
import type { Check } from '../checks.ts';
import { HEADERS_TIMEOUT_MS, LINGER_MS, MAX_HEADER_BYTES, MAX_HEADERS, REQUEST_TIMEOUT_MS } from '../limits.ts';
import { requestIdOf } from '../request/request-headers.ts';
import { problemOfRoute } from './error-handler.ts';
import { hasRetryAfter, type ProblemCode, PROBLEMS, problemBody, ProblemError } from './problems.ts';

type ParseError = Error & {
  readonly code?: string;
  readonly reason?: string;
  /** The last packet, and where in it the error is. */
  readonly rawPacket?: Buffer;
  readonly bytesParsed?: number;
};

/** Gets a request whose head cannot be parsed, with the problem that awaits it. Returns whether it responds itself. */
export type UnreadableHandler = (
  error: ParseError,
  socket: Socket,
  problem: { readonly code: ProblemCode; readonly requestId: string },
) => boolean;

export const LATE_BODY = new ProblemError(
  'request-timeout',
  `the body did not arrive within ${REQUEST_TIMEOUT_MS / 1_000} s`,
);

const LIMIT_DETAILS = {
  'headers-too-large': `a request can have at most ${MAX_HEADERS} headers, and ${MAX_HEADER_BYTES} bytes in its URL and headers`,
  'request-timeout': `the headers must arrive within ${HEADERS_TIMEOUT_MS / 1_000} s, and the body within ${REQUEST_TIMEOUT_MS / 1_000} s`,
};
const detailOf = (code: ProblemCode): string =>
  (LIMIT_DETAILS as Partial<Record<ProblemCode, string>>)[code] ?? 'the request cannot be read';

/** Handles requests that cannot be parsed, have no Host, or have an unknown Expect header. */
export function checkProtocol(app: FastifyInstance, logger: Logger, onUnreadable?: UnreadableHandler): Check {
  // An entry for each connection: new entries for all requests keep the garbage collector busy.
  const latest = new WeakMap<Socket, { reply: FastifyReply }>();
  // Some versions of Node drop further headers without an error. One more shows that there were too many.
  app.server.maxHeadersCount = MAX_HEADERS + 1;
  // A server may ignore an unknown expectation (RFC 9110, section 10.1.1).
  app.server.on('checkExpectation', (request, response) => void app.server.emit('request', request, response));
  const isAnswered = (socket: Socket): boolean => {
    const reply = latest.get(socket)?.reply;
    return reply?.request.raw.complete === false && reply.raw.headersSent;
  };
  const isTakenOver: UnreadableHandler = (error, socket, problem) => {
    // Otherwise the packet can be a part of a body, or the response could overtake another one.
    const reply = latest.get(socket)?.reply;
    const isIdle = reply === undefined || (reply.request.raw.complete && reply.raw.writableEnded);
    return isIdle && onUnreadable?.(error, socket, problem) === true;
  };
  const sentCode = (code: ProblemCode, socket: Socket): ProblemCode => {
    const request = latest.get(socket)?.reply.request;
    if (code !== 'request-timeout' || request?.raw.complete !== false) return code;
    // The route itself sees only that the connection has ended.
    request.failure = LATE_BODY;
    return problemOfRoute(LATE_BODY, request).code;
  };
  // Replaces the handler of Fastify.
  app.server
    .removeAllListeners('clientError')
    .on('clientError', unreadableRequestHandler(logger, isAnswered, isTakenOver, sentCode));
  return ({ raw }, reply) => {
    const known = latest.get(raw.socket);
    if (known === undefined) latest.set(raw.socket, { reply });
    else known.reply = reply;
    if (raw.rawHeaders.length > 2 * MAX_HEADERS)
      throw new ProblemError('headers-too-large', detailOf('headers-too-large'), { headers: { connection: 'close' } });
    const fault = framingFault(raw);
    if (fault !== null) throw new ProblemError('bad-request', fault, { headers: { connection: 'close' } });
  };
}

/**
 * What Node accepts but a proxy might read differently (RFC 9112, sections 3.2, 6.1 and 6.3), or null.
 * `requireHostHeader` of Node is off, because its response has no body and no request id.
 */
function framingFault({ headers, httpVersion }: IncomingMessage): string | null {
  const { host } = headers;
  if (host === undefined && httpVersion === '1.1') return 'the request has no Host header';
  // Node joins repeated headers with a comma.
  if (host?.includes(',')) return 'the request has more than one Host header';
  const coding = headers['transfer-encoding'];
  if (coding === undefined) return null;
  if (httpVersion === '1.0') return 'HTTP/1.0 has no Transfer-Encoding';
  return coding.toLowerCase() === 'chunked' ? null : 'the Transfer-Encoding must be a single "chunked"';
}

/**
 * Responds to a request that cannot be parsed, and closes the connection. If the response to the current request has
 * begun, only closes: a second response would be mistaken for that of the next request.
 */
function unreadableRequestHandler(
  logger: Logger,
  isAnswered: (socket: Socket) => boolean,
  isTakenOver: UnreadableHandler,
  sentCode: (code: ProblemCode, socket: Socket) => ProblemCode,
): (error: ParseError, socket: Socket) => void {
  const answered = new WeakSet<Socket>();
  return (error, socket) => {
    // Node reports an error for each further chunk.
    if (answered.has(socket)) return;
    answered.add(socket);
    // The client has disconnected.
    if (error.code === 'ECONNRESET' || !socket.writable) {
      socket.destroy();
      return;
    }
    const code = problemOf(error);
    const requestId = requestIdOf({});
    if (isTakenOver(error, socket, { code, requestId })) return;
    setTimeout(() => socket.destroy(), LINGER_MS).unref();
    if (isAnswered(socket)) {
      socket.end();
      return;
    }
    const sent = sentCode(code, socket);
    const { status, title } = PROBLEMS[sent];
    logger.info({ requestId, status, reason: error.code }, 'unreadable request');
    const body = JSON.stringify(problemBody(sent, detailOf(code), '/', requestId));
    socket.end(
      `HTTP/1.1 ${status} ${title}\r\nContent-Type: application/problem+json\r\nX-Request-Id: ${requestId}\r\n` +
        (hasRetryAfter(sent) ? 'Retry-After: 1\r\n' : '') +
        `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`,
    );
  };
}

function problemOf({ code }: ParseError): ProblemCode {
  switch (code) {
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return 'request-timeout';
    case 'HPE_HEADER_OVERFLOW':
      return 'headers-too-large';
    default:
      return 'bad-request';
  }
}
